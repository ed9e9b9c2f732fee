package main

import (
	"net/url"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestRefreshScope: a narrower scope narrows one access token and its groups. A scope that has
// nothing in common with the session's is rejected and does not use up the refresh token.
func TestRefreshScope(t *testing.T) {
	a := start(t, "CLIENTS", apps)
	b, root := a.browser(), a.as("root")
	b.logIn("root")
	for _, test := range []struct{ name, client, token string }{
		{"login", "", a.logIn("root").Refresh},
		{"app", "board", b.appTokens("board", "admin pay:write").Refresh},
		{"key", "", root.createKey(object{"scope": []string{"admin", "pay:write"}}).Key},
	} {
		slot := a.lastSlot()
		a.refreshAs(test.client, test.token, "logs:read").want(400, "invalid_scope")
		if a.lastSlot() != slot {
			t.Errorf("%s: the rejected refresh was written to the log", test.name)
		}
		narrow := decode[pair](a.refreshAs(test.client, test.token, "pay:write logs:read").want(200, ""))
		claims := claimsOf(t, narrow.Access)
		if narrow.Scope != "pay:write" || claims["scope"] != "pay:write" || !cmp.Equal(claims["groups"], []any{"pay:write"}) {
			t.Errorf("%s: scope %q, claims %v; want only pay:write", test.name, narrow.Scope, claims)
		}
		as{a, narrow.Access, ""}.do("GET", "/users", nil).want(403, "scope-missing")
		if full := decode[pair](a.refreshAs(test.client, narrow.Refresh, "").want(200, "")); full.Scope != "admin pay:write" {
			t.Errorf("%s: the next refresh has the scope %q", test.name, full.Scope)
		}
	}
	a.refreshAs("board", b.appTokens("board", "openid").Refresh, "admin").want(400, "invalid_scope")
}

// TestRefreshRepeatsScope: a client that repeats its scope keeps its login session, also after the
// user has lost a group.
func TestRefreshRepeatsScope(t *testing.T) {
	a := start(t)
	login := a.logIn("root")
	a.as("root").do("PUT", "/users/root/groups", object{"groups": []string{"admin"}}).want(204, "")
	next := decode[pair](a.refreshAs("", login.Refresh, login.Scope).want(200, ""))
	if next.Scope != "admin" {
		t.Errorf("scope %q, want admin", next.Scope)
	}
	as{a, next.Access, ""}.do("GET", "/sessions", nil).want(200, "")
}

// TestRefreshRepeatsRequestedScope: many libraries refresh with the scope that they sent to
// /authorize, although only a part of it was granted.
func TestRefreshRepeatsRequestedScope(t *testing.T) {
	a := start(t, "CLIENTS", apps)
	b := a.browser()
	b.logIn("ana")
	for _, test := range []struct{ client, requested, granted string }{
		{"board", "openid email admin", "openid email"},
		{"board", "admin", ""},
		{"shop", "openid roles", "openid"},
	} {
		first := b.appTokens(test.client, test.requested)
		next := decode[pair](a.refreshAs(test.client, first.Refresh, test.requested).want(200, ""))
		if first.Scope != test.granted || next.Scope != test.granted {
			t.Errorf("%+v: scope %q, and %q after the refresh", test, first.Scope, next.Scope)
		}
	}
}

// TestUpstreamTokenObtainsNothing: the token endpoints accept an upstream token in no role.
func TestUpstreamTokenObtainsNothing(t *testing.T) {
	a := start(t)
	root := a.as("root")
	upstream := a.upstreamToken(root.token)
	a.nobody().refresh(upstream).want(400, "invalid_grant")
	a.exchange(upstream, "subject_token_type", "urn:dongne:params:oauth:token-type:legacy-session").want(400, "invalid_grant")
	a.nobody().do("POST", "/oauth2/revoke", url.Values{"token": {upstream}}).want(400, "unsupported_token_type")
	root.do("GET", "/userinfo", nil).want(200, "")
}
