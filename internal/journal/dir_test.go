package journal

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var discard = slog.New(slog.DiscardHandler)

func TestLock(t *testing.T) {
	t.Chdir(t.TempDir())
	links := t.TempDir()
	t.Setenv("TMPDIR", links)
	for _, path := range []string{"short", strings.Repeat("long", 30)} {
		must(t, os.MkdirAll(path+"/locking", 0o700))
		_, err := LockDir(path, discard)
		wantError(t, err, "another process is starting")
		must(t, os.Remove(path+"/locking"))

		must(t, os.WriteFile(path+"/lock", nil, 0o600)) // A killed process leaves this behind.
		dir, err := LockDir(path, discard)
		must(t, err)
		absolute, _ := filepath.Abs(path)
		for _, spelling := range []string{path, absolute} {
			_, err = LockDir(spelling, discard)
			wantError(t, err, "another process is using")
		}
		dir.Close()
		if IsLocked(path) {
			t.Errorf("%s is locked after Close", path)
		}
	}
	if left, _ := os.ReadDir(links); len(left) > 0 {
		t.Errorf("the temporary directory has %v, want no link", left)
	}
}

func TestOnlyALongPathNeedsATemporaryDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("TMPDIR", "missing")
	for path, wantLock := range map[string]bool{"new/short": true, strings.Repeat("long", 30): false} {
		var log strings.Builder
		dir, err := LockDir(path, slog.New(slog.NewTextHandler(&log, nil)))
		must(t, err)
		defer dir.Close()
		hasWarning := strings.Contains(log.String(), "cannot lock")
		if IsLocked(path) != wantLock || hasWarning == wantLock {
			t.Errorf("IsLocked(%s) = %t with the log %q, want %t", path, !wantLock, &log, wantLock)
		}
	}
}

func TestLockDirNamesItsSetting(t *testing.T) {
	_, err := LockDir("dir_test.go", discard)
	wantError(t, err, "DATA_DIR: ")
}

func TestFullDataIsRejected(t *testing.T) {
	for file, want := range map[string]string{
		"store.json":                       "go run ./internal/journal",
		"timeline.json":                    "go run ./internal/journal",
		"log/00000000000000000001.log":     "go run ./internal/journal",
		"auth/store.json":                  `"go run ."`,
		"gateway/00000000000000000001.log": `"go run ."`,
	} {
		path := t.TempDir()
		must(t, CreateFile(filepath.Join(path, "chat", file), nil))
		_, err := LockDir(filepath.Join(path, "chat"), discard)
		wantError(t, err, want)
		must(t, RejectFullData(path, "pay"))
		if !strings.HasPrefix(file, "auth") {
			wantError(t, RejectFullData(path, "pay", "chat"), "with DATA_DIR="+path+",")
		}
	}
}
