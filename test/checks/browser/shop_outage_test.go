package browser

// These tests check what the shop's page claims if a request waits, fails or loses its response.

import (
	"testing"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"dongne/test/checks/internal/product"
)

const newPassword = "rainy night in busan"

// startLogin presses Log in, and does not wait for the result.
func (p *tab) startLogin(login, password string) {
	p.t.Helper()
	p.waitFor("the login form", `entrance.checkVisibility()`)
	p.retype("#login [name=login]", login)
	p.retypeAndEnter("#login [name=password]", password)
	p.shows("#banner", "Logging in as "+login)
}

// countSent returns JavaScript that counts the requests which interceptJS has seen for a route.
func countSent(route string) string {
	return `sent.filter((route) => route === ` + quoted(route) + `).length`
}

func TestShopNewLoginReplacesAWaitingOne(t *testing.T) {
	t.Parallel()
	shop := startShop(t)
	shop.addUser("anna")
	shop.addUser("bo")
	network := product.NewRelay(t, shop.Addr)
	p := newTab(t, newBrowser(t), "visitor", network.URL())
	p.waitFor("the login form", `entrance.checkVisibility()`)
	network.ForwardTo("")
	p.startLogin("anna", product.Password)
	p.waitFor("the outage", `outage.checkVisibility()`)
	p.checkBothWidths("waiting")
	p.startLogin("bo", product.Password)
	network.ForwardTo(shop.Addr)
	p.shows("#balance", "bo ·")

	// Anna's response arrives late, and bo's password is wrong.
	p.press("#logout")
	p.runJS(`window.realFetch = fetch, fetch = async (path, options) => {
		const response = await realFetch(path, options);
		if (!options.body?.includes?.('anna')) return response;
		const text = await response.text();
		await new Promise((resume) => (window.resume = resume));
		return { status: 200, headers: response.headers, text: () => text };
	}`)
	p.startLogin("anna", product.Password)
	p.waitFor("anna's response", `window.resume`)
	p.retype("#login [name=login]", "bo")
	p.retypeAndEnter("#login [name=password]", "wrong")
	p.shows("#status", "The login or the password is wrong")
	p.wantJS(`await new Promise((next) => (resume(), setTimeout(next))).then(() => localStorage.length)`, "0")
}

func TestShopPasswordFormsClaimNoChange(t *testing.T) {
	t.Parallel()
	shop := startShop(t)
	shop.addUser("anna")
	anna := shop.visit("anna")
	anna.runJS(interceptJS)
	anna.press("details:has(#changePassword) summary")
	anna.submit("#changePassword", "current", newPassword, "password", product.Password)
	anna.shows("#status", "The current password is wrong.")
	anna.wantJS(countSent("POST /auth/password"), "1")

	// While a change waits, the user cannot type another password that it would seem to have set.
	anna.runJS(`held = /password/`)
	anna.submit("#changePassword", "current", product.Password, "password", newPassword)
	anna.shows("#banner", "Changing your password")
	anna.retypeAndEnter("#changePassword [name=password]", "a third password in daegu")
	anna.wantJS(`changePassword.password.value`, newPassword)
	anna.runJS(`release()`)
	anna.shows("#status", "is now your password")
	anna.wantJS(`document.querySelector('#waiting').innerText`, "")

	anna.press("#logout")
	anna.press("summary")
	anna.submit("#recover", "login", "anna", "code", "junk", "password", newPassword)
	anna.shows("#status", "the reset code is wrong")
	anna.wantJS(countSent("POST /auth/login"), "0")
}

// The first response is lost, and the retry needs a new token.
func TestShopPasswordChangeAcrossARefresh(t *testing.T) {
	t.Parallel()
	shop := startShop(t)
	shop.addUser("anna")
	anna := shop.visit("anna")
	anna.runJS(`window.realFetch = fetch, window.changes = 0, fetch = async (path, options) => {
		const attempt = path === '/auth/password' && ++changes;
		if (attempt === 2) options.headers = { ...options.headers, Authorization: 'Bearer expired' };
		const response = await realFetch(path, options);
		if (attempt === 1) throw new TypeError('Failed to fetch');
		return response;
	}`)
	anna.press("details:has(#changePassword) summary")
	anna.submit("#changePassword", "current", product.Password, "password", newPassword)
	anna.shows("#status", "is now your password")
}

func TestShopRevocationSurvivesTheNextPage(t *testing.T) {
	t.Parallel()
	for name, leave := range map[string]func(runningShop, *tab){
		"reload":             func(_ runningShop, p *tab) { p.reload() },
		"login":              func(_ runningShop, p *tab) { p.logIn("bo") },
		"login in other tab": func(s runningShop, p *tab) { p.openSiblingTab("bo", s.URL()).logIn("bo") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			shop := startShop(t)
			shop.addUser("anna")
			shop.addUser("bo")
			anna := shop.visit("anna")
			session := eval[product.Tokens](anna, `JSON.parse(localStorage.tokens)`)
			anna.runJS(interceptJS)
			anna.runJS(`held = /logout/, logout.click()`)
			anna.shows("#banner", "Keep this tab open")
			shop.Client(t).Bearer(session.Access).Get("/shop/sales").Want(200)

			leave(shop, anna)
			anna.waitFor("no stored tokens", `sessionStorage.length === 0`)
			shop.Client(t).Bearer(session.Access).Get("/shop/sales").Want(401)
		})
	}
}

