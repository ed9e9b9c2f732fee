package main

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http/httptest"
	"slices"
	"testing"
)

// TestIndexAgainstScan makes random changes, and restarts from a snapshot now and then.
func TestIndexAgainstScan(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(from ...string) string { return from[random.IntN(len(from))] }
	users := []string{"minji", "junho", "sora", "hana"}
	dir := t.TempDir()
	for round := range 8 {
		m := openIdle(t, dir)
		for range 100 {
			for _, user := range users {
				checkUserIndex(t, m, user, pick(users...))
			}
			checkPurchaseIndex(t, m)
			c := change{
				Do: pick(opCreate, opEdit, opReserve, opUnreserve, opBuy, opBuy, opHold, opHold, opRelease),
				ID: fmt.Sprint(round + random.IntN(3)), By: pick(users...), Buyer: pick(users...),
				Offer:  &Offer{Status: onSale, Price: 9000, Photos: []string{pick("a", "b")}},
				Region: &region{}, Price: 9000, Transfer: fmt.Sprint("tr_", random.IntN(40)),
			}
			if l := m.listing(c.ID); l != nil {
				c.Began = l.Purchase.At
				if l.Purchase.Transfer != "" {
					c.Transfer = l.Purchase.Transfer
				}
			}
			m.propose(context.Background(), c) // many changes are rejected
		}
		m.db.Close()
	}
}

// wantScan compares IDs with those of all listings that match.
func wantScan(t *testing.T, m *market, call string, got []string, matches func(*Listing) bool) {
	t.Helper()
	slices.Sort(got)
	if want := scan(m, matches); !slices.Equal(got, want) {
		t.Fatalf("%s = %v, want %v", call, got, want)
	}
}

func scan(m *market, matches func(*Listing) bool) []string {
	ids := slices.Sorted(slices.Values(m.listingIDs()))
	return slices.DeleteFunc(ids, func(id string) bool { return !matches(m.listing(id)) })
}

func listingsToIDs(listings []*Listing) (ids []string) {
	for _, l := range listings {
		ids = append(ids, l.ID)
	}
	return ids
}

func checkUserIndex(t *testing.T, m *market, user, seller string) {
	path := "/listings?mine&bought&seller=" + seller
	page, err := m.listListings(httptest.NewRequest("GET", path, nil), user)
	if err != nil {
		t.Fatal(err)
	}
	var listed []string
	for _, item := range page.(listResponse).Items {
		listed = append(listed, item.(Public).ID)
	}
	isTheirs := func(l *Listing) bool { return l.Seller == user || l.hasBuyer(user) }
	wantScan(t, m, path, listed, func(l *Listing) bool { return isTheirs(l) || l.Seller == seller })
	if want := len(scan(m, isTheirs)) > 0; m.hasActed(user) != want {
		t.Fatalf("hasActed(%s) = %t, want %t", user, !want, want)
	}

	var involved []*Listing
	var uses bool
	m.db.ReadLocal(func(s *state) {
		involved = s.listingsInvolving(user)
		uses = s.usesPhoto(user, "a")
	})
	wantScan(t, m, "listingsInvolving", listingsToIDs(involved), func(l *Listing) bool {
		isPaying := l.Purchase.Buyer == user && l.Purchase.inProgress()
		return l.Seller == user || l.Reservation.Buyer == user || isPaying
	})
	showing := scan(m, func(l *Listing) bool { return l.Seller == user && l.showsPhoto("a") })
	if uses != (len(showing) > 0) {
		t.Fatalf("usesPhoto(%s) = %t, but the listings with the photo are %v", user, uses, showing)
	}
}

func checkPurchaseIndex(t *testing.T, m *market) {
	got := listingsToIDs(m.selectInProgress(func(*Listing) bool { return true }))
	wantScan(t, m, "selectInProgress", got, func(l *Listing) bool { return l.Purchase.inProgress() })
	for _, id := range m.listingIDs() {
		var want []string
		m.db.ReadLocal(func(s *state) {
			isOther := func(transfer string) bool { return s.ByTransfer[transfer] != id }
			want = slices.DeleteFunc(slices.Sorted(maps.Keys(s.ByTransfer)), isOther)
		})
		if got := slices.Sorted(slices.Values(m.knownTransfers(id))); !slices.Equal(got, want) {
			t.Fatalf("knownTransfers(%s) = %v, want %v", id, got, want)
		}
	}
}

func TestAcknowledgeAgainstScan(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	s := newState()
	for range 200 {
		s.enqueue([]string{"chat", "search"}[random.IntN(2)], "PUT", "/", nil)
		seq := random.Uint64N(s.LastSeq + 2)
		want := slices.DeleteFunc(slices.Clone(s.Outbox["chat"]), func(m message) bool { return m.Seq <= seq })
		s.acknowledge("chat", seq)
		if got := s.Outbox["chat"]; fmt.Sprint(got) != fmt.Sprint(want) {
			t.Fatalf("acknowledge(%d) leaves %v, want %v", seq, got, want)
		}
	}
}
