package main

import (
	"context"
	"net/http"
	"net/url"
	"regexp"
	"slices"

	"dongne/full/internal/serve"
)

// originalPhoto matches the path of an uploaded photo, to which a width can be appended.
var originalPhoto = regexp.MustCompile(`^/photos/photos/[^/]+$`)

// contactSeller opens the chat room in which the user and the seller discuss a listing.
func (m *market) contactSeller(r *http.Request, user string) (any, error) {
	l, err := m.findListing(r.PathValue("id"), user)
	if err != nil {
		return nil, err
	}
	id, err := m.openRoom(r, l, user, l.Seller)
	return map[string]string{"id": id}, err
}

// listRooms returns the chat rooms about one of the user's own listings, so that the seller can see
// which buyers are interested.
func (m *market) listRooms(r *http.Request, user string) (any, error) {
	l, err := m.findListing(r.PathValue("id"), user)
	if err != nil {
		return nil, err
	}
	if l.Seller != user {
		return nil, errNotYours
	}
	// Try again to open the seller's account in pay, in case pay was down for so long that
	// openAccountLater gave up. That needs a valid token of the seller, which this request has.
	go m.asCaller(r).openAccount(m.backgroundCtx, user)

	var rooms []room
	m.db.ReadLocal(func(s *state) { rooms = s.activeRooms(l) })
	return map[string]any{"items": rooms}, nil
}

// statusLabels has the text that chat shows for each status.
var statusLabels = map[string]translation{
	onSale: {"For sale", "판매 중"}, reserved: {"Reserved", "예약 중"}, sold: {"Sold", "판매 완료"},
	hidden: {"Hidden", "숨김"}, deleted: {"Removed", "삭제됨"},
}

// getChatItem describes a listing for the bar that chat shows above each room about the listing. A
// buyer sees the price that they paid or were promised. The seller always sees the listed price,
// because the request does not specify which buyer's room is open.
func (m *market) getChatItem(r *http.Request, user string) (any, error) {
	l, err := m.findListing(r.PathValue("id"), user)
	if err != nil {
		return nil, err
	}
	price := l.Price
	if l.Purchase.Buyer == user {
		price = l.Purchase.Price
	} else if l.Reservation.Buyer == user {
		price = l.Reservation.Price
	}
	label := translation{formatMoney(price), formatMoney(price)}
	if price == 0 {
		label = translation{"Free", "나눔"}
	}
	return map[string]any{"title": l.Title, "price": label, "status": statusLabels[l.Status]}, nil
}

// openRoom opens the chat room of a buyer and the seller, and returns its ID. Chat returns the
// existing room if there is one. openRoom records the room in the listing, so that the room gets
// notices.
//
// The room is opened on behalf of r's caller, who is either the buyer or the seller. invitee is the
// other one of the two.
func (m *market) openRoom(r *http.Request, l *Listing, buyer, invitee string) (string, error) {
	item := map[string]string{"id": l.ID, "title": l.Title}
	if len(l.Photos) > 0 && originalPhoto.MatchString(l.Photos[0]) {
		item["image"] = l.Photos[0] + "/320"
	}
	body := map[string]any{
		"kind": "direct", "members": []string{invitee}, "item": item,
		"data": map[string]string{"url": "/market/#l/" + l.ID},
	}
	const path = "/chat/rooms?exact=true" // a stored ID must not match another user's login
	var opened struct{ ID string }
	err := m.asCaller(r).post(r.Context(), path, "", body, &opened)
	if err != nil || slices.Contains(l.Rooms, room{ID: opened.ID, Buyer: buyer}) {
		return opened.ID, err
	}
	_, err = m.propose(r.Context(), change{Do: opAddRoom, ID: l.ID, By: buyer, Room: opened.ID})
	return opened.ID, err
}

// ensureRoom calls openRoom, unless the listing already has a room for the buyer.
func (m *market) ensureRoom(r *http.Request, l *Listing, buyer, invitee string) error {
	if l.hasRoomFor(buyer) {
		return nil
	}
	_, err := m.openRoom(r, l, buyer, invitee)
	return err
}

func (l *Listing) hasRoomFor(buyer string) bool {
	return slices.ContainsFunc(l.Rooms, func(r room) bool { return r.Buyer == buyer })
}

// checkBlocks fails if either of the users a and b has blocked the other, or if chat is down. Chat
// stores the blocks. The market asks chat every time, because an outdated copy could let a blocked
// user through.
func (m *market) checkBlocks(ctx context.Context, a, b string) error {
	a, b = url.PathEscape(a), url.PathEscape(b)
	for _, path := range []string{a + "/blocks/" + b, b + "/blocks/" + a} {
		var block struct{ Blocked bool }
		err := m.chat.get(ctx, "/chat/users/"+path+"?exact=true", &block)
		switch {
		case lacksAccess(err):
			return nil // blocks cannot be read: chat is too old, or the market has no client in auth
		case err != nil:
			return err
		case block.Blocked:
			return serve.Problem(http.StatusForbidden, "blocked", "one of you has blocked the other")
		}
	}
	return nil
}
