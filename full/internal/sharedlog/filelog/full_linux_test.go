//go:build system

package filelog_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/filelog"
)

// The test fills a disk of 3 MiB. Create then fails and reads still work. Writes resume once there
// is space.
func TestFullDisk(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=3m"); err != nil {
		t.Skipf("cannot mount a small tmpfs (%v); to test a full disk, run as root: "+
			"go test -tags system -run TestFullDisk -exec sudo ./internal/sharedlog/filelog", err)
	}
	t.Cleanup(func() { syscall.Unmount(dir, 0) })
	ballast := filepath.Join(dir, "ballast")
	must(t, os.WriteFile(ballast, make([]byte, 1<<20), 0o600))
	log, _ := open(t, dir, filelog.Options{})
	fill := func() (rejected uint64) {
		for slot := log.Tail() + 1; ; slot++ {
			switch outcome, err := log.Create(t.Context(), slot, slotData(slot)); {
			case outcome == sharedlog.NotApplied && errors.Is(err, sharedlog.ErrFull):
				return slot
			case outcome != sharedlog.Created:
				t.Fatalf("Create(%d) = %v, %v; want created or ErrFull", slot, outcome, err)
			}
		}
	}
	first := fill()
	if data, err := log.Get(t.Context(), first-1); err != nil || !bytes.Equal(data, slotData(first-1)) {
		t.Fatalf("Get on a full disk: %v", err)
	}
	if second := fill(); second != first {
		t.Fatalf("slot %d created on a full disk", first)
	}
	must(t, os.Remove(ballast))
	if second := fill(); second <= first {
		t.Fatal("no slot was created after space was freed")
	}
	tail := log.Tail()
	must(t, log.Close())
	again, report := open(t, dir, filelog.Options{})
	if again.Tail() != tail || report.Cut.Bytes != 0 {
		t.Fatalf("Open() after a full disk reports %v, want tail %d and nothing discarded", report, tail)
	}
	again.Close()
}
