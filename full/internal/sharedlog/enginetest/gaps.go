package enginetest

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/testutil/testcheck"
)

const gapTestSlots = 120

// A Damageable is a log whose slots a test can delete directly in the store, bypassing the engine.
type Damageable struct {
	// Open opens the log as a starting service does, with the same local files each time.
	Open func() (live.Engine, error)
	// Delete deletes the slots from first to last while the log is closed. The range consists of
	// complete groups of ten slots, so that a file store with ten slots in each segment can delete
	// entire files.
	Delete func(first, last uint64)
}

// RunGaps tests that a log with missing slots cannot be opened, even if a snapshot covers those
// slots so that a replay would not read them. withLog must call test with an empty log.
func RunGaps(t *testing.T, withLog func(t *testing.T, test func(*testing.T, Damageable))) {
	for _, test := range []struct {
		name        string
		snapshot    uint64 // the slot of the log's snapshot, or 0 for none
		first, last uint64 // the slots to delete
	}{
		{name: "Middle", first: 11, last: 100},
		{name: "Oldest", first: 1, last: 30},
		{name: "IncludesSnapshot", snapshot: 50, first: 41, last: 60},
		{name: "BelowSnapshot", snapshot: 110, first: 21, last: 30},
	} {
		check := func(t *testing.T, log Damageable) {
			engine, err := log.Open()
			testcheck.NoError(t, err)
			for slot := uint64(1); slot <= gapTestSlots; slot++ {
				wantCreate(t, engine, slot, fmt.Append(nil, slot), sharedlog.Created)
			}
			if slot := test.snapshot; slot > 0 {
				err := engine.(live.SnapshotStore).SaveSnapshot(t.Context(), slot, snapshot(slot, nil))
				testcheck.NoError(t, err)
			}
			testcheck.NoError(t, engine.(io.Closer).Close())
			engine, err = log.Open()
			testcheck.NoError(t, err)
			testcheck.NoError(t, engine.(io.Closer).Close())

			log.Delete(test.first, test.last)
			_, err = log.Open()
			firstSlot := regexp.MustCompile(fmt.Sprintf(`slots? %d\b`, test.first))
			if !errors.Is(err, sharedlog.ErrDamaged) || !firstSlot.MatchString(err.Error()) {
				t.Errorf("Open() = %v, want %v with slot %d", err, sharedlog.ErrDamaged, test.first)
			}
		}
		t.Run(test.name, func(t *testing.T) { withLog(t, check) })
	}
}
