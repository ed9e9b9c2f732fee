package main

import "testing"

func TestDisputeShowsBothSides(t *testing.T) {
	s, fake, _ := startWithCase(t)
	const purchase = "/market/listings/l1/payments/tr_1"
	const handover = `{"kind":"handover","values":{"payment":"tr_1","text":"At the door."}}`
	setMarketStatus := func(status int) {
		fake.mu.Lock()
		defer fake.mu.Unlock()
		fake.resources["/pay/transfers/tr_1"] = `{"id":"tr_1","reference":"l1"}`
		fake.writeStatus = status
	}
	setMarketStatus(503)
	s.As("junho").Post("/cases", handover).Want(503)
	s.As("admin").Get("/cases/2").Want(404)

	setMarketStatus(0)
	s.As("junho").Post("/cases", handover).Want(200)
	if n := fake.count("POST " + purchase + "/claim "); n != 1 {
		t.Errorf("the claim was announced %d times, want 1", n)
	}
	s.As("admin").Get("/cases/2").WantText("GET " + purchase)

	setMarketStatus(404) // the reporter is not the seller
	const refund = `{"kind":"payment","values":{"payment":"tr_1","reason":"not_sent"}}`
	s.As("minji").Post("/cases", refund).Want(200)
	for _, id := range []string{"1", "2", "3"} {
		s.As("admin").Get("/cases/" + id).WantText("GET /desk/cases?about=tr_1")
	}
}
