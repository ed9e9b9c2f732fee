package e2e

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/testutil/testwait"
)

// A breakingProxy can close the browser's connection after the service has stored a write. Chromium
// then sends the request again by itself, and the page sees only the response to that copy. A test
// that replaces fetch, as loseResponses does, cannot show this.
type breakingProxy struct {
	t       *testing.T
	url     string
	forward *httputil.ReverseProxy

	mu        sync.Mutex
	path      string // guarded by mu; the part of the path that selects the writes
	mustBreak bool   // guarded by mu; whether the next write loses its connection
	status    int    // guarded by mu; the response to the other writes, or 0 to forward them
}

func startBreakingProxy(t *testing.T, service string) *breakingProxy {
	t.Helper()
	target, err := url.Parse(service)
	testcheck.NoError(t, err)
	proxy := &breakingProxy{t: t, forward: newTransparentProxy(target)}
	server := httptest.NewServer(proxy)
	t.Cleanup(func() {
		server.CloseClientConnections() // Close would wait for an open stream
		server.Close()
	})
	proxy.url = server.URL
	return proxy
}

func (b *breakingProxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	mustBreak, status := b.chooseFault(r)
	switch {
	case mustBreak:
		response := httptest.NewRecorder()
		b.forward.ServeHTTP(response, r)
		if response.Code >= 300 {
			b.t.Errorf("%s %s = %d %s, want a success", r.Method, r.URL, response.Code, response.Body)
		}
		panic(http.ErrAbortHandler) // closes the connection without a response
	case status != 0:
		io.Copy(io.Discard, r.Body)
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"error":%q}`, strings.ToLower(http.StatusText(status)))
	default:
		b.forward.ServeHTTP(w, r)
	}
}

func (b *breakingProxy) chooseFault(r *http.Request) (mustBreak bool, status int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if r.Method == http.MethodGet || !strings.Contains(r.URL.Path, b.path) {
		return false, 0
	}
	mustBreak = b.mustBreak
	b.mustBreak = false
	return mustBreak, b.status
}

func (b *breakingProxy) setFault(path string, mustBreak bool, status int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.path, b.mustBreak, b.status = path, mustBreak, status
}

// breakWrite calls submit, which must send a write whose path contains the given text. The service
// stores that write, the connection breaks, and the browser's own copy gets the given status. The
// proxy forwards everything again when breakWrite returns.
func (b *breakingProxy) breakWrite(p *tab, path string, status int, submit func()) {
	p.t.Helper()
	p.runJS(fmt.Sprintf(`((real) => {
		globalThis.outcomes = [];
		globalThis.fetch = (url, options) => {
			const sent = real(url, options);
			if ((options?.method ?? 'GET') !== 'GET' && ('/' + url).includes(%q)) {
				sent.then(({ status }) => outcomes.push(status), ({ name }) => outcomes.push(name));
			}
			return sent;
		};
	})(fetch)`, path))
	b.setFault(path, true, status)
	submit()
	p.waitFor("the first response", "outcomes.length > 0")
	// A network error here would mean that the browser has not repeated the request.
	p.wantJS("outcomes[0]", fmt.Sprint(status))
	b.setFault("", false, 0)
}

func TestBrokenConnectionPaysOnce(t *testing.T) {
	t.Parallel()
	for _, status := range []int{401, 403, 404, 429} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			t.Parallel()
			proxy := startBreakingProxy(t, startPay(t).URL())
			p := openFundedPageAt(t, proxy.url)
			proxy.breakWrite(p, "/transfers", status, func() {
				p.submitTransfer("minji", "junho", "30000", "")
			})

			// A user who is shown an error presses Send again.
			p.waitFor("the form", "!$('send').disabled")
			p.runJS("$('transfer-error').textContent && $('send').click()")
			p.waitForTextIn("#transfer-status", "Sent ₩30,000 to junho.")
			p.wantPosted("junho", "30000")
		})
	}
}

// A user who is only logged out or over a limit sees the cause, and can still send the payment.
func TestPaymentThatNeverArrives(t *testing.T) {
	t.Parallel()
	for status, cause := range map[int]string{401: "Log in to continue", 429: "Too many requests"} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			t.Parallel()
			proxy := startBreakingProxy(t, startPay(t).URL())
			p := openFundedPageAt(t, proxy.url)
			proxy.setFault("/transfers", false, status)
			p.submitTransfer("minji", "junho", "30000", "")
			p.waitForTextIn(".write-notice", cause)
			p.wantPosted("junho", "0")

			proxy.setFault("", false, 0)
			p.repeatWrite("succeeded")
			p.wantPosted("junho", "30000")
		})
	}
}

// The page must not call the outcome unknown, or try again, if pay itself rejects the first attempt.
func TestPayRejectionIsShownImmediately(t *testing.T) {
	t.Parallel()
	p := openFundedPage(t)
	for _, test := range []struct{ to, amount, want string }{
		{"junho", "90001", "not enough money"},
		{"nowhere", "1", "does not exist"},
		{"junho", "99999999999999999999", "amount"},
	} {
		p.submitTransfer("minji", test.to, test.amount, "")
		p.waitForTextIn("#transfer-error", test.want)
		p.wantJS("$('notices').children.length", "0")
	}
}

// submitGroup fills in and submits the dialog for a new group.
func (p *tab) submitGroup(name, members string) {
	p.t.Helper()
	p.runJS("$('new-room').close(), $('new-room-button').click()")
	p.runJS("document.querySelector('[value=group]').click()")
	p.retype("#room-name", name)
	p.retypeAndEnter("#room-members", members)
}

const roomNamesJS = "(await request('GET', 'rooms')).items.map((room) => room.name).sort()"

func TestBrokenConnectionCreatesOneGroup(t *testing.T) {
	t.Parallel()
	proxy := startBreakingProxy(t, start(t, "chat", "STRANGERS_PER_DAY=2").URL())
	p := newTab(t, newBrowser(t), "minji", userPageURL(proxy.url+"/", "minji", ""))
	p.waitFor("the rooms", "loaded")
	proxy.breakWrite(p, "/rooms", 429, func() { p.submitGroup("Choir", "junho") })

	// A user who is shown an error submits the form again.
	const errorJS = "$('new-room').querySelector('.error').textContent"
	p.waitFor("a result", "!$('new-room').open || "+errorJS)
	p.runJS("$('new-room').open && newRoomForm.requestSubmit()")
	p.waitFor("the room", "!$('new-room').open && currentRoom().name === 'Choir'")
	p.wantJS(roomNamesJS, "Choir")

	// Chat checks its daily limit after the key, so that 429 is a rejection.
	p.submitGroup("Club", "hana, sujin, sora")
	p.waitForTextIn("#new-room .error", "too many new chats today")
	p.wantJS("$('new-room-notices').children.length", "0")
}

// The seller corrects the price after the error, which must not create a second listing.
func TestBrokenConnectionListsOnceInMarket(t *testing.T) {
	t.Parallel()
	sys := startSystem(t)
	proxy := startBreakingProxy(t, sys.base)
	sys.base = proxy.url
	p := sys.visit(t, newBrowser(t), "minji", "/market/")
	testwait.Eventually(t, "geo has built its sample dataset", func() bool {
		return strings.Contains(p.fetchText("/geo/regions?limit=1"), `"lon"`)
	})
	p.showScreen("sell")
	eval[bool](p, "listPlaces({ limit: 1 }).then(({ items }) => (choosePlace(items[0]), true))")
	p.setField("[name=title]", "Lamp")
	p.setField("[name=price]", "5000")
	proxy.breakWrite(p, "/listings", 429, func() { p.pressControl("Post listing") })
	p.waitForTextIn("#notice", "Too many requests")
	p.setField("[name=price]", "50000")
	p.pressControl("Post listing")
	p.waitForListing("Lamp")
	p.wantJS("(await api('GET', 'listings?mine')).items.map((listing) => listing.price)", "50000")
}

// The recovery codes are lost with the first response, so the page must say how to get new ones.
func TestBrokenConnectionOfSecondFactor(t *testing.T) {
	t.Parallel()
	sys := startSystem(t, "auth")
	proxy := startBreakingProxy(t, sys.base)
	sys.base = proxy.url
	p := sys.visit(t, newBrowser(t), "minji", "/auth/")
	p.waitFor("the account", "$('factor-state').textContent === 'off'")
	code := p.setUpSecondFactor(sys.passwords["minji"])
	p.fill("confirm-code", code[:5]+string(code[5]^1)) // another last digit
	p.waitFor("only the rejection", "$('factor-error').textContent.endsWith('already been used.')")
	proxy.breakWrite(p, "/second-factor/confirm", 429, func() { p.fill("confirm-code", code) })
	p.waitForTextIn("#factor-error", "Too many requests")
	p.wantJS("$('factor-error').textContent.includes('to get recovery codes')", "true")
	p.wantJS("$('factor-state').textContent.startsWith('on')", "true")
}

// The browser's second copy has a password that the first one has replaced.
func TestBrokenConnectionKeepsBothPasswords(t *testing.T) {
	t.Parallel()
	sys := startSystem(t, "auth")
	proxy := startBreakingProxy(t, sys.base)
	sys.base = proxy.url
	p := sys.visit(t, newBrowser(t), "minji", "/auth/")
	p.waitFor("the account", "$('factor-state').textContent === 'off'")
	const second, third = "nine loud magpies sing", "two slow turtles swim"
	proxy.setFault("/password", true, 0)
	p.fill("old-password", sys.passwords["minji"], "new-password", second)
	p.waitForTextIn("#change-error", "keep both passwords")
	p.checkBothWidths("password")

	p.fill("old-password", second, "new-password", strings.Repeat("a", 20))
	p.waitFor("another error", "/^(?!.*keep both).+/.test($('change-error').textContent)")
	p.fill("old-password", second, "new-password", third)
	p.waitForStatus("change", "Saved.")
}
