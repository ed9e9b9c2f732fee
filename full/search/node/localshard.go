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

	"dongne/full/internal/disk"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/wait"
	"dongne/full/search/base"
	"dongne/full/search/index"
	"dongne/full/search/segment"
	"dongne/full/search/shard"
)

const (
	// catchUp returns after this long, so that other maintenance can run.
	catchUpTimeSlice = 200 * time.Millisecond
	// After replaying a slot, catchUp pauses for as long as the replay took, up to this limit.
	maxCatchUpPause    = 20 * time.Millisecond
	catchUpFlushWrites = 4000    // a shard that is catching up builds a segment after this many writes
	seenBits           = 1 << 21 // the size of localShard.seen
)

// A localShard is a shard that this node stores. Its content depends only on the log. It receives
// every slot in order, or the base in place of the slots that were trimmed.
type localShard struct {
	key    string // see shard.Table.Keys
	table  *shard.Table
	number int // the shard's index in the table
	index  *index.Index
	// preexisting is set if the index already had data when it was opened. At startup, the node
	// waits for such a shard to catch up.
	preexisting bool

	indexMu sync.RWMutex // read-locked to use the index, and write-locked to close it
	// slot is the last slot that was applied to the index. Only the goroutine that applies slots
	// may use the fields slot, unflushed and seen.
	slot      uint64
	unflushed int // the number of writes since the last segment, while catching up
	// seen is a bitmap with one bit set for the hash of each listing ID that the shard ever had.
	// With this bitmap, the shard can ignore most writes of listings that belong to other shards.
	// It is nil for a preexisting shard, whose earlier IDs are unknown.
	seen []uint64
	// live is set once the shard has caught up and receives each new slot. It changes only with
	// Node.feedMu held.
	live     atomic.Bool
	damaged  atomic.Bool
	searches atomic.Int64
	lexicon  atomic.Pointer[shardLexicon]
}

