package node

import (
	"context"
	"fmt"
	"slices"

	"dongne/full/search/query"
	"dongne/full/search/segment"
)

const relocateBatchSize = 500 // the number of listings that are looked up at a time

// Places returns the region that contains each point, or "" for a point outside all regions. A
// point is a longitude and a latitude.
type Places func(ctx context.Context, points [][2]float64) (regions []string, err error)

// Relocate looks up the region of every listing whose region was derived from its location. It
// rewrites the listings whose region has changed, and returns how many it rewrote. It does not
// overwrite a listing that was written in the meantime. Several nodes can therefore run Relocate
// concurrently, and it can be interrupted and restarted at any time.
//
// It covers the shards for which this node is the first replica. If allLocal is set, it covers all
// local shards, in case their first replica was down.
func (n *Node) Relocate(ctx context.Context, lookUp Places, allLocal bool) (moved int, err error) {
	for _, key := range n.ownShardKeys(allLocal) {
		count, err := n.relocateShard(ctx, key, lookUp)
		moved += count
		if err != nil {
			return moved, fmt.Errorf("search: update the regions of listings: %w", err)
		}
	}
	return moved, nil
}

// ownShardKeys returns the keys of the active table's shards for which this node is the first
// replica. If allLocal is set, it returns the keys of all shards that the table assigns to this
// node.
func (n *Node) ownShardKeys(allLocal bool) (keys []string) {
	t := n.activeTable()
	for i, s := range t.Table.Shards {
		replica := slices.Index(s.Nodes, n.config.Name)
		if replica == 0 || (allLocal && replica > 0) {
			keys = append(keys, t.keys[i])
		}
	}
	return keys
}

// relocateShard updates the derived regions in one shard, starting with the newest listing. A
// rewritten listing becomes the newest one and sorts before the current batch, so it is not visited
// again.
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
		moved += count
		if err != nil {
			return moved, err
		}
		after = &hits[len(hits)-1].Key
		n.yieldToSearches(ctx, maxCatchUpPause)
	}
}

// nextDerived returns the next batch of a shard's listings that have a derived region.
func (n *Node) nextDerived(ctx context.Context, key string, after *segment.Key) ([]segment.Hit, error) {
	local := n.acquireShard(key)
	if local == nil {
		return nil, fmt.Errorf("%w: shard %s is not ready", ErrIncomplete, key)
	}
	defer local.indexMu.RUnlock()
	collector, err := segment.NewCollector(&segment.Request{
		Query:  &query.Query{},
		Filter: query.Filter{{Field: segment.DerivedField, Values: []string{"region"}}},
		Sort:   segment.Newest,
		Limit:  relocateBatchSize,
		After:  after,
		At:     local.index.Position(),
	})
	if err == nil {
		err = local.index.Search(ctx, collector)
	}
	if err != nil {
		return nil, err
	}
	return collector.Hits()
}

// writeChangedRegions rewrites each listing hits[i] whose region differs from regions[i], unless
// the listing has been written since it was read. It returns the number of rewritten listings.
func (n *Node) writeChangedRegions(
	ctx context.Context, key string, hits []segment.Hit, regions []string,
) (moved int, err error) {
	var writes [][]byte
	var seqs []uint64
	size := 0
	for i, h := range hits {
		if d := h.Document; regions[i] != "" && regions[i] != d.Region {
			d.Region = regions[i]
			writes = append(writes, n.encode(nil, &Write{ID: d.ID, Document: &d}))
			seqs = append(seqs, h.Seq)
			size += len(writes[len(writes)-1])
		}
		batchEnds := i == len(hits)-1 || size > maxProposalBytes/2
		if batchEnds && len(writes) > 0 {
			count, err := n.writeIfCurrent(ctx, key, writes, seqs)
			moved += count
			if err != nil {
				return moved, err
			}
			writes, seqs, size = nil, nil, 0
		}
	}
	return moved, nil
}

// writeIfCurrent appends each writes[i] to the log only if the version at seqs[i] is still the
// current one in the shard. It returns the number of appended writes.
func (n *Node) writeIfCurrent(
	ctx context.Context, key string, writes [][]byte, seqs []uint64,
) (written int, err error) {
	current := make([]bool, len(writes)) // the last result of stillWanted for each write
	_, err = n.propose(ctx, &proposal{writes: writes, stillWanted: func(write int) bool {
		local := n.acquireShard(key)
		current[write] = false
		if local != nil { // nil if the shard is no longer on this node
			defer local.indexMu.RUnlock()
			current[write] = local.index.IsCurrent(seqs[write])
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
