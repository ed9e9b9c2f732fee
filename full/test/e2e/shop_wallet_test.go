package e2e

import (
	"testing"

	"github.com/chromedp/cdproto/browser"
)

// walletRequestsJS counts the requests to open the wallet since the page was loaded.
const walletRequestsJS = `performance.getEntriesByName(origin + '/shop/wallet').length`

func TestSmallGatewayOpensOnlyAMissingWallet(t *testing.T) {
	t.Parallel()
	shop := startSmallShop(t)
	anna := shop.signUp("anna", browser.PermissionSettingDenied)
	anna.wantJS(walletRequestsJS, "1")
	anna.reload()
	anna.shows("#balance", "₩900")
	anna.wantJS(walletRequestsJS, "0")
}

// A wallet exists without play money after a crash between the demo's two steps, or after a sale
// that a user has made through the API.
func TestSmallGatewayDemoFillsAnExistingWallet(t *testing.T) {
	t.Parallel()
	demo := smallShop{Process: startSmallGateway(t, "-demo"), t: t}
	for _, login := range []string{"anna", "bo"} {
		demo.Client(t).Post("/auth/signup", shopCredentials(login)).Want(202)
	}
	anna, bo := demo.logIn("anna"), demo.logIn("bo")
	anna.Put("/shop/listings/cup", `{"title":"Cup","price":500,"region":"riverside"}`).Want(204)
	bo.Post("/shop/wallet", nil).Want(204)
	bo.Post("/shop/purchases", `{"listing":"anna:cup","price":500}`).Want(204)

	p := demoTab{newTab(t, newBrowser(t), "anna", demo.URL())}
	p.logIn("anna")
	p.shows("#balance", "₩100,500")
}
