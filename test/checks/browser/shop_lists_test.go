package browser

// These tests use the shop's page with lists that are longer than one response.

import (
	"fmt"
	"strings"
	"testing"

	"dongne/test/checks/internal/product"
)

// listMany creates listings whose titles are the word and a number from 0.
func (s runningShop) listMany(word string, count int) {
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

// showsListings waits for a number of distinct listings, of which the last has the given title.
func (p *tab) showsListings(count int, last string) {
	p.t.Helper()
	p.waitFor(fmt.Sprintf("%d listings up to %s", count, last), fmt.Sprintf(`
		listings.children.length === %d &&
		new Set([...listings.children].map((row) => row.textContent)).size === %[1]d &&
		listings.lastChild.firstChild.firstChild.data === %q`, count, last))
}

// showsNumbers waits until the messages are exactly the numbers from first to last.
func (p *tab) showsNumbers(first, last int) {
	p.t.Helper()
	p.waitFor(fmt.Sprintf("the messages %d to %d", first, last), fmt.Sprintf(`
		messages.children.length === %d &&
		[...messages.children].every((row, i) => row.lastChild.data === String(%d + i))`,
		last-first+1, first))
}

// pressWithKeyboard focuses a button, presses Enter, and waits until its work is done.
func (p *tab) pressWithKeyboard(id string) {
	p.t.Helper()
	p.waitFor("the button "+id, id+`.checkVisibility()`)
	p.runJS(id + `.focus()`)
	p.do(enter)
	p.waitFor("the end of the action", `!document.querySelector('[aria-busy]')`)
}

func TestShopShowsMoreListings(t *testing.T) {
	t.Parallel()
	shop, anna := openSellersPhone(t, 350)
	anna.showsListings(100, "Cup 250")
	anna.stopPolling()
	anna.pressWithKeyboard("more")
	anna.showsListings(200, "Cup 150")
	anna.wantJS("document.activeElement === listings.children[99]", "true")
	anna.wantJS("document.documentElement.scrollWidth <= innerWidth", "true")

	// An update keeps both pages. An edit moves a row to the top, and a deletion removes its row.
	shop.list("admin:160", "Mug", 1)
	shop.admin.Delete("/search/documents/admin:151").Want(204)
	anna.updateListings()
	anna.showsListings(199, "Cup 150")

	// New listings do not move the row that the user is reading, and push none out.
	anna.runJS(geometryJS)
	anna.runJS(`listings.children[150].lastChild.focus(), rememberRow(listings.children[150])`)
	shop.listMany("Plate", 3)
	anna.updateListings()
	anna.showsListings(202, "Cup 150")
	anna.wantJS("hasMoved()", "false")
	anna.wantJS("document.activeElement === listings.children[153].lastChild", "true")

	// The list ends in the same place if the rows on both sides of its end are gone.
	shop.list("admin:150", "Bowl", 1)
	shop.admin.Delete("/search/documents/admin:149").Want(204)
	anna.updateListings()
	anna.showsListings(202, "Cup 152")

	anna.runJS(`sent.length = 0`)
	anna.pressWithKeyboard("more")
	anna.showsListings(302, "Cup 49")
	anna.wantJS(`sent.filter((route) => route.includes('/search/')).length`, "1")
	anna.pressWithKeyboard("more")
	anna.showsListings(351, "Cup 0")
	shop.listMany("Fork", 2)
	anna.updateListings()
	anna.showsListings(353, "Cup 0")
	anna.wantJS("more.checkVisibility()", "false")

	anna.search("cup")
	anna.showsListings(100, "Cup 250")
	anna.wantJS("listingBox.scrollTop", "0")
}

func TestShopOnePageOfListings(t *testing.T) {
	t.Parallel()
	_, anna := openSellersPhone(t, 100)
	anna.showsListings(100, "Cup 0")
	anna.wantJS("more.checkVisibility()", "false")
}

func TestShopSearchWhilePagesLoad(t *testing.T) {
	t.Parallel()
	_, anna := openSellersPhone(t, 350)
	anna.runJS(`held = /cursor=./, more.click()`)
	anna.waitFor("the second page's request", `waiting.length === 1`)
	anna.submit("#search", "q", "cup 8")
	anna.submit("#search", "q", "cup 7") // The previous search is still waiting.
	anna.runJS(`release()`)
	anna.showsListings(1, "Cup 7")

	anna.search("")
	anna.runJS(`held = /cursor=./, more.click()`)
	anna.waitFor("the second page's request", `waiting.length === 1`)
	anna.runJS(`search.requestSubmit(), release()`)
	anna.updateListings()
	anna.showsListings(100, "Cup 250")
	anna.wantJS("listingBox.scrollTop", "0")
}

func TestShopEarlierMessages(t *testing.T) {
	t.Parallel()
	shop, anna := openSellersPhone(t, 0)
	long, short := shop.createRoom("Bike"), shop.createRoom("Lamp")
	long.sayNumbers(1, 170)
	short.sayNumbers(1, 50)
	anna.choose(long)
	anna.showsNumbers(121, 170)

	// A late page does not appear in another room.
	anna.runJS(`held = /before=./, earlier.click()`)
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

func TestShopLimitsOfRoomsAndSales(t *testing.T) {
	t.Parallel()
	shop, anna := openSellersPhone(t, 0)
	for range 200 {
		shop.createRoom("Offer")
	}
	anna.waitFor("200 rooms", roomCountJS+` === 200`)
	anna.wantJS("document.body.innerText.includes('conversations are not listed')", "false")
	shop.createRoom("Offer")
	anna.shows("#app", "Some older conversations are not listed.")

	// The administrator buys, because other users have a limit on writes.
	shop.admin.Post("/shop/wallet", nil)
	shop.deposit("admin", "200")
	sell := func(i int) {
		id := fmt.Sprint("anna:", i)
		shop.list(id, "Cup", 1)
		shop.admin.Post("/shop/purchases", map[string]any{"listing": id, "price": 1}).Want(204)
	}
	for i := range 199 {
		sell(i)
	}
	anna.updateAll()
	anna.waitFor("199 sales", `sales.children.length === 199`)
	anna.wantJS("document.body.innerText.includes('latest 200')", "false")
	sell(199)
	anna.updateAll()
	anna.shows("#app", "limited to the latest 200")
}

// hugeText has the size limit of a message, and takes six times as many bytes in JSON. So a page
// reaches its limit in bytes after about ten such messages.
var hugeText = strings.Repeat("<", 8192)

func TestShopStrangersRoomsHideNoConversation(t *testing.T) {
	t.Parallel()
	shop := startShop(t)
	shop.addUser("anna")
	bo := shop.addUser("bo")
	shop.list("anna:bike", "Bike", 500)
	room := product.Decode[shopRoom](bo.Post("/shop/rooms", `{"listing":"anna:bike"}`).Want(200))
	bo.Post("/chat/rooms/"+room.ID+"/messages", `{"text":"Is it red?"}`).Want(201)
	// The stranger is the administrator, because other users have a limit on writes.
	for range 60 {
		shop.createRoom("Spam").say(hugeText)
	}

	anna := shop.visit("anna")
	anna.shows("#rooms", "● bo: Bike")
	anna.wantJS(roomCountJS+` < 61`, "true")
	anna.shows("#app", "Some older conversations are not listed.")
	anna.choose(room)
	anna.shows("#messages", "Is it red?")
}

func TestShopShortPagesOfMessages(t *testing.T) {
	t.Parallel()
	shop, anna := openSellersPhone(t, 0)
	room := shop.createRoom("Bike")
	sayHuge := func(first, last int) {
		for i := first; i <= last; i++ {
			room.say(fmt.Sprint(i, hugeText[2:]))
		}
	}
	showsAll := func(count int) {
		t.Helper()
		anna.waitFor(fmt.Sprint(count, " messages"), fmt.Sprintf(`messages.children.length === %d &&
			[...messages.children].every((row, i) => parseInt(row.lastChild.data) === i + 1)`, count))
	}
	sayHuge(1, 15)
	anna.choose(room)
	anna.pressWithKeyboard("earlier")
	showsAll(15)

	// The page misses more than two short pages, and fills the gap.
	anna.runJS(`held = /GET .chat.rooms/`)
	sayHuge(16, 40)
	anna.runJS(`release()`)
	showsAll(40)
}

func TestShopShortPageOfListings(t *testing.T) {
	t.Parallel()
	shop, anna := openSellersPhone(t, 0)
	for i := range 30 {
		listing := map[string]any{"title": fmt.Sprint("Cup ", i), "body": hugeText[:4096], "region": "w"}
		shop.admin.Put(fmt.Sprint("/search/documents/admin:", i), listing).Want(200)
	}
	anna.updateListings()
	anna.pressWithKeyboard("more")
	anna.showsListings(30, "Cup 0")
	anna.wantJS("more.checkVisibility()", "false")
}

func TestShopSearchForShapes(t *testing.T) {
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
		anna.wantJS("listingsNote.textContent", "")
		anna.wantJS(listingTitlesJS, want)
	}
}

func TestShopSlowLookupDoesNotUndoAMove(t *testing.T) {
	t.Parallel()
	demo := startShopWith(t, "-demo")
	demo.addUser("anna")
	anna := demo.visit("anna")
	anna.runJS(interceptJS)
	anna.runJS(`held = /lookup.lon=126.91&lat=37.55/`)
	anna.submit("#sell", "item", "Desk", "price", "500")
	anna.waitFor("the lookup", `waiting.length === 1`)
	anna.moveTo(2, "Old Town")
	anna.runJS(`release()`)
	anna.shows("#status", "Desk is for sale.")
	anna.updateListings()
	anna.wantJS("region.textContent", "For sale in Old Town")
}
