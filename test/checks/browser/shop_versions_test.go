package browser

// These tests change a listing after a buyer or its seller has seen it.

import (
	"testing"

	"dongne/test/checks/internal/product"
)

// describeBike stores the seller's listing "bike", as another of their devices would.
func (s runningShop) describeBike(seller product.Client, description string) {
	listing := map[string]any{"title": "Bike", "body": description, "price": 500, "region": s.region}
	seller.Put("/shop/listings/bike", listing).Want(204)
}

// saveAndAnswer presses Save, and gives one answer to all questions, whose text it collects in
// the global variable "questions".
func (p *tab) saveAndAnswer(answer string) {
	p.t.Helper()
	p.runJS(`window.questions = '', confirm = (text) => (questions += text, ` + answer + `)`)
	p.runJS(`save.click()`)
	p.waitFor("the end of the action", `!sell.ariaBusy`)
}

func TestShopBuyerPaysOnlyForTheDescriptionThatTheySaw(t *testing.T) {
	t.Parallel()
	shop := startShop(t)
	anna, boAPI := shop.addUser("anna"), shop.addUser("bo")
	shop.describeBike(anna, "With a helmet")
	bo := shop.visit("bo")
	bo.shows("#listings", "With a helmet")
	bo.runJS(`window.buyBike = listings.querySelector('button:last-of-type')`)
	bo.stopPolling() // Only the purchase can update the row.

	shop.describeBike(anna, "Only the empty box")
	bo.runJS(`confirm = (text) => window.question = text, buyBike.click()`)
	bo.shows("#status", "The listing has changed, so you have paid nothing.")
	bo.wantJS(`question.endsWith('With a helmet')`, "true")
	bo.shows("#listings", "Only the empty box")
	bo.checkBothWidths("changed")
	boAPI.Get("/pay/accounts/acct_bo:KRW").Want(200).WantText(`"100000"`)
	boAPI.Get("/shop/sales").Want(200).WantText(`"items":[]`)

	bo.runJS(loseResponsesJS)
	bo.pressInRow("listings", "Only the empty box", "Buy")
	bo.shows("#status", "You have bought Bike.")
	bo.shows("#balance", "₩99,500")
}

// startEditing opens anna's listing in the form, and types the description "Mine".
func startEditing(t *testing.T) (shop runningShop, otherDevice product.Client, anna *tab) {
	shop = startShop(t)
	otherDevice = shop.addUser("anna")
	shop.describeBike(otherDevice, "First")
	anna = shop.visit("anna")
	anna.pressInRow("listings", "Bike", "Edit")
	anna.retype("#sell [name=description]", "Mine")
	return shop, otherDevice, anna
}

func TestShopOutdatedEditAsksBeforeItReplaces(t *testing.T) {
	t.Parallel()
	shop, otherDevice, anna := startEditing(t)
	shop.describeBike(otherDevice, "Second")
	anna.updateListings() // The form still has the first version.

	for range 2 { // A second press of Save does not count as a confirmation.
		anna.saveAndAnswer("false")
		anna.wantJS(`questions.endsWith('Bike\n₩500\nSecond')`, "true")
		anna.shows("#status", "your text is not saved")
		anna.wantJS(`sell.description.value`, "Mine")
		otherDevice.Get("/search/documents/anna:bike").Want(200).WantText("Second")
	}
	anna.checkBothWidths("outdated")

	// A confirmation covers only the version that it has shown.
	anna.runJS(interceptJS)
	anna.runJS(`confirm = () => (held = /PUT/, true), save.click()`)
	anna.waitFor("the confirmed request", `waiting.length === 1`)
	shop.describeBike(otherDevice, "Third")
	anna.runJS(`confirm = (text) => (questions = text, false), release()`)
	anna.waitFor("another question", `questions.endsWith('Third') && !sell.ariaBusy`)
	anna.shows("#listings", "Third")

	anna.saveAndAnswer("true")
	anna.shows("#status", "Bike is saved.")
	otherDevice.Get("/search/documents/anna:bike").Want(200).WantText("Mine")
}

func TestShopEditAfterALostResponse(t *testing.T) {
	t.Parallel()
	_, otherDevice, anna := startEditing(t)
	anna.runJS(loseListingsJS)
	anna.runJS(`confirm = () => false, save.click()`)
	anna.waitFor("the outage", `outage.checkVisibility()`)
	anna.runJS(`isLosing = false`)
	anna.shows("#status", "Bike is saved.")
	otherDevice.Get("/search/documents/anna:bike").Want(200).WantText("Mine")
}
