//go:build amd64 || arm64

package filelog

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"dongne/full/internal/testutil/testcheck"
)

// If readID always failed, checkName would still be correct, but every write would be slower.
func TestReadIDMatchesStat(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	opened, err := os.Create(path)
	testcheck.NoError(t, err)
	defer opened.Close()
	var stat syscall.Stat_t
	testcheck.NoError(t, syscall.Stat(path, &stat))
	major, minor := stat.Dev>>8&0xfff, stat.Dev&0xff|stat.Dev>>12&0xfff00

	f, want := diskFile{opened}, [2]uint64{stat.Ino, major | minor<<32}
	if got, ok := f.readID(""); !ok || got != want {
		t.Errorf("readID() = %v, %t, want %v", got, ok, want)
	}
	if !f.hasPath(path) || f.hasPath(filepath.Dir(path)) || f.hasPath(path+"-missing") {
		t.Error("hasPath must accept only the file's own path")
	}
}
