package store

import (
	"context"
	"log/slog"
	"time"

	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/snapshots"
)

// Due and Fits say whether a snapshot is to be shared, and whether there is room for it.
var Due, Fits = due, fits

// Tend does once what Watch does every minute for the snapshots of all logs. Few slots between two of them are enough.
func (s *Store) Tend(ctx context.Context, logger *slog.Logger) {
	s.due = func(own *sharedlog.Head, newest *snapshots.Stored) bool {
		return own.Slot > newest.Slot && own.Time-newest.Time >= int64(shareEvery)
	}
	s.tend(ctx, logger)
}

// Compact does what Watch does for an etcd within the hour after a trim, and says up to which revision.
func (s *Store) Compact(ctx context.Context) (int64, error) {
	var c compaction
	if err := c.tend(ctx, s); err != nil {
		return 0, err
	}
	revision := c.revision
	c.at = time.Time{}
	return revision, c.tend(ctx, s)
}

// Unclaimed opens a shared log without reading or writing markers, as earlier versions did.
func (s *Store) Unclaimed(name string) (Log, error) { return s.inStore(name) }
