package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// logOut logs out through the header's menu, and waits for the login page.
func (p *tab) logOut() {
	p.t.Helper()
	p.waitFor("the menu", "$('site-logout')")
	p.do(chromedp.Click(chromedp.CSS("#site-more")), chromedp.Click(chromedp.CSS("#site-logout")))
	p.waitFor("the login form", atLoginForm)
}

// logOutWhileNameLoads logs out through the header's menu. It delays the user's name until the
// pointer is over the logout button, and clicks only after the name has appeared. The name is too
// long for one line, so it could push the button away from the pointer.
func (p *tab) logOutWhileNameLoads() {
	p.t.Helper()
	eval[bool](p, `{
		const original = fetch, { promise, resolve } = Promise.withResolvers();
		window.fetch = (url, options) => url.includes('/people?') ? promise : original(url, options);
		window.sendName = (name) => resolve(Response.json({ items: [{ name }] }));
		true;
	}`)
	p.do(chromedp.Click(chromedp.CSS("#site-more")))
	p.waitFor("the open menu", "$('site-logout').checkVisibility()")
	aim := eval[[]float64](p, `{
		const { x, y, width, height } = $('site-logout').getBoundingClientRect();
		[x + width / 2, y + height / 2];
	}`)
	p.runJS("sendName('김민지 Minji Kim '.repeat(4))")
	p.waitFor("the name", "$('site-user').textContent.includes('Minji Kim')")
	p.do(chromedp.MouseClickXY(aim[0], aim[1]))
	p.waitFor("the next page", "!window.sendName")
	if path := eval[string](p, "location.pathname"); path != "/login" {
		p.t.Fatalf("a click on Log out led to %s, want /login", path)
	}
	p.waitFor("the login form", atLoginForm)
}

// tabEdgesJS lists the left edges of the tabs.
const tabEdgesJS = `[...document.querySelectorAll('#tabs a')]
	.map((a) => a.getBoundingClientRect().x).join(' ')`

// reachableTabsJS lists the paths of the tabs that are on the screen and not covered.
const reachableTabsJS = `[...document.querySelectorAll('#tabs a')].filter((a) => {
	const { x, y, width, height } = a.getBoundingClientRect();
	return a.contains(document.elementFromPoint(x + width / 2, y + height / 2));
}).map((a) => a.pathname).join(' ')`

// Every page has the same header, which leads back to the market and counts unread messages.
func TestSiteHeader(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	sys := startSystem(t)

	// A visitor goes from the gateway's URL to the login page, and then to the market.
	p := newTab(t, browser, "minji", sys.base)
	p.waitFor("the login form", atLoginForm)
	p.logIn("minji", sys.passwords["minji"])
	p.waitFor("the market", "location.pathname === '/market/' && $('site-logout')")

	const tabs = "/market/ /chat/ /pay/ /desk/ /auth/"
	paths := append(strings.Fields(tabs),
		"/photos/", "/geo/", "/search/", "/logs/", "/pay/docs", "/docs", "/?services")
	for _, path := range paths {
		p.do(chromedp.Navigate(sys.base + path))
		p.waitFor("the header of "+path, "$('site-logout') && $('site-brand').pathname === '/market/'")
		for _, width := range []int64{1280, 390} {
			p.do(chromedp.EmulateViewport(width, 800))
			where := fmt.Sprintf("%s at %d px", path, width)
			p.waitFor("the tabs of "+where,
				fmt.Sprintf("innerWidth === %d && %s === %q", width, reachableTabsJS, tabs))
			if extra := eval[int](p, "document.documentElement.scrollWidth - innerWidth"); extra > 0 {
				t.Errorf("%s is %d px too wide", where, extra)
			}
			p.screenshot(fmt.Sprint(strings.NewReplacer("/", "", "?", "").Replace(path), "-", width))
		}
	}

	p.do(chromedp.Navigate(sys.base + "/no/such/page"))
	p.do(chromedp.Click(chromedp.CSS("main a")))
	p.waitFor("the market after an error page", "location.pathname === '/market/' && $('site-logout')")

	junho := sys.visit(t, browser, "junho", "/pay/")
	junho.waitFor("the header", "$('site-logout')")
	sent := eval[bool](junho, `sendRequest('POST', '/chat/rooms',
		{ json: { kind: 'direct', members: ['minji'] } })
		.then((response) => response.json())
		.then(({ id }) => sendRequest('POST', '/chat/rooms/' + id + '/messages', {
			json: { text: 'Hello' }, headers: { 'Idempotency-Key': 'hello' } }))
		.then((response) => response.ok)`)
	if !sent {
		t.Fatal("junho's message was rejected")
	}
	count := eval[string](p, "fetch('/chat/unread').then((r) => r.json()).then((r) => String(r.messages))")
	eval[bool](p, "dispatchEvent(new Event('focus'))") // otherwise the header waits for 15 seconds
	p.waitFor("the unread count", fmt.Sprintf("$('site-unread').checkVisibility() && "+
		"$('site-unread').textContent === %q && document.title.startsWith('(%[1]s) ')", count))

	p.logOutWhileNameLoads()
	if got := p.fetchText("/chat/unread"); !strings.HasPrefix(got, "401 ") {
		t.Errorf("GET /chat/unread after the logout = %s, want 401", got)
	}

	junho.runJS("siteHeader.setUnread(0)")
	before := eval[string](junho, tabEdgesJS)
	junho.runJS("siteHeader.setUnread(100)")
	junho.screenshot("unread")
	if after := eval[string](junho, tabEdgesJS); after != before {
		t.Errorf("the unread count moved the tabs from %s to %s", before, after)
	}

	checkErrorTexts(t, junho)
}

// checkErrorTexts checks that the page's function errorText never returns the server's English
// message when the page is in Korean.
func checkErrorTexts(t *testing.T, p *tab) {
	p.setLanguage("ko-KR")
	p.do(chromedp.Reload())
	p.waitFor("the Korean page", "ko")
	const problem = "Object.assign(new Error('in English'), { status: %d, code: %q })"
	for expression, want := range map[string]string{
		fmt.Sprintf(problem, 409, "own"):           "내 문구",
		fmt.Sprintf(problem, 409, "other"):         "요청을 처리할 수 없어요. (other)",
		fmt.Sprintf(problem, 404, "not-found"):     "찾을 수 없어요.",
		fmt.Sprintf(problem, 429, "too-fast"):      "요청이 너무 많아요.",
		fmt.Sprintf(problem, 503, "pay-away"):      "지금은 이용할 수 없어요.",
		"new TypeError('Failed to fetch')":         "연결할 수 없어요.",
		"new TypeError('x is not a function')":     "문제가 생겼어요.",
		"new DOMException('late', 'TimeoutError')": "응답이 늦어지고 있어요.",
		"new Error('이미 번역한 문구')":                   "이미 번역한 문구",
	} {
		got := eval[string](p, "errorText("+expression+", { own: ['My text', '내 문구'] })")
		if !strings.HasPrefix(got, want) {
			t.Errorf("errorText(%s) = %q, want %q", expression, got, want)
		}
	}
}
