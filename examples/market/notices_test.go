package main

import (
	"strings"
	"testing"
	"time"

	"dongne/internal/serve/servetest"

	"github.com/google/go-cmp/cmp"
)

// TestNotices checks every way in which a purchase can go, in the payer's room and in another.
func TestNotices(t *testing.T) {
	began := time.Unix(1_800_000_000, 0)
	reserve := change{Do: "reserve", By: "junho", Price: 9000}
	step := func(do string) change { return change{Do: do, Began: began, Transfer: "tr_1"} }
	edit := func(status string, price int64) change {
		offer := &Offer{Status: status, Price: price}
		return change{Do: "edit", By: "minji", Offer: offer, Region: &region{}}
	}
	for _, c := range []struct {
		name             string
		changes          []change
		payer, bystander string
	}{
		{"handed over", []change{reserve, step("paid"), step("received")},
			"paid(junho) sold(junho)", "reserved-for-other sold-to-other"},
		{"refunded or expired", []change{reserve, step("paid"), step("free")},
			"paid(junho) on_sale(junho)", "reserved-for-other on_sale"},
		{"captured before the market saw the payment", []change{reserve, step("received")},
			"sold(junho)", "sold-to-other"},
		{"payment failed", []change{reserve, step("free")}, "", ""},
		{"no payment", []change{edit(onSale, 1), edit(reserved, 1), edit(sold, 1), edit(hidden, 1)},
			"price-changed reserved sold", "price-changed reserved sold"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newState()
			offer := edit(onSale, 9000)
			offer.Do = "offer"
			setup := []change{offer, {Do: "room", By: "sora", Room: "s"}, {Do: "room", By: "junho", Room: "j"}}
			for _, next := range append(setup, c.changes...) {
				next.ID = "chair"
				if done := s.apply(began, next); done.err != nil {
					t.Fatalf("%+v: %v", next, done.err)
				}
			}
			rooms := map[string][]notice{}
			for _, m := range s.outbox["chat"] {
				rooms[m.path] = append(rooms[m.path], m.body.(notice))
			}
			got := []string{
				summarize(rooms["/chat/rooms/j/messages"]),
				summarize(rooms["/chat/rooms/s/messages"]),
			}
			if diff := cmp.Diff([]string{c.payer, c.bystander}, got); diff != "" {
				t.Errorf("notices for the payer and the bystander (-want +got):\n%s", diff)
			}
		})
	}
}

// summarize returns the types of notices, each with the buyer that it names.
func summarize(notices []notice) string {
	var types []string
	for _, n := range notices {
		if n.Data.Buyer != "" {
			n.Type += "(" + n.Data.Buyer + ")"
		}
		types = append(types, n.Type)
	}
	return strings.Join(types, " ")
}

// TestStoredRooms opens a journal of 69627d4, which did not record the buyer of a room. In it, junho
// and sora asked about minji's chair, and a new price was reported to both. Then chat went down,
// junho paid, and minji refunded the payment. Only the notices of the last two steps are
// still to be sent.
func TestStoredRooms(t *testing.T) {
	const chair = "ffc397c6fc84f0f6"
	others := newStubs(t)
	c, _ := start(t, servetest.Stored(t, "testdata/69627d4.tar.gz"), others.URL)
	junho := c.As("junho")
	junho.Post("/listings/"+chair+"/room", nil).Want(200) // must not add the room again
	junho.Post("/listings/"+chair+"/purchase", `{"price":8000}`).Want(200)
	junho.Post("/listings/"+chair+"/received", nil).Want(200)
	others.awaitNotices(t, "junho", chair, "paid(junho)", "on_sale(junho)", "paid(junho)", "sold(junho)")
	others.awaitNotices(t, "sora", chair, "reserved-for-other", "on_sale", "reserved-for-other", "sold-to-other")
}
