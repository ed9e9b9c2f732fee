package api

import (
	"net/http"

	"dongne/internal/serve"
)

// Guard is asked before all routes: what pages of other origins may not do is refused, and cookies become a token. Proxies' questions are left alone, as
// the cookies there are of who asked them.
func (h Handlers) Guard(w http.ResponseWriter, r *http.Request) error {
	if keepPath(r) {
		return nil
	}
	if !isAppsForm(r) {
		if err := serve.CrossOrigin(r); err != nil {
			return err
		}
	}
	if err := h.applySession(w, r); err != nil {
		return err
	}
	if r.URL.Path == serve.ProcessPath {
		proceed := func(http.ResponseWriter, *http.Request) error { return nil }
		return Handle(h.Protect("GET "+serve.ProcessPath, proceed))(w, r)
	}
	return nil
}

// isAppsForm says whether a request is the form by which an app may send a browser here, in place of a link.
func isAppsForm(r *http.Request) bool {
	return r.Method == http.MethodPost && (r.URL.Path == "/authorize" || r.URL.Path == "/logout") && isForm(r)
}
