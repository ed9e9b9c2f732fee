package main

import (
	"net/url"
	"testing"
	"time"

	"dongne/auth/realm"

	"github.com/google/go-cmp/cmp"
)

// exchange requests an upstream token; more are pairs of form fields.
func (a *auth) exchange(subject string, more ...string) answer {
	a.t.Helper()
	form := url.Values{
		"grant_type":         {"urn:ietf:params:oauth:grant-type:token-exchange"},
		"subject_token_type": {"urn:ietf:params:oauth:token-type:access_token"},
		"subject_token":      {subject},
	}
	for i := 0; i < len(more); i += 2 {
		form.Set(more[i], more[i+1])
	}
	return a.nobody().do("POST", "/oauth2/token", form)
}

func (a *auth) upstreamToken(subject string) string {
	a.t.Helper()
	return decode[pair](a.exchange(subject).want(200, "")).Access
}

// createdKey is the response of POST /api-keys.
type createdKey struct {
	Key     string
	Session struct{ ID string }
}

func (c as) createKey(body object) createdKey {
	c.auth.t.Helper()
	body["name"] = "script"
	return decode[createdKey](c.do("POST", "/api-keys", body).want(201, ""))
}

func (a *auth) lastSlot() (slot uint64) {
	a.node.Read(func(s *realm.State) { slot = s.Position().Slot })
	return slot
}

// TestUpstreamToken: an upstream token has its subject's claims plus act, and costs no log entry.
func TestUpstreamToken(t *testing.T) {
	a := start(t)
	v, login := a.verifier(), a.logIn("root")
	a.advance(2 * time.Minute)
	slot := a.lastSlot()
	got := decode[pair](a.exchange(login.Access).want(200, ""))
	if got.Refresh != "" || got.Expires < 179 || got.Expires > 180 || a.lastSlot() != slot {
		t.Errorf("response %+v; the log grew by %d slots", got, a.lastSlot()-slot)
	}
	want := claimsOf(t, login.Access)
	want["act"] = object{"sub": "dongne/upstream"}
	if diff := cmp.Diff(want, claimsOf(t, got.Access)); diff != "" {
		t.Errorf("claims mismatch (-want +got):\n%s", diff)
	}
	if claims := v.want(t, "an upstream token", got.Access, true); claims != nil && claims.Actor == "" {
		t.Error("the verifier does not report the actor")
	}
	as{a, got.Access, ""}.do("GET", "/userinfo", nil).want(200, "")

	narrowed := claimsOf(t, decode[pair](a.exchange(login.Access, "scope", "pay:write").want(200, "")).Access)
	if narrowed["scope"] != "pay:write" || !cmp.Equal(narrowed["groups"], []any{"pay:write"}) {
		t.Errorf("with a narrower scope the claims are %v", narrowed)
	}
	a.exchange(login.Access, "scope", "logs:read").want(400, "invalid_scope")
	a.exchange(login.Access, "subject_token_type", "jwt").want(400, "invalid_request")
	a.exchange("").want(400, "invalid_request")
	for _, subject := range []string{got.Access, login.Refresh, "nonsense", "dk_nonsense"} {
		a.exchange(subject).want(400, "invalid_grant")
	}
}

// TestUpstreamTokenEndsWithSubject covers logout, revocation of the subject token alone, and an API
// key that expires.
func TestUpstreamTokenEndsWithSubject(t *testing.T) {
	a := start(t)
	v := a.verifier()
	for name, revoke := range map[string]func(as){
		"logout": func(c as) { c.do("POST", "/logout", nil).want(204, "") },
		"revoke": func(c as) { c.do("POST", "/oauth2/revoke", url.Values{"token": {c.token}}).want(200, "") },
	} {
		ana := a.as("ana")
		upstream := a.upstreamToken(ana.token)
		v.want(t, name, upstream, true)
		revoke(ana)
		until(t, name+" revokes the upstream token", func() bool { _, err := v.Verify(upstream); return err != nil })
		a.exchange(ana.token).want(400, "invalid_grant")
	}
	key := a.as("ana").createKey(object{"days": 1}).Key
	a.advance(24*time.Hour - time.Minute)
	if got := decode[pair](a.exchange(key).want(200, "")); got.Expires > 60 {
		t.Errorf("the key expires in 60 s, its upstream token in %d s", got.Expires)
	}
	a.advance(time.Minute)
	a.exchange(key).want(400, "invalid_grant")
}
