package gateway

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/serve/servetest"
)

// A user who has logged in is sent to a service's home page, unless they are an operator or request
// the list of services. A visitor's browser is sent to the login page.
func TestHomePage(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startGateway(t, gatewaySetup{targets: targets{"market": textService(t, "what neighbours sell")},
			specs: stringMap{"market": strings.Replace(chatSpec, "info:\n", "info:\n  x-home: true\n", 1)}})
		g.asUser("junho").Get("/").WantHeader("Location", "/market/")
		g.Get("/", "Cookie", accessCookie+"="+t.auth.mint("junho", time.Hour)).WantHeader("Location", "/market/")
		browser := g.With("Sec-Fetch-Mode", "navigate")
		browser.Get("/").WantHeader("Location", "/login")
		for _, reply := range []*servetest.Reply{
			browser.Get("/?services"),
			g.Get("/"), g.operator().Get("/"), g.Get("/", "Cookie", g.logIn()), g.asUser("junho").Get("/?services"),
		} {
			reply.Want(200).WantText(`id="log-in-link"`)
		}
	})
}

// The login page receives the URL from the "next" parameter, to which it redirects after the login.
// The gateway drops that URL unless the session will be valid there.
func TestLoginPage(t *testing.T) {
	simulate(t, func(t *testWorld) {
		const routes = `{"routes":{"shop":{"upstream":%q,"host":"shop.localhost"}}}`
		g := startGateway(t, gatewaySetup{routes: fmt.Sprintf(routes, headerEchoService(t))})
		for next, want := range map[string]string{
			"/shop/":                    "/shop/",
			"http://127.0.0.1:9000/a;b": "http://127.0.0.1:9000/a;b",
			foreignOrigin:               "",
			"javascript:alert(1)":       "",
		} {
			g.Get("/login?next=" + url.QueryEscape(next)).WantText(`data-next="` + want + `"`)
		}
		g.Get("/gateway/login?next=/a", "Host", "shop.localhost").WantText(`data-next="/a"`)
	})
}

// The login page shows the summary of the service that provides the home page, but only if the user
// will land on that page after the login.
func TestLoginPageSummary(t *testing.T) {
	simulate(t, func(t *testWorld) {
		const info = "info:\n  x-home: true\n  summary: A market\n  x-summary-ko: 장터\n"
		g := startGateway(t, gatewaySetup{
			targets: targets{"market": headerEchoService(t), "wiki": headerEchoService(t)},
			specs:   stringMap{"market": strings.Replace(chatSpec, "info:\n", info, 1)},
		})
		for _, path := range []string{"/login", "/login?next=/", "/login?next=/market/"} {
			g.Get(path).WantText(`data-summary="A market" data-summary-ko="장터"`)
		}
		g.Get("/login?next=/wiki/").WantText(`data-summary="" data-summary-ko=""`)
	})
}

// With another identity provider, the gateway has no login page to offer.
func TestLoginPageWithOtherProvider(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startGateway(t, gatewaySetup{env: stringMap{"AUDIENCE": "shop"}})
		for _, path := range []string{"/", "/login?next=/shop/"} {
			g.Get(path).Want(200).WantText("<body data-other-provider>")
		}
	})
}
