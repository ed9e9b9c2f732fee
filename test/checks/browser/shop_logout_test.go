package browser

// These tests check that the shop's page forgets a user who has left.

import (
	"context"
	"strconv"
	"testing"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"

	"dongne/test/checks/internal/product"
)

// fieldsJS is the text of all fields, including hidden ones.
const fieldsJS = `[...document.querySelectorAll('input, textarea')].map((f) => f.value).join('')`

// typeSecrets puts text into the search and into the form for a listing.
func (p *tab) typeSecrets() {
	p.t.Helper()
	for _, name := range []string{"q", "item", "price", "description"} {
		p.retype("[name="+name+"]", "secret")
	}
}

// wantForgotten checks that the page and the browser's storage have nothing of a user, except for
// the tokens of a session that is not yet revoked.
func (p *tab) wantForgotten(login string) {
	p.t.Helper()
	p.waitFor("the login form", `entrance.checkVisibility()`)
	p.wantJS(`localStorage.length + sessionStorage.length - ('toRevoke' in sessionStorage)`, "0")
	p.wantJS(`/`+login+`|secret|₩/.test(document.body.textContent + `+fieldsJS+`)`, "false")
	p.wantJS(`document.title`, "Neighborhood market")
}

func TestShopBackShowsNoPreviousUser(t *testing.T) {
	t.Parallel()
	for name, open := range map[string]func(*testing.T) context.Context{
		"without cache": newBrowser, "with cache": newCachingBrowser,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			inBothModes(t, func(t *testing.T, shop runningShop) {
				testBack(shop, open(t), name == "with cache")
			})
		})
	}
}

func testBack(shop runningShop, chromium context.Context, hasCache bool) {
	shop.addUser("anna")
	shop.addUser("bo")
	p := newTab(shop.t, chromium, "anna", shop.URL()+"/health")
	p.setPositionPermission(browser.PermissionSettingGranted)
	p.openCacheable(shop.URL())
	p.waitFor("the login form", `entrance.checkVisibility()`)
	p.retype("#login [name=login]", "secret")
	p.retype("#login [name=password]", "secret")
	p.leavePage()
	p.runJS(`setTimeout(() => history.back())`)
	p.waitFor("the login form", `entrance.checkVisibility() && document.readyState === 'complete'`)
	p.wantJS(fieldsJS, "")

	p.logIn("anna")
	p.waitFor("the listings", `listings.className === 'loaded'`)
	firstRegion := eval[string](p, `region.textContent`)
	shop.moveEast(p)
	if hasCache { // The same user keeps their draft.
		p.typeSecrets()
		p.leavePage()
		p.goBack()
		p.waitFor("the draft", `window.isOld && sell.item.value === 'secret'`)
	}
	p.typeSecrets()
	p.chooseScope("own")
	p.leavePage()

	p.setLongitude(3)
	p.do(chromedp.Navigate(shop.URL()))
	p.shows("#balance", "anna")
	p.runJS(`logout.click()`)
	p.logIn("bo")
	p.runJS(`window.isOld = true, setTimeout(() => history.go(-2))`)
	p.waitFor("bo's page", `!window.isOld && listings.className === 'loaded'`)
	p.wantJS(`sessionStorage.restored === 'yes'`, strconv.FormatBool(hasCache))
	p.wantJS(fieldsJS, "bo") // The form for the password has the login.
	p.wantJS(`[place.selectedIndex, scope.value]`, "0,nearby")
	p.wantJS(`region.textContent`, firstRegion)
}

func TestShopLogoutWhileOffline(t *testing.T) {
	t.Parallel()
	inBothModes(t, func(t *testing.T, shop runningShop) {
		shop.addUser("anna")
		read, unread := shop.createRoom("Bike"), shop.createRoom("Lamp")
		read.say("secret")
		network := product.NewRelay(t, shop.Addr)
		anna := shop.visitAt(network.URL(), "anna")
		shop.moveEast(anna)
		anna.openUnread()
		anna.waitFor("a read mark", `messages.children.length === 1 && unread.hidden`)
		unread.say("Hello")
		anna.shows("#unread", "1 unread")
		anna.typeSecrets()
		session := eval[product.Tokens](anna, `JSON.parse(`+storageJS+`.tokens)`)

		network.ForwardTo("")
		anna.submit("#send", "text", "secret address")
		anna.waitFor("the outage", `outage.checkVisibility()`)
		anna.runJS(expireTokenJS) // The revocation then needs a refresh.
		anna.press("#logout")
		anna.wantForgotten("anna")
		anna.shows("#status", "You have logged out.")
		anna.runJS(interceptJS)
		anna.waitFor("longer than any pause between retries", `sent.length >= 5`)
		anna.wantJS(`[...new Set(sent)]`, "POST /auth/logout")

		network.ForwardTo(shop.Addr)
		shop.awaitRevocation(session)
		anna.waitFor("the end of all retries", `!outage.checkVisibility() && !sessionStorage.length`)
		anna.wantForgotten("anna")
		read.wantTexts(t, "secret")
	})
}

