package main

import (
	"errors"
	"net/http"
	"strings"

	"dongne/full/internal/people"
	"dongne/full/internal/serve"
)

// reserveListing reserves one of the user's listings for a buyer, optionally at a special price.
func (m *market) reserveListing(r *http.Request, user string) (any, error) {
	var body struct {
		Buyer string `json:"buyer"`
		Price *int64 `json:"price"`
	}
	if err := serve.Decode(r, &body); err != nil {
		return nil, err
	}
	c, err := versionedChange(r, opReserve, user)
	if err != nil {
		return nil, err
	}
	l, err := m.findListing(c.ID, user)
	if err != nil {
		return nil, err
	}
	c.Price = l.Price
	if body.Price != nil {
		c.Price = *body.Price
	}
	if err := validatePrice(c.Price); err != nil {
		return nil, err
	}
	// state.apply checks this again. Checking now avoids opening a chat room for a request that
	// must fail.
	if err := l.checkSellerChange(&c); err != nil {
		return nil, err
	}

	c.Buyer, err = m.resolveBuyer(r, l, body.Buyer)
	if err != nil {
		return nil, err
	}
	if c.Buyer == user {
		return nil, errYourOwn
	}
	if err := m.checkBlocks(r.Context(), user, c.Buyer); err != nil {
		return nil, err
	}
	if err := m.ensureRoom(r, l, c.Buyer, c.Buyer); err != nil {
		return nil, err
	}
	return m.proposeAndAcceptChat(r, c)
}

// proposeAndAcceptChat proposes a seller's change. If the listing is then reserved for a buyer, it
// also accepts that buyer's chat request on behalf of the seller.
func (m *market) proposeAndAcceptChat(r *http.Request, c change) (*Listing, error) {
	l, err := m.propose(r.Context(), c)
	if err != nil {
		return nil, err
	}
	for _, room := range l.Rooms {
		if room.belongsTo(l.Reservation.Buyer, l) {
			// If this fails, the seller can still accept the request in chat.
			_ = m.asCaller(r).post(r.Context(), "/chat/rooms/"+room.ID+"/accept", "", nil, nil)
		}
	}
	return l, nil
}

// cancelReservation puts one of the user's reserved listings on sale again.
func (m *market) cancelReservation(r *http.Request, user string) (any, error) {
	c, err := versionedChange(r, opUnreserve, user)
	if err != nil {
		return nil, err
	}
	return m.propose(r.Context(), c)
}

// resolveBuyer returns the user ID of the buyer that a request refers to. The reference has the
// meaning that package naming gives it, but the buyer must also exist.
func (m *market) resolveBuyer(r *http.Request, l *Listing, reference string) (string, error) {
	if reference == "" {
		return "", invalidOffer("buyer: must be a user ID or @login")
	}
	if l.hasRoomFor(reference) {
		return reference, nil
	}
	person, err := m.people.Resolve(r.Context(), r.Header.Get("Authorization"), reference)
	unsupported := errors.Is(err, people.ErrUnsupported)
	switch {
	case unsupported && !strings.HasPrefix(reference, "@"):
		return reference, nil // without auth, an ID cannot be checked
	case unsupported || errors.Is(err, people.ErrUnknown):
		return "", serve.Problem(http.StatusNotFound, "user-unknown",
			"cannot find the user %.80q", reference)
	case errors.Is(err, people.ErrThrottled):
		return "", serve.Problem(http.StatusTooManyRequests, "too-many-lookups", "%v", err).Retryable()
	case err != nil:
		return "", unavailable("auth", err)
	case person.ID != reference && m.hasActed(reference):
		return "", serve.Problem(http.StatusNotFound, "user-unknown",
			"cannot find the user with the ID %q; for the user with that login, send %q",
			reference, "@"+reference)
	case person.Gone:
		return "", errUserGone
	}
	return person.ID, nil
}
