//go:build system

package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/internal/feed"
	"dongne/internal/serve/servetest"
	"dongne/internal/testutil/testcheck"
	"dongne/internal/testutil/testwait"
)

// buy has junho pay 9,000 won for a new listing, and returns the listing's ID and the transfer's path.
func (town *town) buy() (id, transfer string) {
	id = town.offer("90000", "9000")
	reply := town.As("junho").Post("/listings/"+id+"/purchase", `{"price":9000}`).Want(200)
	return id, "/pay/transfers/" + servetest.Decode[Listing](reply).Purchase.Transfer
}

// losePayment starts junho's purchase of a new listing, whose request never reaches pay. It returns
// the listing's ID and the body of that request.
func (town *town) losePayment() (id, request string) {
	id = town.offer("90000", "9000")
	town.intercept.Store(new(func(w http.ResponseWriter, r *http.Request, service http.Handler) {
		if strings.HasPrefix(r.Header.Get("Idempotency-Key"), "market-"+id) {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		service.ServeHTTP(w, r)
	}))
	town.As("junho").Post("/listings/"+id+"/purchase", `{"price":9000}`).WantProblem(503, "pay-away")
	town.intercept.Store(nil)
	return id, fmt.Sprintf(`{"from":"acct_junho:KRW","to_user":"minji","escrow":true,"reference":%q,`+
		`"amount":{"amount":9000,"currency":"KRW"},"expires_at":%q}`,
		id, town.market.listing(id).Purchase.ExpiresAt.Format(time.RFC3339Nano))
}

// sweep looks for unpaid purchases as if some time had passed.
func (town *town) sweep(after time.Duration) {
	testcheck.NoError(town.t, town.market.releaseUnpaid(town.t.Context(), time.Now().Add(after)))
}

// awaitNotices waits for the notices in junho's room. It does not view the listing.
func (town *town) awaitNotices(id, want string) {
	town.t.Helper()
	var got []notice
	testwait.Eventually(town.t, "junho gets "+want, func() bool {
		reply := town.other("junho").Get("/chat/rooms/" + itemRoomID("junho", "minji", id) + "/messages")
		got = servetest.Decode[struct{ Items []notice }](reply).Items
		return len(got) >= len(strings.Fields(want))
	})
	if summarize(got) != want {
		town.t.Errorf("junho gets the notices %s, want %s", summarize(got), want)
	}
}

func TestPurchaseEndsInPay(t *testing.T) {
	town := newTown(t)
	minji := town.As("minji")

	id, transfer := town.buy()
	town.mustPost("admin", transfer+"/void", `{}`)
	town.awaitNotices(id, "paid(junho) on_sale(junho)")
	town.other("minji").Get("/pay/accounts").WantText(`"utc_offset":"+09:00"`)

	id, transfer = town.buy()
	town.mustPost("admin", transfer+"/capture", `{}`)
	town.awaitNotices(id, "paid(junho) sold(junho)")
	town.mustPost("admin", transfer+"/refund", `{"amount":{"amount":4000,"currency":"KRW"}}`)
	town.awaitNotices(id, "paid(junho) sold(junho) refunded(junho)")
	minji.Get("/listings/" + id).WantText(`"status":"captured","price":9000,"refunded":4000`)
	town.mustPost("admin", transfer+"/refund", `{}`)
	town.awaitNotices(id, "paid(junho) sold(junho) refunded(junho) refunded(junho)")
	minji.Put("/listings/"+id, bicycle).WantText(`"status":"on_sale"`)

	// The operator splits the money.
	id, transfer = town.buy()
	town.mustPost("admin", transfer+"/capture", `{"amount":{"amount":6000,"currency":"KRW"},"final":true}`)
	town.awaitNotices(id, "paid(junho) sold(junho) refunded(junho)")
	minji.Get("/listings/" + id).WantText(`"refunded":3000`)

	// The seller refunds the rest of a payment that an operator has partly captured.
	id, transfer = town.buy()
	town.mustPost("admin", transfer+"/capture", `{"amount":{"amount":6000,"currency":"KRW"}}`)
	minji.Delete("/listings/"+id+"/purchase").WantText(`"status":"sold"`, `"refunded":3000`)
	town.awaitNotices(id, "paid(junho) sold(junho) refunded(junho)")

	// The market is down, and then has a position that pay does not know.
	for _, lostPosition := range []bool{false, true} {
		id, transfer = town.buy()
		town.awaitNotices(id, "paid(junho)")
		if lostPosition {
			town.movePosition("unknown")
		}
		town.stop()
		town.mustPost("admin", transfer+"/void", `{}`)
		town.dead.Store(true)
		town.revive()
		town.awaitNotices(id, "paid(junho) on_sale(junho)")
	}
}

// movePosition overwrites the market's position in pay's feed.
func (town *town) movePosition(to string) {
	ctx, follower := town.t.Context(), town.market.newFollower("pay", "", nil)
	testwait.Eventually(town.t, "the position moves", func() bool {
		from, err := follower.Position(ctx)
		return err == nil && follower.Save(ctx, feed.Step{From: from, To: to}) == nil
	})
}

// The buyer has paid, the market was killed before it learned that, and the buyer never retries.
func TestUnfinished(t *testing.T) {
	town := newTown(t)
	id := town.offer("", "")
	town.killAt("POST /pay/transfers$", true)
	reply, _ := town.As("junho").Try("POST", "/listings/"+id+"/purchase", `{"price":90000}`)
	if reply.Status == 200 {
		t.Errorf("although it was killed: %v", reply)
	}
	town.revive()
	town.As("sora").Post("/listings/"+id+"/purchase", `{"price":90000}`).WantProblem(409, "not-on-sale")
	town.awaitNotices(id, "paid(junho)")
}

func TestLatePayment(t *testing.T) {
	town := newTown(t)
	town.mustPost("sora", "/pay/accounts", `{"user":"sora","currency":"KRW"}`)
	town.mustPost("admin", "/pay/transfers",
		`{"from":"cash","to_user":"sora","amount":{"amount":9000,"currency":"KRW"}}`)
	sora := town.As("sora")

	id, request := town.losePayment()
	town.sweep(paymentTimeout / 2)
	sora.Get("/listings/" + id).WantText(`"status":"reserved"`)
	town.sweep(2 * paymentTimeout)
	sora.Get("/listings/" + id).WantText(`"status":"on_sale"`)
	town.mustPost("junho", "/pay/transfers", request)
	town.awaitNotices(id, "paid(junho)")

	id, request = town.losePayment()
	town.sweep(2 * paymentTimeout)
	sora.Post("/listings/"+id+"/purchase", `{"price":9000}`).Want(200)
	town.mustPost("junho", "/pay/transfers", request)
	town.awaitNotices(id, "reserved-for-other late-payment(junho)")
	sora.Post("/listings/"+id+"/received", nil).WantText(`"status":"sold"`, `"buyer":"sora"`)
}

// While it is unknown whether a buyer has paid, they make their own payment with the listing's
// reference. It counts only if it is exactly what the market would have requested.
func TestOtherPayment(t *testing.T) {
	town := newTown(t)
	town.mustPost("sora", "/pay/accounts", `{"user":"sora","currency":"KRW"}`)
	id, request := town.losePayment()
	expiry := town.market.listing(id).Purchase.ExpiresAt
	for old, new := range map[string]string{
		"9000,": "1,", "minji": "sora", "escrow": "hold",
		expiry.Format(time.RFC3339Nano): expiry.Add(-time.Hour).Format(time.RFC3339Nano),
	} {
		town.mustPost("junho", "/pay/transfers", strings.Replace(request, old, new, 1))
	}
	// Once a later event has taken effect, the market has seen all of these.
	later, transfer := town.buy()
	town.mustPost("admin", transfer+"/void", `{}`)
	town.awaitNotices(later, "paid(junho) on_sale(junho)")
	town.As("minji").Get("/listings/" + id).WantText(`"status":"pending"`)

	town.sweep(2 * paymentTimeout)
	town.As("minji").Get("/listings/" + id).WantText(`"status":"on_sale"`)
}

// A client that was registered for the previous release cannot read pay's feed.
func TestWithoutPayScope(t *testing.T) {
	town := newTown(t)
	town.intercept.Store(new(func(w http.ResponseWriter, r *http.Request, service http.Handler) {
		if r.Header.Get("X-User") == "market" && strings.HasPrefix(r.URL.Path, "/pay/") {
			http.Error(w, `{"code":"scope-missing"}`, http.StatusForbidden)
			return
		}
		service.ServeHTTP(w, r)
	}))
	town.dead.Store(true)
	town.revive()

	id, transfer := town.buy()
	town.mustPost("admin", transfer+"/void", `{}`)
	town.As("sora").Get("/listings/" + id).WantText(`"status":"reserved"`)
	town.await(town.As("minji"), "/listings/"+id, `"status":"on_sale"`)
}

func TestBlockedInChat(t *testing.T) {
	town := newTown(t)
	path := "/listings/" + town.offer("drawn:bike/205", "/photos/photos/abc")
	room := servetest.Decode[room](town.As("junho").Post(path+"/room", nil).Want(200))
	town.other("minji").Get("/chat/rooms/"+room.ID).WantText("/photos/photos/abc/320", "/market/#l/")

	town.other("minji").Put("/chat/blocks/junho", nil)
	town.As("junho").Post(path+"/purchase", `{"price":90000}`).WantProblem(403, "blocked")
	town.other("minji").Delete("/chat/blocks/junho")
	town.As("junho").Post(path+"/purchase", `{"price":90000}`).Want(200)
}

// awaitAgreement waits until the listing, junho's room and the ledger all say who has junho's money.
func (town *town) awaitAgreement(id, want string) {
	town.t.Helper()
	junho := town.other("junho")
	testwait.Eventually(town.t, "the listing, the room and the ledger put the money at "+want, func() bool {
		reply := junho.Get("/chat/rooms/" + itemRoomID("junho", "minji", id) + "/messages")
		room := servetest.Decode[struct{ Items []notice }](reply).Items
		ledger := servetest.Decode[struct{ Items []*transfer }](junho.Get("/pay/transfers?reference=" + id)).Items
		got := whereIsMoney(town.market.listing(id), "junho", room, ledger)
		return slices.Equal(got, []string{want, want, want})
	})
}

// failRequests makes every request whose path starts with prefix fail, until intercept is reset.
func (town *town) failRequests(prefix string) {
	town.intercept.Store(new(func(w http.ResponseWriter, r *http.Request, service http.Handler) {
		if strings.HasPrefix(r.URL.Path, prefix) {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		service.ServeHTTP(w, r)
	}))
}

// The steps share one town, because starting it takes longer than they do.
func TestPurchaseEndsWell(t *testing.T) {
	town := newTown(t)
	town.listWhilePayIsDown() // first, while minji has no wallet
	town.refundDuringBlock()
	town.retryDuringBlock()
	town.confirmAfterRejection()
	town.expire()
}

func (town *town) listWhilePayIsDown() {
	town.failRequests("/pay/")
	id := town.offer("90000", "9000")
	town.intercept.Store(nil)
	town.await(town.other("minji"), "/pay/accounts", "acct_minji:KRW")
	town.As("junho").Post("/listings/"+id+"/purchase", `{"price":9000}`).Want(200)
	town.awaitAgreement(id, "escrow")
	town.other("minji").Get("/pay/transfers?reference=" + id).WantText(`"memo":"접이식 자전거"`)
}

func (town *town) refundDuringBlock() {
	id, transfer := town.buy()
	town.awaitAgreement(id, "escrow")
	town.other("junho").Put("/chat/blocks/minji", nil)
	town.As("junho").Post("/listings/"+id+"/purchase/cancel-request", nil).Want(200)
	town.mustPost("admin", transfer+"/void", `{}`)
	town.awaitAgreement(id, "buyer")
	town.awaitNotices(id, "paid(junho) cancel-requested(junho) on_sale(junho)")
	town.other("junho").Delete("/chat/blocks/minji")
}

func (town *town) retryDuringBlock() {
	id, _ := town.losePayment()
	retry := func(price string) *servetest.Reply {
		return town.As("junho").Post("/listings/"+id+"/purchase", `{"price":`+price+`}`, "If-Match", `"1"`)
	}
	town.other("minji").Put("/chat/blocks/junho", nil)
	retry("9000").WantProblem(403, "blocked")
	town.awaitAgreement(id, "buyer")
	town.other("minji").Delete("/chat/blocks/junho")
	retry("8000").WantProblem(409, "price-changed")
	retry("9000").Want(200)
	town.awaitAgreement(id, "escrow")
}

// Pay stores a rejection under its idempotency key. Here the first capture asks for too much.
func (town *town) confirmAfterRejection() {
	id, _ := town.buy()
	town.intercept.Store(new(func(w http.ResponseWriter, r *http.Request, service http.Handler) {
		if strings.HasSuffix(r.URL.Path, "/capture") {
			body := strings.NewReader(`{"amount":{"amount":9001,"currency":"KRW"}}`)
			altered := httptest.NewRequest(r.Method, r.URL.Path, body)
			altered.Header = r.Header
			r = altered
		}
		service.ServeHTTP(w, r)
	}))
	if reply := town.As("junho").Post("/listings/"+id+"/received", nil); reply.Status/100 != 4 {
		town.t.Errorf("a capture of too much returned %v, want a rejection", reply)
	}
	town.intercept.Store(nil)
	for range 2 {
		town.As("junho").Post("/listings/"+id+"/received", nil).WantText(`"status":"sold"`)
	}
	town.awaitAgreement(id, "seller")
}

// The test cannot wait for a week, so it voids a hold and has pay report it as expired.
func (town *town) expire() {
	id, transfer := town.buy()
	town.market.sendReminders(town.t.Context(), time.Now().Add(holdDuration-time.Hour))
	town.intercept.Store(new(func(w http.ResponseWriter, r *http.Request, service http.Handler) {
		if r.URL.Path != transfer {
			service.ServeHTTP(w, r)
			return
		}
		r.Header.Del("Accept-Encoding")
		response := httptest.NewRecorder()
		service.ServeHTTP(response, r)
		fmt.Fprint(w, strings.Replace(response.Body.String(), `"status":"voided"`, `"status":"expired"`, 1))
	}))
	town.mustPost("admin", transfer+"/void", `{}`)
	town.awaitNotices(id, "paid(junho) expires-soon(junho) expired(junho)")
	town.awaitAgreement(id, "buyer")
	town.As("sora").Post("/listings/"+id+"/purchase", `{"price":9000}`).WantProblem(409, "not-on-sale")
	town.As("minji").Get("/listings/" + id).WantText(`"expired":true`)
	town.As("minji").Delete("/listings/" + id + "/reservation").WantText(`"status":"on_sale"`)
}
