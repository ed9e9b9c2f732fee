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

	"dongne/full/internal/serve/servetest"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
	"dongne/full/internal/testutil/testwait"

	"github.com/chromedp/chromedp"
)

// These tests use the entire system as `go run . -demo` starts it.

// A fullSystem is a gateway with all services. Its field passwords maps each username to its
// password.
type fullSystem struct {
	*servetest.Process
	base      string
	passwords map[string]string
}

var printedLogin = regexp.MustCompile(`log in as (\S+) +with (\S+)\n`)

// startSystem starts a demo of everything, and waits until the gateway prints that it is up.
func startSystem(t *testing.T, env ...string) *fullSystem {
	t.Helper()
	return startSystemWith(t, func(string) {}, env...)
}

// startSystemWith is like startSystem, but calls startMore as soon as the gateway listens, so that
// the test can start services that need the gateway's URL.
func startSystemWith(t *testing.T, startMore func(base string), env ...string) *fullSystem {
	t.Helper()
	gateway := startGateway(t, append([]string{"-demo", gatewayData(t)}, env...)...)
	startMore(gateway.URL())
	return awaitSystem(t, gateway)
}

// startSystemWithoutDemo is like startSystem, but without -demo. It creates users with the given
// logins, and root, an administrator who may also write to geo, pay and search.
func startSystemWithoutDemo(t *testing.T, logins []string, env ...string) *fullSystem {
	t.Helper()
	const rootGroups = `["admin","geo:write","pay:write","search:write"]`
	users := []string{fmt.Sprintf(`{"login":"root","password":%q,"groups":%s}`, testPassword, rootGroups)}
	passwords := map[string]string{"root": testPassword}
	for _, login := range logins {
		users = append(users, fmt.Sprintf(`{"login":%q,"password":%q}`, login, testPassword))
		passwords[login] = testPassword
	}
	seed := "SEED=[" + strings.Join(users, ",") + "]"
	sys := awaitSystem(t, startGateway(t, append(env, servetest.AuthKey, seed)...))
	if len(sys.passwords) > 0 {
		t.Errorf("without -demo, the gateway printed the logins %v, want none", sys.passwords)
	}
	sys.passwords = passwords
	return sys
}

// awaitSystem waits until a gateway prints that it is up, and reads the logins that it prints.
func awaitSystem(t *testing.T, gateway *servetest.Process) *fullSystem {
	t.Helper()
	sys := &fullSystem{Process: gateway, base: gateway.URL(), passwords: map[string]string{}}
	testwait.Eventually(t, "the gateway announces itself", func() bool {
		output := sys.Stderr()
		return strings.Contains(output, "dongne is up: "+sys.base+" ") && strings.HasSuffix(output, "\n\n")
	})
	for _, login := range printedLogin.FindAllStringSubmatch(sys.Stderr(), -1) {
		sys.passwords[login[1]] = login[2]
	}
	return sys
}

// signedOut is the console error of a page that calls whoami without a session.
const signedOut = "/whoami: Failed to load resource: the server responded with a status of 401"

// visit opens a path in a new browser context, logs in, and waits until the browser has returned to
// that path.
func (sys *fullSystem) visit(t *testing.T, browser context.Context, login, path string) *tab {
	t.Helper()
	p := newTab(t, browser, login, sys.base+path)
	p.logIn(login, sys.passwords[login])
	p.waitFor("the requested page", "location.pathname === "+quoted(path)+
		" && !new URLSearchParams(location.search).has('next') && "+
		"(location.pathname !== '/' || $('site-logout'))")
	p.checkConsole(signedOut)
	return p
}

// routeJS returns a JavaScript expression for a route's panel on the gateway's page.
func routeJS(name string) string {
	return "[...document.querySelectorAll('#routes li')]" +
		".find((l) => l.querySelector('h2').textContent === " + quoted(name) + ")"
}

// waitForRoute waits until a route's panel contains text.
func (p *tab) waitForRoute(name, text string) {
	p.t.Helper()
	p.waitFor(fmt.Sprintf("%s with %q", name, text),
		fmt.Sprintf("%s.textContent.includes(%s)", routeJS(name), quoted(text)))
}

