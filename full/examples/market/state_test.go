package main

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/feed"
	"dongne/full/internal/people"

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

func newState() *state {
	s := &state{
		Listings: map[string]*Listing{}, ByTransfer: map[string]string{}, Gone: map[string]string{},
		Positions: map[string]string{}, Outbox: map[string][]message{},
	}
	s.buildIndex()
	return s
}

func noticeIn(m message) (n notice) {
	json.Unmarshal(m.Body, &n)
	return n
}

func revert(status string) change {
	return change{Do: opRevert, Buyer: "junho", Transfer: "tr_1", Status: status}
}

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
	for _, m := range s.Outbox["chat"] {
		path := strings.TrimSuffix(m.Path, "?essential=true")
		rooms[path] = append(rooms[path], noticeIn(m))
	}
	l := s.Listings["chair"]
	got := []string{
		summarize(rooms["/chat/rooms/j/messages"]),
		summarize(rooms["/chat/rooms/s/messages"]),
		strings.TrimSpace(l.Status + " " + l.Purchase.Status),
	}
	if diff := cmp.Diff([]string{h.wantJunho, h.wantSora, h.wantStatus}, got); diff != "" {
		t.Errorf("%s, in format %d: junho's notices, sora's notices and the status (-want +got):\n%s",
			h.name, format, diff)
	}
}

// commonHistories have the same outcome in the current format and in the format of release 0.2.0.
var commonHistories = []history{
	{
		name:       "handed over",
		changes:    []change{buy, hold, capture},
		wantJunho:  "paid(junho) sold(junho)",
		wantSora:   "reserved-for-other sold-to-other",
		wantStatus: "sold captured",
	},
	{
		name:       "voided",
		changes:    []change{buy, hold, void},
		wantJunho:  "paid(junho) on_sale(junho)",
		wantSora:   "reserved-for-other on_sale",
		wantStatus: "on_sale",
	},
	{
		name:       "reported twice and out of order",
		changes:    []change{buy, capture, hold, capture, void},
		wantJunho:  "sold(junho)",
		wantSora:   "sold-to-other",
		wantStatus: "sold captured",
	},
	{
		name:       "a hold reported after its void",
		changes:    []change{buy, void, hold},
		wantJunho:  "",
		wantSora:   "",
		wantStatus: "on_sale",
	},
	{
		name:       "payment failed",
		changes:    []change{buy, paymentFails},
		wantJunho:  "",
		wantSora:   "",
		wantStatus: "on_sale",
	},
	{
		name:       "a stale timeout",
		changes:    []change{buy, hold, timeOut},
		wantJunho:  "paid(junho)",
		wantSora:   "reserved-for-other",
		wantStatus: "reserved held",
	},
	{
		name:       "no payment",
		changes:    []change{edit(onSale, 1), edit(reserved, 1), edit(sold, 1), edit(hidden, 1)},
		wantJunho:  "price-changed reserved sold",
		wantSora:   "price-changed reserved sold",
		wantStatus: "hidden",
	},
}

