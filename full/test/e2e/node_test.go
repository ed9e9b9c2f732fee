package e2e

import (
	"os"
	"sync"
	"testing"
)

// nodeInstalls maps a directory of Node.js programs to its *nodeInstall.
var nodeInstalls sync.Map

type nodeInstall struct {
	sync.Mutex
	dir string // empty until an installation has succeeded
}

// installNode copies a directory of Node.js programs, installs the packages that its
// package-lock.json pins, and returns the copy. All tests share one copy of each directory.
func installNode(t *testing.T, source string) string {
	t.Helper()
	requireProgram(t, "node", "nodejs")
	requireProgram(t, "npm", "npm")
	value, _ := nodeInstalls.LoadOrStore(source, new(nodeInstall))
	install := value.(*nodeInstall)
	install.Lock()
	defer install.Unlock()
	if install.dir != "" {
		return install.dir
	}
	dir, err := os.MkdirTemp(shared.dir, source)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(dir, os.DirFS(source)); err != nil {
		t.Fatal(err)
	}
	runIn(t, dir, nil, "npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline",
		"--omit=optional")
	install.dir = dir
	return dir
}
