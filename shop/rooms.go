// This file gives a listing one conversation with each buyer, and finds a conversation's listing.
//
// A room's name cannot identify it, because titles change and repeat, and anyone can choose any
// name. So the buyer always creates it with the idempotency key room:LISTING, and chat responds to
// a repetition with the same room.

package shop

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"dongne/internal/serve"
)

const maxRoomNameRunes = 60 // Chat allows 256 bytes.

// A room is a conversation in chat.
type room struct {
	ID      string   `json:"id"`
	Kind    string   `json:"kind"`
	Name    string   `json:"name,omitzero"`
	Owner   string   `json:"owner"`
	Members []string `json:"members"`
	Key     string   `json:"key,omitzero"`
}

// listing returns the ID of the listing that a room is about, or "". Anyone can create a room with
// any key, so this checks that its only other member is the seller.
func (r room) listing() string {
	id, hasPrefix := strings.CutPrefix(r.Key, "room:")
	seller, _, _ := strings.Cut(id, ":")
	members := []string{min(r.Owner, seller), max(r.Owner, seller)}
	if !hasPrefix || !listingID.MatchString(id) || !slices.Equal(r.Members, members) {
		return ""
	}
	return id
}

// postRoom responds with the user's conversation about a listing, which it creates if necessary.
func (s *shop) postRoom(w http.ResponseWriter, r *http.Request, user string) error {
	var about struct{ Listing string }
	body, err := readBody(w, r)
	if err != nil {
		return err
	}
	const advice = `; send a body like {"listing":"anna:k1"}`
	if err := serve.DecodeStrictly(body, &about); err != nil {
		return invalidRequest("%.200v"+advice, err)
	}
	if !listingID.MatchString(about.Listing) {
		return invalidRequest("the listing %.110q is not SELLER:KEY"+advice, about.Listing)
	}
	if err := s.gateway.CheckOn("chat"); err != nil {
		return err
	}
	buyer, title, err := s.findBuyerAndTitle(r.Context(), about.Listing, user)
	if err != nil {
		return err
	}
	found, err := s.openRoom(r.Context(), about.Listing, buyer, title)
	if err != nil {
		return err
	}
	return serve.WriteJSON(w, 200, found)
}

// findBuyerAndTitle reads them from the sale, if the user has sold or bought the listing. Otherwise
// the user is the buyer, and the listing must be for sale and not their own.
func (s *shop) findBuyerAndTitle(
	ctx context.Context, id, user string,
) (buyer, title string, err error) {
	last := s.sales.last(id)
	if last.State == saleSold && (user == last.Seller || user == last.Buyer) {
		return last.Buyer, last.Title, nil
	}
	if strings.HasPrefix(id, user+":") {
		return "", "", invalidRequest("your listing %q has no buyer to chat with", id)
	}
	if err := s.gateway.CheckOn("search"); err != nil {
		return "", "", err
	}
	var listing struct{ Title string }
	err = s.callAs(ctx, user, "search", "GET /documents/"+id, "", "", &listing)
	return user, listing.Title, err
}

// openRoom returns the buyer's room for a listing. A new one is named after the title.
func (s *shop) openRoom(ctx context.Context, id, buyer, title string) (room, error) {
	seller, _, _ := strings.Cut(id, ":")
	name := fmt.Sprintf("%.*s", maxRoomNameRunes, title)
	request := map[string]any{"kind": "group", "name": name, "members": []string{seller}}
	body, _ := json.Marshal(request) // Strings cannot fail.
	var created room
	createErr := s.callAs(ctx, buyer, "chat", "POST /rooms", "room:"+id, string(body), &created)
	if !hasCode(createErr, "idempotency-key-reused") {
		return created, createErr
	}

	// The room has an earlier title, unless the buyer has used the key for something else.
	var page struct{ Items []room }
	if err := s.callAs(ctx, buyer, "chat", "GET /rooms?key=room:"+id, "", "", &page); err != nil {
		return room{}, err
	}
	if len(page.Items) == 0 || page.Items[0].listing() != id {
		return room{}, createErr
	}
	return page.Items[0], nil
}

// A topic is the listing that a room is about, as it is now.
type topic struct {
	Room    string `json:"room"`
	Listing string `json:"listing"`
	State   string `json:"state"`
	Title   string `json:"title,omitzero"`
	Price   int64  `json:"price,omitzero"`
	Buyer   string `json:"buyer,omitzero"`
}

// getTopics responds with the topics of the rooms on the user's first page in chat.
func (s *shop) getTopics(w http.ResponseWriter, r *http.Request, user string) error {
	if err := s.gateway.CheckOn("chat", "search"); err != nil {
		return err
	}
	var page struct{ Items []room }
	if err := s.callAs(r.Context(), user, "chat", "GET /rooms?limit=200", "", "", &page); err != nil {
		return err
	}
	topics := []topic{} // never null
	for _, listed := range page.Items {
		if listed.listing() == "" {
			continue
		}
		found, err := s.readTopic(r.Context(), listed, user)
		if err != nil {
			return err
		}
		topics = append(topics, found)
	}
	return serve.WriteJSON(w, 200, map[string]any{"items": topics})
}

// readTopic needs no lock, because it reads the sale last. A listing that a sale has deleted
// therefore never appears as withdrawn.
func (s *shop) readTopic(ctx context.Context, r room, user string) (topic, error) {
	t := topic{Room: r.ID, Listing: r.listing(), State: "for-sale"}
	var listing struct {
		Title string
		Price int64
	}
	err := s.callAs(ctx, user, "search", "GET /documents/"+t.Listing, "", "", &listing)
	if err != nil && !hasCode(err, "unknown") {
		return topic{}, err
	}
	t.Title, t.Price = listing.Title, listing.Price
	last := s.sales.last(t.Listing)
	switch {
	case last.State == saleOpen:
		t.State, t.Title, t.Price = "pending", last.Title, last.Price
	case last.State == saleSold:
		t.State, t.Title, t.Price = "sold", last.Title, last.Price
		if user == last.Seller || user == last.Buyer {
			t.Buyer = last.Buyer
		}
	case err != nil:
		t.State = "withdrawn"
	}
	return t, nil
}
