package serve

import (
	"net/http"
	"strings"
)

// Limited reports whether the caller sent a limited API key. Such a key has the permissions of its
// scopes, but cannot act as its owner on ordinary routes.
func (i Identity) Limited() bool { return i.Claims != nil && i.Claims.Limited() }

// AllowScopes makes Caller and User accept a limited API key that has one of the given scopes. Use
// it on a route that serves all users but gives extra permissions to callers with a scope, and call
// it before Caller or User. A route that requires a scope needs only Scope or Scoped.
func AllowScopes(r *http.Request, scopes ...string) {
	if x := exchangeFrom(r.Context()); x != nil {
		x.allowedScopes = append(x.allowedScopes, scopes...)
	}
}

// KeyLimited returns the 403 problem for a request that a limited API key's scopes do not allow.
func KeyLimited(caller Identity) error {
	return Problem(http.StatusForbidden, "scope-missing",
		"this API key is limited to the scope %q, which does not grant this request; use another key",
		strings.Join(caller.Claims.Scope, " ")).
		withHeader("WWW-Authenticate", `Bearer error="insufficient_scope"`)
}
