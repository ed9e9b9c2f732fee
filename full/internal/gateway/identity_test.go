package gateway

import (
	"fmt"
	"testing"
	"time"
)

// A route that checks no tokens forwards every kind of credential, except for the session cookies.
func TestAuthNoneForwardsAppCredentials(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startGateway(t, gatewaySetup{routes: fmt.Sprintf(`{"routes":{
	"git": {"upstream":%q,"auth":"none"}, "open": {"upstream":%[1]q,"auth":"optional"}}}`, headerEchoService(t))})
		cookie := g.logIn()
		for _, authorization := range []string{"Basic Ym9iOnNlY3JldA==", "token ghp_16C7e42F292c6912E7",
			"ApiKey a", "Bearer of-somebody-else"} {
			g.Get("/git/", "Authorization", authorization, "X-Api-Key", "k", "Cookie", cookie+"; a=b").
				WantBody("Authorization: " + authorization + "\r\nCookie: a=b\r\nX-Api-Key: k\r\n" +
					forwardedHeaders)
		}
		g.Get("/open/", "Authorization", "Basic Ym9iOnNlY3JldA==").Want(400)
	})
}

func TestRouteRequiresOneOfItsGroups(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startGateway(t, gatewaySetup{
			routes: fmt.Sprintf(`{"routes":{"books": {"upstream":%q,"groups":["staff","books"]}}}`,
				textService(t, "")),
		})
		g.Get("/books/", "User-Agent", "git/2.39.5").WantProblem(401, "unauthenticated").
			WantHeader("WWW-Authenticate", `Bearer realm="dongne", Basic realm="dongne"`)
		g.Get("/books/", "User-Agent", "Mozilla/5.0").WantHeader("WWW-Authenticate", `Bearer realm="dongne"`)
		g.asUser("minji").Get("/books/").WantProblem(403, "group-missing")
		g.asUser("minji").Get("/books/", "Accept", "text/html").Want(403).
			WantText(`<form method="post" action="/gateway/logout"><button>Log out</button>`)
		g.asUser("minji", "staffing", "admin").Get("/books/").WantProblem(403, "group-missing")
		g.asUser("minji", "a", "books").Get("/books/").Want(200)
	})
}

// An upstream receives the identity headers that its route lists, and none from the client.
func TestIdentityHeaders(t *testing.T) {
	simulate(t, func(t *testWorld) {
		upstreamField := `"upstream":"` + headerEchoService(t).String() + `"`
		g := startGateway(t, gatewaySetup{targets: targets{"chat": headerEchoService(t)}, routes: `{"routes":{
		"all": {` + upstreamField + `,"identity":["user","name","email","groups"],"pass_token":false},
		"some": {` + upstreamField + `,"identity":["groups"],"pass_token":false},
		"nothing": {` + upstreamField + `,"identity":[],"pass_token":false}}}`})
		t.auth.update(func() {
			t.auth.profile = `{"sub":"u_1","preferred_username":"민지","trusted_email":"minji+a@example.com"}`
		})
		forged := []string{
			"X-Auth-Request-User: root", "x_auth_request_user: root", "X.Auth.Request.User: root",
			"X-Auth-Request-Preferred-Username: root",
			"X-Auth-Request-Email: root@example.com", "X-AUTH-REQUEST-GROUPS: admin",
			"X-Forwarded-User: root", "Connection: X-Auth-Request-User",
		}
		bearer := "Authorization: " + t.auth.bearer("u_1", "admin", "a,b")
		for path, want := range map[string]string{
			"/all/": "X-Auth-Request-Email: minji+a@example.com\r\nX-Auth-Request-Groups: admin,a%2Cb\r\n" +
				"X-Auth-Request-Preferred-Username: %EB%AF%BC%EC%A7%80\r\nX-Auth-Request-User: u_1\r\n",
			"/some/":    "X-Auth-Request-Groups: admin,a%2Cb\r\n",
			"/nothing/": "",
			"/chat/":    bearer + "\r\nX-Auth-Request-User: u_1\r\n",
		} {
			for range 2 {
				g.sendRaw(requestHead("GET "+path, append(forged, bearer)...)).readReply().
					WantBody(want + forwardedHeaders)
			}
			g.sendRaw(requestHead("GET "+path, forged...)).readReply().WantBody(forwardedHeaders)
		}
		t.wantCount("/userinfo", 1)
		const name, email = "X-Auth-Request-Preferred-Username: ", "X-Auth-Request-Email: "
		// Each key is auth's response to /userinfo, and each value is the name and e-mail headers
		// that the app receives. A username that looks like an e-mail address is passed on only if
		// it matches the trusted address.
		for profile, want := range map[string]string{
			`{"preferred_username":"junho","name":"root","email":"a@b.c","email_verified":false}`: name + "junho\r\n",
			`{"preferred_username":"junho","email":"a@b.c"}`:                                      name + "junho\r\n",
			`{"email":"a@b.c","trusted_email":"a@b.c"}`:                                           email + "a@b.c\r\n",
			`{"preferred_username":"a@b.c","email":"a@b.c","email_verified":false}`:               "",
			`{"preferred_username":"a@b.c","trusted_email":"eve@b.c"}`:                            email + "eve@b.c\r\n",
			`{"preferred_username":"a@b.c","trusted_email":"A@b.c"}`:                              email + "A@b.c\r\n" + name + "a@b.c\r\n",
		} {
			t.auth.update(func() { t.auth.profile = profile })
			g.asUser("u_2").Get("/all/").WantBody(want + "X-Auth-Request-User: u_2\r\n" + forwardedHeaders)
		}
		t.auth.update(func() { t.auth.profile = "" })
		g.asUser("u_3").Get("/all/").WantProblem(503, codeAuthUnavailable)
		t.auth.update(func() { t.auth.profile = `{}` })
		g.asUser("u_3").Get("/all/").Want(200)
	})
}

