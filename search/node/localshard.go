package node

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dongne/internal/sharedlog"
	"dongne/internal/wait"
	"dongne/search/base"
	"dongne/search/index"
	"dongne/search/segment"
	"dongne/search/shard"
)

const (
	catchUpTimeSlice   = 200 * time.Millisecond // at a time; then the node looks what else there is to do
	maxCatchUpPause    = 20 * time.Millisecond  // at most, after a slot: as long as that slot took
	catchUpFlushWrites = 4000                   // writes that a shard catches up with before it makes a segment of them
	seenBits           = 1 << 21                // of each shard
)

// localShard is a shard that this node has. Its documents follow from the log alone: it is given every slot, from the first on, or what the base has of
// them.
type localShard struct {
	key         string // see shard.Table.Keys
	table       *shard.Table
	number      int // of the shard in the table
	index       *index.Index
	preexisting bool // it has had documents before this start, which waits until it has caught up

	indexMu   sync.RWMutex // held for reading by who uses the index, for writing by who closes it
	slot      uint64       // the last that it was given; of whoever gives them, as what follows
	unflushed int          // writes since it made a segment, while it catches up
	seen      []uint64     // a bit for the hash of each ID that it ever had; nil: not known, since it is older than this start
	live      atomic.Bool  // it is given what comes, as it comes; changed with Node.feeding held
	damaged   atomic.Bool
	searches  atomic.Int64
	lexicon   atomic.Pointer[shardLexicon]
}

// feed gives a new slot to the shards that have all earlier ones. The log calls it after each slot,
// and with nil after it has restored a snapshot.
func (n *Node) feed(b *sharedlog.Batch) {
	n.feedMu.Lock()
	defer n.feedMu.Unlock()
	var live []*localShard
	for _, h := range n.shards() {
		if b == nil { // this node was down until the log no longer had the slots that follow
			h.live.Store(h.slot == n.state.Slot)
		} else if h.live.Load() {
			live = append(live, h)
		}
	}
	if len(live) > 0 {
		if err := applyToShards(b.Slot, writesOf(b), live); err != nil {
			n.fail(b.Slot, err)
		}
	}
	n.fedSlot = n.state.Slot
	n.position.Store(endOfSlot(n.fedSlot))
	wait.Wake(n.maintenanceDue)
	wait.Wake(n.recountDue)
}

// applyToShards tells shards what the log says of their documents up to a slot.
func applyToShards(slot uint64, commands []base.Write, shards []*localShard) error {
	writes, ownersByRegion := make([][]index.Write, len(shards)), map[string][]bool{}
	for _, c := range commands {
		w, owners, err := decodeWrite(c.Data, shards, ownersByRegion)
		if err != nil {
			return fmt.Errorf("search: command %d of slot %d: %w", c.Seq%(1<<slotBits), c.Seq>>slotBits, err)
		}
		if w.ID == "" {
			continue
		}
		w.Seq = c.Seq
		idHash := crc32.ChecksumIEEE([]byte(w.ID))
		for j, h := range shards {
			shardWrite := w
			if owners == nil || !owners[j] {
				shardWrite.Document = nil
			}
			if h.trackWrite(idHash, shardWrite.Document != nil) {
				writes[j] = append(writes[j], shardWrite)
			}
		}
	}
	for j, h := range shards {
		h.index.Apply(endOfSlot(slot), writes[j])
		h.slot = slot
		h.unflushed += len(writes[j])
	}
	return nil
}

// decodeWrite returns what a command does to a document, if it does anything, and which of the shards have that from now on. homes are
// these by region, as far as they are known.
func decodeWrite(command []byte, shards []*localShard, ownersByRegion map[string][]bool) (w index.Write, owners []bool, err error) {
	body := command[1:]
	if command[0] == deleteCommand {
		w.ID = string(body)
	}
	if command[0] != documentCommand {
		return w, nil, nil
	}
	p, err := decodeHeader(body)
	if err != nil {
		return w, nil, err
	}
	if owners = ownersByRegion[string(p.region)]; owners == nil {
		for _, h := range shards {
			owners = append(owners, h.table.Shard(string(p.region)) == h.number)
		}
		ownersByRegion[string(p.region)] = owners
	}
	w.ID = string(p.id)
	if slices.Contains(owners, true) {
		d, err := segment.Decode(body)
		if err != nil {
			return w, nil, err
		}
		w.Document = &d
	}
	return w, owners, nil
}

// trackWrite says whether a write matters to the shard: the document belongs here, or it may have been here before.
func (h *localShard) trackWrite(idHash uint32, belongsHere bool) bool {
	if h.seen == nil {
		return true
	}
	word, bit := &h.seen[idHash%seenBits/64], uint64(1)<<(idHash%64)
	if belongsHere {
		*word |= bit
	}
	return *word&bit != 0
}

// reconcileShards brings what this node has in line with the tables: it opens shards that are missing, and removes those that no table gives
// it any more, or that are damaged: these begin anew.
func (n *Node) reconcileShards() error {
	wanted := map[string]*localShard{}
	n.log.Read(func() {
		for _, t := range n.state.Tables {
			for i, s := range t.Table.Shards {
				if slices.Contains(s.Nodes, n.config.Name) {
					wanted[t.keys[i]] = &localShard{key: t.keys[i], table: t.Table, number: i}
				}
			}
		}
	})
	for _, h := range n.shards() {
		if h.damaged.Load() || wanted[h.key] == nil {
			n.feedMu.Lock()
			remaining := slices.DeleteFunc(slices.Clone(n.shards()), func(o *localShard) bool { return o == h })
			n.localShards.Store(&remaining)
			n.feedMu.Unlock()
			if err := errors.Join(h.close(), os.RemoveAll(n.shardDir(h.key))); err != nil && !h.damaged.Load() {
				return err
			}
		} else {
			delete(wanted, h.key)
		}
	}
	for _, h := range wanted {
		if err := n.openShard(h); err != nil {
			return err
		}
	}
	return nil
}

