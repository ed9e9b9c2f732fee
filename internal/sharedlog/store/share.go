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

	"dongne/internal/disk"
	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/snapshots"
)

// When a snapshot of this process replaces the one that all share. What a new process reads of the log, and what this costs the store, stay
// small beside what the log takes anyway.
const (
	shareEvery = 10 * time.Minute // at most, by the log's time; for as long any process may be away from a log that is trimmed
	shareSlots = 20_000           // at least, since the last one: more than any process, of whatever version, leaves between its own
	slotBytes  = 256              // of the state, that a slot more is worth
)

// sharedLog is a shared log with the snapshots of this process, in files, and of all, in the store.
type sharedLog struct {
	sharedEngine
	*files
	store  *Store
	name   string
	trim   Option // 0: it keeps all slots
	all    snapshots.Set
	bases  snapshots.Set // see ShareBase
	turns  snapshots.Objects
	looked uint64 // slot of the newest file that was looked at; owned by Watch
}

func (s *Store) share(name string, log sharedEngine, own *files, trim Option) *sharedLog {
	l := &sharedLog{sharedEngine: log, files: own, store: s, name: name, trim: trim, all: s.set(name, "snapshots"), bases: s.set(name, "base")}
	l.turns = s.remote.objectsAt(s.prefix + "/" + name + "/turns")
	s.mu.Lock()
	defer s.mu.Unlock()
	l.all.Rejected = s.rejected[name]
	s.logs = append(s.logs, l)
	return l
}

// set returns the snapshots that stand beside a log.
func (s *Store) set(name, beside string) (set snapshots.Set) {
	set.Objects = s.remote.objectsAt(s.prefix + "/" + name + "/" + beside)
	set.Damaged = func(snapshot string, err error) {
		s.logger.Warn("a shared snapshot is damaged and is skipped", "log", name, "snapshot", snapshot, "error", err)
	}
	set.Log = func() snapshots.Log {
		log, err := s.inStore(name)
		if err != nil {
			panic("store: " + err.Error()) // it was opened before
		}
		return log
	}
	return set
}

// Close closes the log, and ends what Watch does for it.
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

