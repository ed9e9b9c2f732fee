package store

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/snapshots"
)

// The methods in this file implement checkpoint.Remote. Checkpoints are stored like shared
// snapshots, but under another name, so that older versions, which do not support checkpoints,
// ignore them.

// maxCheckpointBytes stays below the 64 GiB that package snapshots reads in all releases, even if
// compression enlarges the data.
const maxCheckpointBytes int64 = 63 << 30

func (l *sharedLog) checkpoints() *snapshots.Set {
	set := l.store.snapshotSet(l.name, "checkpoints")
	return &set
}

// WantsCheckpoint implements checkpoint.Remote. A checkpoint is due when it is a quarter larger
// than the shared one, so those uploads add up to at most five times the last one. It is also due on
// the schedule of snapshots, because a slot need not add to the history.
func (l *sharedLog) WantsCheckpoint(ctx context.Context, at sharedlog.Position,
	size int64) (bool, error) {
	stored, err := l.checkpoints().List(ctx)
	if err != nil {
		return false, err
	}
	if len(stored) == 0 {
		return true, nil
	}
	newest := stored[0]
	// Checkpoints are ordered by slot, so one at the same slot could not replace the shared one.
	hasGrown := at.Slot > newest.Slot && size >= newest.StateBytes+newest.StateBytes/4
	head := &sharedlog.Head{Snapshot: sharedlog.Snapshot{Position: at}}
	return hasGrown || l.store.snapshotDue(head, newest), nil
}

// ShareCheckpoint implements checkpoint.Remote. It deletes the older checkpoints afterwards.
func (l *sharedLog) ShareCheckpoint(ctx context.Context, logger *slog.Logger, slot uint64, size int64,
	content func() io.Reader) error {
	if size > maxCheckpointBytes {
		return fmt.Errorf("store: the checkpoint has %d bytes, but the maximum is %d, "+
			"so a new process starts more slowly", size, maxCheckpointBytes)
	}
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
