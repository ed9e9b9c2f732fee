package cli

import (
	"os"
	"path/filepath"
	"testing"

	"dongne/full/internal/testutil/testcheck"
)

func TestWorkingDirectoryIsNotAPattern(t *testing.T) {
	dir := filepath.Join(t.TempDir(), `a\b[1]*?`)
	testcheck.NoError(t, os.Mkdir(dir, 0o700))
	t.Chdir(dir)
	testcheck.NoError(t, os.WriteFile("a.log", nil, 0o600))
	files, _, err := parseInputs([]string{"*.log"}, false)
	testcheck.NoError(t, err)
	if path := filepath.Join(dir, "a.log"); !files.includes(path) {
		t.Errorf("includes(%q) = false, want true", path)
	}
}
