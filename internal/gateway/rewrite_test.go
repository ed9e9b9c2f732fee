package gateway

import (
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
	simulate(t, func(t *world) {
		g := openChat(t, rawService(t, func(c rawConn, r *http.Request) {
			response := strings.Replace(responses[r.URL.Path], "\r\n", "\r\nConnection: close\r\n", 1)
			c.send("HTTP/1.1 " + response)
		}))
		for path := range responses {
			for _, method := range []string{"GET", "HEAD"} {
				h := g.Do(method, "/chat"+path, nil, "Accept-Encoding", "gzip").Header
				if h["Content-Type"] != nil || h["X-Content-Type-Options"] != nil {
					t.Errorf("%s %s: the response has the header %v", method, path, h)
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
		out := &http.Request{Host: "app.example", Header: http.Header{"X-Forwarded-Proto": {c.clientScheme}}}
		if got := p.rewriteLocation(c.location, out, base); got != c.want {
			t.Errorf("%s over %s becomes %s, want %s", c.location, c.clientScheme, got, c.want)
		}
	}
}
