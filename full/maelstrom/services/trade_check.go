package services

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"dongne/full/internal/wait"
	"dongne/full/maelstrom/edn"
	"dongne/full/maelstrom/services/paycheck"
)

// A tradeView is what the services report about one listing at the end.
type tradeView struct {
	// These fields are decoded from the market's response. If the seller is gone, which means
	// disabled or deleted, only Title is set.
	Title, Status string
	Purchase      *struct{ Buyer, Transfer string }

	sellerStatus string // the seller's status in auth
	visible      bool   // the seller is gone, but other users can get the listing
	bought       bool   // the seller is gone, but the market accepted a purchase
	copies       int    // the number of listings with this title
	inSearch     bool   // the search service has a document for the listing
	holds        []hold
}

// A hold is a transfer in pay that refers to a listing.
type hold struct{ ID, By, Status string }

// awaitConvergence retries the requests that have no final response, and waits until the services
// agree.
func (t *trade) awaitConvergence(ctx context.Context) time.Duration {
	start := t.record.now()
	ctx, cancel := context.WithTimeout(ctx, t.Recovery)
	defer cancel()
	t.operator.sendPending(ctx)
	forEachConcurrently(t.traders, func(w *trader) { w.sendPending(ctx) })
	for {
		t.fetchListings(ctx)
		agreed := len(t.fetchFailures) == 0 && len(checkTrade(t.observed)) == 0
		if agreed || wait.Sleep(ctx, convergencePollInterval) != nil {
			return t.record.now() - start
		}
	}
}

// fetchFinalState keeps the state that awaitConvergence fetched last. It fetches again only if one
// of those requests failed.
func (t *trade) fetchFinalState(ctx context.Context) {
	if len(t.fetchFailures) > 0 {
		t.fetchListings(ctx)
	}
}

// fetchListings fetches the state of every acknowledged listing from auth, market, pay and search.
func (t *trade) fetchListings(ctx context.Context) {
	t.observed, t.fetchFailures = nil, nil
	statuses := t.leaverStatuses(ctx)
	if len(t.fetchFailures) > 0 {
		return
	}
	copies := t.countTitles(ctx)
	for _, l := range t.listings {
		v := &tradeView{Title: l.title, sellerStatus: userActive, copies: copies[l.title]}
		if status, isLeaver := statuses[l.seller.user]; isLeaver {
			v.sellerStatus = status
		}
		if v.sellerStatus != userActive {
			t.probeAsVisitor(ctx, l, v)
		} else if !t.fetch(ctx, l.seller, "market", "/listings/"+l.id, v) {
			t.fetchFailures.Add("listing %s was acknowledged, but market did not return it at the end",
				l.title)
			continue
		}
		var transfers struct{ Items []hold }
		t.fetch(ctx, t.operator.client, "pay", "/transfers?reference="+l.id, &transfers)
		v.holds = transfers.Items
		v.inSearch = t.fetch(ctx, t.operator.client, "search", "/documents/"+l.id, nil)
		t.observed = append(t.observed, v)
	}
}

// fetch gets a resource, and reports whether it exists. It adds any error other than a 404 to
// t.fetchFailures.
func (t *trade) fetch(ctx context.Context, c *client, node, path string, response any) bool {
	err := c.get(ctx, node, path, response)
	if status, ok := err.(statusError); ok && status.status == http.StatusNotFound {
		return false
	}
	if err != nil {
		t.fetchFailures.Add("GET %s on %s failed at the end: %v", path, node, err)
	}
	return err == nil
}

// leaverStatuses returns each leaver's status in auth, by user ID. The statuses cannot be derived
// from the responses that the operator got, because a request that timed out might have taken
// effect after a later request.
func (t *trade) leaverStatuses(ctx context.Context) map[string]string {
	var ids []string
	for _, c := range t.leavers {
		ids = append(ids, c.user)
	}
	var found struct{ Items []struct{ ID, Status string } }
	t.fetch(ctx, t.operator.client, "auth", "/people?ids="+strings.Join(ids, ","), &found)
	statuses := map[string]string{}
	for _, person := range found.Items {
		statuses[person.ID] = person.Status
	}
	if len(statuses) != len(ids) {
		t.fetchFailures.Add("auth returned %d of the %d sellers at the end", len(statuses), len(ids))
	}
	return statuses
}

