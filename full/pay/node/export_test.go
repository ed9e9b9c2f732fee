package node

import (
	"context"
	"testing"

	"dongne/full/internal/testutil/testcheck"
	"dongne/full/pay/ledger"
)

// StopLoops stops the node's background loops, so that the test controls when maintenance runs.
func (n *Node) StopLoops() {
	n.stop()
	n.loops.Wait()
}

// RunMaintenance stops the background loops and runs expiry and recovery once.
func (n *Node) RunMaintenance(t *testing.T) {
	t.Helper()
	n.StopLoops()
	n.expireOverdue(t.Context())
	n.recoverTransfers(t.Context())
}

// CloseLog closes the log of an account's shard, so that writes to that shard are not applied.
func (n *Node) CloseLog(account string) error { return n.accountShard(account).log.Close() }

// CompareShards repeats the check that follows a start.
func (n *Node) CompareShards(ctx context.Context) { n.compareShards(ctx) }

// RunFirstSteps runs up to three steps of a transfer between two shards, as a process that then
// crashes would: Move, Prepare and Decide.
func (n *Node) RunFirstSteps(t *testing.T, req ledger.Request, steps int) {
	t.Helper()
	home := n.homeShard(&req)
	_, err := n.reserveKey(t.Context(), home, &req)
	testcheck.NoError(t, err)
	result, err := home.proposeOne(t.Context(), req)
	if err != nil || !result.Settling {
		t.Fatalf("proposing the transfer = %+v, %v, want it to be settling", result, err)
	}
	if steps == 1 {
		return
	}
	var settlement ledger.Settlement
	home.read(func(s *ledger.State) { settlement, _ = s.Settlement(result.Record) })
	participant := n.shards[settlement.Shards[0]]
	prepared, err := participant.proposeOne(t.Context(), settlement.PrepareRequest(0, false))
	if err != nil || prepared.Rejection != 0 {
		t.Fatalf("proposing the prepare = %+v, %v, want success", prepared, err)
	}
	if steps == 2 {
		return
	}
	commit := &ledger.Decide{Transfer: settlement.Transfer, Commit: true}
	_, err = home.proposeOne(t.Context(), ledger.Request{Action: commit})
	testcheck.NoError(t, err)
}
