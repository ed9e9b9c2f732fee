package browser

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"

	"dongne/test/checks/internal/product"
)

func TestDemoPage(t *testing.T) {
	t.Parallel()
	chromium := newBrowser(t)
	gateway := product.StartGateway(t, "-demo")
	seller := newTab(t, chromium, "anna", gateway.URL())
	buyer := newTab(t, chromium, "bo", gateway.URL())
	seller.submit("#login", "login", "anna", "password", "short")
	seller.shows("#status", "at least 15")
	seller.checkAccessibility("entrance")
	for _, p := range []*tab{seller, buyer} {
		p.submit("#login", "login", p.name, "password", product.Password)
		p.shows("#balance", "₩100,000")
	}

	const title, question = "<b>전기자전거</b> & helmet", "<img src=x> Still there?"
	const chat, pay = "#listings button:first-of-type", "#listings button:last-of-type"
	seller.submit("#sell", "item", title, "price", "30000")
	seller.submit("#sell", "item", "Piano", "price", "120000")
	seller.shows("#listings", "Piano")
	buyer.moveTo(2, "Old Town")
	buyer.waitFor("no listings", `listings.children.length === 0`)
	buyer.reload()
	buyer.waitFor("the same place", `place.selectedIndex === 2 && region.innerText.endsWith('Old Town')`)
	buyer.moveTo(1, "Riverside")
	buyer.submit("#search", "q", "piano")
	buyer.waitFor("one listing", `listings.children.length === 1`)
	buyer.press(pay)
	buyer.shows("#status", "insufficient funds")
	buyer.submit("#search", "q", "자전거")
	buyer.shows("#listings li", title) // the first row, because an earlier update may list both

	buyer.runJS(loseResponsesJS)
	buyer.runJS(expireTokenJS)
	buyer.press(chat)
	buyer.submit("#send", "text", question)
	seller.openUnread()
	seller.shows("#messages", question)

	// The seller replies while the system is down, and must refresh their token afterward.
	gateway.Stop(t)
	seller.runJS(expireTokenJS)
	seller.submit("#send", "text", "Yes, come by at six.")
	seller.waitFor("the outage", `outage.checkVisibility()`)
	_, port, _ := net.SplitHostPort(gateway.Addr)
	gateway.Env = append(gateway.Env, "PORT="+port)
	gateway.Start(t)
	buyer.shows("#messages", "at six")

	buyer.press(pay) // Its first response is lost.
	buyer.waitFor("no listings", `listings.children.length === 0`)
	buyer.shows("#balance", "₩70,000")
	seller.shows("#balance", "₩130,000")
	seller.shows("#sales", "bo paid you ₩30,000")
	buyer.shows("#sales", "You paid anna ₩30,000")
	for _, p := range []*tab{seller, buyer} {
		p.shows("#sales", title)
		p.press("#sales button")
		p.waitFor("one room with two messages", roomCountJS+` === 1 && messages.children.length === 2`)
	}
	buyer.checkAccessibility("market")

	// A rejected purchase succeeds once the buyer has the money.
	buyer.submit("#sell", "item", "Lamp", "price", "51000")
	buyer.shows("#status", "Lamp is for sale.")
	for p, query := range map[*tab]string{seller: "Lamp", buyer: "Piano"} {
		p.submit("#search", "q", query)
		p.shows("#listings li", query)
	}
	seller.press(pay)
	buyer.press(pay)
	buyer.shows("#balance", "₩1,000")

	seller.runJS(`logout.click()`)
	gateway.Client(t).Bearer(eval[string](buyer, `JSON.parse(sessionStorage.tokens).access_token`)).
		Post("/auth/logout", nil).Want(204)
	for _, p := range []*tab{seller, buyer} {
		p.waitFor("the login form", `entrance.checkVisibility()`)
	}
}

