//go:build system

package pglog_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/testserver/postgres"
	"dongne/full/internal/testserver/postgres/postgrestest"
)

func TestFullDisk(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=64m"); err != nil {
		t.Skipf("cannot mount a small tmpfs; run as root: %v", err)
	}
	t.Cleanup(func() { syscall.Unmount(dir, syscall.MNT_DETACH) })
	server := postgrestest.StartWith(t, postgres.Config{Dir: dir})
	log := open(t, server.URL(), "log")
	fill(t, log, "", 1, 1)
	filler := filepath.Join(dir, "filler")
	if err := os.WriteFile(filler, make([]byte, 64<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("filling the disk: %v, want ENOSPC", err)
	}

	data := make([]byte, 100_000)
	rand.Read(data)
	outcome, err := log.Create(t.Context(), 2, data)
	if outcome != sharedlog.NotApplied {
		t.Errorf("Create on a full disk = %v, want not_applied", outcome)
	}
	wantError(t, err, sharedlog.ErrFull, "No space left on device")
	wantSlot(t, log, 1, "1")
	_, err = enginetest.Get(t, log, 2)
	wantError(t, err, sharedlog.ErrAbsent, "slot 2")

	must(t, os.Remove(filler))
	enginetest.Create(t, log, 2, data)
	if got, err := enginetest.Get(t, open(t, server.URL(), "log"), 2); !bytes.Equal(got, data) {
		t.Errorf("Get(2) after freeing space = %d bytes, %v; want the written data", len(got), err)
	}
}
