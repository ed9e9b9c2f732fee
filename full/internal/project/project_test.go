package project

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
)

// chdirToCheckout changes to a temporary checkout with the given files. It adds a go.mod unless the
// files include one.
func chdirToCheckout(t *testing.T, files map[string]string) {
	t.Helper()
	t.Chdir(t.TempDir())
	if err := os.WriteFile("go.mod", []byte("module "+module+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func readFile(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func wantError(t *testing.T, call string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("%s: error is %v, want %q", call, err, want)
	}
}

func TestRequireCheckout(t *testing.T) {
	for gomod, want := range map[string]string{
		"module " + module + "\n\ngo 1.27\n": "",
		"module " + module + "x\n":           "another module",
	} {
		chdirToCheckout(t, map[string]string{"go.mod": gomod})
		wantError(t, "requireCheckout with "+gomod, requireCheckout(), want)
	}
	t.Chdir(t.TempDir())
	if err := requireCheckout(); err == nil || !strings.Contains(err.Error(), "no go.mod") {
		t.Errorf("without go.mod: error is %v, want one that mentions go.mod", err)
	}
}
