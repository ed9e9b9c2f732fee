package serve

import (
	"io"
	"net/http"
	"testing"
	"testing/synctest"
)

func TestServiceRouteReplacesDocsPage(t *testing.T) {
	const page, own = "<title>API reference</title>", "the service's route"
	for _, c := range []struct{ pattern, path, want string }{
		{"GET /rooms", "/docs", page},
		{"GET /rooms", "/docs/", page},
		{"GET /docs", "/docs", own},
		{"/docs", "/docs", own},
		{"GET /docs/", "/docs/", own},
		{"GET /docs/", "/docs", own}, // after the mux's redirect
		{"GET /docs/{$}", "/docs/", own},
		{"GET /docs/{path...}", "/docs/", own},
		{"GET /docs/{id}", "/docs/7", own},
		{"GET /docs/{id}", "/docs", page},
		{"POST /docs", "/docs", page},
		{"GET /{name}", "/docs", page},
		{"GET /{name}", "/other", own},
		{"GET /{name}/{$}", "/docs/", page},
		{"GET /{name}/{path...}", "/docs/", page},
		{"/", "/docs", page},
	} {
		t.Run(c.pattern+" "+c.path, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client := serveHandler(t, Service{Routes: routes{
					c.pattern: func(w http.ResponseWriter, _ *http.Request) error {
						_, err := io.WriteString(w, own)
						return err
					},
				}})
				client.HTTP.CheckRedirect = nil
				client.Get(c.path).Want(http.StatusOK).WantText(c.want)
			})
		})
	}
}
