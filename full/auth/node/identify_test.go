package node

import (
	"testing"
	"time"

	"dongne/full/auth/realm"
	"dongne/full/internal/edge/session"
)

// A proxy cannot refresh a browser's tokens, so the browser's cookies identify the user for as long
// as the session is active. Checking the cookies does not change the session.
func TestIdentifyBrowser(t *testing.T) {
	s := openTestNode(t, nil)
	// wantUser checks which user the cookies identify. A user of "" means that Identify must fail.
	wantUser := func(label string, cookies session.Tokens, user string) {
		t.Helper()
		caller, err := s.Identify(t.Context(), "shop", Credentials{Cookie: cookies})
		if caller.User != user || (err == nil) != (user != "") {
			t.Errorf("%s: Identify = %+v, %v; want user %q", label, caller, err, user)
		}
		if err != nil {
			wantError(t, label, err, ErrUnidentified)
		}
	}

	first := s.logIn(ana)
	wantUser("both tokens", session.Tokens{Access: first.Access, Refresh: first.Refresh}, ana)
	wantUser("the access token", session.Tokens{Access: first.Access}, ana)
	s.clock.advance(29 * 24 * time.Hour)
	wantUser("weeks later", session.Tokens{Access: first.Access, Refresh: first.Refresh}, ana)
	wantUser("weeks later, without the refresh token", session.Tokens{Access: first.Access}, "")
	second := s.rotate(first.Refresh) // works, because Identify has not rotated the token
	wantUser("the previous token", session.Tokens{Refresh: first.Refresh}, ana)
	third := s.rotate(second.Refresh)
	wantUser("an older token", session.Tokens{Refresh: first.Refresh}, "")
	wantUser("the current token, after an older one was checked", session.Tokens{Refresh: third.Refresh}, ana)
	forged, _ := realm.ParseToken(third.Refresh)
	forged[len(forged)-1] ^= 1
	wantUser("a forged token", session.Tokens{Refresh: forged.String()}, "")
	wantUser("nonsense", session.Tokens{Access: "x", Refresh: "x"}, "")
	wantUser("nothing", session.Tokens{}, "")
	both := Credentials{Bearer: "x", Cookie: session.Tokens{Refresh: third.Refresh}}
	if caller, err := s.Identify(t.Context(), "shop", both); err == nil {
		t.Errorf("Identify with an invalid bearer token and valid cookies = %+v, want an error", caller)
	}
	s.revoke(third.Refresh)
	wantUser("after the logout", session.Tokens{Access: third.Access, Refresh: third.Refresh}, "")
	idle := s.logIn(ana)
	s.clock.advance(realm.IdleLife)
	wantUser("a session that was idle too long", session.Tokens{Refresh: idle.Refresh}, "")
}
