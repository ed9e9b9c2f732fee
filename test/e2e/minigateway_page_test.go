package e2e

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"dongne/internal/serve/servetest"
)

func startMinigateway(t *testing.T, words ...string) *servetest.Process {
	var paths []string
	for name := range strings.FieldsSeq("gateway auth chat geo logs pay search") {
		paths = append(paths, "dongne/starters/mini"+name)
	}
	return startIn(t, t.TempDir(), filepath.Join(servetest.Programs(t, paths...), "minigateway"), words...)
}

// A demoTab shows the starter gateway's page.
type demoTab struct{ *tab }

// submit types the values into a form's inputs, and clicks its last button.
func (p demoTab) submit(form string, namesAndValues ...string) {
	p.t.Helper()
	p.waitFor(form, fmt.Sprintf(`document.querySelector('%s:not([aria-busy])').checkVisibility()`, form))
	p.runJS(fmt.Sprintf(`document.querySelector('%s').reset()`, form))
	for i := 0; i < len(namesAndValues); i += 2 {
		input := fmt.Sprintf("%s [name=%s]", form, namesAndValues[i])
		p.do(chromedp.SendKeys(chromedp.CSS(input), namesAndValues[i+1]))
	}
	p.runJS(fmt.Sprintf(`document.querySelector('%s button:last-of-type').click()`, form))
}

func (p demoTab) shows(selector, text string) {
	p.t.Helper()
	p.waitFor(text, fmt.Sprintf(`document.querySelector('%s').innerText.includes(%s)`, selector, quoted(text)))
}

// press clicks a button, confirms any question, and waits until its work is done.
func (p demoTab) press(selector string) {
	p.t.Helper()
	p.runJS(fmt.Sprintf(`confirm = () => true, document.querySelector('%s').click()`, selector))
	p.waitFor("the end of the action", `!document.querySelector('[aria-busy]')`)
}

func (p demoTab) moveTo(place int, region string) {
	p.t.Helper()
	p.runJS(fmt.Sprintf(`place.selectedIndex = %d, place.dispatchEvent(new Event('change'))`, place))
	p.shows("#region", region)
}

// loseResponsesJS lets every second POST reach the server, and then fail like a broken connection.
const loseResponsesJS = `(() => {
	const realFetch = fetch;
	let posts = 0;
	window.fetch = async (path, options) => {
		const response = await realFetch(path, options);
		if (options.method === 'POST' && posts++ % 2 === 0) throw new TypeError('Failed to fetch');
		return response;
	};
})()`

const expireTokenJS = `sessionStorage.tokens =
	JSON.stringify({ ...JSON.parse(sessionStorage.tokens), access_token: 'expired' })`

func TestMinigatewayPage(t *testing.T) {
	t.Parallel()
	chromium, axe := newBrowser(t), loadAxe(t)
	gateway := startMinigateway(t, "-demo")
	seller := demoTab{newTab(t, chromium, "anna", gateway.URL())}
	buyer := demoTab{newTab(t, chromium, "bo", gateway.URL())}
	seller.submit("#login", "login", "anna", "password", "short")
	seller.shows("#status", "at least 15")
	seller.checkAccessibility(axe, "entrance")
	for _, p := range []demoTab{seller, buyer} {
		p.submit("#login", "login", p.name, "password", "sunny day in seoul")
		p.shows("#balance", "₩100,000")
	}

	const title, question = "<b>전기자전거</b> & helmet", "<img src=x> Still there?"
	const chat, pay = "#listings button:first-of-type", "#listings button:last-of-type"
	seller.submit("#sell", "item", title, "price", "30000")
	seller.submit("#sell", "item", "Piano", "price", "120000")
	seller.shows("#listings", "Piano")
	buyer.moveTo(2, "Old Town")
	buyer.waitFor("no listings", `listings.children.length === 0`)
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
	seller.shows("#messages", question)

	// The seller replies while the system is down, and must refresh their token afterward.
	gateway.End(t)
	seller.runJS(expireTokenJS)
	seller.submit("#send", "text", "Yes, come by at six.")
	seller.shows("#status", "Reconnecting")
	_, port, _ := net.SplitHostPort(gateway.Addr)
	gateway.Env = append(gateway.Env, "PORT="+port)
	gateway.Start(t)
	buyer.shows("#messages", "at six")

	buyer.press(pay) // Its first response is lost.
	buyer.waitFor("no listings", `listings.children.length === 0`)
	buyer.shows("#balance", "₩70,000")
	seller.shows("#balance", "₩130,000")
	for _, p := range []demoTab{seller, buyer} {
		p.shows("#messages", "I paid ₩30,000.")
		p.waitFor("one room with three messages", `rooms.length === 1 && messages.children.length === 3`)
	}
	buyer.checkAccessibility(axe, "market")

	// A rejected purchase succeeds once the buyer has the money.
	buyer.submit("#sell", "item", "Lamp", "price", "51000")
	buyer.shows("#listings", "Lamp")
	for p, query := range map[demoTab]string{seller: "Lamp", buyer: "Piano"} {
		p.submit("#search", "q", query)
		p.shows("#listings li", query)
	}
	seller.press(pay)
	buyer.press(pay)
	buyer.shows("#balance", "₩1,000")

	seller.runJS(`logout.click()`)
	gateway.Client(t).Bearer(eval[string](buyer.tab, `JSON.parse(sessionStorage.tokens).access_token`)).
		Post("/auth/logout", nil).Want(204)
	for _, p := range []demoTab{seller, buyer} {
		p.waitFor("the login form", `entrance.checkVisibility()`)
	}
}

