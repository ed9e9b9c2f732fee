package node_test

import (
	"testing"

	"dongne/full/internal/sharedlog"
	"dongne/full/pay/ledger"
)

// Although the Prepare is not applied, the money has left the payer, and the transfer can complete.
func TestFailedPrepareHasUnknownOutcome(t *testing.T) {
	const shards = 2
	c := openBank(t, config(t.TempDir(), shards))
	home := ledger.ShardOf("cash", shards)
	payee := "b"
	for ledger.ShardOf(payee, shards) == home {
		payee += "c"
	}
	c.openAccount(payee, ledger.Settings{})
	req := withKey(moveRequest("cash", payee, 5), "pay")
	for i := 0; ledger.KeyShard(&req, shards) != home; i++ {
		req = withKey(req, "pay", i)
	}
	c.StopLoops()
	must(t, c.CloseLog(payee))
	_, err := c.Do(t.Context(), req, 0)
	if err == nil || sharedlog.OutcomeOf(err) != sharedlog.Unknown {
		t.Errorf("Do = %v, want an unknown outcome", err)
	}
	c.stop()

	c.start()
	defer c.stop()
	c.do(req)
	if got := c.balances(payee)[payee]; got != "5" {
		t.Errorf("after a retry, the payee has %s, want 5", got)
	}
}
