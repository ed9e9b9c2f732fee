package service

import (
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/pay/node"
)

func TestPlayMoneyIsOffByDefault(t *testing.T) {
	admin := startWithAuth(t).as("admin", "pay:write")
	if get[map[string]bool](admin, "/play-money")["enabled"] {
		t.Error("play money is enabled")
	}
	admin.Post("/play-money", object{"amount": won(1)}).WantProblem(403, "play-money-off")
}

func TestPlayMoney(t *testing.T) {
	for _, shards := range []string{"1", "4"} {
		p := startWithAuth(t, "DEMO", "true", "SHARDS", shards)
		ana, bo := p.as("ana"), p.as("bo")
		if !get[map[string]bool](ana, "/play-money")["enabled"] {
			t.Error("play money is not enabled")
		}
		add := func(amount int) *servetest.Reply {
			return ana.Post("/play-money", object{"amount": won(amount)}, "Idempotency-Key", "once")
		}
		add(0).WantProblem(400, "request-invalid")
		add(1_000_001).WantProblem(400, "request-invalid")
		first, retry := add(1_000_000).Want(201), add(1_000_000).Want(201)
		if retry.Body != first.Body || !isReplay(retry) {
			t.Errorf("the retry returned %v, want %v", retry, first)
		}
		add(5).WantProblem(422, "idempotency-key-reused")
		ana.wantPostedHeldAvailable("acct_ana:KRW", "1000000 0 1000000")

		bo.Post("/accounts", object{"user": "bo", "currency": "KRW"}).Want(201)
		bo.Post("/play-money", object{"amount": won(7)}).Want(201)
		p.as("audit", "pay:read").wantPostedHeldAvailable("play-money:KRW", "1000007 0 1000007")
		ana.Post("/transfers", transferBody("play-money:KRW", "acct_ana:KRW", 1)).WantProblem(403, "forbidden")

		bo.Post("/accounts", object{"id": "play-money:USD", "currency": "USD"}).Want(201)
		ana.Post("/play-money", object{"amount": object{"amount": 1, "currency": "USD"}}).
			WantProblem(409, "account-exists")

		p.stop()
		if out := commandOutput(t, node.Verify, p.env); !strings.HasSuffix(out, "valid\n") {
			t.Errorf("verify did not report a valid ledger: %s", out)
		}
	}
}
