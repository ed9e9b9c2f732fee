package api

import (
	"net/http"

	"dongne/full/internal/serve"
)

// Guard runs before every route. It applies the CORS policy, rejects other cross-origin writes, and
// turns the session cookies into a bearer token. It skips forward auth subrequests, because their
// headers and cookies belong to the proxy's client.
func (h Handlers) Guard(w http.ResponseWriter, r *http.Request) error {
	if hideForwardedPath(r) {
		return nil
	}
	allowed, err := h.applyCORS(w, r)
	if err != nil || allowed {
		return err // the cookies of a CORS request are ignored
	}
	if !isCrossSiteForm(r) {
		if err := serve.CrossOrigin(r); err != nil {
			return err
		}
	}
	if err := h.applySession(w, r); err != nil {
		return err
	}
	// Package serve handles this route itself, so the route's handler is not wrapped in Protect.
	// Apply the route's access rule here instead.
	if r.URL.Path == serve.ProcessPath {
		proceed := func(http.ResponseWriter, *http.Request) error { return nil }
		return Handle(h.Protect("GET "+serve.ProcessPath, proceed))(w, r)
	}
	return nil
}

// isCrossSiteForm reports whether r is a form that an app or a provider is allowed to post from its
// own site. The handlers of these routes do not act on the cookies of such a request.
func isCrossSiteForm(r *http.Request) bool {
	switch r.URL.Path {
	case "/authorize", "/logout", "/login/callback":
		return r.Method == http.MethodPost && isForm(r)
	}
	return false
}
