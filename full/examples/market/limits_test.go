package main

import (
	"testing"

	"dongne/full/internal/serve/servetest"
)

func TestDailyLimits(t *testing.T) {
	p := start(t, t.TempDir(), newStubs(t).URL, map[string]string{"LISTINGS_PER_DAY": "3"})
	minji := p.As("minji")
	id, path := create(minji.With("Idempotency-Key", "first"), bicycle)
	_, second := create(minji, bicycle)
	minji.Put(path, bicycleWith("90000", "80000")).Want(200)
	minji.Put(path, bicycle).WantProblem(429, "rate-limited")
	minji.Delete(second).Want(200)
	minji.Post("/listings", bicycle).WantProblem(429, "rate-limited")
	minji.Post("/listings", bicycle, "Idempotency-Key", "first").Want(200).WantText(id)

	junho := p.As("junho")
	create(junho, bicycle)
	for range 3*writesPerListing - 1 {
		junho.Delete(path).Want(403)
	}
	junho.Delete(path).WantProblem(429, "rate-limited")
	junho.Get(path).Want(200)
}

func TestPayRateLimit(t *testing.T) {
	s := startSwapTest(t, t.TempDir())
	minji, junho := s.As("minji"), s.As("junho")
	failWith := func(status int) { s.services.locked(func() { s.failWith = status }) }
	wantLimited := func(reply *servetest.Reply) {
		t.Helper()
		reply.WantProblem(429, "rate-limited").WantText(`"retryable":true`)
		if got := reply.Header.Get("Retry-After"); got != "90" {
			t.Errorf("Retry-After is %q, want 90", got)
		}
	}
	id, path := create(minji, bicycle)
	failWith(429)
	wantLimited(s.buy("junho", id))
	minji.Get(path).WantText(`"status":"on_sale"`)

	minji.Put(path+"/reservation", `{"buyer":"junho","price":6000}`).Want(200)
	wantLimited(s.buy("junho", id))
	minji.Get(path).WantText(`"reservation":{"buyer":"junho","price":6000}}`)

	failWith(503) // this attempt may have held the money
	s.buy("junho", id).WantProblem(503, "pay-away")
	failWith(429)
	wantLimited(s.buy("junho", id))
	junho.Get(path).WantText(`"status":"pending"`)
	failWith(0)
	s.buy("junho", id).WantText(`"status":"held"`)

	failWith(429)
	wantLimited(junho.Post(path+"/received", nil))
	wantLimited(minji.Delete(path + "/purchase"))

	// A concurrent request for the rejected purchase was admitted.
	id, path = create(minji, bicycle)
	wantLimited(s.buy("junho", id))
	s.swap(append(s.ledger, holdFor("tr_other", id, s.market.listing(id).TimedOut[0])))
	junho.Get(path).WantText(`"status":"held"`)
}
