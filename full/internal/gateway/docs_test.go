package gateway

import (
	"net/http"
	"strings"
	"testing"
)

// An app whose route is named docs, or has the path /, gets the requests for /docs. The API
// reference is then only at /gateway/docs.
func TestAppRouteTakesPriorityOverDocs(t *testing.T) {
	const page = "<title>API reference</title>"
	// In each case, want is a part of the response to /docs, and path is the announced path of the
	// API reference. UPSTREAM stands for the route's "upstream" field.
	for _, c := range []struct{ route, want, path string }{
		{`"shop": {UPSTREAM}`, page, "/docs"},
		{`"docs": {UPSTREAM, "host": "docs.example.com"}`, page, "/docs"},
		{`"docs": {UPSTREAM}`, "app /", "/gateway/docs"},
		{`"shop": {UPSTREAM, "path": "/"}`, "app /docs", "/gateway/docs"},
	} {
		simulate(t, func(t *testWorld) {
			route := strings.Replace(c.route, "UPSTREAM", `"upstream": "`+uriEchoService(t, "app")+`"`, 1)
			g := startGateway(t, gatewaySetup{routes: `{"routes": {` + route + `}}`})
			g.HTTP.CheckRedirect = nil
			g.Get("/docs").Want(http.StatusOK).WantText(c.want)
			g.Get("/docs/").Want(http.StatusOK).WantText(c.want)
			g.Get("/gateway/docs").Want(http.StatusOK).WantText(page)
			if got := g.router.docsPath(); got != c.path {
				t.Errorf("with %s, the API reference is announced at %s, want %s", c.route, got, c.path)
			}
		})
	}
}