// countTitles returns how many listings have each title.
func (t *trade) countTitles(ctx context.Context) map[string]int {
	copies := map[string]int{}
	for _, seller := range t.clients() {
		query := url.Values{"seller": {seller.user}}
		for {
			var page struct {
				Items []struct{ Title string }
				Next  string
			}
			t.fetch(ctx, t.visitor, "market", "/listings?"+query.Encode(), &page)
			for _, l := range page.Items {
				copies[l.Title]++
			}
			if page.Next == "" {
				break
			}
			query.Set("cursor", page.Next)
		}
	}
	return copies
}

// probeAsVisitor tries to fetch and then to buy a listing whose seller is disabled or deleted. It
// records the results in v.visible and v.bought.
func (t *trade) probeAsVisitor(ctx context.Context, l *listing, v *tradeView) {
	path := "/listings/" + l.id
	v.visible = t.fetch(ctx, t.visitor, "market", path, nil) || v.copies > 0
	if v.visible {
		return // the market may still be catching up, and a purchase would change the listing
	}
	body := map[string]int{"price": tradePrice}
	err := t.visitor.do(ctx, "market", http.MethodPost, path+"/purchase", "", body, nil)
	v.bought = err == nil
	if err != nil && !isFinalRejection(err) {
		t.fetchFailures.Add("POST %s/purchase on market failed at the end: %v", path, err)
	}
}

// checkTrade returns the ways in which the services disagree about the listings.
func checkTrade(all []*tradeView) []string {
	var violations []string
	for _, v := range all {
		report := func(format string, args ...any) {
			violations = append(violations, "listing "+v.Title+" "+fmt.Sprintf(format, args...))
		}
		payments := slices.DeleteFunc(slices.Clone(v.holds), func(h hold) bool {
			return h.Status != "held" && h.Status != "captured"
		})
		if len(payments) > 1 {
			report("was paid for %d times", len(payments))
		}
		if v.sellerStatus == userActive {
			v.checkActive(payments, report)
		} else {
			v.checkGone(payments, report)
		}
	}
	return paycheck.FirstFew(violations)
}

// checkActive checks a listing whose seller is active, or was enabled again.
func (v *tradeView) checkActive(payments []hold, report func(string, ...any)) {
	for _, h := range payments {
		if v.Purchase == nil || v.Purchase.Transfer != h.ID || v.Purchase.Buyer != h.By {
			report("was paid for by %s with transfer %s, but market has no record of that purchase",
				h.By, h.ID)
		} else if (h.Status == "captured") != (v.Status == "sold") {
			report("has the status %q in market, but its payment is %q in pay", v.Status, h.Status)
		}
	}
	if v.Purchase != nil && len(payments) == 0 {
		report("has the status %q and the buyer %s in market, but pay has no payment for it",
			v.Status, v.Purchase.Buyer)
	}
	if v.copies != 1 {
		report("appears %d times in its seller's listings", v.copies)
	}
	forSale := v.Status == "on_sale" || v.Status == "reserved"
	if v.inSearch && !forSale {
		report("has the status %q in market, but search still finds it", v.Status)
	}
	if !v.inSearch && forSale {
		report("has the status %q in market, but search does not find it", v.Status)
	}
}

// checkGone checks a listing whose seller is disabled or deleted.
func (v *tradeView) checkGone(payments []hold, report func(string, ...any)) {
	if v.visible {
		report("is still visible in market, although its seller is %s", v.sellerStatus)
	}
	if v.inSearch {
		report("is still in search, although its seller is %s", v.sellerStatus)
	}
	if v.bought {
		report("could be bought, although its seller is %s", v.sellerStatus)
	}
	for _, h := range payments {
		if h.Status == "held" && v.sellerStatus == userDeleted {
			report("has a deleted seller, but pay still holds the money of %s", h.By)
		}
	}
}

// count returns the number of observed listings that match.
func (t *trade) count(matches func(*tradeView) bool) int {
	n := 0
	for _, v := range t.observed {
		if matches(v) {
			n++
		}
	}
	return n
}

func (v *tradeView) isSold() bool        { return v.Status == "sold" }
func (v *tradeView) hasGoneSeller() bool { return v.sellerStatus != userActive }

func (t *trade) check(recovery time.Duration) checkResult {
	violations := slices.Concat(paycheck.FirstFew(t.staleResults), paycheck.FirstFew(t.fetchFailures),
		checkTrade(t.observed))
	return checkResult{acknowledged: len(t.listings), violations: violations, fields: edn.Of(
		"offered", len(t.listings),
		"sold", t.count((*tradeView).isSold),
		"status-changes", t.statusChanges,
		"of-gone-sellers", t.count((*tradeView).hasGoneSeller),
		"recovery-ms", milliseconds(recovery),
	)}
}
