package store

import (
	"context"
	"log/slog"

	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/snapshots"
)

// Due reports whether a snapshot is to be shared.
var Due = due

// Tend does once what Watch does every minute for the snapshots of all logs. Few slots between two of them are enough.
func (s *Store) Tend(ctx context.Context, logger *slog.Logger) {
	s.due = func(own *sharedlog.Head, newest *snapshots.Stored) bool {
		return own.Slot > newest.Slot && own.Time-newest.Time >= int64(shareEvery)
	}
	s.tend(ctx, logger)
}

// Unclaimed opens a shared log without reading or writing markers, as earlier versions did.
func (s *Store) Unclaimed(name string) (Log, error) { return s.inStore(name) }

// NoticeMove does once what Watch does every minute to find out whether the data was moved.
func (s *Store) NoticeMove(ctx context.Context) { s.noticeMove(ctx) }
