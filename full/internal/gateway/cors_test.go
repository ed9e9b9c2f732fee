package gateway

import (
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"

	"dongne/full/internal/serve/servetest"
)

const (
	partnerOrigin = "https://partner.example"
	foreignOrigin = "https://evil.example"
	localOrigin   = "http://localhost:5173"
)

// corsSummary joins the values of a reply's Access-Control-Allow-Origin, -Credentials, -Methods and
// -Headers with spaces, in that order. It skips missing headers.
func corsSummary(reply *servetest.Reply) string {
	var parts []string
	for _, name := range []string{"Origin", "Credentials", "Methods", "Headers"} {
		if values := reply.Header["Access-Control-Allow-"+name]; len(values) > 0 {
			parts = append(parts, strings.Join(values, "+"))
		}
	}
	return strings.Join(parts, " ")
}

// startWithCORSRoutes runs a gateway with the chat service and three apps, whose routes allow
// different origins. The routes "chat" and "named" list partnerOrigin, "all" lists "*", and "own"
// lists none. The apps' own CORS headers allow every origin. The argument demo is DEMO.
func startWithCORSRoutes(t *testWorld, demo string) *testGateway {
	permissive := startService(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Access-Control-Allow-Origin", r.Header.Get("Origin"))
		w.Header().Set("Access-Control-Allow-Credentials", "true")
		w.Header().Set("X-Total", "3")
		io.WriteString(w, r.Header.Get("Origin"))
	}).String()
	return startGateway(t, gatewaySetup{env: stringMap{"DEMO": demo},
		targets: targets{"chat": headerEchoService(t)}, routes: `{"routes":{
		"chat": {"origins":["` + partnerOrigin + `"]},
		"named": {"upstream":"` + permissive + `","origins":["` + partnerOrigin + `"],"auth":"required"},
		"all": {"upstream":"` + permissive + `","origins":["*"]},
		"own": {"upstream":"` + permissive + `"}}}`})
}

// fromOrigin returns a client that acts like a page on another site.
func (g *testGateway) fromOrigin(origin string) servetest.Client {
	return g.With("Origin", origin, "Sec-Fetch-Site", "cross-site")
}

// The gateway responds to an allowed origin's preflight request itself, without requiring a login.
func TestPreflight(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startWithCORSRoutes(t, "true")
		for _, c := range []struct {
			path, origin, want string // want is the reply's corsSummary
			status             int
		}{
			{"/named/x", partnerOrigin, partnerOrigin + " true PUT authorization, x-a", 204},
			{"/named/x", foreignOrigin, "", 401},
			{"/named/x", "null", "", 401},
			{"/all/x", foreignOrigin, foreignOrigin + " PUT authorization, x-a", 204},
			{"/all/x", "null", "null PUT authorization, x-a", 204},
			{"/named/x", localOrigin, localOrigin + " PUT authorization, x-a", 204},
			{"/chat/x", localOrigin, localOrigin + " PUT authorization, x-a", 204},
			{"/chat/x", "http://127.0.0.1:1", "http://127.0.0.1:1 PUT authorization, x-a", 204},
			{"/named/x", "http://localhost.evil.example", "", 401},
			{"/own/x", localOrigin, localOrigin + " true", 200}, // the app's own response
		} {
			reply := g.fromOrigin(c.origin).Do("OPTIONS", c.path, nil,
				"Access-Control-Request-Method", "PUT",
				"Access-Control-Request-Headers", "authorization, x-a").Want(c.status)
			if got := corsSummary(reply); got != c.want {
				t.Errorf("%s for %s: %q, want %q", c.path, c.origin, got, c.want)
			}
			if !strings.Contains(strings.Join(reply.Header["Vary"], " "), "Origin") {
				t.Errorf("%s for %s: Vary = %q, want it to include Origin", c.path, c.origin, reply.Header["Vary"])
			}
		}
	})
}

