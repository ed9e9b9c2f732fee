package main

// A transfer normally only moves forward. If pay starts with other data, such as a backup, a
// transfer can also go back, disappear or reappear. Pay has the money, so the market follows it.
//
// state.ByTransfer never forgets a transfer, and a transfer has all the terms of its purchase. The
// market can therefore rebuild a purchase whenever its transfer reappears. This file finds the
// differences, and state_correct.go applies them.

import (
	"context"
	"errors"
	"slices"
)

var errEmptyLedger = errors.New("pay has no transfers at all; check its DATA_DIR and STORE")

// knownTransfers returns the IDs of all transfers that have ever paid for a listing.
func (m *market) knownTransfers(id string) (known []string) {
	m.db.ReadLocal(func(s *state) {
		for transfer := range s.index.transfers[id] {
			if s.ByTransfer[transfer] == id {
				known = append(known, transfer)
			}
		}
	})
	return known
}

// correctListing calls correctPurchases with all of the listing's transfers.
func (m *market) correctListing(ctx context.Context, pay client, l *Listing) error {
	return m.correctPurchases(ctx, pay, l, m.knownTransfers(l.ID))
}

// correctPurchases makes a listing agree with the given transfers. Pay's responses are at least as
// new as l, unless pay has lost data. It fails if the listing changes during the comparison.
func (m *market) correctPurchases(ctx context.Context, pay client, l *Listing, ids []string) error {
	ids = slices.Sorted(slices.Values(ids)) // oldest first
	if i := slices.Index(ids, l.Purchase.Transfer); i > 0 {
		// Start with the current purchase, which may have to make way for another one.
		ids = slices.Concat(ids[i:i+1], ids[:i], ids[i+1:])
	}
	for _, id := range ids {
		t, err := fetchTransfer(ctx, pay, id)
		if err != nil {
			return err
		}
		c, ok := l.correctionFor(t)
		if !ok && id == l.Purchase.Transfer {
			c, ok = l.changeFor(t)
		}
		if !ok {
			continue
		}
		if t.Status == lost {
			if err := m.checkLedger(ctx, pay); err != nil {
				return err
			}
		}
		l, err = m.propose(ctx, c)
		if err != nil {
			return err
		}
		if c.Do == opCorrect {
			m.logger.Warn("pay's data was replaced, so a purchase was corrected",
				"listing", l.ID, "transfer", id, "to", c.Status)
		}
	}
	return nil
}

// checkLedger fails if pay has no transfer at all. Its disk is then probably missing, and notices
// about lost payments could not be recalled.
func (m *market) checkLedger(ctx context.Context, caller client) error {
	const path = "/pay/transfers?limit=1"
	var page struct {
		Items []struct{}
		Next  string
	}
	err := m.pay.get(ctx, path, &page)
	if lacksAccess(err) {
		err = caller.get(ctx, path, &page) // has only the caller's transfers
	}
	if err == nil && len(page.Items) == 0 && page.Next == "" {
		return unavailable("pay", errEmptyLedger)
	}
	return err
}

// correctionFor returns the change that makes the listing agree with t, which must have paid for
// it at some time. It returns false if they agree, or if t has only moved forward (see changeFor).
func (l *Listing) correctionFor(t transfer) (change, bool) {
	p, current := t.purchase(), l.Purchase
	c := change{
		Do: opCorrect, ID: l.ID, Version: l.Version,
		Purchase: p, Status: p.Status, Expired: t.Status == "expired",
	}
	last := l.Corrections[t.ID].To
	switch {
	case current.isPaid() && current.Transfer == t.ID:
		lostCapture := current.Status == captured && t.Status != captured
		wentBack := p.Status != "" && (lostCapture || p.Refunded < current.Refunded)
		return c, p.Status == lost || wentBack
	case current.isPaid() && p.isPaid():
		c.Status = duplicate
		return c, last != duplicate
	case p.Status == refunded:
		return c, last == lost || last == duplicate
	}
	return c, p.isPaid() // if a refunded payment is lost, the buyer has the money either way
}

// mayHaveLostPurchase reports whether a purchase of the listing could reappear in pay.
func (l *Listing) mayHaveLostPurchase() bool {
	return len(l.Corrections) > 0 || len(l.TimedOut) > 0
}
