package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testwait"
)

// These tests check that a demo's features are available only on its own machine, and only with
// -demo.

// TestDemoRejectsNginx puts nginx in front of a demo. With nothing but proxy_pass, nginx sends a
// loopback Host and no forwarding header.
func TestDemoRejectsNginx(t *testing.T) {
	t.Parallel()
	sys := startSystem(t, "auth", "pay")
	login := map[string]string{"login": "minji", "password": sys.passwords["minji"]}
	token := sys.getToken(t, "minji")
	addPlayMoney := func(c servetest.Client) *servetest.Reply {
		const body = `{"amount":{"amount":9000,"currency":"KRW"}}`
		return c.Bearer(token).Post("/pay/play-money", body, "Idempotency-Key", "1")
	}
	for _, test := range []struct {
		name, directives string
		status           int
		code             string
	}{
		{"only proxy_pass", "", 403, "demo-proxied"},
		{"the client's host", "proxy_http_version 1.1; proxy_set_header Host $host;",
			421, "host-not-loopback"},
		{"the client's address", "proxy_http_version 1.1; proxy_set_header X-Forwarded-For $remote_addr;",
			403, "demo-proxied"},
	} {
		t.Run(test.name, func(t *testing.T) {
			address := reserveAddress(t)
			launchNginx(t, fmt.Sprintf("server { listen %s reuseport; location / { proxy_pass %s; %s } }",
				address, sys.base, test.directives))
			c := servetest.NewClient(t, "http://"+awaitProxy(t, address)).With("Host", shopHost)
			c.Get("/").Want(test.status).WantText(test.code)
			c.Post("/auth/login", login).Want(test.status).WantText(test.code)
			addPlayMoney(c).Want(test.status).WantText(test.code)
		})
	}
	addPlayMoney(sys.Client(t)).Want(http.StatusCreated)
}

// TestPagesWithoutDemo follows a new installation from its first start until an invited user tries
// to buy something. No page may offer an open sign-up, sample data or play money.
func TestPagesWithoutDemo(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	front := newRelay(t) // ISSUER must be known before the gateway has a port
	sys := startSystemWithoutDemo(t, nil, "ISSUER="+front.url()+"/auth")
	front.forwardTo(sys.Addr)
	sys.base = front.url()

	stranger := newTab(t, browser, "stranger", sys.base+"/market/")
	stranger.waitFor("the login page", atLoginForm)
	stranger.wantNoText(`sign.?up|create|new here|sample|demo`)
	stranger.checkScreenSizes("login")

	root := sys.visit(t, browser, "root", "/geo/")
	root.checkNoSampleData(sys.base)

	seller := sys.Client(t).Bearer(sys.getToken(t, "root"))
	seller.Post("/geo/datasets?activate=true&valid_from=2026-01-01", generateSmallCountry(t),
		"Content-Type", "application/geo+json").Want(http.StatusAccepted)
	listing := sellLamp(t, seller)

	root.do(chromedp.Navigate(sys.base + "/auth/"))
	sora := newTab(t, browser, "sora", root.createInvitation())
	sora.waitFor("the sign-up form", atLoginForm+" && $('greeting').textContent.includes('invited')")
	sora.checkScreenSizes("invitation")
	sora.fill("login", "sora", "password", testPassword)
	sora.waitFor("the session", "$('site-logout')")

	sora.do(chromedp.Navigate(sys.base + "/market/"))
	sora.waitFor("only the lamp", cardJS("Lamp")+" && "+cardCountJS+" === 1")
	sora.checkScreenSizes("market")
	sora.showScreen("l/" + listing)
	sora.pressControl("Pay safely")
	sora.waitForTextIn("#confirm-dialog[open]", "You need ₩5,000 more")
	sora.wantNoText(`play money|demo`)
	sora.checkScreenSizes("purchase")
	sora.pressControl("Open my wallet")
	sora.waitFor("the wallet", "location.pathname === '/pay/' && loaded && $('open-wallet').checkVisibility()")
	sora.wantNoText(`play money|demo`)
	sora.checkScreenSizes("wallet")
	testwait.Eventually(t, "the lamp is in the search index", func() bool {
		return strings.Contains(sora.fetchText("/market/listings?q=lamp"), listing)
	})
}

// checkNoSampleData opens the pages of an empty geo and an empty search.
func (p *tab) checkNoSampleData(base string) {
	p.t.Helper()
	for _, page := range []struct{ name, path, selector, text string }{
		{"geo", "/geo/", "#place", "There is no map data yet."},
		{"datasets", "/geo/?part=data", "#data", "Upload a border file"},
		{"search", "/search/", "#empty:not([hidden])", "No listings yet"},
	} {
		p.do(chromedp.Navigate(base + page.path))
		p.waitForTextIn(page.selector, page.text)
		p.wantNoText(`sample|demo`)
		p.checkScreenSizes(page.name)
	}
}

// createInvitation creates an invitation on an administrator's account page, and returns its link.
func (p *tab) createInvitation() string {
	p.t.Helper()
	p.waitFor("the form for invitations", "$('invite').checkVisibility()")
	p.fill("invite-days", "1")
	p.waitFor("the invitation", "$('invited-url').checkVisibility()")
	return eval[string](p, "$('invited-url').textContent")
}

// wantNoText checks that the page's visible text has no match of a regular expression, in any case.
func (p *tab) wantNoText(pattern string) {
	p.t.Helper()
	p.wantJS("document.body.innerText.match(new RegExp("+quoted(pattern)+", 'gi')) ?? ''", "")
}
