package api

import (
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"dongne/auth/node"
	"dongne/internal/serve"
	"dongne/internal/session"
)

// renewEarly is how long before its end a browser's access token is replaced, so that it outlives the request.
const renewEarly = 20 * time.Second

// CookiesOf are those of the browsers that know this service as issuer: for all hosts of a domain, if it is one of them.
func CookiesOf(issuer, domain string) *session.Cookies {
	if u, err := url.Parse(issuer); err != nil || !session.Within(u.Host, domain) {
		domain = ""
	}
	return session.New(issuer, domain)
}

// cookied gives a request that has a browser's session in its cookies the token that this stands for. Behind a gateway that has done it.
func (h Handlers) cookied(w http.ResponseWriter, r *http.Request) error {
	if len(r.Header["Authorization"]) > 0 {
		return nil
	}
	held := h.Cookies.Take(r.Header, h.secure(r))
	if held.Tokens == (session.Tokens{}) {
		return nil
	}
	w.Header().Add("Vary", "Cookie")
	claims, err := h.Node.Verifier().Verify(held.Access)
	if err != nil || claims.Expires.Sub(h.Node.Now()) < renewEarly {
		pair, err := h.Node.RefreshLogin(r.Context(), held.Refresh, From(r))
		if errors.Is(err, node.ErrGrant) {
			h.Cookies.Clear(w, h.secure(r))
			return nil
		}
		if err != nil {
			return Problem(err)
		}
		held.Access = pair.Access
		h.Cookies.Set(w, session.Tokens{Access: pair.Access, Refresh: pair.Refresh}, h.secure(r))
	}
	r.Header.Set("Authorization", "Bearer "+held.Access)
	return nil
}

// secure says whether the browser came by https: what a proxy that is trusted says of it, or else the issuer's URL.
func (h Handlers) secure(r *http.Request) bool {
	if proto := r.Header.Get("X-Forwarded-Proto"); proto != "" && serve.Proxied(r) {
		return proto == "https"
	}
	return strings.HasPrefix(h.Node.Issuer(), "https:")
}

// SetSessionCookies is POST /session. It uses up a refresh token, and stores its session in
// HttpOnly cookies.
func (h Handlers) SetSessionCookies(w http.ResponseWriter, r *http.Request) error {
	var body struct {
		Refresh string `json:"refresh_token"`
	}
	if err := serve.Decode(r, &body); err != nil {
		return err
	}
	pair, err := h.Node.RefreshLogin(r.Context(), body.Refresh, From(r))
	if errors.Is(err, node.ErrGrant) {
		return badRequest("refresh-token-invalid",
			"refresh_token: the token is unknown, expired, used or revoked, or is not from a login session")
	}
	if err != nil {
		return err
	}
	h.Cookies.Set(w, session.Tokens{Access: pair.Access, Refresh: pair.Refresh}, h.secure(r))
	return noContent(w, nil)
}
