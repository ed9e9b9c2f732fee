package browser

// These tests use the shop's page as a seller on a phone, whose requests can be slow or fail.

import (
	"fmt"
	"slices"
	"testing"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"

	"dongne/test/checks/internal/product"
)

// interceptJS records each request in sent. A request whose "METHOD path" matches held waits until
// release is called, and the next one that matches rejected gets 429.
const interceptJS = `(() => {
	const realFetch = fetch;
	Object.assign(window, { sent: [], waiting: [], held: null, rejected: null });
	window.release = () => {
		held = null;
		waiting.splice(0).reverse().forEach((resume) => resume());
	};
	window.fetch = async (path, options) => {
		const route = (options.method ?? 'GET') + ' ' + path;
		sent.push(route);
		if (held?.test(route)) await new Promise((resume) => waiting.push(resume));
		if (!rejected?.test(route)) return realFetch(path, options);
		rejected = null;
		return Response.json({ code: 'throttled' }, { status: 429 });
	};
})()`

// openSellersPhone starts a shop with the given number of the administrator's cups.
func openSellersPhone(t *testing.T, cups int) (runningShop, *tab) {
	shop := startShop(t)
	shop.uploadBorders("w", "West")
	for i := range cups {
		shop.list(fmt.Sprint("admin:", i), fmt.Sprint("Cup ", i), 1)
	}
	anna := shop.signUp("anna", browser.PermissionSettingGranted)
	anna.do(chromedp.EmulateViewport(390, 760))
	anna.reload()
	anna.waitFor("the listings", `listings.className === 'loaded' && sales.checkVisibility()`)
	anna.runJS(interceptJS)
	return shop, anna
}

// A shopRoom is a conversation of the administrator with anna.
type shopRoom struct {
	ID    string
	admin product.Client
}

func (s runningShop) createRoom(name string) shopRoom {
	body := map[string]any{"kind": "group", "name": name, "members": []string{"anna"}}
	room := product.Decode[shopRoom](s.admin.Post("/chat/rooms", body).Want(201))
	room.admin = s.admin
	return room
}

func (r shopRoom) say(text string) {
	r.admin.Post("/chat/rooms/"+r.ID+"/messages", map[string]string{"text": text}).Want(201)
}

func (r shopRoom) wantTexts(t *testing.T, want ...string) {
	t.Helper()
	type page struct{ Items []struct{ Text string } }
	var got []string
	for _, m := range product.Decode[page](r.admin.Get("/chat/rooms/" + r.ID + "/messages")).Items {
		got = append(got, m.Text)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the room has %q, want %q", got, want)
	}
}

func (p *tab) choose(room shopRoom) {
	p.t.Helper()
	p.waitFor("the room in the list", `rooms.innerHTML.includes(`+quoted(room.ID)+`)`)
	p.runJS(`rooms.value = ` + quoted(room.ID) + `, rooms.dispatchEvent(new Event('change'))`)
}

func TestShopPrices(t *testing.T) {
	t.Parallel()
	_, anna := openSellersPhone(t, 0)
	for _, price := range []string{
		"3만", "3만5천", "30k", "30.000", "3,0", "0,300", "30 000", "3e4", "-1", "₩", " ", "1,000,000,001",
	} {
		anna.submit("#sell", "item", "Desk", "price", price)
		anna.shows("#status", "as in 30000")
		anna.wantJS("sell.price.value", price)
	}
	anna.waitFor("no listing", `!sent.some((route) => route.startsWith('PUT'))`)
	for price, want := range map[string]string{
		"30000": "₩30,000", "30,000": "₩30,000", " ₩30,000 ": "₩30,000", "30000원": "₩30,000",
		"1000000000": "₩1,000,000,000", "0": "Free",
	} {
		anna.submit("#sell", "item", "("+price+")", "price", price)
		anna.shows("#listings li", "("+price+")\n"+want+" ·")
		anna.wantJS("sell.price.value", "")
	}
}

