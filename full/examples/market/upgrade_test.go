package main

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/people"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

// storedChair is the ID of minji's listing in the journals of releases 0.2.0 and 0.3.0.
const storedChair = "ffc397c6fc84f0f6"

// Entries that release 0.2.0 wrote have the format 0. None of the newer rules and notices apply
// to them.
func TestOldHistories(t *testing.T) {
	for _, h := range slices.Concat(commonHistories, []history{
		{
			name:       "a new price and status",
			changes:    []change{edit(sold, 1)},
			wantJunho:  "sold",
			wantSora:   "sold",
			wantStatus: "sold",
		},
		{
			name:       "deleted",
			changes:    []change{sellerDeletes},
			wantJunho:  "",
			wantSora:   "",
			wantStatus: "deleted",
		},
		{
			name:       "deleted after the sale",
			changes:    []change{buy, capture, sellerDeletes},
			wantJunho:  "sold(junho)",
			wantSora:   "sold-to-other",
			wantStatus: "sold captured",
		},
		{
			name:       "removed while paying",
			changes:    []change{buy, operatorDeletes, hold},
			wantJunho:  "",
			wantSora:   "",
			wantStatus: "deleted pending",
		},
		{
			name:       "reserved with one buyer",
			changes:    []change{setUser("sora", people.Deleted), edit(reserved, 9000), buy},
			wantJunho:  "reserved",
			wantSora:   "reserved",
			wantStatus: "reserved",
		},
	}) {
		h.check(t, 0)
	}
}

// TestStoredRooms opens a journal of release 0.2.0, which did not record the buyer of a room. In
// that journal, junho and sora asked about minji's chair, and a new price was reported to both.
// Then chat went down, junho paid, and minji refunded the payment. Only the notices of the last two
// steps are still to be sent.
func TestStoredRooms(t *testing.T) {
	services := newStubs(t)
	junho := start(t, servetest.Stored(t, "testdata/69627d4.tar.gz"), services.URL, nil).As("junho")
	path := "/listings/" + storedChair
	junho.Post(path+"/purchase", `{"price":8000}`).Want(200) // must not add the room again
	junho.Post(path+"/received", nil).Want(200)
	services.awaitNotices(t, "junho", storedChair, "paid(junho) on_sale(junho) paid(junho) sold(junho)")
	services.awaitNotices(t, "sora", storedChair, "reserved-for-other on_sale reserved-for-other sold-to-other")
}

// TestStored99e0cae3 opens a journal in which junho paid for minji's chair and was refunded, and
// minji deleted a lamp with a photo. Then chat went down, and junho paid again and asked to cancel.
func TestStored99e0cae3(t *testing.T) {
	services := newStubs(t)
	junho := start(t, servetest.Stored(t, "testdata/99e0cae3.tar.gz"), services.URL, nil).As("junho")
	junho.Get("/listings/"+storedChair).WantText(`"version":7`, `"status":"held"`, `"refund":`)
	junho.Post("/listings/"+storedChair+"/received", nil).Want(200)
	services.awaitNotices(t, "junho", storedChair, "paid(junho) cancel-requested(junho) sold(junho)")
	services.awaitRequests(t, "PUT /photos/photos/"+strings.Repeat("a", 32)+"/uploaders/minji/hidden market")
}

// TestStoredExpiry opens a journal of release 0.4.0, which has format 3. Junho paid for minji's
// bicycle. Then chat went down, the market reminded them of the payment, and the payment expired.
func TestStoredExpiry(t *testing.T) {
	const id = "65636fcaff3d0077"
	services := newStubs(t)
	p := start(t, servetest.Stored(t, "testdata/52a2603a.tar.gz"), services.URL, nil)
	p.As("junho").Get("/listings/"+id).WantText(`"version":4`, `"refunded":90000`,
		`"reservation":{"buyer":"junho","price":90000,"expired":true}`)
	services.awaitNotices(t, "junho", id, "expires-soon(junho) expired(junho)")
}

