package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dongne/internal/serve/servetest"
	"dongne/pay/ledger"
)

// TestWords: a refusal names what is wrong, also where the request left out what it could.
func TestWords(t *testing.T) {
	_, ana := startFunded(t)
	ana.account("shut", 0)
	ana.account("dan", 0)
	paid := ana.transfer(move("ana", "bo", 100)).ID
	ana.transfer(move("bo", "ana", 60))
	toShut := ana.transfer(move("ana", "shut", 10)).ID
	ana.transfer(move("shut", "ana", 10))
	ana.Patch("/accounts/shut", `{"closed":true}`).Want(200)
	taken := ana.transfer(move("ana", "dan", 10, "hold", true)).ID
	capture := servetest.Decode[transferJSON](ana.Post("/transfers/"+taken+"/capture", object{}).Want(201)).ID
	several := ana.transfer(legs("ana", -5, "bo", -5, "dan", 10)).ID
	for _, test := range []struct {
		path   string
		body   any
		status int
		code   string
		words  string
	}{
		{"/transfers/" + paid + "/refund", object{}, 409, "insufficient-funds",
			"an account of " + paid + " has insufficient"},
		{"/transfers/" + toShut + "/refund", object{}, 409, "account-closed", "an account of " + toShut + " is closed"},
		{"/transfers/" + capture + "/refund", object{}, 409, "not-pending", "parent"},
		{"/transfers/" + several + "/refund", object{"amount": won(5)}, 400, "legs-invalid",
			"only be refunded in full"},
		{"/webhooks", object{"url": "http://127.0.0.1:1/", "types": []string{"dongne.pay.transfer.*", "transfer.posted"}}, 400, "request-invalid", `"types[1]": matches no event`},
		{"/accounts", object{"id": "민지", "currency": "KRW"}, 400, "request-invalid", `contains '민'`},
		{"/accounts", object{"id": strings.Repeat("가", 30), "currency": "KRW"}, 400, "request-invalid", `contains '가'`},
		{"/accounts", object{"id": strings.Repeat("a", 65), "currency": "KRW"}, 400, "request-invalid", "65 characters"},
		{"/transfers", legs("ana", 0, "bo", 1), 400, "legs-invalid", "less than 0"},
	} {
		a := ana.Post(test.path, test.body).WantProblem(test.status, test.code)
		if !strings.Contains(problemOf(a).Detail, test.words) {
			t.Errorf("POST %s %v: %q, want something about %q", test.path, test.body, problemOf(a).Detail, test.words)
		}
	}
}

// TestWordsAcrossShards: a refusal by another shard names the leg that it is about, and nothing is held for an account that is nowhere.
func TestWordsAcrossShards(t *testing.T) {
	p := start(t, "SHARDS", "2")
	ana := p.as("ana")
	ana.account("ana", 1000)
	var there []string // accounts of the other shard
	for i := 0; len(there) < 3; i++ {
		if id := fmt.Sprint("a", i); ledger.ShardOf(id, 2) != ledger.ShardOf("ana", 2) {
			there = append(there, id)
		}
	}
	ana.account(there[0], 0)
	ana.account(there[1], 0)
	nowhere := there[2]
	hold := ana.transfer(move("ana", there[0], 100, "hold", true)).ID
	legs := []object{{"account": there[0], "amount": won(1)}, {"account": nowhere, "amount": won(1)}, {"account": there[1], "amount": won(1)}}
	refused := ana.Post("/transfers/"+hold+"/capture", object{"legs": legs}).WantProblem(404, "account-unknown")
	if !strings.Contains(refused.Body, nowhere) {
		t.Errorf("the refusal is not about %s: %s", nowhere, refused.Body)
	}
	stray := move("ana", nowhere, 5, "hold", true)
	if a := ana.Post("/transfers", stray).WantProblem(404, "account-unknown"); !strings.Contains(a.Body, nowhere) {
		t.Errorf("the refusal is not about %s: %s", nowhere, a.Body)
	}
	results := ana.batch([]object{stray, move("ana", there[0], 5, "hold", true)})
	if got, want := codes(results), "404 account-unknown, 201"; got != want {
		t.Errorf("batch = %s, want %s", got, want)
	}
	ana.wantBalances("ana", "1000 105 895")
}

// TestLongTexts: a memo has as many characters as the contract says, in any script, also between shards.
func TestLongTexts(t *testing.T) {
	p := start(t, "SHARDS", "4")
	ana := p.as("ana")
	ana.account("ana", 1000)
	memo, reference := strings.Repeat("가", 256), strings.Repeat("나", 64)
	for i := range 4 {
		to := fmt.Sprint("a", i)
		ana.account(to, 0)
		made := ana.transfer(move("ana", to, 1, "memo", memo, "reference", reference))
		if made.Memo != memo || made.Reference != reference {
			t.Errorf("%+v", made)
		}
		lines := get[statementJSON](ana, "/accounts/"+to+"/entries").Items
		if len(lines) != 1 || lines[0].Memo != memo {
			t.Errorf("the statement of %s has %+v", to, lines)
		}
	}
	if got := get[pageOf[transferJSON]](ana, "/transfers?reference="+reference).Items; len(got) != 4 {
		t.Errorf("%d transfers are found, want 4", len(got))
	}
}

// TestQuestions: what a URL asks is answered or refused, never something else.
func TestQuestions(t *testing.T) {
	p := start(t)
	ana := p.as("ana")
	ana.account("ana", 1000)
	ana.Get("/events?cursor=3").WantProblem(400, "query-invalid") // it is after
	ana.Get("/accounts?user=ana").WantProblem(400, "query-invalid")
	ana.Get("/accounts/ana/entries?since=2020-01-01T00:00:00Z").WantProblem(400, "query-invalid")
	if page := get[statementJSON](ana, "/accounts/ana/entries?to=1970-01-01T00:00:00Z"); len(page.Items) != 0 {
		t.Errorf("entries before 1970: %v", page.Items)
	}
	tomorrow := time.Now().Add(24 * time.Hour).In(time.FixedZone("", 9*3600)).Format(time.RFC3339) // with a + that nobody escapes
	if page := get[statementJSON](ana, "/accounts/ana/entries?to="+tomorrow); len(page.Items) != 1 {
		t.Errorf("entries until %s: %v", tomorrow, page.Items)
	}
}
