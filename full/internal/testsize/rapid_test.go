package testsize_test

import (
	"flag"
	"os"
	"testing"

	_ "pgregory.net/rapid"

	_ "dongne/full/internal/testsize"
)

// This test is in an external package, so that the initialization order of testsize and rapid is
// the same as in the packages that use them.
func TestRapidDefaults(t *testing.T) {
	seed := flag.Lookup("rapid.seed").Value.String()
	if (seed == "0") != (os.Getenv("DONGNE_SEED") == "random") {
		t.Errorf("rapid's seed is %s with DONGNE_SEED=%s, want 0 (no fixed seed) only for random",
			seed, os.Getenv("DONGNE_SEED"))
	}
	if flag.Lookup("rapid.nofailfile").Value.String() != "true" {
		t.Error("rapid.nofailfile is not true, so rapid would write failure files")
	}
}
