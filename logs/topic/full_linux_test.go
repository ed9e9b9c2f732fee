//go:build system

package topic

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"dongne/internal/testutil/testcheck"
)

// TestFullDisk: without space a send is refused with 507, and nothing of it stays; reading goes on; with space again, so does sending.
func TestFullDisk(t *testing.T) {
	g := start(t)
	g.stop()
	g.dir = t.TempDir()
	if err := syscall.Mount("tmpfs", g.dir, "tmpfs", 0, "size=5m"); err != nil {
		t.Skipf("mounting a small tmpfs: %v (run the test as root)", err)
	}
	t.Cleanup(func() {
		g.stop()
		if err := syscall.Unmount(g.dir, 0); err != nil {
			t.Error(err)
		}
	})
	filler := filepath.Join(g.dir, "filler")
	testcheck.NoError(t, os.WriteFile(filler, make([]byte, 1<<20), 0o600))
	g.open()
	kept, text := 0, strings.Repeat("x", 9999)
	for {
		a := g.Post("/queue/t", fmt.Sprint(kept, text))
		if a.Status != 200 {
			a.WantProblem(507, "disk-full")
			break
		}
		kept++
	}
	g.Post("/queue/another", "x").WantProblem(507, "disk-full")
	if n := len(g.poll("/queue/t?limit=1000").Items); n != kept {
		t.Errorf("%d messages on the full disk, want %d", n, kept)
	}
	testcheck.NoError(t, os.Remove(filler))
	g.Post("/queue/t", "1").WantBody(fmt.Sprintf(`{"items":[{"partition":0,"offset":%d,"messages":1}]}`, kept))
	g.Post("/queue/another", "x").WantBody(`{"items":[{"partition":0,"offset":0,"messages":1}]}`)
}
