package journal

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/live"
)

// fillableEngine rejects all writes while full is set.
type fillableEngine struct {
	*enginetest.Memory
	full     atomic.Bool
	rejected atomic.Int64
}

func (e *fillableEngine) Create(ctx context.Context, slot uint64,
	data []byte) (sharedlog.Outcome, error) {
	if e.full.Load() {
		e.rejected.Add(1)
		return sharedlog.NotApplied, sharedlog.ErrFull
	}
	return e.Memory.Create(ctx, slot, data)
}

// startWithPendingSkipRecord returns a journal whose last entry has panicked. The store became full
// at that moment, so the skip record could not be written.
func startWithPendingSkipRecord(t *testing.T) (*Journal[string, bool], *fillableEngine) {
	t.Helper()
	engine := &fillableEngine{Memory: enginetest.NewMemory()}
	m := &machine[string, bool]{codec: &codec{version: 1}, logger: slog.New(slog.DiscardHandler)}
	m.writer[0] = 1 // any nonzero ID; live would replace a zero ID with a random one
	m.apply = func(time.Time, string) bool {
		engine.full.Store(true)
		panic("boom")
	}
	log, err := live.Start(t.Context(), engine, m, live.Options{Writer: m.writer})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { log.Close() })
	j := &Journal[string, bool]{Log: log, machine: m}
	if _, err := j.Propose(t.Context(), "a"); err == nil {
		t.Fatal("the change succeeded despite the panic")
	}
	synctest.Wait()
	if j.blockedErr() == nil {
		t.Fatal("the journal is not blocked, although the store is full")
	}
	return j, engine
}

// A blocked process fails /ready, so it may never receive another request. It must retry the skip
// record on its own.
func TestRejectedSkipRecordIsRetriedWithoutARequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j, engine := startWithPendingSkipRecord(t)
		time.Sleep(time.Minute)
		if attempts := engine.rejected.Load(); attempts > 70 {
			t.Errorf("%d attempts in a minute, want about one per second", attempts)
		}
		engine.full.Store(false)
		time.Sleep(2 * time.Second)
		if err := j.blockedErr(); err != nil {
			t.Errorf("blockedErr() after the store has space again = %v, want nil", err)
		}
	})
}

// Close makes a last attempt to write the skip record, because the next start would fail without
// it.
func TestCloseRetriesARejectedSkipRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		j, engine := startWithPendingSkipRecord(t)
		engine.full.Store(false)
		if err := j.Close(); err != nil {
			t.Error(err)
		}
	})
}