// OpenSnapshot implements live.FileStore: the snapshot of this process, or that of all if it has none or was away for too long.
func (l *sharedLog) OpenSnapshot(ctx context.Context) (sharedlog.SnapshotFile, error) {
	file, err := l.files.OpenSnapshot(ctx)
	if err == nil {
		head, err := sharedlog.ReadHead(file)
		if err != nil {
			return nil, errors.Join(err, file.Close())
		}
		if _, err := l.Get(ctx, head.Slot+1); !errors.Is(err, sharedlog.ErrTrimmed) {
			return file, nil
		}
		file.Close()
	} else if !errors.Is(err, sharedlog.ErrAbsent) {
		return nil, err
	}
	err = l.store.retry(ctx, func() error {
		err := l.fetch(ctx)
		_, isLocal := errors.AsType[*os.PathError](err)
		if err == nil || isLocal || errors.Is(err, sharedlog.ErrAbsent) {
			return err
		}
		return l.store.requestError(err)
	})
	if err != nil {
		return nil, err
	}
	return l.files.OpenSnapshot(ctx)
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

// RejectSnapshot deletes the snapshot that this process has loaded for a shared log, which must be
// closed. When the log is opened again, it also ignores the shared snapshot of that slot, so it
// starts from another one or from slot 1. The error wraps sharedlog.ErrAbsent if there is no snapshot.
func (s *Store) RejectSnapshot(ctx context.Context, name string) error {
	own := &files{filepath.Join(s.dir, name)}
	file, err := own.OpenSnapshot(ctx)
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
	return os.Remove(own.SnapshotFile())
}

// fetch makes the snapshot that all share that of this process.
func (l *sharedLog) fetch(ctx context.Context) error {
	return disk.Write(l.SnapshotFile(), unique, func(to *os.File) error {
		return l.all.Copy(ctx, func(s *snapshots.Stored) (io.Writer, error) {
			err := empty(to)
			if err == nil {
				_, err = to.Write(s.Encode())
			}
			return to, err
		})
	})
}

func empty(file *os.File) error {
	_, err := file.Seek(0, io.SeekStart)
	return errors.Join(err, file.Truncate(0))
}

// tend looks after the snapshots of all logs.
func (s *Store) tend(ctx context.Context, logger *slog.Logger) {
	s.mu.Lock()
	logs := slices.Clone(s.logs)
	s.mu.Unlock()
	for _, l := range logs {
		if err := l.tend(ctx, logger); err != nil && ctx.Err() == nil {
			logger.Warn("cannot upload the snapshot to the store", "log", l.name, "error", err)
		}
	}
}

// tend shares the newest snapshot of this process, if it has one that was not looked at.
func (l *sharedLog) tend(ctx context.Context, logger *slog.Logger) error {
	return l.own(ctx, func(head *sharedlog.Head, file io.Reader, size int64) error {
		if head.Slot == l.looked {
			return nil
		}
		err := l.offer(ctx, logger, head, file, size)
		if err == nil || errors.Is(err, sharedlog.ErrFull) { // which the next snapshot may find otherwise
			l.looked = head.Slot
		}
		return err
	})
}

// own calls f with the newest snapshot of this process, if it has one.
func (l *sharedLog) own(ctx context.Context, f func(head *sharedlog.Head, file io.Reader, size int64) error) error {
	file, err := l.files.OpenSnapshot(ctx)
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

// offer shares a snapshot if it is time for that, and lets go of what nobody needs any more.
func (l *sharedLog) offer(ctx context.Context, logger *slog.Logger, head *sharedlog.Head, snapshot io.Reader, size int64) error {
	stored, err := l.all.List(ctx)
	if err != nil || len(stored) > 0 && !l.store.due(head, stored[0]) {
		return err
	}
	if quota, ok := l.store.backend.(limited); ok && !quota.fits(takes(stored, size), l.trim != 0) {
		return fmt.Errorf("%w for a snapshot of %d bytes, so the log is not trimmed, "+
			"and a process without a local snapshot starts more slowly", sharedlog.ErrFull, size)
	}
	return l.put(ctx, logger, head, snapshot, size)
}

// put shares a snapshot, and lets go of what nobody needs any more.
func (l *sharedLog) put(ctx context.Context, logger *slog.Logger, head *sharedlog.Head, snapshot io.Reader, size int64) error {
	if err := l.all.Save(ctx, snapshot, size); err != nil {
		return err
	}
	floor, err := l.shorten(ctx)
	logger.Info("snapshot shared", "log", l.name, "slot", head.Slot, "bytes", size, "trimmed_below", floor)
	l.store.deleted.Store(true) // older snapshots, if not slots
	return err
}

// shorten deletes snapshots and slots that nobody needs, and returns where the log begins; 0: it is as it was.
func (l *sharedLog) shorten(ctx context.Context) (floor uint64, err error) {
	if l.trim == 0 {
		_, err := l.all.Prune(ctx, 0)
		return 0, err
	}
	oldest, err := l.all.Prune(ctx, shareEvery)
	if err != nil || oldest == nil {
		return 0, err
	}
	if l.trim == Trim {
		return l.all.Trim(ctx, oldest)
	}
	bases, err := l.bases.List(ctx)
	if err != nil || len(bases) == 0 {
		return 0, err
	}
	if bases[0].Slot < oldest.Slot {
		return l.bases.Trim(ctx, bases[0])
	}
	return l.all.Trim(ctx, oldest)
}

// Share shares a snapshot of a log whose machine takes none by itself, if it is time for that. The state is not copied.
func (s *Store) Share(ctx context.Context, logger *slog.Logger, name string, snapshot *sharedlog.Snapshot) error {
	l, err := s.find(name)
	if err != nil {
		return err
	}
	head := snapshot.EncodeHead()
	decoded, err := sharedlog.DecodeHead(head)
	if err != nil {
		return err
	}
	return l.offer(ctx, logger, decoded, io.MultiReader(bytes.NewReader(head), bytes.NewReader(snapshot.State)), int64(len(head)+len(snapshot.State)))
}

// LoadShared returns the newest snapshot that a process has shared, or an error that wraps sharedlog.ErrAbsent.
func (s *Store) LoadShared(ctx context.Context, name string) (*sharedlog.Snapshot, error) {
	l, err := s.find(name)
	if err != nil {
		return nil, err
	}
	data, err := l.all.Load(ctx)
	if err != nil {
		return nil, err
	}
	return sharedlog.DecodeSnapshot(data)
}

func (s *Store) find(name string) (*sharedLog, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(s.logs, func(l *sharedLog) bool { return l.name == name })
	if i < 0 {
		return nil, fmt.Errorf("store: %w: no shared log %s is open", sharedlog.ErrClosed, name)
	}
	return s.logs[i], nil
}

// due says whether a snapshot is to be shared behind the newest one that is.
func due(own *sharedlog.Head, newest *snapshots.Stored) bool {
	slots := max(shareSlots, uint64(newest.StateBytes/slotBytes))
	return own.Slot >= newest.Slot+slots && own.Time-newest.Time >= int64(shareEvery)
}

// takes estimates how much room a snapshot takes. The first one is small, as a rule.
func takes(stored []*snapshots.Stored, bytes int64) int64 {
	if len(stored) == 0 {
		return bytes
	}
	return stored[0].EstimateStoredBytes(bytes)
}
