package e2e

// These tests use the shop's page with lists that are longer than one response.

import (
	"fmt"
	"strings"
	"testing"
)

// listMany creates listings whose titles are the word and a number from 0.
func (s smallShop) listMany(word string, count int) {
	for i := range count {
		s.list(fmt.Sprint("admin:", word, i), fmt.Sprint(word, " ", i), 1)
	}
}

// sayNumbers sends the numbers from first to last, each as one message.
func (r shopRoom) sayNumbers(first, last int) {
	for i := first; i <= last; i++ {
		r.say(fmt.Sprint(i))
	}
}

// updateLists makes the page update its listings and sales, as it does when its tab is shown again.
func (p demoTab) updateLists() {
	p.t.Helper()
	p.runJS(`document.onvisibilitychange()`)
}

// showsListings waits for a number of distinct listings, of which the last has the given title.
func (p demoTab) showsListings(count int, last string) {
	p.t.Helper()
	p.waitFor(fmt.Sprintf("%d listings up to %s", count, last), fmt.Sprintf(`
		listings.children.length === %d &&
		new Set([...listings.children].map((row) => row.textContent)).size === %[1]d &&
		listings.lastChild.firstChild.firstChild.data === %q`, count, last))
}

// showsNumbers waits until the messages are exactly the numbers from first to last.
func (p demoTab) showsNumbers(first, last int) {
	p.t.Helper()
	p.waitFor(fmt.Sprintf("the messages %d to %d", first, last), fmt.Sprintf(`
		messages.children.length === %d &&
		[...messages.children].every((row, i) => row.lastChild.data === String(%d + i))`,
		last-first+1, first))
}

// pressWithKeyboard focuses a button, presses Enter, and waits until its work is done.
func (p demoTab) pressWithKeyboard(id string) {
	p.t.Helper()
	p.waitFor("the button "+id, id+`.checkVisibility()`)
	p.runJS(id + `.focus()`)
	p.do(enter)
	p.waitFor("the end of the action", `!document.querySelector('[aria-busy]')`)
}

// searchCountJS counts the searches since its last use.
const searchCountJS = `sent.splice(0).filter((route) => route.includes('/search/')).length`

func TestSmallGatewayShowsMoreListings(t *testing.T) {
	t.Parallel()
	shop, anna := openSellersPhone(t, 350)
	anna.showsListings(100, "Cup 250")
	anna.pressWithKeyboard("more")
	anna.showsListings(200, "Cup 150")
	anna.wantJS(searchCountJS, "1")
	anna.wantJS("document.activeElement === listings.children[100]", "true")
	anna.wantJS("document.documentElement.scrollWidth <= innerWidth", "true")

	// More than a page of new listings pushes no row out, and the list gets no older ones.
	shop.listMany("Plate", 230)
	anna.updateLists()
	anna.showsListings(430, "Cup 150")
	anna.wantJS(searchCountJS, "5")

	// An edit moves the oldest row to the top, and a deletion removes the next oldest.
	shop.list("admin:150", "Mug", 1)
	shop.admin.Delete("/search/documents/admin:151").Want(204)
	anna.updateLists()
	anna.showsListings(429, "Cup 152")

	anna.runJS(`listings.children[400].lastChild.focus(), window.offset = listingBox.scrollTop`)
	anna.press("#listings li:nth-child(401) button:last-of-type")
	anna.shows("#status", "You have bought Cup 180")
	anna.showsListings(428, "Cup 152")
	anna.wantJS("offset > 0 && Math.abs(listingBox.scrollTop - offset) < 100", "true")

	anna.pressWithKeyboard("more")
	anna.showsListings(528, "Cup 50")
	anna.pressWithKeyboard("more")
	anna.showsListings(578, "Cup 0")
	anna.wantJS("more.checkVisibility()", "false")
	anna.wantJS("document.activeElement.firstChild.firstChild.data", "Cup 49")

	anna.search("cup")
	anna.showsListings(100, "Cup 250")
	anna.wantJS("listingBox.scrollTop", "0")
}

