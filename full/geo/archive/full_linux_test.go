//go:build system

package archive

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"

	"dongne/full/geo/dataset"
	"dongne/full/internal/testutil/testcheck"
)

// fillDisk uses up the free space in dir, and returns a function that frees it.
func fillDisk(t *testing.T, dir string) (free func()) {
	t.Helper()
	path := filepath.Join(dir, "filler")
	if err := os.WriteFile(path, make([]byte, 2<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("WriteFile = %v, want ENOSPC", err)
	}
	return func() {
		testcheck.NoError(t, os.Remove(path))
	}
}

// TestFullDisk checks that uploads, builds and activations fail on a full disk. The active dataset
// must be unaffected, and everything must work again once there is space.
func TestFullDisk(t *testing.T) {
	dir := t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=1m"); err != nil {
		t.Skipf("cannot mount a small tmpfs (%v); run it as root: go test -run TestFullDisk -exec sudo ./geo/archive",
			err)
	}
	t.Cleanup(func() { syscall.Unmount(dir, syscall.MNT_DETACH) })
	synctest.Test(t, func(t *testing.T) {
		a := openArchive(t, dir)
		old := buildAndActivate(t, a, "a 가동 100\n", Options{}).Version
		// This version is built, but its activation is rejected because it reassigns too much land.
		next := buildAndActivate(t, a, "a 가동 200\n", Options{})
		free := fillDisk(t, dir)
		if r, err := a.Add(strings.NewReader("a 가동 101\n"), Options{}); !errors.Is(err, ErrDiskFull) {
			t.Errorf("Add on a full disk = %+v, %v; want ErrDiskFull", r, err)
		}
		wantError(t, a.Activate(next.Version, true), ErrDiskFull)
		wantActive(t, a, "", old)
		free()
		a.Build = func(
			ctx context.Context, file io.Reader, o Options, progress func(string, float64),
		) (*dataset.Dataset, error) {
			free = fillDisk(t, dir)
			return buildStrips(ctx, file, o, progress)
		}
		r := buildAndActivate(t, a, "a 가동 102\n", Options{})
		if r.State != Failed || !strings.Contains(r.Error, ErrDiskFull.Error()) {
			t.Errorf("run on a full disk = %+v, want it failed with ErrDiskFull", r)
		}
		wantActive(t, a, "", old)
		testcheck.NoError(t, a.Close())
		a = openArchive(t, dir) // the disk is still full, so the run's failure was not saved
		wantActive(t, a, "", old)
		testcheck.NoError(t, a.Close())
		free()
		a = openArchive(t, dir)
		synctest.Wait()
		if r, err := a.Run(r.ID); err != nil || r.State != Done {
			t.Errorf("run after freeing space = %+v, %v; want it done", r, err)
		} else {
			wantActive(t, a, "", r.Version)
		}
		testcheck.NoError(t, a.Activate(next.Version, true))
		wantActive(t, a, "", next.Version)
		unused := buildAndActivate(t, a, "b 가동 100\n", Options{}).Version // not activated
		fillDisk(t, dir)
		if err := a.Delete(unused); err != nil {
			t.Errorf("Delete on a full disk = %v, want no error", err)
		}
	})
}
