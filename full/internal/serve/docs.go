package serve

import (
	"net/http"
	"sync"

	"dongne/full/internal/serve/apidocs"
)

// docsHandler returns a handler for a service's API reference. It builds the page on the first
// request, so that it does not delay startup.
func docsHandler(service string) Handler {
	page := sync.OnceValue(func() Handler { return Page(apidocs.Page(service)) })
	return func(w http.ResponseWriter, r *http.Request) error { return page()(w, r) }
}
