package servetest

import (
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// SmallProgram is like Program, for a program of the repository's root module. The name is a
// service's, or "maelstrom", or "." for the gateway.
func SmallProgram(t testing.TB, name string) (binary string) {
	t.Helper()
	build, _ := programs.LoadOrStore("small "+name, sync.OnceValues(func() (string, error) {
		return buildSmallProgram("./" + name)
	}))
	binary, err := build.(func() (string, error))()
	if err != nil {
		t.Fatal(err)
	}
	return binary
}

// SmallPrograms returns a new directory with the root module's six services and its gateway, which
// is named dongne.
func SmallPrograms(t testing.TB) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for name := range strings.FieldsSeq(". auth chat geo logs pay search") {
		(&Process{Binary: "cp"}).MustRun(t, SmallProgram(t, name), dir)
	}
	return dir
}

func buildSmallProgram(path string) (string, error) {
	fullDir, err := runGo("list", "-m", "-f", "{{.Dir}}", "dongne/full")
	if err != nil {
		return "", err
	}
	root := filepath.Dir(strings.TrimSpace(string(fullDir)))
	if err := statSources(root, path); err != nil {
		return "", err
	}
	return buildInCache(root, path)
}
