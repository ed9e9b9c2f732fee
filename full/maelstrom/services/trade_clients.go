package services

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"dongne/full/internal/wait"
	"dongne/full/maelstrom/history"
)

const (
	// Out of ten operations, offersPer10 create a listing, one is a search, and the rest are
	// purchases.
	offersPer10 = 3
	newestCount = 4 // the buyers compete for this many of the newest listings
	leaverOneIn = 8 // one in this many purchases is of a leaver's listing
	// deletedLeavers is the number of leavers that the operator deletes. The rest are disabled and
	// enabled repeatedly.
	deletedLeavers = 2
	// statusChangesPerRun is the approximate number of changes that the operator makes.
	statusChangesPerRun = 20
)

// A trader sends one request at a time, and repeats it until the response is final.
type trader struct {
	user
	trade   *trade
	offers  int
	pending *tradeRequest // the request that has no final response yet, or nil
}

// A tradeRequest is a request that is safe to repeat.
type tradeRequest struct {
	operation, value        string // for the history
	node, method, path, key string
	body, response          any
	succeeded               func() // optional; it may set the next pending request
}

// run creates, finds and buys listings until ctx is done.
func (w *trader) run(ctx context.Context) {
	for wait.Sleep(ctx, randomDuration(w.rng, 0, 2*w.meanGap)) == nil {
		l := w.pickListing()
		switch operation := w.rng.IntN(10); {
		case operation < offersPer10 || l == nil:
			w.offer()
		case operation == offersPer10:
			w.search(ctx)
		default:
			w.buy(l)
		}
		w.sendPending(ctx)
	}
}

// runOperator disables, enables and deletes leavers until ctx is done.
func (w *trader) runOperator(ctx context.Context) {
	t := w.trade
	gap := t.TimeLimit / statusChangesPerRun
	disabled := map[int]bool{}
	for wait.Sleep(ctx, randomDuration(w.rng, 0, 2*gap)) == nil {
		i := w.rng.IntN(leaverCount)
		name := t.leavers[i].user
		request := &tradeRequest{value: name, node: "auth", succeeded: func() { t.statusChanges++ }}
		request.path = "/users/" + name + "/disabled"
		switch {
		case i < deletedLeavers:
			request.operation, request.method = "delete", http.MethodDelete
			request.path = "/users/" + name
		case disabled[i]:
			request.operation, request.method = "enable", http.MethodDelete
		default:
			request.operation, request.method = "disable", http.MethodPut
		}
		disabled[i] = !disabled[i]
		w.pending = request
		w.sendPending(ctx)
	}
}

// sendPending retries the pending request until it has a final response or ctx is done. If its
// success sets a new pending request, sendPending sends that one too.
func (w *trader) sendPending(ctx context.Context) {
	for w.pending != nil {
		r := w.pending
		end, _ := w.begin(r.operation, r.value)
		err := w.client.do(ctx, r.node, r.method, r.path, r.key, r.body, r.response)
		switch {
		case err == nil:
			end(history.OK, r.node, r.value, nil)
			w.pending = nil
			if r.succeeded != nil {
				r.succeeded()
			}
		case isFinalRejection(err):
			end(history.Fail, r.node, r.value, err)
			w.pending = nil
		default:
			end(history.Info, r.node, r.value, err)
			if wait.Sleep(ctx, minRetryDelay) != nil {
				return
			}
		}
	}
}

// isFinalRejection reports whether err is an error response that would not change on a retry.
func isFinalRejection(err error) bool {
	response, ok := err.(statusError)
	return ok && response.status < http.StatusInternalServerError &&
		response.status != http.StatusUnauthorized && response.status != http.StatusTooManyRequests
}

