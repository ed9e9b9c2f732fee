package store

import (
	"context"
	"log/slog"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/snapshots"
)

// Due reports whether a local snapshot should replace the shared one.
var Due = isSnapshotDue

// ShareSnapshots runs the step of Watch that shares snapshots, once. It lowers the minimum distance
// between shared snapshots to one slot.
func (s *Store) ShareSnapshots(ctx context.Context, logger *slog.Logger) {
	s.snapshotDue = func(own *sharedlog.Head, newest *snapshots.Stored) bool {
		return own.Slot > newest.Slot && own.Time-newest.Time >= int64(minShareInterval)
	}
	s.shareSnapshots(ctx, logger)
}

// Unclaimed opens a shared log without reading or writing markers, as earlier versions did.
func (s *Store) Unclaimed(name string) (Log, error) { return s.openEngine(name) }

// NoticeMove runs the step of Watch that detects a move, once.
func (s *Store) NoticeMove(ctx context.Context) { s.noticeMove(ctx) }

// Path returns the name of a log with the prefix.
func (s *Store) Path(log string) string { return s.prefix + "/" + log }

// ObjectsAt returns the objects under a path, which includes the prefix.
func (s *Store) ObjectsAt(path string) snapshots.Objects { return s.remote.objectsAt(path) }

// Append adds slots to an empty log.
func (s *Store) Append(ctx context.Context, log string, slots [][]byte) error {
	return s.remote.bulk().Append(ctx, s.Path(log), sharedlog.Bounds{First: 1}, slots)
}

// BeforeCount makes the check for gaps call hook before each count. If hook returns an error, the
// count fails with it.
func (s *Store) BeforeCount(hook func(path string) error) {
	s.remote = hookedBackend{s.remote, s.remote.bulk(), hook}
}

type hookedBackend struct {
	sharedBackend
	bulkStore
	hook func(path string) error
}

func (h hookedBackend) bulk() bulkStore { return h }

func (h hookedBackend) CountMissing(ctx context.Context, path string, first, last uint64) (uint64, error) {
	if err := h.hook(path); err != nil {
		return 0, err
	}
	return h.bulkStore.CountMissing(ctx, path, first, last)
}