// TestStoredReverts opens the data of release 0.5.0, which has format 4. Minji reserved a chair for
// junho at 8000, and then lowered its price to 7000 and removed a photo. Junho paid, and pay was
// restored from an older backup. Another seller, hana, was deleted. All that is in the snapshot.
// The log repeats it with a lamp and the seller bora. Chat and photos got none of their messages.
func TestStoredReverts(t *testing.T) {
	services := newStubs(t)
	p := start(t, servetest.Stored(t, "testdata/c12b911c.tar.gz"), services.URL, nil)
	p.market.db.ReadLocal(func(s *state) {
		got := state{People: s.People, Gone: s.Gone, Positions: s.Positions, ByTransfer: s.ByTransfer}
		want := state{
			People:    map[string]bool{"minji": true, "hana": true, "bora": true},
			Gone:      map[string]string{"hana": people.Deleted, "bora": people.Deleted},
			Positions: map[string]string{"auth": "29-1798671804000", "pay": "6~ec654e59"},
			ByTransfer: map[string]string{
				"tr_06hcicc2ks0000000030": "ca7c7929b6ce1836",
				"tr_06hciccprs000000003g": "7c982e3f9ad08b47",
			},
		}
		if diff := cmp.Diff(want, got, cmpopts.IgnoreUnexported(state{})); diff != "" {
			t.Errorf("the state differs (-want +got):\n%s", diff)
		}
	})
	photo := func(digit string) string { return "/photos/photos/" + strings.Repeat(digit, 32) }
	services.awaitRequests(t,
		"PUT "+photo("b")+"/uploaders/minji/hidden market",
		"PUT "+photo("d")+"/uploaders/minji/hidden market")

	for _, want := range []struct{ id, title, photo, created, erasedID string }{
		{"ca7c7929b6ce1836", "chair", photo("a"), "2026-12-30T23:03:14.666572733Z", "50a508db495b4ea3"},
		{"7c982e3f9ad08b47", "lamp", photo("c"), "2026-12-30T23:03:20.610792137Z", "0066b47950ac1cb7"},
	} {
		path := "/listings/" + want.id
		p.As("junho").Get(path).WantText(
			`"seller":"minji","title":"`+want.title+`","text":"Like new","price":7000,"category":"home"`,
			`"photos":["`+want.photo+`"],"lon":127.053,"lat":37.05,"status":"reserved","region":"역삼동"`,
			`"created_at":"`+want.created+`","lifted_at":"`+want.created+`","version":6`,
			`"reservation":{"buyer":"junho","price":7000}`)
		if l := p.market.listing(want.id); l.Purchase.Buyer != "" || len(l.TimedOut) != 1 {
			t.Errorf("the %s is %+v, want only a purchase that can still resume", want.title, l)
		}
		if l := p.market.listing(want.erasedID); l.Status != deleted || l.Text != "" {
			t.Errorf("the listing of a deleted seller is %+v, want it deleted and erased", l)
		}
		p.As("junho").Post(path+"/purchase", `{"price":7000}`).Want(200)
		services.awaitNotices(t, "junho", want.id, "reserved-for-you(junho) price-changed "+
			"reserved-for-you(junho) paid(junho) payment-reverted(junho) paid(junho)")
	}
}

