package e2e

import (
	"context"
	"fmt"
	"testing"
	"time"

	"dongne/internal/testwait"

	"github.com/chromedp/chromedp"
)

// TestMarket: a new neighbour sells, and another buys, on the page that they see first, from the first start on.
func TestMarket(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	sellAndBuy(t, browser, startWhole(t, "DATA_DIR="+t.TempDir()))
}

// cardJS finds a listing in view by its title.
func cardJS(title string) string {
	return fmt.Sprintf("[...document.querySelectorAll('.cards a')].find((a) => a.querySelector('strong').textContent === %s)", quoted(title))
}

// choose presses a button or link of the page by its text.
func (p *tab) choose(text string) {
	p.t.Helper()
	button := fmt.Sprintf("[...document.querySelectorAll('#main button, #main a, #tabs a, dialog[open] button')].find((b) => b.checkVisibility() && !b.disabled && (b.textContent + ' ').startsWith(%s))", quoted(text+" "))
	p.until("the button "+text, button)
	eval[bool](p, button+".click(), true")
}

// signUp opens the market as somebody who has no account, makes one, and comes back logged in.
func (w *whole) signUp(t *testing.T, browser context.Context, login string) *tab {
	t.Helper()
	p := newTab(t, browser, login, w.base+"/market/")
	p.until("the login page", atLoginForm)
	p.press("to-signup")
	p.fill("login", login, "password", passes)
	p.untilStatus("sign-in", "You can now log in")
	p.fill("password", passes)
	p.until("back where she wanted to go", "location.pathname === '/market/' && document.readyState === 'complete'")
	p.untroubled(signedOut)
	return p
}

// pointJS is where the form says that the thing is, in thousandths of a degree: latitude and longitude.
const pointJS = `document.querySelector('details + p').textContent.match(/\d+\.\d+/g).map((n) => Math.round(n * 1000))`

// openMap opens the map of the form, and returns the point that it begins with.
func (p *tab) openMap() [2]int {
	p.t.Helper()
	eval[bool](p, "document.querySelector('summary').click(), true")
	p.until("the map", "document.querySelectorAll('#map path').length > 1 && document.querySelector('#map .chosen')")
	eval[bool](p, "$('map').scrollIntoView({ block: 'center' }), true")
	return eval[[2]int](p, pointJS)
}

