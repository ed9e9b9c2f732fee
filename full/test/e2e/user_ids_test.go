package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testwait"
)

// signUpByAPI creates a user, and returns a client with their token.
func (sys *fullSystem) signUpByAPI(t *testing.T, login string) servetest.Client {
	credentials := map[string]string{"login": login, "password": testPassword}
	sys.Client(t).Post("/auth/signup", credentials).Want(202)
	tokens := servetest.Decode[map[string]any](sys.Client(t).Post("/auth/login", credentials).Want(200))
	return sys.Client(t).Bearer(fmt.Sprint(tokens["access_token"]))
}

// signUpWithGeneratedID creates a user whose ID is not their login.
func (sys *fullSystem) signUpWithGeneratedID(t *testing.T, login string) servetest.Client {
	user := sys.signUpByAPI(t, login+"@example.com")
	user.Patch("/auth/account", map[string]string{"login": login})
	sys.passwords[login] = testPassword
	return user
}

// sellLamp creates a listing for 5,000 won, and returns its ID.
func sellLamp(t *testing.T, seller servetest.Client) string {
	testwait.Eventually(t, "geo has built its dataset", func() bool {
		return strings.Contains(seller.Get("/geo/regions?limit=1").Body, `"lon"`)
	})
	type regions struct{ Items []struct{ Lon, Lat float64 } }
	place := servetest.Decode[regions](seller.Get("/geo/regions?limit=1")).Items[0]
	created := seller.Post("/market/listings", map[string]any{
		"title": "Lamp", "price": 5000, "category": "other", "lon": place.Lon, "lat": place.Lat,
	})
	return servetest.Decode[struct{ ID string }](created.WantText("Lamp")).ID
}

// TestPagesWithGeneratedIDs checks that the pages accept and show usernames that are not IDs.
func TestPagesWithGeneratedIDs(t *testing.T) {
	t.Parallel()
	browser := newBrowser(t)
	front := newRelay(t)
	sys := startSystemWith(t, func(base string) {
		const template = "internal/project/testdata/example"
		front.forwardTo(start(t, template, "AUTH_URL="+base+"/auth", "TRUSTED_PROXIES=127.0.0.1").Addr)
	}, "PHOTOS_URL="+front.url()) // the template of "new" takes the place of photos
	anna, bora := sys.signUpWithGeneratedID(t, "anna"), sys.signUpWithGeneratedID(t, "bora")
	anna.Post("/pay/accounts", `{"user":"anna","currency":"KRW"}`, "Idempotency-Key", "1").Want(201)
	anna.Post("/photos/items", `{"text":"Hello"}`).Want(201)
	listing := sellLamp(t, anna)

	p := sys.visit(t, browser, "bora", "/pay/")
	p.do(chromedp.Navigate(sys.base + "/desk/?kind=fraud"))
	p.do(chromedp.Click(chromedp.CSS("input[value=elsewhere]")),
		chromedp.SendKeys(chromedp.CSS("input[name=person]"), "anna"))
	p.pressText("Send")
	p.waitFor("the report", "document.querySelector('.state.open')")
	bora.Get("/desk/cases?mine").WantText(`"person":"u_`)

	bora.Post("/pay/play-money", `{"amount":{"amount":9000,"currency":"KRW"}}`, "Idempotency-Key", "1")
	bora.Post("/market/listings/"+listing+"/purchase", `{"price":5000}`).Want(200)
	paths := []string{"/market/#l/" + listing, "/chat/", "/pay/", "/desk/#mine", "/photos/"}
	for _, width := range []int64{1280, 390} {
		for _, path := range paths {
			p.do(chromedp.EmulateViewport(width, 800), chromedp.Navigate(sys.base+path))
			p.waitFor("the username at "+path,
				"document.body.innerText.includes('anna') && $('site-logout')")
			p.screenshot(fmt.Sprint(strings.Split(path, "/")[1], width))
			p.press("site-more")
			p.waitForTextIn("#site-user", "bora")
		}
	}
}