func TestShopSlowResponsesKeepLaterText(t *testing.T) {
	t.Parallel()
	_, anna := openSellersPhone(t, 1)
	anna.runJS(`held = /geo/`)
	anna.submit("#sell", "item", "Desk", "price", "500")
	anna.runJS(`search.q.focus()`)
	anna.insert("Pia")
	anna.startSyllable("ㄱ")
	anna.wantJS("sell.item.readOnly", "true") // The success would erase new text there.
	anna.runJS(`release()`)
	anna.shows("#listings li", "Desk\n₩500")
	anna.insert("감")
	anna.wantJS("search.q.value", "Pia감")

	// A room that opens late does not take the keyboard.
	anna.runJS(`held = /POST .shop.rooms/, listings.lastChild.querySelector('button').click()`)
	anna.runJS(`sell.description.focus(), release()`)
	anna.waitFor("the room", `!chat.hidden && !document.querySelector('[aria-busy]')`)
	anna.insert("감자")
	anna.wantJS("sell.description.value", "감자")

	// A second Enter lists nothing twice.
	anna.runJS(`held = /PUT/, sell.price.value = '5'`)
	anna.retype("#sell [name=item]", "Lamp")
	anna.do(enter, enter)
	anna.waitFor("the request", `waiting.length === 1`)
	anna.runJS(`release()`)
	anna.showsTitles("Lamp", "Desk", "Cup 0")
}

// loseListingsJS lets each PUT reach the shop, and loses its response while isLosing is true.
const loseListingsJS = `(() => {
	const realFetch = fetch;
	window.isLosing = true;
	window.fetch = async (path, options) => {
		const response = await realFetch(path, options);
		if (options.method === 'PUT' && isLosing) throw new TypeError('Failed to fetch');
		return response;
	};
})()`

func TestShopCorrectionListsNothingTwice(t *testing.T) {
	t.Parallel()
	shop, anna := openSellersPhone(t, 0)
	// sellAndGet429 stores a listing, and rejects the retry after its lost response.
	sellAndGet429 := func(title, alsoRejected string) {
		t.Helper()
		anna.runJS(`isLosing = true`)
		anna.submit("#sell", "item", title, "price", "7")
		anna.waitFor("the outage", `outage.checkVisibility()`)
		anna.runJS(`held = /PUT` + alsoRejected + `/`)
		anna.waitFor("a retry", `waiting.length > 0`)
		anna.runJS(`isLosing = false, rejected = /PUT/, waiting.pop()()`)
	}
	anna.runJS(loseListingsJS)
	anna.stopPolling()
	sellAndGet429("<b>Sofa", "")
	anna.shows("#status", "<b>Sofa is for sale.")
	anna.waitFor("an empty form", `sell.item.value === '' && !outage.checkVisibility()`)
	anna.runJS(`release()`)

	// The page cannot find out whether the bike is listed, so the correction replaces it.
	sellAndGet429("Bike", "|documents")
	anna.waitFor("the check", `waiting.length > 0`)
	anna.runJS(`rejected = /documents/, release()`)
	anna.shows("#status", "too many attempts. Wait a few minutes, and try again. An earlier attempt may")
	anna.retypeAndEnter("#sell [name=item]", "Red bike")
	anna.showsTitles("Red bike", "<b>Sofa")
	found := product.Decode[struct{ Items []any }](shop.admin.Get("/search/search"))
	if len(found.Items) != 2 {
		t.Errorf("the shop has %v, want a sofa and a bike", found.Items)
	}
}

