package e2e

import (
	"github.com/chromedp/chromedp"
)

// checkHistory checks that the back button and a reload restore a list as the user left it.
func (m *marketTest) checkHistory() {
	p := m.buyer
	p.do(chromedp.EmulateViewport(390, 844))
	p.choose("Show more")
	p.until("the second page", cardCountJS+" === 40")
	// The timer that saves the position can fire between a navigation and its hashchange event.
	// The calls of savePosition make that happen every time.
	eval[bool](p, `((card) => {
		card.scrollIntoView({ block: 'center' });
		card.focus();
		sessionStorage.scrolled = scrollY;
		card.click();
		savePosition();
		addEventListener('popstate', savePosition, { once: true });
		return true;
	})(document.querySelectorAll('.cards a')[35])`)
	p.until("the listing", "document.querySelector('.listing') && scrollY === 0")
	const restored = cardCountJS + " === 40 && scrollY === Number(sessionStorage.scrolled) && scrollY > 0"
	eval[bool](p, "history.back(), true")
	p.until("the list as it was", restored)
	p.until("the focus on the card", "document.activeElement === document.querySelectorAll('.cards a')[35]")
	p.do(chromedp.Reload())
	p.until("the list after a reload", restored)

	p.choose("Sports")
	p.until("the focus on the category", "document.activeElement.matches('[aria-pressed=true]') && "+
		"document.activeElement.textContent === 'Sports'")
	p.setField("#search input", "자전거")
	p.untilShown("h1", "자전거")
	p.setField("#main select", "cheapest")
	p.do(chromedp.Reload())
	p.until("the same search", `$('search').elements.q.value === '자전거' && `+cardCountJS+` > 0 &&
		document.querySelector('[aria-pressed=true]').textContent === 'Sports' &&
		document.querySelector('#main select').value === 'cheapest'`)

	p = m.seller
	p.showScreen("mine")
	first := eval[int](p, cardCountJS)
	if first < eval[int](p, "api('GET', 'listings?mine&limit=100').then(({ items }) => items.length)") {
		p.choose("Show more")
		p.until("more of the seller's listings", "location.hash === '#mine?pages=2'")
	} else {
		m.t.Errorf("all %d of the seller's listings are on one page", first)
	}
}

// checkSearchFocus checks that a pause in typing on another screen does not move the focus.
func (m *marketTest) checkSearchFocus() {
	p := m.buyer
	p.showScreen("mine")
	p.setField("#search input", "")
	p.do(chromedp.SendKeys(chromedp.CSS("#search input"), "b"))
	p.untilShown("h1", "Results for “b”")
	p.until("the focus in the search box", "document.activeElement.name === 'q'")
}

// checkRetry checks that the home screen returns by itself after the market was down.
func (m *marketTest) checkRetry() {
	p := m.buyer
	eval[bool](p, `globalThis.realFetch = fetch, fetch = async (path, options) =>
		path.startsWith('listings') ? new Response('', { status: 503 }) : realFetch(path, options), true`)
	p.showScreen("")
	p.untilShown("#main", "temporarily unavailable")
	eval[bool](p, "fetch = realFetch, true")
	p.until("the listings", cardCountJS+" > 0")
}
