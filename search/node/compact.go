package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sort"
	"time"

	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/store"
	"dongne/search/base"
)

const (
	compactEvery     = time.Minute          // at most, also if it fails
	compactTimeSlice = 2 * time.Millisecond // at a time, if somebody searches; then it rests for as long
	minCompactBytes  = 64 << 20             // of the log: less is never compacted
)

var errPostponed = errors.New("compaction was postponed for more urgent work")

// trimmable is a log that nobody else reads, and which can do without its first slots.
type trimmable interface {
	First() uint64
	Bytes(slot uint64) int64 // of the slots up to this one
	Trim(slot uint64) error
}

func (n *Node) basePath() string { return filepath.Join(n.config.Dir, "log", "base") }

// openBase opens the base of a log that was read up to a slot.
func (n *Node) openBase(ctx context.Context, last uint64) error {
	log, ok := n.engine.(trimmable)
	if !ok {
		return n.removeSharedBaseCopy()
	}
	f, err := base.Open(n.basePath())
	if err != nil {
		return fmt.Errorf("search: %w", err)
	}
	n.base = f
	if log.First() > f.Slot()+1 || f.Slot() > last {
		return fmt.Errorf("search: %s ends at slot %d, but the log has slots %d to %d; "+
			"one of them is missing or outdated, so restore both from the same backup",
			n.basePath(), f.Slot(), log.First(), last)
	}
	expired, err := n.lastExpiredSlot(ctx, log.First(), last)
	if err != nil {
		return fmt.Errorf("search: %w", err)
	}
	n.earliest.Store(endOfSlot(max(expired, f.Slot())))
	return nil
}

// lastExpiredSlot returns the last slot that may be forgotten: one written historyRetention before the newest, by the log's own time. Who began anew before it
// remembered for so long would never forget anything otherwise.
func (n *Node) lastExpiredSlot(ctx context.Context, first, last uint64) (uint64, error) {
	if first > last {
		return last, nil
	}
	var firstErr error
	slotTime := func(slot uint64) int64 {
		data, err := n.engine.Get(ctx, slot)
		b, decodeErr := sharedlog.DecodeBatch(data)
		if firstErr = cmp.Or(firstErr, err, decodeErr); firstErr != nil {
			return 0
		}
		return b.Time
	}
	newest := slotTime(last)
	kept := sort.Search(int(last-first), func(i int) bool { return newest-slotTime(first+uint64(i)) <= int64(historyRetention) })
	return first + uint64(kept) - 1, firstErr
}

// compact keeps the log short. Once its beginning takes as much as the base, a new base is made of both: of all documents that were there five
// minutes ago. No search asks for what was before, and the log lets go of it. A process that ends in between leaves the one base or the other, and
// all slots behind it.
//
// Whoever tends the shards does this, when none is behind: so no shard ever has a part of a base that is replaced.
func (n *Node) compact(ctx context.Context) error {
	if n.config.Now().Sub(n.lastCompaction) < compactEvery {
		return nil
	}
	n.lastCompaction = n.config.Now()
	if log, ok := n.engine.(store.Based); ok {
		return n.compactShared(ctx, log)
	}
	log := n.engine.(trimmable)
	slot := n.earliest.Load() >> slotBits
	newBytes := log.Bytes(slot) - log.Bytes(n.base.Slot()) // what a process before did not live to trim does not count
	if newBytes >= max(n.base.Bytes(), cmp.Or(n.config.minCompactBytes, minCompactBytes)) {
		f, _, err := n.newBase(ctx, n.basePath(), slot)
		if errors.Is(err, errPostponed) {
			return nil
		} else if err != nil {
			return fmt.Errorf("search: compact the log up to slot %d: %w", slot, err)
		}
		n.config.Logger.Info("log compacted", "slot", slot, "bytes", n.base.Bytes()+newBytes, "left", f.Bytes(),
			"duration_ms", n.config.Now().Sub(n.lastCompaction).Milliseconds())
		n.base.Close()
		n.base = f
	}
	return log.Trim(n.base.Slot() + 1)
}

// newBase makes the base up to a slot: of the base before and the slots behind it, without the documents that a later one of these writes changed.
// It also returns how many bytes the commands of these slots have.
func (n *Node) newBase(ctx context.Context, path string, slot uint64) (f *base.File, commandBytes int64, err error) {
	sliceStart := n.config.Now()
	read := func(from uint64) (upTo uint64, writes []base.Write, err error) {
		if elapsed := n.config.Now().Sub(sliceStart); elapsed >= compactTimeSlice {
			n.yieldToSearches(ctx, min(elapsed, maxCatchUpPause))
			sliceStart = n.config.Now()
		}
		if n.hasUrgentWork() {
			return 0, nil, errPostponed
		}
		if err := ctx.Err(); err != nil {
			return 0, nil, err
		}
		return n.readWrites(ctx, from)
	}
	latest := map[string]uint64{} // Seq of the last write to each document that the slots change
	for upTo := n.base.Slot(); upTo < slot; {
		last, writes, err := read(upTo + 1)
		if err != nil {
			return nil, 0, err
		}
		for _, w := range writes {
			commandBytes += int64(len(w.Data))
			if id, err := listingIDOf(w.Data); err != nil {
				return nil, 0, err
			} else if id != nil {
				latest[string(id)] = w.Seq
			}
		}
		upTo = last
	}
	f, err = base.Create(path, slot, func(from uint64) (uint64, []base.Write, error) {
		upTo, writes, err := read(from)
		return upTo, slices.DeleteFunc(writes, func(w base.Write) bool {
			id, _ := listingIDOf(w.Data)
			seq, changed := latest[string(id)]
			return w.Data[0] != documentCommand || changed && seq != w.Seq
		}), err
	})
	return f, commandBytes, err
}

// hasUrgentWork: whoever tends the shards has to make one, which somebody waits for.
func (n *Node) hasUrgentWork() bool {
	var next *table
	n.log.Read(func() { next = n.state.tableInState(preparing) })
	return next != nil || slices.ContainsFunc(n.shards(), func(h *localShard) bool { return h.damaged.Load() })
}

// listingIDOf returns the document that a command changes; nil: none.
func listingIDOf(command []byte) ([]byte, error) {
	switch command[0] {
	case documentCommand:
		p, err := decodeHeader(command[1:])
		return p.id, err
	case deleteCommand:
		return command[1:], nil
	}
	return nil, nil
}

// readWrites returns what the log says of documents from a slot on, and up to where that goes: one slot, or as many as are together in the base.
func (n *Node) readWrites(ctx context.Context, slot uint64) (upTo uint64, writes []base.Write, err error) {
	if slot <= n.base.Slot() {
		return n.base.Read(slot)
	}
	data, err := n.engine.Get(ctx, slot)
	if err != nil {
		return 0, nil, err
	}
	b, err := sharedlog.DecodeBatch(data)
	if err != nil {
		return 0, nil, err
	}
	return slot, writesOf(b), nil
}

// writesOf returns the commands of a slot.
func writesOf(b *sharedlog.Batch) []base.Write {
	writes := make([]base.Write, len(b.Commands))
	for i, c := range b.Commands {
		writes[i] = base.Write{Seq: seqOf(b.Slot, i), Data: c.Data}
	}
	return writes
}