// pickListing returns a listing to buy, or nil if there is none. It usually picks one of the newest
// listings that are not known to be sold, and sometimes a leaver's listing.
func (w *trader) pickListing() *listing {
	const leaverListings = leaverCount * listingsPerLeaver
	t := w.trade
	t.mu.Lock()
	defer t.mu.Unlock()
	if w.rng.IntN(leaverOneIn) == 0 {
		return t.listings[w.rng.IntN(leaverListings/2)] // nobody tries to buy the other half
	}
	var newest []*listing
	for i := len(t.listings) - 1; i >= leaverListings && len(newest) < newestCount; i-- {
		if l := t.listings[i]; !l.sold && l.seller != w.client {
			newest = append(newest, l)
		}
	}
	if len(newest) == 0 {
		return nil
	}
	return newest[w.rng.IntN(len(newest))]
}

// offer prepares a request that creates a listing.
func (w *trader) offer() {
	w.offers++
	title := fmt.Sprintf("%s-%d", w.client.user, w.offers)
	var created struct{ ID string }
	w.pending = &tradeRequest{
		operation: "offer", value: title,
		node: "market", method: http.MethodPost, path: "/listings", key: title,
		body: newOffer(title), response: &created,
		succeeded: func() {
			w.trade.mu.Lock()
			defer w.trade.mu.Unlock()
			l := &listing{id: created.ID, title: title, seller: w.client}
			w.trade.listings = append(w.trade.listings, l)
		},
	}
}

// buy prepares a request that pays for a listing. Three of four buyers then confirm receipt.
func (w *trader) buy(l *listing) {
	w.pending = &tradeRequest{
		operation: "buy", value: l.title,
		node: "market", method: http.MethodPost, path: "/listings/" + l.id + "/purchase",
		body: map[string]int{"price": tradePrice},
		succeeded: func() {
			if w.rng.IntN(4) > 0 {
				w.confirmReceipt(l)
			}
		},
	}
}

func (w *trader) confirmReceipt(l *listing) {
	w.pending = &tradeRequest{
		operation: "receive", value: l.title,
		node: "market", method: http.MethodPost, path: "/listings/" + l.id + "/received",
		succeeded: func() {
			w.trade.mu.Lock()
			defer w.trade.mu.Unlock()
			l.sold = true
		},
	}
}

// search requests the newest listings. It records a violation for each result that was already sold
// when the search started.
func (w *trader) search(ctx context.Context) {
	t := w.trade
	sold := map[string]bool{}
	t.mu.Lock()
	for _, l := range t.listings {
		sold[l.id] = l.sold
	}
	t.mu.Unlock()

	var found struct{ Items []struct{ ID, Title string } }
	end, _ := w.begin("search", nil)
	if err := w.client.get(ctx, "market", "/listings?sort=newest", &found); err != nil {
		end(history.Fail, "market", nil, err)
		return
	}
	end(history.OK, "market", len(found.Items), nil)
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, l := range found.Items {
		if sold[l.ID] {
			t.staleResults = append(t.staleResults, "a search returned listing "+l.Title+" after it was sold")
		}
	}
}

// A login is a client's session in auth.
type login struct {
	password string
	token    string // "" if the client must log in
	renewAt  time.Time
}

// authorize adds the user's access token to a request, and logs in first if necessary.
func (c *client) authorize(r *http.Request) error {
	l := c.login
	if l.token == "" || time.Now().After(l.renewAt) {
		var grant struct {
			AccessToken string `json:"access_token"`
			ExpiresIn   int    `json:"expires_in"`
		}
		anonymous := &client{baseURLs: c.baseURLs, http: c.http}
		body := map[string]string{"login": c.user, "password": l.password}
		err := anonymous.do(r.Context(), "auth", http.MethodPost, "/login", "", body, &grant)
		if err != nil {
			// Use %v instead of %w, so that callers do not mistake this error for a response to r.
			return fmt.Errorf("log in as %s: %v", c.user, err)
		}
		l.token = grant.AccessToken
		l.renewAt = time.Now().Add(time.Duration(grant.ExpiresIn) * time.Second / 2)
	}
	r.Header.Set("Authorization", "Bearer "+l.token)
	return nil
}
