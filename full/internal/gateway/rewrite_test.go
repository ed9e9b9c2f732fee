package gateway

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
)

func TestNoContentTypeIsAdded(t *testing.T) {
	long := "<html>" + strings.Repeat("x", 10_000)
	responses := map[string]string{
		"/small":     "200 OK\r\nContent-Length: 6\r\n\r\n<html>",
		"/long":      "200 OK\r\nContent-Length: 10006\r\n\r\n" + long,
		"/chunked":   "200 OK\r\nTransfer-Encoding: chunked\r\n\r\n6\r\n<html>\r\n0\r\n\r\n",
		"/no-length": "200 OK\r\n\r\n<html>",
		"/error":     "404 Not Found\r\nContent-Length: 6\r\n\r\n<html>",
		"/unchanged": "304 Not Modified\r\n\r\n",
	}
	simulate(t, func(t *testWorld) {
		g := startWithChat(t, rawService(t, func(c rawConn, r *http.Request) {
			response := strings.Replace(responses[r.URL.Path], "\r\n", "\r\nConnection: close\r\n", 1)
			c.send("HTTP/1.1 " + response)
		}))
		for path := range responses {
			for _, method := range []string{"GET", "HEAD"} {
				h := g.Do(method, "/chat"+path, nil, "Accept-Encoding", "gzip").Header
				if h["Content-Type"] != nil || h["X-Content-Type-Options"] != nil {
					t.Errorf("%s %s: header = %v, want no Content-Type or X-Content-Type-Options", method, path, h)
				}
			}
		}
	})
}

func TestRewriteLocation(t *testing.T) {
	base := &url.URL{Scheme: "http", Host: "upstream:9000", Path: "/base"}
	var p Proxy
	p.Name = "app"
	p.KeepHost = true
	for _, c := range []struct{ clientScheme, location, want string }{
		{"http", "/base/a", "/app/a"},
		{"http", "/basement", "/app/basement"},
		{"http", "http://upstream:9000", "/app"},
		{"http", "/base/a?", "/app/a?"},
		{"http", "/base/#/b%2Fc?d=%26", "/app/#/b%2Fc?d=%26"},
		{"http", "com.example.app:/callback?code=1", "com.example.app:/callback?code=1"},
		{"http", "git://app.example/repo", "git://app.example/repo"},
		{"https", "http://app.example/base/a", "/app/a"},
		{"https", "https://app.example/base/a", "/app/a"},
		{"http", "https://app.example/base/a", "https://app.example/app/a"},
	} {
		out := &http.Request{Header: http.Header{
			"X-Forwarded-Host": {"app.example"}, "X-Forwarded-Proto": {c.clientScheme},
		}}
		if got := p.rewriteLocation(c.location, out, base); got != c.want {
			t.Errorf("%s over %s becomes %s, want %s", c.location, c.clientScheme, got, c.want)
		}
	}
}

// An app's redirects and cookies get the route's prefix exactly once, no matter which of the
// X-Forwarded headers the app honors.
func TestPrefixIsAddedOnce(t *testing.T) {
	simulate(t, func(t *testWorld) {
		app := startService(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Location", r.FormValue("location"))
			w.Header().Set("Set-Cookie", "a=b; Path="+r.FormValue("cookie"))
			w.WriteHeader(http.StatusCreated)
		})
		g := startGateway(t, gatewaySetup{targets: targets{"chat": app}, routes: fmt.Sprintf(`{"routes":{
	"shop": {"upstream":%[1]q}, "kept": {"upstream":%[1]q,"keep_host":true},
	"base": {"upstream":"%[1]s/base"},
	"site": {"upstream":%[1]q,"host":"site.test"},
	"api": {"upstream":%[1]q,"host":"site.test","path":"/api/"}}}`, app)})
		// In each case, route is the request's host and the route's name. location is the Location
		// that the app sends, and want is the one that the client gets.
		for _, c := range []struct{ route, location, want string }{
			{"gw.test/shop", "/cart", "/shop/cart"},
			{"gw.test/shop", "/shopping", "/shop/shopping"},
			{"gw.test/shop", "/shop/cart?a=b", "/shop/cart?a=b"},
			{"gw.test/shop", "/shop?a=b", "/shop?a=b"},
			{"gw.test/shop", app.String() + "/shop/cart", "/shop/cart"},
			{"gw.test/shop", "http://gw.test/files/1", "/shop/files/1"},
			{"gw.test/shop", "http://gw.test", "/shop"},
			{"gw.test/shop", "https://gw.test/login", "https://gw.test/shop/login"},
			{"gw.test/shop", "http://gw.test/shop/cart", "http://gw.test/shop/cart"},
			{"gw.test/shop", "http://gw.test/auth/authorize", "http://gw.test/auth/authorize"},
			{"gw.test/shop", "http://gw.test/gateway/login", "http://gw.test/gateway/login"},
			{"gw.test/shop", "http://other.test/files/1", "http://other.test/files/1"},
			{"gw.test/kept", "http://gw.test/kept/cart", "/kept/cart"},
			{"gw.test/kept", "http://gw.test/auth/in", "/kept/auth/in"},
			{"gw.test/base", "/base/base/a", "/base/base/a"},
			{"site.test/api", "http://site.test/home", "http://site.test/home"},
			{"gw.test/chat", "/chat/1", "/chat/chat/1"},
			{"gw.test/chat", "http://gw.test/back", "http://gw.test/back"},
		} {
			host, name, _ := strings.Cut(c.route, "/")
			g.Get("/"+name+"/?location="+url.QueryEscape(c.location), "Host", host).
				WantHeader("Location", c.want)
		}
		g.sendRaw("GET /shop/?location=cart HTTP/1.0\r\n\r\n").readReply().WantHeader("Location", "cart")
		for request, want := range map[string]string{
			"/shop/?cookie=/": "/shop/", "/shop/?cookie=/shop": "/shop", "/shop/?cookie=/shop/a": "/shop/a",
			"/shop/?cookie=/shopping": "/shop/shopping", "/chat/?cookie=/chat": "/chat/chat",
		} {
			g.Get(request).WantHeader("Set-Cookie", "a=b; Path="+want)
		}
	})
}
