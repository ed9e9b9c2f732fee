package gateway

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/serve/servetest"
)

// A browser without a session is redirected to the login page, and an API client gets a 401.
func TestBrowserIsRedirectedToLogin(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startGateway(t, gatewaySetup{
			routes: fmt.Sprintf(
				`{"routes":{"shop":{"upstream":%q,"auth":"required"},"open":{"upstream":%[1]q}}}`,
				headerEchoService(t)),
		})
		const page = "/shop/a%20b?c=d&e"
		browser := g.With("Sec-Fetch-Mode", "navigate")
		for _, reply := range []*servetest.Reply{
			browser.Get(page),
			browser.Post(page, nil), // a form whose session has expired
			g.Get(page, "Accept", "text/html,application/xhtml+xml,*/*;q=0.8"), // a browser without HTTPS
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

// With COOKIE_DOMAIN, a session is valid on all hosts of the domain. Each other host has its own
// session.
func TestCookieDomain(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startGateway(t, gatewaySetup{
			targets: targets{"chat": headerEchoService(t)},
			env:     stringMap{"COOKIE_DOMAIN": "example.com", "TRUSTED_PROXIES": "127.0.0.1"},
		})
		// In each case, domain and prefix are the cookies' Domain attribute and name prefix, and
		// next is the redirect after the login.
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

// An app's host has auth's login endpoints, but none of auth's other endpoints. Requests to the
// login endpoints reach auth without credentials.
func TestLoginAPI(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startGateway(t, gatewaySetup{routes: fmt.Sprintf(
			`{"routes":{"shop":{"upstream":%q,"host":"shop.example.com","auth":"required"}}}`,
			headerEchoService(t))})
		shop := g.With("Host", "shop.example.com")
		browser := shop.With("Cookie", g.logIn(), "Authorization", t.auth.bearer("minji"))
		browser.Get("/gateway/auth/login/ways").WantBody("auth /login/ways ")
		browser.Get("/auth/login/ways").WantBody("auth /login/ways ")
		browser.Post("/gateway/auth/login/providers/kakao", "{}").WantBody("auth /login/providers/kakao ")
		for _, endpoint := range []string{"api-keys", "login/providers/a/b", "oauth2/token", ""} {
			browser.Post("/gateway/auth/"+endpoint, "{}").WantProblem(404, "not-found")
		}
		browser.Get("/gateway/auth/login").WantProblem(404, "not-found")
		browser.Post("/gateway/auth/login", "{}", "Origin", foreignOrigin).WantProblem(403, "cross-origin")

		g.changeRoute("PUT", "auth/switch", `{"mode":"off"}`)
		shop.Post("/gateway/auth/login", `{"login":"minji"}`).Want(401).WantText("credentials-wrong")
		t.auth.update(func() {
			t.auth.refreshes["dr_1"] = "dr_2"
			t.auth.apiKeys = stringMap{"dk_1": t.auth.sign("minji", time.Hour)}
		})
		reply := shop.Post("/gateway/auth/session", `{"refresh_token":"dr_1"}`).Want(204)
		wantSessionCookies(reply, "", "")
		wantMinji(shop.Get("/", "Cookie", cookiesOf(reply)))
		for _, token := range []string{"dr_unknown", "dk_1", ""} {
			shop.Post("/gateway/auth/session", map[string]string{"refresh_token": token}).
				WantProblem(400, "refresh-token-invalid")
		}
	})
}

// The limits and the kill switch of auth's route also apply under /gateway/auth/, except to the
// requests with which an operator logs in.
func TestLoginAPIObeysRoute(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startGateway(t, gatewaySetup{routes: `{"routes":{"auth":{
			"rates":[{"by":"route","requests":1,"window":"1m","burst":1}]}}}`})
		g.Post("/gateway/auth/login/code", "{}").Want(200)
		g.Post("/gateway/auth/login/code", "{}").WantProblem(429, "rate-limited")
		g.Post("/gateway/auth/login", `{"login":"ana","password":"right"}`).Want(200)

		advanceTime(time.Minute)
		g.changeRoute("PUT", "auth/switch", `{"mode":"off"}`)
		g.Post("/gateway/auth/signup", "{}").WantProblem(503, "switched-off")
		g.Get("/gateway/auth/login/ways").Want(200)
		t.wantCount("/login/code", 1)
		t.wantCount("/signup", 0)
	})
}

// If auth's route requires a login, a visitor must not be able to bypass that rule by signing up
// through the login page's endpoints.
func TestLoginAPIWithPrivateAuth(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startGateway(t, gatewaySetup{routes: `{"defaults":{"auth":"required"}}`})
		g.Post("/auth/signup", "{}").Want(401)
		g.Post("/gateway/auth/signup", "{}").WantProblem(403, "unauthenticated")
		g.Post("/gateway/auth/login", `{"login":"minji","password":"right"}`).Want(200)
		t.wantCount("/signup", 0)
	})
}

// A browser sends an app's saved password to the gateway's endpoints on that host too. The gateway
// must still use the session cookies, both for the login page and for a logout.
func TestLoginWithSavedPassword(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startGateway(t, gatewaySetup{})
		browser := g.With("Cookie", g.logIn(), "Authorization", "Basic YTpi")
		browser.Get("/gateway/whoami").Want(200).WantText("minji")
		wantCleared(browser.Post("/gateway/logout", nil))
		t.auth.update(func() {
			if got := t.auth.lastHeader.Get("Authorization"); !strings.HasPrefix(got, "Bearer ") {
				t.Errorf("the logout reached auth with %q, want the session's token", got)
			}
		})
	})
}

// A host that shares the issuer's session uses the login page on the issuer's host. The session
// cookies are Secure even if the proxy in front of the gateway is not trusted, and the log suggests
// setting TRUSTED_PROXIES.
func TestLoginBehindUntrustedProxy(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startGateway(t, gatewaySetup{env: stringMap{"COOKIE_DOMAIN": "auth.example"},
			routes: fmt.Sprintf(`{"routes":{"shop":{"upstream":%q,"host":"shop.auth.example"}}}`,
				headerEchoService(t))})
		shop := g.With("Host", "shop.auth.example", "X-Forwarded-Proto", "https")
		shop.Get("/gateway/login").Want(200) // auth has its own host, and may lack COOKIE_DOMAIN
		g.router.Sessions.Issuer = func() string { return fakeIssuer + "/auth" }
		shop.Get("/gateway/login?next=%2Fcart").Want(303).
			WantHeader("Location", fakeIssuer+"/gateway/login?next=https%3A%2F%2Fshop.auth.example%2Fcart")
		reply := g.form().Post("/login", rightPassword, "Host", "auth.example", "X-Forwarded-Proto", "https")
		if cookies := setCookies(reply); len(cookies) != 2 || !cookies[0].Secure || !cookies[1].Secure {
			t.Errorf("response header = %v, want two Secure cookies", reply.Header)
		}
		wantMinji(shop.Get("/", "Cookie", cookiesOf(reply)))
		g.stop()
		if n := strings.Count(g.log.String(), "add it to TRUSTED_PROXIES"); n != 1 {
			t.Errorf("the log has %d warnings, want 1:\n%s", n, &g.log)
		}
	})
}
