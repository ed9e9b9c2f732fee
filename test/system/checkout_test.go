//go:build system

package system

import (
	"path/filepath"
	"testing"

	"dongne/internal/serve/servetest"
)

var git = &servetest.Process{Binary: "git"}

// requireCommit skips the test if the checkout lacks a commit.
func requireCommit(t *testing.T, commit string) {
	if git.Run(t, "cat-file", "-e", commit).Code != 0 {
		t.Skipf("this checkout lacks the commit %s; use a clone with the full history", commit)
	}
}

// checkOutRelease extracts go.mod, go.sum, the directory internal and the given directories from a
// commit. It returns the directory that contains them.
func checkOutRelease(t *testing.T, commit string, dirs ...string) string {
	requireCommit(t, commit)
	source := t.TempDir()
	archive := filepath.Join(t.TempDir(), "source.tar")
	args := []string{"archive", "--output", archive, commit, "go.mod", "go.sum", "internal"}
	git.MustRun(t, append(args, dirs...)...)
	(&servetest.Process{Binary: "tar"}).MustRun(t, "-xf", archive, "-C", source)
	return source
}

// buildRelease builds packages in a directory that checkOutRelease returned, and returns the
// directory of the programs. It uses -trimpath, so that Go's build cache recognizes the source
// although its directory is new. It turns optimization off, which compiles much faster.
func buildRelease(t *testing.T, source string, packages ...string) string {
	binaries := t.TempDir()
	args := []string{
		"build", "-trimpath", "-buildvcs=false", "-gcflags=dongne/...=-N -l -dwarf=false",
		"-ldflags=-s -w", "-o", binaries + "/",
	}
	(&servetest.Process{Binary: "go", Dir: source}).MustRun(t, append(args, packages...)...)
	return binaries
}
