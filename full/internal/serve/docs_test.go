package serve

import (
	"io"
	"net/http"
	"testing"
	"testing/synctest"
)

func TestServiceRouteReplacesDocsPage(t *testing.T) {
	const builtinPage, serviceRoute = "<title>API reference</title>", "the service's route"
	for _, c := range []struct{ pattern, path, want string }{
		{"GET /rooms", "/docs", builtinPage},
		{"GET /rooms", "/docs/", builtinPage},
		{"GET /docs", "/docs", serviceRoute},
		{"/docs", "/docs", serviceRoute},
		{"GET /docs/", "/docs/", serviceRoute},
		{"GET /docs/", "/docs", serviceRoute}, // after the mux's redirect
		{"GET /docs/{$}", "/docs/", serviceRoute},
		{"GET /docs/{path...}", "/docs/", serviceRoute},
		{"GET /docs/{id}", "/docs/7", serviceRoute},
		{"GET /docs/{id}", "/docs", builtinPage},
		{"POST /docs", "/docs", builtinPage},
		{"GET /{name}", "/docs", builtinPage},
		{"GET /{name}", "/other", serviceRoute},
		{"GET /{name}/{$}", "/docs/", builtinPage},
		{"GET /{name}/{path...}", "/docs/", builtinPage},
		{"/", "/docs", builtinPage},
	} {
		t.Run(c.pattern+" "+c.path, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client := serveHandler(t, Service{Routes: routes{
					c.pattern: func(w http.ResponseWriter, _ *http.Request) error {
						_, err := io.WriteString(w, serviceRoute)
						return err
					},
				}})
				client.HTTP.CheckRedirect = nil
				client.Get(c.path).Want(http.StatusOK).WantText(c.want)
			})
		})
	}
}
