package filelog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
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
func (model *crashModel) options() Options {
	return Options{SegmentBytes: 6000, grow: model.grow, files: model.files, Rand: readerOf(model.rng)}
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
func (model *crashModel) start() error {
	log, report, err := Open("memory", model.options())
	if err != nil {
		return err
	}
	model.log = log
	if report.Cut.Bytes > 0 {
		model.tornWrites++
	}
	tail := log.Tail()
	switch n := uint64(len(model.slots)); {
	case tail < n:
		return fmt.Errorf("slot %d was acknowledged, but the tail is %d", n, tail)
	case tail > n+1, tail == n+1 && model.pending == nil:
		return fmt.Errorf("the tail is %d, but no create beyond %d can have happened", tail, n)
	case tail == n+1:
		model.slots = append(model.slots, model.pending)
	}
	model.pending = nil
	if log.First() < model.floor || log.snapshotSlot < model.snapshot {
		return fmt.Errorf("floor %d and snapshot %d were acknowledged, found %d and %d",
			model.floor, model.snapshot, log.First(), log.snapshotSlot)
	}
	model.floor, model.snapshot = log.First(), log.snapshotSlot
	return model.verify()
}

func (model *crashModel) verify() error {
	for slot := model.floor; slot <= model.log.Tail(); slot++ {
		got, err := model.log.Get(context.Background(), slot)
		if err != nil || !bytes.Equal(got, model.slots[slot-1]) {
			return fmt.Errorf("slot %d holds %d bytes %.20x, want %d bytes %.20x: %v",
				slot, len(got), got, len(model.slots[slot-1]), model.slots[slot-1], err)
		}
	}
	if model.snapshot > 0 {
		data, err := model.log.LoadSnapshot(context.Background())
		if err != nil {
			return err
		}
		if s, err := sharedlog.DecodeSnapshot(data); err != nil || s.Slot != model.snapshot {
			return fmt.Errorf("DecodeSnapshot() did not return the snapshot of slot %d: %v", model.snapshot, err)
		}
	}
	return nil
}

func (model *crashModel) payload() []byte {
	data := make([]byte, 1+model.rng.IntN(1200))
	// Two in three payloads are random. The rest are almost all zeros, so that a partly written
	// record can look complete in the zeroed segment.
	if model.rng.IntN(3) > 0 {
		readerOf(model.rng).Read(data)
	}
	data[0] = 1
	return data
}

// randomStep performs one random operation on the log or its disk.
func (model *crashModel) randomStep() error {
	slot := uint64(len(model.slots)) + 1
	switch percent := model.rng.IntN(100); {
	case percent < 4:
		data := (&sharedlog.Snapshot{Position: sharedlog.Position{Slot: slot - 1}, State: model.payload()}).Encode()
		if slot > 1 && model.log.SaveSnapshot(context.Background(), slot-1, data) == nil {
			model.snapshot = slot - 1
		}
	case percent < 8 && model.snapshot > 0:
		if floor := 1 + model.rng.Uint64N(model.snapshot+1); model.log.Trim(floor) == nil {
			model.floor = max(model.floor, floor)
		}
		if err := model.log.Purge(); err != nil && !model.files.full && !model.files.dead {
			return err
		}
	case percent < 12:
		model.files.full = !model.files.full
	case percent < 16 && slot > 1:
		existing := 1 + model.rng.Uint64N(slot-1)
		outcome, err := model.log.Create(context.Background(), existing, model.payload())
		if outcome != sharedlog.Taken || err != nil {
			return fmt.Errorf("Create() of an existing slot up to %d = %v, %v; want taken", slot-1, outcome, err)
		}
	case percent < 18:
		return model.verify()
	default:
		return model.create(slot)
	}
	return nil
}

func (model *crashModel) create(slot uint64) error {
	data := model.payload()
	switch outcome, err := model.log.Create(context.Background(), slot, data); {
	case outcome == sharedlog.Created && err == nil:
		model.slots = append(model.slots, data)
	case outcome == sharedlog.NotApplied && err != nil && (model.files.full || model.files.dead):
		// The slot was rejected, which is expected if the disk is full or the process has died.
	case outcome == sharedlog.Unknown && model.files.full && !model.files.dead:
		// The disk was also too full to undo the write. Free some space, and repeat the create.
		model.files.full = false
		outcome, err := model.log.Create(context.Background(), slot, data)
		switch {
		case outcome == sharedlog.Created:
			model.slots = append(model.slots, data)
			model.pending = nil
		case model.files.dead:
			model.pending = data
		default:
			return fmt.Errorf("Create(%d) after freeing space = %v, %v; want created", slot, outcome, err)
		}
	case outcome == sharedlog.Unknown && model.files.dead:
		model.pending = data
		model.files.crashAtCall = model.files.calls // the process has died, so no later call triggers a crash
	default:
		return fmt.Errorf("Create(%d) = %v, %v; want created, or a failure that the disk explains",
			slot, outcome, err)
	}
	return nil
}

// runCrashes starts the log n times. After each start, it performs random operations until the
// process dies. It returns the first violation.
func (model *crashModel) runCrashes(n int) error {
	for range n {
		model.files.crashAtCall = model.files.calls + 1 + model.rng.IntN(60)
		err := model.start()
		for err == nil && !model.files.dead {
			err = model.randomStep()
		}
		if err != nil && !model.files.dead {
			return err
		}
		powerFailure := model.rng.IntN(3) > 0
		model.files.restart(powerFailure)
	}
	return model.start()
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
		model := newCrashModel(seed)
		if err := model.runCrashes(20); err != nil {
			t.Fatalf("%v\nreplay: DONGNE_SEED=%d go test -run TestPowerFailures ./internal/sharedlog/filelog", err, seed)
		}
		slots, tornWrites = slots+len(model.slots), tornWrites+model.tornWrites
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
			model := newCrashModel(seed)
			// Reserve space for both slots, so that the failing sync is for a record and not for an
			// extension.
			model.grow = 6000
			must(t, model.start())
			must(t, model.create(1))
			model.files.syncFails = true
			second := model.payload()
			outcome, err := model.log.Create(t.Context(), 2, second)
			if outcome != sharedlog.Unknown || !errors.Is(err, sharedlog.ErrStopped) || !errors.Is(err, errIO) {
				t.Fatalf("Create with a failing sync = %v, %v; want unknown, ErrStopped", outcome, err)
			}
			if syncsAgain {
				must(t, model.log.segments[0].file.Sync())
				model.slots = append(model.slots, second)
			}
			outcome, again := model.log.Create(t.Context(), 2, second)
			if outcome != sharedlog.Unknown || again == nil || again.Error() != err.Error() {
				t.Fatalf("Create after a failed sync = %v, %v; want unknown and the first failure", outcome, again)
			}
			if got, err := model.log.Get(t.Context(), 1); err != nil || !bytes.Equal(got, model.slots[0]) {
				t.Fatalf("Get(1) after a failed sync did not return the slot's data: %v", err)
			}
			model.pending = second
			model.files.restart(true) // with a power failure
			if err := model.start(); err != nil {
				lost = true
			}
		}
		if lost != syncsAgain {
			t.Errorf("with syncsAgain = %v, lost acknowledged slots = %v; want the same value", syncsAgain, lost)
		}
	}
}

var must = testcheck.NoError
