//go:build system

package checkpoint

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"dongne/full/internal/disk"
	"dongne/full/internal/testutil/testcheck"
)

// TestStartOnFullDisk simulates the first start after an upgrade to a release with history files:
// there is a log but no checkpoint yet, and the disk is full.
func TestStartOnFullDisk(t *testing.T) {
	config := newConfig(t)
	n := open(t, config)
	n.write(t, 3)
	n.close(t)

	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=64k"); err != nil {
		t.Skipf("mounting a small tmpfs: %v (run the test as root)", err)
	}
	t.Cleanup(func() { testcheck.NoError(t, syscall.Unmount(dir, 0)) })
	filler := filepath.Join(dir, "filler")
	testcheck.NoError(t, os.WriteFile(filler, make([]byte, 64<<10), 0o600))
	config.DataDir = dir
	open(t, config).close(t)
	n = open(t, config)
	n.wantNotes(t, 3, 3)
	if err := n.dir.Save(); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("Save: %v, want ENOSPC", err)
	}

	testcheck.NoError(t, os.Remove(filler))
	n.write(t, 1)
	n.close(t)
	if !disk.IsCache(filepath.Join(dir, DirName)) {
		t.Error("the directory is not marked as a cache")
	}
	open(t, config).wantNotes(t, 4, 0)
}

func TestDirectoryOfAnotherUser(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("run the test as root")
	}
	config := newConfig(t)
	open(t, config).close(t)

	// Setfsuid changes the user ID only for the current thread; see setfsuid(2).
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	const nobody = 65534
	testcheck.NoError(t, syscall.Setfsuid(nobody))
	defer syscall.Setfsuid(0)
	_, err := tryOpen(t, config)
	remedy := "delete " + filepath.Join(config.DataDir, DirName)
	if !errors.Is(err, fs.ErrPermission) || !strings.Contains(err.Error(), remedy) {
		t.Errorf("Open: %v, want a permission error with %q", err, remedy)
	}
}
