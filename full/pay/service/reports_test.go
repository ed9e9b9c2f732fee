package service

import (
	"encoding/csv"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/testutil/testwait"
)

func TestReportsAgree(t *testing.T) {
	for _, shards := range []string{"1", "4"} {
		p := startWithAuth(t, "SHARDS", shards)
		minji, junho, eve := p.as("minji"), p.as("junho"), p.as("eve")
		auditor := p.as("audit", "pay:read")
		p.fund(minji, "minji", 100)
		p.fund(junho, "junho", 0) // in another shard than minji
		p.fund(eve, "eve", 0)
		hold := minji.transfer(transferBody("minji", "junho", 50, "hold", true, "reference", "order"))
		path := "/transfers/" + hold.ID
		junho.Post(path+"/capture", object{"reference": "shipment"}).Want(201)
		for _, reference := range []string{"return", "order"} {
			junho.Post(path+"/refund", object{"amount": won(1), "reference": reference}).Want(201)
		}

		for query, kind := range map[string]string{
			"reference=order": "hold", "reference=shipment": "capture", "reference=return": "refund",
			"reference=return&counterparty=minji&status=posted": "refund", "counterparty=junho": "hold",
		} {
			for _, user := range []userClient{minji, junho, auditor} {
				got := list[transferJSON](user, "/transfers?"+query)
				if len(got) != 1 || got[0].Kind != kind {
					t.Errorf("%s shards: %s as %s = %+v, want one %s", shards, query, user.user, got, kind)
				}
			}
			if got := list[transferJSON](eve, "/transfers?"+query); len(got) > 0 {
				t.Errorf("%s shards: %s as a stranger = %+v, want nothing", shards, query, got)
			}
		}

		for _, account := range []string{"minji", "junho"} {
			path := "/accounts/" + account + "/entries?format="
			rows, err := csv.NewReader(strings.NewReader(auditor.Get(path + "csv").Body)).ReadAll()
			must(t, err)
			for i, entry := range list[object](auditor, path+"json") {
				if want := rows[i+2][3]; entry["transfer_kind"] != want {
					t.Errorf("%s shards: entry = %v, want the transfer_kind %q", shards, entry, want)
				}
			}
		}
	}
}

func TestCaptureAndClaimAfterRelease(t *testing.T) {
	p, ana := startFunded(t)
	expiry := time.Now().Add(10 * time.Minute)
	hold := transferBody("ana", "bo", 10, "hold", true, "expires_at", expiry)
	create := func(body object) string { return "/transfers/" + ana.transfer(body).ID }
	untouched, partial, voided := create(hold), create(hold), create(hold)
	claimable := create(claimableBody("ana", "bo", 10, "expires_at", expiry))
	part := object{"amount": won(1)}
	ana.Post(partial+"/capture", part, "Idempotency-Key", "part").Want(201)
	ana.Post(voided+"/void", object{}).Want(201)

	p.restart(func() time.Time { return time.Now().Add(11 * time.Minute) })
	testwait.Eventually(t, "the money is released", func() bool {
		return get[accountJSON](ana, "/accounts/ana").Available.Amount == "999"
	})
	ana.Post(untouched+"/capture", object{}).WantProblem(409, "hold-expired")
	ana.Post(partial+"/capture", object{}).WantProblem(409, "hold-expired")
	ana.Post(claimable+"/claim", object{"account": "bo"}).WantProblem(409, "hold-expired")
	ana.Post(partial+"/capture", part, "Idempotency-Key", "part").Want(201)
	ana.Post(voided+"/capture", object{}).WantProblem(409, "not-pending")
	ana.Post(claimable+"/capture", object{}).WantProblem(409, "not-pending")
}
