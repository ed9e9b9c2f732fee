package e2e

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"dongne/internal/serve/servetest"
	"dongne/internal/testutil/testwait"

	"github.com/chromedp/chromedp"
)

// These tests use the entire system as `go run .` starts it.

// A whole is a gateway with all services, and the passwords that it printed, by username.
type whole struct {
	*servetest.Process
	base      string
	passwords map[string]string
}

var announced = regexp.MustCompile(`log in as (\S+) +with (\S+)\n`)

// startWhole starts everything, and waits until the gateway prints that it is up.
func startWhole(t *testing.T, env ...string) *whole {
	t.Helper()
	return startWholeWith(t, func(string) {}, env...)
}

// startWholeWith is like startWhole, but calls others to start more services once the gateway listens.
func startWholeWith(t *testing.T, others func(base string), env ...string) *whole {
	t.Helper()
	w := &whole{Process: startGateway(t, append([]string{gatewayData(t)}, env...)...), passwords: map[string]string{}}
	w.base = w.URL()
	others(w.base)
	testwait.Eventually(t, "the gateway announces itself", func() bool {
		said := w.Stderr()
		return strings.Contains(said, "dongne is up: "+w.base+" ") && strings.HasSuffix(said, "\n\n")
	})
	for _, login := range announced.FindAllStringSubmatch(w.Stderr(), -1) {
		w.passwords[login[1]] = login[2]
	}
	return w
}

// signedOut is the console error of a page that calls whoami without a session.
const signedOut = "/whoami: Failed to load resource: the server responded with a status of 401"

// visit opens a path in a new browser context, logs in, and waits until the browser is back there.
func (w *whole) visit(t *testing.T, browser context.Context, login, path string) *tab {
	t.Helper()
	p := newTab(t, browser, login, w.base+path)
	p.logIn(login, w.passwords[login])
	p.until("the page that was wanted", "location.pathname === "+quoted(path)+" && !new URLSearchParams(location.search).has('next') && "+
		"(location.pathname !== '/' || $('site-logout'))")
	p.untroubled(signedOut)
	return p
}

// routeJS finds a route on the gateway's page.
func routeJS(name string) string {
	return fmt.Sprintf("[...document.querySelectorAll('#routes li')].find((l) => l.querySelector('h2').textContent === %s)", quoted(name))
}

// untilRoute waits until a route's panel contains text.
func (p *tab) untilRoute(name, text string) {
	p.t.Helper()
	p.until(fmt.Sprintf("%s with %q", name, text), fmt.Sprintf("%s.textContent.includes(%s)", routeJS(name), quoted(text)))
}

// operate presses a button of a route.
func (p *tab) operate(name, label string) {
	p.t.Helper()
	button := fmt.Sprintf("[...%s.querySelectorAll('button')].find((b) => b.textContent === %s && b.checkVisibility())", routeJS(name), quoted(label))
	p.until("the button "+label, button)
	eval[bool](p, button+".click(), true")
}

// switchOff switches a service off. It cancels the confirmation once, and then accepts it.
func (p *tab) switchOff(name string) {
	p.t.Helper()
	p.operate(name, "Switch off")
	p.until("the question", "$('sure').open && $('sure-title').textContent === 'Switch "+name+" off?'")
	p.save("sure-" + name)
	eval[bool](p, "$('sure-not').click(), true")
	p.operate(name, "Switch off")
	p.do(chromedp.Click(chromedp.CSS("#sure-off")))
}

// fetched sends a GET request from the page, and returns the response's status and body.
func (p *tab) fetched(path string) string {
	p.t.Helper()
	return eval[string](p, fmt.Sprintf("fetch(%s, { cache: 'no-store' }).then(async (a) => a.status + ' ' + await a.text())", quoted(path)))
}

