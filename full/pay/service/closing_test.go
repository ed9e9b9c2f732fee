package service

import (
	"strings"
	"testing"

	"dongne/full/pay/ledger"
	"dongne/full/pay/node"
)

// TestCloseReceiverOfHold checks that an account cannot be closed while a hold or an escrow can
// still pay it, even if the hold is in another shard.
func TestCloseReceiverOfHold(t *testing.T) {
	if ledger.ShardOf("ana", 5) == ledger.ShardOf("bo", 5) {
		t.Fatal("the test needs accounts in different shards")
	}
	for _, shards := range []string{"1", "5"} {
		p := startWithAuth(t, "SHARDS", shards)
		ana, bo, eve := p.as("ana"), p.as("bo"), p.as("eve")
		p.fund(ana, "ana", 1000)
		p.fund(bo, "bo", 0)
		closed := object{"closed": true}
		for _, kind := range []string{"hold", "escrow"} {
			hold := ana.transfer(transferBody("ana", "bo", 100, kind, true))
			bo.Patch("/accounts/bo", closed).WantProblem(409, "account-not-empty")
			bo.Patch("/accounts/bo", object{"closed": true, "overdraft": true}).WantProblem(403, "forbidden")
			eve.Patch("/accounts/bo", closed).WantProblem(404, "account-unknown")
			bo.Post("/transfers/"+hold.ID+"/void", object{}).Want(201)
		}
		bo.Patch("/accounts/bo", closed).Want(200)
		ana.Post("/transfers", transferBody("ana", "bo", 100, "escrow", true)).WantProblem(409, "account-closed")
		ana.wantPostedHeldAvailable("ana", "1000 0 1000")
	}
}

// TestStatementCursorKeepsItsOrder checks that a cursor is valid only for the sort order that it
// was issued for. Older releases issued plain entry numbers, which are valid for both orders.
func TestStatementCursorKeepsItsOrder(t *testing.T) {
	_, ana := startFunded(t)
	for range 3 {
		ana.transfer(transferBody("ana", "bo", 1))
	}
	const path = "/accounts/ana/entries?limit=2"
	oldestFirstCursor := get[statementJSON](ana, path).Next
	newestFirstCursor := get[statementJSON](ana, path+"&order=newest").Next
	ana.Get(path+"&cursor="+newestFirstCursor).WantProblem(400, "cursor-invalid")
	ana.Get(path+"&order=newest&cursor="+oldestFirstCursor).WantProblem(400, "cursor-invalid")
	for query, want := range map[string]string{
		"&cursor=" + oldestFirstCursor:              `"items":[{"entry":3,`,
		"&order=newest&cursor=" + newestFirstCursor: `"items":[{"entry":2,`,
		"&cursor=2":              `"items":[{"entry":3,`, // from an older release
		"&order=newest&cursor=3": `"items":[{"entry":2,`,
	} {
		if got := ana.Get(path + query).Want(200).Body; !strings.Contains(got, want) {
			t.Errorf("GET %s = %s, want it to contain %s", path+query, got, want)
		}
	}
}

func TestOfflineCommandsUseStoredShards(t *testing.T) {
	p, _ := startFunded(t, "SHARDS", "4")
	p.stop()
	withoutShards := map[string]string{"DATA_DIR": p.env["DATA_DIR"]}
	if got := commandOutput(t, node.Verify, withoutShards); !strings.Contains(got, "shard 3: ") {
		t.Errorf("verify printed %q, want four shards", got)
	}
	got, want := commandOutput(t, node.Export, withoutShards), commandOutput(t, node.Export, p.env)
	if got != want {
		t.Errorf("export printed %q, want %q", got, want)
	}
}