// A limited API key is passed on to a service, which checks the key's scopes. If the gateway
// authorizes the request instead, one of the key's scopes must apply to the route.
func TestLimitedKeyNeedsMatchingScope(t *testing.T) {
	simulate(t, func(t *testWorld) {
		app, seen := recordingService(t)
		g := startGateway(t, gatewaySetup{targets: targets{"chat": app, "notes": app},
			routes: fmt.Sprintf(`{"defaults":{"pass_token":true}, "routes":{
	"notes": {"auth":"required"},
	"shop": {"upstream":%[1]q},
	"private": {"upstream":%[1]q,"auth":"required"},
	"open": {"upstream":%[1]q,"auth":"none"},
	"staff": {"upstream":%[1]q,"groups":["staff"]},
	"wiki": {"upstream":%[1]q,"groups":["staff"],"identity":["user","name"],"pass_token":false}}}`, app)})
		staff := t.auth.limitedKey("staff")
		for _, path := range []string{"/staff/", "/open/"} {
			g.Bearer(staff).Get(path)
			g.wantUpstreamToken(seen)
		}
		g.Get("/staff/", "Cookie", accessCookie+"="+staff).Want(401)
		for _, c := range []struct{ path, scope string }{
			{"/chat/", "logs:read"}, {"/notes/", "notes:read"}, {"/notes/", "admin"}, {"/wiki/", "staff"},
		} {
			g.Bearer(t.auth.limitedKey(c.scope)).Get(c.path).Want(200)
		}
		for _, c := range []struct{ path, scope string }{
			{"/notes/", "logs:read"},
			{"/shop/", "staff"},
			{"/shop/", "admin"},
			{"/private/", "staff"},
			{"/wiki/", "logs:read"},
		} {
			g.Bearer(t.auth.limitedKey(c.scope)).Get(c.path).WantProblem(403, "scope-missing")
		}
	})
}

// An app's own credentials reach the app unchanged, while the session identifies the caller. Those
// credentials neither replace the session nor bypass the origin check.
func TestAppCredentialsAreForwardedWithSession(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startGateway(t, gatewaySetup{targets: targets{"chat": headerEchoService(t)},
			routes: fmt.Sprintf(`{"routes":{
	"shop": {"upstream":%q,"auth":"required"}, "quiet": {"upstream":%[1]q,"pass_token":false}}}`,
				headerEchoService(t))})
		browser := g.With("Cookie", g.logIn())
		for _, appCredentials := range []string{"Bearer of-the-app", "Basic YTpi"} {
			for _, path := range []string{"/shop/", "/quiet/"} {
				browser.Get(path, "Authorization", appCredentials).
					WantBody("Authorization: " + appCredentials + "\r\n" +
						"X-Auth-Request-User: minji\r\n" + forwardedHeaders)
			}
			browser.Post("/shop/", nil, "Authorization", appCredentials, "Origin", foreignOrigin).
				WantProblem(403, "cross-origin")
			g.Get("/shop/", "Authorization", appCredentials).Want(401)
		}
		g.Get("/shop/", "Authorization", "Basic YTpi", "Sec-Fetch-Mode", "navigate").Want(303)
		browser.Bearer(t.auth.mint("junho", -time.Hour)).Get("/shop/").WantProblem(401, "token-invalid")
		browser.Bearer("of-the-app").Get("/chat/").WantProblem(401, "token-invalid")
		browser.Get("/quiet/", appAuthorizationHeader, "forged").
			WantBody("X-Auth-Request-User: minji\r\n" + forwardedHeaders)
	})
}
