package live

import (
	"context"
	"errors"
	"time"

	"dongne/full/internal/sharedlog"
)

// This file limits how long a trimmed log retains data that was deleted from its state.
//
// Trimming spares the slot of the oldest snapshot, and a shared store retains two snapshots that
// are ten minutes apart. Only new slots can therefore displace old data, so an idle log writes
// fillers, which are slots without commands. It stops once it retains nothing but fillers. That
// condition is read from the engine, so any process can continue the work of another.
//
//	minute  slot          shared snapshots  retained slots
//	 0      7: deletion   3, 7              3 to 7
//	 5      8: filler     3, 7              3 to 8
//	10      9: filler     7, 9              7 to 9
//	15      10: filler    7, 9              7 to 10
//	20      11: filler    9, 11             9 to 11

const (
	// FillerDelay is how long a trimmed log must be idle before it writes a filler. Data that the
	// state machine expires within this time is therefore erased even if no request follows.
	FillerDelay = 5 * time.Minute

	maxSnapshotAge   = 5 * time.Minute
	ageCheckInterval = time.Minute
)

// A Sharer is a shared engine whose store uploads its snapshots and trims it.
type Sharer interface {
	// ShareSnapshot uploads this process's snapshot now, unless the store has one that is as new.
	ShareSnapshot(ctx context.Context) error
	// GetUncached is like Get, but never returns a slot that another process has trimmed.
	GetUncached(ctx context.Context, slot uint64) ([]byte, error)
}

// segmented is a log in files, whose trimmed slots stay on disk until their entire file is trimmed.
type segmented interface {
	First() uint64
	FirstOnDisk() uint64
	Purge() error
}

// Compact saves a snapshot. With files, it also trims the log and starts a new segment, so a second
// call after another write deletes all earlier commands from the disk.
func (l *Log[Q, R]) Compact(ctx context.Context) error {
	slot, err := l.Snapshot(ctx)
	if err != nil {
		return err
	}
	if err := l.trim(ctx, slot); err != nil {
		return err
	}
	if files, ok := l.engine.(segmented); ok {
		return files.Purge()
	}
	return nil
}

// eraseOldData replaces an old snapshot and calls displaceOldSlots. It logs failures.
func (l *Log[Q, R]) eraseOldData(ctx context.Context, policy Snapshots) {
	if l.Stats().Stopped != nil {
		return
	}
	age := l.options.Now().Sub(time.Unix(0, l.upkeep.snapshotTime.Load()))
	if age.Abs() >= maxSnapshotAge { // A time from a clock that was ahead must not postpone this.
		l.snapshotIfDue(ctx, policy, onAge)
	}
	if err := l.displaceOldSlots(ctx); err != nil && ctx.Err() == nil {
		l.options.Logger.Warn("cannot erase old log entries", "error", l.withName(err))
	}
}

// displaceOldSlots proposes a filler if the log is idle and still retains commands. It does not
// wait for the write, because the next call repeats one that has failed.
func (l *Log[Q, R]) displaceOldSlots(ctx context.Context) error {
	if files, ok := l.engine.(segmented); ok {
		if err := files.Purge(); err != nil {
			return err
		}
	}
	last := l.machine.slot.Load()
	// Without a current snapshot, a filler would achieve nothing.
	if last != l.upkeep.snapshotSlot.Load() || last == l.upkeep.erasedSlot {
		return nil
	}
	retains, err := l.retainsCommands(ctx, last)
	if err != nil {
		return err
	}
	if !retains {
		l.upkeep.erasedSlot = last
		return nil
	}
	return l.scheduleCall(func() {
		now := l.options.Now().UnixNano()
		idle := time.Duration(-l.replica.Lead(now))
		if idle.Abs() >= FillerDelay { // If the log is ahead, its time does not show whether it is idle.
			l.replica.ProposeFiller(now)
		}
	})
}

// retainsCommands reports whether the engine may still hold a command in a slot up to last. It
// returns false for an engine that is never trimmed.
func (l *Log[Q, R]) retainsCommands(ctx context.Context, last uint64) (bool, error) {
	get := l.engine.Get
	switch engine := l.engine.(type) {
	case Sharer:
		get = engine.GetUncached
	case segmented:
		if engine.FirstOnDisk() < engine.First() {
			return true, nil
		}
	default:
		return false, nil
	}
	for slot := last; slot > 0; slot-- {
		data, err := get(ctx, slot)
		if errors.Is(err, sharedlog.ErrTrimmed) {
			break
		}
		if err != nil {
			return false, err
		}
		b, err := sharedlog.DecodeBatch(data)
		if err != nil {
			return false, err
		}
		if len(b.Commands) > 0 {
			return true, nil
		}
	}
	return false, nil
}