// setPositionPermission answers the browser's question, and puts the user at 3° east and 1° north.
func (p demoTab) setPositionPermission(setting browser.PermissionSetting) {
	devTools(p.tab, emulation.SetGeolocationOverride, emulation.SetGeolocationOverrideParams{
		Longitude: new(3.0), Latitude: new(1.0), Accuracy: new(10.0),
	})
	devTools(p.tab, browser.SetPermission, browser.SetPermissionParams{
		Permission:       &browser.PermissionDescriptor{Name: "geolocation"},
		Setting:          setting,
		BrowserContextID: chromedp.FromContext(p.ctx).BrowserContextID,
	})
}

func TestMinigatewayShopPage(t *testing.T) {
	t.Parallel()
	const password = "sunny day in seoul"
	chromium, axe := newBrowser(t), loadAxe(t)
	gateway := startMinigateway(t, "-shop", "ADMIN_PASSWORD="+password)
	session := gateway.Client(t).Post("/auth/login", `{"login":"admin","password":"`+password+`"}`)
	admin := gateway.Client(t).Bearer(servetest.Decode[map[string]any](session)["access_token"].(string))
	signUp := func(name string, position browser.PermissionSetting) demoTab {
		p := demoTab{newTab(t, chromium, name, gateway.URL())}
		p.setPositionPermission(position)
		p.submit("#login", "login", name, "password", password)
		p.shows("#balance", "₩0")
		deposit := `{"from":"shop-cash","to":"acct_` + name + `:KRW",
			"amount":{"amount":"900","currency":"KRW"}}`
		admin.Post("/pay/transfers", deposit, "Idempotency-Key", name).Want(201)
		return p
	}

	anna := signUp("anna", browser.PermissionSettingDenied)
	anna.shows("#status", "Allow this site to use your location")
	anna.setPositionPermission(browser.PermissionSettingGranted)
	anna.submit("#search")
	anna.shows("#status", "upload borders")
	admin.Post("/geo/datasets?id=id&name=name&activate=true&force=true", `{"type":"FeatureCollection",
		"features":[{"type":"Feature","properties":{"id":"w","name":"West"},
		"geometry":{"type":"Polygon","coordinates":[[[0,0],[4,0],[4,4],[0,0]]]}}]}`).Want(202)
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
	// The seller's next search still finds the bike, as if it ran between the payment and the deletion.
	anna.runJS(`window.realFetch = fetch`)
	anna.runJS(`realFetch('/search/search?region=w&sort=newest', {
		headers: { Authorization: 'Bearer ' + JSON.parse(localStorage.tokens).access_token },
	}).then((response) => { window.unsold = response })`)
	anna.waitFor("the unsold listings", `window.unsold?.ok === true`)
	anna.runJS(`fetch = (path, options) =>
		path.startsWith('/search') && !unsold.bodyUsed ? unsold : realFetch(path, options)`)
	bo.press(lastButton)
	cy.runJS(`confirm = () => true, buyBike.click()`)
	bo.shows("#status", "You have bought Bike")
	cy.shows("#status", "is sold")
	cy.shows("#listings li", "Sofa")
	anna.shows("#balance", "₩1,400")
	bo.submit("#send", "text", "Thank you.")
	anna.shows("#listings li", "Sofa")
	anna.checkAccessibility(axe, "shop")

	// Eight tabs share a login and six connections.
	anna.runJS(`window.tabs = Array.from({ length: 7 }, () => open('/'))`)
	allTabsShow := func(text string) {
		anna.waitFor(text, `tabs.every((tab) => tab.document.body?.innerText.includes(`+quoted(text)+`))`)
	}
	allTabsShow("I paid")
	bo.submit("#send", "text", "See you at six.")
	allTabsShow("at six")
	anna.runJS(`tabs[0].logout.click()`)
	anna.waitFor("the login form", `entrance.checkVisibility()`)

	issued := admin.Post("/auth/users/anna/reset-code", "{}").Want(201)
	anna.press("summary")
	anna.checkAccessibility(axe, "reset")
	code := servetest.Decode[struct{ Code string }](issued).Code
	anna.submit("#recover", "login", "anna", "code", code, "password", "rainy night in busan")
	anna.shows("#balance", "₩1,400")

	admin.Put("/auth/users/bo/disabled", nil).Want(204)
	bo.waitFor("the login form", `entrance.checkVisibility()`)
}
