package cli

import (
	"os/exec"
	"strings"
	"testing"
)

// Whoever installs the harness alone does not build the marketplace with it.
func TestWithoutMarketplace(t *testing.T) {
	t.Parallel()
	out, err := exec.Command("go", "list", "-deps", ".").Output()
	if err != nil {
		t.Fatal(err)
	}
	for _, pkg := range strings.Fields(string(out)) {
		for _, part := range []string{"internal/gateway", "internal/serve", "internal/edge", "internal/verify"} {
			if strings.HasPrefix(pkg, "dongne/"+part) {
				t.Errorf("the harness imports %s", pkg)
			}
		}
	}
}
