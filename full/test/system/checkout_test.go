//go:build system

package system

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
)

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// queryGit returns the trimmed output of a git command, which is empty if git finds nothing.
func queryGit(args ...string) string {
	out, _ := exec.Command("git", args...).Output()
	return strings.TrimSpace(string(out))
}

// requireCommit stops the test if a commit does not exist. That is a failure if the checkout has
// the full history.
func requireCommit(t *testing.T, commit string) {
	if queryGit("cat-file", "-t", commit) == "commit" {
		return
	}
	if queryGit("rev-parse", "--is-shallow-repository") == "false" {
		t.Fatalf("CHANGELOG.md names the commit %s, which is not in the history", commit)
	}
	t.Skipf("this checkout lacks the commit %s; use a clone with the full history", commit)
}

// hasFullModule reports whether a commit has this module in full/. Up to 0.16.0, it was the root
// module, and was named dongne.
func hasFullModule(commit string) bool { return queryGit("cat-file", "-t", commit+":full") == "tree" }

// checkOutRelease extracts go.mod, go.sum, the directory internal and the given directories from a
// commit. It returns the directory that contains them.
func checkOutRelease(t *testing.T, commit string, dirs ...string) string {
	requireCommit(t, commit)
	source := t.TempDir()
	archive := filepath.Join(t.TempDir(), "source.tar")
	args := []string{"archive", "--output", archive, commit, "go.mod", "go.sum", "internal"}
	git := &servetest.Process{Binary: "git"}
	if !hasFullModule(commit) {
		git.Dir = ".." // git archive has only the files under its working directory
	}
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
