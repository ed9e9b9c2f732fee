package node

import (
	"sync/atomic"
	"testing"

	"dongne/full/auth/realm"
)

// All processes agree about an app and its codes. If several requests redeem one code concurrently,
// one of them gets tokens. The other requests count as reuse of the code, which revokes those
// tokens.
func TestAuthorizationCodeWorksOnceAcrossProcesses(t *testing.T) {
	n := openThreeNodes(t, nil)
	registration := Registration{ID: "shop", Redirects: []string{"https://shop.example/"}}
	const replaceSecret = false
	secret := must(n[0].Register(t.Context(), registration, replaceSecret, "root", fromIP(1)))
	app := must(n[1].AuthenticateApp(t.Context(), "shop", secret, fromIP(1)))
	session, _ := realm.ParseSession(n[1].logIn(ana).Session)
	grant := realm.Grant{User: ana, LogIn: session, Client: "shop", Scope: "openid"}
	code := must(n[1].Grant(t.Context(), grant, true, fromIP(1))) // true stores the consent
	redeemed := must(n[2].Redeem(t.Context(), app, Redemption{Code: code}, fromIP(1)))
	hint, _ := n[0].ParseHint(redeemed.ID)
	if !hint.Verified || hint.User != ana || hint.Client != "shop" {
		t.Errorf("ParseHint = %+v, want a verified hint for ana and shop", hint)
	}
	next := must(n[0].RefreshForClient(t.Context(),
		RefreshRequest{Token: redeemed.Refresh, Client: "shop", Secret: secret}, fromIP(1)))
	if next.ID == "" || next.Scope != "openid" {
		t.Errorf("RefreshForClient = %+v, want an ID token and the scope openid", next)
	}

	code = must(n[1].Grant(t.Context(), grant, false, fromIP(1))) // the consent is already stored
	var winner atomic.Pointer[Pair]
	wantOneSuccess(t, "redeem", 9, ErrGrant, func(i int) error {
		p, err := n[i%3].Redeem(t.Context(), app, Redemption{Code: code}, fromIP(i))
		if err == nil {
			winner.Store(&p)
		}
		return err
	})
	_, err := n[0].RefreshForClient(t.Context(),
		RefreshRequest{Token: winner.Load().Refresh, Client: "shop", Secret: secret}, fromIP(1))
	wantError(t, "refresh of a code that was reused", err, ErrGrant)
	n[0].checkInvariants()
}
