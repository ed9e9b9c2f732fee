package browser

import (
	"testing"

	"github.com/chromedp/cdproto/browser"
	"github.com/chromedp/chromedp"

	"dongne/test/checks/internal/product"
)

// One sign-up is enough to search, chat and buy in a new demo.
func TestDemoSamples(t *testing.T) {
	t.Parallel()
	gateway := product.StartGateway(t, "-demo")
	p := newTab(t, newBrowser(t), "bo", gateway.URL())
	p.submit("#login", "login", "bo", "password", product.Password)
	p.shows("#balance", "₩100,000")
	p.waitFor("the button", `samples.checkVisibility()`)
	p.checkAccessibility("empty")

	p.runJS(loseResponsesJS)
	p.press("#samples")
	p.waitFor("the samples", `listings.children.length === 6`)
	p.checkAccessibility("samples")
	p.search("자전거")
	p.showsTitles("전기자전거")
	p.submit("#search", "q", "lamp")
	p.shows("#listings li", "Desk lamp")
	p.press("#listings button:first-of-type")
	p.submit("#send", "text", "Is it bright?")
	p.shows("#messages", "Is it bright?")

	p.pressInRow("listings", "Desk lamp", "Buy")
	p.shows("#balance", "₩92,000")
	p.press("#samples")
	p.shows("#status", "each sample once")
	p.showsTitles("동화책 20권", "전기자전거", "City bike", "Oak bookshelf", "Rice cooker")
}

func TestDemoSamplesNextToOtherListings(t *testing.T) {
	t.Parallel()
	demo := startShopWith(t, "-demo")
	demo.addUser("bo")
	demo.list("anna:piano", "Piano", 1000)
	p := demo.visit("bo")
	p.showsTitles("Piano")
	p.do(chromedp.Click(chromedp.CSS("#samples")))
	p.waitFor("the samples", `listings.children.length === 7`)
}

func TestShopHasNoSamples(t *testing.T) {
	t.Parallel()
	shop := startShop(t)
	shop.uploadBorders("w", "West")
	p := shop.signUp("bo", browser.PermissionSettingGranted)
	p.waitFor("an empty list without the button", `listings.className === 'loaded' && !samples.checkVisibility()`)
}
