package main

// Every correction can be undone, because the listing keeps the fields that it replaced. For
// example, junho was refunded, and the seller has reserved the item for sora. In an older ledger,
// junho's money is still held, so that purchase replaces the reservation. When the refund reappears
// or is repeated, sora gets the reservation back.

import (
	"maps"
	"slices"

	"dongne/full/internal/people"
)

// A correction can report these statuses in addition to a purchase's statuses.
const (
	lost      = "lost"      // pay does not have the transfer
	duplicate = "duplicate" // pay has the transfer, but also another one that pays for the listing
)

// A correction records that a purchase was removed from a listing or put back.
type correction struct {
	To          string // the purchase's new status
	WasRefunded bool   `json:",omitzero"`

	// These are the listing's fields before the correction.
	Status      string      `json:",omitzero"`
	Reservation Reservation `json:",omitzero"`
	Purchase    Purchase    `json:",omitzero"`
}

// correct applies a change from correctionFor, and notifies the listing's rooms.
func (s *state) correct(c *change) (*Listing, error) {
	before, p := s.Listings[c.ID], c.Purchase
	if err := before.checkVersion(c); err != nil {
		return nil, err
	}
	l := new(*before)
	l.Version++ // even if only l.Corrections changes, so that no other process repeats the change

	current := l.Purchase
	switch {
	case c.Status == lost:
		p = current
		s.removePurchase(l)
		s.notifyBuyer(l, p.Buyer, paymentLost, p.Price)
	case c.Status == duplicate:
		l.removeRefund(p)
		l.setCorrection(p, correction{To: duplicate})
		s.notifyBuyer(l, p.Buyer, paidTwice, p.Price)
	case c.Status == refunded:
		if current.Transfer == p.Transfer { // this ledger has returned the money without a capture
			l.setPurchase(current, held, 0)
			l.release(c)
			s.undoAfterRefund(l, p, c.Expired)
		}
		l.addRefund(p)
		l.setCorrection(p, correction{To: refunded})
		s.notifyBuyer(l, p.Buyer, moneyReturned, p.Price)
	case current.isPaid():
		l.setPurchase(current, p.Status, p.Refunded)
		s.notifyLostStep(l, current.Refunded)
	default:
		s.restorePurchase(l, p)
	}
	s.store(before, l, c)
	s.notifyRooms(before, l, c, p.Buyer)
	return l, nil
}

// removePurchase ends the current purchase, whose transfer is lost.
func (s *state) removePurchase(l *Listing) {
	p := l.Purchase
	last := l.Corrections[p.Transfer]
	l.setCorrection(p, correction{To: lost, Reservation: l.Reservation, Purchase: p})
	l.setPurchase(p, lost, 0)
	l.losePurchase()
	s.undo(l, last)
	if last.WasRefunded {
		l.addRefund(p)
	}
}

// losePurchase ends a purchase whose transfer is lost. The buyer may already have the item, so it
// stays reserved for them. The purchase counts as timed out, because another attempt to pay for it
// may have reached another ledger.
func (l *Listing) losePurchase() {
	p := l.Purchase
	p.Status, p.Transfer = pending, ""
	l.TimedOut = append(slices.Clip(l.TimedOut), p)
	l.Purchase = Purchase{}
	if l.Status != deleted {
		l.Reservation = Reservation{Buyer: p.Buyer, Price: p.Price}
	}
}

// restorePurchase makes p the current purchase again. The buyer has already paid, so the rules for
// a new purchase do not apply.
func (s *state) restorePurchase(l *Listing, p Purchase) {
	switch l.Purchase.Status {
	case pending:
		l.release(&change{TimedOut: true})
	case refunded:
		l.addRefund(l.Purchase)
	}
	last, refund := l.Corrections[p.Transfer], l.Refunds[p.Buyer]
	wasRefunded := last.To != lost && refund.Transfer != "" && !refund.At.Before(p.At)
	l.setCorrection(p, correction{
		To: p.Status, WasRefunded: wasRefunded || refund.Transfer == p.Transfer,
		Status: l.Status, Reservation: l.Reservation,
	})
	l.removeRefund(p)
	isSame := func(other Purchase) bool { return other.At.Equal(p.At) }
	l.TimedOut = slices.DeleteFunc(slices.Clone(l.TimedOut), isSame)

	known := p // a stored copy is better, because it has the buyer's request to cancel
	l.Reservation = Reservation{}
	if last.To == lost {
		known, l.Reservation = last.Purchase, last.Reservation
	} else if refund.Transfer == p.Transfer {
		known = refund
	}
	l.setPurchase(known, p.Status, p.Refunded)

	switch {
	case wasRefunded:
		s.notifyLostStep(l, p.Price)
	case p.Status == held:
		s.notifyBuyer(l, p.Buyer, paymentBack, p.Price)
	default:
		s.notifyBuyer(l, p.Buyer, saleBack, p.Price)
	}
}

// setPurchase makes p the current purchase, with the given status and refunded amount.
func (l *Listing) setPurchase(p Purchase, status string, refundedAmount int64) {
	p.Status, p.Refunded = status, refundedAmount
	l.Purchase = p
	switch {
	case l.Status == deleted:
		l.Reservation = Reservation{}
	case status == captured:
		l.Status, l.Reservation = sold, Reservation{}
	default:
		l.Status = reserved
	}
}

// notifyLostStep tells the current buyer that pay has lost a capture or a refund.
func (s *state) notifyLostStep(l *Listing, refundedBefore int64) {
	if p := l.Purchase; p.Status == held {
		s.notifyBuyer(l, p.Buyer, heldAgain, p.Price)
	} else {
		s.notifyBuyer(l, p.Buyer, refundLost, refundedBefore-p.Refunded)
	}
}

// undoAfterRefund undoes the correction, if any, that put back a purchase that is now refunded.
func (s *state) undoAfterRefund(l *Listing, p Purchase, expired bool) {
	last := l.Corrections[p.Transfer]
	mustStayReserved := expired && last.Status == onSale // the buyer may have the item
	wasStandIn := last.Reservation.Buyer == p.Buyer      // see losePurchase
	if last.WasRefunded || !(mustStayReserved || wasStandIn) {
		s.undo(l, last)
	}
}

// undo gives a listing the fields back that restorePurchase replaced, if there are any.
func (s *state) undo(l *Listing, last correction) {
	if last.Status == "" || l.Status == deleted {
		return
	}
	l.Status, l.Reservation = last.Status, last.Reservation
	if l.Status != sold {
		l.Purchase = Purchase{} // a refunded sale no longer matters
	}
	if s.Gone[l.Reservation.Buyer] == people.Deleted && !l.Reservation.Expired {
		l.cancelReservation()
	}
}

func (l *Listing) setCorrection(p Purchase, c correction) {
	corrections := map[string]correction{}
	maps.Copy(corrections, l.Corrections)
	corrections[p.Transfer] = c
	l.Corrections = corrections
}

func (l *Listing) removeRefund(p Purchase) {
	if l.Refunds[p.Buyer].Transfer == p.Transfer {
		l.Refunds = maps.Clone(l.Refunds)
		delete(l.Refunds, p.Buyer)
	}
}
