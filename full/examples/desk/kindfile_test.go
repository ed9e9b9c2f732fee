package main

import (
	"os"
	"path/filepath"
	"testing"

	"dongne/full/internal/testutil/testcheck"
)

func TestKindsDirectoryIsNotAPattern(t *testing.T) {
	loader := kindLoader{dir: filepath.Join(t.TempDir(), "kinds[1]")}
	testcheck.NoError(t, os.CopyFS(loader.dir, os.DirFS("kinds")))
	kinds, problems := loader.load()
	if len(kinds) == 0 || len(problems) > 0 {
		t.Errorf("load() = %v, %q; want the kinds and no problems", kinds, problems)
	}
}
