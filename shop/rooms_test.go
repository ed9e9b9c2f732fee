package shop

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

func testRooms(c client) {
	admin, ida, jun, kim := c.logIn("admin"), c.logIn("ida"), c.logIn("jun"), c.logIn("kim")
	list := func(key, title string) {
		ida.want("PUT /shop/listings/"+key, strings.Replace(bike, "bike", title, 1), 204, "")
	}
	list("1", "bike")
	list("2", "bike")
	first, second := jun.openRoom("ida:1"), jun.openRoom("ida:2")
	ofKim := kim.openRoom("ida:1")
	if first.ID == second.ID || first.ID == ofKim.ID {
		c.Errorf("the rooms are %v, %v and %v, want three different ones", first, second, ofKim)
	}

	// Both titles change, and the seller's own room has one of the new ones.
	list("1", "car")
	list("2", "red bike")
	ida.want("POST /chat/rooms", `{"kind":"group","name":"car","members":["jun"]}`, 201, "")
	jun.wantRoom("ida:1", first.ID)
	jun.wantRoom("ida:2", second.ID)

	list("long", strings.Repeat("🚲", 125))
	if got, want := jun.openRoom("ida:long").Name, strings.Repeat("🚲", 60); got != want {
		c.Errorf("the room's name is %q, want %q", got, want)
	}
	jun.want("POST /shop/wallet", "", 204, "")
	admin.deposit("jun", 2000)
	kim.buy("ida:2", 1000, 409, "insufficient-funds") // A canceled sale has no buyer.
	ida.want("POST /shop/rooms", `{"listing":"ida:2"}`, 400, "no buyer")
	jun.buy("ida:1", 1000, 204, "")
	jun.wantRoom("ida:1", first.ID)
	ida.wantRoom("ida:1", first.ID)
	kim.want("POST /shop/rooms", `{"listing":"ida:1"}`, 404, "unknown")

	// The seller is the first to ask.
	list("3", "lamp")
	jun.buy("ida:3", 1000, 204, "")
	jun.wantRoom("ida:3", ida.openRoom("ida:3").ID)

	kim.with("Idempotency-Key", "room:ida:2").
		want("POST /chat/rooms", `{"kind":"group","name":"red bike","members":["ida","jun"]}`, 201, "")
	kim.want("POST /shop/rooms", `{"listing":"ida:2"}`, 422, "idempotency-key-reused")
	kim.with("Idempotency-Key", "room:ida:long").
		want("POST /chat/rooms/"+ofKim.ID+"/messages", `{"text":"hi"}`, 201, "")
	kim.want("POST /shop/rooms", `{"listing":"ida:long"}`, 422, "idempotency-key-reused")
	kim.want("POST /shop/rooms", `{"listing":"ida:../1"}`, 400, "SELLER:KEY")
	kim.want("POST /shop/rooms", `{"listing":"ida:2","buyer":"jun"}`, 400, "buyer")
	for _, service := range []string{"chat", "search"} {
		admin.setSwitches("off", service)
		jun.want("POST /shop/rooms", `{"listing":"ida:2"}`, 503, "switched-off")
		admin.setSwitches("on", service)
	}
}

func testTopics(c client) {
	admin, lea, mia, noa := c.logIn("admin"), c.logIn("lea"), c.logIn("mia"), c.logIn("noa")
	mia.want("GET /shop/rooms", "", 200, `{"items":[]}`)
	lea.want("PUT /shop/listings/1", bike, 204, "")
	lea.want("PUT /shop/listings/2", bike, 204, "")
	first, second, ofNoa := mia.openRoom("lea:1").ID, mia.openRoom("lea:2").ID, noa.openRoom("lea:1").ID

	// Only a room of its creator and the seller is about a listing.
	for key, members := range map[string]string{
		"room:lea:2": `["mia"]`, "room:lea:3": `["lea","mia"]`, "room:noa:1": `["mia"]`,
		"room:mia:../1": `["mia"]`, "mia:1": `["mia"]`,
	} {
		noa.with("Idempotency-Key", key).
			want("POST /chat/rooms", `{"kind":"group","members":`+members+`}`, 201, "")
	}
	lea.want("PUT /shop/listings/2", `{"title":"lamp","region":"r"}`, 204, "")
	mia.wantTopics(topic{second, "lea:2", "for-sale", "lamp", 0, ""},
		topic{first, "lea:1", "for-sale", "bike", 1000, ""})

	mia.buy("lea:1", 1000, 409, "insufficient-funds")
	lea.want("DELETE /shop/listings/2", "", 204, "")
	withdrawn := topic{second, "lea:2", "withdrawn", "", 0, ""}
	mia.wantTopics(withdrawn, topic{first, "lea:1", "for-sale", "bike", 1000, ""})

	admin.deposit("mia", 1000)
	c.setFault(&fault{route: "DELETE /documents", isApplied: true})
	mia.buy("lea:1", 1000, 502, "")
	mia.wantTopics(withdrawn, topic{first, "lea:1", "pending", "bike", 1000, ""})
	c.setFault(nil)
	mia.buy("lea:1", 1000, 204, "")
	sold := topic{first, "lea:1", "sold", "bike", 1000, "mia"}
	mia.wantTopics(withdrawn, sold)
	lea.wantTopics(topic{ofNoa, "lea:1", "sold", "bike", 1000, "mia"}, withdrawn, sold)
	noa.wantTopics(topic{ofNoa, "lea:1", "sold", "bike", 1000, ""})

	for _, route := range []string{"GET /documents", "GET /rooms"} {
		c.setFault(&fault{route: route})
		noa.want("GET /shop/rooms", "", 502, "") // Otherwise each room would wait for a hung search.
	}
	c.setFault(nil)
	for _, service := range []string{"chat", "search"} {
		admin.setSwitches("off", service)
		mia.want("GET /shop/rooms", "", 503, "switched-off")
		admin.setSwitches("on", service)
	}
}

func (c client) wantTopics(want ...topic) {
	c.Helper()
	var got struct{ Items []topic }
	must(c.T, json.Unmarshal([]byte(c.want("GET /shop/rooms", "", 200, "")), &got))
	if !slices.Equal(got.Items, want) {
		c.Errorf("GET /shop/rooms = %+v, want %+v", got.Items, want)
	}
}

func (c client) openRoom(listing string) (opened room) {
	c.Helper()
	body := c.want("POST /shop/rooms", fmt.Sprintf(`{"listing":%q}`, listing), 200, "")
	must(c.T, json.Unmarshal([]byte(body), &opened))
	return opened
}

func (c client) wantRoom(listing, id string) {
	c.Helper()
	if got := c.openRoom(listing); got.ID != id {
		c.Errorf("the room of %s is %v, want the ID %s", listing, got, id)
	}
}
