package browser

// This file starts the shop, and uses its page.

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"

	"dongne/test/checks/internal/product"
)

// submit types the values into a form's inputs, and clicks its last button.
func (p *tab) submit(form string, namesAndValues ...string) {
	p.t.Helper()
	p.waitFor(form, fmt.Sprintf(`document.querySelector('%s:not([aria-busy])').checkVisibility()`, form))
	p.runJS(fmt.Sprintf(`document.querySelector('%s').reset()`, form))
	for i := 0; i < len(namesAndValues); i += 2 {
		input := fmt.Sprintf("%s [name=%s]", form, namesAndValues[i])
		p.do(chromedp.SendKeys(chromedp.CSS(input), namesAndValues[i+1]))
	}
	p.runJS(fmt.Sprintf(`document.querySelector('%s button:last-of-type').click()`, form))
}

func (p *tab) shows(selector, text string) {
	p.t.Helper()
	p.waitFor(text, fmt.Sprintf(`document.querySelector('%s').innerText.includes(%s)`, selector, quoted(text)))
}

// press clicks a button, confirms any question, and waits until its work is done.
func (p *tab) press(selector string) {
	p.t.Helper()
	p.runJS(fmt.Sprintf(`confirm = () => true, document.querySelector('%s').click()`, selector))
	p.waitFor("the end of the action", `!document.querySelector('[aria-busy]')`)
}

func (p *tab) moveTo(place int, region string) {
	p.t.Helper()
	p.runJS(fmt.Sprintf(`place.selectedIndex = %d, place.dispatchEvent(new Event('change'))`, place))
	p.shows("#region", region)
}

func (p *tab) reload() {
	p.t.Helper()
	p.runJS(`window.isOld = true, setTimeout(() => location.reload())`)
	p.waitFor("the new page", `!window.isOld && document.readyState === 'complete'`)
}

func (p *tab) openUnread() {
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
func (p *tab) setLongitude(degrees float64) {
	devTools(p, emulation.SetGeolocationOverride, emulation.SetGeolocationOverrideParams{
		Longitude: &degrees, Latitude: new(1.0), Accuracy: new(10.0),
	})
}

// setPositionPermission answers the browser's question, and puts the user at 3° east.
func (p *tab) setPositionPermission(setting browser.PermissionSetting) {
	p.setLongitude(3)
	p.setPermission("geolocation", setting)
}

func (p *tab) setPermission(name string, setting browser.PermissionSetting) {
	devTools(p, browser.SetPermission, browser.SetPermissionParams{
		Permission:       &browser.PermissionDescriptor{Name: name},
		Setting:          setting,
		BrowserContextID: chromedp.FromContext(p.ctx).BrowserContextID,
	})
}

// A runningShop is a gateway that runs with -shop or -demo.
type runningShop struct {
	*product.Server
	t     *testing.T
	admin product.Client

	isDemo bool
	region string // where its users are at first
}

func startShop(t *testing.T) runningShop { return startShopWith(t, "-shop") }

func startShopWith(t *testing.T, flag string, settings ...string) runningShop {
	options := append([]string{flag, "ADMIN_PASSWORD=" + product.Password}, settings...)
	gateway := product.StartGateway(t, options...)
	s := runningShop{Server: gateway, t: t, isDemo: flag == "-demo", region: "w"}
	if s.isDemo {
		s.region = "riverside"
	}
	s.admin = s.logIn("admin")
	return s
}

// inBothModes runs a test with -shop and with -demo. Each has several regions.
func inBothModes(t *testing.T, test func(*testing.T, runningShop)) {
	for _, mode := range []string{"shop", "demo"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			shop := startShopWith(t, "-"+mode)
			if !shop.isDemo {
				shop.uploadBorders("w", "West")
			}
			test(t, shop)
		})
	}
}

// addUser creates a user with ₩100,000, as the demo gives, and returns their client.
func (s runningShop) addUser(login string) product.Client {
	s.Client(s.t).Post("/auth/signup", product.Credentials(login)).Want(202)
	user := s.logIn(login)
	user.Post("/shop/wallet", nil).Want(204)
	if !s.isDemo {
		s.deposit(login, "100000")
	}
	return user
}

func (s runningShop) deposit(login, amount string) {
	const format = `{"from":"shop-cash","to":"acct_%s:KRW","amount":{"amount":%q,"currency":"KRW"}}`
	body := fmt.Sprintf(format, login, amount)
	s.admin.Post("/pay/transfers", body, "Idempotency-Key", login+amount).Want(201)
}

func (s runningShop) setSwitch(service, mode string) {
	s.admin.Put("/admin/routes/"+service+"/switch", map[string]string{"mode": mode}).Want(200)
}