func TestShopPage(t *testing.T) {
	t.Parallel()
	shop := startShop(t)
	admin, signUp := shop.admin, shop.signUp

	shop.uploadBorders("w", "West")
	anna := signUp("anna", browser.PermissionSettingDenied)
	anna.shows("#status", "Allow this site to use your location")
	anna.setPositionPermission(browser.PermissionSettingGranted)
	anna.shows("#listingsNote", "Use my position")
	anna.press("#move")
	for _, item := range []string{"Lamp", "Sofa", "Bike", "Mistake"} {
		anna.submit("#sell", "item", item, "price", "500")
		anna.shows("#listings li", item) // the first row
	}
	const lastButton = "#listings button:last-of-type"
	anna.do(chromedp.SendKeys(chromedp.CSS("#search [name=q]"), "Pia")) // Updates must ignore this.
	anna.press(lastButton)
	anna.shows("#listings li", "Bike")

	// Both buyers see the bike, and the slower one keeps their money.
	bo, cy := signUp("bo", browser.PermissionSettingGranted), signUp("cy", browser.PermissionSettingGranted)
	bo.shows("#listings li", "Bike")
	cy.shows("#listings li", "Bike")
	// Keep the button, because the page updates its list when it notices the deposit.
	cy.runJS(`window.buyBike = document.querySelector('` + lastButton + `')`)
	cy.runJS(`confirm = () => false, buyBike.click()`)
	cy.waitFor("the end of the action", `!buyBike.ariaBusy`)
	bo.press(lastButton)
	cy.runJS(`confirm = () => true, buyBike.click()`)
	bo.shows("#status", "You have bought Bike")
	cy.shows("#status", "This item is already sold.")
	cy.shows("#listings li", "Sofa")
	anna.shows("#balance", "₩1,400")
	anna.shows("#sales", "bo paid you ₩500")
	bo.shows("#sales", "Bike")
	bo.press("#sales button")
	bo.submit("#send", "text", "Thank you.")
	anna.shows("#listings li", "Sofa")
	anna.checkAccessibility("shop")

	// Eight tabs share a login and six connections. Each has its own window, or it would be hidden.
	anna.runJS(`window.tabs = Array.from({ length: 7 }, () => open('/', '_blank', 'popup'))`)
	allTabsShow := func(text string) {
		anna.waitFor(text, `tabs.every((tab) => tab.document.body?.innerText.includes(`+quoted(text)+`))`)
	}
	allTabsShow("1 unread")
	anna.runJS(`tabs.forEach((tab) => tab.unread.click())`)
	allTabsShow("Thank you.")
	bo.submit("#send", "text", "See you at six.")
	allTabsShow("at six")
	anna.runJS(`tabs[0].logout.click()`)
	anna.waitFor("the login form", `entrance.checkVisibility()`)

	issued := admin.Post("/auth/users/anna/reset-code", "{}").Want(201)
	anna.press("summary")
	anna.checkAccessibility("reset")
	code := product.Decode[struct{ Code string }](issued).Code
	anna.waitFor("a hint for password managers", `recover.login.autocomplete === 'username'`)
	anna.submit("#recover", "login", "anna", "code", "wrong", "password", "rainy night in busan")
	anna.shows("#status", "code")
	anna.runJS(loseResponsesJS)
	anna.submit("#recover", "login", "anna", "code", code, "password", "rainy night in busan")
	anna.shows("#balance", "₩1,400")

	admin.Put("/auth/users/bo/disabled", nil).Want(204)
	bo.waitFor("the login form", `entrance.checkVisibility()`)
}

func TestShopConversations(t *testing.T) {
	t.Parallel()
	shop := startShop(t)
	shop.uploadBorders("w", "West")
	for i := range 20 { // These push the chat off a phone's screen.
		shop.list(fmt.Sprint("anna:", i), "Cup", 1)
	}
	shop.list("anna:bike", "Bike", 500)
	anna := shop.signUp("anna", browser.PermissionSettingGranted)
	anna.do(chromedp.EmulateViewport(390, 800))
	bo := shop.signUp("bo", browser.PermissionSettingGranted)
	createRoom := func(owner product.Client, key, name string, members ...string) (messagesPath string) {
		body := map[string]any{"kind": "group", "name": name, "members": members}
		reply := owner.Post("/chat/rooms", body, "Idempotency-Key", key).Want(201)
		return "/chat/rooms/" + product.Decode[struct{ ID string }](reply).ID + "/messages"
	}

	// A room from 0.7.0 is reused, and shows the current title.
	boAPI := shop.logIn("bo")
	boAPI.Post(createRoom(boAPI, "room:anna:bike", "Old bike", "anna"), `{"text":"Hello"}`).Want(201)
	bo.shows("#listings li", "Bike")
	bo.shows("#rooms", "anna: Bike")
	bo.waitFor("no mark for their own message", `unread.hidden`)
	bo.press("#listings button")
	bo.shows("#messages", "Hello")

	// A mark stays until the user has the room on the screen.
	anna.reload()
	anna.shows("#rooms", "● bo: Bike")
	anna.shows("#listings", "Cup")
	anna.waitFor("no open room", `chat.hidden && unread.getBoundingClientRect().bottom < 200`)
	anna.openUnread()
	anna.waitFor("no mark", `unread.hidden`)
	anna.runJS(`scrollTo(0, 0)`)
	bo.submit("#send", "text", "Is it red?")
	anna.shows("#messages", "Is it red?")
	anna.openUnread()
	anna.waitFor("no mark", `unread.hidden`)
	anna.reload()
	anna.waitFor("no mark", roomCountJS+` === 1 && unread.hidden`)

	// The buyer confirms the price first, and pays only for the title that they saw.
	const title = "\u202eBike for ₩1"
	bo.runJS(`window.buyBike = listings.querySelector('button:last-of-type')`)
	shop.list("anna:bike", title, 500)
	bo.runJS(`confirm = (text) => window.question = text, buyBike.click()`)
	bo.waitFor("the price first", `question.startsWith('Pay ₩500 ')`)
	bo.shows("#status", "The listing has changed")
	bo.shows("#listings li", title)
	bo.press("#listings button:last-of-type")

	// A false buyer's rooms are newer, and have the right name.
	shop.admin.Post(createRoom(shop.admin, "two", title, "anna"), `{"text":"I paid."}`).Want(201)
	shop.admin.Post(createRoom(shop.admin, "three", title, "anna", "bo"), `{"text":"Hi"}`).Want(201)
	anna.shows("#sales", "bo paid you ₩500\n")
	anna.shows("#unread", "2 unread")
	anna.runJS(`scrollTo(0, 0)`)
	anna.screenshot("phone")
	anna.press("#sales button")
	anna.shows("#messages", "Is it red?")
	anna.screenshot("chat")

	// Another user of this browser has their own marks.
	anna.openUnread()
	anna.shows("#messages", "Hi")
	anna.runJS(`logout.click()`)
	anna.logIn("bo")
	anna.shows("#rooms", "● admin, anna")

	// A sale from 0.7.0 has no title or time.
	bo.runJS(`window.realFetch = fetch, fetch = (path, options) => path !== '/shop/sales'
		? realFetch(path, options)
		: Response.json({ items: [{ listing: 'anna:old', price: 7, seller: 'anna', buyer: 'bo' }] })`)
	bo.updateAll()
	bo.shows("#sales", "You paid anna ₩7\nItem")

	// The open room stays open when it is no longer on the first page of rooms.
	anna.do(chromedp.Navigate("about:blank"))
	for i := range 11 { // Ten of these fill a page.
		path := createRoom(boAPI, fmt.Sprint(i), "Offer", "admin")
		boAPI.Post(path, map[string]string{"text": hugeText}).Want(201)
	}
	bo.waitFor("the open room at the end",
		`!roomsLimit.hidden && rooms.selectedIndex === rooms.length - 1`)
	bo.submit("#send", "text", "My address")
	bo.shows("#messages", "My address")
	bo.waitFor("the same room", `rooms.selectedOptions[0].text.startsWith('anna')`)
}

