package service

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/serve/servetest"
	"dongne/full/pay/ledger"
)

// TestRejectionDetails checks that a problem's detail names the cause of the rejection. That must
// also hold for requests that name no account or amount, such as a full refund.
func TestRejectionDetails(t *testing.T) {
	_, ana := startFunded(t)
	ana.openAccount("shut", 0)
	ana.openAccount("dan", 0)
	paid := ana.transfer(transferBody("ana", "bo", 100)).ID
	ana.transfer(transferBody("bo", "ana", 60))
	toShut := ana.transfer(transferBody("ana", "shut", 10)).ID
	ana.transfer(transferBody("shut", "ana", 10))
	ana.Patch("/accounts/shut", `{"closed":true}`).Want(200)
	hold := ana.transfer(transferBody("ana", "dan", 10, "hold", true)).ID
	capture := servetest.Decode[transferJSON](ana.Post("/transfers/"+hold+"/capture", object{}).Want(201)).ID
	twoPayers := ana.transfer(legsBody("ana", -5, "bo", -5, "dan", 10)).ID
	for _, test := range []struct {
		path       string
		body       any
		status     int
		code       string
		wantDetail string
	}{
		{"/transfers/" + paid + "/refund", object{}, 409, "insufficient-funds",
			"an account of " + paid + " has insufficient"},
		{"/transfers/" + toShut + "/refund", object{}, 409, "account-closed",
			"an account of " + toShut + " is closed"},
		{"/transfers/" + capture + "/refund", object{}, 409, "not-pending", "parent"},
		{"/transfers/" + twoPayers + "/refund", object{"amount": won(5)}, 400, "legs-invalid",
			"only be refunded in full"},
		{"/webhooks", object{
			"url":   "http://127.0.0.1:1/",
			"types": []string{"dongne.pay.transfer.*", "transfer.posted"},
		}, 400, "request-invalid", `"types[1]": matches no event`},
		{"/accounts", object{"id": "민지", "currency": "KRW"}, 400, "request-invalid", `contains '민'`},
		{"/accounts", object{"id": strings.Repeat("가", 30), "currency": "KRW"}, 400, "request-invalid",
			`contains '가'`},
		{"/accounts", object{"id": strings.Repeat("a", 65), "currency": "KRW"}, 400, "request-invalid",
			"65 characters"},
		{"/transfers", legsBody("ana", 0, "bo", 1), 400, "legs-invalid", "less than 0"},
	} {
		reply := ana.Post(test.path, test.body).WantProblem(test.status, test.code)
		if !strings.Contains(problemOf(reply).Detail, test.wantDetail) {
			t.Errorf("POST %s %v: the detail is %q, want it to contain %q",
				test.path, test.body, problemOf(reply).Detail, test.wantDetail)
		}
	}
}

// TestRejectionDetailsAcrossShards checks that a rejection from another shard names the right
// account, and that no funds are held for a payee that does not exist.
func TestRejectionDetailsAcrossShards(t *testing.T) {
	p := start(t, "SHARDS", "2")
	ana := p.as("ana")
	ana.openAccount("ana", 1000)
	var remote []string // account IDs in the other shard
	for i := 0; len(remote) < 3; i++ {
		if id := fmt.Sprint("a", i); ledger.ShardOf(id, 2) != ledger.ShardOf("ana", 2) {
			remote = append(remote, id)
		}
	}
	ana.openAccount(remote[0], 0)
	ana.openAccount(remote[1], 0)
	unopened := remote[2]
	hold := ana.transfer(transferBody("ana", remote[0], 100, "hold", true)).ID
	legs := []object{
		{"account": remote[0], "amount": won(1)}, {"account": unopened, "amount": won(1)},
		{"account": remote[1], "amount": won(1)},
	}
	rejected := ana.Post("/transfers/"+hold+"/capture", object{"legs": legs}).WantProblem(404, "account-unknown")
	if !strings.Contains(rejected.Body, unopened) {
		t.Errorf("the problem does not name %s: %s", unopened, rejected.Body)
	}
	unknownPayee := transferBody("ana", unopened, 5, "hold", true)
	rejected = ana.Post("/transfers", unknownPayee).WantProblem(404, "account-unknown")
	if !strings.Contains(rejected.Body, unopened) {
		t.Errorf("the problem does not name %s: %s", unopened, rejected.Body)
	}
	results := ana.batch([]object{unknownPayee, transferBody("ana", remote[0], 5, "hold", true)})
	if got, want := batchSummary(results), "404 account-unknown, 201"; got != want {
		t.Errorf("batch = %s, want %s", got, want)
	}
	ana.wantPostedHeldAvailable("ana", "1000 105 895")
}

// TestMemoLimitCountsCharacters sends the longest memo and reference that the OpenAPI spec allows,
// using multibyte characters. It sends them in transfers within one shard and between shards.
func TestMemoLimitCountsCharacters(t *testing.T) {
	p := start(t, "SHARDS", "4")
	ana := p.as("ana")
	ana.openAccount("ana", 1000)
	memo, reference := strings.Repeat("가", 256), strings.Repeat("나", 64)
	for i := range 4 {
		to := fmt.Sprint("a", i)
		ana.openAccount(to, 0)
		created := ana.transfer(transferBody("ana", to, 1, "memo", memo, "reference", reference))
		if created.Memo != memo || created.Reference != reference {
			t.Errorf("the transfer is %+v, want the complete memo and reference", created)
		}
		lines := get[statementJSON](ana, "/accounts/"+to+"/entries").Items
		if len(lines) != 1 || lines[0].Memo != memo {
			t.Errorf("the statement of %s has %+v, want one entry with the complete memo", to, lines)
		}
	}
	if got := get[pageOf[transferJSON]](ana, "/transfers?reference="+reference).Items; len(got) != 4 {
		t.Errorf("searching by the reference found %d transfers, want 4", len(got))
	}
}

// TestQueryParameters checks that unknown parameters are rejected instead of ignored. It also
// checks two unusual times: the Unix epoch, and a time whose "+" is not escaped.
func TestQueryParameters(t *testing.T) {
	p := start(t)
	ana := p.as("ana")
	ana.openAccount("ana", 1000)
	ana.Get("/events?cursor=3").WantProblem(400, "query-invalid") // the parameter for /events is "after"
	ana.Get("/accounts?user=ana").WantProblem(400, "query-invalid")
	ana.Get("/accounts/ana/entries?since=2020-01-01T00:00:00Z").WantProblem(400, "query-invalid")
	if page := get[statementJSON](ana, "/accounts/ana/entries?to=1970-01-01T00:00:00Z"); len(page.Items) != 0 {
		t.Errorf("the entries before 1970 are %v, want none", page.Items)
	}
	// This time contains a "+". The test leaves it unescaped in the URL, as clients often do.
	tomorrow := time.Now().Add(24 * time.Hour).In(time.FixedZone("", 9*3600)).Format(time.RFC3339)
	if page := get[statementJSON](ana, "/accounts/ana/entries?to="+tomorrow); len(page.Items) != 1 {
		t.Errorf("the entries before %s are %v, want one", tomorrow, page.Items)
	}
}
