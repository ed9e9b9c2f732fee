package main

import (
	"fmt"
	"net/http"
	"regexp"
	"time"

	"dongne/internal/serve"
)

const (
	// holdDuration is how long pay holds a buyer's money before it refunds it automatically.
	holdDuration = 7 * 24 * time.Hour
	// reservationTimeout is how long a listing stays reserved for a buyer whose payment has not
	// appeared in pay. A payment request normally takes seconds.
	reservationTimeout = 10 * time.Minute
)

// opByTransferStatus maps the status of a transfer in pay to the operation that records it.
var opByTransferStatus = map[string]string{
	"held":     opHold,
	"captured": opCapture,
	"voided":   opRelease,
	"expired":  opRelease,
}

// finalRejections matches the problem codes which mean that pay holds no money for a request, and
// never will under the same idempotency key.
var finalRejections = regexp.MustCompile(
	`insufficient-funds|account-unknown|account-closed|limit-exceeded|balance-overflow|hold-expired`)

// A transfer has the fields of a transfer in pay that the market reads.
type transfer struct {
	ID, Status string
	Escrow     bool
	ExpiresAt  time.Time `json:"expires_at"`
	Amount     struct{ Amount string }
	Legs       []struct{ Account string } // the payer, then the payee
}

// paysFor reports whether t has all the terms that buyListing requests for the listing's purchase.
// A matching reference is not enough, because the buyer can create a transfer of one won with it.
func (t transfer) paysFor(l *Listing) bool {
	return t.Escrow &&
		t.ExpiresAt.Equal(l.Purchase.At.Add(holdDuration)) &&
		len(t.Legs) == 2 &&
		t.Legs[0].Account == accountID(l.Purchase.Buyer) &&
		t.Legs[1].Account == accountID(l.Seller) &&
		t.Amount.Amount == fmt.Sprint(l.Price)
}

// accountID returns the ID of a user's account in pay.
func accountID(user string) string { return "acct_" + user + ":" + currency }

// openAccount opens the user's account in pay. Pay rejects the request if the user has already
// opened the account outside the market.
func (m *market) openAccount(r *http.Request, user string) error {
	body := map[string]string{"user": user, "currency": currency}
	return m.services.post(r, "/pay/accounts", "market-wallet", body, nil)
}

// buyListing reserves a listing for the user, has pay hold their money, and records the transfer.
// If a process is killed between these steps, a retry continues the same purchase. If there is no
// retry, reconcilePurchase finds out whether the user has paid.
func (m *market) buyListing(r *http.Request, user string) (any, error) {
	var body struct {
		Price int64 `json:"price"`
	}
	if err := serve.Decode(r, &body); err != nil {
		return nil, err
	}
	// This call comes first, so that nothing is reserved while pay is down.
	if err := m.openAccount(r, user); err != nil && rejectionCode(err) == "" {
		return nil, err
	}
	reserve := change{Do: opReserve, ID: r.PathValue("id"), By: user, Price: body.Price}
	l, err := m.propose(r.Context(), reserve)
	if err != nil {
		return nil, err
	}
	if l.Purchase.Transfer != "" {
		return l, nil // a retry after the payment was recorded
	}

	began := l.Purchase.At
	key := fmt.Sprintf("market-%s-%d", l.ID, began.UnixNano())
	request := map[string]any{
		"from": accountID(user), "to_user": l.Seller, "memo": l.Title, "reference": l.ID,
		"amount": map[string]any{"amount": l.Price, "currency": currency},
		"escrow": true, "expires_at": began.Add(holdDuration),
	}
	var hold transfer
	if err := m.services.post(r, "/pay/transfers", key, request, &hold); err != nil {
		if finalRejections.MatchString(rejectionCode(err)) {
			// If this write fails, pay rejects a retry too, and the retry releases the listing.
			_, _ = m.propose(r.Context(), change{Do: opRelease, ID: l.ID, Began: began})
		}
		return nil, err
	}
	return m.propose(r.Context(), change{Do: opHold, ID: l.ID, Began: began, Transfer: hold.ID})
}

// confirmReceipt lets the buyer confirm that they have the item, which pays the seller.
func (m *market) confirmReceipt(r *http.Request, user string) (any, error) {
	l, err := m.findListing(r.PathValue("id"), user)
	if err != nil {
		return nil, err
	}
	if !l.hasTransfer() || user != l.Purchase.Buyer {
		return nil, conflict("not-paid", "only a buyer who has paid can confirm receipt")
	}
	return m.finishPurchase(r, l, "capture", opCapture)
}

// refundPurchase lets the seller return the held money, which puts the listing on sale again.
func (m *market) refundPurchase(r *http.Request, user string) (any, error) {
	l, err := m.findListing(r.PathValue("id"), user)
	if err != nil {
		return nil, err
	}
	if !l.hasTransfer() || user != l.Seller {
		return nil, conflict("not-paid", "only the seller of a paid listing can refund it")
	}
	return m.finishPurchase(r, l, "void", opRelease)
}

// hasTransfer reports whether the listing has a purchase whose transfer pay has confirmed.
func (l *Listing) hasTransfer() bool { return l.Purchase != nil && l.Purchase.Transfer != "" }

// finishPurchase ends a purchase in two steps. It sends action ("capture" or "void") to pay, and
// then records the matching change, op, in the listing.
func (m *market) finishPurchase(r *http.Request, l *Listing, action, op string) (any, error) {
	p := l.Purchase
	path := "/pay/transfers/" + p.Transfer + "/" + action
	key := "market-" + action + "-" + p.Transfer
	if err := m.services.post(r, path, key, struct{}{}, nil); err != nil {
		return nil, err
	}
	return m.propose(r.Context(), change{Do: op, ID: l.ID, Began: p.At, Transfer: p.Transfer})
}

// reconcilePurchase updates a purchase to match its transfer in pay, and returns the listing. The
// two can differ because a process was killed between two steps, or because the hold has expired.
// If pay is down, it returns the listing unchanged.
func (m *market) reconcilePurchase(r *http.Request, l *Listing) (any, error) {
	// Pay returns one transfer if we have its ID, and otherwise a page of candidates.
	var found struct {
		transfer
		Items []transfer
		Next  string
	}
	path := "/pay/transfers/" + l.Purchase.Transfer
	if l.Purchase.Transfer == "" {
		path = "/pay/transfers?reference=" + l.ID
	}
	if err := m.services.get(r, path, &found); err != nil {
		return l, nil
	}

	c := change{ID: l.ID, Began: l.Purchase.At}
	for _, t := range append(found.Items, found.transfer) {
		if t.paysFor(l) {
			c.Do = opByTransferStatus[t.Status]
			c.Transfer = t.ID
			break
		}
	}
	unpaid := c.Transfer == "" && found.Next == ""
	if unpaid && time.Since(l.Purchase.At) > reservationTimeout {
		c.Do = opRelease
	}
	if c.Do == "" || c.Do == opHold && c.Transfer == l.Purchase.Transfer {
		return l, nil // there is nothing new to record
	}
	return m.propose(r.Context(), c)
}
