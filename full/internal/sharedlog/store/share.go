package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"dongne/full/internal/disk"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/snapshots"
)

// These constants determine when a process uploads its snapshot to replace the shared one. They
// keep both the replay of a new process and the cost of uploads small compared with the log itself.
// For a log that was opened with Trim, only minShareInterval applies, because deleted data stays in
// the store until two newer snapshots have been shared.
const (
	// minShareInterval is the shortest log time between two shared snapshots. Slots are kept for at
	// least this long, so a process that is down for a shorter time still finds all slots that it
	// needs.
	minShareInterval = 10 * time.Minute
	// minShareSlots is the smallest number of slots between two shared snapshots. It exceeds the
	// number of slots between two local snapshots in any version.
	minShareSlots = 20_000
	// stateBytesPerSlot makes the uploads of a large state less frequent. There must be one new
	// slot for every stateBytesPerSlot bytes of state.
	stateBytesPerSlot = 256
)

// These timeouts limit how long ShareSnapshot delays a shutdown.
const (
	closingListTimeout   = 2 * time.Second // short, because the store may be down
	closingUploadTimeout = 20 * time.Second
)

// sharedLog is a log in a shared store, with this process's snapshot in a local file and the shared
// snapshots in the store.
type sharedLog struct {
	sharedEngine
	*localSnapshot
	store           *Store
	name            string
	trim            Option // 0 means that all slots are retained
	sharedSnapshots snapshots.Set
	bases           snapshots.Set // see ShareBase
	turns           snapshots.Objects
	// checkedSlot is the slot of the newest local snapshot that was considered for sharing. Only
	// Watch uses it.
	checkedSlot uint64
}

