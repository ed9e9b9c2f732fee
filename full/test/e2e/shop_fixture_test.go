package e2e

// This file starts the root module's shop, and uses its page.

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"dongne/full/internal/serve/servetest"
)

func startSmallGateway(t *testing.T, words ...string) *servetest.Process {
	return startIn(t, t.TempDir(), filepath.Join(servetest.SmallPrograms(t), "dongne"), words...)
}

// A demoTab shows the small gateway's page.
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

func (p demoTab) reload() {
	p.t.Helper()
	p.runJS(`window.isOld = true, setTimeout(() => location.reload())`)
	p.waitFor("the new page", `!window.isOld && document.readyState === 'complete'`)
}

func (p demoTab) openUnread() {
	p.t.Helper()
	p.waitFor("an unread conversation", `unread.checkVisibility()`)
	p.press("#unread")
}

// roomCountJS does not count the first option, which is a prompt.
const roomCountJS = `rooms.length - 1`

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

// storageJS is the storage that has the page's tokens.
const storageJS = `(sessionStorage.tokens ? sessionStorage : localStorage)`

const expireTokenJS = storageJS + `.tokens =
	JSON.stringify({ ...JSON.parse(` + storageJS + `.tokens), access_token: 'expired' })`

// setLongitude puts the user at this longitude and 1° north.
func (p demoTab) setLongitude(degrees float64) {
	devTools(p.tab, emulation.SetGeolocationOverride, emulation.SetGeolocationOverrideParams{
		Longitude: &degrees, Latitude: new(1.0), Accuracy: new(10.0),
	})
}

// setPositionPermission answers the browser's question, and puts the user at 3° east.
func (p demoTab) setPositionPermission(setting browser.PermissionSetting) {
	p.setLongitude(3)
	devTools(p.tab, browser.SetPermission, browser.SetPermissionParams{
		Permission:       &browser.PermissionDescriptor{Name: "geolocation"},
		Setting:          setting,
		BrowserContextID: chromedp.FromContext(p.ctx).BrowserContextID,
	})
}

const shopPassword = "sunny day in seoul"

// A smallShop is a gateway that runs with -shop or -demo.
type smallShop struct {
	*servetest.Process
	t     *testing.T
	admin servetest.Client

	isDemo bool
	region string // where its users are at first
}

func startSmallShop(t *testing.T) smallShop { return startSmallShopWith(t, "-shop") }

func startSmallShopWith(t *testing.T, flag string) smallShop {
	gateway := startSmallGateway(t, flag, "ADMIN_PASSWORD="+shopPassword)
	s := smallShop{Process: gateway, t: t, isDemo: flag == "-demo", region: "w"}
	if s.isDemo {
		s.region = "riverside"
	}
	s.admin = s.logIn("admin")
	return s
}

// inBothModes runs a test with -shop and with -demo. Each has several regions.
func inBothModes(t *testing.T, test func(*testing.T, smallShop)) {
	for _, mode := range []string{"shop", "demo"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			shop := startSmallShopWith(t, "-"+mode)
			if !shop.isDemo {
				shop.uploadBorders("w", "West")
			}
			test(t, shop)
		})
	}
}

// addUser creates a user with ₩100,000, as the demo gives, and returns their client.
func (s smallShop) addUser(login string) servetest.Client {
	s.Client(s.t).Post("/auth/signup", shopCredentials(login)).Want(202)
	user := s.logIn(login)
	user.Post("/shop/wallet", nil).Want(204)
	if !s.isDemo {
		s.deposit(login, "100000")
	}
	return user
}

func (s smallShop) deposit(login, amount string) {
	const format = `{"from":"shop-cash","to":"acct_%s:KRW","amount":{"amount":%q,"currency":"KRW"}}`
	body := fmt.Sprintf(format, login, amount)
	s.admin.Post("/pay/transfers", body, "Idempotency-Key", login+amount).Want(201)
}

func (s smallShop) setSwitch(service, mode string) {
	s.admin.Put("/admin/routes/"+service+"/switch", map[string]string{"mode": mode}).Want(200)
}

// visit opens the page as an existing user, and waits for the listings.
func (s smallShop) visit(login string) demoTab { return s.visitAt(s.URL(), login) }

func (s smallShop) visitAt(address, login string) demoTab {
	p := demoTab{newTab(s.t, newBrowser(s.t), login, address)}
	p.setPositionPermission(browser.PermissionSettingGranted)
	p.logIn(login)
	p.waitFor("the listings", `listings.className === 'loaded'`)
	return p
}

