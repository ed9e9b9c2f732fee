package main

import (
	"strings"
	"testing"
)

func TestClaim(t *testing.T) {
	services, minji, junho, sora := startWithStubs(t)
	id, path := create(minji, bicycle)
	sora.Post(path+"/room", nil).Want(200)
	junho.Post(path+"/purchase", `{"price":90000}`).Want(200)
	junho.Post(path+"/purchase/cancel-request", nil).Want(200)
	services.awaitNotices(t, "junho", id, "paid(junho) cancel-requested(junho)")
	minji.As("admin").Get(path + "/payments/tr_1").WantText("cancel_requested_at")
	minji.As("admin").Get(path + "/payments/tr_2").Want(404)
	junho.Post(path+"/payments/tr_1/claim", nil).Want(404)
	minji.Post(path+"/payments/tr_1/claim", nil).Want(200)
	services.awaitNotices(t, "junho", id, "paid(junho) cancel-requested(junho) claimed(junho)")
	services.awaitNotices(t, "sora", id, "reserved-for-other")
}

func TestHeldMoneyHonorsIfMatch(t *testing.T) {
	_, minji, junho, _ := startWithStubs(t)
	_, path := create(minji, bicycle)
	junho.Post(path+"/purchase", `{"price":90000}`).WantText(`"version":3`)
	minji.Delete(path+"/purchase", "If-Match", `"1"`).WantProblem(412, "listing-changed")
	junho.Post(path+"/received", nil, "If-Match", `"1"`).WantProblem(412, "listing-changed")
	for range 2 { // the retry succeeds too
		junho.Post(path+"/received", nil, "If-Match", `"3"`).Want(200)
	}
}

func TestEditHidesRemovedPhoto(t *testing.T) {
	services, minji, _, _ := startWithStubs(t)
	kept := "/photos/photos/" + strings.Repeat("a", 32)
	removed := "/photos/photos/" + strings.Repeat("b", 32)
	both := bicycleWith("drawn:bike/205", kept+`","`+removed)
	_, path := create(minji, both)
	minji.Put(path, bicycleWith("drawn:bike/205", kept+"/320")).Want(200)
	target := removed + "/uploaders/minji/hidden market"
	services.awaitRequests(t, "PUT "+target)
	minji.Put(path, both).Want(200)
	services.awaitRequests(t, "PUT "+target, "DELETE "+target)
}

func TestReservedBuyerGetsLowerPrice(t *testing.T) {
	_, minji, junho, _ := startWithStubs(t)
	_, path := create(minji, bicycle)
	minji.Put(path+"/reservation", `{"buyer":"junho","price":70000}`).Want(200)
	minji.Put(path, bicycleAt(80000, reserved)).WantText(`"price":70000`)
	minji.Put(path, bicycleAt(60000, reserved)).Want(200)
	junho.Post(path+"/purchase", `{"price":60000}`).Want(200)
}

func TestOwnListingsRejectSearch(t *testing.T) {
	_, minji, _, _ := startWithStubs(t)
	minji.Get("/listings?seller=minji&q=bike").Want(400)
}
