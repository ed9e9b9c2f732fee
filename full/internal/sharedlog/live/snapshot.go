package live

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/wait"
)

// slowSnapshotThreshold is how long fresh reads wait for the encoding of a snapshot.
const slowSnapshotThreshold = 10 * time.Millisecond

// A SnapshotStore is an engine that also stores snapshots, in the encoding of sharedlog.Snapshot.
//
// The engine's Get must find every slot that was created earlier. If the slot of a snapshot is
// absent, Start concludes that the log has lost data, and fails.
type SnapshotStore interface {
	// SaveSnapshot durably stores the snapshot of a slot. It replaces older snapshots.
	SaveSnapshot(ctx context.Context, slot uint64, data []byte) error
	// LoadSnapshot returns the newest snapshot whose following slots have not been trimmed. The
	// error wraps sharedlog.ErrAbsent if there is none.
	LoadSnapshot(ctx context.Context) ([]byte, error)
}

// A PartsStore is a SnapshotStore that accepts a snapshot in parts, which avoids a copy of a large
// state.
type PartsStore interface {
	// SaveSnapshotParts is like SaveSnapshot for the concatenation of parts.
	SaveSnapshotParts(ctx context.Context, slot uint64, parts ...[]byte) error
}

// A FileStore is a SnapshotStore whose snapshots can be read without loading them into memory.
type FileStore interface {
	// OpenSnapshot opens the snapshot that LoadSnapshot would return.
	OpenSnapshot(ctx context.Context) (sharedlog.SnapshotFile, error)
}

// A Recoverer is a SnapshotStore that has a fallback when its snapshot is damaged.
type Recoverer interface {
	// AbandonSnapshot stops using the newest snapshot. Afterwards, LoadSnapshot returns another
	// copy if there is one. If the store still has all trimmed slots, Get can read them again.
	AbandonSnapshot(ctx context.Context) error
}

// damagedSnapshotError is the error for a snapshot that does not match its checksums.
type damagedSnapshotError struct{ error }

func (d damagedSnapshotError) Unwrap() error { return d.error }

// skipTrimmed restores a snapshot because the next slot has been trimmed. It fails with trimmedErr
// if no snapshot is newer than the state.
func (l *Log[Q, R]) skipTrimmed(ctx context.Context, trimmedErr error) error {
	before := l.replica.Last().Slot
	err := l.restoreSnapshot(ctx)
	if err == nil && l.replica.Last().Slot == before {
		return fmt.Errorf("sharedlog: %w, and no snapshot covers that slot", trimmedErr)
	}
	return err
}

// restoreSnapshot restores the newest snapshot, if it is newer than the state. If that snapshot is
// damaged, restoreSnapshot uses another copy. Without another copy, the replica rebuilds the state
// from the slots. restoreSnapshot fails if neither is possible.
func (l *Log[Q, R]) restoreSnapshot(ctx context.Context) error {
	if from := l.options.Resume; from != nil {
		return l.installIfNewer(from)
	}
	store, ok := l.engine.(SnapshotStore)
	if !ok {
		return nil
	}
	err := l.restoreNewest(ctx, store)
	if errors.As(err, &damagedSnapshotError{}) {
		return l.recoverFromDamage(ctx, store, err)
	}
	return err
}

// recoverFromDamage restores another copy of a damaged snapshot if the store has one. It fails if
// the slots that are still needed after that have been trimmed.
func (l *Log[Q, R]) recoverFromDamage(ctx context.Context, store SnapshotStore, damage error) error {
	if file, ok := store.(interface{ SnapshotFile() string }); ok {
		damage = fmt.Errorf("%s: %w", file.SnapshotFile(), damage)
	}
	if recoverer, ok := store.(Recoverer); ok {
		if err := recoverer.AbandonSnapshot(ctx); err != nil {
			return errors.Join(damage, err)
		}
		err := l.restoreNewest(ctx, store)
		if err != nil && !errors.As(err, &damagedSnapshotError{}) {
			return err
		}
	}
	next := l.replica.Last().Slot + 1
	if _, err := l.engine.Get(ctx, next); errors.Is(err, sharedlog.ErrTrimmed) {
		return fmt.Errorf("sharedlog: the snapshot is damaged and cannot be rebuilt, because slot %d "+
			"was trimmed from the log; restore a backup: %w", next, damage)
	}
	l.options.Logger.Warn("the snapshot is damaged; rebuilding the state from the log",
		"from_slot", next, "error", damage)
	l.snapshotDamaged = true
	return nil
}

// replaceSnapshot overwrites a damaged snapshot with the rebuilt state. It must be called before
// run starts.
func (l *Log[Q, R]) replaceSnapshot(ctx context.Context) {
	snapshot, ok := l.replica.Snapshot()
	if !ok || snapshot.Slot == 0 {
		return
	}
	if err := l.saveSnapshot(ctx, l.engine.(SnapshotStore), snapshot); err != nil {
		l.options.Logger.Warn("the damaged snapshot could not be replaced", "error", err)
	}
}

// encodeSnapshot returns the replica's snapshot. No slot is applied meanwhile, so fresh reads
// continue until another process writes one. On an exclusive engine, none can.
func (l *Log[Q, R]) encodeSnapshot() (s *sharedlog.Snapshot, ok bool) {
	l.deliverResponses()
	if l.exclusive && !l.inDoubt && l.replica.Stopped() == nil {
		frozen := l.frozen
		timer := time.AfterFunc(slowSnapshotThreshold, func() { close(frozen) })
		defer func() {
			if !timer.Stop() {
				l.mu.Lock()
				l.frozen = make(chan struct{})
				l.mu.Unlock()
			}
		}()
	}
	start := time.Now()
	l.serveReadsDuring(slowSnapshotThreshold, func() { s, ok = l.replica.Snapshot() })
	wait.Wake(l.wake) // serveReadsDuring may have consumed the signal for a write
	if pause := time.Since(start); pause > time.Second {
		l.options.Logger.Warn("a snapshot blocked writes for over a second",
			"log", l.options.Name, "duration", pause.String())
	}
	return s, ok
}

