package gateway

import (
	"fmt"
	"testing"

	"dongne/internal/serve/servetest"
)

// Who opens a page that needs a log-in gets there by way of the log-in page; a program is told what it lacks.
func TestAskToLogIn(t *testing.T) {
	simulate(t, func(t *world) {
		g := open(t, setup{
			routes: fmt.Sprintf(`{"routes":{"shop":{"upstream":%q,"auth":"required"},"open":{"upstream":%[1]q}}}`, echo(t)),
		})
		const page = "/shop/a%20b?c=d&e"
		browser := g.With("Sec-Fetch-Mode", "navigate")
		for _, reply := range []*servetest.Reply{
			browser.Get(page),
			browser.Post(page, nil),                      // a form whose session is over
			g.Get(page, "Accept", "text/html,*/*;q=0.8"), // an old browser
		} {
			reply.Want(303).WantHeader("Cache-Control", "no-store").
				WantHeader("Location", "/gateway/login?next=%2Fshop%2Fa%2520b%3Fc%3Dd%26e")
		}
		g.Get(page, "Sec-Fetch-Mode", "cors").Want(401)
		g.Get(page, "Accept", "*/*").Want(401)
		g.Bearer("x").Get(page, "Accept", "text/html").Want(401)
		browser.Get("/open/").Want(200)
		g.form().Post("/login", "login=minji&password=wrong&page=login&next=%2Fshop%2F").
			WantHeader("Location", "/login?next=%2Fshop%2F&refused=credentials-wrong")
	})
}

// With COOKIE_DOMAIN a log-in counts on all hosts of the domain, and elsewhere on the host alone.
func TestCookieDomain(t *testing.T) {
	simulate(t, func(t *world) {
		g := open(t, setup{targets: targets{"chat": echo(t)}, env: texts{"COOKIE_DOMAIN": "example.com",
			"TRUSTED_PROXIES": "127.0.0.1"}})
		for _, c := range []struct{ host, domain, prefix, next string }{
			{"login.example.com:8443", "example.com", "__Secure-", "https://app.example.com/"},
			{"localhost", "", "__Host-", "/"},
		} {
			browser := g.form().With("Host", c.host, "X-Forwarded-Proto", "https")
			reply := browser.Post("/login", rightPassword+"&next=https://app.example.com/").
				WantHeader("Location", c.next)
			wantSessionCookies(reply, c.prefix, c.domain)
			wantMinji(browser.Get("/chat/", "Cookie", cookiesOf(reply)))
		}
	})
}