// shardDir is where the index of a shard is. One that was made of another log, before STORE was changed, has another place.
func (n *Node) shardDir(key string) string {
	n.log.Read(func() { key += n.state.Log })
	return filepath.Join(n.config.Dir, "shards", key)
}

// removeStaleShardDirs removes shards that no table has any more: it was dropped while this node was away. Those of another log go, too.
func (n *Node) removeStaleShardDirs() error {
	dirs, err := filepath.Glob(filepath.Join(n.config.Dir, "shards", "*"))
	for _, dir := range dirs {
		if !slices.ContainsFunc(n.shards(), func(h *localShard) bool { return n.shardDir(h.key) == dir }) {
			err = errors.Join(err, os.RemoveAll(dir))
		}
	}
	return err
}

// openShard opens the index of a shard. One that is damaged, ahead of the log, or behind what is left of it, is removed: the log makes another.
func (n *Node) openShard(h *localShard) error {
	for {
		x, err := index.Open(n.shardDir(h.key), index.Options{Logger: n.config.Logger, DiskLock: &n.diskLock})
		if err != nil {
			return fmt.Errorf("search: open shard %s: %w", h.key, err)
		}
		n.feedMu.Lock()
		damage, ahead, behind := x.Damaged(), x.Position() > endOfSlot(n.fedSlot), x.Position() > 0 && x.Position() < endOfSlot(n.base.Slot())
		if len(damage) == 0 && !ahead && !behind {
			x.Forget(n.earliest.Load())
			h.index, h.slot, h.preexisting = x, x.Position()>>slotBits, x.Position() > 0
			h.live.Store(h.slot == n.fedSlot)
			if !h.preexisting {
				h.seen = make([]uint64, seenBits/64)
			}
			shards := append(slices.Clone(n.shards()), h)
			n.localShards.Store(&shards)
			n.feedMu.Unlock()
			return nil
		}
		n.feedMu.Unlock()
		n.config.Logger.Error("rebuilding the shard from the log",
			"shard", h.key, "damaged", damage, "ahead", ahead, "behind", behind)
		if err := errors.Join(x.Close(), os.RemoveAll(n.shardDir(h.key))); err != nil {
			return fmt.Errorf("search: remove damaged shard %s: %w", h.key, err)
		}
	}
}

func (h *localShard) close() error {
	h.indexMu.Lock()
	defer h.indexMu.Unlock()
	x := h.index
	h.index = nil
	return x.Close()
}

// shards returns what this node holds. The slice does not change.
func (n *Node) shards() []*localShard { return *n.localShards.Load() }

// catchUp gives slots of the log to the shards that lack them, for a while, and says whether some still do. It takes half of the
// time, so that searches hardly notice.
func (n *Node) catchUp(ctx context.Context) (more bool, err error) {
	for start := n.config.Now(); ctx.Err() == nil; {
		slot, lagging := n.mostLagging()
		if len(lagging) == 0 {
			return false, nil
		}
		now := n.config.Now()
		if now.Sub(start) > catchUpTimeSlice {
			return true, nil
		}
		upTo, writes, err := n.readWrites(ctx, slot)
		if errors.Is(err, sharedlog.ErrTrimmed) {
			return true, n.restartFromBase(ctx, slot)
		}
		if err == nil {
			err = n.replayToShards(upTo, writes, lagging)
		}
		if err != nil {
			return true, fmt.Errorf("search: reread slot %d: %w", slot, err)
		}
		n.yieldToSearches(ctx, min(n.config.Now().Sub(now), maxCatchUpPause))
	}
	return true, ctx.Err()
}

// replayToShards gives old slots. No shard merges meanwhile, and segments are made here: searches share the processors with one of all
// these alone.
func (n *Node) replayToShards(upTo uint64, writes []base.Write, lagging []*localShard) error {
	n.diskLock.Lock()
	defer n.diskLock.Unlock()
	err := applyToShards(upTo, writes, lagging)
	for _, h := range lagging {
		if h.unflushed >= catchUpFlushWrites {
			h.unflushed = 0
			h.index.Document("") // there is none, but whoever looks makes a segment
		}
	}
	return err
}

// mostLagging returns the shards that lack the most slots, and the first of these; those that were there before this start come first.
// Those that lack none are live from now on.
func (n *Node) mostLagging() (slot uint64, behind []*localShard) {
	n.feedMu.Lock()
	defer n.feedMu.Unlock()
	for _, h := range n.shards() {
		switch {
		case h.live.Load():
		case h.slot == n.fedSlot:
			h.live.Store(true)
			n.invalidateCounts()
		case len(behind) == 0 || h.preexisting && !behind[0].preexisting || h.preexisting == behind[0].preexisting && h.slot+1 < slot:
			slot, behind = h.slot+1, []*localShard{h}
		case h.preexisting == behind[0].preexisting && h.slot+1 == slot:
			behind = append(behind, h)
		}
	}
	return slot, behind
}