func TestSmallGatewayOnePageOfListings(t *testing.T) {
	t.Parallel()
	shop, anna := openSellersPhone(t, 100)
	anna.showsListings(100, "Cup 0")
	anna.wantJS("more.checkVisibility()", "false")
	shop.admin.Delete("/search/documents/admin:0").Want(204)
	anna.updateLists()
	anna.showsListings(99, "Cup 1")
	anna.wantJS(searchCountJS, "1")
}

// forgetCursorsJS rejects as many cursors as the variable forgotten specifies.
const forgetCursorsJS = `(() => {
	const realFetch = fetch;
	window.fetch = async (path, options) => {
		const response = await realFetch(path, options);
		if (!path.includes('cursor=') || forgotten === 0) return response;
		forgotten--;
		return Response.json({ code: 'cursor-forgotten', detail: 'expired' }, { status: 410 });
	};
})()`

func TestSmallGatewayForgottenCursor(t *testing.T) {
	t.Parallel()
	shop, anna := openSellersPhone(t, 350)
	anna.runJS(forgetCursorsJS)
	shop.list("admin:mug", "Mug", 1)
	anna.runJS(`window.forgotten = 1`)
	anna.pressWithKeyboard("more")
	anna.showsListings(201, "Cup 150")
	anna.wantJS("document.querySelector('#status').textContent", "")

	// The page gives up if new cursors fail too. It keeps its rows, and the button still works.
	anna.runJS(`sent.length = 0, forgotten = Infinity`)
	anna.pressWithKeyboard("more")
	anna.shows("#status", "expired")
	anna.wantJS(searchCountJS, "3")
	anna.showsListings(201, "Cup 150")
	anna.runJS(`forgotten = 0`)
	anna.pressWithKeyboard("more")
	anna.showsListings(301, "Cup 50")
}

func TestSmallGatewaySearchWhilePagesLoad(t *testing.T) {
	t.Parallel()
	_, anna := openSellersPhone(t, 350)
	anna.pressWithKeyboard("more")
	anna.pressWithKeyboard("more")

	// The update needs three pages, but stops after the second.
	anna.runJS(`sent.length = 0, held = /cursor/`)
	anna.updateLists()
	anna.waitFor("the second page's request", `waiting.length === 1`)
	anna.submit("#search", "q", "cup 7")
	anna.runJS(`release()`)
	anna.showsListings(1, "Cup 7")
	anna.wantJS(searchCountJS, "3")

	anna.search("")
	anna.runJS(`held = /cursor/, more.click()`)
	anna.waitFor("the second page's request", `waiting.length === 1`)
	anna.runJS(`search.requestSubmit(), release()`)
	anna.waitFor("the end of the search", `!document.querySelector('[aria-busy]')`)
	anna.showsListings(100, "Cup 250")
	anna.wantJS("listingBox.scrollTop", "0")

	// The user logs out while a page loads.
	anna.runJS(`held = /cursor/, more.click()`)
	anna.waitFor("the second page's request", `waiting.length === 1`)
	anna.runJS(`logout.click()`)
	anna.logIn("anna")
	anna.showsListings(100, "Cup 250")

	// Another tab changes the region, so this tab's cursor belongs to another query.
	anna.runJS(`localStorage['position anna'] = 'lon=13&lat=1'`)
	anna.pressWithKeyboard("more")
	anna.shows("#region", "East")
	anna.wantJS("listings.children.length", "0")
	anna.wantJS("document.activeElement.id", "listings")
}

