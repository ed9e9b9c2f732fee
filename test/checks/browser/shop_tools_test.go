package browser

// These tests use the shop through the tools of a front-end developer.

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/chromedp/cdproto/browser"

	"dongne/test/checks/internal/product"
)

// startDevServer runs a script in a copy of the directory node, and returns its server's URL.
func startDevServer(t *testing.T, dir string, args ...string) string {
	t.Helper()
	p := &product.Process{Binary: "node", Dir: dir, Args: args}
	p.Launch(t)
	return "http://127.0.0.1:" + p.AwaitLine(t, `^port (\d+)`)[1]
}

// openWithToken opens an empty page at base, whose global variable headers has a new user's token.
func (s runningShop) openWithToken(base, login string) *tab {
	s.Client(s.t).Post("/auth/signup", product.Credentials(login)).Want(202)
	token := s.Client(s.t).LogIn(login).Access
	p := newTab(s.t, newBrowser(s.t), login, base+"/auth/.well-known/jwks.json")
	p.runJS(fmt.Sprintf(`window.headers = { Authorization: 'Bearer %s' }`, token))
	return p
}

// readStreamJS collects chat's stream in the variable received, and sets end when the stream is over.
const readStreamJS = `(async () => {
	window.received = '';
	const { body } = await fetch('/chat/stream', { headers });
	for await (const text of body.pipeThrough(new TextDecoderStream())) received += text;
})().then(() => window.end = 'normal', (error) => window.end = String(error))`

// testStreamsThrough checks that a proxy for the shop delivers a stream's events and its end.
func testStreamsThrough(t *testing.T, shop runningShop, proxy string) {
	open := func(login string) *tab {
		p := shop.openWithToken(proxy, login)
		p.runJS(readStreamJS)
		p.waitFor("the first event", `received.includes('event: ready')`)
		return p
	}
	anna, bo, cy := open("anna"), open("bo"), open("cy")
	shop.createRoom("Bike").say("안녕하세요")
	anna.waitFor("the message", `received.includes('안녕하세요')`)

	anna.runJS(`fetch('/auth/logout', { method: 'POST', headers })`)
	shop.admin.Put("/auth/users/bo/disabled", nil).Want(204)
	anna.waitFor("the end after a logout", `end === 'normal'`)
	bo.waitFor("the end after a ban", `end === 'normal'`)
	cy.wantJS("window.end", "undefined")
	shop.Stop(t)
	cy.waitFor("the end after a shutdown", `end === 'normal'`)
}

func TestShopBehindVite(t *testing.T) {
	t.Parallel()
	dir, shop := product.NodeDir(t), startShop(t)
	guide := product.ReadFile(t, product.RootDir, "docs/shop.md")
	setting := regexp.MustCompile("In Vite, set\\s+`([^`]+)`").FindStringSubmatch(guide)
	if setting == nil {
		t.Fatal("shop.md has no setting for Vite")
	}
	config := product.MustReplace(t, setting[1], "127.0.0.1:8080", shop.Addr)
	product.WriteFile(t, dir, "vite.config.mjs", "export default { "+config+" };")
	testStreamsThrough(t, shop, startDevServer(t, dir, "vite.mjs"))
}

func TestShopBehindWebpack(t *testing.T) {
	t.Parallel()
	dir, shop := product.NodeDir(t), startShop(t)
	testStreamsThrough(t, shop, startDevServer(t, dir, "webpack.mjs", shop.URL()))
}

func TestShopWithEventSourcePolyfill(t *testing.T) {
	t.Parallel()
	const script = "node_modules/event-source-polyfill/src/eventsource.js"
	polyfill, shop := product.ReadFile(t, product.NodeDir(t), script), startShop(t)
	front := product.NewRelay(t, shop.Addr)
	anna := shop.openWithToken(front.URL(), "anna")
	anna.runJS(polyfill + `
		window.received = [];
		window.source = new EventSourcePolyfill('/chat/stream', { headers });
		source.onmessage = (event) => received.push(JSON.parse(event.data).text);
		source.addEventListener('ready', () => received.push('ready'));
		source.addEventListener('reset', () => received.push('reset'))`)
	anna.waitFor("the stream", `received.join() === 'ready'`)

	front.ForwardTo(shop.Addr) // This cuts the connection.
	anna.waitFor("the second stream", `received.join() === 'ready,ready,reset'`)
	shop.createRoom("Bike").say("Hello")
	anna.waitFor("the message", `received.at(-1) === 'Hello'`)
}

func TestShopLeavesNothingInTheBrowserCache(t *testing.T) {
	t.Parallel()
	shop := startShop(t)
	anna := shop.signUp("anna", browser.PermissionSettingDenied)
	room := shop.createRoom("Bike")
	room.say("My address")
	anna.openUnread()
	anna.shows("#messages", "My address")
	anna.waitFor("the sales", `sales.checkVisibility()`)
	anna.runJS(`logout.click()`)
	anna.waitFor("the login form", `entrance.checkVisibility()`)

	wantStatus := func(path, cache, want string) {
		t.Helper()
		anna.wantJS(fmt.Sprintf(`(await fetch(%q, { cache: %q, mode: 'same-origin' })).status`, path, cache), want)
	}
	wantStatus("/", "only-if-cached", "200") // The browser does have a cache.
	for _, path := range []string{
		"/chat/rooms?limit=200", "/chat/rooms/" + room.ID + "/messages",
		"/pay/accounts/acct_anna:KRW", "/shop/sales",
	} {
		wantStatus(path, "force-cache", "401")
	}
}
