package journal

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/live"
)

// newDecidingMachine returns the machine of a DB whose Apply returns the error of decide.
func newDecidingMachine(decide func() error) *machine[int, outcome[int]] {
	c := &codec{version: 1, release: &release{}}
	m := &machine[int, outcome[int]]{
		codec:           c,
		state:           &dbState[struct{}]{value: &struct{}{}, codec: c},
		logger:          slog.New(slog.DiscardHandler),
		writer:          sharedlog.Writer{1},
		isRejection:     func(o outcome[int]) bool { return o.err != nil },
		recordsOutcomes: true,
	}
	m.apply = func(time.Time, int) outcome[int] { return outcome[int]{err: decide(), slot: m.slot} }
	return m
}

func newBatch(slot uint64, command string) *sharedlog.Batch {
	return &sharedlog.Batch{Slot: slot, Commands: []sharedlog.Command{{Data: []byte(command)}}}
}

func TestSnapshotBetweenAnEntryAndItsRecord(t *testing.T) {
	accept := func() error { return nil }
	for record, wantStale := range map[string]bool{"skip \t": false, "skip \n": true} {
		saver, loader := newDecidingMachine(accept), newDecidingMachine(accept)
		saver.Apply(newBatch(1, "1"))
		snapshot, _ := saver.Snapshot()
		if err := loader.Restore(snapshot); err != nil {
			t.Fatal(err)
		}
		saver.Apply(newBatch(2, record))
		loader.Apply(newBatch(2, record))
		if saver.staleBase != wantStale || loader.staleBase != wantStale {
			t.Errorf("after %q, staleBase is %v and %v, want %v",
				record, saver.staleBase, loader.staleBase, wantStale)
		}
	}
}

// Something happens between this process's entry, which it accepts, and its record.
func TestProposeWaitsForTheRecord(t *testing.T) {
	for event, wantError := range map[string]bool{"full": false, "skip \t": false, "skip \n": true} {
		synctest.Test(t, func(t *testing.T) {
			engine := &fillableEngine{Memory: enginetest.NewMemory()}
			m := newDecidingMachine(func() error {
				engine.full.Store(event == "full")
				first, _ := engine.Get(t.Context(), 1)
				other := newBatch(2, event)
				other.Prev = sharedlog.Sum(first)
				other.Time = time.Now().UnixNano() + 1
				engine.Create(t.Context(), 2, other.Encode())
				return nil
			})
			log, err := live.Start(t.Context(), engine, m, live.Options{Writer: m.writer})
			if err != nil {
				t.Fatal(err)
			}
			defer log.Close()
			db := DB[struct{}, int, int]{journal: &Journal[int, outcome[int]]{Log: log, machine: m}}
			_, err = db.Propose(t.Context(), 1)
			if (err != nil) != wantError || wantError && sharedlog.OutcomeOf(err) != sharedlog.Unknown {
				t.Errorf("%q: Propose() = %v, want an unknown outcome: %v", event, err, wantError)
			}
		})
	}
}
