//go:build system

package store_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/store"
)

// A busyNeighbor is an engine that lets another process write a slot before every Get.
type busyNeighbor struct {
	sharedLog
	write func()
}

func (b busyNeighbor) Get(ctx context.Context, slot uint64) ([]byte, error) {
	b.write()
	return b.sharedLog.Get(ctx, slot)
}

// TestEnginesReportTheEnd checks that live.Start and Log.Fresh finish while another process keeps
// writing. No call of Get ever finds an empty slot, so the engine must report where the log ends.
func TestEnginesReportTheEnd(t *testing.T) {
	const maxWrites = 50
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		where := newCluster()("/busy")
		start := func(engine store.Log, journal *enginetest.Journal) *live.Log[string, int] {
			log, err := live.Start(t.Context(), engine, journal, live.Options{})
			must(t, err)
			t.Cleanup(func() { log.Close() })
			return log
		}
		engine, _ := openLog(t, open(t, where, t.TempDir()), "log")
		writer := start(engine, &enginetest.Journal{})
		var writes atomic.Int64
		write := func() {
			if writes.Load() == maxWrites {
				return
			}
			if _, err := writer.Propose(t.Context(), "x"); err != nil {
				t.Errorf("Propose: %v", err)
			}
			writes.Add(1)
		}
		engine, _ = openLog(t, open(t, where, t.TempDir()), "log")
		journal := &enginetest.Journal{}
		reader := start(busyNeighbor{engine.(sharedLog), write}, journal)
		for range 2 {
			want := int(writes.Load())
			must(t, reader.Fresh(t.Context()))
			if got := len(journal.Items()); got < want {
				t.Errorf("a fresh read saw %d of %d acknowledged writes", got, want)
			}
		}
		if writes.Load() == maxWrites {
			t.Error("the reads finished only when the other process stopped writing")
		}
	})
}

func TestTurnRequestsAreShared(t *testing.T) {
	eachEngine(t, func(t *testing.T, newCluster func() storeURLFunc) {
		where := newCluster()("/turns")
		turnsOf := func(name string) live.TurnStore {
			log, _ := openLog(t, open(t, where, t.TempDir()), name)
			return log.(live.TurnStore)
		}
		for _, want := range []string{"first", "second"} {
			must(t, turnsOf("log").SaveTurnRequest(t.Context(), []byte(want)))
			if got, err := turnsOf("log").LoadTurnRequest(t.Context()); string(got) != want || err != nil {
				t.Errorf("LoadTurnRequest() = %q, %v; want %q", got, err, want)
			}
		}
		if got, err := turnsOf("other").LoadTurnRequest(t.Context()); !errors.Is(err, sharedlog.ErrAbsent) {
			t.Errorf("LoadTurnRequest() of another log = %q, %v; want %v", got, err, sharedlog.ErrAbsent)
		}
	})
}