// pressRouteButton presses a button in a route's panel.
func (p *tab) pressRouteButton(name, label string) {
	p.t.Helper()
	button := fmt.Sprintf(
		"[...%s.querySelectorAll('button')].find((b) => b.textContent === %s && b.checkVisibility())",
		routeJS(name), quoted(label))
	p.waitFor("the button "+label, button)
	p.runJS(button + ".click()")
}

// switchOff switches a service off. It cancels the confirmation once, and then accepts it.
func (p *tab) switchOff(name string) {
	p.t.Helper()
	p.pressRouteButton(name, "Switch off")
	p.waitFor("the confirmation dialog", "$('sure').open && $('sure-title').textContent === 'Switch "+name+" off?'")
	p.screenshot("sure-" + name)
	p.runJS("$('sure-not').click()")
	p.pressRouteButton(name, "Switch off")
	p.do(chromedp.Click(chromedp.CSS("#sure-off")))
}

// fetchText sends a GET request from the page, and returns the response's status and body.
func (p *tab) fetchText(path string) string {
	p.t.Helper()
	const script = "fetch(%s, { cache: 'no-store' }).then(async (r) => r.status + ' ' + await r.text())"
	return eval[string](p, fmt.Sprintf(script, quoted(path)))
}

// TestGatewayInBrowser uses one system through the gateway's URL, in a browser.
func TestGatewayInBrowser(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	shop := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "the shop at %s", r.URL)
	}))
	t.Cleanup(shop.Close)
	routes := filepath.Join(t.TempDir(), "routes.json")
	config := `{"routes":{"shop":{"upstream":"` + shop.URL + `","auth":"required"}}}`
	if err := os.WriteFile(routes, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	sys := startSystem(t, "ROUTES="+routes)
	for _, part := range []struct {
		name string
		test func(*testing.T, context.Context, *fullSystem)
	}{
		{"chat", usersChat},
		{"login", loginReturnsToPage(shop.URL)},
		{"pay", payBehindGateway},
		{"operators", operatorSwitchesAndReleases},
		{"switch", messageSurvivesKillSwitch},
		{"layout", checkStartPageLayout},
	} {
		t.Run(part.name, func(t *testing.T) { part.test(t, browser, sys) })
	}
	sys.End(t)
}

// usersChat has two users log in, write to each other in chat, and open pay.
func usersChat(t *testing.T, browser context.Context, sys *fullSystem) {
	p := newTab(t, browser, "stranger", sys.base+"/?services")
	p.waitFor("the services", routeJS("chat")+".className === 'up' && "+routeJS("pay")+".className === 'up'")
	p.logIn("minji", "not her password")
	p.waitForError("Incorrect username or password.")
	p.checkConsole(signedOut, "/login: Failed to load resource")

	minji := sys.visit(t, browser, "minji", "/chat/")
	junho := sys.visit(t, browser, "junho", "/chat/")
	minji.waitFor("the page", "loaded && me === 'minji'")
	minji.createRoom("direct", "", "junho")
	junho.openRoom("Minji")
	minji.sendMessage("안녕하세요")
	junho.waitForMessages("안녕하세요")
	junho.sendMessage("hello")
	both := []string{"안녕하세요", "hello"}
	minji.waitForMessages(both...)
	minji.screenshot("chat")
	if cookies := eval[string](minji, "document.cookie"); cookies != "" {
		t.Errorf("document.cookie = %q, want scripts to see no cookies", cookies)
	}

	minji.do(chromedp.Navigate(sys.base + "/pay/"))
	minji.waitFor("pay", "loaded && me === 'minji'")
	minji.screenshot("pay")
	minji.do(chromedp.Navigate(sys.base + "/chat")) // redirects to /chat/
	minji.openRoom("Junho")
	minji.waitForMessages(both...)
	minji.checkConsole()
	junho.checkConsole()

	minji.do(chromedp.Navigate(sys.base + "/?services"))
	minji.waitFor("the services", routeJS("chat"))
	if eval[int](minji, "document.querySelectorAll('.operate:not([hidden])').length") != 0 {
		t.Error("a user who is not an operator sees the controls")
	}
	minji.logOut()
	if got := minji.fetchText("/chat/rooms"); !strings.HasPrefix(got, "401 ") {
		t.Errorf("GET /chat/rooms after the logout = %s, want 401", got)
	}
	junho.sendMessage("are you there?")
	junho.waitForMessages("안녕하세요", "hello", "are you there?")
}

