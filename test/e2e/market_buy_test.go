package e2e

import (
	"dongne/internal/testutil/testwait"

	"github.com/chromedp/chromedp"
)

// findAndChat finds a listing by a misspelled word, and opens its room on chat's page.
func (m *marketTest) findAndChat(id string) {
	p := m.buyer
	testwait.Eventually(m.t, "the listing in the search index", func() bool {
		return eval[bool](p, "api('GET', 'listings?q=자전겨').then(({ items }) => "+
			"items.some((l) => l.id === "+quoted(id)+"))")
	})
	p.setField("#search input", "자전겨")
	p.until("the listing's card", cardJS(bicycle))
	eval[bool](p, cardJS(bicycle)+".click(), true")
	p.shownListing(bicycle)
	eval[bool](p, "document.querySelector('.about p a').click(), true")
	p.untilShown("h1", "Listings by")
	eval[bool](p, cardJS(bicycle)+".click(), true")

	p.choose("Chat")
	const inRoom = "location.pathname === '/chat/' && location.hash.includes('room=')"
	p.until("the room", inRoom)
	market := eval[string](p, "location.origin") + "/market/"
	room := eval[string](p, "new URLSearchParams(location.hash.slice(1)).get('room')")
	eval[bool](p, "location.assign("+quoted(market+"#room/"+room)+"), globalThis.leaving = true")
	p.until("the room, from an old link", "!globalThis.leaving && "+inRoom)
	p.do(chromedp.Navigate(market))
}

// reserveAndPay reserves a listing at a lower price, which a buyer without money then pays.
func (m *marketTest) reserveAndPay(id string) {
	seller, buyer := m.seller, m.buyer
	seller.showScreen("l/" + id)
	seller.choose("Reserve for a buyer")
	seller.untilShown("#sure option", "sora")
	seller.setField("#sure [name=price]", "4,000")
	seller.checkLooks(m.axe, "reserve")
	seller.choose("Reserve")
	seller.untilShown(".note", "Reserved for sora")
	seller.wantStored(id, "[l.price, l.reservation.price]", "7000,4000")

	buyer.showScreen("l/" + id)
	buyer.untilShown(".about .price", "₩4,000")
	buyer.untilShown(".note", "You need ₩4,000 more")
	buyer.choose("Pay safely")
	buyer.choose("Add ₩4,000 in play money")
	buyer.untilShown("#sure[open]", "Pay ₩4,000?")
	buyer.choose("Pay safely")
	buyer.untilShown(".note", "the money returns to you on")
	buyer.checkLooks(m.axe, "paid")
}