// serveEditedPage returns the URL of a proxy for the shop that replaces a string in the page.
func (s runningShop) serveEditedPage(old, replacement string) string {
	page := product.ReadFile(s.t, product.RootDir, "shop/page/index.html")
	edited := product.MustReplace(s.t, page, old, replacement)
	mux := http.NewServeMux()
	mux.Handle("/", httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.Addr}))
	mux.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, edited) })
	server := httptest.NewServer(mux)
	s.t.Cleanup(server.Close)
	return server.URL
}

func TestShopListings(t *testing.T) {
	t.Parallel()
	chromium, shop := newBrowser(t), startShop(t)
	for _, api := range []string{"AbortSignal.timeout", "Navigator.prototype.locks"} {
		address := shop.serveEditedPage("<main>", "<script>delete "+api+"</script><main>")
		newTab(t, chromium, api, address).shows("#status", "Lockdown Mode")
	}

	anna := shop.signUp("anna", browser.PermissionSettingDenied)
	// A CDN replaces the response to the first PUT.
	anna.runJS(`window.realFetch = fetch, fetch = async (path, options) => {
		const response = await realFetch(path, options);
		if (options.method !== 'PUT') return response;
		fetch = realFetch;
		return new Response('<html>', { status: 520 });
	}`)
	anna.submit("#sell", "item", "Sofa", "price", "0")
	anna.shows("#listings", "Sofa")

	shop.uploadBorders("w", "West")
	bo := shop.signUp("bo", browser.PermissionSettingGranted)
	bo.waitFor("one free item without Buy", `listings.textContent === 'SofaFree · annaChat'`)

	for _, title := range []string{
		`27" 모니터`, "책상 120*60", "유모차ㅠㅠ급처", "“A|B” -new (1,000원)", "black OR white ＡＮＤ red",
		"İzmir ΟΔΟΣ cafe\u0301", "\u110e\u1162\u11a8 ❤️ ㈜한샘 10㎏ ½", "ソファー・机",
		strings.Repeat("가1", 30), strings.Repeat("가나다라마바사아자차1", 16),
	} {
		shop.list("anna:pasted", title, 1)
		bo.search(title)
		bo.waitFor(title, `listings.children.length === 1 && listings.textContent.includes(`+quoted(title)+`)`)
	}
	bo.search("ㅠㅠ ❤️")
	bo.waitFor("no listing", `listings.children.length === 0`)

	// The neighborhood changes only with the borders or the button, and only for this user.
	bo.setLongitude(50)
	bo.reload()
	bo.shows("#region", "West")
	bo.press("#move")
	bo.shows("#status", "outside")
	bo.setLongitude(13)
	shop.uploadBorders("d", "District")
	bo.reload()
	bo.shows("#region", "District")
	bo.press("#move")
	bo.shows("#region", "East")
	bo.setLongitude(3)
	bo.reload()
	bo.shows("#region", "East")
	bo.runJS(`logout.click()`)
	bo.logIn("anna")
	bo.shows("#region", "District")
}
