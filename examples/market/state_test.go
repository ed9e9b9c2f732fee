package main

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/internal/feed"
	"dongne/internal/people"

	"github.com/google/go-cmp/cmp"
)

var startTime = time.Unix(1_800_000_000, 0)

// These changes apply to minji's chair, which costs 9,000 won. The tests apply every change at
// startTime, so Began: startTime refers to the purchase that buy starts.
var (
	buy             = change{Do: opBuy, By: "junho", Price: 9000}
	hold            = change{Do: opHold, Began: startTime, Transfer: "tr_1"}
	capture         = change{Do: opCapture, Began: startTime, Transfer: "tr_1"}
	void            = change{Do: opRelease, Began: startTime, Transfer: "tr_1"}
	expire          = change{Do: opRelease, Began: startTime, Transfer: "tr_1", Expired: true}
	remind          = change{Do: opRemind, Transfer: "tr_1"}
	paymentFails    = change{Do: opRelease, Began: startTime}
	timeOut         = change{Do: opRelease, Began: startTime, TimedOut: true}
	reserveForJunho = change{Do: opReserve, By: "minji", Buyer: "junho", Price: 9000}
	sellerDeletes   = change{Do: opDelete, By: "minji"}
	operatorDeletes = change{Do: opDelete, By: "admin", Operator: true}
)

func edit(status string, price int64) change {
	offer := &Offer{Status: status, Price: price}
	return change{Do: opEdit, By: "minji", Offer: offer, Region: &region{}}
}

func refund(total int64) change {
	return change{Do: opCapture, Began: startTime, Transfer: "tr_1", Refunded: total}
}

func setUser(user, status string) change { return change{Do: opSetUser, By: user, Status: status} }

// A history is a series of changes, and its expected outcome.
type history struct {
	name                string
	changes             []change
	wantJunho, wantSora string // the notices in each buyer's room, as in "paid(junho) on_sale"
	wantStatus          string // the listing's status, then its purchase's status, if any
}

// check creates a listing for a chair that junho and sora have asked about, applies the history's
// changes in the given journal format, and compares the outcome.
func (h history) check(t *testing.T, format int) {
	s := newState()
	create := edit(onSale, 9000)
	create.Do = opCreate
	setup := []change{create, {Do: opAddRoom, By: "sora", Room: "s"}, {Do: opAddRoom, By: "junho", Room: "j"}}
	for _, c := range slices.Concat(setup, h.changes) {
		c.ID, c.Format = "chair", format
		s.apply(startTime, c)
	}
	rooms := map[string][]notice{}
	for _, m := range s.outbox["chat"] {
		path := strings.TrimSuffix(m.path, "?essential=true")
		rooms[path] = append(rooms[path], m.body.(notice))
	}
	l := s.listings["chair"]
	got := []string{
		summarize(rooms["/chat/rooms/j/messages"]),
		summarize(rooms["/chat/rooms/s/messages"]),
		strings.TrimSpace(l.Status + " " + l.Purchase.Status),
	}
	if diff := cmp.Diff([]string{h.wantJunho, h.wantSora, h.wantStatus}, got); diff != "" {
		t.Errorf("%s, in format %d: junho's notices, sora's notices and the status (-want +got):\n%s", h.name, format, diff)
	}
}

// commonHistories have the same outcome in the current format and in the format of release 69627d4.
var commonHistories = []history{
	{"handed over", []change{buy, hold, capture},
		"paid(junho) sold(junho)", "reserved-for-other sold-to-other", "sold captured"},
	{"voided", []change{buy, hold, void},
		"paid(junho) on_sale(junho)", "reserved-for-other on_sale", "on_sale"},
	{"reported twice and out of order", []change{buy, capture, hold, capture, void},
		"sold(junho)", "sold-to-other", "sold captured"},
	{"a hold reported after its void", []change{buy, void, hold}, "", "", "on_sale"},
	{"payment failed", []change{buy, paymentFails}, "", "", "on_sale"},
	{"a stale timeout", []change{buy, hold, timeOut},
		"paid(junho)", "reserved-for-other", "reserved held"},
	{"no payment", []change{edit(onSale, 1), edit(reserved, 1), edit(sold, 1), edit(hidden, 1)},
		"price-changed reserved sold", "price-changed reserved sold", "hidden"},
}

