package store_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/store"
)

// A log that was opened with TrimBased retains every slot that no base covers.
func TestBaseLimitsTrimming(t *testing.T) {
	eachSharedStore(t, func(t *testing.T, newStore func() *store.Store) {
		now := newClock()
		a := startProcess(t, newStore(), "log", now, store.TrimBased)
		log := a.engine.(store.Based)
		path := filepath.Join(t.TempDir(), "base")
		if err := log.FetchBase(t.Context(), path); !errors.Is(err, sharedlog.ErrAbsent) {
			t.Errorf("FetchBase() without a base = %v, want ErrAbsent", err)
		}
		for range 3 {
			a.write(t, 10)
			a.store.ShareSnapshots(t.Context(), discard)
			now.nanoseconds.Add(int64(11 * time.Minute))
		}
		if _, err := enginetest.Get(t, a.engine, 1); err != nil {
			t.Errorf("Get(1) without a base = %v, want the slot", err)
		}
		// Share a base at slot 4, and then at slot 15. The retained snapshots cover more than
		// either base, so the log must be trimmed exactly up to the slot of the base.
		for _, slot := range []uint64{4, 15} {
			text := strings.Repeat(fmt.Sprintln("all up to", slot), 50_000)
			must(t, log.ShareBase(t.Context(), discard, slot, strings.NewReader(text), int64(len(text))))
			must(t, log.FetchBase(t.Context(), path))
			if got, err := os.ReadFile(path); err != nil || string(got) != text {
				t.Errorf("FetchBase() wrote %d bytes, want %d; reading them returned %v", len(got), len(text), err)
			}
			uncached, _ := openLog(t, newStore(), "log")
			if _, err := enginetest.Get(t, uncached, slot-1); !errors.Is(err, sharedlog.ErrTrimmed) {
				t.Errorf("Get(%d) = %v, want ErrTrimmed", slot-1, err)
			}
			if _, err := enginetest.Get(t, uncached, slot); err != nil {
				t.Errorf("Get(%d) = %v, want the slot", slot, err)
			}
		}
	})
}