func sellAndBuy(t *testing.T, browser context.Context, w *whole) {
	axe := loadAxe(t)
	var looking time.Duration
	look := func(p *tab, name string) {
		t.Helper()
		defer func(began time.Time) { looking += time.Since(began) }(time.Now())
		p.checkLooks(axe, name)
	}
	minji, sora := w.visit(t, browser, "minji", "/market/"), w.signUp(t, browser, "sora")
	// The demo data arrives after the gateway reports that it is up.
	testwait.Eventually(t, "the first start has brought its listings and its payment", func() bool {
		return eval[bool](minji, `Promise.all(['mine', 'bought', 'sort=newest'].map((query) => fetch('listings?' + query).then((answer) => answer.json())))
			.then(([mine, bought, found]) => [...mine.items, ...bought.items].some((l) => l.purchase?.transfer) && found.items?.length >= 20)`)
	})
	for _, p := range []*tab{minji, sora} {
		p.do(chromedp.Reload())
		p.until("things to buy", "document.querySelectorAll('.cards li').length >= 20 && $('hint')")
	}
	minji.until("the way to the state of the services", `document.querySelector('footer a[href="/?services"]')`)
	look(minji, "home")
	if size := eval[int64](minji, "[...performance.getEntriesByType('navigation'), ...performance.getEntriesByType('resource')].reduce((n, e) => n + e.transferSize, 0)"); size > 100<<10 {
		t.Errorf("the first view has %d bytes", size)
	}

	began, looking := time.Now(), 0
	sora.do(chromedp.EmulateViewport(390, 844))
	sora.choose("Sell")
	sora.until("the form", "document.querySelector('form.sheet')")
	if eval[bool](sora, "(() => { const { price } = document.querySelector('form.sheet').elements; price.value = '12,50'; return price.checkValidity(); })()") {
		t.Error("12,50 is taken for a price")
	}
	eval[bool](sora, `(() => { const f = document.querySelector('form.sheet').elements; f.title.value = '파란 자전거'; f.price.value = '7,000'; f.text.value = 'A blue bicycle'; return true; })()`)
	photos := 0
	if eval[bool](sora, "Boolean(document.querySelector('.file'))") { // the service photos is an example, too, and may be gone
		photos = 2
		if !eval[bool](sora, `(async () => {
			const canvas = Object.assign(document.createElement('canvas'), { width: 640, height: 480 }), files = new DataTransfer(), input = document.querySelector('.file input');
			for (const side of [200, 300]) {
				canvas.getContext('2d').fillRect(100, 100, side, side);
				files.items.add(new File([await new Promise((done) => canvas.toBlob(done, 'image/jpeg'))], 'bicycle.jpg', { type: 'image/jpeg' }));
			}
			input.files = files.files;
			input.dispatchEvent(new Event('change'));
			return document.querySelector('form.sheet .main-button').disabled;
		})()`) {
			t.Error("it can be offered while its photos are under way")
		}
		sora.until("its photos", "[...document.querySelectorAll('#thumbs img')].filter((i) => i.naturalWidth > 0).length === 2")
	}
	sora.choose("Post listing") // she has no neighbourhood yet; choosing one must keep what is in the form
	sora.until("the question where she lives", "$('where').open")
	eval[bool](sora, "$('where-name').value = '새빛동', $('where-name').dispatchEvent(new Event('input')), true")
	sora.choose("새빛동")
	look(sora, "sell")
	sora.do(chromedp.EmulateViewport(390, 844))
	first := sora.openMap()
	tap := eval[[2]float64](sora, "(({ x, y, width, height }) => [x + width * 0.6, y + height * 0.4])($('map').getBoundingClientRect())")
	sora.do(chromedp.MouseClickXY(tap[0], tap[1]))
	sora.until("the point north-east of the first", fmt.Sprintf("%[1]s[0] > %d && %[1]s[1] > %[3]d", pointJS, first[0], first[1]))
	tapped := eval[[2]int](sora, pointJS)
	look(sora, "map")
	sora.choose("Post listing")
	sora.until("it", "document.querySelector('h1')?.textContent === '파란 자전거'")
	t.Logf("selling took %v, without the pictures and axe", (time.Since(began) - looking).Round(time.Millisecond))
	if got := eval[int](sora, "document.querySelectorAll('.photos img').length"); got != photos {
		t.Errorf("it has %d photos, want %d", got, photos)
	}
	look(sora, "own")

	sora.choose("Edit")
	sora.until("the form", "document.querySelector('form.sheet')")
	if got := sora.openMap(); got != tapped {
		t.Errorf("it is offered at %v, want %v", got, tapped)
	}
	eval[bool](sora, "$('map').focus(), true")
	sora.key("ArrowLeft")
	west := fmt.Sprintf("%d,%d", tapped[0], tapped[1]-1)
	sora.until("the point one step to the west", "String("+pointJS+") === "+quoted(west))
	sora.choose("Save")
	sora.until("it", "document.querySelector('h1')?.textContent === '파란 자전거'")
	if got := eval[string](sora, "fetch('listings?mine').then((a) => a.json()).then(({ items: [l] }) => String([l.lat, l.lon].map((n) => Math.round(n * 1000))))"); got != west {
		t.Errorf("it is moved to %s, want %s", got, west)
	}

	testwait.Eventually(t, "search has heard of it", func() bool { // the page asks once
		return eval[bool](minji, "fetch('listings?q=자전겨').then((a) => a.json()).then(({ items }) => items.some((l) => l.seller === 'sora'))")
	})
	eval[bool](minji, "document.querySelector('#search input').value = '자전겨', document.querySelector('#search input').dispatchEvent(new Event('input')), true")
	minji.until("it, by a misspelt word", cardJS("파란 자전거"))
	look(minji, "found")
	eval[bool](minji, cardJS("파란 자전거")+".click(), true")
	minji.until("it", "document.querySelector('h1')?.textContent === '파란 자전거'")
	look(minji, "listing")
	eval[bool](minji, "document.querySelector('.about p a').click(), true")
	minji.until("what its seller sells, and no more", "document.querySelectorAll('.cards li').length === 1 && location.hash.startsWith('#seller/')")
	look(minji, "seller")
	eval[bool](minji, cardJS("파란 자전거")+".click(), true")
	minji.choose("Chat")
	minji.until("the room", "$('say')")
	eval[bool](minji, "$('say').elements[0].value = 'Is it still there?', $('say').requestSubmit(), true")
	sora.choose("Chats")
	sora.until("the chat", "document.querySelector('#rooms a')")
	look(sora, "chats")
	eval[bool](sora, "[...document.querySelectorAll('#rooms a')].find((a) => a.textContent.startsWith('파란 자전거 · minji')).click(), true")
	sora.until("the question", "$('messages').textContent.includes('Is it still there?')")

	eval[bool](minji, "history.back(), true")
	minji.choose("Pay safely")
	minji.until("the question whether to pay", "$('sure').open")
	look(minji, "sure")
	eval[bool](minji, "document.querySelector('#sure .main-button').click(), true")
	minji.until("that it is held", "document.querySelector('.note')?.textContent.includes('is held')")
	look(minji, "held")
	sora.until("that it is paid", "document.querySelector('#messages .system')?.textContent.includes('Paid safely')")
	look(sora, "room")
	minji.choose("Confirm receipt")
	minji.until("the question whether he has it", "$('sure').open")
	eval[bool](minji, "document.querySelector('#sure .main-button').click(), true")
	minji.until("that it is sold", "document.querySelector('.badge')?.textContent === 'Sold'")
	minji.choose("My items")
	minji.until("what is bought", cardJS("파란 자전거"))
	look(minji, "mine")
	eval[bool](minji, "$('place').click(), true")
	minji.until("neighbourhoods", "$('places').children.length === 6")
	look(minji, "place")
	minji.untroubled()
	sora.untroubled()
}