func (s runningShop) awaitRevocation(session product.Tokens) {
	s.t.Helper()
	product.Eventually(s.t, "the session is revoked", func() bool {
		return s.Client(s.t).Bearer(session.Access).Get("/shop/sales").Status == 401
	})
}

func TestShopLateResponsesAfterLogout(t *testing.T) {
	t.Parallel()
	inBothModes(t, func(t *testing.T, shop runningShop) {
		shop.addUser("anna")
		shop.list("bo:1", "secret", 500)
		anna := shop.visit("anna")
		session := eval[product.Tokens](anna, `JSON.parse(`+storageJS+`.tokens)`)
		anna.runJS(`window.realFetch = fetch, window.late = [], fetch = async (path, options) => {
			const response = await realFetch(path, options);
			if (/purchases|lookup/.test(path)) await new Promise((resume) => late.push(resume));
			return response;
		}`)
		anna.runJS(`confirm = () => true, listings.querySelector('button:last-of-type').click()`)
		anna.runJS(`move.click()`)
		anna.waitFor("both responses", `late.length === 2`)
		anna.runJS(`window.pressed = [...document.querySelectorAll('[aria-busy]')]`)
		anna.runJS(`logout.click(), late.forEach((resume) => resume())`)
		anna.waitFor("the end of both actions", `pressed.every((button) => !button.ariaBusy)`)
		anna.wantForgotten("anna")
		shop.awaitRevocation(session)
	})
}

// The demo's tabs share no user.
func TestShopOldTabDoesNotActAsNextUser(t *testing.T) {
	t.Parallel()
	shop := startShop(t)
	shop.addUser("anna")
	bo := shop.addUser("bo")
	shop.list("cy:1", "Bike", 500)
	old := shop.visit("anna")
	old.openCacheable(shop.URL()) // It gets no storage events, like a frozen tab.
	old.showsTitles("Bike")
	old.runJS(`Object.defineProperty(document, 'hidden', { value: true }),
		navigator.locks.request = () => new Promise(() => {}),
		window.buyBike = listings.querySelector('button:last-of-type')`)
	next := old.openSiblingTab("bo", shop.URL())
	next.shows("#balance", "anna")
	next.runJS(`logout.click()`)
	next.logIn("bo")

	old.waitFor("bo's tokens", `JSON.parse(localStorage.tokens).user === 'bo'`)
	old.runJS(`confirm = () => true, buyBike.click()`)
	old.waitFor("no market", `!buyBike.ariaBusy && !buyBike.isConnected`)
	bo.Get("/shop/sales").Want(200).WantText(`"items":[]`)
	next.wantJS(`JSON.parse(localStorage.tokens).user`, "bo")
}

func TestShopChangePassword(t *testing.T) {
	t.Parallel()
	inBothModes(t, func(t *testing.T, shop runningShop) {
		shop.addUser("anna")
		anna, otherDevice := shop.visit("anna"), shop.visit("anna")
		otherDevice.typeSecrets()
		anna.press("details:has(#changePassword) summary")
		anna.submit("#changePassword", "current", "wrong", "password", newPassword)
		anna.shows("#status", "The current password is wrong.")
		anna.submit("#changePassword", "current", product.Password, "password", "short")
		anna.shows("#status", "A password needs at least 15 characters.")
		anna.runJS(loseResponsesJS)
		anna.submit("#changePassword", "current", product.Password, "password", newPassword)
		anna.shows("#status", "is now your password")
		anna.wantJS(fieldsJS, "anna")

		otherDevice.shows("#status", "Your session has ended.")
		otherDevice.wantForgotten("anna")
		visitor := shop.Client(t)
		visitor.Post("/auth/login", product.Credentials("anna")).Want(401)
		visitor.Post("/auth/login", `{"login":"anna","password":"`+newPassword+`"}`).Want(200)
		anna.reload()
		anna.shows("#balance", "anna · ₩100,000")
	})
}
