package elastic

import (
	"context"
	"errors"
	"fmt"

	"dongne/full/search/node"
	"dongne/full/search/shard"
)

// tableVersion is the version of the only shard table that this engine reports. The table assigns
// no regions to shards, because the cluster distributes listings by ID.
const tableVersion = 1

var errNoPlans = fmt.Errorf("%w: with ENGINE, the cluster distributes listings by ID, "+
	"so there are no shard plans", errors.ErrUnsupported)

// Shards returns the sizes of the index's shards.
func (e *Engine) Shards(ctx context.Context) (node.Shards, error) {
	stats, err := e.readStats(ctx, e.index)
	if err != nil {
		return node.Shards{}, err
	}
	shards := make([]node.Shard, len(e.snapshot.Load().checkpoints))
	total := int64(0)
	for i := range shards {
		primary := stats.shards[i]
		shards[i] = node.Shard{State: "elsewhere", Documents: primary.Docs.Count, Bytes: primary.Store.Bytes}
		total += primary.Docs.Count
	}
	for i := range shards {
		shards[i].Load = float64(shards[i].Documents) * float64(len(shards)) / float64(max(total, 1))
	}
	nodes := []string{e.base.Host}
	state := node.TableState{Version: tableVersion, State: "active", Shards: len(shards), Ready: nodes}
	return node.Shards{
		Table:  shard.NewTable(tableVersion, &shard.Plan{K: len(shards)}, nodes, 1, nil),
		Shards: shards,
		Tables: []node.TableState{state},
	}, nil
}

// Plan returns errors.ErrUnsupported.
func (e *Engine) Plan(context.Context, int, shard.Weights) (*shard.Plan, error) {
	return nil, errNoPlans
}

// Plans returns nil.
func (e *Engine) Plans() []*shard.Plan { return nil }

// Activate returns errors.ErrUnsupported.
func (e *Engine) Activate(context.Context, string) error { return errNoPlans }

// Rollback returns errors.ErrUnsupported.
func (e *Engine) Rollback(context.Context) error { return errNoPlans }
