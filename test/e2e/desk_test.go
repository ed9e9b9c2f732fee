package e2e

import (
	"fmt"
	"strings"
	"testing"

	"dongne/internal/testutil/testwait"

	"github.com/chromedp/chromedp"
)

// pressText presses a button or a link by its text, once it is there.
func (p *tab) pressText(label string) {
	p.t.Helper()
	button := fmt.Sprintf("[...document.querySelectorAll('button, a')].find((b) => b.textContent === %s && !b.disabled)", quoted(label))
	p.until("the button "+label, button)
	eval[bool](p, button+".click(), true")
}

// TestDesk: a neighbour asks, an operator answers in chat and decides, and the neighbour reads both.
func TestDesk(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	w := startWhole(t)
	visit := func(login string) *tab {
		p := newTab(t, browser, login, w.base+"/desk/")
		p.pressText("Log in to report a problem or ask a question")
		p.logIn(login, w.passwords[login])
		p.until("the desk", "location.pathname === '/desk/' && document.querySelector('main form')")
		p.untroubled(signedOut)
		return p
	}
	minji := visit("minji")
	minji.save("form")
	minji.do(chromedp.Click(chromedp.CSS("input[value=question]")), chromedp.SendKeys(chromedp.CSS("textarea[name=text]"), "Where is <b>my</b> listing?"))
	minji.pressText("Send")
	minji.until("the report", "document.querySelector('h1').textContent === 'My reports' && document.querySelector('.state.open')")
	minji.save("mine")

	admin := visit("admin")
	eval[bool](minji, `fetch('/auth/account', { method: 'PATCH',
		headers: { 'Content-Type': 'application/json' },
		body: '{"name":"김민지"}' }).then((response) => response.ok)`)
	admin.pressText("Queue")
	admin.until("the reporter's name", "document.querySelector('td:nth-child(3)').textContent === '김민지'")
	admin.until("the question", "document.querySelector('td:nth-child(2)').textContent === 'Where is <b>my</b> listing?'")
	admin.pressText("1")
	admin.pressText("Assign to me")
	admin.until("the case taken", "document.querySelector('.state.taken')")
	admin.pressText("Reply in chat")
	admin.do(chromedp.SendKeys(chromedp.CSS(".talk input"), "Under your profile."), enter)
	admin.until("the answer", "document.querySelector('.talk li').textContent.endsWith('Under your profile.')")
	admin.do(chromedp.SendKeys(chromedp.CSS("#decision"), "It was there."))
	admin.pressText("Close the case")
	admin.until("the case decided", "document.querySelector('.state.decided')")
	admin.save("case")
	if rooms := minji.fetched("/chat/rooms?item=desk-1"); !strings.Contains(rooms, "It was there.") {
		t.Errorf("the reporter's room does not end with the decision: %s", rooms)
	}
	admin.pressText("Today")
	admin.until("the numbers", "[...document.querySelectorAll('section:first-of-type td + td')].map((td) => td.textContent).join(' ') === '1 1 1 0 1'")
	admin.untroubled()

	minji.do(chromedp.Reload())
	minji.until("the decision", "document.querySelector('.state.decided') && document.querySelector('main').textContent.includes('It was there.')")
	minji.pressText("New report")
	minji.pressText("My reports")
	minji.until("the answer", "document.querySelector('.talk li')?.textContent.endsWith('Under your profile.')")
	minji.untroubled()
	takeAway(w, minji, admin)
}

// uploadPhotoJS uploads a blank picture, and resolves to its path.
const uploadPhotoJS = `new Promise((resolve) => make('canvas').toBlob(resolve))
	.then((body) => fetch('/photos/photos', { method: 'POST', body }))
	.then((response) => response.json()).then(({ id }) => '/photos/photos/' + id)`

// takeAway: a neighbour reports what somebody may not sell, an operator takes it away, and nobody finds it any more.
func takeAway(w *whole, neighbour, operator *tab) {
	testwait.Eventually(operator.t, "geo has built its country", func() bool {
		return strings.Contains(operator.fetched("/geo/regions?limit=1"), `"lon"`)
	})
	listing := eval[string](operator, `fetch('/geo/regions?limit=1').then((answer) => answer.json())
		.then(async ({ items: [{ lon, lat }] }) => fetch('/market/listings', {
		method: 'POST', headers: { 'Content-Type': 'application/json' },
		body: JSON.stringify({ title: '가짜 시계', price: 5000, category: 'other', lon, lat,
		photos: [await `+uploadPhotoJS+`] }) }))
		.then((answer) => answer.json()).then((listing) => listing.id)`)
	neighbour.do(chromedp.Navigate(w.base + "/desk/?about=listing:" + listing))
	neighbour.until("the kinds of cases", "document.querySelector('input[value=prohibited]')")
	neighbour.do(chromedp.Click(chromedp.CSS("input[value=prohibited]")), chromedp.Click(chromedp.CSS("input[value=counterfeit]")))
	neighbour.pressText("Send")
	neighbour.until("the report", "document.querySelector('.state.open')")

	operator.pressText("Queue")
	operator.until("the report", "document.querySelector('main').textContent.includes('가짜 시계')")
	operator.pressText("2")
	operator.until("the photo", "document.querySelector('.photo img').naturalWidth > 0")
	operator.save("photo")
	operator.pressText("Assign to me")
	operator.until("the case taken", "document.querySelector('.state.taken')")
	eval[bool](operator, "window.confirm = () => true, true")
	operator.pressText("Remove the listing")
	operator.until("it gone", "document.getElementById('said').textContent.includes('done')")
	if status := eval[int64](neighbour, "fetch('/market/listings/"+listing+"').then((answer) => answer.status)"); status != 404 {
		neighbour.t.Errorf("the listing answers %d, want 404", status)
	}
}
