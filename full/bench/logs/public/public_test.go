package public

import (
	"os"
	"path/filepath"
	"testing"

	"dongne/full/internal/testutil/testcheck"
)

func TestDirectoryIsNotAPattern(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "logs[1]")
	testcheck.NoError(t, os.Mkdir(dir, 0o700))
	testcheck.NoError(t, os.WriteFile(filepath.Join(dir, "a.log"), []byte("line\n"), 0o600))
	files, err := Read(dir)
	if len(files) != 1 || err != nil {
		t.Errorf("Read(%q) = %v, %v; want one file", dir, files, err)
	}
}