// TestStoredCorrections opens the data of release 0.6.0, which has format 5. Minji reserved a chair
// for junho at 8000, who paid and then asked to cancel. Hana signed up and listed a desk. Pay and
// auth were then restored from older backups. All that is in the snapshot. The log repeats it with
// a lamp and another seller. Chat got none of its messages.
func TestStoredCorrections(t *testing.T) {
	s := startSwapTest(t, servetest.Stored(t, "testdata/e72738e2.tar.gz"))
	junho := s.As("junho")
	for _, want := range []struct{ id, transfer, canceledAt, seller, desk string }{
		{"19ea27a1b4ae7016", "tr_06hcqif4uk0000000030", "2026-12-31T18:08:21.759964889Z",
			"hana", "4251abf9d7cee27b"},
		{"ded44f02336d2a3f", "tr_06hcqig2o80000000030", "2026-12-31T18:08:29.382761537Z",
			"u_06hcqig0rm4c91bvv2ug", "ad808731c44b0e23"},
	} {
		junho.Get("/listings/"+want.id).WantText(
			`"status":"reserved"`, `"version":7`, `"reservation":{"buyer":"junho","price":8000}`)
		l := s.market.listing(want.id)
		stored := l.Corrections[want.transfer]
		if l.Purchase.Buyer != "" || stored.To != lost {
			t.Fatalf("the listing is %+v, want only a lost purchase", l)
		}

		// Pay gets its data back. Only the stored correction has the request to cancel.
		s.setLedger(append(s.ledger, holdFor(want.transfer, want.id, stored.Purchase)))
		s.market.recoverPurchases(t.Context())
		junho.Get("/listings/"+want.id).WantText(`"transfer":"`+want.transfer+`"`,
			`"status":"held","price":8000`, `"cancel_requested_at":"`+want.canceledAt+`"`)
		s.services.awaitNotices(t, "junho", want.id, "reserved-for-you(junho) paid(junho) "+
			"cancel-requested(junho) payment-reverted(junho) "+paymentBack.typ+"(junho)")

		var status string
		s.market.db.ReadLocal(func(st *state) { status = st.userStatus(want.seller) })
		if status != unknown {
			t.Errorf("the status of %s is %s, want %s", want.seller, status, unknown)
		}
		junho.Get("/listings/" + want.desk).Want(404)
		_, err := s.market.propose(t.Context(), setUser(want.seller, people.Active))
		testcheck.NoError(t, err)
		junho.Get("/listings/" + want.desk).Want(200).WantText(`"title":"desk","text":"Like new"`)
	}
}

// TestStoredWithoutDeadline opens data of format 6. Junho has paid for minji's chair, which is in the
// snapshot, and for a lamp, which is in the log. The memos are those that pay has stored.
func TestStoredWithoutDeadline(t *testing.T) {
	for commit, memos := range map[string]map[string]string{
		"f5eaa1e5": {
			"f413d79f995f5017": "chair #do5wt1pj4529",
			"182d6e09d979a9db": "lamp #do5wt2bdu568",
		},
		"fedf7194": { // release 0.17.0
			"3e2045be0be2a6e6": "chair #do6sswd8f6qa",
			"27e954dabc455999": "lamp #do6sswvpidhi",
		},
	} {
		p := start(t, servetest.Stored(t, "testdata/"+commit+".tar.gz"), newStubs(t).URL, nil)
		for id, memo := range memos {
			got, began := p.market.listing(id).Purchase, transfer{Memo: memo}.began()
			if got.Status != held || got.hasDeadline() || !got.At.Equal(began) {
				t.Errorf("%s: the purchase of %s is %+v, want it held since %v without a deadline",
					commit, id, got, began)
			}
		}
	}
}

// The first start replays a release's journal, and the second loads a snapshot.
func TestStoredSurvivesSnapshot(t *testing.T) {
	down := httptest.NewServer(http.NotFoundHandler()) // the outbox keeps its messages
	defer down.Close()
	archives, _ := filepath.Glob("testdata/*.tar.gz")
	for _, archive := range archives {
		dir := servetest.Stored(t, archive)
		var states [2]state
		for i := range states {
			p := start(t, dir, down.URL, nil)
			p.market.db.ReadLocal(func(s *state) { states[i] = *s })
			p.As("minji").Get("/listings?mine").WantText(`"seller":"minji"`)
			p.stop()
		}
		if diff := cmp.Diff(states[0], states[1], cmpopts.IgnoreUnexported(state{})); diff != "" {
			t.Errorf("%s: the state differs (-replayed +loaded):\n%s", archive, diff)
		}
	}
}
