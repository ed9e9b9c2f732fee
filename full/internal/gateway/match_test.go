package gateway

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

// uriEchoService starts a service that responds with its name and the request's URI, and returns
// its URL.
func uriEchoService(t *testWorld, name string) string {
	return startService(t, func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, name+" "+r.RequestURI)
	}).String()
}

// A route with raw_paths gets its paths unchanged. No encoding of a path can reach another route or
// bypass its rules.
func TestRawPaths(t *testing.T) {
	simulate(t, func(t *testWorld) {
		app, wiki := uriEchoService(t, "app"), uriEchoService(t, "wiki")
		g := startGateway(t, gatewaySetup{targets: targets{"chat": textService(t, "chat")},
			routes: `{"defaults":{"raw_paths":true}, "routes":{
		"wiki": {"upstream":"` + wiki + `/base"},
		"kept": {"upstream":"` + wiki + `","keep_prefix":true},
		"strict": {"upstream":"` + wiki + `","raw_paths":false},
		"app": {"upstream":"` + app + `","path":"/"},
		"inner": {"upstream":"` + app + `","keep_prefix":true,"auth":"required"}}}`})
		// In each case, want is the response body of the upstream, or the code of the gateway's
		// problem.
		for _, c := range []struct{ target, want string }{
			{"/wiki/a%2Fb%2f//c%25?q=%2F/", "wiki /base/a%2Fb%2f//c%25?q=%2F/"},
			{"/wiki/a%252Fb", "wiki /base/a%252Fb"},
			{"/wiki//", "wiki /base//"},
			{"/wiki/%7Ea|b%2Fc", "wiki /base/%7Ea%7Cb%2Fc"}, // '|' is not valid in a URL
			{"/wiki/%E9", "wiki /base/%E9"},
			{"/kept/@scope%2Fname", "wiki /kept/@scope%2Fname"},
			{"/kept?a", "wiki /kept?a"},
			{"/a%2Fb", "app /a%2Fb"},
			{"//a//", "app //a//"},
			{"/", "app /"},

			{"/wiki/%2e%2e/b", "path-dot-segment"},
			{"/wiki/..%2fb", "path-encoded-slash"},
			{"/wiki/%252e%252e%252fb", "path-double-encoding"},
			{"/wiki%2Fb", "path-encoded-slash"},
			{"/%77iki/a%2Fb", "path-encoded-slash"},
			{"/strict/a%2Fb", "path-encoded-slash"},
			{"/chat//a", "path-empty-segment"},
			{"/chat/a%2Fb", "path-encoded-slash"},
			// The catch-all app also serves /inner/, but the route for that path requires a login.
			{"/inner/a", "unauthenticated"},
			{"/%69nner/a", "unauthenticated"},
			{"//inner/a", "path-empty-segment"},
			{"/%2Finner/a", "path-encoded-slash"},
			{"/%2569nner/a", "path-double-encoding"},
			{"/inner%2Fa", "path-encoded-slash"},
			{"/Inner/a", "not-found"},
			{"/INNER%2Fa", "path-encoded-slash"},
			{"/inner;a=b/a", "not-found"},
			{"/inner.;a/a", "not-found"},
			{"/inner%20/a", "not-found"},
		} {
			reply := g.sendRaw(requestHead("GET " + c.target)).readReply()
			if got := cmp.Or(reply.Code(), reply.Body); got != c.want {
				t.Errorf("GET %s returned %q, want %q", c.target, got, c.want)
			}
		}
	})
}