func TestShopDraftsAndSending(t *testing.T) {
	t.Parallel()
	shop, anna := openSellersPhone(t, 0)
	bike, phone := shop.createRoom("Bike"), shop.createRoom("Phone")
	send := func(text string) {
		anna.runJS(`send.text.focus()`)
		anna.insert(text)
		anna.do(enter)
	}

	anna.choose(bike)
	anna.runJS(`send.text.focus()`)
	anna.insert("주")
	anna.startSyllable("소")
	phone.say("Hello")
	anna.openUnread()
	anna.wantJS("send.text.value", "")
	anna.choose(bike)
	anna.wantJS("send.text.value", "주소")

	// Three messages wait in order, and their responses leave the next one alone.
	anna.runJS(`held = /POST/`)
	for _, text := range []string{"!", "네", "네"} {
		send(text)
	}
	anna.waitFor("one request for three messages", `waiting.length === 1 && unsent.children.length === 3`)
	anna.insert("네")
	anna.startSyllable("ㄱ")
	anna.runJS(`release()`)
	anna.waitFor("three sent messages", `messages.children.length === 3 && !unsent.checkVisibility()`)
	anna.insert("고")
	anna.wantJS("send.text.value", "네고")

	// A slow message does not delay another room, and its rejection stays in its own.
	anna.runJS(`held = rejected = /POST.*` + bike.ID + `/`)
	send("?")
	anna.choose(phone)
	send("Sold")
	anna.shows("#messages", "Sold")
	anna.runJS(`release()`)
	anna.shows("#rooms", "(not sent) admin: Bike")
	anna.waitFor("no trace in this room", `!chat.innerText.includes('네고') && send.text.value === ''`)
	anna.choose(bike)
	anna.shows("#unsent", "네고?\nNot sent. There were too many attempts.")
	anna.checkAccessibility("rejected")
	anna.press("#unsent button")
	anna.shows("#messages", "네고?")
	anna.runJS(`rejected = /POST/`)
	send("Never mind")
	anna.shows("#unsent", "Not sent")
	anna.runJS(`confirm = (text) => { window.question = text }, logout.click()`)
	anna.wantJS("question.includes('unsent')", "true")
	anna.press("#unsent button:last-of-type")
	anna.waitFor("no unsent message", `!unsent.checkVisibility()`)
	bike.wantTexts(t, "주소!", "네", "네", "네고?")
	phone.wantTexts(t, "Hello", "Sold")
}

func TestShopReadingOnAPhone(t *testing.T) {
	t.Parallel()
	shop, anna := openSellersPhone(t, 100)
	room := shop.createRoom("Bike")
	for i := range 50 { // The next message pushes the first one out of the response.
		room.say(fmt.Sprint("Offer ", i))
	}
	anna.choose(room)
	anna.shows("#messages", "Offer 49")
	anna.waitFor("a short page", `document.documentElement.scrollHeight < 3 * innerHeight`)
	anna.waitFor("a time, and no mark", `/\d:\d\d/.test(messages.firstChild.innerText) && unread.hidden`)

	anna.runJS(`messageBox.scrollTop = 100`)
	room.say("Last offer")
	anna.shows("#messages", "Last offer")
	anna.shows("#unread", "1 unread")
	anna.waitFor("the same position", `messageBox.scrollTop === 100 && messages.firstChild.innerText.endsWith(' 0')`)
	anna.runJS(`messageBox.scrollTop = messageBox.scrollHeight`)
	anna.waitFor("no mark", `unread.hidden`)

	// If more than a page is new, the list must not have a gap.
	anna.runJS(`held = /GET .chat.rooms/`)
	for i := range 60 {
		room.say(fmt.Sprint("Again ", i))
	}
	anna.runJS(`release()`)
	anna.waitFor("all messages", `messages.children.length === 111`)
}

func TestShopSaleNoticeAndFocus(t *testing.T) {
	t.Parallel()
	shop, anna := openSellersPhone(t, 30)
	shop.list("anna:bike", "<b>Bike</b>", 1)
	anna.runJS(`confirm = () => true, listings.children[20].lastChild.focus()`)
	anna.do(enter)
	anna.shows("#status", "You have bought Cup 9")
	anna.waitFor("the focus on the next row", `document.activeElement.innerText.startsWith('Cup 8')`)
	anna.shows("#balance", "₩899")

	anna.runJS(`window.focused = document.activeElement.lastChild, focused.focus()`)
	shop.admin.Post("/shop/purchases", `{"listing":"anna:bike","price":1}`).Want(204)
	anna.shows("#status", "admin paid you ₩1 for <b>Bike</b>.")
	anna.waitFor("the same focus", `!listings.innerText.includes('Bike') && document.activeElement === focused`)
	anna.reload()
	anna.shows("#sales", "admin paid you")
	anna.waitFor("no old news", `!document.querySelector('#status').checkVisibility()`)
}

func TestShopRepeatsAFailedUpdate(t *testing.T) {
	t.Parallel()
	shop, anna := openSellersPhone(t, 0)
	room := shop.createRoom("Bike")
	room.say("Hello")
	anna.openUnread()
	anna.shows("#messages", "Hello")

	// No event follows either failure.
	anna.runJS(`rejected = /messages/`)
	anna.choose(room)
	anna.shows("#messages", "Hello")
	anna.runJS(`rejected = /rooms/`)
	room.say("Still there?")
	anna.shows("#messages", "Still there?")
}
