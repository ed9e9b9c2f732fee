package service

import (
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
)

// TestPayUserByName pays a user's wallet by naming the user. Only that user or an operator can open
// the wallet.
func TestPayUserByName(t *testing.T) {
	for _, shards := range []string{"1", "4"} {
		p := startWithAuth(t, "SHARDS", shards)
		minji, junho, eve, bank := p.as("minji"), p.as("junho"), p.as("eve"), p.as("bank", "pay:write")
		p.fund(junho, "junho", 1000)
		payment := object{"from": "junho", "to_user": "minji", "amount": won(100)}
		for _, reply := range []*servetest.Reply{junho.Get("/users/minji"), junho.Post("/transfers", payment)} {
			reply.WantProblem(404, "account-unknown")
			if !strings.Contains(problemOf(reply).Detail, "recipient") {
				t.Errorf("%v: want a detail that suggests the recipient field", reply)
			}
		}
		minjiAccount := object{"user": "minji", "currency": "KRW"}
		eve.Post("/accounts", minjiAccount).WantProblem(403, "forbidden")
		eve.Post("/accounts", object{"id": "acct_minji:KRW", "currency": "KRW"}).WantProblem(400, "request-invalid")
		opened := servetest.Decode[accountJSON](minji.Post("/accounts", minjiAccount).Want(201))
		if opened.Owner != "minji" || opened.ID != "acct_minji:KRW" {
			t.Errorf("the new account is %+v, want acct_minji:KRW, owned by minji", opened)
		}
		bank.Post("/accounts", minjiAccount).WantProblem(409, "account-exists")
		bank.Post("/accounts", object{"user": "minji", "currency": "USD"}).Want(201)
		longest := strings.Repeat("n", 64)
		bank.Post("/accounts", object{"user": longest, "currency": "KRW"}).Want(201)
		for path, want := range map[string]string{
			"minji": `{"user":"minji","name":"minji","accounts":[{"id":"acct_minji:KRW","currency":"KRW"},{"id":"acct_minji:USD","currency":"USD"}]}`,
			longest: `{"user":"` + longest + `","name":"` + longest + `","accounts":[{"id":"acct_` +
				longest + `:KRW","currency":"KRW"}]}`,
		} {
			got := strings.TrimSpace(eve.Get("/users/" + path).Want(200).Body)
			if shards == "1" && got != want { // with several shards, the order can differ
				t.Errorf("GET /users/{user} = %s\nwant %s", got, want)
			}
		}
		if paid := junho.transfer(payment); paid.Legs[1].Account != "acct_minji:KRW" {
			t.Errorf("the transfer is %+v, want it paid to acct_minji:KRW", paid)
		}
		hold := junho.transfer(object{"from": "junho", "to_user": "minji", "amount": won(50), "escrow": true}).ID
		junho.Post("/transfers/"+hold+"/capture", object{}).Want(201)
		junho.transfer(object{"from": "junho", "to_user": longest, "amount": won(1)})
		minji.wantPostedHeldAvailable("acct_minji:KRW", "150 0 150")
		minji.transfer(transferBody("acct_minji:KRW", "junho", 150))
		minji.Patch("/accounts/acct_minji:KRW", `{"closed":true}`).Want(200)
		if got := eve.Get("/users/minji").Want(200); strings.Contains(got.Body, "KRW") {
			t.Errorf("GET /users/minji lists the closed account: %s", got.Body)
		}
		junho.Post("/transfers", object{"from": "junho", "to_user": "minji", "to": "eve", "amount": won(1)}).
			WantProblem(400, "request-invalid")
		junho.Post("/transfers", object{"from": "junho", "to_user": "민지", "amount": won(1)}).
			WantProblem(400, "request-invalid")
	}
}