// buyNewest makes a user buy the newest listing, which must cost ₩7.
func (s runningShop) buyNewest(buyer product.Client) {
	type page struct {
		Items []struct{ Document struct{ ID string } }
	}
	var found page
	product.Eventually(s.t, "a listing", func() bool {
		found = product.Decode[page](buyer.Get("/search/search?sort=newest"))
		return len(found.Items) > 0
	})
	order := map[string]any{"listing": found.Items[0].Document.ID, "price": 7}
	buyer.Post("/shop/purchases", order).Want(204)
}

func TestShopItemIsSoldBeforeItsLostResponse(t *testing.T) {
	t.Parallel()
	shop, anna := openSellersPhone(t, 0)
	bo := shop.addUser("bo")
	anna.stopPolling()
	anna.runJS(loseListingsJS)
	anna.submit("#sell", "item", "Bike", "price", "7")
	shop.buyNewest(bo)
	anna.runJS(`isLosing = false`)
	anna.shows("#status", "has listed your item, and it is already sold.")
	anna.wantJS(`sell.item.value`, "")

	// After a reload, the page cannot know whether the form's text is still the sold item's.
	anna.runJS(`isLosing = true`)
	anna.submit("#sell", "item", "Lamp", "price", "7")
	shop.buyNewest(bo)
	anna.reload()
	anna.retypeAndEnter("#sell [name=item]", "Sofa")
	anna.shows("#status", "press Sell again")
	anna.press("#save")
	anna.shows("#status", "Sofa is for sale.")
	anna.showsTitles("Sofa")
}

func TestShopResetCodeNamesItsUser(t *testing.T) {
	t.Parallel()
	shop := startShop(t)
	shop.addUser("anna")
	admin := shop.visit("admin")
	admin.wantJS(`copyCode.checkVisibility()`, "false")
	admin.retypeAndEnter("#resetCode [name=login]", "anna")
	admin.shows("#resetCode", "Give this code only to anna.")
	admin.setPermission("clipboard-write", browser.PermissionSettingDenied)
	admin.press("#copyCode")
	admin.shows("#status", "copy it yourself")
	admin.setPermission("clipboard-write", browser.PermissionSettingGranted)
	admin.setPermission("clipboard-read", browser.PermissionSettingGranted)
	admin.do(chromedp.Click(chromedp.CSS("#copyCode")))
	admin.shows("#status", "The code is copied.")
	code := eval[string](admin, `navigator.clipboard.readText()`)
	admin.checkBothWidths("code")

	admin.retype("#resetCode [name=login]", "bo")
	admin.wantJS(`/reset_|anna|Copy/.test(resetCode.innerText)`, "false")
	reset := map[string]string{"login": "anna", "code": code, "new_password": newPassword}
	shop.Client(t).Post("/auth/password/reset", reset).Want(204)
}

func TestShopAdministratorsRoleFailsOnce(t *testing.T) {
	t.Parallel()
	shop := startShop(t)
	shop.list("anna:1", "Bike", 500)
	admin := shop.visit("admin")
	devTools(admin, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{
		Source: interceptJS + `; rejected = /shop.me/`,
	})
	admin.reload()
	admin.waitFor("the failure", `rejected === null`)
	admin.updateListings()
	admin.wantJS(`listings.textContent`, "Bike₩500 · annaRemove")
	admin.wantJS(`[admin.checkVisibility(), scope.length]`, "true,3")
}

func TestShopPendingPayment(t *testing.T) {
	t.Parallel()
	shop := startShop(t)
	shop.addUser("bo")
	shop.list("anna:1", "Bike", 500)
	network := product.NewRelay(t, shop.Addr)
	bo := shop.visitAt(network.URL(), "bo")
	bo.showsTitles("Bike")
	network.ForwardTo("")
	bo.runJS(`confirm = () => true, listings.querySelector('button:last-of-type').click()`)
	bo.waitFor("the outage", `outage.checkVisibility()`)
	bo.runJS(`search.requestSubmit()`) // Another action clears only the status.
	bo.shows("#banner", "Your payment of ₩500 is pending")
	bo.checkBothWidths("pending")

	network.ForwardTo(shop.Addr)
	bo.waitFor("only the outcome", `banner.innerText === 'You have bought Bike.'`)
}

func TestShopBannerUncoversThePage(t *testing.T) {
	t.Parallel()
	_, anna := openSellersPhone(t, 20)
	anna.runJS(geometryJS)
	for range 2 {
		anna.submit("#sell", "item", "Desk", "price", "3만")
		anna.shows("#status", "in digits")
		anna.runJS(`scrollTo(0, 400)`)
		anna.wantJS(`isInSight(banner)`, "true")
		anna.screenshot("pinned")
		anna.do(chromedp.Click(chromedp.CSS("#sell [name=price]")))
		anna.wantJS(`isInSight(banner)`, "false")
		anna.shows("#status", "in digits") // It stays at the top of the page.
	}
}
