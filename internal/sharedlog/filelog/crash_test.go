package filelog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"dongne/internal/sharedlog"
	"dongne/internal/testsize"
	"dongne/internal/testutil/testcheck"
)

// crashModel runs a log on a directory that loses unsynced data, and tracks the data that must
// survive.
type crashModel struct {
	files      *memFS
	rng        *rand.Rand
	log        *Log
	slots      [][]byte // slots that were acknowledged or found after a restart, starting with slot 1
	pending    []byte   // data of the Create whose outcome is unknown, if any
	floor      uint64   // the highest acknowledged floor
	snapshot   uint64   // slot of the newest acknowledged snapshot
	tornWrites int
	grow       int64
}

// options returns small sizes, so that extensions and new segments are frequent.
func (v *crashModel) options() Options {
	return Options{SegmentBytes: 6000, grow: v.grow, files: v.files, Rand: readerOf(v.rng)}
}

type randReader struct{ *rand.Rand }

func readerOf(r *rand.Rand) randReader { return randReader{r} }

func (r randReader) Read(p []byte) (int, error) {
	for i := range p {
		p[i] = byte(r.Uint32())
	}
	return len(p), nil
}

// start opens the log and checks that it has all data that must have survived.
func (v *crashModel) start() error {
	log, report, err := Open("memory", v.options())
	if err != nil {
		return err
	}
	v.log = log
	if report.Cut.Bytes > 0 {
		v.tornWrites++
	}
	tail := log.Tail()
	switch n := uint64(len(v.slots)); {
	case tail < n:
		return fmt.Errorf("slot %d was acknowledged, but the tail is %d", n, tail)
	case tail > n+1, tail == n+1 && v.pending == nil:
		return fmt.Errorf("the tail is %d, but no create beyond %d can have happened", tail, n)
	case tail == n+1:
		v.slots = append(v.slots, v.pending)
	}
	v.pending = nil
	if log.First() < v.floor || log.snapshotSlot < v.snapshot {
		return fmt.Errorf("floor %d and snapshot %d were acknowledged, found %d and %d", v.floor, v.snapshot, log.First(), log.snapshotSlot)
	}
	v.floor, v.snapshot = log.First(), log.snapshotSlot
	return v.verify()
}

func (v *crashModel) verify() error {
	for slot := v.floor; slot <= v.log.Tail(); slot++ {
		got, err := v.log.Get(context.Background(), slot)
		if err != nil || !bytes.Equal(got, v.slots[slot-1]) {
			return fmt.Errorf("slot %d holds %d bytes %.20x, want %d bytes %.20x: %v", slot, len(got), got, len(v.slots[slot-1]), v.slots[slot-1], err)
		}
	}
	if v.snapshot > 0 {
		data, err := v.log.LoadSnapshot(context.Background())
		if err != nil {
			return err
		}
		if s, err := sharedlog.DecodeSnapshot(data); err != nil || s.Slot != v.snapshot {
			return fmt.Errorf("DecodeSnapshot() did not return the snapshot of slot %d: %v", v.snapshot, err)
		}
	}
	return nil
}

func (v *crashModel) payload() []byte {
	data := make([]byte, 1+v.rng.IntN(1200))
	if v.rng.IntN(3) > 0 { // otherwise use zeros, with which a partial record may look complete
		readerOf(v.rng).Read(data)
	}
	data[0] = 1
	return data
}

// randomStep performs one random operation on the log or its disk.
func (v *crashModel) randomStep() error {
	slot := uint64(len(v.slots)) + 1
	switch percent := v.rng.IntN(100); {
	case percent < 4:
		data := (&sharedlog.Snapshot{Position: sharedlog.Position{Slot: slot - 1}, State: v.payload()}).Encode()
		if slot > 1 && v.log.SaveSnapshot(context.Background(), slot-1, data) == nil {
			v.snapshot = slot - 1
		}
	case percent < 8 && v.snapshot > 0:
		if floor := 1 + v.rng.Uint64N(v.snapshot+1); v.log.Trim(floor) == nil {
			v.floor = max(v.floor, floor)
		}
		if err := v.log.Purge(); err != nil && !v.files.full && !v.files.dead {
			return err
		}
	case percent < 12:
		v.files.full = !v.files.full
	case percent < 16 && slot > 1:
		if outcome, err := v.log.Create(context.Background(), 1+v.rng.Uint64N(slot-1), v.payload()); outcome != sharedlog.Taken || err != nil {
			return fmt.Errorf("Create() of an existing slot up to %d = %v, %v; want taken", slot-1, outcome, err)
		}
	case percent < 18:
		return v.verify()
	default:
		return v.create(slot)
	}
	return nil
}

