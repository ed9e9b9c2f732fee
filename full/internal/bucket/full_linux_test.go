//go:build system

package bucket

import (
	"errors"
	"syscall"
	"testing"
)

// A Put that does not fit on a 1 MiB disk returns ENOSPC, changes nothing, and leaves no temporary
// file.
func TestFullDisk(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=1m"); err != nil {
		t.Skipf("cannot mount a small tmpfs (%v); run the test as root: go test -tags system -run TestFullDisk -exec sudo ./internal/bucket", err)
	}
	t.Cleanup(func() { syscall.Unmount(dir, syscall.MNT_DETACH) })
	b := mustOpen(t, "dir", dir, nil)
	put(t, b, "a", "old", When{})
	if _, err := b.Put(t.Context(), "a", make([]byte, 2<<20), When{}); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("Put on a full disk = %v, want ENOSPC", err)
	}
	if all := tempFiles(t, dir); len(all) > 0 {
		t.Errorf("temporary files = %v, want none", all)
	}
	if data, _, err := b.Get(t.Context(), "a", 0, -1); string(data) != "old" || err != nil {
		t.Errorf("Get = %q, %v; want the old content", data, err)
	}
	// The failed Put has freed its space, so half a MiB still fits.
	put(t, b, "a", string(make([]byte, 1<<19)), When{})
}
