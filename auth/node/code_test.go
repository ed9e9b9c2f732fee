package node

import (
	"sync/atomic"
	"testing"

	"dongne/auth/realm"
)

// TestSharedCode checks that processes agree about an app and its codes. If several requests redeem
// one code concurrently, one gets tokens, and the reuse revokes them.
func TestSharedCode(t *testing.T) {
	n := three(t, nil)
	secret := must(n[0].Register(t.Context(),
		Registration{ID: "shop", Redirects: []string{"https://shop.example/"}}, false, "root", at(1)))
	app := must(n[1].Party(t.Context(), "shop", secret, at(1)))
	session, _ := realm.ParseSession(n[1].logIn(ana).Session)
	grant := realm.Grant{User: ana, LogIn: session, Client: "shop", Scope: "openid"}
	code := must(n[1].Grant(t.Context(), grant, true, at(1)))
	alone := must(n[2].Redeem(t.Context(), app, Redemption{Code: code}, at(1)))
	if hint, _ := n[0].ParseHint(alone.ID); !hint.Verified || hint.User != ana || hint.Client != "shop" {
		t.Errorf("ParseHint returned %+v", hint)
	}
	next := must(n[0].RefreshFor(t.Context(),
		RefreshRequest{Token: alone.Refresh, Client: "shop", Secret: secret}, at(1)))
	if next.ID == "" || next.Scope != "openid" {
		t.Errorf("refreshed: %+v", next)
	}

	code = must(n[1].Grant(t.Context(), grant, false, at(1)))
	var won atomic.Pointer[Pair]
	wantOne(t, "redeem", 9, ErrGrant, func(i int) error {
		p, err := n[i%3].Redeem(t.Context(), app, Redemption{Code: code}, at(i))
		if err == nil {
			won.Store(&p)
		}
		return err
	})
	_, err := n[0].RefreshFor(t.Context(),
		RefreshRequest{Token: won.Load().Refresh, Client: "shop", Secret: secret}, at(1))
	wantError(t, "refresh of a code that was reused", err, ErrGrant)
	n[0].check()
}
