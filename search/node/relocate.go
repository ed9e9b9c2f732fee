package node

import (
	"context"
	"fmt"
	"slices"

	"dongne/search/query"
	"dongne/search/segment"
)

const relocateBatchSize = 500 // documents looked at together

// Places returns the regions in which places lie, each as longitude and latitude; "" where there is none.
type Places func(ctx context.Context, points [][2]float64) (regions []string, err error)

// Relocate gives documents whose regions were derived from their places the regions of today, and returns how many have another now. A document that
// somebody writes meanwhile stays as it was written. So any number of nodes may do this at once, and it may end at any moment and begin anew.
//
// A node does it for the shards of which it is the first holder, or with all for whatever it holds: the others may have been away.
func (n *Node) Relocate(ctx context.Context, lookUp Places, all bool) (moved int, err error) {
	for _, key := range n.ownShardKeys(all) {
		count, err := n.relocateShard(ctx, key, lookUp)
		moved += count
		if err != nil {
			return moved, fmt.Errorf("search: update the regions of listings: %w", err)
		}
	}
	return moved, nil
}

// ownShardKeys returns the shards in force that this node holds, or of which it is the first holder.
func (n *Node) ownShardKeys(all bool) (keys []string) {
	t := n.activeTable()
	for i, s := range t.Table.Shards {
		if replica := slices.Index(s.Nodes, n.config.Name); replica == 0 || all && replica > 0 {
			keys = append(keys, t.keys[i])
		}
	}
	return keys
}

// relocateShard does that for a shard, from the newest document to the oldest. One that it writes is in front of those that it has yet to see.
func (n *Node) relocateShard(ctx context.Context, key string, lookUp Places) (moved int, err error) {
	var after *segment.Key
	for {
		hits, err := n.nextDerived(ctx, key, after)
		if err != nil || len(hits) == 0 {
			return moved, err
		}
		points := make([][2]float64, len(hits))
		for i, h := range hits {
			points[i] = [2]float64{h.Document.Lon, h.Document.Lat}
		}
		regions, err := lookUp(ctx, points)
		if err != nil {
			return moved, err
		}
		count, err := n.writeChangedRegions(ctx, key, hits, regions)
		if moved += count; err != nil {
			return moved, err
		}
		after = &hits[len(hits)-1].Key
		n.yieldToSearches(ctx, maxCatchUpPause)
	}
}

// nextDerived returns the next documents of a shard whose regions were derived.
func (n *Node) nextDerived(ctx context.Context, key string, after *segment.Key) ([]segment.Hit, error) {
	h := n.acquireShard(key)
	if h == nil {
		return nil, fmt.Errorf("%w: shard %s is not ready", ErrIncomplete, key)
	}
	defer h.indexMu.RUnlock()
	collector, err := segment.NewCollector(&segment.Request{Query: &query.Query{}, Filter: query.Filter{{Field: segment.DerivedField, Values: []string{"region"}}},
		Sort: segment.Newest, Limit: relocateBatchSize, After: after, At: h.index.Position()})
	if err == nil {
		err = h.index.Search(ctx, collector)
	}
	if err != nil {
		return nil, err
	}
	return collector.Hits()
}

// writeChangedRegions writes those documents that have another region now, unless somebody has written them since.
func (n *Node) writeChangedRegions(ctx context.Context, key string, hits []segment.Hit, regions []string) (moved int, err error) {
	var writes [][]byte
	var seqs []uint64
	size := 0
	for i, h := range hits {
		if d := h.Document; regions[i] != "" && regions[i] != d.Region {
			d.Region = regions[i]
			writes, seqs = append(writes, n.encode(nil, &Write{ID: d.ID, Document: &d})), append(seqs, h.Seq)
			size += len(writes[len(writes)-1])
		}
		if last := i == len(hits)-1; len(writes) > 0 && (last || size > maxProposalBytes/2) {
			count, err := n.writeIfCurrent(ctx, key, writes, seqs)
			if moved += count; err != nil {
				return moved, err
			}
			writes, seqs, size = nil, nil, 0
		}
	}
	return moved, nil
}

// writeIfCurrent writes documents in place of versions in a shard that these writes made, unless there are newer ones, and returns how many it wrote.
func (n *Node) writeIfCurrent(ctx context.Context, key string, writes [][]byte, seqs []uint64) (written int, err error) {
	current := make([]bool, len(writes)) // as the log asked last
	_, err = n.propose(ctx, &proposal{writes: writes, stillWanted: func(write int) bool {
		h := n.acquireShard(key)
		if current[write] = h != nil; h != nil { // otherwise the shard is not here any more
			defer h.indexMu.RUnlock()
			current[write] = h.index.IsCurrent(seqs[write])
		}
		return current[write]
	}})
	if err != nil {
		return 0, err
	}
	for _, isCurrent := range current {
		if isCurrent {
			written++
		}
	}
	return written, nil
}
