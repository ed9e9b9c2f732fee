package journal

import (
	"fmt"
	"math"
	"os"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
)

// holdWrites makes the directory act as if a sync were running, until release.
func holdWrites(dir *Dir) (release func()) {
	released := make(chan struct{})
	dir.commitAll = func() { <-released }
	return func() { close(released) }
}

func readAll(t *testing.T, path string) (records []int) {
	if _, err := Read(path, math.MaxInt64, func(n int) { records = append(records, n) }); err != nil {
		t.Error(err)
	}
	return records
}

func TestRecordsDuringASyncShareTheNextOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := newPath(t)
		s := mustStart[int](t, path)
		release := holdWrites(s.dir)
		for n := range 3 {
			must(t, s.Add(n))
			synctest.Wait()
		}
		if got := len(s.dir.openBatch.lines); int64(got) != s.Size() || FileSize(path) > 0 {
			t.Errorf("the open batch has %d of %d bytes, want all", got, s.Size())
		}
		release()
		synctest.Wait() // No call of Sync is needed.
		if got := readAll(t, path); !slices.Equal(got, []int{0, 1, 2}) {
			t.Errorf("the file has %v, want all three records", got)
		}
	})
}

// A record can depend on an earlier one in another journal.
func TestNoBatchOvertakesAFailedOne(t *testing.T) {
	s := mustStart[int](t, newPath(t))
	other, err := Open(s.dir, "other", func(int) {})
	must(t, err)
	release := holdWrites(s.dir)
	must(t, s.Add(1))
	must(t, other.Add(2))
	must(t, s.Add(3))
	must(t, os.Remove(other.file.Name()))
	release()
	wantError(t, s.dir.Sync(), "changed while in use")
	if got := readAll(t, s.file.Name()); !slices.Equal(got, []int{1}) {
		t.Errorf("the first journal has %v, want only the record before the failure", got)
	}
}

func TestSyncCoversAllEarlierRecords(t *testing.T) {
	path := newPath(t)
	s := mustStart[int](t, path)
	var mu sync.Mutex
	var writers sync.WaitGroup
	for range 16 {
		writers.Go(func() {
			for range 50 {
				mu.Lock()
				addErr := s.Add(len(s.records))
				size := s.Size()
				mu.Unlock()
				if err := s.dir.Sync(); addErr != nil || err != nil || FileSize(path) < size {
					t.Errorf("Add and Sync = %v, %v, want nil and at least %d bytes", addErr, err, size)
				}
			}
		})
	}
	writers.Wait()
	if got := readAll(t, path); !slices.Equal(got, s.records) {
		t.Errorf("the file has %.200s, want the records in their order", fmt.Sprint(got))
	}
}

func TestCloseWritesTheLastBatch(t *testing.T) {
	for _, closeJournal := range []func(*state[int]){
		func(s *state[int]) { must(t, s.Close()) },
		func(s *state[int]) { s.dir.Close() },
	} {
		path := newPath(t)
		s := mustStart[int](t, path)
		must(t, s.Add(1))
		closeJournal(s)
		if got := readAll(t, path); len(got) != 1 {
			t.Errorf("the file has %v, want one record", got)
		}
	}
}
