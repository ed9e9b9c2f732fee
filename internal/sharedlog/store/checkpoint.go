package store

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"

	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/snapshots"
)

// The methods in this file implement checkpoint.Remote. Checkpoints are stored like shared
// snapshots, but under another name, so that older versions, which do not support checkpoints,
// ignore them.

func (l *sharedLog) checkpoints() *snapshots.Set {
	set := l.store.snapshotSet(l.name, "checkpoints")
	return &set
}

// WantsCheckpoint implements checkpoint.Remote. Checkpoints are shared on the same schedule as
// snapshots (see isSnapshotDue).
func (l *sharedLog) WantsCheckpoint(ctx context.Context, at sharedlog.Position) (bool, error) {
	stored, err := l.checkpoints().List(ctx)
	if err != nil {
		return false, err
	}
	head := &sharedlog.Head{Snapshot: sharedlog.Snapshot{Position: at}}
	return len(stored) == 0 || l.store.snapshotDue(head, stored[0]), nil
}

// ShareCheckpoint implements checkpoint.Remote. It deletes the older checkpoints afterwards.
func (l *sharedLog) ShareCheckpoint(ctx context.Context, logger *slog.Logger, slot uint64, size int64,
	content func() io.Reader) error {
	set := l.checkpoints()
	stored, err := set.List(ctx)
	if err != nil {
		return err
	}
	quota, isLimited := l.store.backend.(limited)
	if isLimited && !quota.fits(estimateStoredBytes(stored, size), false) {
		return fmt.Errorf("%w for a checkpoint of %d bytes, so a new process starts more slowly",
			sharedlog.ErrFull, size)
	}
	head, err := headAt(ctx, set.Log(), slot, content())
	if err != nil {
		return err
	}
	encoded := head.Encode()
	err = set.Save(ctx, io.MultiReader(bytes.NewReader(encoded), content()), int64(len(encoded))+size)
	if err != nil {
		return err
	}
	logger.Info("checkpoint shared", "log", l.name, "slot", slot, "bytes", size)
	l.store.compactionNeeded.Store(true)
	_, err = set.Prune(ctx, 0)
	return err
}

// FetchCheckpoint implements checkpoint.Remote.
func (l *sharedLog) FetchCheckpoint(ctx context.Context, w io.Writer) error {
	set := l.checkpoints()
	stored, err := set.List(ctx)
	if err != nil {
		return err
	}
	if len(stored) == 0 {
		return fmt.Errorf("store: %w: no shared checkpoint", sharedlog.ErrAbsent)
	}
	return set.Read(ctx, stored[0], w)
}
