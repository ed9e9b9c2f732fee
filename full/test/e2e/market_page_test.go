package e2e

import (
	"context"
	"fmt"
	"testing"

	"dongne/full/internal/testutil/testwait"

	"github.com/chromedp/chromedp"
)

// A marketTest is two users who have the market's page open. Both use the same gateway, which has
// its demo data.
type marketTest struct {
	t      *testing.T
	axe    string
	seller *tab // minji, a demo user
	buyer  *tab // sora, who has just signed up and has no money
}

// TestMarketPage uses the market's page on a gateway that starts for the first time. All steps
// share that gateway, because starting it takes longer than any step.
func TestMarketPage(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	sys := startSystem(t, "DATA_DIR="+t.TempDir())
	m := &marketTest{t: t, axe: loadAxe(t)}
	m.seller = sys.visit(t, browser, "minji", "/market/")
	m.buyer = sys.signUp(t, browser, "sora")
	m.waitForDemoData()

	m.checkFirstView()
	m.checkPhoneScreens()
	m.checkSampleSearch()
	m.checkRomanization()
	m.checkHistory()
	m.checkSearchFocus()
	m.checkRetry()
	id := m.postListing()
	m.moveListing(id)
	m.findAndChat(id)
	m.reserveAndPay(id)
	m.cancelAndBuyAgain(id)
	m.reportHandover(id, sys.visit(t, browser, "admin", "/market/"))
	m.checkLostResponse()
	m.checkStaleTab()
	m.checkKoreanErrors()
}

func (m *marketTest) waitForDemoData() {
	testwait.Eventually(m.t, "the demo's listings and payment", func() bool {
		return eval[bool](m.seller, `(async () => {
			const list = async (query) => (await (await fetch('listings?' + query)).json()).items ?? [];
			const own = [...(await list('mine&limit=100')), ...(await list('bought'))];
			return own.some((l) => l.purchase?.transfer) && (await list('q=gears+lock+bell')).length > 0;
		})()`)
	})
}

func (m *marketTest) checkFirstView() {
	for _, p := range []*tab{m.seller, m.buyer} {
		p.do(chromedp.Reload())
		p.waitFor("listings", cardCountJS+" >= 20")
	}
	const bytesJS = "performance.getEntries().reduce((n, entry) => n + (entry.transferSize ?? 0), 0)"
	if size := eval[int64](m.seller, bytesJS); size > 100<<10 {
		m.t.Errorf("the first view transfers %d bytes, want at most 100 KiB", size)
	}
	m.seller.checkAccessibility(m.axe, "home")
}

// signUp opens the market without an account, and creates one. It returns the tab, in which the new
// user is logged in.
func (sys *fullSystem) signUp(t *testing.T, browser context.Context, login string) *tab {
	t.Helper()
	p := newTab(t, browser, login, sys.base+"/market/")
	p.waitFor("the login page", atLoginForm)
	p.waitForTextIn("#greeting", "marketplace")
	p.press("to-signup")
	p.fill("login", login, "password", testPassword)
	p.waitFor("the market", "location.pathname === '/market/' && document.readyState === 'complete'")
	p.checkConsole(signedOut)
	return p
}

const (
	cardCountJS = "document.querySelectorAll('.cards li').length"
	offerFormJS = "document.querySelector('form.sheet')"
)

// cardJS returns a JavaScript expression for the card of the listing with the given title.
func cardJS(title string) string {
	const find = "[...document.querySelectorAll('.cards a')]" +
		".find((a) => a.querySelector('strong').textContent === %s)"
	return fmt.Sprintf(find, quoted(title))
}

// pressControl focuses and presses the button or link with the given text. If a dialog is open, it
// searches only in that dialog.
func (p *tab) pressControl(text string) {
	p.t.Helper()
	control := fmt.Sprintf(`[...(document.querySelector('dialog[open]') ?? document)
		.querySelectorAll('button, a')]
		.find((c) => c.checkVisibility() && !c.disabled && !c.ariaDisabled && c.textContent === %s)`,
		quoted(text))
	p.waitFor("the button "+text, "globalThis.chosenControl = "+control)
	p.runJS("chosenControl.focus(), chosenControl.click()")
}

// waitForTextIn waits until an element that matches selector contains text.
func (p *tab) waitForTextIn(selector, text string) {
	p.t.Helper()
	const contains = "[...document.querySelectorAll(%s)].some((e) => e.textContent.includes(%s))"
	p.waitFor(text, fmt.Sprintf(contains, quoted(selector), quoted(text)))
}

// setField enters a value in the form field that matches selector.
func (p *tab) setField(selector, value string) {
	p.t.Helper()
	field := "document.querySelector(" + quoted(selector) + ")"
	p.waitFor("the field "+selector, field)
	eval[bool](p, fmt.Sprintf(`((field) => {
		field.value = %s;
		for (const type of ['input', 'change']) field.dispatchEvent(new Event(type, { bubbles: true }));
		return true;
	})(%s)`, quoted(value), field))
}

// showScreen loads the market's screen at a fragment, such as "l/ID", and waits for it.
func (p *tab) showScreen(fragment string) {
	p.t.Helper()
	p.waitFor("the market's page", "router.shownPath !== undefined")
	eval[bool](p, "navigate("+quoted("#"+fragment)+").then(() => true)")
}

// editElsewhere changes fields of a listing without the page's knowledge, as another tab would.
func (p *tab) editElsewhere(id, changesJS string) {
	p.t.Helper()
	const edit = "getListing(%s).then((listing) => editListing(listing, %s)).then(() => true)"
	eval[bool](p, fmt.Sprintf(edit, quoted(id), changesJS))
}

// wantStored fetches a listing, and checks the value of a JavaScript expression in which the
// variable l is that listing.
func (p *tab) wantStored(id, expression, want string) {
	p.t.Helper()
	script := fmt.Sprintf("getListing(%s).then((l) => String(%s))", quoted(id), expression)
	if got := eval[string](p, script); got != want {
		p.t.Errorf("%s = %s, want %s", expression, got, want)
	}
}
