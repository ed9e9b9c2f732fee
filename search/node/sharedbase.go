package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/store"
	"dongne/search/base"
)

// A log that nodes share is compacted by one of them, which first says so in the log: all of them know how much there is to compact. The base goes
// into the store, for nodes whose shards lack slots that the log no longer has.

const (
	sharedCompactEvery = 20 * time.Minute // at most, also if the node that makes it ends or fails
	assumedSlotBytes   = 256              // that a slot has at least, as a rule
)

// sharedBase is what the log says of its base.
type sharedBase struct {
	Slot  uint64 // up to which there is a base; 0: there is none
	Bytes int64  // of it
	Since int64  // bytes of the commands behind Slot
	Began int64  // when a node last began to make one; Unix ns
}

// baseChange says that a node begins to make a base, or has made one.
type baseChange struct {
	Began        int64  `json:"began,omitempty"`
	Slot         uint64 `json:"slot,omitempty"`
	Bytes        int64  `json:"bytes,omitempty"`
	CommandBytes int64  `json:"took,omitempty"` // bytes of the commands that are in it, and were not in the one before
}

func (s *sharedBase) applyChange(c *baseChange) {
	if c.Began != 0 {
		s.Began = c.Began
	} else if c.Slot > s.Slot {
		s.Slot, s.Bytes, s.Since = c.Slot, c.Bytes, max(0, s.Since-c.CommandBytes)
	}
}

// estimateSince fills in how much was written up to a slot, where a version of this program wrote that did not count.
func (s *sharedBase) estimateSince(slot uint64) {
	if *s == (sharedBase{}) {
		s.Since = int64(slot) * assumedSlotBytes
	}
}

// due says whether it is time for another base.
func (s *sharedBase) due(now time.Time, minBytes int64) bool {
	return s.Since >= max(s.Bytes, minBytes) && now.Sub(time.Unix(0, s.Began)) >= sharedCompactEvery
}

// sharedBasePath is not that of a log in files, which the node may have had before.
func (n *Node) sharedBasePath() string { return filepath.Join(n.config.Dir, "log", "base-shared") }

// compactShared makes the log that nodes share shorter, if it is time for that.
func (n *Node) compactShared(ctx context.Context, log store.Based) error {
	minBytes := cmp.Or(n.config.minCompactBytes, minCompactBytes)
	var s sharedBase
	n.log.Read(func() { s = n.state.Base })
	if !s.due(n.config.Now(), minBytes) {
		return nil
	}
	// A log that was moved from files has a base that none of its slots announces.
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
		if !s.Base.due(n.config.Now(), minBytes) { // another was quicker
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

// publishBase makes a base of the one before and the slots behind it up to one, and tells all nodes.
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
	n.config.Logger.Info("log compacted", "slots", slot-previousSlot, "slot", slot, "bytes", commandBytes, "left", f.Bytes())
	return n.proposeChange(ctx, &change{Base: &baseChange{Slot: slot, Bytes: f.Bytes(), CommandBytes: commandBytes}})
}

// fetchBase takes the newest base from the store, in place of the one that this node has.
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

// restartFromBase lets shards begin with the newest base, since the log no longer has a slot that they lack.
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
	if err := n.log.Fresh(ctx); err != nil { // then this node has what the base has
		return err
	}
	n.earliest.Store(max(n.earliest.Load(), endOfSlot(n.base.Slot())))
	n.feedMu.Lock()
	defer n.feedMu.Unlock()
	for _, h := range n.shards() {
		if h.slot > 0 && h.slot < n.base.Slot() {
			h.damaged.Store(true)
		}
	}
	n.config.Logger.Info("rebuilding shards from the base, because the slots that they need were trimmed",
		"slot", slot, "base", n.base.Slot())
	return nil
}

// removeSharedBaseCopy removes the base of another run: the store may have been restored from a backup since.
func (n *Node) removeSharedBaseCopy() error {
	n.base = &base.File{}
	if err := os.Remove(n.sharedBasePath()); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return nil
}
