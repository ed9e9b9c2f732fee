package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/store"
	"dongne/full/search/base"
)

// One node at a time compacts a shared log. Every node counts the bytes that were written since the
// last base. The first node to see that a compaction is due claims the job with a log entry. It
// then uploads the new base to the store, where other nodes fetch it if their shards need slots
// that have been trimmed.

const (
	// sharedCompactEvery is the minimum interval between attempts. It also applies after an attempt
	// has failed, or after the node that made the attempt has crashed.
	sharedCompactEvery = 20 * time.Minute
	assumedSlotBytes   = 256 // a low estimate of a slot's size
)

// sharedBase is the replicated state of a shared log's compaction. Snapshots store it as JSON.
type sharedBase struct {
	Slot  uint64 // the last slot of the base, or 0 if there is no base
	Bytes int64  // the size of the base
	Since int64  // the number of command bytes written since Slot
	Began int64  // when a node last claimed a compaction, in Unix ns
}

// A baseChange either claims a compaction or announces a finished base. A claim sets only Began,
// and an announcement sets the other fields.
type baseChange struct {
	Began int64  `json:"began,omitempty"`
	Slot  uint64 `json:"slot,omitempty"`
	Bytes int64  `json:"bytes,omitempty"`
	// CommandBytes is the size of the commands that were compacted since the previous base.
	CommandBytes int64 `json:"took,omitempty"`
}

func (s *sharedBase) applyChange(c *baseChange) {
	if c.Began != 0 {
		s.Began = c.Began
	} else if c.Slot > s.Slot {
		s.Slot, s.Bytes, s.Since = c.Slot, c.Bytes, max(0, s.Since-c.CommandBytes)
	}
}

// estimateSince sets s.Since to an estimate if s was restored from the snapshot of an older
// release, which did not store that field.
func (s *sharedBase) estimateSince(slot uint64) {
	if *s == (sharedBase{}) {
		s.Since = int64(slot) * assumedSlotBytes
	}
}

// due reports whether it is time to compact. At least minBytes must have been written since the
// last base.
func (s *sharedBase) due(now time.Time, minBytes int64) bool {
	return s.Since >= max(s.Bytes, minBytes) && now.Sub(time.Unix(0, s.Began)) >= sharedCompactEvery
}

// sharedBasePath returns the path of the local copy of a shared base. It differs from basePath,
// because a base from a file store that the node used earlier might still be at that path.
func (n *Node) sharedBasePath() string { return filepath.Join(n.config.Dir, "log", "base-shared") }

// compactShared compacts a shared log if that is due and no other node claims the compaction first.
func (n *Node) compactShared(ctx context.Context, log store.Based) error {
	minBytes := cmp.Or(n.config.minCompactBytes, minCompactBytes)
	var s sharedBase
	n.log.Read(func() { s = n.state.Base })
	if !s.due(n.config.Now(), minBytes) {
		return nil
	}
	// Fetch the newest base first. The state does not always know that there is one: if the log was
	// moved here from a file store, no slot announces its base. A trimmed slot reveals such a base.
	_, err := log.Get(ctx, n.base.Slot()+1)
	if s.Slot > n.base.Slot() || errors.Is(err, sharedlog.ErrTrimmed) {
		if err := n.fetchBase(ctx, log); err != nil {
			return err
		}
	}
	slot, err := n.lastExpiredSlot(ctx, n.base.Slot()+1, n.position.Load()>>slotBits)
	if err != nil || slot <= n.base.Slot() {
		return err
	}
	claim := &baseChange{Began: n.config.Now().UnixNano()}
	_, err = n.propose(ctx, &proposal{control: func(s *state) ([]*change, error) {
		if !s.Base.due(n.config.Now(), minBytes) { // another node claimed it first
			return nil, nil
		}
		return []*change{{Base: claim}}, nil
	}})
	n.log.Read(func() { s = n.state.Base })
	if err != nil || s.Began != claim.Began {
		return err
	}
	if err := n.publishBase(ctx, log, slot); err != nil && !errors.Is(err, errPostponed) {
		return fmt.Errorf("search: compact the shared log up to slot %d: %w", slot, err)
	}
	return nil
}

// publishBase builds a base that ends at slot, uploads it to the store, and announces it in the
// log.
func (n *Node) publishBase(ctx context.Context, log store.Based, slot uint64) error {
	f, commandBytes, err := n.newBase(ctx, n.sharedBasePath(), slot)
	if err != nil {
		return err
	}
	previousSlot := n.base.Slot()
	n.base.Close()
	n.base = f
	if _, err := n.log.Snapshot(ctx); err != nil {
		return err
	}
	if err := log.ShareBase(ctx, n.config.Logger, slot, f, f.Bytes()); err != nil {
		return err
	}
	n.config.Logger.Info("log compacted", "slots", slot-previousSlot, "slot", slot, "bytes",
		commandBytes, "left", f.Bytes())
	return n.proposeChange(ctx, &change{
		Base: &baseChange{Slot: slot, Bytes: f.Bytes(), CommandBytes: commandBytes},
	})
}

// fetchBase replaces this node's base with the newest one from the store.
func (n *Node) fetchBase(ctx context.Context, log store.Based) error {
	if err := log.FetchBase(ctx, n.sharedBasePath()); err != nil {
		return fmt.Errorf("fetch the base of the log: %w", err)
	}
	f, err := base.Open(n.sharedBasePath())
	if err != nil {
		return err
	}
	n.base.Close()
	n.base = f
	return nil
}

// restartFromBase handles shards that need a slot that has been trimmed. It fetches the newest
// base. A base cannot be replayed from the middle, so a shard that has applied only some of the
// base's slots is marked to be rebuilt.
func (n *Node) restartFromBase(ctx context.Context, slot uint64) error {
	log, ok := n.engine.(store.Based)
	if !ok {
		return sharedlog.ErrTrimmed
	}
	if err := n.fetchBase(ctx, log); err != nil {
		return err
	}
	if n.base.Slot() < slot {
		return fmt.Errorf("%w, and the base ends at slot %d", sharedlog.ErrTrimmed, n.base.Slot())
	}
	// Ensure that this node has applied all slots that the base covers.
	if err := n.log.Fresh(ctx); err != nil {
		return err
	}
	n.earliest.Store(max(n.earliest.Load(), endOfSlot(n.base.Slot())))
	n.feedMu.Lock()
	defer n.feedMu.Unlock()
	for _, local := range n.shards() {
		if local.slot > 0 && local.slot < n.base.Slot() {
			local.damaged.Store(true)
		}
	}
	n.config.Logger.Info("rebuilding shards from the base, because the slots that they need were trimmed",
		"slot", slot, "base", n.base.Slot())
	return nil
}

// removeSharedBaseCopy deletes the copy of the base from an earlier run. The copy might be wrong,
// because the store might have been restored from a backup in the meantime.
func (n *Node) removeSharedBaseCopy() error {
	n.base = &base.File{}
	if err := os.Remove(n.sharedBasePath()); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}
