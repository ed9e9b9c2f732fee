package main

import (
	"errors"
	"net/url"
	"strings"
	"testing"

	"dongne/internal/verify"
)

// TestLogoutEndsAppSessions: a logout ends the app sessions of that login, unless they have
// offline_access. The link between them survives a restart.
func TestLogoutEndsAppSessions(t *testing.T) {
	a := start(t, "CLIENTS", apps)
	laptop, phone := a.browser(), a.browser()
	laptop.logIn("ana")
	phone.logIn("ana")
	bound, offline := laptop.appTokens("board", "openid"), laptop.appTokens("board", "openid offline_access")
	otherLogin := phone.appTokens("board", "openid")
	a.stop()
	a.open()
	v := a.verifier()
	v.want(t, "before the logout", bound.Access, true)
	laptop.open("/logout", url.Values{"request": {""}, "answer": {"yes"}})
	a.refreshAs("board", bound.Refresh, "").want(400, "invalid_grant")
	until(t, "other services reject the token", func() bool {
		_, err := v.Verify(bound.Access)
		return errors.Is(err, verify.ErrRevoked)
	})
	a.refreshAs("board", offline.Refresh, "").want(200, "")
	a.refreshAs("board", otherLogin.Refresh, "").want(200, "")
}

// TestRemovingAppRevokesTokens: this holds for every user, in other services too, and for an app
// that is registered again under the same id.
func TestRemovingAppRevokesTokens(t *testing.T) {
	a := start(t, "CLIENTS", apps)
	v, root := a.verifier(), a.as("root")
	registration := object{"redirect_uris": []string{shopBack}, "token_endpoint_auth_method": "none", "first_party": true}
	root.do("PUT", "/clients/wiki", registration).want(200, "")
	var removed, kept []pair
	for _, user := range []string{"ana", "bo"} {
		b := a.browser()
		b.logIn(user)
		to, _ := b.open("/authorize?"+question("wiki", "scope", "openid offline_access"), nil)
		response := a.nobody().redeem("wiki", to.Query().Get("code"), "", "client_secret", "")
		removed = append(removed, decode[pair](response.want(200, "")))
		kept = append(kept, b.appTokens("board", "openid"))
	}
	root.do("DELETE", "/clients/wiki", nil).want(204, "")
	root.do("PUT", "/clients/wiki", registration).want(200, "")
	for i, tokens := range removed {
		until(t, "other services reject the token", func() bool {
			_, err := v.Verify(tokens.Access)
			return errors.Is(err, verify.ErrRevoked)
		})
		form := url.Values{"grant_type": {"refresh_token"}, "refresh_token": {tokens.Refresh}, "client_id": {"wiki"}}
		a.nobody().do("POST", "/oauth2/token", form).want(400, "invalid_grant")
		v.want(t, "another app's token", kept[i].Access, true)
	}

	a.stop()
	a.env["CLIENTS"] = "" // which removes board
	a.open()
	as{a, kept[0].Access, ""}.do("GET", "/userinfo", nil).want(401, "token-invalid")
}

// TestWithdrawingConsentRevokesTokens: this includes offline_access, other services, and a code that
// the app has not redeemed yet.
func TestWithdrawingConsentRevokesTokens(t *testing.T) {
	a := start(t, "CLIENTS", apps)
	b, revocations := a.browser(), a.follow("")
	b.logIn("ana")
	tokens := b.appTokens("shop", "openid email offline_access")
	to, _ := b.open("/authorize?"+question("shop"), nil)
	a.as("ana").do("DELETE", "/consents/shop", nil).want(204, "")
	a.refreshAs("shop", tokens.Refresh, "").want(400, "invalid_grant")
	a.nobody().redeem("shop", to.Query().Get("code"), "").want(400, "invalid_grant")
	sid := claimsOf(t, tokens.Access)["sid"].(string)
	if e := next(t, revocations, "revocation"); !strings.Contains(e.data, sid) {
		t.Errorf("the feed reports %s, want the session %s", e.data, sid)
	}
}
