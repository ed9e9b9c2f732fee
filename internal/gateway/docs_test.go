package gateway

import (
	"net/http"
	"strings"
	"testing"
)

// A route that is named docs, or that has the path /, keeps its requests.
func TestAppRouteTakesPriorityOverDocs(t *testing.T) {
	const page = "<title>API reference</title>"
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
