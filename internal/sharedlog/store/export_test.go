package store

import (
	"context"
	"log/slog"
	"time"

	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/etcdlog"
	"dongne/internal/sharedlog/snapshots"
)

// Due reports whether a snapshot is to be shared.
var Due = due

// Fits reports whether an etcd of some size has space for a snapshot.
func Fits(size etcdlog.Size, bytes int64, trimmed bool) bool {
	var e etcdBackend
	e.size.Store(&size)
	return e.fits(bytes, trimmed)
}

// Tend does once what Watch does every minute for the snapshots of all logs. Few slots between two of them are enough.
func (s *Store) Tend(ctx context.Context, logger *slog.Logger) {
	s.due = func(own *sharedlog.Head, newest *snapshots.Stored) bool {
		return own.Slot > newest.Slot && own.Time-newest.Time >= int64(shareEvery)
	}
	s.tend(ctx, logger)
}

// Compact does what Watch does for an etcd within the hour after a trim, and says up to which revision.
func (s *Store) Compact(ctx context.Context) (int64, error) {
	e := s.backend.(*etcdBackend)
	if err := e.compact(ctx); err != nil {
		return 0, err
	}
	revision := e.compactRevision
	e.compactAt = time.Time{}
	return revision, e.compact(ctx)
}

// Unclaimed opens a shared log without reading or writing markers, as earlier versions did.
func (s *Store) Unclaimed(name string) (Log, error) { return s.inStore(name) }
