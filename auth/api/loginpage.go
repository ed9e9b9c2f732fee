package api

import (
	"net/http"

	"dongne/internal/login"
	"dongne/internal/session"
)

// LoginPage is GET /login.
func (h Handlers) LoginPage(w http.ResponseWriter, r *http.Request) error {
	next := r.URL.Query().Get("next")
	if next != "" {
		next = session.Back(next, r.Host, "", h.secure(r))
	}
	return login.Serve(w, r, "", next)
}
