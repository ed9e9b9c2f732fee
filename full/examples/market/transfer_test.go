package main

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"
	"time"

	"dongne/full/internal/feed"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

// A refund between two of pay's shards can still fail while it is "settling", if the seller has
// spent the money. The market must wait for the outcome.
func TestSettlingRefund(t *testing.T) {
	p := start(t, t.TempDir(), newStubs(t).URL, nil)
	id, path := create(p.As("minji"), bicycle)
	p.As("junho").Post(path+"/purchase", `{"price":90000}`).Want(200)
	sale := servetest.Decode[Listing](p.As("junho").Post(path+"/received", nil).Want(200))

	pay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"id":"tr_1","status":"captured","escrow":true,"reference":%q,"expires_at":%q,`+
			`"legs":[{"account":"acct_junho:KRW"},{"account":"acct_minji:KRW"}],`+
			`"amount":{"amount":"90000"},"refunded":{"amount":"90000"}}`,
			id, sale.Purchase.ExpiresAt.Format(time.RFC3339Nano))
	}))
	defer pay.Close()
	payURL, err := url.Parse(pay.URL)
	testcheck.NoError(t, err)
	m := &market{db: p.market.db}
	m.pay = client{gateway: payURL, http: pay.Client()}
	handle := func(eventType, status string) error {
		event := fmt.Appendf(nil, `{"type":"dongne.pay.transfer.%s",`+
			`"data":{"id":"tr_2","parent":"tr_1","status":%q}}`, eventType, status)
		return m.handlePayEvent(t.Context(), event, feed.Step{To: eventType})
	}

	if err := handle("settling", "settling"); !errors.Is(err, feed.ErrIgnored) {
		t.Fatalf("handlePayEvent for a settling refund = %v, want feed.ErrIgnored", err)
	}
	p.As("junho").Get(path).WantText(`"status":"captured"`)
	testcheck.NoError(t, handle("refunded", "posted"))
	p.As("junho").Get(path).WantText(`"status":"refunded"`)
}
