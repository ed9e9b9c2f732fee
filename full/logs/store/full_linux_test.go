//go:build system

package store

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/bucket"
	"dongne/full/internal/testutil/testcheck"
)

// smallDisk mounts a tmpfs of diskBytes, and creates a file of fillerBytes on it. The returned
// function frees space by removing that file.
func smallDisk(t *testing.T, diskBytes, fillerBytes int) (dir string, free func()) {
	t.Helper()
	dir = t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%d", diskBytes)); err != nil {
		t.Skipf("cannot mount a small tmpfs (%v); as root one can: go test -tags system -run Full -exec sudo ./logs/store", err)
	}
	t.Cleanup(func() { syscall.Unmount(dir, syscall.MNT_DETACH) })
	path := filepath.Join(dir, "filler")
	testcheck.NoError(t, os.WriteFile(path, make([]byte, fillerBytes), 0o600))
	return dir, func() {
		testcheck.NoError(t, os.Remove(path))
	}
}

// fillDisk uses up the remaining space of a small disk.
func fillDisk(t *testing.T, dir string) {
	t.Helper()
	file, err := os.CreateTemp(dir, "rest")
	testcheck.NoError(t, err)
	defer file.Close()
	if _, err := file.Write(make([]byte, 16<<20)); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("Write() = %v, want ENOSPC", err)
	}
}

func openBucket(t *testing.T, dir string) bucket.Bucket {
	t.Helper()
	b, err := bucket.Open("dir", dir, nil)
	testcheck.NoError(t, err)
	return b
}

// sender appends batches of incompressible lines, and records the acknowledged ones.
type sender struct {
	*testing.T
	rng   *rand.Rand
	lines []string
}

// send appends one more batch, of about 100 kB.
func (s *sender) send(store *Store) error {
	var batch []string
	for i := range 10 {
		noise := make([]byte, 5000)
		for i := range noise {
			noise[i] = byte(s.rng.Uint32())
		}
		batch = append(batch, fmt.Sprintf(`{"n":%d,"noise":"%x"}`, len(s.lines)+i, noise))
	}
	_, err := store.Append(s.Context(), "", entries(batch...))
	if err == nil {
		s.lines = append(s.lines, batch...)
	}
	return err
}

// fill sends batches until one is rejected, and checks that it was rejected with the given error.
func (s *sender) fill(store *Store, want error) {
	s.Helper()
	for range 1000 {
		if err := s.send(store); err != nil {
			if !errors.Is(err, want) {
				s.Fatalf("Append() = %v, want %v", err, want)
			}
			return
		}
	}
	s.Fatal("Append() accepted 100 MB on a small disk, want an error")
}

// TestFullDisk puts the journal and the splits on one small disk. When the disk is full, batches
// must be rejected, and acknowledged lines must still be found, even after a restart. When space is
// freed, batches must be accepted again.
func TestFullDisk(t *testing.T) {
	dir, free := smallDisk(t, 16<<20, 8<<20)
	synctest.Test(t, func(t *testing.T) {
		s := sender{T: t, rng: rand.New(rand.NewPCG(1, 1))}
		options := func(o *Options) { o.segmentBytes = 1 << 20 }
		logs := open(t, dir, options)
		s.fill(logs, ErrDiskFull)
		wantLines(t, logs, "full", s.lines...)
		testcheck.NoError(t, logs.Close())
		fillDisk(t, dir)
		logs = open(t, dir, options)
		wantLines(t, logs, "restarted", s.lines...)
		s.fill(logs, ErrDiskFull)
		free()
		testcheck.NoError(t, logs.Compact(t.Context()))
		testcheck.NoError(t, s.send(logs))
		wantLines(t, logs, "after freeing space", s.lines...)
	})
}

