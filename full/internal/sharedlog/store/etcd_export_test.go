package store

import (
	"context"
	"time"

	"dongne/full/internal/sharedlog/etcdlog"
)

// Fits reports whether an etcd with the given size and quota has space for a snapshot.
func Fits(size etcdlog.Size, bytes int64, trimmed bool) bool {
	var e etcdBackend
	e.size.Store(&size)
	return e.fits(bytes, trimmed)
}

// Compact plans a compaction as Watch does after a trim, and runs it without waiting for an hour.
// It returns the compacted revision.
func (s *Store) Compact(ctx context.Context) (int64, error) {
	e := s.backend.(*etcdBackend)
	if err := e.compactIfDue(ctx); err != nil {
		return 0, err
	}
	revision := e.compactRevision
	e.compactAt = time.Time{}
	return revision, e.compactIfDue(ctx)
}
