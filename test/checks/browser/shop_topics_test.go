package browser

// These tests check what a conversation shows about its listing and its new messages.

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// showsRooms waits until the conversations have exactly these labels, in alphabetical order.
func (p *tab) showsRooms(labels ...string) {
	p.t.Helper()
	const labelsJS = `[...rooms.options].slice(1).map(({ text }) => text).sort().join('|')`
	p.waitFor(strings.Join(labels, " and "), labelsJS+` === `+quoted(strings.Join(labels, "|")))
}

func TestShopConversationShowsItsListing(t *testing.T) {
	t.Parallel()
	shop := startShop(t)
	annaAPI, cyAPI := shop.addUser("anna"), shop.addUser("cy")
	boAPI := shop.addUser("bo")
	for _, id := range []string{"anna:1", "anna:2"} {
		shop.list(id, "Chair", 500)
		boAPI.Post("/shop/rooms", map[string]string{"listing": id}).Want(200)
	}
	anna, bo := shop.visit("anna"), shop.visit("bo")
	anna.showsRooms("(2) bo: Chair · ₩500", "bo: Chair · ₩500")

	const title = "<b>Oak</b> chair"
	shop.list("anna:1", title, 400)
	bo.updateAll()
	bo.showsRooms("anna: "+title+" · ₩400", "anna: Chair · ₩500")
	bo.pressInRow("listings", title, "Chat")
	bo.shows("#topic", title+"\nFor sale · ₩400")

	// A new conversation has its listing without a poll.
	anna.stopPolling()
	cyAPI.Post("/shop/rooms", `{"listing":"anna:1"}`).Want(200)
	anna.shows("#rooms", "cy: "+title+" · ₩400")

	bo.stopPolling()
	annaAPI.Delete("/shop/listings/2").Want(204)
	bo.pressInRow("listings", title, "Buy")
	bo.shows("#topic", title+"\nSold to you · ₩400")
	bo.shows("#rooms", "anna (Withdrawn): Chair")
	bo.runJS(`chat.scrollIntoView()`)
	bo.checkAccessibility("sold")
	anna.reload()
	anna.showsRooms("bo (Sold to bo): "+title+" · ₩400", "bo (Withdrawn): Chair",
		"cy (Sold to bo): "+title+" · ₩400")
	shop.visit("cy").showsRooms("anna (Sold to someone else): " + title + " · ₩400")

	// A room's name cannot pass for a listing.
	anna.choose(shop.createRoom("Bike · ₩1"))
	anna.wantJS(`[chat.hidden, topic.innerText]`, "false,")
}

func TestShopLateListingMovesNoField(t *testing.T) {
	t.Parallel()
	shop, anna := openSellersPhone(t, 0)
	shop.list("bo:1", "Bike", 500)
	anna.updateListings()
	anna.runJS(geometryJS)
	anna.runJS(`held = /GET .shop.rooms/`)
	anna.pressInRow("listings", "Bike", "Chat")
	anna.runJS(`rememberRow(send), release()`)
	anna.shows("#topic", "For sale")
	anna.wantJS(`[hasMoved(), isInSight(send.text)]`, "false,true")
}

func TestShopChatSectionShowsANewMessage(t *testing.T) {
	t.Parallel()
	shop, anna := openSellersPhone(t, 20)
	bike, lamp := shop.createRoom("Bike"), shop.createRoom("Lamp")
	anna.choose(bike)
	anna.runJS(geometryJS)
	anna.runJS(`rooms.scrollIntoView({ block: 'center' })`)
	lamp.say("Hello")
	anna.waitFor("a mark", `isInSight(unreadHere) && !isInSight(unread) && isInSight(rooms)`)
	anna.screenshot("unread")
	anna.do(chromedp.Click(chromedp.CSS("#unreadHere")))
	anna.shows("#messages", "Hello")
	anna.waitFor("no mark", `unreadHere.hidden`)
}
