package e2e

import (
	"testing"

	"github.com/chromedp/cdproto/browser"
)

// One sign-up is enough to search, chat and buy in a new demo.
func TestSmallGatewaySamples(t *testing.T) {
	t.Parallel()
	axe, gateway := loadAxe(t), startSmallGateway(t, "-demo")
	p := demoTab{newTab(t, newBrowser(t), "bo", gateway.URL())}
	p.submit("#login", "login", "bo", "password", shopPassword)
	p.shows("#balance", "₩100,000")
	p.waitFor("the button", `samples.checkVisibility()`)
	p.checkAccessibility(axe, "empty")

	p.runJS(loseResponsesJS)
	p.runJS(`samples.firstChild.focus()`)
	p.press("#samples button")
	p.waitFor("the samples", `listings.children.length === 4 && !samples.checkVisibility()`)
	p.waitFor("the focus on the list", `document.activeElement === listings`)
	p.checkAccessibility(axe, "samples")
	p.submit("#search", "q", "piano")
	p.waitFor("an empty result", `listings.children.length === 0 && !samples.checkVisibility()`)
	p.submit("#search", "q", "lamp")
	p.shows("#listings li", "Desk lamp")
	p.press("#listings button:first-of-type")
	p.submit("#send", "text", "Is it bright?")
	p.shows("#messages", "Is it bright?")

	p.submit("#search")
	p.shows("#listings li", "City bike")
	for _, balance := range []string{"₩70,000", "₩62,000", "₩47,000", "₩22,000"} {
		p.runJS(`window.firstRow = listings.firstChild`)
		p.press("#listings button:last-of-type")
		p.shows("#balance", balance)
		p.waitFor("the next listing", `!firstRow.isConnected`)
	}
	p.press("#samples button")
	p.shows("#status", "are sold")

	p.moveTo(2, "Old Town")
	p.submit("#sell", "item", "Piano", "price", "1000")
	p.shows("#listings li", "Piano")
	p.waitFor("the button, because bo cannot buy that", `samples.checkVisibility()`)
	p.press("#samples button")
	p.shows("#listings li", "City bike")
}

func TestSmallGatewayShopHasNoSamples(t *testing.T) {
	t.Parallel()
	shop := startSmallShop(t)
	shop.uploadBorders("w", "West")
	p := shop.signUp("bo", browser.PermissionSettingGranted)
	p.waitFor("an empty list without the button", `listings.className === 'loaded' && !samples.checkVisibility()`)
}
