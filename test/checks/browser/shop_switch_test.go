package browser

import (
	"testing"

	"github.com/chromedp/cdproto/browser"
)

// countPurchasesJS makes the page count its requests to buy in the global variable "purchases".
const countPurchasesJS = `window.purchases = 0, window.realFetch = fetch, fetch = (path, options) => {
	if (path === '/shop/purchases') purchases++;
	return realFetch(path, options);
}`

// The page repeats a request after other 503s, but a switch can stay off for hours.
func TestShopDoesNotBuyAfterPayIsSwitchedOn(t *testing.T) {
	t.Parallel()
	shop := startShop(t)
	shop.uploadBorders("w", "West")
	shop.list("anna:bike", "Bike", 500)
	bo := shop.signUp("bo", browser.PermissionSettingGranted)
	bo.shows("#listings li", "Bike")
	bo.shows("#balance", "₩900")
	bo.runJS(countPurchasesJS)

	const buy = "#listings button:last-of-type"
	shop.setSwitch("pay", "off")
	bo.press(buy) // This would wait forever if the page kept trying.
	bo.shows("#status", "The administrator had switched this part of the shop off.")

	// The new balance shows that the page has reached pay again.
	shop.setSwitch("pay", "on")
	shop.deposit("bo", "50")
	bo.shows("#balance", "₩950")
	shop.logIn("bo").Get("/shop/sales").Want(200).WantText(`"items":[]`)
	if got := eval[int](bo, "purchases"); got != 1 {
		t.Errorf("the page has sent %d requests to buy, want 1", got)
	}

	bo.press(buy)
	bo.shows("#status", "You have bought Bike")
	bo.shows("#balance", "₩450")
}

func TestShopUpdatesWhileAServiceIsOff(t *testing.T) {
	t.Parallel()
	inBothModes(t, func(t *testing.T, shop runningShop) {
		shop.addUser("bo")
		shop.list("anna:bike", "Bike", 500)
		bo := shop.visit("bo")
		notes := map[string]string{"chat": "chatNote", "pay": "balanceNote", "search": "listingsNote"}
		for service, note := range notes {
			shop.setSwitch(service, "off")
			bo.updateAll()
			bo.shows("#"+note, "switched this part")
			shop.setSwitch(service, "on")
			bo.updateAll()
			bo.waitFor("no error about "+service, `!app.innerText.includes('switched')`)
		}

		shop.setSwitch("geo", "off")
		bo.pressInRow("listings", "Bike", "Buy")
		bo.showsTitles()
	})
}