func TestNoticesAndStatusAfterChanges(t *testing.T) {
	for _, h := range slices.Concat(commonHistories, []history{
		{
			name:       "a new price and status",
			changes:    []change{edit(sold, 1)},
			wantJunho:  "price-changed sold",
			wantSora:   "price-changed sold",
			wantStatus: "sold",
		},
		{
			name:       "deleted",
			changes:    []change{sellerDeletes},
			wantJunho:  "removed",
			wantSora:   "removed",
			wantStatus: "deleted",
		},
		{
			name:       "deleted after the sale",
			changes:    []change{buy, capture, sellerDeletes},
			wantJunho:  "sold(junho)",
			wantSora:   "sold-to-other",
			wantStatus: "deleted captured",
		},
		{
			name:       "removed while paying",
			changes:    []change{buy, operatorDeletes, hold},
			wantJunho:  "removed paid(junho)",
			wantSora:   "removed",
			wantStatus: "deleted held",
		},
		{
			name:       "refunded in parts",
			changes:    []change{buy, capture, refund(4000), capture, refund(9000), refund(4000)},
			wantJunho:  "sold(junho) refunded(junho) refunded(junho)",
			wantSora:   "sold-to-other",
			wantStatus: "sold refunded",
		},
		{
			name:       "offered again after a refund",
			changes:    []change{buy, capture, refund(9000), edit(onSale, 9000)},
			wantJunho:  "sold(junho) refunded(junho) on_sale",
			wantSora:   "sold-to-other on_sale",
			wantStatus: "on_sale",
		},
		{
			name:       "a failed payment keeps the reservation",
			changes:    []change{reserveForJunho, buy, paymentFails},
			wantJunho:  "reserved-for-you(junho)",
			wantSora:   "reserved-for-other",
			wantStatus: "reserved",
		},
		{
			name:       "a refund ends the reservation",
			changes:    []change{reserveForJunho, buy, hold, void},
			wantJunho:  "reserved-for-you(junho) paid(junho) on_sale(junho)",
			wantSora:   "reserved-for-other on_sale",
			wantStatus: "on_sale",
		},
		{
			name:       "reminded by two processes",
			changes:    []change{buy, remind, hold, remind, remind, capture, remind},
			wantJunho:  "paid(junho) expires-soon(junho) sold(junho)",
			wantSora:   "reserved-for-other sold-to-other",
			wantStatus: "sold captured",
		},
		{
			name:       "expired, and the buyer leaves",
			changes:    []change{buy, hold, expire, setUser("junho", people.Deleted)},
			wantJunho:  "paid(junho) expired(junho) buyer-gone(junho)",
			wantSora:   "reserved-for-other",
			wantStatus: "reserved",
		},
		{
			name:       "expired, and paid again",
			changes:    []change{buy, hold, expire, buy, capture},
			wantJunho:  "paid(junho) expired(junho) sold(junho)",
			wantSora:   "reserved-for-other sold-to-other",
			wantStatus: "sold captured",
		},
		{
			name:       "expired, and offered again",
			changes:    []change{buy, hold, expire, edit(onSale, 9000)},
			wantJunho:  "paid(junho) expired(junho) on_sale",
			wantSora:   "reserved-for-other on_sale",
			wantStatus: "on_sale",
		},
		{
			name:       "a refund is lost after the item was sold by hand",
			changes:    []change{buy, hold, void, edit(sold, 9000), revert(held), revert(held)},
			wantJunho:  "paid(junho) on_sale(junho) sold payment-reverted(junho)",
			wantSora:   "reserved-for-other on_sale sold",
			wantStatus: "sold",
		},
		{
			name:       "the payment for a deleted listing is lost",
			changes:    []change{buy, capture, sellerDeletes, revert(lost)},
			wantJunho:  "sold(junho) payment-reverted(junho)",
			wantSora:   "sold-to-other",
			wantStatus: "deleted",
		},
		{
			name:       "an outdated revert",
			changes:    []change{buy, hold, capture, {Do: opRevert, Version: 3, Transfer: "tr_1", Status: held}},
			wantJunho:  "paid(junho) sold(junho)",
			wantSora:   "reserved-for-other sold-to-other",
			wantStatus: "sold captured",
		},
		{
			name:       "a late hold",
			changes:    []change{buy, timeOut, hold},
			wantJunho:  "paid(junho)",
			wantSora:   "reserved-for-other",
			wantStatus: "reserved held",
		},
		{
			name:       "a late hold at an old price",
			changes:    []change{buy, timeOut, edit(onSale, 1), hold, hold},
			wantJunho:  "price-changed late-payment(junho)",
			wantSora:   "price-changed",
			wantStatus: "on_sale",
		},
		{
			name:       "a late hold that was voided",
			changes:    []change{buy, timeOut, void, hold},
			wantJunho:  "",
			wantSora:   "",
			wantStatus: "on_sale",
		},
		{
			name:       "the buyer leaves after paying",
			changes:    []change{buy, hold, setUser("junho", people.Deleted)},
			wantJunho:  "paid(junho) buyer-gone(junho)",
			wantSora:   "reserved-for-other",
			wantStatus: "reserved held",
		},
		{
			name:       "the seller leaves, and pay voids",
			changes:    []change{buy, hold, setUser("minji", people.Deleted), void},
			wantJunho:  "paid(junho) seller-gone refunded(junho)",
			wantSora:   "reserved-for-other seller-gone",
			wantStatus: "deleted refunded",
		},
	}) {
		h.check(t, snapshotFormat)
		h.check(t, correctionFormat)
	}
}

// A user whom auth did not know turns out to be disabled.
func TestUnknownUserLeaves(t *testing.T) {
	history{
		changes: []change{
			reserveForJunho, setUser("junho", unknown), setUser("junho", people.Disabled),
			setUser("minji", unknown), setUser("minji", people.Disabled),
		},
		wantJunho:  "reserved-for-you(junho) buyer-gone(junho) on_sale seller-gone",
		wantSora:   "reserved-for-other on_sale seller-gone",
		wantStatus: "on_sale",
	}.check(t, correctionFormat)
}

func TestNoticeText(t *testing.T) {
	got := reservedForYou.fill(&Listing{Public: Public{ID: "chair"}}, "junho", 1_234_000)
	text := translation{"Reserved for this buyer at ₩1,234,000", "이 구매자에게 ₩1,234,000에 예약됨"}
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
		_, err := s.apply(startTime, c)
		return err
	}
	if err := errors.Join(apply(people.Disabled, "", "1"), apply(people.Active, "1", "2")); err != nil {
		t.Fatal(err)
	}
	err := apply(people.Disabled, "", "1")
	if status := s.userStatus("minji"); !errors.Is(err, feed.ErrMoved) || status != people.Active {
		t.Errorf("the repeated event returned %v, and the user is %s; want ErrMoved and active", err, status)
	}
}

func TestErasureWhileSearchIsDown(t *testing.T) {
	s, create := newState(), edit(onSale, 9000)
	create.Do, create.ID = opCreate, "chair"
	s.apply(startTime, create)
	s.apply(startTime, setUser("minji", people.Deleted))
	if got := s.Outbox["search"]; len(got) != 1 || got[0].Method != "DELETE" {
		t.Errorf("the messages for search are %+v, want only the deletion", got)
	}
}
