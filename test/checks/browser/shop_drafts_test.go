package browser

// These tests check that the shop's page keeps what a user has typed, until they log out.

import (
	"testing"

	"dongne/test/checks/internal/product"
)

const sellFormJS = `[sell.item.value, sell.price.value, sell.description.value, save.textContent]`

func TestShopReloadKeepsMessagesAndDrafts(t *testing.T) {
	t.Parallel()
	inBothModes(t, func(t *testing.T, shop runningShop) {
		shop.addUser("anna")
		bike, lamp := shop.createRoom("Bike"), shop.createRoom("Lamp")
		anna := shop.visit("anna")
		anna.runJS(interceptJS)
		anna.choose(lamp)
		anna.runJS(`rejected = /POST/`)
		anna.retypeAndEnter("#send input", "secret offer")
		anna.shows("#unsent", "Not sent.")

		// Chat stores the first of these, but the page gets no response.
		anna.choose(bike)
		anna.runJS(`window.realFetch = fetch, fetch = (path, options) =>
			realFetch(path, options).then((response) => options.body ? new Promise(() => {}) : response)`)
		texts := []string{"1", "2", "3", "4", "5"}
		for _, text := range texts {
			anna.retypeAndEnter("#send input", text)
		}
		anna.waitFor("five pending messages", `messages.children.length === 1 && unsent.children.length === 5`)
		anna.retype("#send input", "secret address")
		anna.retype("#sell [name=item]", "secret desk")
		anna.retype("#sell [name=description]", "두 줄\n설명")

		anna.reload()
		anna.wantJS(sellFormJS, "secret desk,,두 줄\n설명,Sell")
		anna.waitFor("five sent messages", `messages.children.length === 5 && !unsent.checkVisibility()`)
		anna.wantJS(`send.text.value`, "secret address")
		anna.shows("#rooms", "(not sent) admin: Lamp")
		anna.choose(lamp)
		anna.shows("#unsent", "secret offer\nNot sent.")
		anna.wantJS(`send.text.value`, "")
		bike.wantTexts(t, texts...)
		lamp.wantTexts(t)

		anna.press("#logout")
		anna.wantForgotten("anna")
		anna.reload()
		anna.wantForgotten("anna")
	})
}

func TestShopReloadRestoresNoFinishedText(t *testing.T) {
	t.Parallel()
	shop, anna := openSellersPhone(t, 0)
	room := shop.createRoom("Bike")
	anna.choose(room)
	anna.retypeAndEnter("#send input", "secret address")
	anna.waitFor("a sent message", `messages.children.length === 1 && !unsent.checkVisibility()`)
	anna.runJS(`rejected = /POST/`)
	anna.retypeAndEnter("#send input", "secret offer")
	anna.pressInRow("unsent", "secret offer", "Discard")
	anna.submit("#sell", "item", "secret desk", "price", "7")
	anna.showsTitles("secret desk")
	anna.reload()
	anna.wantJS(`JSON.stringify(localStorage).includes('secret')`, "false")
}

func TestShopEachTabKeepsItsListing(t *testing.T) {
	t.Parallel()
	shop, first := openSellersPhone(t, 0)
	first.retype("#sell [name=item]", "Desk")
	second := first.openSiblingTab("second", shop.URL())
	second.waitFor("the draft", `sell.item.value === 'Desk'`)
	second.retype("#sell [name=item]", "Lamp")
	first.waitFor("the other draft", `JSON.stringify(localStorage).includes('Lamp')`)
	first.reload()
	first.wantJS(`sell.item.value`, "Desk")
}

func TestShopReloadWhileAListingIsSaved(t *testing.T) {
	t.Parallel()
	shop, anna := openSellersPhone(t, 0)
	sellWithoutResponse := func(title string) {
		t.Helper()
		anna.stopPolling()
		anna.runJS(loseListingsJS)
		anna.submit("#sell", "item", title, "price", "1,000")
		anna.waitFor("the outage", `outage.checkVisibility()`)
	}
	sellWithoutResponse("Bike")
	anna.reload()
	anna.shows("#status", "Bike is for sale.")
	anna.wantJS(sellFormJS, ",,,Sell")

	// If the text differs from the stored one, the form shows that Save replaces that listing.
	sellWithoutResponse("Lamp")
	anna.runJS(`sell.item.value = 'Red lamp'`)
	anna.reload()
	anna.shows("#status", "Lamp is for sale, so the form now edits")
	anna.wantJS(sellFormJS, "Red lamp,1000,,Save")
	anna.press("#save")
	anna.showsTitles("Red lamp", "Bike")
	found := product.Decode[struct{ Items []any }](shop.admin.Get("/search/search"))
	if len(found.Items) != 2 {
		t.Errorf("the shop has %v, want a lamp and a bike", found.Items)
	}
}

func TestShopEditFollowsItsListing(t *testing.T) {
	t.Parallel()
	shop, anna := openSellersPhone(t, 0)
	for _, title := range []string{"Bike", "Lamp", "Sofa"} {
		shop.list("anna:"+title, title, 7)
	}
	anna.updateListings()

	// An unchanged edit needs no question, and closes when its listing is gone.
	anna.pressInRow("listings", "Bike", "Edit")
	anna.runJS(`confirm = () => false, listings.querySelector('button').click()`)
	anna.wantJS(sellFormJS, "Sofa,7,,Save")
	shop.admin.Delete("/search/documents/anna:Sofa").Want(204)
	anna.updateAll()
	anna.shows("#sellHeading", "Sell an item")
	anna.wantJS(sellFormJS, ",,,Sell")

	// A changed one keeps its text, unless the user deletes the listing here.
	anna.pressInRow("listings", "Lamp", "Edit")
	anna.retype("#sell [name=description]", "Bright")
	shop.admin.Delete("/search/documents/anna:Lamp").Want(204)
	anna.reload()
	anna.shows("#sellNote", "sold or deleted")
	anna.wantJS(sellFormJS, "Lamp,7,Bright,Save")
	anna.pressWithKeyboard("cancel")
	anna.wantJS(`[sellNote.textContent, document.activeElement.id]`, ",save")

	anna.pressInRow("listings", "Bike", "Edit")
	anna.retype("#sell [name=description]", "Red")
	anna.pressInRow("listings", "Bike", "Delete")
	anna.shows("#status", "Bike is off the market.")
	anna.wantJS(sellFormJS, ",,,Sell")
}

func TestShopNewListingEndsTheSearch(t *testing.T) {
	t.Parallel()
	_, anna := openSellersPhone(t, 1)
	anna.search("cup")
	anna.retype("#sell [name=item]", "Desk")
	anna.retypeAndEnter("#sell [name=price]", "7")
	anna.showsTitles("Desk", "Cup 0")
	anna.wantJS(`[search.q.value, document.activeElement.name]`, ",price")

	anna.retype("#sell [name=item]", "Lamp")
	anna.retype("#sell [name=price]", "7")
	anna.pressWithKeyboard("save")
	anna.showsTitles("Lamp", "Desk", "Cup 0")
	anna.wantJS(`document.activeElement.id`, "save")
}
