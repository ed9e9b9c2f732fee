package node

import (
	"context"
	"fmt"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
)

// An importedLog holds the entries that chat had before its data was moved from files to a shared
// store. It has the format of a gossip log and never grows. A node applies it before the shards.
// See package chatlayout.
type importedLog struct {
	progress
	node *Node
}

// applyAll applies the slots that the node has not applied yet. It fails unless the log has exactly
// the given number of slots.
func (l *importedLog) applyAll(ctx context.Context, engine live.Engine, slots uint64) error {
	options := live.Options{
		Now:    l.node.config.Now,
		Resume: l.node.checkpoint.Position(l.number),
		Logger: l.node.config.Logger,
	}
	log, err := live.Open(ctx, engine, l, options)
	if err != nil {
		return err
	}
	if err := log.Close(); err != nil {
		return err
	}
	if last := l.node.checkpoint.Position(l.number).Slot; last != slots {
		return fmt.Errorf("%w: the log has %d slots, want %d; move or restore the data again",
			sharedlog.ErrDamaged, last, slots)
	}
	return nil
}

// Prepare is never called, because nothing is proposed to the log.
func (l *importedLog) Prepare(sharedlog.Position, []*request) []sharedlog.Prepared[result] {
	panic("node: the imported log is read-only")
}

// Abandon does nothing.
func (l *importedLog) Abandon() {}

// Apply applies a slot.
func (l *importedLog) Apply(b *sharedlog.Batch) []result {
	return l.node.applyGossipBatch(&l.progress, b)
}
