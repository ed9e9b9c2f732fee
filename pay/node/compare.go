package node

import (
	"context"
	"time"

	"dongne/internal/wait"
	"dongne/pay/ledger"
)

// compareShards reads the records of all shards, and reports the transfers of which only one half
// is left. That happens if a shard has lost the end of its log, and it creates or destroys money.
// The node keeps running, because this ledger may be the only one.
//
// It logs at most one error per shard, and reads one shard at a time, so that requests keep the
// other cores.
func (n *Node) compareShards(ctx context.Context) {
	start := time.Now()
	for _, sh := range n.shards {
		if err := n.findLostHalf(ctx, sh); err != nil {
			return // the node is stopping
		}
	}
	n.config.Logger.Info("shards compared",
		"agree", !n.shardsDisagree.Load(), "seconds", time.Since(start).Seconds())
}

// findLostHalf reports the newest transfer in sh that another shard has lost. It must read all
// records, because later writes hide where the other shard's log ended. It fails only if the node
// is stopping.
func (n *Node) findLostHalf(ctx context.Context, sh *shard) error {
	for record := sh.lastEvent.Load(); record > 0 && ctx.Err() == nil; record-- {
		var id ledger.ID
		var witnesses []int
		err := sh.read(func(s *ledger.State) { id, witnesses = s.Witnesses(record) })
		if err != nil {
			return err
		}
		for _, number := range witnesses {
			found, err := n.shards[number].hasTransfer(ctx, id)
			if err != nil {
				return err
			}
			if found {
				continue
			}
			n.shardsDisagree.Store(true)
			n.config.Logger.Error(`the shards disagree; see "Check pay's shards" in docs/operate-backups.md`,
				"shard", sh.number, "transfer", id.Transfer(), "missing_in_shard", number)
			return nil
		}
	}
	return ctx.Err()
}

// hasTransfer reports whether the shard has started a transfer, or has a part in it. Before it
// returns false, it catches up with the log, because another process may have just written the
// transfer. It waits for an unreachable store, and fails only if the node is stopping.
func (sh *shard) hasTransfer(ctx context.Context, id ledger.ID) (found bool, err error) {
	lookUp := func(s *ledger.State) { found = s.HasTransfer(id) }
	if err := sh.read(lookUp); err != nil || found {
		return found, err
	}
	for sh.catchUp(ctx) != nil {
		if err := wait.Sleep(ctx, recoveryInterval); err != nil {
			return false, err
		}
	}
	err = sh.read(lookUp)
	return found, err
}
