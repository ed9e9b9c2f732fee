package node

import (
	"context"

	"dongne/full/internal/wait"
	"dongne/full/pay/ledger"
)

// compareShards looks for transfers of which only one half is left, because a shard has lost the
// end of its log. The node keeps running if there is one, because this ledger may be the only one.
func (n *Node) compareShards(ctx context.Context) {
	for _, sh := range n.shards { // one at a time, so that requests keep the other cores
		if err := n.findLostHalf(ctx, sh); err != nil {
			return // the node is stopping
		}
	}
	n.config.Logger.Info("shards compared", "agree", !n.shardsDisagree.Load())
}

// findLostHalf reports the newest transfer in sh that another shard has lost. It must read all
// records, because later writes hide where that log ended. It fails only if the node is stopping.
func (n *Node) findLostHalf(ctx context.Context, sh *shard) error {
	const message = `the shards disagree; see "Check pay's shards" in docs/operate-backups.md`
	for record := sh.lastEvent.Load(); record > 0 && ctx.Err() == nil; record-- {
		var id ledger.ID
		var witnesses []int
		err := sh.read(func(s *ledger.State) { id, witnesses = s.Witnesses(record) })
		if err != nil {
			return err
		}
		for _, other := range witnesses {
			found, err := n.shards[other].hasTransfer(ctx, id)
			if err != nil {
				return err
			}
			if !found {
				n.shardsDisagree.Store(true)
				n.config.Logger.Error(message, "shard", sh.number, "transfer", id.Transfer(), "lost_in", other)
				return nil
			}
		}
	}
	return ctx.Err()
}

// hasTransfer looks up a transfer. After a miss, it catches up with the log and looks again, because
// another process may have just written it. It waits for a store that is down, until ctx is done.
func (sh *shard) hasTransfer(ctx context.Context, id ledger.ID) (found bool, err error) {
	lookUp := func(s *ledger.State) { found = s.HasTransfer(id) }
	err = sh.read(lookUp)
	for err == nil && !found {
		if err := sh.readFresh(ctx, lookUp); err == nil {
			break
		}
		err = wait.Sleep(ctx, recoveryInterval)
	}
	return found, err
}