// saveSnapshot stores s, and records its slot for KeepSnapshots.
func (l *Log[Q, R]) saveSnapshot(ctx context.Context, store SnapshotStore,
	s *sharedlog.Snapshot) error {
	var err error
	if parts, ok := store.(PartsStore); ok {
		err = parts.SaveSnapshotParts(ctx, s.Slot, s.EncodeHead(), s.State)
	} else {
		err = store.SaveSnapshot(ctx, s.Slot, s.Encode())
	}
	if err == nil {
		l.upkeep.recordSnapshot(s)
	}
	return err
}

// restoreNewest verifies the newest snapshot, and only then passes it to the machine. It does nothing
// if no snapshot is newer than the state.
func (l *Log[Q, R]) restoreNewest(ctx context.Context, store SnapshotStore) error {
	file, err := openSnapshot(ctx, store, l.streamed)
	if errors.Is(err, sharedlog.ErrAbsent) {
		return nil
	}
	if err != nil {
		return wrapLoadError(err)
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return wrapLoadError(err)
	}
	head, err := sharedlog.ReadHead(file)
	if err != nil {
		return wrapLoadError(err)
	}
	if head.Slot <= l.replica.Last().Slot {
		return nil
	}
	const remedy = `move its file "snapshot" out of the data directory`
	if err := CheckSnapshot(ctx, l.engine, &head.Snapshot, remedy); err != nil {
		return err
	}
	if err := head.Verify(file, size); err != nil {
		return wrapLoadError(err)
	}
	s := &head.Snapshot
	if loaded, ok := file.(loadedSnapshot); ok {
		s.State = loaded.data[head.Bytes:]
	} else {
		s.Left = size - int64(head.Bytes)
		s.Stream = io.NewSectionReader(file, int64(head.Bytes), s.Left)
	}
	return l.installIfNewer(s)
}

// installIfNewer replaces the state with a snapshot, unless the state already includes its slot.
func (l *Log[Q, R]) installIfNewer(s *sharedlog.Snapshot) error {
	if s.Slot <= l.replica.Last().Slot {
		return nil
	}
	if err := l.replica.Install(s); err != nil {
		return err
	}
	l.upkeep.recordSnapshot(s)
	l.machine.notifyChange(s.Slot, nil)
	return nil
}

// wrapLoadError wraps an error from reading a snapshot, and marks it if the snapshot is damaged.
func wrapLoadError(err error) error {
	if errors.Is(err, sharedlog.ErrDamaged) {
		return damagedSnapshotError{err}
	}
	return fmt.Errorf("sharedlog: load snapshot: %w", err)
}

// CheckSnapshot fails if a snapshot was taken from another log, or at a slot that the log lacks. In
// both cases, the log has lost acknowledged writes. The caller must not rebuild the state from the
// log, because doing so would hide the loss. The text in remedy is added to the error, and tells
// the operator how to continue anyway. CheckSnapshot retries after temporary errors until ctx is
// done.
func CheckSnapshot(ctx context.Context, engine Engine, head *sharedlog.Snapshot, remedy string) error {
	if head.Slot == 0 {
		return nil
	}
	data, err := getWithRetry(ctx, engine, head.Slot)
	switch {
	case err == nil && sharedlog.Sum(data) != head.Hash:
		return fmt.Errorf("sharedlog: %w: the snapshot at slot %d was not taken from this log; "+
			"restore a backup, or to continue with the log as it is, %s",
			sharedlog.ErrDamaged, head.Slot, remedy)
	case errors.Is(err, sharedlog.ErrAbsent):
		return fmt.Errorf("sharedlog: %w, which lacks slot %d: the log has lost its end, or was "+
			"emptied or restored from an older backup; restore a backup only if it is newer than the "+
			"log, or to continue with the log as it is, %s",
			sharedlog.ErrAhead, head.Slot, remedy)
	case err != nil && !errors.Is(err, sharedlog.ErrTrimmed):
		return fmt.Errorf("sharedlog: verify snapshot at slot %d: %w", head.Slot, err)
	}
	return nil
}

// getWithRetry reads a slot. If the engine is shared, it retries after temporary errors until ctx
// is done.
func getWithRetry(ctx context.Context, engine Engine, slot uint64) ([]byte, error) {
	e, ok := engine.(Exclusive)
	exclusive := ok && e.Exclusive()
	for attempt := 0; ; attempt++ {
		data, err := engine.Get(ctx, slot)
		conclusive := err == nil || errors.Is(err, sharedlog.ErrAbsent) || isPermanent(err)
		if conclusive || exclusive || ctx.Err() != nil {
			return data, err
		}
		wait.Sleep(ctx, backoff.Delay(attempt))
	}
}

// openSnapshot opens the newest snapshot. It is read into memory unless stream is true and the store
// has files.
func openSnapshot(ctx context.Context, store SnapshotStore, stream bool) (sharedlog.SnapshotFile, error) {
	if files, ok := store.(FileStore); ok && stream {
		return files.OpenSnapshot(ctx)
	}
	data, err := store.LoadSnapshot(ctx)
	return loadedSnapshot{bytes.NewReader(data), data}, err
}

// loadedSnapshot is a sharedlog.SnapshotFile in memory.
type loadedSnapshot struct {
	io.ReaderAt
	data []byte
}

func (s loadedSnapshot) Size() (int64, error) { return int64(len(s.data)), nil }

func (s loadedSnapshot) Close() error { return nil }
