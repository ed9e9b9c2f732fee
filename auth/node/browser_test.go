package node

import (
	"testing"
	"time"

	"dongne/auth/realm"
	"dongne/internal/session"
)

// TestJudgeBrowser: a proxy that gives the browser no new tokens learns for as long as the session lives whose it is, and changes nothing
// about it by asking.
func TestJudgeBrowser(t *testing.T) {
	s := open(t, nil)
	want := func(what string, held session.Tokens, user string) {
		t.Helper()
		v, err := s.Judge(t.Context(), "shop", Credentials{Cookie: held})
		if v.User != user || (err == nil) != (user != "") {
			t.Errorf("%s: %+v, %v; want %q", what, v, err, user)
		}
		if err != nil {
			wantError(t, what, err, ErrNobody)
		}
	}

	first := s.logIn(ana)
	want("both tokens", session.Tokens{Access: first.Access, Refresh: first.Refresh}, ana)
	want("the access token", session.Tokens{Access: first.Access}, ana)
	s.clock.advance(29 * 24 * time.Hour)
	want("weeks later", session.Tokens{Access: first.Access, Refresh: first.Refresh}, ana)
	want("weeks later, without the refresh token", session.Tokens{Access: first.Access}, "")
	second := s.rotate(first.Refresh) // asking has left it as it was
	want("the token before", session.Tokens{Refresh: first.Refresh}, ana)
	third := s.rotate(second.Refresh)
	want("one that is older", session.Tokens{Refresh: first.Refresh}, "")
	want("the current one, after that", session.Tokens{Refresh: third.Refresh}, ana)
	forged, _ := realm.ParseToken(third.Refresh)
	forged[len(forged)-1] ^= 1
	want("a forged one", session.Tokens{Refresh: forged.String()}, "")
	want("nonsense", session.Tokens{Access: "x", Refresh: "x"}, "")
	want("nothing", session.Tokens{}, "")
	if v, err := s.Judge(t.Context(), "shop", Credentials{Bearer: "x", Cookie: session.Tokens{Refresh: third.Refresh}}); err == nil {
		t.Errorf("a bad token beside a good session: %+v", v)
	}
	s.revoke(third.Refresh)
	want("after the log-out", session.Tokens{Access: third.Access, Refresh: third.Refresh}, "")
	idle := s.logIn(ana)
	s.clock.advance(realm.IdleLife)
	want("a session that was idle too long", session.Tokens{Refresh: idle.Refresh}, "")
}