// feed applies a new slot to the live shards. The log calls feed after each slot. The log also
// calls it with a nil batch after restoring a snapshot.
func (n *Node) feed(b *sharedlog.Batch) {
	n.feedMu.Lock()
	defer n.feedMu.Unlock()
	var live []*localShard
	for _, local := range n.shards() {
		if b == nil { // the log skipped slots, which the shards may now lack
			local.live.Store(local.slot == n.state.Slot)
		} else if local.live.Load() {
			live = append(live, local)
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

// applyToShards applies commands to the shards, and advances the shards to the end of the given
// slot. If a written listing belongs to another shard, the write is applied as a deletion, because
// it may have moved the listing from this shard to the other one.
func applyToShards(slot uint64, commands []base.Write, shards []*localShard) error {
	writes := make([][]index.Write, len(shards))
	ownersByRegion := map[string][]bool{}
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
		for j, local := range shards {
			shardWrite := w
			if owners == nil || !owners[j] {
				shardWrite.Document = nil
			}
			if local.trackWrite(idHash, shardWrite.Document != nil) {
				writes[j] = append(writes[j], shardWrite)
			}
		}
	}
	for j, local := range shards {
		local.index.Apply(endOfSlot(slot), writes[j])
		local.slot = slot
		local.unflushed += len(writes[j])
	}
	return nil
}

// decodeWrite converts a command to a write. The write's ID is empty if the command does not affect
// a listing. The result owners[i] reports whether shards[i] holds the listing from now on. For a
// deletion, owners is nil. The map ownersByRegion caches the owners between calls.
func decodeWrite(
	command []byte, shards []*localShard, ownersByRegion map[string][]bool,
) (w index.Write, owners []bool, err error) {
	body := command[1:]
	if command[0] == deleteCommand {
		w.ID = string(body)
	}
	if command[0] != documentCommand {
		return w, nil, nil
	}
	header, err := decodeHeader(body)
	if err != nil {
		return w, nil, err
	}
	owners = ownersByRegion[string(header.region)]
	if owners == nil {
		for _, local := range shards {
			owners = append(owners, local.table.Shard(string(header.region)) == local.number)
		}
		ownersByRegion[string(header.region)] = owners
	}
	w.ID = string(header.id)
	if slices.Contains(owners, true) {
		d, err := segment.Decode(body)
		if err != nil {
			return w, nil, err
		}
		w.Document = &d
	}
	return w, owners, nil
}

// trackWrite reports whether the shard needs a write, because the listing belongs here or may have
// been here before. It records the ID of a listing that belongs here.
func (s *localShard) trackWrite(idHash uint32, belongsHere bool) bool {
	if s.seen == nil {
		return true
	}
	word, bit := &s.seen[idHash%seenBits/64], uint64(1)<<(idHash%64)
	if belongsHere {
		*word |= bit
	}
	return *word&bit != 0
}

// reconcileShards makes the local shards match the tables. It removes the shards that are damaged
// or no longer assigned to this node. It then opens the missing shards, which recreates the damaged
// ones.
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
	for _, local := range n.shards() {
		if local.damaged.Load() || wanted[local.key] == nil {
			n.feedMu.Lock()
			remaining := slices.DeleteFunc(slices.Clone(n.shards()), func(other *localShard) bool {
				return other == local
			})
			n.localShards.Store(&remaining)
			n.feedMu.Unlock()
			err := errors.Join(local.close(), os.RemoveAll(n.shardDir(local.key)))
			if err != nil && !local.damaged.Load() {
				return err
			}
		} else {
			delete(wanted, local.key)
		}
	}
	for _, local := range wanted {
		if err := n.openShard(local); err != nil {
			return err
		}
	}
	return nil
}

// shardDir returns the directory of a shard's index. The name includes the log's ID, so an index is
// not reused with a different log after STORE changes.
func (n *Node) shardDir(key string) string {
	n.log.Read(func() { key += n.state.Log })
	return filepath.Join(n.config.Dir, "shards", key)
}

// removeStaleShardDirs deletes the directories of shards that were dropped while this node was
// down, or that belong to another log.
func (n *Node) removeStaleShardDirs() error {
	dirs, err := disk.Glob(n.config.Dir, "shards/*")
	for _, dir := range dirs {
		usesDir := func(local *localShard) bool { return n.shardDir(local.key) == dir }
		if !slices.ContainsFunc(n.shards(), usesDir) {
			err = errors.Join(err, os.RemoveAll(dir))
		}
	}
	return err
}

// openShard opens a shard's index, and adds the shard to the node. It discards the index if the
// index is damaged, is ahead of the log, or has only part of the base. The shard is then rebuilt
// from the log.
func (n *Node) openShard(local *localShard) error {
	for {
		x, err := index.Open(n.shardDir(local.key), index.Options{
			Logger:   n.config.Logger,
			DiskLock: &n.diskLock,
		})
		if err != nil {
			return fmt.Errorf("search: open shard %s: %w", local.key, err)
		}
		n.feedMu.Lock()
		damage := x.Damaged()
		ahead := x.Position() > endOfSlot(n.fedSlot)
		beforeBase := x.Position() > 0 && x.Position() < endOfSlot(n.base.Slot())
		if len(damage) == 0 && !ahead && !beforeBase {
			x.Forget(n.earliest.Load())
			local.index = x
			local.slot = x.Position() >> slotBits
			local.preexisting = x.Position() > 0
			local.live.Store(local.slot == n.fedSlot)
			if !local.preexisting {
				local.seen = make([]uint64, seenBits/64)
			}
			shards := append(slices.Clone(n.shards()), local)
			n.localShards.Store(&shards)
			n.feedMu.Unlock()
			return nil
		}
		n.feedMu.Unlock()
		n.config.Logger.Error("rebuilding the shard from the log",
			"shard", local.key, "damaged", damage, "ahead", ahead, "behind", beforeBase)
		if err := errors.Join(x.Close(), os.RemoveAll(n.shardDir(local.key))); err != nil {
			return fmt.Errorf("search: remove damaged shard %s: %w", local.key, err)
		}
	}
}

func (s *localShard) close() error {
	s.indexMu.Lock()
	defer s.indexMu.Unlock()
	x := s.index
	s.index = nil
	return x.Close()
}

// shards returns the local shards. The slice is never modified.
func (n *Node) shards() []*localShard { return *n.localShards.Load() }

// catchUp replays the log to the lagging shards for up to catchUpTimeSlice, and reports whether any
// shard might still lag. While searches are running, it pauses half of the time.
func (n *Node) catchUp(ctx context.Context) (more bool, err error) {
	for start := n.config.Now(); ctx.Err() == nil; {
		slot, lagging := n.mostLagging()
		if len(lagging) == 0 {
			return false, nil
		}
		slotStart := n.config.Now()
		if slotStart.Sub(start) > catchUpTimeSlice {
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
		n.yieldToSearches(ctx, min(n.config.Now().Sub(slotStart), maxCatchUpPause))
	}
	return true, ctx.Err()
}

// replayToShards applies old slots to lagging shards. It holds diskLock, which blocks merges, and
// it builds the segments on this goroutine instead of in the background. Searches then compete for
// the CPU with only one other task.
func (n *Node) replayToShards(upTo uint64, writes []base.Write, lagging []*localShard) error {
	n.diskLock.Lock()
	defer n.diskLock.Unlock()
	err := applyToShards(upTo, writes, lagging)
	for _, local := range lagging {
		if local.unflushed >= catchUpFlushWrites {
			local.unflushed = 0
			local.index.Document("") // any lookup flushes the buffered writes to a segment
		}
	}
	return err
}

// mostLagging returns the shards that lag the most, and the next slot that they need. Preexisting
// shards take priority. It also marks the shards that have caught up as live.
func (n *Node) mostLagging() (slot uint64, lagging []*localShard) {
	n.feedMu.Lock()
	defer n.feedMu.Unlock()
	for _, local := range n.shards() {
		switch {
		case local.live.Load():
		case local.slot == n.fedSlot:
			local.live.Store(true)
			n.invalidateCounts()
		// Preexisting shards have priority over new ones. Among shards of the same kind, those that
		// lag more have priority. A shard replaces the shards selected so far if its priority is
		// higher, and joins them if its priority is the same.
		case len(lagging) == 0,
			local.preexisting && !lagging[0].preexisting,
			local.preexisting == lagging[0].preexisting && local.slot+1 < slot:
			slot, lagging = local.slot+1, []*localShard{local}
		case local.preexisting == lagging[0].preexisting && local.slot+1 == slot:
			lagging = append(lagging, local)
		}
	}
	return slot, lagging
}
