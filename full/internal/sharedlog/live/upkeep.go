package live

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/sharedlog"
)

// snapshotRetryDelay is the pause after a failed snapshot if Snapshots.Every is 0.
const snapshotRetryDelay = time.Minute

// upkeep is the background work of a Log: polling and snapshots. Close stops this work first, while
// the log still accepts requests.
type upkeep struct {
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	snapshotSlot atomic.Uint64 // the slot of the last snapshot that was stored or restored
	snapshotTime atomic.Int64  // the wall-clock time of that slot, in Unix nanoseconds
	erasedSlot   uint64        // the engine retains no command up to this slot; see erase.go
	activity     activity
}

func (u *upkeep) recordSnapshot(s *sharedlog.Snapshot) {
	u.snapshotSlot.Store(s.Slot)
	u.snapshotTime.Store(s.Clock.TimeOfDay(s.Time))
}

// Snapshots is the policy of KeepSnapshots. Due and Saved are called on one goroutine, and may use
// the Log.
type Snapshots struct {
	// Every is the interval between checks. If it is 0, there is a check after every slot.
	Every time.Duration
	// Slots is the number of slots since the last snapshot at which the next one is due.
	Slots uint64
	// AtClose makes Close save a local snapshot if there are new slots.
	AtClose bool
	// Due is optional. If it is set, it decides whether a snapshot is due, instead of Slots, AtClose
	// and the snapshot's age. It receives the number of slots since the last snapshot, which may be
	// 0. Close calls it one last time, with closing set to true. With Trim, Close then shares the
	// snapshot, so that the next process replays nothing.
	Due func(slots uint64, closing bool) bool
	// Trim removes the slots that a snapshot covers, once the snapshot has been read back. A shared
	// log is trimmed by its store instead. Snapshots are then also due by age, so that data that
	// was deleted from the state is erased within an hour; see erase.go. With files, a policy that
	// has Due must start new segments and write its fillers itself.
	Trim bool
	// Saved is called after a snapshot was stored and the log was trimmed. Its error is logged.
	Saved func(slot uint64) error
}

// KeepSnapshots stores snapshots in the background until Close, and logs failures. Call it at most
// once. It does nothing if the engine is not a SnapshotStore.
func (l *Log[Q, R]) KeepSnapshots(policy Snapshots) {
	if _, ok := l.engine.(SnapshotStore); !ok {
		return
	}
	l.upkeep.running.Go(func() {
		l.snapshotUntilClose(policy)
		ctx := context.Background()
		l.snapshotIfDue(ctx, policy, onClose)
		sharer, ok := l.engine.(Sharer)
		if !ok || !policy.Trim || policy.Due == nil || l.Stats().Stopped != nil {
			return
		}
		if err := sharer.ShareSnapshot(ctx); err != nil {
			l.options.Logger.Error("cannot upload the last snapshot, so a process with another "+
				"DATA_DIR will replay the newest entries", "error", err)
		}
	})
}

// A trigger is the reason for checking whether a snapshot is due.
type trigger int

const (
	onSchedule trigger = iota // see Snapshots.Every
	onAge                     // the last snapshot is old
	onClose
)

func (p Snapshots) isDue(slots uint64, reason trigger) bool {
	switch {
	case p.Due != nil:
		return p.Due(slots, reason == onClose)
	case slots == 0:
		return false
	case reason == onClose:
		return p.AtClose
	}
	return reason == onAge || slots >= p.Slots
}

// snapshotUntilClose checks the policy on its schedule, and the age of a trimmed log every minute.
func (l *Log[Q, R]) snapshotUntilClose(policy Snapshots) {
	ctx := l.upkeep.ctx
	ticks := time.Tick(policy.Every) // nil if Every is 0
	var ageTicks <-chan time.Time
	if policy.Trim && (policy.Due == nil || !l.exclusive) {
		ageTicks = time.Tick(ageCheckInterval)
	}
	for ctx.Err() == nil {
		var changed <-chan struct{}
		var retry <-chan time.Time
		if policy.Every <= 0 {
			changed = l.Changed()
			ok := l.snapshotIfDue(ctx, policy, onSchedule)
			if !ok {
				changed, retry = nil, time.After(snapshotRetryDelay)
			}
		}
		select {
		case <-changed:
		case <-retry:
		case <-ticks:
			l.snapshotIfDue(ctx, policy, onSchedule)
		case <-ageTicks:
			l.eraseOldData(ctx, policy)
		case <-ctx.Done():
		}
	}
}

// snapshotIfDue stores a snapshot if the policy requires one. It returns false if that failed.
func (l *Log[Q, R]) snapshotIfDue(ctx context.Context, policy Snapshots, reason trigger) bool {
	if sharedlog.IsUnreadable(l.Stats().Stopped) {
		return true // there is no valid state, and the service is about to exit
	}
	snapshotSlot := l.upkeep.snapshotSlot.Load()
	newSlots := max(l.machine.slot.Load(), snapshotSlot) - snapshotSlot
	if !policy.isDue(newSlots, reason) {
		return true
	}
	slot, err := l.Snapshot(ctx)
	if err == nil && policy.Trim && slot > 0 {
		err = l.trim(ctx, slot)
	}
	if err == nil && policy.Saved != nil {
		err = policy.Saved(slot)
	}
	if err != nil && ctx.Err() == nil {
		l.options.Logger.Error("snapshot failed", "error", err)
	}
	return err == nil
}

// trim verifies the stored snapshot, and then deletes the slots before slot. It does nothing unless
// the engine is exclusive and supports trimming.
func (l *Log[Q, R]) trim(ctx context.Context, slot uint64) error {
	files, ok := l.engine.(interface {
		SnapshotStore
		Trim(slot uint64) error
	})
	if !ok || !l.exclusive {
		return nil
	}
	file, err := openSnapshot(ctx, files, true /* stream */)
	if err != nil {
		return err
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return err
	}
	head, err := sharedlog.ReadHead(file)
	if err != nil {
		return err
	}
	if err := head.Verify(file, size); err != nil {
		return err
	}
	return files.Trim(slot)
}
