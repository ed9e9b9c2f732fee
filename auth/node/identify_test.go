package node

import (
	"testing"
	"time"

	"dongne/auth/realm"
	"dongne/internal/session"
)

// TestIdentifyBrowser: a proxy cannot refresh a browser's tokens, so its cookies identify the user
// for as long as the session is active, and checking them does not change the session.
func TestIdentifyBrowser(t *testing.T) {
	s := open(t, nil)
	want := func(what string, held session.Tokens, user string) {
		t.Helper()
		v, err := s.Identify(t.Context(), "shop", Credentials{Cookie: held})
		if v.User != user || (err == nil) != (user != "") {
			t.Errorf("%s: %+v, %v; want %q", what, v, err, user)
		}
		if err != nil {
			wantError(t, what, err, ErrUnidentified)
		}
	}

	first := s.logIn(ana)
	want("both tokens", session.Tokens{Access: first.Access, Refresh: first.Refresh}, ana)
	want("the access token", session.Tokens{Access: first.Access}, ana)
	s.clock.advance(29 * 24 * time.Hour)
	want("weeks later", session.Tokens{Access: first.Access, Refresh: first.Refresh}, ana)
	want("weeks later, without the refresh token", session.Tokens{Access: first.Access}, "")
	second := s.rotate(first.Refresh) // the checks have not rotated it
	want("the token before", session.Tokens{Refresh: first.Refresh}, ana)
	third := s.rotate(second.Refresh)
	want("one that is older", session.Tokens{Refresh: first.Refresh}, "")
	want("the current one, after that", session.Tokens{Refresh: third.Refresh}, ana)
	forged, _ := realm.ParseToken(third.Refresh)
	forged[len(forged)-1] ^= 1
	want("a forged one", session.Tokens{Refresh: forged.String()}, "")
	want("nonsense", session.Tokens{Access: "x", Refresh: "x"}, "")
	want("nothing", session.Tokens{}, "")
	both := Credentials{Bearer: "x", Cookie: session.Tokens{Refresh: third.Refresh}}
	if v, err := s.Identify(t.Context(), "shop", both); err == nil {
		t.Errorf("a bad token beside a good session: %+v", v)
	}
	s.revoke(third.Refresh)
	want("after the logout", session.Tokens{Access: third.Access, Refresh: third.Refresh}, "")
	idle := s.logIn(ana)
	s.clock.advance(realm.IdleLife)
	want("a session that was idle too long", session.Tokens{Refresh: idle.Refresh}, "")
}
