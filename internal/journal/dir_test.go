package journal

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

var discard = slog.New(slog.DiscardHandler)

func TestLock(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("TMPDIR", "missing")
	synctest.Test(t, func(t *testing.T) {
		for _, path := range []string{"new/short", strings.Repeat("long", 30)} {
			dir, err := LockDir(path, "journal", discard)
			must(t, err)
			absolute, _ := filepath.Abs(path)
			must(t, os.Symlink(absolute, path+"-link"))
			for _, spelling := range []string{path, absolute, path + "-link"} {
				_, err = LockDir(spelling, "journal", discard)
				wantError(t, err, "another process is using")
			}

			time.AfterFunc(time.Second, dir.Close) // as if its process were exiting
			next, err := LockDir(path, "journal", discard)
			must(t, err)
			next.Close()
		}
	})
}

func TestFailedLockIsAnError(t *testing.T) {
	_, err := LockDir("dir_test.go", "journal", discard)
	wantError(t, err, "DATA_DIR: ")

	closed, err := os.Open(t.TempDir())
	must(t, err)
	closed.Close()
	wantError(t, lock(closed), "bad file descriptor")
}

func TestOtherProgramsDataIsRejected(t *testing.T) {
	const log = "log/00000000000000000001.log"
	for _, test := range []struct{ own, files, wantOther string }{
		{"journal", "auth/journal", "auth/journal"}, // a service on the gateway's directory
		{"journal", "dongne/pay/journal", "dongne/pay/journal"},
		{"journal", "000.journal", "000.journal"},
		{"*.journal", "journal", "journal"},
		{"auth/journal", "journal", "journal"},
		{"journal", "store.json", "store.json"},
		{"journal", "timeline.json", "timeline.json"},
		{"journal", log, log},
		{"journal", "journal/1 store.json", "store.json"},
		{"auth/journal", "chat/" + log, "chat/" + log},

		{"journal", "journal old/journal", ""},
		{"auth/journal", "auth/journal shop/store.json", ""},
		{"journal", "a/b/c/journal", ""},
		{"journal", "lost+found/12 .DS_Store lock locking/a access-key", ""},
		{"journal", "chat.log old/2027.log config.json internal/journal/dir.go", ""},
	} {
		for content, wantOther := range map[string]string{"data": test.wantOther, "": ""} {
			path := filepath.Join(t.TempDir(), "[a") // The name is not a pattern.
			for name := range strings.FieldsSeq(test.files) {
				must(t, os.MkdirAll(filepath.Dir(filepath.Join(path, name)), 0o700))
				must(t, os.WriteFile(filepath.Join(path, name), []byte(content), 0o600))
			}
			dir, err := LockDir(path, test.own, discard)
			if wantOther != "" {
				wantError(t, err, "another program's file "+wantOther+";")
				continue
			}
			must(t, err)
			dir.Close()
		}
	}
}
