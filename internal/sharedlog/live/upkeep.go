package live

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"dongne/internal/sharedlog"
	"dongne/internal/wait"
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
	activity     activity
}

// Snapshots is the policy of KeepSnapshots. Due and Saved are called on one goroutine, and may use
// the Log.
type Snapshots struct {
	// Every is the interval between checks. If it is 0, there is a check after every slot.
	Every time.Duration
	// Slots is the number of slots since the last snapshot at which the next one is due.
	Slots uint64
	// Due is optional. If it is set, it decides whether a snapshot is due, and Slots is ignored. It
	// receives the number of slots since the last snapshot, which may be 0. Close calls it one last
	// time, with closing set to true.
	Due func(slots uint64, closing bool) bool
	// Trim removes the slots that a snapshot covers, once the snapshot has been read back. It
	// applies only to a log in files. A shared log is trimmed by its store instead.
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
	if policy.Due == nil {
		policy.Due = func(slots uint64, closing bool) bool {
			return !closing && slots >= max(policy.Slots, 1)
		}
	}
	l.upkeep.running.Go(func() {
		if policy.Every > 0 {
			wait.Every(l.upkeep.ctx, policy.Every, func(ctx context.Context) {
				l.snapshotIfDue(ctx, policy, false)
			})
		} else {
			l.snapshotOnChanges(policy)
		}
		l.snapshotIfDue(context.Background(), policy, true)
	})
}

// snapshotOnChanges checks the policy after every change until Close, and pauses after a failure.
func (l *Log[Q, R]) snapshotOnChanges(policy Snapshots) {
	for {
		changed := l.Changed()
		var retry <-chan time.Time
		ok := l.snapshotIfDue(l.upkeep.ctx, policy, false)
		if !ok {
			changed, retry = nil, time.After(snapshotRetryDelay)
		}
		select {
		case <-changed:
		case <-retry:
		case <-l.upkeep.ctx.Done():
			return
		}
	}
}

// snapshotIfDue stores a snapshot if the policy requires one. It returns false if that failed.
func (l *Log[Q, R]) snapshotIfDue(ctx context.Context, policy Snapshots, closing bool) bool {
	if sharedlog.IsUnreadable(l.Stats().Stopped) {
		return true // there is no valid state, and the service is about to exit
	}
	snapshotSlot := l.upkeep.snapshotSlot.Load()
	newSlots := max(l.machine.slot.Load(), snapshotSlot) - snapshotSlot
	if !policy.Due(newSlots, closing) {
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
	data, err := files.LoadSnapshot(ctx)
	if err != nil {
		return err
	}
	if _, err := sharedlog.DecodeSnapshot(data); err != nil {
		return err
	}
	return files.Trim(slot)
}