func TestSmallGatewayEarlierMessages(t *testing.T) {
	t.Parallel()
	shop, anna := openSellersPhone(t, 0)
	long, short := shop.createRoom("Bike"), shop.createRoom("Lamp")
	long.sayNumbers(1, 170)
	short.sayNumbers(1, 50)
	anna.choose(long)
	anna.showsNumbers(121, 170)

	// A late page does not appear in another room.
	anna.runJS(`held = /before/, earlier.click()`)
	anna.waitFor("the request", `waiting.length === 1`)
	anna.choose(short)
	anna.showsNumbers(1, 50)
	anna.runJS(`release()`)
	anna.waitFor("the end of the action", `!earlier.ariaBusy`)
	anna.showsNumbers(1, 50)
	anna.wantJS("earlier.checkVisibility()", "false")

	anna.choose(long)
	anna.pressWithKeyboard("earlier")
	anna.showsNumbers(71, 170)
	anna.runJS(`window.offset = messageBox.scrollTop`)

	// The page misses more than two pages, and fills the gap.
	anna.runJS(`held = /GET .chat.rooms/`)
	long.sayNumbers(171, 290)
	anna.runJS(`release()`)
	anna.showsNumbers(71, 290)
	anna.wantJS("offset > 0 && messageBox.scrollTop === offset", "true")

	anna.pressWithKeyboard("earlier")
	anna.showsNumbers(21, 290)
	anna.pressWithKeyboard("earlier")
	anna.showsNumbers(1, 290)
	anna.wantJS("document.activeElement.id", "messageBox")
	long.say("291")
	anna.showsNumbers(1, 291)
	anna.wantJS("earlier.checkVisibility()", "false")
}

func TestSmallGatewayLimitsOfRoomsAndSales(t *testing.T) {
	t.Parallel()
	shop, anna := openSellersPhone(t, 0)
	for range 200 {
		shop.createRoom("Offer")
	}
	anna.waitFor("200 rooms", roomCountJS+` === 200`)
	anna.wantJS("document.body.innerText.includes('200 most recent')", "false")
	shop.createRoom("Offer")
	anna.shows("#app", "Only the 200 most recent conversations")

	// The administrator buys, because other users have a limit on writes.
	shop.admin.Post("/shop/wallet", nil)
	deposit := `{"from":"shop-cash","to":"acct_admin:KRW","amount":{"amount":"200","currency":"KRW"}}`
	shop.admin.Post("/pay/transfers", deposit, "Idempotency-Key", "admin").Want(201)
	sell := func(i int) {
		id := fmt.Sprint("anna:", i)
		shop.list(id, "Cup", 1)
		shop.admin.Post("/shop/purchases", map[string]any{"listing": id, "price": 1}).Want(204)
	}
	for i := range 199 {
		sell(i)
	}
	anna.updateLists()
	anna.waitFor("199 sales", `sales.children.length === 199`)
	anna.wantJS("document.body.innerText.includes('latest 200')", "false")
	sell(199)
	anna.updateLists()
	anna.shows("#history", "limited to the latest 200")
}

func TestSmallGatewaySearchForShapes(t *testing.T) {
	t.Parallel()
	shop, anna := openSellersPhone(t, 0)
	for i, title := range []string{"ㄱ자 책상", "ㄷ자 책상", "ㄱ형 선반", "자전거"} {
		shop.list(fmt.Sprint("admin:", i), title, 1)
	}
	for text, want := range map[string]string{
		"ㄱ자 책상":                   "ㄱ자 책상",
		"ㄱ형":                      "ㄱ형 선반",
		"-ㄱ자 ㅊ":                   "ㄱ자 책상",
		"???":                     "",
		"🚲":                       "",
		"ㅋㅋㄱ자":                    "ㄱ자 책상",
		"ㄱ\u110c\u1161":           "ㄱ자 책상",
		"자전거 ㅇㆍ":                  "자전거", // A phone's keyboard shows this dot in a half-typed vowel.
		"ㅠㅠ자전거":                   "자전거",
		"책상ㅇ":                     "ㄷ자 책상,ㄱ자 책상",
		strings.Repeat("ㄱ자 ", 40): "ㄱ자 책상",
	} {
		anna.search(text)
		anna.wantJS("document.querySelector('#status').textContent", "")
		anna.wantJS("[...listings.children].map((row) => row.firstChild.firstChild.data)", want)
	}
}