// loginReturnsToPage returns a test that checks that, after a login, the browser returns to the
// page that the user first opened. That page can be on another origin, as is the case behind a
// proxy with forward auth.
func loginReturnsToPage(otherOrigin string) func(t *testing.T, browser context.Context, sys *fullSystem) {
	return func(t *testing.T, browser context.Context, sys *fullSystem) {
		for i, test := range []struct{ startURL, wantURL string }{
			{sys.base + "/shop/a?b=c", sys.base + "/shop/a?b=c"},
			{sys.base + "/gateway/login?next=" + url.QueryEscape(otherOrigin+"/a?b=c"), otherOrigin + "/a?b=c"},
		} {
			p := newTab(t, browser, fmt.Sprint("comes back ", i), test.startURL)
			p.logIn("minji", sys.passwords["minji"])
			p.waitFor("the shop", "location.href === "+quoted(test.wantURL)+
				" && document.body.textContent === 'the shop at /a?b=c'")
		}
	}
}

// operatorSwitchesAndReleases has an operator switch a service off and on, and release a new version of it.
func operatorSwitchesAndReleases(t *testing.T, browser context.Context, sys *fullSystem) {
	admin, minji := sys.visit(t, browser, "admin", "/"), sys.visit(t, browser, "minji", "/search/")
	admin.waitForRoute("chat", "requests")
	const rooms = "/chat/rooms"
	wantResponse := func(want string) {
		t.Helper()
		if got := minji.fetchText(rooms); !strings.Contains(got, want) {
			t.Errorf("GET %s = %q, want it to contain %q", rooms, got, want)
		}
	}
	wantResponse(`200 {"items":[`)
	minji.checkConsole()

	admin.switchOff("chat")
	admin.waitForRoute("chat", "switched off")
	wantResponse("switched-off")
	admin.screenshot("switched-off")
	admin.pressRouteButton("chat", "Switch on")
	admin.waitFor("chat is up", routeJS("chat")+".className === 'up'")
	wantResponse(`200 {"items":[`)
	minji.checkConsole("503 (Service Unavailable)")

	candidate := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, "the candidate")
	}))
	t.Cleanup(candidate.Close)
	stage := func() {
		t.Helper()
		admin.pressRouteButton("chat", "Start a release")
		admin.waitForRoute("chat", "release started by admin")
		admin.runJS(fmt.Sprintf("%s.querySelector('input').value = %s",
			routeJS("chat"), quoted(candidate.URL)))
		admin.pressRouteButton("chat", "Stage")
		admin.waitForRoute("chat", "release staged by admin")
		wantResponse(`200 {"items":[`)
	}
	canary := func(weight string) {
		t.Helper()
		admin.runJS(fmt.Sprintf("%s.querySelector('input.weight').value = %s", routeJS("chat"), weight))
		admin.pressRouteButton("chat", "Set canary %")
		admin.waitForRoute("chat", "canary release by admin at "+weight+"%")
	}
	stage()
	canary("0")
	wantResponse(`200 {"items":[`)
	canary("100")
	wantResponse("200 the candidate")
	admin.screenshot("canary")
	admin.pressRouteButton("chat", "Roll back")
	admin.waitForRoute("chat", "rolled back: by admin")
	wantResponse(`200 {"items":[`)
	admin.screenshot("rolled-back")

	stage()
	canary("100")
	admin.pressRouteButton("chat", "Roll out to all")
	admin.waitForRoute("chat", "full rollout by admin")
	admin.pressRouteButton("chat", "Finish")
	admin.waitFor("the end of the release", "!"+routeJS("chat")+".textContent.includes('full rollout')")
	wantResponse("200 the candidate")
	admin.pressRouteButton("chat", "Roll back")
	admin.waitForRoute("chat", "rolled back: by admin")
	wantResponse(`200 {"items":[`)
	admin.checkConsole()
}