// TestGateway uses one system through the gateway's URL, in a browser.
func TestGateway(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	shop := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprintf(w, "the shop at %s", r.URL) }))
	t.Cleanup(shop.Close)
	routes := filepath.Join(t.TempDir(), "routes.json")
	if err := os.WriteFile(routes, []byte(`{"routes":{"shop":{"upstream":"`+shop.URL+`","auth":"required"}}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	w := startWhole(t, "ROUTES="+routes)
	for _, part := range []struct {
		name string
		test func(*testing.T, context.Context, *whole)
	}{
		{"chat", neighboursWrite}, {"log-in", comesBack(shop.URL)}, {"pay", payBehindGateway}, {"operators", operatorsOperate}, {"switch", switchMeetsChat}, {"looks", gatewayLooks},
	} {
		t.Run(part.name, func(t *testing.T) { part.test(t, browser, w) })
	}
	w.End(t)
}

// neighboursWrite has two users log in, write to each other in chat, and open pay.
func neighboursWrite(t *testing.T, browser context.Context, w *whole) {
	p := newTab(t, browser, "stranger", w.base+"/?services")
	p.until("the services", routeJS("chat")+".className === 'up' && "+routeJS("pay")+".className === 'up'")
	p.logIn("minji", "not her password")
	p.untilError("Incorrect username or password.")
	p.untroubled(signedOut, "/login: Failed to load resource")

	minji := w.visit(t, browser, "minji", "/chat/")
	junho := w.visit(t, browser, "junho", "/chat/")
	minji.until("the page", "loaded && me === 'minji'")
	minji.create("direct", "", "junho")
	junho.open("Minji")
	minji.say("안녕하세요")
	junho.untilTexts("안녕하세요")
	junho.say("hello")
	both := []string{"안녕하세요", "hello"}
	minji.untilTexts(both...)
	minji.save("chat")
	if cookies := eval[string](minji, "document.cookie"); cookies != "" {
		t.Errorf("a script reads the cookies %q", cookies)
	}

	minji.do(chromedp.Navigate(w.base + "/pay/"))
	minji.until("pay", "loaded && me === 'minji'")
	minji.save("pay")
	minji.do(chromedp.Navigate(w.base + "/chat")) // redirects to /chat/
	minji.open("Junho")
	minji.untilTexts(both...)
	minji.untroubled()
	junho.untroubled()

	minji.do(chromedp.Navigate(w.base + "/?services"))
	minji.until("the services", routeJS("chat"))
	if eval[int](minji, "document.querySelectorAll('.operate:not([hidden])').length") != 0 {
		t.Error("a user who is not an operator sees the controls")
	}
	minji.logOut()
	if got := minji.fetched("/chat/rooms"); !strings.HasPrefix(got, "401 ") {
		t.Errorf("after the logout: %s", got)
	}
	junho.say("are you there?")
	junho.untilTexts("안녕하세요", "hello", "are you there?")
}

// comesBack checks that the login page returns to the page that the user opened. That page may be on
// another port, as it is behind a proxy with forward auth.
func comesBack(elsewhere string) func(t *testing.T, browser context.Context, w *whole) {
	return func(t *testing.T, browser context.Context, w *whole) {
		for i, way := range []struct{ opens, comesTo string }{
			{w.base + "/shop/a?b=c", w.base + "/shop/a?b=c"},
			{w.base + "/gateway/login?next=" + url.QueryEscape(elsewhere+"/a?b=c"), elsewhere + "/a?b=c"},
		} {
			p := newTab(t, browser, fmt.Sprint("comes back ", i), way.opens)
			p.logIn("minji", w.passwords["minji"])
			p.until("the shop", "location.href === "+quoted(way.comesTo)+" && document.body.textContent === 'the shop at /a?b=c'")
		}
	}
}

// operatorsOperate has an operator switch a service off and on, and release a new version of it.
func operatorsOperate(t *testing.T, browser context.Context, w *whole) {
	admin, minji := w.visit(t, browser, "admin", "/"), w.visit(t, browser, "minji", "/search/")
	admin.untilRoute("chat", "requests")
	const rooms = "/chat/rooms"
	answers := func(want string) {
		t.Helper()
		if got := minji.fetched(rooms); !strings.Contains(got, want) {
			t.Errorf("%s answers %q, want %q", rooms, got, want)
		}
	}
	answers(`200 {"items":[`)
	minji.untroubled()

	admin.switchOff("chat")
	admin.untilRoute("chat", "switched off")
	answers("switched-off")
	admin.save("switched-off")
	admin.operate("chat", "Switch on")
	admin.until("chat is up", routeJS("chat")+".className === 'up'")
	answers(`200 {"items":[`)
	minji.untroubled("503 (Service Unavailable)")

	candidate := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, "the candidate") }))
	t.Cleanup(candidate.Close)
	stage := func() {
		t.Helper()
		admin.operate("chat", "Start a release")
		admin.untilRoute("chat", "release started by admin")
		eval[bool](admin, fmt.Sprintf("%s.querySelector('input').value = %s, true", routeJS("chat"), quoted(candidate.URL)))
		admin.operate("chat", "Stage")
		admin.untilRoute("chat", "release staged by admin")
		answers(`200 {"items":[`)
	}
	canary := func(weight string) {
		t.Helper()
		eval[bool](admin, fmt.Sprintf("%s.querySelector('input.weight').value = %s, true", routeJS("chat"), weight))
		admin.operate("chat", "Set canary %")
		admin.untilRoute("chat", "canary release by admin at "+weight+"%")
	}
	stage()
	canary("0")
	answers(`200 {"items":[`)
	canary("100")
	answers("200 the candidate")
	admin.save("canary")
	admin.operate("chat", "Roll back")
	admin.untilRoute("chat", "rolled back: by admin")
	answers(`200 {"items":[`)
	admin.save("rolled-back")

	stage()
	canary("100")
	admin.operate("chat", "Roll out to all")
	admin.untilRoute("chat", "full rollout by admin")
	admin.operate("chat", "Finish")
	admin.until("the end of the release", "!"+routeJS("chat")+".textContent.includes('full rollout')")
	answers("200 the candidate")
	admin.operate("chat", "Roll back")
	admin.untilRoute("chat", "rolled back: by admin")
	answers(`200 {"items":[`)
	admin.untroubled()
}

// switchMeetsChat checks that a message written while chat is switched off is delivered afterwards.
func switchMeetsChat(t *testing.T, browser context.Context, w *whole) {
	admin, minji := w.visit(t, browser, "admin", "/"), w.visit(t, browser, "minji", "/chat/")
	minji.until("the page", "loaded")
	minji.create("group", "kill switch", "junho")
	minji.say("before")
	minji.untilTexts("before")
	admin.switchOff("chat")
	admin.untilRoute("chat", "switched off")
	minji.say("while it is off")
	minji.until("not sent yet", textsJS+".at(-1) === '[while it is off]'")
	minji.save("while-off")
	admin.operate("chat", "Switch on")
	minji.untilTexts("before", "while it is off")
}

// gatewayLooks checks the start page for overflow and contrast: light and dark, wide and narrow, for
// an operator and for a visitor.
func gatewayLooks(t *testing.T, browser context.Context, w *whole) {
	stranger, admin := newTab(t, browser, "stranger", w.base+"/?services"), w.visit(t, browser, "admin", "/")
	admin.until("what runs where",
		"!$('processes').hidden && [...$('inventory').tBodies].filter((p) => p.textContent.includes(', PID ')).length >= 7") // and the examples
	if eval[bool](stranger, "!$('processes').hidden || $('inventory').tBodies.length > 0") {
		t.Error("everybody sees what runs where")
	}
	eval[bool](admin, "document.querySelectorAll('#inventory details').forEach((d) => { d.open = true; }), true")
	admin.operate("chat", "Start a release")
	admin.switchOff("pay")
	admin.untilRoute("pay", "switched off")
	admin.untilRoute("chat", "release started by admin")
	for _, p := range []*tab{stranger, admin} {
		p.until("the services", routeJS("auth")+".className === 'up'")
		for _, scheme := range []string{"light", "dark"} {
			p.prefer(scheme)
			p.until("the scheme", "matchMedia('(prefers-color-scheme: "+scheme+")').matches")
			for _, width := range []int64{1280, 390} {
				p.do(chromedp.EmulateViewport(width, 900))
				p.until("no wider than the window", "innerWidth === "+fmt.Sprint(width)+" && document.documentElement.scrollWidth <= innerWidth")
				p.save(fmt.Sprintf("%s-%d", scheme, width))
			}
			for _, faint := range eval[[]string](p, faintJS) {
				t.Errorf("%s, %s: %s", p.name, scheme, faint)
			}
		}
	}
	admin.speak("ko-KR")
	admin.do(chromedp.Reload())
	admin.untilRoute("chat", "배포 시작됨 (admin)")
	admin.until("what runs where", "!$('processes').hidden")
	if english := eval[[]string](admin, `[...document.querySelectorAll('button, nav a, h1, .state, thead th, summary, dialog p, #processes-title')]
		.map((node) => node.textContent).filter((text) => /[a-z]/i.test(text.replace('API', '')))`); len(english) > 0 {
		t.Errorf("not in Korean: %q", english)
	}
	for _, width := range []int64{1280, 390} {
		admin.do(chromedp.EmulateViewport(width, 1400))
		admin.until("no wider than the window", "innerWidth === "+fmt.Sprint(width)+" && document.documentElement.scrollWidth <= innerWidth")
		admin.save(fmt.Sprint("korean-", width))
	}
}
