package node

import (
	"sync/atomic"
	"testing"

	"dongne/auth/realm"
)

// TestSharedCode: processes agree about an app and its codes. Of many who bring one code at once, to any process, one gets tokens; and as
// it came more than once, these are good for nothing.
func TestSharedCode(t *testing.T) {
	n := three(t, nil)
	secret := must(n[0].Register(t.Context(),
		Registration{ID: "shop", Redirects: []string{"https://shop.example/"}}, false, "root", at(1)))
	app := must(n[1].Party(t.Context(), "shop", secret, at(1)))
	session, _ := realm.ParseSession(n[1].logIn(ana).Session)
	grant := realm.Grant{User: ana, LogIn: session, Client: "shop", Scope: "openid"}
	code := must(n[1].Grant(t.Context(), grant, true, at(1)))
	alone := must(n[2].Redeem(t.Context(), app, Redemption{Code: code}, at(1)))
	if hint, ours := n[0].Hint(alone.ID); !ours || hint.User != ana || hint.Client != "shop" {
		t.Errorf("the ID token is %+v, ours: %v", hint, ours)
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
	wantError(t, "refresh of a code that came again", err, ErrGrant)
	n[0].check()
}