func (v *crashModel) create(slot uint64) error {
	data := v.payload()
	switch outcome, err := v.log.Create(context.Background(), slot, data); {
	case outcome == sharedlog.Created && err == nil:
		v.slots = append(v.slots, data)
	case outcome == sharedlog.NotApplied && err != nil && (v.files.full || v.files.dead):
	// The disk was also too full to undo the write.
	case outcome == sharedlog.Unknown && v.files.full && !v.files.dead:
		v.files.full = false
		outcome, err := v.log.Create(context.Background(), slot, data)
		switch {
		case outcome == sharedlog.Created:
			v.slots = append(v.slots, data)
			v.pending = nil
		case v.files.dead:
			v.pending = data
		default:
			return fmt.Errorf("Create(%d) after freeing space = %v, %v; want created", slot, outcome, err)
		}
	case outcome == sharedlog.Unknown && v.files.dead:
		v.pending = data
		v.files.crashAtCall = v.files.calls // the process has died, so no later call triggers a crash
	default:
		return fmt.Errorf("Create(%d) = %v, %v; want created, or a failure that the disk explains", slot, outcome, err)
	}
	return nil
}

// runCrashes starts the log n times, and performs random operations until the process dies. It
// returns the first violation.
func (v *crashModel) runCrashes(n int) error {
	for range n {
		v.files.crashAtCall = v.files.calls + 1 + v.rng.IntN(60)
		err := v.start()
		for err == nil && !v.files.dead {
			err = v.randomStep()
		}
		if err != nil && !v.files.dead {
			return err
		}
		v.files.restart(v.rng.IntN(3) > 0)
	}
	return v.start()
}

func newCrashModel(seed uint64) *crashModel {
	return &crashModel{files: newMemFS(seed), rng: rand.New(rand.NewPCG(seed, 2)), floor: 1, grow: 2048}
}

// TestPowerFailures repeatedly kills the process during a random call, with or without a power
// failure. Acknowledged slots must survive, an unacknowledged slot must be complete or absent, and
// the log must accept further writes.
func TestPowerFailures(t *testing.T) {
	seeds := testsize.Seeds(t, 30, math.MaxInt)
	slots, tornWrites := 0, 0
	for _, seed := range seeds {
		v := newCrashModel(seed)
		if err := v.runCrashes(20); err != nil {
			t.Fatalf("%v\nreplay: DONGNE_SEED=%d go test -run TestPowerFailures ./internal/sharedlog/filelog", err, seed)
		}
		slots, tornWrites = slots+len(v.slots), tornWrites+v.tornWrites
	}
	if len(seeds) >= 30 && (slots == 0 || tornWrites == 0) {
		t.Error("the runs wrote no slots or caused no torn writes, want both")
	}
}

// After a failed sync, the log rejects writes even though the next sync would succeed. The case
// syncsAgain is a mutant that retries the sync and trusts the result. It must lose an acknowledged
// slot.
func TestFailedSyncStopsWrites(t *testing.T) {
	for _, syncsAgain := range []bool{false, true} {
		lost := false
		for seed := range uint64(20) {
			v := newCrashModel(seed)
			// Space for both slots, so the failing sync is for a record and not for an extension.
			v.grow = 6000
			must(t, v.start())
			must(t, v.create(1))
			v.files.syncFails = true
			second := v.payload()
			outcome, err := v.log.Create(t.Context(), 2, second)
			if outcome != sharedlog.Unknown || !errors.Is(err, sharedlog.ErrStopped) || !errors.Is(err, errIO) {
				t.Fatalf("Create with a failing sync = %v, %v; want unknown, ErrStopped", outcome, err)
			}
			if syncsAgain {
				must(t, v.log.segments[0].file.Sync())
				v.slots = append(v.slots, second)
			}
			outcome, again := v.log.Create(t.Context(), 2, second)
			if outcome != sharedlog.Unknown || again == nil || again.Error() != err.Error() {
				t.Fatalf("Create after a failed sync = %v, %v; want unknown and the first failure", outcome, again)
			}
			if got, err := v.log.Get(t.Context(), 1); err != nil || !bytes.Equal(got, v.slots[0]) {
				t.Fatalf("Get(1) after a failed sync did not return the slot's data: %v", err)
			}
			v.pending = second
			v.files.restart(true)
			if err := v.start(); err != nil {
				lost = true
			}
		}
		if lost != syncsAgain {
			t.Errorf("with syncsAgain = %v, lost acknowledged slots = %v; want the same value", syncsAgain, lost)
		}
	}
}

var must = testcheck.NoError
