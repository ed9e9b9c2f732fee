package project

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"dongne/internal/gateway"
)

var fakeStarter = fstest.MapFS{
	gateway.StandaloneExample + "/.github/workflows/ci.yml": {Data: []byte("# minimal\n")},
}

func TestStandaloneNeedsNoCheckout(t *testing.T) {
	for _, dir := range []string{"new", "."} {
		t.Chdir(t.TempDir())
		args := []string{"-standalone", dir, "-module", "example.com/hello/v2"}
		if err := runNew(args, fakeStarter, io.Discard); err != nil {
			t.Fatal(err)
		}
		if got := readFile(t, dir+"/go.mod"); !strings.HasPrefix(got, "module example.com/hello/v2\n") {
			t.Errorf("go.mod = %q, want the module example.com/hello/v2", got)
		}
		if got := readFile(t, dir+"/.github/workflows/ci.yml"); got != "# hello\n" {
			t.Errorf("ci.yml = %q, want the example's name replaced with hello", got)
		}
		wantError(t, "a second run", runNew(args, fakeStarter, io.Discard), "is not empty")
	}
}

func TestStandaloneRejectsBadInputAndWritesNothing(t *testing.T) {
	chdirToCheckout(t, nil)
	dir := filepath.Join(t.TempDir(), "new")
	err := writeStandalone(fakeStarter, "hello", "hello", io.Discard)
	wantError(t, "a subdirectory", err, "inside this checkout")
	err = writeStandalone(fakeStarter, dir, "https://example.com/a", io.Discard)
	wantError(t, "a URL", err, "invalid module path")
	err = writeStandalone(fstest.MapFS{}, dir, "hello", io.Discard)
	wantError(t, "no files", err, "built without the standalone example")
	if _, err := os.Stat(dir); err == nil {
		t.Errorf("%s exists after the errors, want nothing written", dir)
	}
}
