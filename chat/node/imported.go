package node

import (
	"context"
	"fmt"

	"dongne/internal/chatlayout"
	"dongne/internal/gossip"
	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/live"
)

// An importedLog holds the entries that chat had before its data was moved from files to a shared
// store. It has the format of a gossip log and never grows. A node applies it before the shards.
// See package chatlayout.
type importedLog struct {
	progress
	node   *Node
	engine *cachedEngine
}

// applyAll applies the slots that the node has not applied yet. It fails unless the log has exactly
// the given number of slots.
func (l *importedLog) applyAll(ctx context.Context, engine live.Engine, slots uint64) error {
	log, err := live.Open(ctx, engine, l, live.Options{Now: l.node.config.Now})
	if err != nil {
		return err
	}
	if err := log.Close(); err != nil {
		return err
	}
	if last := l.checkpoint.snapshot().Slot; last != slots {
		return fmt.Errorf("%w: the log has %d slots, want %d; move or restore the data again",
			sharedlog.ErrDamaged, last, slots)
	}
	return nil
}

// readData returns the encoded event of a record.
func (l *importedLog) readData(r record) ([]byte, error) {
	data, err := l.engine.ReadAt(r.slot, int(r.offset), int(r.length))
	if err != nil {
		return nil, fmt.Errorf("chat: read slot %d of the log %s: %w", r.slot, chatlayout.ImportedLog, err)
	}
	entry, err := gossip.ParseEntry(data)
	return entry.Data, err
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
