// This file gives a listing one conversation with each buyer.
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
}

// postRoom responds with the user's conversation about a listing, which it creates if necessary.
func (s *shop) postRoom(w http.ResponseWriter, r *http.Request, user string) error {
	var topic struct{ Listing string }
	body, err := readBody(w, r)
	if err != nil {
		return err
	}
	const advice = `; send a body like {"listing":"anna:k1"}`
	if err := serve.DecodeStrictly(body, &topic); err != nil {
		return invalidRequest("%.200v"+advice, err)
	}
	if !listingID.MatchString(topic.Listing) {
		return invalidRequest("the listing %.110q is not SELLER:KEY"+advice, topic.Listing)
	}
	if err := s.gateway.CheckOn("chat"); err != nil {
		return err
	}
	buyer, title, err := s.findBuyerAndTitle(r.Context(), topic.Listing, user)
	if err != nil {
		return err
	}
	found, err := s.openRoom(r.Context(), topic.Listing, buyer, title)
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
	members := []string{min(buyer, seller), max(buyer, seller)}
	if len(page.Items) == 0 || !slices.Equal(page.Items[0].Members, members) {
		return room{}, createErr
	}
	return page.Items[0], nil
}