// newSharedLog adds snapshots to a log, and registers it with Watch.
func (s *Store) newSharedLog(name string, log sharedEngine, local *localSnapshot, trim Option) *sharedLog {
	l := &sharedLog{
		sharedEngine:    log,
		localSnapshot:   local,
		store:           s,
		name:            name,
		trim:            trim,
		sharedSnapshots: s.snapshotSet(name, snapshotsName),
		bases:           s.snapshotSet(name, baseName),
		turns:           s.remote.objectsAt(s.prefix + "/" + name + "/turns"),
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	l.sharedSnapshots.Rejected = s.rejected[name]
	s.logs = append(s.logs, l)
	return l
}

// snapshotSet returns the set that is stored under <log>/<kind>, such as the log's snapshots or its
// bases.
func (s *Store) snapshotSet(name, kind string) (set snapshots.Set) {
	set.Objects = s.remote.objectsAt(s.prefix + "/" + name + "/" + kind)
	set.Damaged = func(snapshot string, err error) {
		s.logger.Warn("a shared snapshot is damaged and is skipped",
			"log", name, "snapshot", snapshot, "error", err)
	}
	set.Log = func() snapshots.Log {
		log, err := s.openEngine(name)
		if err != nil {
			panic("store: " + err.Error()) // the log was opened before, so its name is valid
		}
		return log
	}
	return set
}

// Close closes the log and unregisters it from Watch.
func (l *sharedLog) Close() error {
	l.store.mu.Lock()
	l.store.logs = slices.DeleteFunc(l.store.logs, func(other *sharedLog) bool { return other == l })
	l.store.mu.Unlock()
	return l.sharedEngine.Close()
}

// LoadSnapshot implements live.SnapshotStore.
func (l *sharedLog) LoadSnapshot(ctx context.Context) ([]byte, error) {
	file, err := l.OpenSnapshot(ctx)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return sharedlog.ReadFile(file, nil)
}

// OpenSnapshot implements live.FileStore. It opens the local snapshot, after replacing it with a
// shared one if necessary.
func (l *sharedLog) OpenSnapshot(ctx context.Context) (sharedlog.SnapshotFile, error) {
	var local *sharedlog.Head
	err := l.withLocalSnapshot(ctx, func(head *sharedlog.Head, _ io.Reader, _ int64) error {
		local = head
		return nil
	})
	if err != nil {
		return nil, err
	}
	err = l.store.retryUntilReachable(ctx, func() error {
		err := l.refreshSnapshot(ctx, local)
		if err == nil || isFileError(err) || errors.Is(err, sharedlog.ErrAbsent) {
			return err
		}
		return l.store.requestError(err)
	})
	if err != nil {
		return nil, err
	}
	return l.localSnapshot.OpenSnapshot(ctx)
}

func isFileError(err error) bool {
	_, ok := errors.AsType[*os.PathError](err)
	return ok
}

// refreshSnapshot downloads the shared snapshot if local is nil, or if the slots after it have been
// trimmed. With Trim, it also downloads a newer one, because a replay by another release might not
// lead to the same state.
func (l *sharedLog) refreshSnapshot(ctx context.Context, local *sharedlog.Head) error {
	if local == nil {
		return l.downloadSnapshot(ctx, 0)
	}
	data, err := l.Get(ctx, local.Slot+1)
	switch {
	case errors.Is(err, sharedlog.ErrTrimmed):
		return l.downloadSnapshot(ctx, 0)
	case l.trim != Trim || isPermanent(err):
		return nil // the snapshot is current, or the replay reports the error
	case err != nil:
		return err
	}
	if next, err := sharedlog.DecodeBatch(data); err != nil || next.Prev != local.Hash {
		return nil // a download would hide that the log is damaged or has lost writes
	}
	err = l.downloadSnapshot(ctx, local.Slot)
	switch {
	case isFileError(err):
		l.store.logger.Warn("cannot download a newer snapshot", "log", l.name, "error", err)
		return nil
	case isPermanent(err):
		return nil // no newer snapshot is intact
	}
	return err
}

// AbandonSnapshot implements live.Recoverer. It deletes the snapshot of this process, so that the
// shared one is used.
func (l *sharedLog) AbandonSnapshot(context.Context) error {
	err := os.Remove(l.SnapshotFile())
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return err
}

// RejectSnapshot deletes the local snapshot of a shared log. The log must be closed. When the log
// is opened again, it also ignores the shared snapshot of the same slot, so it starts from another
// snapshot or from slot 1. The error wraps sharedlog.ErrAbsent if there is no local snapshot.
func (s *Store) RejectSnapshot(ctx context.Context, name string) error {
	local := &localSnapshot{filepath.Join(s.dir, name)}
	file, err := local.OpenSnapshot(ctx)
	if err != nil {
		return err
	}
	head, err := sharedlog.ReadHead(file)
	file.Close() // it was only read
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.rejected[name] = append(s.rejected[name], head.Slot)
	s.mu.Unlock()
	return os.Remove(local.SnapshotFile())
}

// downloadSnapshot replaces the local snapshot with the newest intact shared one. It fails with
// sharedlog.ErrAbsent unless that is newer than the given slot.
func (l *sharedLog) downloadSnapshot(ctx context.Context, after uint64) error {
	return disk.Write(l.SnapshotFile(), uniqueTemp, func(to *os.File) error {
		return l.sharedSnapshots.Copy(ctx, func(s *snapshots.Stored) (io.Writer, error) {
			if s.Slot <= after {
				return nil, sharedlog.ErrAbsent
			}
			err := truncateAndRewind(to)
			if err == nil {
				_, err = to.Write(s.Encode())
			}
			return to, err
		})
	})
}

func truncateAndRewind(file *os.File) error {
	_, err := file.Seek(0, io.SeekStart)
	return errors.Join(err, file.Truncate(0))
}

// shareSnapshots shares the local snapshots of all open logs, if they are due.
func (s *Store) shareSnapshots(ctx context.Context, logger *slog.Logger) {
	s.mu.Lock()
	logs := slices.Clone(s.logs)
	s.mu.Unlock()
	for _, l := range logs {
		if err := l.shareNewSnapshot(ctx, logger); err != nil && ctx.Err() == nil {
			logger.Warn("cannot upload the snapshot to the store", "log", l.name, "error", err)
		}
	}
}

// shareNewSnapshot shares the local snapshot if it is due, unless it was considered before.
func (l *sharedLog) shareNewSnapshot(ctx context.Context, logger *slog.Logger) error {
	return l.withLocalSnapshot(ctx, func(head *sharedlog.Head, file io.Reader, size int64) error {
		if head.Slot == l.checkedSlot {
			return nil
		}
		err := l.shareIfDue(ctx, logger, head, file, size)
		// If the store is full, try again only with the next snapshot.
		if err == nil || errors.Is(err, sharedlog.ErrFull) {
			l.checkedSlot = head.Slot
		}
		return err
	})
}

// withLocalSnapshot calls f with the local snapshot, if there is one.
func (l *sharedLog) withLocalSnapshot(
	ctx context.Context, f func(head *sharedlog.Head, file io.Reader, size int64) error,
) error {
	file, err := l.localSnapshot.OpenSnapshot(ctx)
	if errors.Is(err, sharedlog.ErrAbsent) {
		return nil
	}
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
	return f(head, io.NewSectionReader(file, 0, size), size)
}

// GetUncached implements live.Sharer.
func (l *sharedLog) GetUncached(ctx context.Context, slot uint64) ([]byte, error) {
	return l.sharedSnapshots.Log().Get(ctx, slot)
}

// ShareSnapshot implements live.Sharer.
func (l *sharedLog) ShareSnapshot(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, closingUploadTimeout)
	defer cancel()
	return l.withLocalSnapshot(ctx, func(head *sharedlog.Head, file io.Reader, size int64) error {
		listCtx, cancel := context.WithTimeout(ctx, closingListTimeout)
		defer cancel()
		stored, err := l.sharedSnapshots.List(listCtx)
		if err != nil || len(stored) > 0 && stored[0].Slot >= head.Slot {
			return err
		}
		if err := l.checkQuota(stored, size); err != nil {
			return err
		}
		return l.sharedSnapshots.Save(ctx, file, size) // the next process trims the log
	})
}

