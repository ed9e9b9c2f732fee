package node

import (
	"bytes"
	"testing"
	"time"

	"dongne/auth/realm"
)

// TestLeave: who leaves says his password, unless he logged in just now; what was known of him goes from the disk, too.
func TestLeave(t *testing.T) {
	s := open(t, func(c *Config) { c.NameKept = time.Hour })

	old := s.logIn(ana)
	s.clock.advance(recentMax + time.Second)
	wantError(t, "without the password", s.Leave(t.Context(), ana, "", in(old)), ErrRecent)
	wantError(t, "with a wrong one", s.Leave(t.Context(), ana, other, in(old)), ErrCredentials)
	wantError(t, "after a log-in", s.Leave(t.Context(), ana, "", in(s.logIn(ana))), nil)
	wantError(t, "to refresh her session", s.tryRefresh(old.Refresh), ErrGrant)
	wantError(t, "bo, with his password", s.Leave(t.Context(), "bo", passes, at(1)), nil)

	s.restart()
	s.logIn("root") // a slot more
	s.close()
	if bytes.Contains(stored(t, s.config.Dir), []byte(ana+"@example.com")) {
		t.Error("the address of a deleted user is on the disk")
	}
	s.reopen() // SEED names them still
	s.clock.advance(time.Hour)
	s.logIn("root")
	wantError(t, "somebody else signs up", s.SignUp(t.Context(), SignUp{Login: ana, Password: passes}, at(2)), nil)
	if id := s.UserID(ana); id == ana || id == "" {
		t.Errorf("who has the login now has the id %q", id)
	}
	s.check()
}

// TestLeaveFromApp: an app gets a new session wherever its user is logged in, also if that was long ago.
func TestLeaveFromApp(t *testing.T) {
	s := open(t, nil)
	logIn := in(s.logIn(ana)).Session
	s.clock.advance(recentMax + time.Second)
	app := realm.SessionParams{Session: realm.GrantSession("code"), Token: realm.Hash{1}, Client: "shop"}
	s.apply(&realm.AddGrant{Session: app.Session, Grant: realm.Grant{User: ana, LogIn: logIn, Client: "shop"}})
	s.apply(&realm.UseGrant{SessionParams: app})
	from := at(1)
	from.Session = app.Session
	wantError(t, "without the password", s.Leave(t.Context(), ana, "", from), ErrRecent)
	wantError(t, "with it", s.Leave(t.Context(), ana, passes, from), nil)
}

// TestLeaveWithLegacy: nor is a token of an older system a log-in, which may be as old as that.
func TestLeaveWithLegacy(t *testing.T) {
	s := open(t, nil)
	s.importLegacy("old", ana, start.Add(time.Hour))
	p := must(s.Exchange(t.Context(), "old", at(1)))
	wantError(t, "to leave with it", s.Leave(t.Context(), ana, "", in(p)), ErrRecent)
}

// TestProfile: a name is changed at once; a login and an e-mail address by who is sure.
func TestProfile(t *testing.T) {
	s := open(t, func(c *Config) { c.NameKept = time.Hour })
	change := func(p Profile, text string) error {
		return s.ChangeProfile(t.Context(), ana, p, text, at(1))
	}
	name, login, taken, email := "아나", "Anna", "bo", "anna@example.com"
	wantError(t, "a name", change(Profile{Name: &name}, ""), nil)
	wantError(t, "a login without the password", change(Profile{Login: &login}, ""), ErrRecent)
	wantError(t, "an address without the password", change(Profile{Email: &email}, ""), ErrRecent)
	wantError(t, "both with it", change(Profile{Login: &login, Email: &email}, passes), nil)
	wantRefused(t, "another's login", change(Profile{Login: &taken}, passes), realm.LoginTaken)
	s.logIn("anna")
	if u := s.User(ana); u.Name != name || u.Login != "anna" || u.Methods.EnteredEmail() != email {
		t.Errorf("she is %+v", u)
	}
}
