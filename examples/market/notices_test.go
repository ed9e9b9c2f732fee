package main

import (
	"fmt"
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
		{"handed over", []change{reserve, step(paid), step("received")},
			"paid(junho) sold(junho)", "reserved-for-other sold-to-other"},
		{"refunded or expired", []change{reserve, step(paid), step("free")},
			"paid(junho) on_sale(junho)", "reserved-for-other on_sale"},
		{"captured before the market saw the payment", []change{reserve, step("received")},
			"sold(junho)", "sold-to-other"},
		{"payment failed", []change{reserve, step("free")}, "", ""},
		{"no payment", []change{edit(onSale, 1), edit(reserved, 1), edit(sold, 1), edit(hidden, 1)},
			"price-changed reserved sold", "price-changed reserved sold"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := &shelf{
				listings: map[string]*Listing{},
				outbox:   map[string][]message{},
				changed:  make(chan struct{}),
			}
			offer := edit(onSale, 9000)
			offer.Do = "offer"
			setup := []change{offer, {Do: "room", By: "sora", Room: "s"}, {Do: "room", By: "junho", Room: "j"}}
			for _, next := range append(setup, c.changes...) {
				next.ID = "chair"
				if done := s.apply(began, next); done.refused != nil {
					t.Fatalf("%+v: %v", next, done.refused)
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

// awaitNotices waits for the last of the wanted notices in one of minji's rooms, and compares all.
func (town *town) awaitNotices(room string, want ...string) {
	town.t.Helper()
	var list struct{ Items []notice }
	town.until(fmt.Sprint(len(want), " notices"), func() bool {
		list.Items = nil
		town.ask("minji", "GET", town.others+"/chat/rooms/"+room+"/messages", "", &list)
		return len(list.Items) >= len(want)
	})
	if diff := cmp.Diff(strings.Join(want, " "), summarize(list.Items)); diff != "" {
		town.t.Errorf("notices in room %s (-want +got):\n%s", room, diff)
	}
	for _, n := range list.Items {
		if strings.Contains(n.Text, "Paid") != (n.Type == paid) {
			town.t.Errorf("a notice of type %s has the text %q", n.Type, n.Text)
		}
	}
}

// TestTwoBuyers checks through the API that only the payer's room reports the payment.
func TestTwoBuyers(t *testing.T) {
	t.Parallel()
	town := newTown(t)
	var l Listing
	var junho, sora struct{ ID string }
	town.ask("minji", "POST", "/listings", bicycle, &l)
	town.ask("sora", "POST", "/listings/"+l.ID+"/room", "", &sora)
	town.ask("junho", "POST", "/listings/"+l.ID+"/room", "", &junho)
	town.ask("junho", "POST", "/listings/"+l.ID+"/purchase", `{"price":90000}`, nil)
	town.awaitNotices(junho.ID, "paid(junho)")
	town.awaitNotices(sora.ID, "reserved-for-other")
}

// TestStoredRooms opens a journal of 69627d4, which did not record the buyer of a room. In it, junho
// and sora asked about minji's chair, and a new price was reported to both. Then chat went down,
// junho paid, and minji refunded the payment. Only the notices of the last two steps are
// still to be sent.
func TestStoredRooms(t *testing.T) {
	t.Parallel()
	const chair = "ffc397c6fc84f0f6"
	town := newTown(t)
	var junho, sora struct{ ID string }
	body := `{"kind":"direct","members":["minji"],"item":{"id":"` + chair + `"}}`
	town.ask("junho", "POST", town.others+"/chat/rooms", body, &junho)
	town.ask("sora", "POST", town.others+"/chat/rooms", body, &sora)
	town.kill()
	town.dir = servetest.Stored(t, "testdata/69627d4.tar.gz")
	town.revive()

	town.ask("junho", "POST", "/listings/"+chair+"/room", "", nil) // must not add the room again
	town.ask("junho", "POST", "/listings/"+chair+"/purchase", `{"price":8000}`, nil)
	town.ask("junho", "POST", "/listings/"+chair+"/received", "", nil)
	town.awaitNotices(junho.ID, "paid(junho)", "on_sale(junho)", "paid(junho)", "sold(junho)")
	town.awaitNotices(sora.ID, "reserved-for-other", "on_sale", "reserved-for-other", "sold-to-other")
}