// shareIfDue calls uploadAndTrim if the snapshot is due. It fails with sharedlog.ErrFull if the
// store has too little space.
func (l *sharedLog) shareIfDue(
	ctx context.Context, logger *slog.Logger, head *sharedlog.Head, snapshot io.Reader, size int64,
) error {
	stored, err := l.sharedSnapshots.List(ctx)
	if err != nil {
		return err
	}
	switch {
	case len(stored) == 0:
	case l.trim == Trim && head.Time-stored[0].Time < int64(minShareInterval):
		// The process that shared the newest snapshot may have stopped before it trimmed the log.
		floor, err := l.deleteObsolete(ctx)
		if floor > 0 {
			l.store.compactionNeeded.Store(true)
		}
		return err
	case l.trim != Trim && !l.store.snapshotDue(head, stored[0]):
		return nil
	}
	if err := l.checkQuota(stored, size); err != nil {
		return err
	}
	return l.uploadAndTrim(ctx, logger, head, snapshot, size)
}

// checkQuota fails with sharedlog.ErrFull if the store has no space for another snapshot.
func (l *sharedLog) checkQuota(stored []*snapshots.Stored, size int64) error {
	quota, isLimited := l.store.backend.(limited)
	if isLimited && !quota.fits(estimateStoredBytes(stored, size), l.trim != 0) {
		return fmt.Errorf("%w for a snapshot of %d bytes, so the log is not trimmed, "+
			"and a process without a local snapshot starts more slowly", sharedlog.ErrFull, size)
	}
	return nil
}

// uploadAndTrim shares a snapshot, and deletes the snapshots and slots that are no longer needed.
func (l *sharedLog) uploadAndTrim(
	ctx context.Context, logger *slog.Logger, head *sharedlog.Head, snapshot io.Reader, size int64,
) error {
	if err := l.sharedSnapshots.Save(ctx, snapshot, size); err != nil {
		return err
	}
	floor, err := l.deleteObsolete(ctx)
	logger.Info("snapshot shared", "log", l.name, "slot", head.Slot, "bytes", size, "trimmed_below", floor)
	// Older snapshots may have been deleted even if the log was not trimmed.
	l.store.compactionNeeded.Store(true)
	return err
}

// deleteObsolete deletes the snapshots and slots that are no longer needed. It returns the new
// floor, or 0 if the log was not trimmed.
func (l *sharedLog) deleteObsolete(ctx context.Context) (floor uint64, err error) {
	if l.trim == 0 {
		_, err := l.sharedSnapshots.Prune(ctx, 0)
		return 0, err
	}
	oldest, err := l.sharedSnapshots.Prune(ctx, minShareInterval)
	if err != nil || oldest == nil {
		return 0, err
	}
	if l.trim == Trim {
		return l.sharedSnapshots.Trim(ctx, oldest)
	}
	// With TrimBased, delete only the slots that the newest base covers too.
	bases, err := l.bases.List(ctx)
	if err != nil || len(bases) == 0 {
		return 0, err
	}
	if bases[0].Slot < oldest.Slot {
		return l.bases.Trim(ctx, bases[0])
	}
	return l.sharedSnapshots.Trim(ctx, oldest)
}

// Share uploads the given snapshot to the store if a new shared snapshot is due. Watch uploads only
// snapshots that are saved in local files, so a state machine that saves none must call Share
// instead. Share does not make a copy of the state in memory.
func (s *Store) Share(
	ctx context.Context, logger *slog.Logger, name string, snapshot *sharedlog.Snapshot,
) error {
	l, err := s.findOpenLog(name)
	if err != nil {
		return err
	}
	head := snapshot.EncodeHead()
	decoded, err := sharedlog.DecodeHead(head)
	if err != nil {
		return err
	}
	content := io.MultiReader(bytes.NewReader(head), bytes.NewReader(snapshot.State))
	return l.shareIfDue(ctx, logger, decoded, content, int64(len(head)+len(snapshot.State)))
}

func (s *Store) findOpenLog(name string) (*sharedLog, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(s.logs, func(l *sharedLog) bool { return l.name == name })
	if i < 0 {
		return nil, fmt.Errorf("store: %w: no shared log %s is open", sharedlog.ErrClosed, name)
	}
	return s.logs[i], nil
}

// isSnapshotDue reports whether a local snapshot is far enough ahead of the newest shared one to
// replace it.
func isSnapshotDue(local *sharedlog.Head, newest *snapshots.Stored) bool {
	slots := max(minShareSlots, uint64(newest.StateBytes/stateBytesPerSlot))
	return local.Slot >= newest.Slot+slots && local.Time-newest.Time >= int64(minShareInterval)
}

// estimateStoredBytes estimates the space that a new snapshot takes in the store. It uses the
// compression ratio of the newest stored snapshot. If there is none, it assumes no compression,
// which costs little because the first snapshot is usually small.
func estimateStoredBytes(stored []*snapshots.Stored, bytes int64) int64 {
	if len(stored) == 0 {
		return bytes
	}
	return stored[0].EstimateStoredBytes(bytes)
}
