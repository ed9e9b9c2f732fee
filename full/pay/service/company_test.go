package service

import (
	"slices"
	"testing"

	"dongne/full/internal/serve/servetest"
)

// A companyTest has the company account "cash". The user kim opened it, and has since lost
// pay:write. The accounts "kim" and "ana" are ordinary accounts of those users.
type companyTest struct {
	*serviceWithAuth
	clerk, former userClient // kim with and without pay:write
	ana, bank     userClient
}

// forEachCompanyAccount runs a test for both kinds of company account and several shard counts.
func forEachCompanyAccount(t *testing.T, test func(*testing.T, companyTest)) {
	for _, shards := range []string{"1", "2", "5"} {
		for _, kind := range []string{"asset", "liability"} {
			t.Run(kind+"/"+shards, func(t *testing.T) {
				p := startWithAuth(t, "SHARDS", shards)
				c := companyTest{
					serviceWithAuth: p,
					clerk:           p.as("kim", "pay:write"),
					former:          p.as("kim"),
					ana:             p.as("ana"),
					bank:            p.as("bank", "pay:write"),
				}
				c.clerk.Post("/accounts", object{
					"id": "cash", "currency": "KRW", "kind": kind, "overdraft": kind != "asset",
				}).Want(201)
				p.fund(c.former, "kim", 100)
				p.fund(c.ana, "ana", 0)
				c.bank.transfer(transferBody("cash", "ana", 1000))
				test(t, c)
			})
		}
	}
}

func TestCompanyAccountWritesNeedScope(t *testing.T) {
	forEachCompanyAccount(t, func(t *testing.T, c companyTest) {
		create := func(body object) string { return "/transfers/" + c.clerk.transfer(body).ID }
		payout := create(transferBody("kim", "cash", 5, "hold", true))
		paidOut := create(transferBody("kim", "cash", 5, "hold", true))
		c.bank.Post(paidOut+"/capture", object{}).Want(201)
		for i, test := range []struct {
			path string
			body object
		}{
			{"/transfers", transferBody("cash", "kim", 5)},
			{"/transfers", transferBody("cash", "kim", 5, "hold", true)},
			{"/transfers", claimableBody("cash", "kim", 5)},
			{"/transfers", legsBody("kim", -1, "cash", -4, "ana", 5)},
			{payout + "/capture", object{"amount": won(1)}},
			{payout + "/void", object{}},
			{paidOut + "/refund", object{}},
			{create(transferBody("kim", "cash", 5)) + "/refund", object{}},
			{create(transferBody("kim", "cash", 5)) + "/refund", legsBody("cash", 5)},
			{create(transferBody("cash", "ana", 5, "escrow", true)) + "/capture", object{}},
			{create(transferBody("cash", "kim", 5, "hold", true)) + "/capture", object{}},
			{create(claimableBody("cash", "ana", 5)) + "/void", object{}},
		} {
			if reply := c.former.Post(test.path, test.body); reply.Code() != "forbidden" {
				t.Errorf("case %d: POST %s %v = %v, want forbidden", i, test.path, test.body, reply)
				continue
			}
			c.clerk.Post(test.path, test.body).Want(201)
		}
		items := []object{transferBody("kim", "ana", 1), transferBody("cash", "kim", 1)}
		if got, want := batchSummary(c.former.batch(items)), "201, 403 forbidden"; got != want {
			t.Errorf("batch = %s, want %s", got, want)
		}
		c.former.Patch("/accounts/cash", `{"closed":true}`).WantProblem(404, "account-unknown")
		c.former.Post("/transfers", transferBody("cash", "kim", 1), "If-Match", `"v1"`).
			WantProblem(403, "forbidden")
	})
}

func TestCompanyAccountReadsNeedScope(t *testing.T) {
	forEachCompanyAccount(t, func(t *testing.T, c companyTest) {
		before := get[struct{ Items []eventJSON }](c.former, "/events").Items
		payout := c.ana.transfer(transferBody("ana", "cash", 5, "hold", true)).ID
		c.bank.Post("/transfers/"+payout+"/capture", object{}).Want(201)
		c.bank.Patch("/accounts/cash", `{"utc_offset":"+01:00"}`).Want(200)
		after := get[struct{ Items []eventJSON }](c.former, "/events").Items
		if len(after) != len(before) {
			t.Errorf("kim sees %d events, want %d as before", len(after), len(before))
		}
		for _, path := range []string{"/accounts/cash", "/accounts/cash/entries",
			"/accounts/cash/entries?format=csv", "/transfers?account=cash", "/transfers/" + payout} {
			c.former.Get(path).Want(404)
			c.as("kim", "pay:read").Get(path).Want(200)
		}
		type item struct{ ID string }
		if got := list[item](c.former, "/accounts?limit=1"); !slices.Equal(got, []item{{"kim"}}) {
			t.Errorf("kim lists the accounts %v, want only kim", got)
		}
		if got := list[item](c.former, "/transfers?limit=1"); len(got) != 1 {
			t.Errorf("kim lists the transfers %v, want only their own deposit", got)
		}
		if got := list[item](c.bank, "/accounts?owner=kim"); len(got) != 2 {
			t.Errorf("an operator lists kim's accounts as %v, want cash and kim", got)
		}
	})
}

// TestReplayAfterLosingScope checks that a retry reveals nothing new. The response to a PATCH
// request has the account's current balance, even in a replay.
func TestReplayAfterLosingScope(t *testing.T) {
	forEachCompanyAccount(t, func(t *testing.T, c companyTest) {
		const key, change = "Idempotency-Key", `{"utc_offset":"+01:00"}`
		for id, want := range map[string]int{"cash": 404, "ana": 404, "kim": 200} {
			c.clerk.Patch("/accounts/"+id, change, key, id).Want(200)
			c.former.Patch("/accounts/"+id, change, key, id).Want(want)
			c.clerk.Patch("/accounts/"+id, change, key, id).Want(200)
		}
		deposit := transferBody("cash", "ana", 5)
		first := c.clerk.transfer(deposit, key, "deposit")
		if retry := c.former.transfer(deposit, key, "deposit"); retry.ID != first.ID {
			t.Errorf("the retry returned %s, want %s", retry.ID, first.ID)
		}
	})
}

func TestCustomersOfCompanyAccountNeedNoScope(t *testing.T) {
	forEachCompanyAccount(t, func(t *testing.T, c companyTest) {
		create := func(body object) string { return "/transfers/" + c.bank.transfer(body).ID }
		for _, customer := range []userClient{c.ana, c.former} {
			id := customer.user
			customer.transfer(transferBody(id, "cash", 5))
			escrow := customer.transfer(transferBody(id, "cash", 5, "escrow", true))
			for _, path := range []string{
				"/transfers/" + escrow.ID + "/capture",
				create(transferBody("cash", id, 5, "hold", true)) + "/capture",
				create(transferBody("cash", id, 5, "hold", true)) + "/void",
				create(transferBody("cash", id, 5)) + "/refund",
			} {
				customer.Post(path, object{}).Want(201)
			}
			claimable := create(claimableBody("cash", id, 5))
			customer.Post(claimable+"/claim", object{"account": id}).Want(201)

			// A wallet with overdraft still belongs to its user.
			opened := c.bank.Post("/accounts", object{"user": id, "currency": "KRW", "overdraft": true})
			wallet := servetest.Decode[struct{ ID string }](opened.Want(201)).ID
			customer.transfer(transferBody(wallet, id, 5))
			customer.wantPostedHeldAvailable(wallet, "-5 0 -5")
		}
	})
}
