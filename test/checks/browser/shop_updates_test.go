package browser

// These tests check what an open page of the shop shows while other things happen.

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"

	"dongne/test/checks/internal/product"
)

func TestShopOpenPageFollowsListings(t *testing.T) {
	t.Parallel()
	inBothModes(t, func(t *testing.T, shop runningShop) {
		shop.addUser("anna")
		shop.list("cy:1", "Bike", 500)
		anna := shop.visit("anna")
		anna.showsTitles("Bike")
		shop.addUser("bo").Post("/shop/purchases", `{"listing":"cy:1","price":500}`).Want(204)
		shop.list("cy:2", "Lamp", 500)
		anna.showsTitles("Lamp")
	})
}

func TestShopTitleOfAHiddenTab(t *testing.T) {
	t.Parallel()
	inBothModes(t, func(t *testing.T, shop runningShop) {
		shop.addUser("anna")
		bike, lamp := shop.createRoom("Bike"), shop.createRoom("Lamp")
		anna := shop.visit("anna")
		anna.choose(bike)
		anna.runJS(`Object.defineProperty(document, 'hidden', { value: true, configurable: true })`)
		anna.updateAll()
		bike.say("Hello")
		lamp.say("Hello")
		anna.waitFor("two conversations", `document.title === '(2) Neighborhood market'`)
		anna.runJS(`delete document.hidden`)
		anna.updateAll()
		anna.waitFor("one conversation", `document.title === '(1) Neighborhood market'`)
		anna.openUnread()
		anna.waitFor("no count", `document.title === 'Neighborhood market'`)
	})
}

// freeze stops one of the gateway's services until the test ends.
func (s runningShop) freeze(service string) {
	for _, pid := range product.ChildPids(s.Pid()) {
		program, _ := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid)) // The child may have exited.
		if filepath.Base(program) == service {
			product.Must(s.t, syscall.Kill(pid, syscall.SIGSTOP))
			s.t.Cleanup(func() { syscall.Kill(pid, syscall.SIGCONT) })
			return
		}
	}
	s.t.Fatalf("the gateway has no child named %s", service)
}

func TestShopChatWhilePayHangs(t *testing.T) {
	t.Parallel()
	inBothModes(t, func(t *testing.T, shop runningShop) {
		shop.addUser("anna")
		shop.list("bo:1", "Bike", 500)
		room := shop.createRoom("Lamp")
		anna := shop.visit("anna")
		anna.shows("#balance", "₩")
		shop.freeze("pay")
		for round := range 2 { // The second page starts during the outage.
			anna.choose(room)
			anna.showsTitles("Bike")
			anna.updateAll()
			anna.stopPolling() // Only the stream can deliver the messages.
			for n := range 3 {
				text := fmt.Sprint("Offer ", round, n)
				room.say(text)
				anna.shows("#messages", text)
			}
			anna.reload()
		}
	})
}

// smallTargetsJS lists the visible controls that are smaller than 44 px.
const smallTargetsJS = `[...document.querySelectorAll('button, input, select, textarea, summary')]
	.filter((control) => control.checkVisibility())
	.filter((control) => Math.min(control.offsetWidth, control.offsetHeight) < 44)
	.map((control) => control.outerHTML)`

func TestShopErrorsOnAPhone(t *testing.T) {
	t.Parallel()
	inBothModes(t, func(t *testing.T, shop runningShop) {
		shop.addUser("anna")
		shop.list("bo:1", "Bike", 500)
		room := shop.createRoom("Lamp")
		anna := shop.visit("anna")
		anna.do(chromedp.EmulateViewport(390, 500)) // The keyboard covers the rest.
		anna.runJS(geometryJS)

		anna.runJS(`window.buyBike = listings.querySelector('button:last-of-type')`)
		shop.admin.Delete("/search/documents/bo:1").Want(204)
		anna.runJS(`confirm = () => true, buyBike.click()`)
		anna.shows("#status", "This item is no longer for sale.")

		anna.choose(room)
		anna.retypeAndEnter("#send input", strings.Repeat("long ", 2000))
		anna.shows("#status", "Shorten the message by at least 19%.")
		anna.wantJS("send.text.value.length", "10000")
		shop.setSwitch("chat", "off")
		anna.retypeAndEnter("#send input", strings.Repeat("long ", 1000))
		anna.shows("#unsent", "Not sent. The administrator had switched")
		anna.wantJS(`[...unsent.querySelectorAll('small, button')].map(isInSight)`, "true,true,true")
		anna.screenshot("rejected")

		shop.list("bo:2", "Cup", 500)
		anna.updateListings()
		anna.press("details:has(#changePassword) summary")
		anna.wantJS(smallTargetsJS, "")
		anna.press("#logout")
		anna.press("summary")
		anna.wantJS(smallTargetsJS, "")
	})
}
