//go:build system

package gateway

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestFullDiskIsNotAnInvalidSetting(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=64k"); err != nil {
		t.Skipf("cannot mount a small tmpfs (%v); run the test as root", err)
	}
	t.Cleanup(func() { syscall.Unmount(dir, syscall.MNT_DETACH) })
	check(t, os.WriteFile(filepath.Join(dir, "filler"), make([]byte, 64<<10), 0o600))
	config, err := readTestConfig(t, Catalog{}, "DEMO=true DATA_DIR="+dir)
	check(t, err)
	check(t, config.CheckResources())
}