// TestRetentionOnFullDisk sets a retention period when no block is free. The files of the expired
// splits must be deleted, even if the disk fills up again during their grace period.
func TestRetentionOnFullDisk(t *testing.T) {
	dir, _ := smallDisk(t, 16<<20, 0)
	synctest.Test(t, func(t *testing.T) {
		logs := open(t, dir, func(o *Options) { o.segmentBytes = 1 << 20 })
		for range 3 {
			publish(t, logs, `{"time":"1999-01-01T00:00:00Z"}`)
		}
		publish(t, logs, `{"msg":"new"}`)
		synctest.Wait()
		testcheck.NoError(t, logs.Close())
		fillDisk(t, dir)

		retention, err := ParseRetention("30d")
		testcheck.NoError(t, err)
		logs = open(t, dir, func(o *Options) { o.segmentBytes, o.Retention = 1<<20, retention })
		testcheck.NoError(t, logs.Retain(t.Context()))
		fillDisk(t, dir)
		time.Sleep(21 * time.Minute)
		wantLines(t, logs, "after the retention", `{"msg":"new"}`)
		if files, err := logs.options.Bucket.List(t.Context(), "splits/"); len(files) != 1 {
			t.Errorf("List() = %v, %v; want only the file of the new line", files, err)
		}
	})
}

// After a month of downtime, only the expiry of the old lines can free the disk.
func TestRetentionFreesAFullDiskAfterDowntime(t *testing.T) {
	dir, _ := smallDisk(t, 16<<20, 0)
	synctest.Test(t, func(t *testing.T) {
		s := sender{T: t, rng: rand.New(rand.NewPCG(3, 1))}
		options := func(o *Options) { o.segmentBytes, o.Retention = 1<<20, mustParseRetention(t, "30d") }
		logs := open(t, dir, options)
		for range 80 {
			testcheck.NoError(t, s.send(logs))
		}
		publish(t, logs)
		testcheck.NoError(t, logs.Close())
		fillDisk(t, dir)
		time.Sleep(31 * 24 * time.Hour)

		logs = open(t, dir, options)
		s.fill(logs, ErrDiskFull)
		synctest.Sleep(35 * time.Minute) // the pause, the files' grace period, and the next collection
		for range 10 {
			testcheck.NoError(t, s.send(logs))
		}
	})
}

// TestFullJournal checks that publishing frees space in the journal, so that the store can accept
// far more lines than fit on the journal's disk.
func TestFullJournal(t *testing.T) {
	dir, _ := smallDisk(t, 6<<20, 0)
	shared := openBucket(t, t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		s := sender{T: t, rng: rand.New(rand.NewPCG(2, 1))}
		logs := open(t, dir, func(o *Options) { o.segmentBytes, o.Bucket = 1<<20, shared })
		rejected := 0
		for len(s.lines) < 1500 {
			if err := s.send(logs); errors.Is(err, ErrDiskFull) && rejected < 100 {
				rejected++
				time.Sleep(time.Second) // wait before retrying, as a client does
			} else if err != nil {
				t.Fatalf("Append() after %d lines and %d rejections = %v, want success",
					len(s.lines), rejected, err)
			}
		}
		if rejected == 0 {
			t.Error("the disk was never full")
		}
		wantLines(t, logs, "in the end", s.lines...)
	})
}

// TestFullBucket fills the disk that holds the splits, while the journal's disk still has space.
// Lines must be accepted until the limit on unpublished generations is reached.
func TestFullBucket(t *testing.T) {
	dir, free := smallDisk(t, 2<<20, 2<<20-64<<10)
	shared := openBucket(t, dir)
	synctest.Test(t, func(t *testing.T) {
		s := sender{T: t, rng: rand.New(rand.NewPCG(3, 1))}
		logs := open(t, t.TempDir(), func(o *Options) { o.Bucket, o.PublishBytes = shared, 250_000 })
		s.fill(logs, ErrBusy)
		if n := len(s.lines); n < 100 {
			t.Errorf("Append() returned ErrBusy after %d lines, want at least 100", n)
		}
		wantLines(t, logs, "full", s.lines...)
		free()
		publish(t, logs)
		testcheck.NoError(t, s.send(logs))
		wantLines(t, logs, "after freeing space", s.lines...)
		if stats := logs.Stats(); stats.Published < 5 || stats.MemoryLines != 10 {
			t.Errorf("Stats() = %+v, want at least 5 published splits and 10 lines in memory", stats)
		}
	})
}
