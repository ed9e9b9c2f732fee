package chatlayout

import (
	"context"
	"fmt"

	"dongne/full/internal/gossip"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/internal/sharedlog/store"
)

const (
	// slotBytes is the target size of a slot in the new log. The entries are repacked into new
	// slots for two reasons. Some of the original slots can be too large for a shared store. And
	// most of them have only one entry, which would make the log slow to read, because a node needs
	// one request per slot.
	slotBytes = 256 << 10
	// maxEntryBytes leaves space for a batch header in the largest slot that every store accepts.
	maxEntryBytes = live.LargeBatchBytes - 128
)

// An input is a log whose events are copied.
type input struct {
	name      string
	log       *store.SourceLog
	wantSlots uint64         // how many slots the log must have, or 0 if that is not known
	shard     *gossip.Origin // nil unless the log is a shard
}

// inputs lists event logs, with any shards at the end.
type inputs []input

// read merges the inputs, in order, into one gossip log, and calls emit for each of its slots.
func (all inputs) read(ctx context.Context, emit func(slot uint64, data []byte) error) error {
	m := &merger{have: gossip.Vector{}, emit: emit}
	return m.merge(ctx, all)
}

// A merger writes entries to the slots of a new gossip log.
type merger struct {
	emit func(slot uint64, data []byte) error
	have gossip.Vector // the version vector of the entries that were added so far
	// beforeShards is the version vector of the entries that precede the shards. The first entry of
	// each shard depends on those entries, so that gossip delivers them to a peer first.
	beforeShards gossip.Vector

	slot         uint64         // the last slot that was emitted
	hash         sharedlog.Hash // the hash of that slot
	pending      []sharedlog.Command
	pendingBytes int
}

// merge emits the entries of all inputs. It emits at least one slot, even if there are no entries.
func (m *merger) merge(ctx context.Context, all inputs) error {
	for _, in := range all {
		if err := m.addLog(ctx, in); err != nil {
			return err
		}
		if in.shard == nil {
			m.beforeShards = m.have.Clone()
		}
	}
	return m.flush()
}

// addLog adds the entries of one input. It verifies the input's hash chain, because the new log
// gets a new chain, which would hide any damage in the input.
func (m *merger) addLog(ctx context.Context, in input) error {
	var last uint64
	var lastHash sharedlog.Hash
	err := in.log.Read(ctx, func(slot uint64, data []byte) error {
		b, err := sharedlog.DecodeBatch(data)
		if err != nil {
			return fmt.Errorf("slot %d of the log %s: %w", slot, in.name, err)
		}
		if b.Slot != last+1 || b.Prev != lastHash {
			return fmt.Errorf("%w: slot %d of the log %s does not follow slot %d",
				sharedlog.ErrDamaged, slot, in.name, last)
		}
		last = b.Slot
		lastHash = sharedlog.Sum(data)
		for _, c := range b.Commands {
			entry, err := m.nextEntry(in, c.Data)
			if err != nil {
				return fmt.Errorf("slot %d of the log %s: %w", slot, in.name, err)
			}
			if err := m.add(entry); err != nil {
				return err
			}
		}
		return nil
	})
	if err == nil && in.wantSlots > 0 && last != in.wantSlots {
		return fmt.Errorf("%w: the log %s has %d slots, want %d",
			sharedlog.ErrDamaged, in.name, last, in.wantSlots)
	}
	return err
}

// nextEntry returns the encoded entry for an input's next command, and adds it to m.have. It fails
// if a node could not apply the entry, or if a store could not hold it.
func (m *merger) nextEntry(in input, command []byte) ([]byte, error) {
	var entry gossip.Entry
	if in.shard == nil {
		var err error
		entry, err = gossip.ParseEntry(command)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", sharedlog.ErrDamaged, err)
		}
	} else {
		entry = gossip.Entry{Origin: *in.shard, Seq: m.have[*in.shard] + 1, Data: command}
		if entry.Seq == 1 {
			entry.Deps = m.beforeShards
		}
	}
	if last := m.have[entry.Origin]; entry.Seq != last+1 {
		return nil, fmt.Errorf("%w: entry %d of the origin %v follows entry %d",
			sharedlog.ErrDamaged, entry.Seq, entry.Origin, last)
	}
	data := entry.AppendBinary(nil)
	if len(data) > maxEntryBytes {
		return nil, fmt.Errorf("an entry has %d bytes, but the limit is %d", len(data), maxEntryBytes)
	}
	m.have[entry.Origin] = entry.Seq
	return data, nil
}

// add adds an encoded entry to the pending slot. If the entry does not fit, add first emits that
// slot and starts a new one.
func (m *merger) add(entry []byte) error {
	if len(m.pending) > 0 && m.pendingBytes+len(entry) > slotBytes {
		if err := m.flush(); err != nil {
			return err
		}
	}
	m.pending = append(m.pending, sharedlog.Command{Data: entry})
	m.pendingBytes += len(entry)
	return nil
}

// flush emits the pending slot. Each event contains its own time, so the slot needs no real
// timestamp, and uses its slot number as its time. That time is never ahead of the clock, so the
// new log does not need the clock corrections (Batch.Ahead) that its inputs contain.
func (m *merger) flush() error {
	m.slot++
	b := sharedlog.Batch{
		Slot:     m.slot,
		Time:     int64(m.slot),
		N:        m.slot,
		Prev:     m.hash,
		Commands: m.pending,
	}
	data := b.Encode()
	m.hash = sharedlog.Sum(data)
	m.pending = nil
	m.pendingBytes = 0
	return m.emit(m.slot, data)
}
