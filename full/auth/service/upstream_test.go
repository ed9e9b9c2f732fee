package service

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/auth/realm"
	"dongne/full/internal/serve/servetest"
)

// exchange requests an upstream token. The overrides are pairs of form field and value.
func (a *testServer) exchange(subject string, overrides ...string) reply {
	fields := []string{
		"subject_token", subject, "subject_token_type", "urn:ietf:params:oauth:token-type:access_token",
	}
	return a.grant("urn:ietf:params:oauth:grant-type:token-exchange", append(fields, overrides...)...)
}

func (a *testServer) exchangeLegacy(token string) reply {
	return a.exchange(token, "subject_token_type", "urn:dongne:params:oauth:token-type:legacy-session")
}

func (a *testServer) upstreamToken(subject string) string {
	a.T.Helper()
	return decodeTokens(a.exchange(subject)).Access
}

// createdKey is the response of POST /api-keys.
type createdKey struct {
	Key     string
	Session struct {
		ID, Scope string
		Name      string `json:"user_agent"`
	}
}

// createKey creates an API key.
func createKey(c servetest.Client, body object) createdKey {
	c.T.Helper()
	body["name"] = "script"
	return created[createdKey](c.Post("/api-keys", body))
}

func (a *testServer) lastSlot() (slot uint64) {
	a.node.Read(func(s *realm.State) { slot = s.Position().Slot })
	return slot
}

// An upstream token has the claims of the token that was exchanged for it, plus the "act" claim.
// Issuing it writes no log entry.
func TestUpstreamToken(t *testing.T) {
	a := startAuth(t)
	v, login := a.startVerifier(), a.logIn("root")
	a.advance(2 * time.Minute)
	slot := a.lastSlot()
	got := decodeTokens(a.exchange(login.Access))
	hasRemainingLife := 179 <= got.Expires && got.Expires <= 180
	if got.Refresh != "" || !hasRemainingLife || a.lastSlot() != slot {
		t.Errorf("exchange = %+v and wrote %d slots, want the remaining 180 s, no refresh token and no slot",
			got, a.lastSlot()-slot)
	}
	want := claimsOf(login.Access)
	want["act"] = object{"sub": "dongne/upstream"}
	if diff := cmp.Diff(want, claimsOf(got.Access)); diff != "" {
		t.Errorf("claims mismatch (-want +got):\n%s", diff)
	}
	if claims := v.wantValid("an upstream token", got.Access, true); claims.Actor == "" {
		t.Error("the verifier does not report the actor")
	}
	a.Bearer(got.Access).Get("/userinfo").Want(200)

	narrowed := claimsOf(decodeTokens(a.exchange(login.Access, "scope", "pay:write")).Access)
	if narrowed["scope"] != "pay:write" || !cmp.Equal(narrowed["groups"], []any{"pay:write"}) {
		t.Errorf("with a narrower scope the claims are %v, want only pay:write", narrowed)
	}
	wantOAuthError(a.exchange(login.Access, "scope", "logs:read"), "invalid_scope")
	wantOAuthError(a.exchange(login.Access, "subject_token_type", "jwt"), "invalid_request")
	wantOAuthError(a.exchange(""), "invalid_request")
	for _, subject := range []string{got.Access, login.Refresh, "nonsense", "dk_nonsense"} {
		wantOAuthError(a.exchange(subject), "invalid_grant")
	}
}

// An audience binds the token to one app, and never makes it valid in more places. Each case has
// the token to exchange, the requested audience, and the expected "aud" claim.
func TestUpstreamTokenAudience(t *testing.T) {
	a := startAuth(t)
	login := a.logIn("root").Access
	key := createKey(a.Bearer(login), object{"scope": []string{"admin"}, "limited": true}).Key
	for _, c := range []struct {
		subject, audience string
		want              any
	}{
		{login, "dongne:app:blog", []any{"dongne", "dongne:app:blog"}},
		{login, "dongne", "dongne"},
		{login, "", "dongne"},
		{key, "dongne:app:blog", []any{"dongne:limited", "dongne:app:blog"}},
		{key, "dongne", "dongne:limited"},
	} {
		access := decodeTokens(a.exchange(c.subject, "audience", c.audience)).Access
		if got := claimsOf(access)["aud"]; !cmp.Equal(got, c.want) {
			t.Errorf("audience=%s: aud = %v, want %v", c.audience, got, c.want)
		}
	}
	for _, audience := range []string{"pay", "dongne:limited", a.node.Issuer() + "/userinfo",
		"dongne:app:", "dongne:app:a\n", "dongne:app:" + strings.Repeat("a", 600)} {
		wantOAuthError(a.exchange(login, "audience", audience), "invalid_target")
	}
	wantOAuthError(a.exchange("old", "audience", "dongne:app:blog",
		"subject_token_type", "urn:dongne:params:oauth:token-type:legacy-session"), "invalid_target")
}

// TestUpstreamTokenEndsWithSubject covers a logout, the revocation of only the subject token, and
// an API key that expires.
func TestUpstreamTokenEndsWithSubject(t *testing.T) {
	a := startAuth(t)
	v := a.startVerifier()
	for name, revoke := range map[string]func(string){
		"logout": func(token string) { a.Bearer(token).Post("/logout", nil).Want(204) },
		"revoke": func(token string) { a.revoke(token).Want(200) },
	} {
		ana := a.logIn("ana").Access
		upstream := a.upstreamToken(ana)
		v.wantValid(name, upstream, true)
		revoke(ana)
		v.awaitRevoked(upstream)
		wantOAuthError(a.exchange(ana), "invalid_grant")
	}
	key := createKey(a.clientOf("ana"), object{"days": 1}).Key
	a.advance(24*time.Hour - time.Minute)
	if got := decodeTokens(a.exchange(key)); got.Expires > 60 {
		t.Errorf("the upstream token expires in %d s, want at most the 60 s that the key has left", got.Expires)
	}
	a.advance(time.Minute)
	wantOAuthError(a.exchange(key), "invalid_grant")
}
