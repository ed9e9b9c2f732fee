package testsize_test

import (
	"flag"
	"os"
	"testing"

	_ "pgregory.net/rapid"

	_ "dongne/internal/testsize"
)

// This is an external test, so that testsize may be initialized before rapid, as in other packages.
func TestRapidDefaults(t *testing.T) {
	seed := flag.Lookup("rapid.seed").Value.String()
	if (seed == "0") != (os.Getenv("DONGNE_SEED") == "random") {
		t.Errorf("rapid's seed is %s with DONGNE_SEED=%s", seed, os.Getenv("DONGNE_SEED"))
	}
	if flag.Lookup("rapid.nofailfile").Value.String() != "true" {
		t.Error("rapid writes failure files")
	}
}
