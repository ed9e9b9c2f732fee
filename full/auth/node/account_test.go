package node

import (
	"bytes"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/auth/realm"
	"dongne/full/internal/sharedlog/live"
)

// A deleted user and their pending code leave the disk without further requests. The node then
// stops writing.
func TestDeletedUserIsErased(t *testing.T) {
	if realm.CodeLife > live.FillerDelay {
		t.Error("a code can outlive the last snapshot of an idle log")
	}
	const address = ana + "@example.com"
	for _, restarts := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := openTestNode(t, func(c *Config) { c.Now = time.Now })
			idle := func() (slot uint64) {
				for range 10 {
					if restarts {
						s.restart()
					}
					time.Sleep(150 * time.Second)
				}
				synctest.Wait()
				s.Read(func(state *realm.State) { slot = state.Position().Slot })
				return slot
			}
			s.apply(&realm.AddCode{ID: realm.Hash{1}, Identity: realm.Mail + ":" + address, Code: realm.Hash{2}})
			wantError(t, "DeleteAccount", s.DeleteAccount(t.Context(), ana, testPassword, fromIP(1)), nil)
			slot := idle()
			if bytes.Contains(readAllFiles(t, s.config.Dir), []byte(address)) {
				t.Errorf("with restarts = %v, the address of a deleted user is on the disk", restarts)
			}
			if later := idle(); later != slot {
				t.Errorf("with restarts = %v, the idle log grew from slot %d to %d", restarts, slot, later)
			}
			s.logIn("bo")
		})
	}
}

// The log's time stays ahead after the clock is set, which must not postpone the erasure.
func TestDeletedUserIsErasedAfterClockWasAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ahead atomic.Int64
		ahead.Store(int64(9 * time.Hour))
		now := func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
		s := openTestNode(t, func(c *Config) { c.Now = now })
		s.restart() // This takes a snapshot with the wrong time.
		ahead.Store(0)
		wantError(t, "DeleteAccount", s.DeleteAccount(t.Context(), ana, testPassword, fromIP(1)), nil)
		synctest.Sleep(25 * time.Minute)
		if bytes.Contains(readAllFiles(t, s.config.Dir), []byte(ana+"@example.com")) {
			t.Error("the address of a deleted user is on the disk")
		}
	})
}

// Deleting an account needs the password or a recent login.
func TestDeleteAccountReauthenticates(t *testing.T) {
	s := openTestNode(t, func(c *Config) { c.LoginReservation = time.Hour })

	old := s.logIn(ana)
	s.clock.advance(maxRecentLoginAge + time.Second)
	wantError(t, "without the password", s.DeleteAccount(t.Context(), ana, "", fromSession(old)), ErrLoginNotRecent)
	wantError(t, "with a wrong password",
		s.DeleteAccount(t.Context(), ana, otherPassword, fromSession(old)), ErrCredentials)
	wantError(t, "after a recent login", s.DeleteAccount(t.Context(), ana, "", fromSession(s.logIn(ana))), nil)
	wantError(t, "refresh after the deletion", s.tryRefresh(old.Refresh), ErrGrant)
	wantError(t, "another user, with the password",
		s.DeleteAccount(t.Context(), "bo", testPassword, fromIP(1)), nil)

	s.restart() // SEED still lists the deleted users, but must not recreate them
	s.clock.advance(time.Hour)
	s.logIn("root")
	wantError(t, "a new user signs up with the login",
		s.SignUp(t.Context(), SignUp{Login: ana, Password: testPassword}, fromIP(2)), nil)
	if id := s.UserID("@" + ana); id == ana || id == "" {
		t.Errorf("the new user has the ID %q, want a generated one", id)
	}
	s.checkInvariants()
}

// An app can get a new session at any time, even if the user logged in long ago. Its session
// therefore must not count as a recent login.
func TestAppSessionIsNotARecentLogin(t *testing.T) {
	s := openTestNode(t, nil)
	logIn := fromSession(s.logIn(ana)).Session
	s.clock.advance(maxRecentLoginAge + time.Second)
	app := realm.SessionParams{Session: realm.GrantSession("code"), Token: realm.Hash{1}, Client: "shop"}
	s.apply(&realm.AddGrant{Session: app.Session, Grant: realm.Grant{User: ana, LogIn: logIn, Client: "shop"}})
	s.apply(&realm.UseGrant{SessionParams: app})
	from := fromIP(1)
	from.Session = app.Session
	wantError(t, "without the password", s.DeleteAccount(t.Context(), ana, "", from), ErrLoginNotRecent)
	wantError(t, "with the password", s.DeleteAccount(t.Context(), ana, testPassword, from), nil)
}

// A legacy token may come from a login long ago, so a session that was created in exchange for it
// must not count as a recent login.
func TestLegacySessionIsNotARecentLogin(t *testing.T) {
	s := openTestNode(t, nil)
	s.importLegacy("old", ana, testStart.Add(time.Hour))
	p := must(s.Exchange(t.Context(), "old", fromIP(1)))
	wantError(t, "DeleteAccount without the password",
		s.DeleteAccount(t.Context(), ana, "", fromSession(p)), ErrLoginNotRecent)
}

func TestChangingLoginOrEmailNeedsReauthentication(t *testing.T) {
	s := openTestNode(t, func(c *Config) { c.LoginReservation = time.Hour })
	change := func(p Profile, typedPassword string) error {
		return s.ChangeProfile(t.Context(), ana, p, typedPassword, fromIP(1))
	}
	name, login, taken, email := "아나", "Anna", "bo", "anna@example.com"
	wantError(t, "a name", change(Profile{Name: &name}, ""), nil)
	wantError(t, "a login without the password", change(Profile{Login: &login}, ""), ErrLoginNotRecent)
	wantError(t, "an address without the password", change(Profile{Email: &email}, ""), ErrLoginNotRecent)
	wantError(t, "a login and an address with the password",
		change(Profile{Login: &login, Email: &email}, testPassword), nil)
	wantRejected(t, "another user's login", change(Profile{Login: &taken}, testPassword), realm.LoginTaken)
	s.logIn("anna")
	if u := s.User(ana); u.Name != name || u.Login != "anna" || u.Methods.EnteredEmail() != email {
		t.Errorf("user = %+v, want the new name, login and e-mail address", u)
	}
}
