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

	"dongne/internal/bucket"
	"dongne/internal/testutil/testcheck"
)

// smallDisk mounts a small disk for the test, with a file on it that takes a part of its room.
func smallDisk(t *testing.T, bytes, filler int) (dir string, free func()) {
	t.Helper()
	dir = t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%d", bytes)); err != nil {
		t.Skipf("cannot mount a small tmpfs (%v); as root one can: go test -tags system -run Full -exec sudo ./logs/store", err)
	}
	t.Cleanup(func() { syscall.Unmount(dir, syscall.MNT_DETACH) })
	path := filepath.Join(dir, "filler")
	testcheck.NoError(t, os.WriteFile(path, make([]byte, filler), 0o600))
	return dir, func() {
		testcheck.NoError(t, os.Remove(path))
	}
}

func openBucket(t *testing.T, dir string) bucket.Bucket {
	t.Helper()
	b, err := bucket.Open("dir", dir, nil)
	testcheck.NoError(t, err)
	return b
}

// sender appends batches of lines that cannot be compressed, and knows which were acknowledged.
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

// fill sends until that is refused, for this reason.
func (s *sender) fill(store *Store, want error) {
	s.Helper()
	for range 1000 {
		if err := s.send(store); err != nil {
			if !errors.Is(err, want) {
				s.Fatalf("refused: %v, want %v", err, want)
			}
			return
		}
	}
	s.Fatal("100 MB on a small disk")
}

// TestFullDisk: everything is on one small disk. When that is full, batches are refused, and what was acknowledged is found, after a restart
// too. With room again, lines are taken again.
func TestFullDisk(t *testing.T) {
	dir, free := smallDisk(t, 16<<20, 8<<20)
	synctest.Test(t, func(t *testing.T) {
		s := sender{T: t, rng: rand.New(rand.NewPCG(1, 1))}
		options := func(o *Options) { o.segmentBytes = 1 << 20 }
		logs := open(t, dir, options)
		s.fill(logs, ErrFull)
		wantLines(t, logs, "full", s.lines...)
		testcheck.NoError(t, logs.Close())
		if err := os.WriteFile(filepath.Join(dir, "rest"), make([]byte, 16<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
			t.Fatal(err)
		}
		logs = open(t, dir, options)
		wantLines(t, logs, "restarted", s.lines...)
		s.fill(logs, ErrFull)
		free()
		testcheck.NoError(t, logs.Compact(t.Context()))
		testcheck.NoError(t, s.send(logs))
		wantLines(t, logs, "with room", s.lines...)
	})
}

// TestFullJournal: what is published makes room in the journal, so that far more lines than its disk holds go through it.
func TestFullJournal(t *testing.T) {
	dir, _ := smallDisk(t, 6<<20, 0)
	shared := openBucket(t, t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		s := sender{T: t, rng: rand.New(rand.NewPCG(2, 1))}
		logs := open(t, dir, func(o *Options) { o.segmentBytes, o.Bucket = 1<<20, shared })
		rejected := 0
		for len(s.lines) < 1500 {
			if err := s.send(logs); errors.Is(err, ErrFull) && rejected < 100 {
				rejected++
				time.Sleep(time.Second) // as a client does
			} else if err != nil {
				t.Fatalf("after %d lines, %d times refused: %v", len(s.lines), rejected, err)
			}
		}
		if rejected == 0 {
			t.Error("the disk was never full")
		}
		wantLines(t, logs, "in the end", s.lines...)
	})
}

// TestFullBucket: the disk of the splits is full, and that of the journal is not. Lines are taken for as long as they may wait in memory.
func TestFullBucket(t *testing.T) {
	dir, free := smallDisk(t, 2<<20, 2<<20-64<<10)
	shared := openBucket(t, dir)
	synctest.Test(t, func(t *testing.T) {
		s := sender{T: t, rng: rand.New(rand.NewPCG(3, 1))}
		logs := open(t, t.TempDir(), func(o *Options) { o.Bucket, o.PublishBytes = shared, 250_000 })
		s.fill(logs, ErrBusy)
		if n := len(s.lines); n < 100 {
			t.Errorf("busy after %d lines", n)
		}
		wantLines(t, logs, "full", s.lines...)
		free()
		publish(t, logs)
		testcheck.NoError(t, s.send(logs))
		wantLines(t, logs, "with room", s.lines...)
		if stats := logs.Stats(); stats.Published < 5 || stats.MemoryLines != 10 {
			t.Errorf("%+v", stats)
		}
	})
}