// cancelAndBuyAgain cancels a purchase, and then completes one whose price and text change while the
// buyer confirms it.
func (m *marketTest) cancelAndBuyAgain(id string) {
	seller, buyer := m.seller, m.buyer
	buyer.choose("Ask to cancel")
	buyer.choose("Send request")
	buyer.untilShown(".note", "You have asked")
	eval[bool](seller, "document.dispatchEvent(new Event('visibilitychange'))") // returns to the tab
	seller.untilShown(".note", "sora paid ₩4,000 and has asked to cancel")
	seller.choose("Refund the buyer")
	seller.untilShown("#sure[open]", "sora will get ₩4,000 back")
	seller.choose("Refund the buyer")
	seller.until("the listing without a purchase", "document.querySelector('.about select')")

	seller.editElsewhere(id, "{ price: 3000, status: 'on_sale' }")
	buyer.showScreen("l/" + id)
	buyer.choose("Pay safely")
	buyer.untilShown("#sure[open]", "Pay ₩3,000?")
	seller.editElsewhere(id, "{ price: 3500 }")
	buyer.choose("Pay safely")
	buyer.untilShown("#said", "The price has changed to ₩3,500")
	buyer.untilShown(".about .price", "₩3,500")
	buyer.choose("Pay safely")
	buyer.untilShown("#sure[open]", "Pay ₩3,500?")
	seller.editElsewhere(id, "{ text: 'The bell is missing.' }")
	buyer.choose("Pay safely")
	buyer.untilShown("#said", "The seller has changed this listing")
	buyer.untilShown(".about .text", "The bell is missing.")
	buyer.untilShown(".note", "Your payment of ₩4,000 was refunded")
	buyer.choose("Pay safely")
	buyer.untilShown("#sure[open]", "Pay ₩3,500?")
	seller.editElsewhere(id, "{ status: 'hidden' }") // a new version of the same item
	seller.editElsewhere(id, "{ status: 'on_sale' }")
	buyer.choose("Pay safely")
	buyer.choose("Confirm receipt")
	buyer.untilShown("#sure[open]", "will be paid ₩3,500")
	buyer.choose("Confirm receipt")
	buyer.untilShown(".status", "Sold")

	seller.showScreen("l/" + id)
	seller.choose("Delete")
	seller.untilShown("#sure[open]", "Delete this listing?")
	seller.choose("Delete")
	seller.untilShown("h1", "My items")
	buyer.showScreen("")
	buyer.choose("My items")
	buyer.choose("My purchases")
	buyer.until("the purchase", cardJS(bicycle))
	buyer.checkLooks(m.axe, "bought")
	eval[bool](buyer, cardJS(bicycle)+".click(), true")
	buyer.untilShown(".note", "The seller has deleted this listing")
	buyer.untilShown(".note", "You bought this item for ₩3,500")
	buyer.untroubled("status of 409", "status of 412")
}

// reportHandover sells a copy of a listing to a buyer who stays silent, so an operator pays the seller.
func (m *marketTest) reportHandover(original string, operator *tab) {
	seller, buyer := m.seller, m.buyer
	origin := eval[string](seller, "location.origin")
	place := eval[string](buyer, "getListing("+quoted(original)+").then((l) => `lon: ${l.lon}, lat: ${l.lat}`)")
	id := eval[string](seller, "api('POST', 'listings', { title: 'Teapot', price: 500, category: 'home', "+
		place+" }).then((l) => l.id)")
	eval[bool](buyer, "getListing("+quoted(id)+").then(sendPayment).then(() => true)")

	seller.showScreen("l/" + id)
	seller.checkLooks(m.axe, "held")
	seller.choose("Report the handover")
	seller.setField("textarea[name=text]", "At the station, on Monday.")
	seller.save("handover")
	seller.choose("Send")
	seller.untilShown("h1", "My reports")

	operator.do(chromedp.Navigate(origin + "/desk/#queue"))
	operator.untilShown("td[data-head=Deadline]", "(in 6 days)")
	operator.untilShown("td[data-head=Memo]", "Teapot")
	operator.save("deadline")
	operator.choose("1")
	eval[bool](operator, "window.confirm = () => true, true")
	operator.choose("Release the held money to the seller")
	operator.untilShown("#said", "done")

	seller.do(chromedp.Navigate(origin + "/market/"))
	testwait.Eventually(m.t, "the sale", func() bool {
		return eval[bool](seller, "getListing("+quoted(id)+").then((l) => l.status === 'sold')")
	})
}

// checkKoreanErrors checks that rejected requests are explained without English.
func (m *marketTest) checkKoreanErrors() {
	p := m.seller
	p.speak("ko-KR")
	p.do(chromedp.Reload())
	p.choose("끌어올리기")
	p.until("when to try again", `/하루에 한 번.*\d월/.test($('said').textContent) && `+
		`!/[a-z]{3}/i.test($('said').textContent)`)
	p.until("the focus on the button", "document.activeElement.textContent === '끌어올리기'")
	p.showScreen("l/0000000000000000")
	p.untilShown("h1", "볼 수 없는 게시글이에요")
	p.untroubled("status of 409", "status of 404")
}
