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
	catchUpFor  = 200 * time.Millisecond // at a time; then the node looks what else there is to do
	catchUpRest = 20 * time.Millisecond  // at most, after a slot: as long as that slot took
	gatherMax   = 4000                   // writes that a shard catches up with before it makes a segment of them
	seenBits    = 1 << 21                // of each shard
)

// held is a shard that this node has. Its documents follow from the log alone: it is given every slot, from the first on, or what the base has of
// them.
type held struct {
	key    string // see shard.Table.Keys
	table  *shard.Table
	number int // of the shard in the table
	index  *index.Index
	begun  bool // it has had documents before this start, which waits until it has caught up

	using    sync.RWMutex // held for reading by who uses the index, for writing by who closes it
	slot     uint64       // the last that it was given; of whoever gives them, as what follows
	gathered int          // writes since it made a segment, while it catches up
	seen     []uint64     // a bit for the hash of each ID that it ever had; nil: not known, since it is older than this start
	live     atomic.Bool  // it is given what comes, as it comes; changed with Node.feeding held
	damaged  atomic.Bool
	searches atomic.Int64
	lexicon  atomic.Pointer[part]
}

// feed gives a new slot to the shards that have all earlier ones. The log calls it after each slot,
// and with nil after it has restored a snapshot.
func (n *Node) feed(b *sharedlog.Batch) {
	n.feeding.Lock()
	defer n.feeding.Unlock()
	var live []*held
	for _, h := range n.shards() {
		if b == nil { // this node was down until the log no longer had the slots that follow
			h.live.Store(h.slot == n.state.Slot)
		} else if h.live.Load() {
			live = append(live, h)
		}
	}
	if len(live) > 0 {
		if err := give(b.Slot, writesOf(b), live); err != nil {
			n.fail(b.Slot, err)
		}
	}
	n.fed = n.state.Slot
	n.position.Store(after(n.fed))
	wait.Wake(n.maintenanceDue)
	wait.Wake(n.recountDue)
}

// give tells shards what the log says of their documents up to a slot.
func give(slot uint64, commands []base.Write, shards []*held) error {
	writes, homes := make([][]index.Write, len(shards)), map[string][]bool{}
	for _, c := range commands {
		w, home, err := read(c.Data, shards, homes)
		if err != nil {
			return fmt.Errorf("search: command %d of slot %d: %w", c.Seq%(1<<slotBits), c.Seq>>slotBits, err)
		}
		if w.ID == "" {
			continue
		}
		w.Seq = c.Seq
		sum := crc32.ChecksumIEEE([]byte(w.ID))
		for j, h := range shards {
			mine := w
			if home == nil || !home[j] {
				mine.Document = nil
			}
			if h.concerned(sum, mine.Document != nil) {
				writes[j] = append(writes[j], mine)
			}
		}
	}
	for j, h := range shards {
		h.index.Apply(after(slot), writes[j])
		h.slot = slot
		h.gathered += len(writes[j])
	}
	return nil
}

// read returns what a command does to a document, if it does anything, and which of the shards have that from now on. homes are
// these by region, as far as they are known.
func read(command []byte, shards []*held, homes map[string][]bool) (w index.Write, home []bool, err error) {
	body := command[1:]
	if command[0] == deleteCommand {
		w.ID = string(body)
	}
	if command[0] != documentCommand {
		return w, nil, nil
	}
	p, err := placeOf(body)
	if err != nil {
		return w, nil, err
	}
	if home = homes[string(p.region)]; home == nil {
		for _, h := range shards {
			home = append(home, h.table.Shard(string(p.region)) == h.number)
		}
		homes[string(p.region)] = home
	}
	w.ID = string(p.id)
	if slices.Contains(home, true) {
		d, err := segment.Decode(body)
		if err != nil {
			return w, nil, err
		}
		w.Document = &d
	}
	return w, home, nil
}

// concerned says whether a write matters to the shard: the document belongs here, or it may have been here before.
func (h *held) concerned(sum uint32, here bool) bool {
	if h.seen == nil {
		return true
	}
	word, bit := &h.seen[sum%seenBits/64], uint64(1)<<(sum%64)
	if here {
		*word |= bit
	}
	return *word&bit != 0
}

// hold brings what this node has in line with the tables: it opens shards that are missing, and removes those that no table gives
// it any more, or that are damaged: these begin anew.
func (n *Node) hold() error {
	wanted := map[string]*held{}
	n.log.Read(func() {
		for _, t := range n.state.Tables {
			for i, s := range t.Table.Shards {
				if slices.Contains(s.Nodes, n.config.Name) {
					wanted[t.keys[i]] = &held{key: t.keys[i], table: t.Table, number: i}
				}
			}
		}
	})
	for _, h := range n.shards() {
		if h.damaged.Load() || wanted[h.key] == nil {
			n.feeding.Lock()
			left := slices.DeleteFunc(slices.Clone(n.shards()), func(o *held) bool { return o == h })
			n.held.Store(&left)
			n.feeding.Unlock()
			if err := errors.Join(h.close(), os.RemoveAll(n.dir(h.key))); err != nil && !h.damaged.Load() {
				return err
			}
		} else {
			delete(wanted, h.key)
		}
	}
	for _, h := range wanted {
		if err := n.open(h); err != nil {
			return err
		}
	}
	return nil
}