// messageSurvivesKillSwitch checks that a message written while chat is switched off is delivered afterwards.
func messageSurvivesKillSwitch(t *testing.T, browser context.Context, sys *fullSystem) {
	admin, minji := sys.visit(t, browser, "admin", "/"), sys.visit(t, browser, "minji", "/chat/")
	minji.waitFor("the page", "loaded")
	minji.createRoom("group", "kill switch", "junho")
	minji.sendMessage("before")
	minji.waitForMessages("before")
	admin.switchOff("chat")
	admin.waitForRoute("chat", "switched off")
	minji.sendMessage("while it is off")
	minji.waitFor("not sent yet", messageTextsJS+".at(-1) === '[while it is off]'")
	minji.screenshot("while-off")
	admin.pressRouteButton("chat", "Switch on")
	minji.waitForMessages("before", "while it is off")
}

// checkStartPageLayout checks the start page for overflow and low contrast, as an operator and as a
// visitor. It uses the light and the dark color scheme, and a wide and a narrow screen.
func checkStartPageLayout(t *testing.T, browser context.Context, sys *fullSystem) {
	visitor, admin := newTab(t, browser, "stranger", sys.base+"/?services"), sys.visit(t, browser, "admin", "/")
	// The gateway and its six services are seven processes. The examples add more.
	admin.waitFor("the table of processes", "!$('processes').hidden && "+
		"[...$('inventory').tBodies].filter((p) => p.textContent.includes(', PID ')).length >= 7")
	if eval[bool](visitor, "!$('processes').hidden || $('inventory').tBodies.length > 0") {
		t.Error("a visitor without a session sees the table of processes")
	}
	admin.runJS("document.querySelectorAll('#inventory details').forEach((d) => { d.open = true; })")
	admin.pressRouteButton("chat", "Start a release")
	admin.switchOff("pay")
	admin.waitForRoute("pay", "switched off")
	admin.waitForRoute("chat", "release started by admin")
	for _, p := range []*tab{visitor, admin} {
		p.waitFor("the services", routeJS("auth")+".className === 'up'")
		for _, scheme := range []string{"light", "dark"} {
			p.setColorScheme(scheme)
			p.waitFor("the scheme", "matchMedia('(prefers-color-scheme: "+scheme+")').matches")
			for _, width := range []int64{1280, 390} {
				p.do(chromedp.EmulateViewport(width, 900))
				p.waitFor("no horizontal overflow", "innerWidth === "+fmt.Sprint(width)+
					" && document.documentElement.scrollWidth <= innerWidth")
				p.screenshot(fmt.Sprintf("%s-%d", scheme, width))
			}
			for _, lowContrast := range eval[[]string](p, lowContrastJS) {
				t.Errorf("%s, %s: low contrast: %s", p.name, scheme, lowContrast)
			}
		}
	}
	admin.setLanguage("ko-KR")
	admin.do(chromedp.Reload())
	admin.waitForRoute("chat", "배포 시작됨 (admin)")
	admin.waitFor("the table of processes", "!$('processes').hidden")
	const englishTextsJS = `[...document.querySelectorAll('button, nav a, h1, .state, thead th, summary, dialog p, #processes-title')]
		.map((node) => node.textContent).filter((text) => /[a-z]/i.test(text.replace('API', '')))`
	if english := eval[[]string](admin, englishTextsJS); len(english) > 0 {
		t.Errorf("not in Korean: %q", english)
	}
	for _, width := range []int64{1280, 390} {
		admin.do(chromedp.EmulateViewport(width, 1400))
		admin.waitFor("no horizontal overflow",
			"innerWidth === "+fmt.Sprint(width)+" && document.documentElement.scrollWidth <= innerWidth")
		admin.screenshot(fmt.Sprint("korean-", width))
	}
}