// A route can have its own host. A route with the path "/" gets the paths that no other route and
// no endpoint of the gateway matches.
func TestMatchByHostAndPath(t *testing.T) {
	simulate(t, func(t *testWorld) {
		upstreamField := func(name string) string { return `"upstream":"` + uriEchoService(t, name) + `"` }
		g := startGateway(t, gatewaySetup{targets: targets{"chat": textService(t, "chat")}, routes: `{"routes":{
		"shop": {` + upstreamField("shop") + `,"host":"Shop.example.com"},
		"api": {` + upstreamField("api") + `,"host":"shop.example.com","path":"/api/"},
		"closed": {` + upstreamField("closed") + `,"host":"closed.example.com","auth":"required"},
		"front": {` + upstreamField("front") + `,"path":"/"}}}`})
		// In each case, want is the first line of the body if the status is 200. Otherwise it is
		// the status and the Location, if any.
		for _, c := range []struct {
			host, path, want string
		}{
			{"shop.example.com", "/", "shop /"},
			{"SHOP.example.com.:8080", "/login?a=b", "shop /login?a=b"},
			{"shop.example.com", "/chat/", "shop /chat/"},
			{"shop.example.com", "/admin/routes", "shop /admin/routes"},
			{"shop.example.com", "/api/x", "api /x"},
			{"shop.example.com", "/api?a=b", "307 /api/?a=b"},
			{"shop.example.com", "/gateway/login", "<!doctype html>"},
			{"shop.example.com", "/gateway/", "303 /gateway/login"},
			{"shop.example.com", "/gateway/status", "404"},
			{"shop.example.com", "/gateway/whoami", "401"},
			{"shop.example.com", "/gateway/admin/routes", "404"},
			{"shop.example.com", "/gateway/chat/", "404"},
			{"localhost", "/", "front /"},
			{"localhost", "/x/y", "front /x/y"},
			{"localhost", "/openapi.json", "front /openapi.json"},
			{"localhost", "/login/github", "front /login/github"},
			{"localhost", "/admin/", "front /admin/"},
			{"localhost", "/login", "<!doctype html>"},
			{"localhost", "/admin/routes", "front /admin/routes"},
			{"localhost", "/chat/", "chat"},
			{"localhost", "/chat", "307 /chat/"},
			{"localhost", "/shop/", "front /shop/"},
			{"localhost", "/api/x", "front /api/x"},
			{"localhost", "/gateway", "307 /gateway/"},
			{"localhost", "/gateway/", "<!doctype html>"},
			{"localhost", "/gateway/whoami", "401"},
			{"localhost", "/gateway/chat/", "404"},
			{"other.example.com", "/", "front /"},
		} {
			reply := g.Get(c.path, "Host", c.host)
			got, _, _ := strings.Cut(reply.Body, "\n")
			if reply.Status != http.StatusOK {
				got = strings.TrimSpace(fmt.Sprint(reply.Status, " ", reply.Header.Get("Location")))
			}
			if !strings.EqualFold(got, c.want) {
				t.Errorf("GET %s%s returned %q, want %q", c.host, c.path, got, c.want)
			}
		}
		spec := g.Get("/openapi.yaml").Body
		if strings.Contains(spec, "\n  /:\n") || !strings.Contains(spec, "\n  /chat/stream:\n") {
			t.Errorf("want a spec with chat's paths, and without the start page that the app replaces:\n%s", spec)
		}
		// A failed login returns to the gateway's login page, even if an app has the path "/".
		for page, want := range map[string]string{"": "/gateway/login?", "/evil": "/gateway/login?"} {
			g.form().Post("/gateway/login", "login=minji&password=wrong&page="+page).
				WantHeader("Location", want+"next=%2F&refused=credentials-wrong")
		}
		g.Get("/a?b", "Host", "closed.example.com", "Sec-Fetch-Mode", "navigate").
			WantHeader("Location", "/gateway/login?next=%2Fa%3Fb")
	})
}

// Without a catch-all app, the gateway's own paths exist both at "/" and under /gateway/.
func TestMatchOwnPaths(t *testing.T) {
	simulate(t, func(t *testWorld) {
		g := startGateway(t, gatewaySetup{})
		for path, status := range map[string]int{"/": 200, "/gateway/": 200, "/status": 200,
			"/gateway/status": 200, "/x": 404, "/gateway": 307, "/gateway/x": 404} {
			g.Get(path).Want(status)
		}
	})
}

// With keep_host, an app gets the client's Host header. The app's redirects to itself are rewritten
// correctly with and without that option.
func TestKeepHost(t *testing.T) {
	simulate(t, func(t *testWorld) {
		app := startService(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Location", "http://"+r.Host+r.URL.Path)
			io.WriteString(w, r.Host+" "+r.Header.Get("Origin"))
		})
		g := startGateway(t, gatewaySetup{routes: `{"routes":{
			"own": {"upstream":"` + app.String() + `"},
			"kept": {"upstream":"` + app.String() + `","keep_host":true},
			"rest": {"upstream":"` + app.String() + `","path":"/","raw_paths":true}}}`})
		// Each value has the Host and the Origin that the app receives, and the rewritten Location.
		for path, want := range map[string]string{
			"/own/a":  app.Host + " http://" + app.Host + " /own/a",
			"/kept/a": "shop.example:1 https://shop.example:1 /kept/a",
			// A Location that starts with // would be read as a host.
			"//evil.example": app.Host + " http://" + app.Host + " /.//evil.example",
		} {
			reply := g.Get(path, "Host", "shop.example:1", "Origin", "https://shop.example:1")
			if got := reply.Body + " " + reply.Header.Get("Location"); got != want {
				t.Errorf("%s: %s, want %s", path, got, want)
			}
		}
	})
}
