package main

import (
	"cmp"
	"net/http"
	"reflect"
	"slices"
	"time"

	"dongne/full/internal/people"
	"dongne/full/internal/serve"
)

// bumpInterval is the minimum time between two bumps of a listing.
const bumpInterval = 24 * time.Hour

var (
	errNotYours = serve.Problem(http.StatusForbidden, "not-yours", "only the seller can do this")
	errUserGone = conflict("user-gone", "the user's account is disabled or deleted")
)

// retryCreate returns the result of a repeated request to create the listing. It changes nothing.
func (l *Listing) retryCreate(offer *Offer) (*Listing, error) {
	switch {
	case !reflect.DeepEqual(l.FirstOffer, offer):
		return nil, serve.Problem(http.StatusUnprocessableEntity, "idempotency-key-reused",
			"this Idempotency-Key has already created listing %s with other details", l.ID)
	case l.Status == deleted:
		return nil, errListingUnknown
	}
	return l, nil
}

// create adds a listing. If a listing with that ID exists, the request is a retry and must have the
// same offer as the first attempt.
func (s *state) create(at time.Time, c *change) (*Listing, error) {
	existing := s.Listings[c.ID]
	switch {
	case s.Gone[c.By] == people.Deleted: // the user was deleted while the request was in progress
		return nil, errUserGone
	case existing != nil:
		return existing.retryCreate(c.Offer)
	}
	l := &Listing{FirstOffer: c.Offer, RegionID: c.Region.ID, Public: Public{
		ID: c.ID, Seller: c.By, Offer: *c.Offer, CreatedAt: at, BumpedAt: at,
		Region: c.Region.Name, SellerGone: s.Gone[c.By] != "",
	}}
	if c.Person {
		s.People[c.By] = true
	}
	s.put(nil, l, c)
	return l, nil
}

// applySellerChange edits, bumps, deletes or reserves a listing.
func (s *state) applySellerChange(l *Listing, at time.Time, c *change) error {
	if err := l.checkSellerChange(c); err != nil {
		return err
	}
	switch c.Do {
	case opEdit:
		l.edit(c, s.onlyBuyer(l, c))
	case opBump:
		return l.bump(at)
	case opDelete:
		l.delete(c.By)
	case opReserve:
		if s.isGone(c.Buyer) {
			return errUserGone
		}
		l.Status = reserved
		l.Reservation = Reservation{Buyer: c.Buyer, Price: c.Price}
	case opUnreserve:
		l.cancelReservation()
	}
	return nil
}

// checkSellerChange returns an error if the user c.By is not allowed to make the change now.
func (l *Listing) checkSellerChange(c *change) error {
	soldAndLocked := l.Purchase.Status == captured && !c.mayDeleteSold()
	locked := l.Purchase.inProgress() || soldAndLocked
	switch {
	case l.Seller != c.By && !c.Operator:
		return errNotYours
	case locked && !c.Operator:
		return conflict("bought",
			"the listing cannot be changed because a buyer is paying or has paid for it")
	case c.Do == opReserve && !l.searchable():
		return cmp.Or(l.checkVersion(c), errNotOnSale)
	}
	return l.checkVersion(c)
}

// checkVersion fails if the change requires a version other than the listing's current one.
func (l *Listing) checkVersion(c *change) error {
	if c.Version != 0 && c.Version != l.Version {
		return serve.Problem(http.StatusPreconditionFailed, "listing-changed",
			"the listing now has version %d, not %d; get it again", l.Version, c.Version)
	}
	return nil
}

// onlyBuyer returns the one buyer who has a chat room about the listing. It returns "" if there is
// not exactly one active buyer, if any room's buyer is unknown, or if an earlier release wrote the
// change.
func (s *state) onlyBuyer(l *Listing, c *change) string {
	rooms := s.activeRooms(l)
	unknownBuyer := slices.ContainsFunc(l.Rooms, func(r room) bool { return r.Buyer == "" })
	if len(rooms) != 1 || unknownBuyer || c.isOld() {
		return ""
	}
	return rooms[0].Buyer
}

// edit replaces the offer. If the status changes to reserved and onlyBuyer is not empty, the
// listing is reserved for that buyer. If the new status is not reserved, any reservation is
// removed.
func (l *Listing) edit(c *change, onlyBuyer string) {
	switch {
	case c.Offer.Status != reserved:
		l.Reservation = Reservation{}
	case l.Status != reserved && onlyBuyer != "":
		l.Reservation = Reservation{Buyer: onlyBuyer, Price: c.Offer.Price}
	case l.Reservation.Buyer != "" && l.Reservation.Price == l.Price: // no special price was agreed
		l.Reservation.Price = c.Offer.Price
	case c.Offer.Price < l.Price && c.Format >= snapshotFormat:
		l.Reservation.Price = min(l.Reservation.Price, c.Offer.Price)
	}
	if c.Offer.Status != sold {
		l.Purchase = Purchase{} // a refunded sale no longer matters
	}
	l.Offer = *c.Offer
	l.Region, l.RegionID = c.Region.Name, c.Region.ID
}

func (l *Listing) bump(at time.Time) error {
	if next := l.BumpedAt.Add(bumpInterval); at.Before(next) {
		return conflict("lifted-already",
			"a listing can be bumped only once a day; try again at %s", next.Format(time.RFC3339))
	}
	l.BumpedAt = at
	return nil
}

// delete deletes the listing. Its purchase remains, so that the parties can still complete it.
func (l *Listing) delete(by string) {
	l.Status = deleted
	l.Reservation = Reservation{}
	l.DeletedBy = byOperator
	if by == l.Seller {
		l.DeletedBy = bySeller
	}
}

// cancelReservation removes the reservation. It puts a reserved listing on sale again, unless a
// purchase is in progress.
func (l *Listing) cancelReservation() {
	l.Reservation = Reservation{}
	if l.Status == reserved && !l.Purchase.inProgress() {
		l.Status = onSale
	}
}
