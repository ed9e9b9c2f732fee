//go:build system

package test

import "testing"

// These tests finish stored sales, so a change to the rules of a sale, such as a fee, outdates them.

// Junho had 50,000 KRW, and the journal has a sale in each state. They bought minji's bike for
// 30,000, and could not afford the sofa. They also paid 5,000 for the lamp, but search failed, so
// that sale is still open. The user spammer is banned.
func TestShopStored(t *testing.T) {
	p := startShop(t, "DATA_DIR="+unpackStored(t, "gateway", release070))
	c := p.Client(t)
	adminToken := gatewayToken(c, "admin")
	admin := c.Bearer(adminToken)
	junho, minji := c.Bearer(gatewayToken(c, "junho")), c.Bearer(gatewayToken(c, "minji"))

	junho.Get("/search/documents/minji:lamp").Want(404)
	for _, order := range []string{
		`{"listing":"minji:bike","price":30000}`, `{"listing":"minji:lamp","price":5000}`,
	} {
		junho.Post("/shop/purchases", order).Want(204)
		admin.Post("/shop/purchases", order).Want(409).WantText("listing-sold")
	}
	junho.Get("/pay/accounts/acct_junho:KRW").WantText(`"15000"`)
	minji.Get("/pay/accounts/acct_minji:KRW").WantText(`"35000"`)
	minji.Put("/shop/listings/bike", shopBike).Want(409)
	admin.Get("/logs/search?q=user:minji").WantText("/shop/listings/lamp")

	junho.Get("/search/documents/minji:sofa").WantText("소파")
	minji.Put("/shop/listings/sofa", `{"title":"소파","region":"mapo","price":9000}`).Want(204)
	junho.Post("/shop/purchases", `{"listing":"minji:sofa","price":9000}`).Want(204)

	spammer := authCredentials("spammer", authPassword)
	c.Post("/auth/login", spammer).Want(401)
	admin.Delete("/auth/users/spammer/disabled").Want(204)

	c = restart(t, p)
	c.Post("/auth/login", spammer).Want(200)
	c.Bearer(adminToken).Get("/pay/accounts/acct_minji:KRW").WantText(`"44000"`)
	c.Bearer(gatewayToken(c, "minji")).Get("/shop/sales").
		WantText(`[{"listing":"minji:sofa","title":"소파","price":9000,`).
		WantText(`{"listing":"minji:lamp","price":5000,"seller":"minji","buyer":"junho"},` +
			`{"listing":"minji:bike","price":30000,"seller":"minji","buyer":"junho"}]`)
}

// The sales are the same as in TestShopStored. The journal's last line was removed, as if the shop
// had crashed before writing it, so the lamp is paid for, and only its open sale has its title.
func TestShopStoredTitles(t *testing.T) {
	const sales = `{"items":[` +
		`{"listing":"minji:lamp","title":"Desk lamp","price":5000,` +
		`"seller":"minji","buyer":"junho","time":"2027-01-02T00:57:22.594039569Z"},` +
		`{"listing":"minji:bike","title":"자전거 26\"","price":30000,` +
		`"seller":"minji","buyer":"junho","time":"2027-01-02T00:57:22.574644045Z"}]}`
	p := startShop(t, "DATA_DIR="+unpackStored(t, "gateway", release080))
	c := p.Client(t)
	junho := c.Bearer(gatewayToken(c, "junho"))
	junho.Get("/shop/sales").WantText(sales)
	junho.Get("/search/documents/minji:sofa").WantText("소파")
	junho.Post("/shop/purchases", `{"listing":"minji:lamp","price":5000}`).Want(204)
	junho.Get("/pay/accounts/acct_junho:KRW").WantText(`"15000"`)

	c = restart(t, p)
	c.Bearer(gatewayToken(c, "minji")).Get("/shop/sales").WantText(sales)
}
