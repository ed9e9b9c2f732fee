package browser

// These tests check that the shop's page keeps the user's place in a list that grows.

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// geometryJS defines isInSight, which reports whether an element's center is on the screen and not
// clipped, and rememberRow, after which hasMoved reports whether that row has moved on the screen.
const geometryJS = `Object.assign(window, {
	isInSight(element) {
		const { x, y, width, height } = element.getBoundingClientRect();
		return element.contains(document.elementFromPoint(x + width / 2, y + height / 2));
	},
	rememberRow(row) {
		const { top } = row.getBoundingClientRect();
		window.hasMoved = () => Math.abs(row.getBoundingClientRect().top - top) > 1;
	},
})`

// pressInPlace scrolls to a button and presses it. The given row must be in sight, and not move.
func (p *tab) pressInPlace(id, row string, useKeyboard bool) {
	p.t.Helper()
	p.runJS(id + `.scrollIntoView({ block: 'center' })`)
	p.wantJS(`isInSight(`+row+`)`, "true")
	p.runJS(`rememberRow(` + row + `)`)
	if useKeyboard {
		p.pressWithKeyboard(id)
	} else {
		p.do(chromedp.Click(chromedp.CSS("#" + id)))
		p.waitFor("the end of the action", `!document.querySelector('[aria-busy]')`)
	}
	p.wantJS(`hasMoved()`, "false")
}

func TestShopRowsStayStill(t *testing.T) {
	t.Parallel()
	shop, anna := openSellersPhone(t, 250)
	room := shop.createRoom("Bike")
	room.sayNumbers(1, 120)

	for _, c := range []struct {
		width       int64
		useKeyboard bool
		anchoring   string // Safari has no scroll anchoring.
	}{{390, true, "auto"}, {390, false, "none"}, {1280, true, "none"}, {1280, false, "auto"}} {
		t.Logf("%+v", c)
		anna.do(chromedp.EmulateViewport(c.width, 760))
		anna.reload()
		anna.showsListings(100, "Cup 150")
		anna.choose(room)
		anna.showsNumbers(71, 120)
		anna.runJS(geometryJS)
		anna.runJS(fmt.Sprintf(`document.styleSheets[0].insertRule('* { overflow-anchor: %s }')`,
			c.anchoring))

		for _, lastOld := range []string{"listings.children[99]", "listings.children[199]"} {
			anna.pressInPlace("more", "listings.lastChild", c.useKeyboard)
			anna.wantJS("document.activeElement === "+lastOld, "true")
			anna.wantJS("isInSight(document.activeElement)", "true")
		}
		anna.showsListings(250, "Cup 0")

		// A second Enter presses none of the row's buttons.
		anna.runJS(`confirm = () => { window.wasAsked = true }`)
		anna.do(enter)
		anna.wantJS("window.wasAsked", "undefined")
		anna.wantJS("rooms.value", room.ID)

		for _, first := range []int{21, 1} {
			anna.pressInPlace("earlier", "messages.firstChild", c.useKeyboard)
			anna.showsNumbers(first, 120)
			anna.wantJS("document.activeElement.id", "messageBox")
		}
	}

	anna.reload()
	anna.showsListings(100, "Cup 150")
	anna.choose(room)
	anna.showsNumbers(71, 120)
	anna.checkAccessibility("buttons")
}

func TestShopTabThroughMessages(t *testing.T) {
	t.Parallel()
	shop, anna := openSellersPhone(t, 0)
	room := shop.createRoom("Bike")
	room.sayNumbers(1, 60)
	anna.choose(room)
	anna.showsNumbers(11, 60)
	anna.runJS(geometryJS)

	// The way to the field leaves the newest message in sight.
	anna.waitFor("a button that Tab skips", `earlier.tabIndex === -1`)
	anna.runJS(`rooms.focus()`)
	anna.do(chromedp.KeyEvent(kb.Tab), chromedp.KeyEvent(kb.Tab))
	anna.wantJS("document.activeElement === send.text", "true")
	anna.wantJS("isInSight(messages.lastChild)", "true")

	// Tab reaches the button once the user has scrolled to it.
	anna.runJS(`rooms.focus()`)
	anna.do(chromedp.KeyEvent(kb.Tab), chromedp.KeyEvent(kb.Home))
	anna.waitFor("the top of the box", `messageBox.scrollTop === 0 && earlier.tabIndex === 0`)
	anna.do(chromedp.KeyEvent(kb.Tab), enter)
	anna.showsNumbers(1, 60)
}
