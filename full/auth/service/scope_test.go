package service

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// A refresh with a narrower scope limits the scope and groups of that one access token. A scope
// that has nothing in common with the session's is rejected, and does not use up the refresh token.
func TestRefreshScope(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	b, root := a.browser(), a.clientOf("root")
	b.logIn("root")
	for _, test := range []struct{ name, client, token string }{
		{"login", "", a.logIn("root").Refresh},
		{"app", "board", b.appTokens("board", "admin pay:write").Refresh},
		{"key", "", createKey(root, object{"scope": []string{"admin", "pay:write"}}).Key},
	} {
		slot := a.lastSlot()
		wantOAuthError(a.refreshAs(test.client, test.token, "logs:read"), "invalid_scope")
		if a.lastSlot() != slot {
			t.Errorf("%s: the rejected refresh was written to the log", test.name)
		}
		narrow := decodeTokens(a.refreshAs(test.client, test.token, "pay:write logs:read"))
		claims := claimsOf(narrow.Access)
		hasOnlyPayGroup := cmp.Equal(claims["groups"], []any{"pay:write"})
		if narrow.Scope != "pay:write" || claims["scope"] != "pay:write" || !hasOnlyPayGroup {
			t.Errorf("%s: scope %q, claims %v; want only pay:write", test.name, narrow.Scope, claims)
		}
		a.Bearer(narrow.Access).Get("/users").WantProblem(403, "scope-missing")
		if full := decodeTokens(a.refreshAs(test.client, narrow.Refresh, "")); full.Scope != "admin pay:write" {
			t.Errorf("%s: the next refresh has the scope %q, want the full scope again", test.name, full.Scope)
		}
	}
	wantOAuthError(a.refreshAs("board", b.appTokens("board", "openid").Refresh, "admin"), "invalid_scope")
}

// A client that repeats its original scope in a refresh still gets a full login token, which can
// call /sessions, even after the user has lost one of those groups.
func TestRefreshRepeatsScope(t *testing.T) {
	a := startAuth(t)
	login := a.logIn("root")
	a.clientOf("root").Put("/users/root/groups", object{"groups": []string{"admin"}}).Want(204)
	next := decodeTokens(a.refreshAs("", login.Refresh, login.Scope))
	if next.Scope != "admin" {
		t.Errorf("scope %q, want admin", next.Scope)
	}
	a.Bearer(next.Access).Get("/sessions").Want(200)
}

// Many libraries refresh with the scope that they sent to /authorize, although only a part of it
// was granted.
func TestRefreshRepeatsRequestedScope(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	b := a.browserOf("ana")
	for _, test := range []struct{ client, requested, granted string }{
		{"board", "openid email admin", "openid email"},
		{"board", "admin", ""},
		{"shop", "openid roles", "openid"},
	} {
		first := b.appTokens(test.client, test.requested)
		next := decodeTokens(a.refreshAs(test.client, first.Refresh, test.requested))
		if first.Scope != test.granted || next.Scope != test.granted {
			t.Errorf("%+v: scope %q, and %q after the refresh; want the granted scope both times",
				test, first.Scope, next.Scope)
		}
	}
}

// An upstream token cannot be refreshed, exchanged or revoked.
func TestUpstreamTokenObtainsNothing(t *testing.T) {
	a := startAuth(t)
	access := a.logIn("root").Access
	upstream := a.upstreamToken(access)
	wantOAuthError(a.refresh(upstream), "invalid_grant")
	wantOAuthError(a.exchangeLegacy(upstream), "invalid_grant")
	wantOAuthError(a.revoke(upstream), "unsupported_token_type")
	a.Bearer(access).Get("/userinfo").Want(200)
}