// A cross-origin request with cookies is accepted only from a listed origin. A request with a
// bearer token or without credentials is accepted from any origin.
func TestCookiesRequireListedOrigin(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startWithCORSRoutes(t, "true")
		cookie, bearer := []string{"Cookie", g.logIn()}, []string{"Authorization", t.auth.bearer("minji")}
		for _, c := range []struct {
			method, path, origin string
			credentials          []string
			status               int
			want                 string // the reply's corsSummary
		}{
			{"POST", "/named/", partnerOrigin, cookie, 200, partnerOrigin + " true"},
			{"GET", "/named/", partnerOrigin, cookie, 200, partnerOrigin + " true"},
			// The 401 has CORS headers too, so that the page can read the error.
			{"POST", "/named/", partnerOrigin, nil, 401, partnerOrigin + " true"},
			{"POST", "/named/", foreignOrigin, cookie, 403, ""},
			{"POST", "/all/", foreignOrigin, cookie, 403, ""},
			{"POST", "/all/", foreignOrigin, bearer, 200, foreignOrigin},
			{"POST", "/all/", foreignOrigin, nil, 200, foreignOrigin},
			{"POST", "/all/", localOrigin, bearer, 200, localOrigin},
			{"POST", "/named/", localOrigin, bearer, 200, localOrigin},
			{"POST", "/named/", localOrigin, cookie, 403, ""},
			{"POST", "/chat/", partnerOrigin, cookie, 200, partnerOrigin + " true"},
			{"POST", "/chat/", localOrigin, cookie, 403, ""},
			{"POST", "/chat/", foreignOrigin, bearer, 200, ""},
			{"POST", "/chat/", foreignOrigin, nil, 200, ""}, // a real service would reject this itself
		} {
			reply := g.fromOrigin(c.origin).Do(c.method, c.path, "x", c.credentials...).Want(c.status)
			if got := corsSummary(reply); got != c.want {
				t.Errorf("%v from %s with %.20q: CORS headers = %q, want %q",
					reply, c.origin, c.credentials, got, c.want)
			}
			exposed := reply.Header.Get("Access-Control-Expose-Headers")
			if c.status == 200 && c.path != "/chat/" && !strings.Contains(exposed, "X-Total") {
				t.Errorf("%s %s from %s: exposed headers = %q, want X-Total among them",
					c.method, c.path, c.origin, exposed)
			}
		}
		upgrade := requestHead("GET /all/", websocketHeaders, "Origin: "+foreignOrigin, "Cookie: "+cookie[1])
		g.sendRaw(upgrade).readReply().WantProblem(403, "cross-origin")
	})
}

// A cross-origin request that the gateway has allowed looks same-origin to a service. Other
// requests keep their origin, so that the service can check it.
func TestAllowedRequestLooksSameOriginToService(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startWithCORSRoutes(t, "true")
		sameOrigin := "Origin: " + g.router.Proxy("chat").Backend.address.String() +
			"\r\nSec-Fetch-Site: same-origin"
		g.fromOrigin(partnerOrigin).Post("/chat/", nil).WantText(sameOrigin)
		g.fromOrigin(localOrigin).Post("/chat/", nil).WantText(sameOrigin)
		g.fromOrigin(foreignOrigin).Post("/chat/", nil, "Authorization", t.auth.bearer("minji")).
			WantText(sameOrigin)
		g.fromOrigin(foreignOrigin).Post("/chat/", nil).
			WantText("Origin: " + foreignOrigin + "\r\nSec-Fetch-Site: cross-site")
	})
}

// If another site, such as a payment provider, posts a form, the browser sends no session cookies.
// The form can still reach the app through a route that requires no login.
func TestCrossSiteFormReachesPublicRoute(t *testing.T) {
	simulate(t, func(t *testWorld) {
		shop := startService(t, func(w http.ResponseWriter, r *http.Request) {
			r.ParseForm()
			http.Redirect(w, r, "/thanks?order="+r.PostForm.Get("order"), http.StatusSeeOther)
		}).String()
		g := startGateway(t,
			gatewaySetup{routes: `{"routes":{"shop": {"upstream":"` + shop + `","path":"/","auth":"required"},
		"paid": {"upstream":"` + shop + `","keep_prefix":true}}}`})
		for _, origin := range []string{"https://pay.example", "null"} {
			page, order := g.fromOrigin(origin).With("Sec-Fetch-Mode", "navigate"), url.Values{"order": {"7"}}
			page.Post("/paid", order).Want(307).WantHeader("Location", "/paid/")
			page.Post("/paid/x", order).Want(303).WantHeader("Location", "/thanks?order=7")
			page.Post("/cart", order).Want(303).WantHeader("Location", "/gateway/login?next=%2Fcart")
		}
	})
}

// If other machines can reach the gateway, pages on localhost get no special access.
func TestPublicGatewayDoesNotAllowLocalhostOrigin(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startWithCORSRoutes(t, "false")
		for origin, want := range map[string]string{localOrigin: "", partnerOrigin: partnerOrigin + " true PUT"} {
			reply := g.Do("OPTIONS", "/chat/", nil, "Origin", origin, "Access-Control-Request-Method", "PUT")
			if got := corsSummary(reply); got != want {
				t.Errorf("preflight from %s: CORS headers = %q, want %q", origin, got, want)
			}
		}
	})
}

// An app or a login provider on the same site posts its OpenID Connect form with the user's
// cookies. The form reaches auth without the session. The gateway still rejects any other
// cross-origin post to auth that has cookies.
func TestOpenIDFormFromAnotherOrigin(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startGateway(t, gatewaySetup{})
		provider := g.fromOrigin(foreignOrigin).With("Cookie", g.logIn())
		for _, path := range []string{"/login/callback", "/authorize"} {
			provider.Post("/auth"+path, "a=b", "Content-Type", formType).Want(200).WantBody("auth " + path)
		}
		provider.Post("/auth/logout", "a=b", "Content-Type", formType).Want(204)
		synctest.Wait()
		if got := t.auth.lastHeader.Get("Authorization"); got != "" {
			t.Errorf("the cross-origin logout reached auth with %.20s, want no token", got)
		}
		provider.Post("/auth/logout", "{}").WantProblem(403, "cross-origin")
		provider.Post("/auth/identities", nil).WantProblem(403, "cross-origin")
	})
}