// visit opens the page as an existing user, and waits for the listings.
func (s runningShop) visit(login string) *tab { return s.visitAt(s.URL(), login) }

func (s runningShop) visitAt(address, login string) *tab {
	p := newTab(s.t, newBrowser(s.t), login, address)
	p.setPositionPermission(browser.PermissionSettingGranted)
	p.logIn(login)
	p.waitFor("the listings", `listings.className === 'loaded'`)
	return p
}

// moveEast changes the user's neighborhood to one without listings.
func (s runningShop) moveEast(p *tab) {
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

func (s runningShop) logIn(login string) product.Client {
	visitor := s.Client(s.t)
	return visitor.Bearer(visitor.LogIn(login).Access)
}

// signUp opens the page as a new user, who gets ₩900.
func (s runningShop) signUp(name string, position browser.PermissionSetting) *tab {
	p := newTab(s.t, newBrowser(s.t), name, s.URL())
	p.setPositionPermission(position)
	p.submit("#login", "login", name, "password", product.Password)
	p.shows("#balance", "₩0")
	s.deposit(name, "900")
	return p
}

// uploadBorders creates the given region around 3° east, and the region East around 13° east.
func (s runningShop) uploadBorders(id, name string) {
	s.admin.UploadBorders(triangle(id, name, 0), triangle("e", "East", 10))
}

// triangle returns a region that extends 4° east from a point on the equator.
func triangle(id, name string, longitude int) string {
	const format = `{"type":"Feature","properties":{"id":%q,"name":%q},
		"geometry":{"type":"Polygon","coordinates":[[[%d,0],[%d,0],[%[4]d,4],[%[3]d,0]]]}}`
	return fmt.Sprintf(format, id, name, longitude, longitude+4)
}

// list creates or changes a listing in the users' first region.
func (s runningShop) list(id, title string, price int) {
	listing := map[string]any{"title": title, "price": price, "region": s.region}
	reply := s.admin.Put("/search/documents/"+id, listing)
	if reply.Status >= 300 {
		s.t.Fatalf("listing %q: status %d, want a success", title, reply.Status)
	}
}

// search waits for the result, because an update starts only after the previous one has ended.
func (p *tab) search(text string) {
	p.t.Helper()
	p.runJS(`search.q.value = ` + quoted(text))
	p.press("#search button")
	p.updateListings()
}

// updateListings waits for one more update of the listings.
func (p *tab) updateListings() {
	p.t.Helper()
	eval[bool](p, `import('/shop/page/listings.js').then((m) => m.updateListings()).then(() => true)`)
}

// updateAll makes the page update all its parts, as it does when its tab is shown again.
func (p *tab) updateAll() {
	p.t.Helper()
	p.runJS(`document.dispatchEvent(new Event('visibilitychange'))`)
}

// stopPolling makes the page look hidden, so that only its own actions and the stream update it.
func (p *tab) stopPolling() {
	p.t.Helper()
	p.runJS(`Object.defineProperty(document, 'hidden', { value: true })`)
}

func (p *tab) chooseScope(scope string) {
	p.t.Helper()
	p.runJS(`scope.value = ` + quoted(scope) + `, scope.dispatchEvent(new Event('change'))`)
}

// showsTitles waits until the listings have exactly these titles.
func (p *tab) showsTitles(titles ...string) {
	p.t.Helper()
	p.waitFor(fmt.Sprintf("the listings %q", titles), listingTitlesJS+` === `+quoted(strings.Join(titles, ",")))
}

const listingTitlesJS = `[...listings.children].map((row) => row.firstChild.firstChild.data).join()`

// pressInRow presses the button with this label in the first row of a list that has the text.
func (p *tab) pressInRow(list, text, label string) {
	p.t.Helper()
	button := fmt.Sprintf(`[...[...%s.children].find((row) => row.textContent.includes(%s))
		.querySelectorAll('button')].find((button) => button.textContent === %s)`,
		list, quoted(text), quoted(label))
	p.waitFor(label+" in the row of "+text, button)
	p.runJS(`confirm = () => true, ` + button + `.click()`)
	p.waitFor("the end of the action", `!document.querySelector('[aria-busy]')`)
}

// logIn submits the form without a button, as a password manager can.
func (p *tab) logIn(login string) {
	p.t.Helper()
	p.waitFor("the login form", `entrance.checkVisibility()`)
	p.runJS(fmt.Sprintf(`login.login.value = %q, login.password.value = %q, login.requestSubmit()`,
		login, product.Password))
	p.shows("#balance", login)
}
