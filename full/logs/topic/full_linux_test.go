//go:build system

package topic

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"dongne/full/internal/testutil/testcheck"
)

// TestFullDisk checks that a send to a full disk is rejected with 507 and stores nothing. Reading
// still works, and sending works again when space is freed.
func TestFullDisk(t *testing.T) {
	srv := startServer(t)
	srv.stop()
	srv.dir = t.TempDir()
	if err := syscall.Mount("tmpfs", srv.dir, "tmpfs", 0, "size=5m"); err != nil {
		t.Skipf("mounting a small tmpfs: %v (run the test as root)", err)
	}
	t.Cleanup(func() {
		srv.stop()
		if err := syscall.Unmount(srv.dir, 0); err != nil {
			t.Error(err)
		}
	})
	filler := filepath.Join(srv.dir, "filler")
	testcheck.NoError(t, os.WriteFile(filler, make([]byte, 1<<20), 0o600))
	srv.open()
	stored, text := 0, strings.Repeat("x", 9999)
	for {
		reply := srv.Post("/queue/t", fmt.Sprint(stored, text))
		if reply.Status != 200 {
			reply.WantProblem(507, "disk-full")
			break
		}
		stored++
	}
	srv.Post("/queue/another", "x").WantProblem(507, "disk-full")
	if n := len(srv.poll("/queue/t?limit=1000").Items); n != stored {
		t.Errorf("a poll on the full disk returned %d messages, want %d", n, stored)
	}
	testcheck.NoError(t, os.Remove(filler))
	srv.Post("/queue/t", "1").WantBody(fmt.Sprintf(`{"items":[{"partition":0,"offset":%d,"messages":1}]}`, stored))
	srv.Post("/queue/another", "x").WantBody(`{"items":[{"partition":0,"offset":0,"messages":1}]}`)
}