// moveEast changes the user's neighborhood to one without listings.
func (s smallShop) moveEast(p demoTab) {
	p.t.Helper()
	if s.isDemo {
		p.moveTo(3, "Pine Hill")
		return
	}
	p.setLongitude(13)
	p.reload() // The browser would otherwise return its cached position.
	p.waitFor("the button", `move.checkVisibility()`)
	p.press("#move")
	p.shows("#region", "East")
}

func shopCredentials(login string) string {
	return fmt.Sprintf(`{"login":%q,"password":%q}`, login, shopPassword)
}

func (s smallShop) logIn(login string) servetest.Client {
	session := s.Client(s.t).Post("/auth/login", shopCredentials(login)).Want(200)
	return s.Client(s.t).Bearer(servetest.Decode[map[string]any](session)["access_token"].(string))
}

// signUp opens the page as a new user, who gets ₩900.
func (s smallShop) signUp(name string, position browser.PermissionSetting) demoTab {
	p := demoTab{newTab(s.t, newBrowser(s.t), name, s.URL())}
	p.setPositionPermission(position)
	p.submit("#login", "login", name, "password", shopPassword)
	p.shows("#balance", "₩0")
	s.deposit(name, "900")
	return p
}

// uploadBorders creates the given region around 3° east, and the region East around 13° east.
func (s smallShop) uploadBorders(id, name string) {
	s.admin.Post("/geo/datasets?id=id&name=name&activate=true&force=true&keep=none", `{"type":"FeatureCollection",
		"features":[{"type":"Feature","properties":{"id":"`+id+`","name":"`+name+`"},
		"geometry":{"type":"Polygon","coordinates":[[[0,0],[4,0],[4,4],[0,0]]]}},
		{"type":"Feature","properties":{"id":"e","name":"East"},
		"geometry":{"type":"Polygon","coordinates":[[[10,0],[14,0],[14,4],[10,0]]]}}]}`).Want(202)
}

// list creates or changes a listing in the users' first region.
func (s smallShop) list(id, title string, price int) {
	listing := map[string]any{"title": title, "price": price, "region": s.region}
	reply := s.admin.Put("/search/documents/"+id, listing)
	if reply.Status >= 300 {
		s.t.Fatalf("listing %q: status %d, want a success", title, reply.Status)
	}
}

// search waits for the result, because an update starts only after the previous one has ended.
func (p demoTab) search(text string) {
	p.t.Helper()
	p.runJS(`search.q.value = ` + quoted(text))
	p.press("#search button")
	p.updateListings()
}

// updateListings waits for one more update of the listings.
func (p demoTab) updateListings() {
	p.t.Helper()
	eval[bool](p.tab, `import('/shop/page/listings.js').then((m) => m.updateListings()).then(() => true)`)
}

// updateAll makes the page update all its parts, as it does when its tab is shown again.
func (p demoTab) updateAll() {
	p.t.Helper()
	p.runJS(`document.dispatchEvent(new Event('visibilitychange'))`)
}

func (p demoTab) chooseScope(scope string) {
	p.t.Helper()
	p.runJS(`scope.value = ` + quoted(scope) + `, scope.dispatchEvent(new Event('change'))`)
}

// showsTitles waits until the listings have exactly these titles.
func (p demoTab) showsTitles(titles ...string) {
	p.t.Helper()
	p.waitFor(fmt.Sprintf("the listings %q", titles), listingTitlesJS+` === `+quoted(strings.Join(titles, ",")))
}

const listingTitlesJS = `[...listings.children].map((row) => row.firstChild.firstChild.data).join()`

// pressInRow presses the button with this label in the first row of a list that has the text.
func (p demoTab) pressInRow(list, text, label string) {
	p.t.Helper()
	button := fmt.Sprintf(`[...[...%s.children].find((row) => row.textContent.includes(%s))
		.querySelectorAll('button')].find((button) => button.textContent === %s)`,
		list, quoted(text), quoted(label))
	p.waitFor(label+" in the row of "+text, button)
	p.runJS(`confirm = () => true, ` + button + `.click()`)
	p.waitFor("the end of the action", `!document.querySelector('[aria-busy]')`)
}

// logIn submits the form without a button, as a password manager can.
func (p demoTab) logIn(login string) {
	p.t.Helper()
	p.waitFor("the login form", `entrance.checkVisibility()`)
	p.runJS(fmt.Sprintf(`login.login.value = %q, login.password.value = %q, login.requestSubmit()`,
		login, shopPassword))
	p.shows("#balance", login)
}