// dir is where the index of a shard is. One that was made of another log, before STORE was changed, has another place.
func (n *Node) dir(key string) string {
	n.log.Read(func() { key += n.state.Log })
	return filepath.Join(n.config.Dir, "shards", key)
}

// clean removes shards that no table has any more: it was dropped while this node was away. Those of another log go, too.
func (n *Node) clean() error {
	dirs, err := filepath.Glob(filepath.Join(n.config.Dir, "shards", "*"))
	for _, dir := range dirs {
		if !slices.ContainsFunc(n.shards(), func(h *held) bool { return n.dir(h.key) == dir }) {
			err = errors.Join(err, os.RemoveAll(dir))
		}
	}
	return err
}

// open opens the index of a shard. One that is damaged, ahead of the log, or behind what is left of it, is removed: the log makes another.
func (n *Node) open(h *held) error {
	for {
		x, err := index.Open(n.dir(h.key), index.Options{Logger: n.config.Logger, DiskLock: &n.turn})
		if err != nil {
			return fmt.Errorf("search: open shard %s: %w", h.key, err)
		}
		n.feeding.Lock()
		damage, ahead, behind := x.Damaged(), x.Position() > after(n.fed), x.Position() > 0 && x.Position() < after(n.base.Slot())
		if len(damage) == 0 && !ahead && !behind {
			x.Forget(n.earliest.Load())
			h.index, h.slot, h.begun = x, x.Position()>>slotBits, x.Position() > 0
			h.live.Store(h.slot == n.fed)
			if !h.begun {
				h.seen = make([]uint64, seenBits/64)
			}
			more := append(slices.Clone(n.shards()), h)
			n.held.Store(&more)
			n.feeding.Unlock()
			return nil
		}
		n.feeding.Unlock()
		n.config.Logger.Error("rebuilding the shard from the log",
			"shard", h.key, "damaged", damage, "ahead", ahead, "behind", behind)
		if err := errors.Join(x.Close(), os.RemoveAll(n.dir(h.key))); err != nil {
			return fmt.Errorf("search: remove damaged shard %s: %w", h.key, err)
		}
	}
}

func (h *held) close() error {
	h.using.Lock()
	defer h.using.Unlock()
	x := h.index
	h.index = nil
	return x.Close()
}

// shards returns what this node holds. The slice does not change.
func (n *Node) shards() []*held { return *n.held.Load() }

// catchUp gives slots of the log to the shards that lack them, for a while, and says whether some still do. It takes half of the
// time, so that searches hardly notice.
func (n *Node) catchUp(ctx context.Context) (more bool, err error) {
	for began := n.config.Now(); ctx.Err() == nil; {
		slot, behind := n.behind()
		if len(behind) == 0 {
			return false, nil
		}
		now := n.config.Now()
		if now.Sub(began) > catchUpFor {
			return true, nil
		}
		upto, writes, err := n.reread(ctx, slot)
		if errors.Is(err, sharedlog.ErrTrimmed) {
			return true, n.beginAnew(ctx, slot)
		}
		if err == nil {
			err = n.giveAgain(upto, writes, behind)
		}
		if err != nil {
			return true, fmt.Errorf("search: reread slot %d: %w", slot, err)
		}
		n.rest(ctx, min(n.config.Now().Sub(now), catchUpRest))
	}
	return true, ctx.Err()
}

// giveAgain gives old slots. No shard merges meanwhile, and segments are made here: searches share the processors with one of all
// these alone.
func (n *Node) giveAgain(upto uint64, writes []base.Write, behind []*held) error {
	n.turn.Lock()
	defer n.turn.Unlock()
	err := give(upto, writes, behind)
	for _, h := range behind {
		if h.gathered >= gatherMax {
			h.gathered = 0
			h.index.Document("") // there is none, but whoever looks makes a segment
		}
	}
	return err
}

// behind returns the shards that lack the most slots, and the first of these; those that were there before this start come first.
// Those that lack none are live from now on.
func (n *Node) behind() (slot uint64, behind []*held) {
	n.feeding.Lock()
	defer n.feeding.Unlock()
	for _, h := range n.shards() {
		switch {
		case h.live.Load():
		case h.slot == n.fed:
			h.live.Store(true)
			n.invalidateCounts()
		case len(behind) == 0 || h.begun && !behind[0].begun || h.begun == behind[0].begun && h.slot+1 < slot:
			slot, behind = h.slot+1, []*held{h}
		case h.begun == behind[0].begun && h.slot+1 == slot:
			behind = append(behind, h)
		}
	}
	return slot, behind
}
