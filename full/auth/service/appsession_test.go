package service

import (
	"strings"
	"testing"
)

// A logout revokes the app sessions that were opened from that login, unless they have
// offline_access. The link between an app session and its login survives a restart.
func TestLogoutEndsAppSessions(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	laptop, phone := a.browser(), a.browser()
	laptop.logIn("ana")
	phone.logIn("ana")
	bound, offline := laptop.appTokens("board", "openid"), laptop.appTokens("board", "openid offline_access")
	otherLogin := phone.appTokens("board", "openid")
	a.restart()
	v := a.startVerifier()
	v.wantValid("before the logout", bound.Access, true)
	laptop.submitDialog("/logout", "", "yes")
	wantOAuthError(a.refreshAs("board", bound.Refresh, ""), "invalid_grant")
	v.awaitRevoked(bound.Access)
	a.refreshAs("board", offline.Refresh, "").Want(200)
	a.refreshAs("board", otherLogin.Refresh, "").Want(200)
}

// Removing an app revokes its tokens for all users, also at other services. They stay revoked if
// the app is registered again with the same ID.
func TestRemovingAppRevokesTokens(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	v, root := a.startVerifier(), a.clientOf("root")
	registration := object{
		"redirect_uris": []string{shopRedirectURI}, "token_endpoint_auth_method": "none", "first_party": true,
	}
	root.Put("/clients/wiki", registration).Want(200)
	var removed, kept []tokenResponse
	for _, user := range []string{"ana", "bo"} {
		b := a.browserOf(user)
		to := b.authorize("wiki", "scope", "openid offline_access")
		response := a.redeem("wiki", to.Query().Get("code"), "", "client_secret", "")
		removed = append(removed, decodeTokens(response))
		kept = append(kept, b.appTokens("board", "openid"))
	}
	root.Delete("/clients/wiki").Want(204)
	root.Put("/clients/wiki", registration).Want(200)
	for i, p := range removed {
		v.awaitRevoked(p.Access)
		wantOAuthError(a.refresh(p.Refresh, "client_id", "wiki"), "invalid_grant")
		v.wantValid("another app's token", kept[i].Access, true)
	}

	a.stop()
	a.env["CLIENTS"] = "" // removes the app "board"
	a.open()
	a.wantRejected(kept[0].Access)
}

// The revocation also covers tokens with offline_access, and a code that the app has not redeemed
// yet.
func TestWithdrawingConsentRevokesTokens(t *testing.T) {
	a := startAuth(t, "CLIENTS", appClients)
	b, revocations := a.browser(), a.Stream("/revocations")
	b.logIn("ana")
	p := b.appTokens("shop", "openid email offline_access")
	to := b.authorize("shop")
	a.clientOf("ana").Delete("/consents/shop").Want(204)
	wantOAuthError(a.refreshAs("shop", p.Refresh, ""), "invalid_grant")
	wantOAuthError(a.redeem("shop", to.Query().Get("code"), ""), "invalid_grant")
	sid := claimsOf(p.Access)["sid"].(string)
	if e := nextNamedEvent(revocations, "revocation"); !strings.Contains(e.Data, sid) {
		t.Errorf("the feed reports %s, want the session %s", e.Data, sid)
	}
}
