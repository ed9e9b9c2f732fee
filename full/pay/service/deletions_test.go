package service

import (
	"strings"
	"testing"

	"dongne/full/internal/testutil/testwait"
	"dongne/full/pay/node"
)

// TestDeletedUser deletes the user dan in the auth service. Pay must close dan's wallet and void
// the holds that would pay it. An operator can still pay out what is left.
func TestDeletedUser(t *testing.T) {
	for _, shards := range []string{"1", "4"} {
		p := startWithAuth(t, "SHARDS", shards, "CLIENT_ID", "pay", "CLIENT_SECRET", "secret")
		dan, bea, operator := p.as("dan"), p.as("bea"), p.as("operator", "pay:write")
		const wallet = "acct_dan:KRW"
		for _, user := range []string{"dan", "disabled", "unknown", "marker"} {
			operator.Post("/accounts", object{"user": user, "currency": "KRW"}).Want(201)
		}
		p.fund(dan, "fees", 0)
		p.fund(bea, "bea", 10_000)
		paid := bea.transfer(transferBody("bea", wallet, 7000)).ID
		incoming := bea.transfer(transferBody("bea", wallet, 2000, "escrow", true)).ID
		outgoing := dan.transfer(transferBody(wallet, "bea", 500, "escrow", true)).ID
		unclaimed := dan.transfer(claimableBody(wallet, "hana", 100)).ID
		isClosed := func(id string) bool { return get[accountJSON](operator, "/accounts/"+id).Closed }
		status := func(id string) string { return get[transferJSON](operator, "/transfers/"+id).Status }

		p.auth.SetStatus("disabled", "disabled")
		p.auth.SetStatus("dan", "deleted")
		testwait.Eventually(t, "the escrow is voided", func() bool { return status(incoming) == "voided" })
		if !isClosed(wallet) {
			t.Error("the deleted user's wallet is open, want it closed")
		}
		operator.wantPostedHeldAvailable(wallet, "6900 500 6400", "bea", "3000 0 3000")
		bea.Post("/transfers", transferBody("bea", wallet, 1)).WantProblem(409, "account-closed")
		bea.Post("/transfers", transferBody("bea", wallet, 1, "hold", true)).WantProblem(409, "account-closed")
		bea.Post("/transfers", transferBody(wallet, "bea", 1)).WantProblem(403, "forbidden")

		// The operator can settle dan's open transfers and pay out the balance, even after changing
		// another setting of the closed wallet.
		operator.Patch("/accounts/"+wallet, `{"limits":{"per_day":9000}}`).Want(200)
		operator.Post("/transfers/"+outgoing+"/capture", object{}).Want(201)
		operator.Post("/transfers/"+unclaimed+"/void", object{}).Want(201)
		operator.Post("/transfers/"+paid+"/refund", object{"amount": won(1000)}).Want(201)
		operator.transfer(transferBody(wallet, "vault", 5000))
		operator.wantPostedHeldAvailable(wallet, "500 0 500")

		p.stop()
		if out := commandOutput(t, node.Verify, p.env); !strings.HasSuffix(out, "valid\n") {
			t.Errorf("verify did not report a valid ledger: %s", out)
		}
		p.open()
		p.client.AwaitReady()
		operator.transfer(transferBody(wallet, "vault", 100))

		// A repeated deletion event must not close a reopened wallet, and events that occur while
		// pay is down must not be lost. The user "marker" is deleted after dan, so once marker's
		// wallet is closed, pay has handled both events.
		operator.Patch("/accounts/"+wallet, `{"closed":false}`).Want(200)
		later := bea.transfer(transferBody("bea", wallet, 1, "hold", true)).ID
		p.stop()
		p.auth.SetStatus("dan", "deleted")
		p.auth.SetStatus("marker", "deleted")
		p.open()
		p.client.AwaitReady()
		testwait.Eventually(t, "the last wallet is closed", func() bool {
			return isClosed("acct_marker:KRW")
		})
		for _, id := range []string{wallet, "fees", "acct_disabled:KRW", "acct_unknown:KRW"} {
			if isClosed(id) {
				t.Errorf("%s is closed, want it open", id)
			}
		}
		if got := status(later); got != "held" {
			t.Errorf("a hold for the reopened wallet is %s, want held", got)
		}
	}
}

func TestUserDeletedBeforeTheFirstStart(t *testing.T) {
	p := startWithAuth(t)
	operator := p.as("operator", "pay:write")
	operator.Post("/accounts", object{"user": "dan", "currency": "KRW"}).Want(201)
	p.auth.SetStatus("dan", "deleted")
	p.env["CLIENT_ID"] = "pay"
	p.env["CLIENT_SECRET"] = "secret"
	p.restart(p.now)
	p.client.AwaitReady()
	testwait.Eventually(t, "the wallet is closed", func() bool {
		return get[accountJSON](operator, "/accounts/acct_dan:KRW").Closed
	})
}
