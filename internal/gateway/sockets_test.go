package gateway

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSocketDirIsPrivateAndShort(t *testing.T) {
	short, err := os.MkdirTemp("", "") // The path of t.TempDir can be too long for a socket.
	must(t, err)
	defer os.RemoveAll(short)
	long := filepath.Join(short, strings.Repeat("long", 30))
	must(t, os.Mkdir(long, 0o755))
	for dataDir, want := range map[string]string{short: short, long: filepath.Dir(short)} {
		dir, err := makeSocketDir(dataDir, []string{"auth", "search"})
		must(t, err)
		info, err := os.Stat(dir)
		must(t, err)
		must(t, os.Remove(dir))
		if filepath.Dir(dir) != want || info.Mode().Perm() != 0o700 {
			t.Errorf("makeSocketDir(%s) = %s with %v, want a private one in %s", dataDir, dir, info.Mode(), want)
		}
	}

	t.Setenv("TMPDIR", long)
	_, err = makeSocketDir(long, []string{"auth"})
	wantError(t, err, "DATA_DIR or TMPDIR")
	if left, _ := os.ReadDir(long); len(left) > 0 {
		t.Errorf("the failures have left %v", left)
	}
}
