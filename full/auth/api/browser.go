package api

import (
	"errors"
	"net/http"
	"net/url"

	"dongne/full/auth/node"
	"dongne/full/internal/edge/login"
	"dongne/full/internal/edge/session"
	"dongne/full/internal/serve"
	"dongne/full/internal/token"
)

// NewHandlers returns the handlers of a node that was opened with config.
func NewHandlers(n *node.Node, config node.Config) Handlers {
	issuer, _ := url.Parse(config.Issuer) // validated at startup
	browser := &session.Manager{
		Issuer: func() string { return config.Issuer },
		Domain: config.Domain,
		Now:    n.Now,
		Verify: func(raw string) (*token.Claims, error) { return n.Verifier().Verify(raw) },
	}
	browser.Host = func(r *http.Request) string {
		// A proxy may have replaced the Host header. Unless a trusted proxy reports the original
		// host, assume that the browser used the issuer's host.
		if host := r.Header.Get("X-Forwarded-Host"); host != "" && serve.Proxied(r) {
			return host
		}
		return issuer.Host
	}
	browser.Refresh = func(r *http.Request, refreshToken string) (session.Tokens, error) {
		pair, err := n.RefreshLogin(r.Context(), refreshToken, requesterOf(r))
		if errors.Is(err, node.ErrGrant) {
			return session.Tokens{}, session.ErrInvalid
		}
		return session.Tokens{Access: pair.Access, Refresh: pair.Refresh}, Problem(err)
	}
	return Handlers{Node: n, Browser: browser}
}

// LoginPage handles GET /login.
func (h Handlers) LoginPage(w http.ResponseWriter, r *http.Request) error {
	return login.Serve(w, login.Links{Account: "./", Next: h.Browser.Next(r)})
}

// applySession turns a request's session cookies into a bearer token. Behind a gateway, it does
// nothing, because the gateway has already done the conversion.
func (h Handlers) applySession(w http.ResponseWriter, r *http.Request) error {
	h.Browser.WarnIfUntrusted(r)
	_, err := h.Browser.SetBearer(w, r)
	return err
}
