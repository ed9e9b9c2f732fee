package browser

import (
	"testing"

	"github.com/chromedp/cdproto/browser"

	"dongne/test/checks/internal/product"
)

// walletRequestsJS counts the requests to open the wallet since the page was loaded.
const walletRequestsJS = `performance.getEntriesByName(origin + '/shop/wallet').length`

func TestShopOpensOnlyAMissingWallet(t *testing.T) {
	t.Parallel()
	shop := startShop(t)
	anna := shop.signUp("anna", browser.PermissionSettingDenied)
	anna.wantJS(walletRequestsJS, "1")
	anna.reload()
	anna.shows("#balance", "₩900")
	anna.wantJS(walletRequestsJS, "0")
}

// A wallet exists without play money after a crash between the demo's two steps, or after a sale
// that a user has made through the API.
func TestDemoFillsAnExistingWallet(t *testing.T) {
	t.Parallel()
	demo := runningShop{Server: product.StartGateway(t, "-demo"), t: t}
	for _, login := range []string{"anna", "bo"} {
		demo.Client(t).Post("/auth/signup", product.Credentials(login)).Want(202)
	}
	anna, bo := demo.logIn("anna"), demo.logIn("bo")
	anna.Put("/shop/listings/cup", `{"title":"Cup","price":500,"region":"riverside"}`).Want(204)
	bo.Post("/shop/wallet", nil).Want(204)
	bo.Post("/shop/purchases", `{"listing":"anna:cup","price":500}`).Want(204)

	p := newTab(t, newBrowser(t), "anna", demo.URL())
	p.logIn("anna")
	p.shows("#balance", "₩100,500")
}
