package main

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"dongne/internal/serve"
)

// utcOffset is Korea's. Pay uses it for the dates in statements, and to reset daily limits.
const utcOffset = "+09:00"

// finalRejections are the problem codes which mean that pay holds no money for a request, and never
// will under the same idempotency key.
var finalRejections = []string{
	"insufficient-funds", "account-unknown", "account-closed", "limit-exceeded", "balance-overflow",
	"hold-expired",
}

// accountID returns the ID of a user's account in pay.
func accountID(user string) string { return "acct_" + user + ":" + currency }

// openAccount opens the user's account in pay. Pay rejects the request if the user has already
// opened the account outside the market.
func (m *market) openAccount(r *http.Request, user string) error {
	body := map[string]string{"user": user, "currency": currency, "utc_offset": utcOffset}
	return m.asCaller(r).post(r.Context(), "/pay/accounts", "market-wallet", body, nil)
}

// buyListing reserves a listing for the user, has pay hold their money, and records the transfer.
// If a process is killed between these steps, a retry continues the same purchase. If there is no
// retry, follow_pay.go finds out whether the user has paid.
func (m *market) buyListing(r *http.Request, user string) (any, error) {
	var body struct {
		Price int64 `json:"price"`
	}
	if err := serve.Decode(r, &body); err != nil {
		return nil, err
	}
	l := m.listing(r.PathValue("id"))
	if l == nil {
		return nil, errListingUnknown
	}
	if !l.isBuying(user) {
		if err := m.preparePurchase(r, l, user, body.Price); err != nil {
			return nil, err
		}
	}
	l, err := m.propose(r.Context(), change{Do: opBuy, ID: l.ID, By: user, Price: body.Price})
	if err != nil {
		return nil, err
	}
	if l.Purchase.Status != pending {
		return l, nil // a retry after the payment was recorded
	}
	return m.holdMoney(r, l)
}

// preparePurchase takes the steps that must succeed before a listing is reserved, so that nothing
// is reserved while pay or chat is down.
func (m *market) preparePurchase(r *http.Request, l *Listing, buyer string, price int64) error {
	if err := m.checkBlocks(r.Context(), l.Seller, buyer); err != nil {
		return err
	}
	// apply checks this again. Checking now avoids opening a room for a request that must fail.
	if err := l.checkPurchase(buyer, price); err != nil {
		return err
	}
	if err := m.openAccount(r, buyer); err != nil && rejectionCode(err) == "" {
		return err
	}
	return m.ensureRoom(r, l, buyer, l.Seller) // so that the seller hears of the payment
}

// holdMoney has pay hold the money for a pending purchase, and records the outcome if it is known.
func (m *market) holdMoney(r *http.Request, l *Listing) (*Listing, error) {
	p := l.Purchase
	key := fmt.Sprintf("market-%s-%d", l.ID, p.At.UnixNano())
	request := map[string]any{
		"from": accountID(p.Buyer), "to_user": l.Seller, "memo": l.Title, "reference": l.ID,
		"amount": map[string]any{"amount": p.Price, "currency": currency},
		"escrow": true, "expires_at": p.ExpiresAt,
	}
	var hold transfer
	if err := m.asCaller(r).post(r.Context(), "/pay/transfers", key, request, &hold); err != nil {
		if slices.Contains(finalRejections, rejectionCode(err)) {
			// If this write fails, pay rejects a retry too, and the retry releases the listing.
			_, _ = m.propose(r.Context(), change{Do: opRelease, ID: l.ID, Began: p.At})
		}
		return nil, err
	}
	l, err := m.propose(r.Context(), change{Do: opHold, ID: l.ID, Began: p.At, Transfer: hold.ID})
	if err == nil && l.Purchase.Transfer != hold.ID {
		return nil, errPurchaseOver // it timed out, and the item is no longer available
	}
	return l, err
}

// confirmReceipt lets the buyer confirm that they have the item, which pays the seller.
func (m *market) confirmReceipt(r *http.Request, user string) (any, error) {
	l, err := m.findListing(r.PathValue("id"), user)
	if err != nil {
		return nil, err
	}
	if l.Purchase.Transfer == "" || user != l.Purchase.Buyer {
		return nil, conflict("not-paid", "only a buyer who has paid can confirm receipt")
	}
	return m.finishPurchase(r, l, user, "capture", opCapture)
}

// requestCancel lets the buyer ask the seller to refund the held money.
func (m *market) requestCancel(r *http.Request, user string) (any, error) {
	return m.propose(r.Context(), change{Do: opRequestCancel, ID: r.PathValue("id"), By: user})
}

// refundPurchase lets the seller return the held money, which puts the listing on sale again.
func (m *market) refundPurchase(r *http.Request, user string) (any, error) {
	l, err := m.findListing(r.PathValue("id"), user)
	if err != nil {
		return nil, err
	}
	if l.Purchase.Transfer == "" || user != l.Seller {
		return nil, conflict("not-paid", "only the seller of a paid listing can refund it")
	}
	return m.finishPurchase(r, l, user, "void", opRelease)
}

// finishPurchase ends a purchase in two steps. It sends action ("capture" or "void") to pay, and
// then records the matching change, op, in the listing.
func (m *market) finishPurchase(r *http.Request, l *Listing, user, action, op string) (any, error) {
	p := l.Purchase
	path := "/pay/transfers/" + p.Transfer + "/" + action
	key := "market-" + action + "-" + p.Transfer
	if err := m.asCaller(r).post(r.Context(), path, key, struct{}{}, nil); err != nil {
		return nil, err
	}
	l, err := m.propose(r.Context(), change{Do: op, ID: l.ID, Began: p.At, Transfer: p.Transfer})
	if errors.Is(err, errPurchaseOver) { // pay's event was faster
		return m.findListing(r.PathValue("id"), user)
	}
	return l, err
}
