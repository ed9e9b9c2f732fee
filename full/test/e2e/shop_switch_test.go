package e2e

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
func TestSmallGatewayDoesNotBuyAfterPayIsSwitchedOn(t *testing.T) {
	t.Parallel()
	shop := startSmallShop(t)
	shop.uploadBorders("w", "West")
	shop.list("anna:bike", "Bike", 500)
	bo := shop.signUp("bo", browser.PermissionSettingGranted)
	bo.shows("#listings li", "Bike")
	bo.shows("#balance", "₩900")
	bo.runJS(countPurchasesJS)

	const buy = "#listings button:last-of-type"
	shop.admin.Put("/admin/routes/pay/switch", `{"mode":"off"}`).Want(200)
	bo.press(buy) // This would wait forever if the page kept trying.
	bo.shows("#status", "the administrator has switched the service pay off; try again later")

	// The new balance shows that the page has reached pay again.
	shop.admin.Put("/admin/routes/pay/switch", `{"mode":"on"}`).Want(200)
	deposit := `{"from":"shop-cash","to":"acct_bo:KRW","amount":{"amount":"50","currency":"KRW"}}`
	shop.admin.Post("/pay/transfers", deposit, "Idempotency-Key", "more").Want(201)
	bo.shows("#balance", "₩950")
	shop.logIn("bo").Get("/shop/sales").Want(200).WantText(`"items":[]`)
	if got := eval[int](bo.tab, "purchases"); got != 1 {
		t.Errorf("the page has sent %d requests to buy, want 1", got)
	}

	bo.press(buy)
	bo.shows("#status", "You have bought Bike")
	bo.shows("#balance", "₩450")
}
