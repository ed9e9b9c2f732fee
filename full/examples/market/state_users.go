package main

import (
	"cmp"
	"maps"
	"slices"

	"dongne/full/internal/people"
)

// userStatus returns the status of a user's account, as far as the market knows.
func (s *state) userStatus(user string) string { return cmp.Or(s.Gone[user], people.Active) }

// unknown is the status of a seller whom auth does not know, because it runs on older or empty
// data. They cannot log in, so their listings are hidden. Nothing else changes, as they may return.
const unknown = "unknown"

// isGone reports whether a user's account is disabled or deleted.
func (s *state) isGone(user string) bool { return s.Gone[user] != "" && s.Gone[user] != unknown }

// setUserStatus records the new status of a user's account, and updates the listings that the user
// sells or is buying.
func (s *state) setUserStatus(c *change) {
	user, wasGone := c.By, s.isGone(c.By)
	if c.Status == people.Active {
		delete(s.Gone, user)
	} else {
		s.Gone[user] = c.Status
	}
	leaves := s.isGone(user) && !wasGone
	cancels := leaves
	if c.Format >= correctionFormat {
		// Without an event, the status disabled may come from outdated data.
		isResync := c.Feed != "" && c.Step.From == c.Step.To
		cancels = c.Status == people.Deleted || (leaves && !isResync)
	}

	for _, before := range s.listingsInvolving(user) {
		after := *before
		if user == after.Seller {
			after.setSellerStatus(c.Status)
		} else if leaves {
			// Money that is held stays held, because the buyer may already have the item.
			s.notifyBuyer(&after, user, buyerGone, after.Price)
		}
		if user != after.Seller && cancels && !after.Reservation.Expired {
			after.cancelReservation()
		}
		s.store(before, &after, c)
		if wasGone || leaves { // rooms get no notices about an unknown seller
			announced := *before
			announced.SellerGone = before.SellerGone && (wasGone || user != after.Seller)
			s.notifyRooms(&announced, &after, c, "")
		}
		if user == after.Seller && c.Status == people.Deleted {
			s.erase(&after) // only now, because store needs the photos to hide them
		}
	}
}

// erase removes the seller's texts, photos and location from a deleted listing. Its buyers still
// need the price and the purchase.
func (s *state) erase(l *Listing) {
	s.Outbox["search"] = slices.DeleteFunc(s.Outbox["search"], func(m message) bool {
		return m.Body != nil && m.Path == "/search/documents/"+l.ID // its deletion follows
	})
	l.Offer = Offer{
		Title: "삭제된 글 · Deleted listing", Photos: []string{},
		Price: l.Price, Category: l.Category, Status: l.Status,
	}
	l.FirstOffer = nil
	l.Region, l.RegionID = "", ""
}

// setSellerStatus hides the listing while the seller's account is not active, and deletes the listing
// when the account is deleted.
func (l *Listing) setSellerStatus(status string) {
	l.SellerGone = status != people.Active
	if status == people.Deleted && l.Status != deleted {
		l.delete(l.Seller)
	}
}

// listingsInvolving returns the listings that the given user sells, has a reservation for, or is
// paying for. They are sorted by ID, because the messages about them must be queued in the same
// order at every replay.
func (s *state) listingsInvolving(user string) []*Listing {
	found := s.filter(s.index.byUser[user], func(l *Listing) bool {
		isPaying := l.Purchase.Buyer == user && l.Purchase.inProgress()
		return l.Seller == user || l.Reservation.Buyer == user || isPaying
	})
	slices.SortFunc(found, func(a, b *Listing) int { return cmp.Compare(a.ID, b.ID) })
	return found
}

// users returns the IDs of all users whose status matters to the market. It may repeat an ID.
func (s *state) users() []string {
	users := slices.Collect(maps.Keys(s.Gone))
	for _, l := range s.Listings {
		users = append(users, l.Seller, l.Reservation.Buyer, l.Purchase.Buyer)
		for _, r := range l.Rooms {
			users = append(users, r.Buyer)
		}
	}
	return slices.DeleteFunc(users, func(user string) bool { return user == "" })
}

// activeRooms returns a listing's rooms, except those whose buyer is unknown, disabled or deleted.
func (s *state) activeRooms(l *Listing) []room {
	rooms := []room{}
	for _, r := range l.Rooms {
		if r.Buyer != "" && !s.isGone(r.Buyer) {
			rooms = append(rooms, r)
		}
	}
	return rooms
}
