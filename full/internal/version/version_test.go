package version

import (
	"slices"
	"testing"
)

func TestVersionsAreComparedAsNumbers(t *testing.T) {
	if slices.Compare(parse("v0.9.1-0.20261222015128-1015558a9032"), parse("v0.10.0")) >= 0 {
		t.Error("a commit after v0.9.0 does not sort before v0.10.0")
	}
}

func TestTagWinsUnlessItIsLowerThanNumber(t *testing.T) {
	const commit = "20261222015128-1015558a9032"
	for _, stamped := range []string{"v" + Number, "v" + Number + "+dirty", "v99.0.1-0." + commit} {
		if got := Resolve(stamped); got != stamped {
			t.Errorf("Resolve(%q) = %q, want it unchanged", stamped, got)
		}
	}
	for _, stamped := range []string{"", "(devel)"} {
		if got := Resolve(stamped); got != "v"+Number {
			t.Errorf("Resolve(%q) = %q, want v%s", stamped, got, Number)
		}
	}
	if Number == "0.0.0" {
		return // in a copy that the take command created, no tag is lower
	}
	for stamped, want := range map[string]string{
		"v0.0.0-" + commit:            "v" + Number + "+" + commit,
		"v0.0.0-" + commit + "+dirty": "v" + Number + "+" + commit + ".dirty",
		"v0.0.1-0." + commit:          "v" + Number + "+" + commit,
	} {
		if got := Resolve(stamped); got != want {
			t.Errorf("Resolve(%q) = %q, want %q", stamped, got, want)
		}
	}
}
