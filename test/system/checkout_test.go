//go:build system

package system

import (
	"os/exec"
	"path/filepath"
	"testing"

	"dongne/internal/serve/servetest"
)

// checkOutRelease extracts go.mod, go.sum, the directory internal and the given directories from a
// commit. It returns the directory that contains them.
func checkOutRelease(t *testing.T, commit string, dirs ...string) string {
	if err := exec.Command("git", "cat-file", "-e", commit).Run(); err != nil {
		t.Skipf("this checkout lacks the commit %s; use a clone with the full history", commit)
	}
	source := t.TempDir()
	archive := filepath.Join(t.TempDir(), "source.tar")
	args := []string{"archive", "--output", archive, commit, "go.mod", "go.sum", "internal"}
	(&servetest.Process{Binary: "git"}).MustRun(t, append(args, dirs...)...)
	(&servetest.Process{Binary: "tar"}).MustRun(t, "-xf", archive, "-C", source)
	return source
}

// buildRelease builds packages in a directory that checkOutRelease returned, and returns the
// directory of the programs. It uses -trimpath, so that Go's build cache recognizes the source
// although its directory is new.
func buildRelease(t *testing.T, source string, packages ...string) string {
	binaries := t.TempDir()
	args := []string{"build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w", "-o", binaries + "/"}
	(&servetest.Process{Binary: "go", Dir: source}).MustRun(t, append(args, packages...)...)
	return binaries
}
