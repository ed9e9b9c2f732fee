package node

import (
	"context"
	"fmt"
	"slices"

	"dongne/search/query"
	"dongne/search/segment"
)

const relocatedMax = 500 // documents looked at together

// Places returns the regions in which places lie, each as longitude and latitude; "" where there is none.
type Places func(ctx context.Context, places [][2]float64) (regions []string, err error)

// Relocate gives documents whose regions were derived from their places the regions of today, and returns how many have another now. A document that
// somebody writes meanwhile stays as it was written. So any number of nodes may do this at once, and it may end at any moment and begin anew.
//
// A node does it for the shards of which it is the first holder, or with all for whatever it holds: the others may have been away.
func (n *Node) Relocate(ctx context.Context, places Places, all bool) (moved int, err error) {
	for _, key := range n.mine(all) {
		more, err := n.relocate(ctx, key, places)
		moved += more
		if err != nil {
			return moved, fmt.Errorf("search: update the regions of listings: %w", err)
		}
	}
	return moved, nil
}

// mine returns the shards in force that this node holds, or of which it is the first holder.
func (n *Node) mine(all bool) (keys []string) {
	t := n.activeTable()
	for i, s := range t.Table.Shards {
		if at := slices.Index(s.Nodes, n.config.Name); at == 0 || all && at > 0 {
			keys = append(keys, t.keys[i])
		}
	}
	return keys
}

// relocate does that for a shard, from the newest document to the oldest. One that it writes is in front of those that it has yet to see.
func (n *Node) relocate(ctx context.Context, key string, places Places) (moved int, err error) {
	var after *segment.Key
	for {
		hits, err := n.derived(ctx, key, after)
		if err != nil || len(hits) == 0 {
			return moved, err
		}
		asked := make([][2]float64, len(hits))
		for i, h := range hits {
			asked[i] = [2]float64{h.Document.Lon, h.Document.Lat}
		}
		regions, err := places(ctx, asked)
		if err != nil {
			return moved, err
		}
		more, err := n.move(ctx, key, hits, regions)
		if moved += more; err != nil {
			return moved, err
		}
		after = &hits[len(hits)-1].Key
		n.rest(ctx, catchUpRest)
	}
}

// derived returns the next documents of a shard whose regions were derived.
func (n *Node) derived(ctx context.Context, key string, after *segment.Key) ([]segment.Hit, error) {
	h := n.use(key)
	if h == nil {
		return nil, fmt.Errorf("%w: shard %s is not ready", ErrIncomplete, key)
	}
	defer h.using.RUnlock()
	found, err := segment.NewCollector(&segment.Request{Query: &query.Query{}, Filter: query.Filter{{Field: segment.DerivedField, Values: []string{"region"}}},
		Sort: segment.Newest, Limit: relocatedMax, After: after, At: h.index.Position()})
	if err == nil {
		err = h.index.Search(ctx, found)
	}
	if err != nil {
		return nil, err
	}
	return found.Hits()
}

// move writes those documents that have another region now, unless somebody has written them since.
func (n *Node) move(ctx context.Context, key string, hits []segment.Hit, regions []string) (moved int, err error) {
	var writes [][]byte
	var seqs []uint64
	size := 0
	for i, h := range hits {
		if d := h.Document; regions[i] != "" && regions[i] != d.Region {
			d.Region = regions[i]
			writes, seqs = append(writes, n.encode(nil, &Write{ID: d.ID, Document: &d})), append(seqs, h.Seq)
			size += len(writes[len(writes)-1])
		}
		if last := i == len(hits)-1; len(writes) > 0 && (last || size > requestBytesMax/2) {
			more, err := n.replace(ctx, key, writes, seqs)
			if moved += more; err != nil {
				return moved, err
			}
			writes, seqs, size = nil, nil, 0
		}
	}
	return moved, nil
}

// replace writes documents in place of versions in a shard that these writes made, unless there are newer ones, and returns how many it wrote.
func (n *Node) replace(ctx context.Context, key string, writes [][]byte, seqs []uint64) (written int, err error) {
	newest := make([]bool, len(writes)) // as the log asked last
	_, err = n.propose(ctx, &request{writes: writes, still: func(write int) bool {
		h := n.use(key)
		if newest[write] = h != nil; h != nil { // otherwise the shard is not here any more
			defer h.using.RUnlock()
			newest[write] = h.index.IsCurrent(seqs[write])
		}
		return newest[write]
	}})
	if err != nil {
		return 0, err
	}
	for _, is := range newest {
		if is {
			written++
		}
	}
	return written, nil
}