func TestNoticesAndStatusAfterChanges(t *testing.T) {
	for _, h := range slices.Concat(commonHistories, []history{
		{"a new price and status", []change{edit(sold, 1)},
			"price-changed sold", "price-changed sold", "sold"},
		{"deleted", []change{sellerDeletes}, "removed", "removed", "deleted"},
		{"deleted after the sale", []change{buy, capture, sellerDeletes},
			"sold(junho)", "sold-to-other", "deleted captured"},
		{"removed while paying", []change{buy, operatorDeletes, hold},
			"removed paid(junho)", "removed", "deleted held"},
		{"refunded in parts", []change{buy, capture, refund(4000), capture, refund(9000), refund(4000)},
			"sold(junho) refunded(junho) refunded(junho)", "sold-to-other", "sold refunded"},
		{"offered again after a refund", []change{buy, capture, refund(9000), edit(onSale, 9000)},
			"sold(junho) refunded(junho) on_sale", "sold-to-other on_sale", "on_sale"},
		{"a failed payment keeps the reservation", []change{reserveForJunho, buy, paymentFails},
			"reserved-for-you(junho)", "reserved-for-other", "reserved"},
		{"a refund ends the reservation", []change{reserveForJunho, buy, hold, void},
			"reserved-for-you(junho) paid(junho) on_sale(junho)", "reserved-for-other on_sale", "on_sale"},
		{"reminded by two processes", []change{buy, remind, hold, remind, remind, capture, remind},
			"paid(junho) expires-soon(junho) sold(junho)", "reserved-for-other sold-to-other", "sold captured"},
		{"expired, and the buyer leaves", []change{buy, hold, expire, setUser("junho", people.Deleted)},
			"paid(junho) expired(junho) buyer-gone(junho)", "reserved-for-other", "reserved"},
		{"expired, and paid again", []change{buy, hold, expire, buy, capture},
			"paid(junho) expired(junho) sold(junho)", "reserved-for-other sold-to-other", "sold captured"},
		{"expired, and offered again", []change{buy, hold, expire, edit(onSale, 9000)},
			"paid(junho) expired(junho) on_sale", "reserved-for-other on_sale", "on_sale"},
		{"a late hold", []change{buy, timeOut, hold},
			"paid(junho)", "reserved-for-other", "reserved held"},
		{"a late hold at an old price", []change{buy, timeOut, edit(onSale, 1), hold, hold},
			"price-changed late-payment(junho)", "price-changed", "on_sale"},
		{"a late hold that was voided", []change{buy, timeOut, void, hold}, "", "", "on_sale"},
		{"the buyer leaves after paying", []change{buy, hold, setUser("junho", people.Deleted)},
			"paid(junho) buyer-gone(junho)", "reserved-for-other", "reserved held"},
		{"the seller leaves, and pay voids", []change{buy, hold, setUser("minji", people.Deleted), void},
			"paid(junho) seller-gone refunded(junho)", "reserved-for-other seller-gone", "deleted refunded"},
	}) {
		h.check(t, expiryFormat)
	}
}

func TestNoticeText(t *testing.T) {
	got := reservedForYou.fill(&Listing{ID: "chair"}, "junho", 1_234_000)
	text := translation{"Reserved for this buyer at ₩1,234,000", "이 구매자에게 1,234,000원에 예약됨"}
	data := noticeData{Buyer: "junho", Listing: "chair", Price: 1_234_000, Text: text}
	want := notice{Type: "reserved-for-you", Text: text.Korean + " · " + text.English, Data: data}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the notice differs (-want +got):\n%s", diff)
	}
}

// A slow process reports an event after another process has applied that event and the next one.
func TestEventAppliesOnce(t *testing.T) {
	s := newState()
	apply := func(status, from, to string) error {
		c := setUser("minji", status)
		c.Feed, c.Step = "auth", feed.Step{From: from, To: to}
		return s.apply(startTime, c).err
	}
	if err := errors.Join(apply(people.Disabled, "", "1"), apply(people.Active, "1", "2")); err != nil {
		t.Fatal(err)
	}
	err := apply(people.Disabled, "", "1")
	if status := s.userStatus("minji"); !errors.Is(err, feed.ErrMoved) || status != people.Active {
		t.Errorf("the repeated event returned %v, and the user is %s; want ErrMoved and active", err, status)
	}
}
