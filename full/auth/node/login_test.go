package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/full/auth/password"
	"dongne/full/auth/realm"
)

// A sign-up with a taken login gives the same result, and writes as many log entries, as one with a
// free login. A sign-up with an invalid field returns an error and writes nothing.
func TestSignUpValidatesAndHidesTakenLogins(t *testing.T) {
	s := openTestNode(t, func(c *Config) {
		withMailer(c)
		c.Demo = true
	})
	for i, test := range []struct {
		req  SignUp
		code string // the expected error code, or "" for success
	}{
		{SignUp{Login: "New", Password: testPassword, Name: "새 이웃", Email: "new+x@example.co.kr"}, ""},
		{SignUp{Login: "new", Password: otherPassword}, ""}, // taken by the first case
		{SignUp{Login: ana, Password: otherPassword}, ""},   // taken by a seeded user
		{SignUp{Login: "mail@example.com", Password: testPassword}, ""},
		{SignUp{Login: "mailer", Password: testPassword}, ""},
		{SignUp{Login: "a b", Password: testPassword}, "login-invalid"},
		{SignUp{Login: "", Password: testPassword}, "login-invalid"},
		{SignUp{Login: strings.Repeat("a", 65), Password: testPassword}, "login-invalid"},
		{SignUp{Login: "k", Password: "fourteen chars"}, password.CodeShort},
		{SignUp{Login: "k", Password: strings.Repeat("a long one ", 100)}, password.CodeLong},
		{SignUp{Login: "k", Password: strings.Repeat("x", 1<<20)}, password.CodeLong},
		{SignUp{Login: "k", Password: "passwordpassword"}, password.CodeCommon},
		{SignUp{Login: "minji", Password: "my name is minji"}, password.CodeLogin},
		{SignUp{Login: "k", Password: testPassword, Name: "a\nb"}, "name-invalid"},
		{SignUp{Login: "k", Password: testPassword, Name: strings.Repeat("n", 129)}, "name-invalid"},
		{SignUp{Login: "k", Password: testPassword, Email: "k"}, "email-invalid"},
		{SignUp{Login: "k", Password: testPassword, Email: "k@example.com, x@example.com"}, "email-invalid"},
		{SignUp{Login: "k", Password: testPassword, Email: "k@"}, "email-invalid"},
		{SignUp{Login: "k", Password: testPassword,
			Email: strings.Repeat("k", 60) + "@" + strings.Repeat("e", 200)}, "email-invalid"},
	} {
		before := s.slotCount()
		err := s.SignUp(t.Context(), test.req, fromIP(i))
		var fieldErr *password.FieldError
		errors.As(err, &fieldErr)
		wantSuccess := test.code == ""
		hasWrongCode := fieldErr != nil && fieldErr.Code != test.code
		if (err == nil) != wantSuccess || hasWrongCode {
			t.Errorf("case %d: SignUp = %v, want the error code %q", i, err, test.code)
		}
		wrote := s.slotCount() - before
		if (wantSuccess && wrote != 1) || (!wantSuccess && wrote != 0) {
			t.Errorf("case %d: SignUp wrote %d slots, want 1 for a valid request and 0 otherwise", i, wrote)
		}
	}
	if id := s.logIn("new").User; id != "new" {
		t.Errorf(`the login "new" has the ID %q, want "new"`, id)
	}
	// An e-mail address is private, and "mailer" is a client's ID, so neither can be a user's ID.
	for _, login := range []string{"mail@example.com", " Mailer "} {
		if id := s.logIn(login).User; !strings.HasPrefix(id, "u_") {
			t.Errorf("%s has the ID %q, want a generated one", login, id)
		}
	}
	wantError(t, "the password of a later sign-up", s.tryLogIn(ana, otherPassword, 2), ErrCredentials)
}

// A wrong password, an unknown login, a disabled user and a malformed login all give the same
// error, and each writes one log entry. The audit log does not contain the typed password or an
// unknown login.
func TestRejectedLoginsAreIndistinguishable(t *testing.T) {
	s := openTestNode(t, nil)
	s.apply(&realm.SetDisabled{User: "bo", Disabled: true, By: "root"})
	for i, req := range []LogIn{
		{Login: ana, Password: otherPassword},
		{Login: "nobody", Password: testPassword},
		{Login: "bo", Password: testPassword},
		{Login: "bo", Password: otherPassword},
		{Login: ana, Password: strings.Repeat("x", 1<<20)},
		{Login: ana},
		{Login: testPassword, Password: testPassword},
		{Login: strings.Repeat("ㅋ", 100_000), Password: testPassword},
		{},
	} {
		before := s.slotCount()
		_, err := s.LogIn(t.Context(), req, fromIP(100+i))
		wantError(t, fmt.Sprint("log-in ", i), err, ErrCredentials)
		if err == nil || err.Error() != ErrCredentials.Error() {
			t.Errorf("case %d: LogIn = %v, want exactly the text of ErrCredentials", i, err)
		}
		if n := s.slotCount() - before; n != 1 {
			t.Errorf("case %d: LogIn wrote %d slots, want 1", i, n)
		}
	}
	events := s.events("")
	if len(events) < 9 {
		t.Errorf("got %d audit events, want at least 9", len(events))
	}
	for _, e := range events {
		// "heron" and "magpie" are words from the two passwords.
		text := fmt.Sprintf("%+v", e)
		if strings.Contains(text, "heron") || strings.Contains(text, "magpie") ||
			strings.Contains(text, "nobody") {
			t.Errorf("an audit event contains the typed login or password: %s", text)
		}
	}
}

// Changing a password requires the old one, and revokes the other sessions and the legacy tokens.
// Only one of several concurrent changes succeeds.
func TestPasswordChange(t *testing.T) {
	s := openTestNode(t, nil)
	p, otherSession := s.logIn(ana), s.logIn(ana)
	session := fromSession(p).Session
	s.importLegacy("an old session", ana, testStart.Add(time.Hour))
	change := func(oldPassword, newPassword string) error {
		return s.SetPassword(t.Context(), ana, oldPassword, newPassword, session, fromIP(1))
	}
	wantError(t, "with a wrong password", change(otherPassword, "six white swans rest"), ErrCredentials)
	var fieldErr *password.FieldError
	if err := change(testPassword, "short"); !errors.As(err, &fieldErr) || fieldErr.Field != "new_password" {
		t.Errorf("SetPassword with a short password = %v, want a FieldError for new_password", err)
	}
	wantError(t, "change", change(testPassword, otherPassword), nil)
	s.wantValid("the session that changed it", p.Access, true)
	s.wantValid("another session", otherSession.Access, false)
	wantError(t, "another session's refresh", s.tryRefresh(otherSession.Refresh), ErrGrant)
	_, err := s.Exchange(t.Context(), "an old session", fromIP(1))
	wantError(t, "a legacy token", err, ErrGrant)
	wantError(t, "the old password", s.tryLogIn(ana, testPassword, 1), ErrCredentials)
	wantOneSuccess(t, "changes from one password", 8, ErrCredentials, func(i int) error {
		err := change(otherPassword, fmt.Sprintf("%d more birds by the lake", i))
		// The rejection realm.Stale means that another change succeeded after this one had checked
		// the password. Count that as a wrong password too.
		if err != nil && IgnoreRejection(err, realm.Stale) == nil {
			return ErrCredentials
		}
		return err
	})
}

// A second factor is required as soon as it is confirmed. Each TOTP code and each recovery code
// works only once.
func TestSecondFactorCodesWorkOnce(t *testing.T) {
	s := openTestNode(t, nil)
	logIn := func(code string) error {
		_, err := s.LogIn(t.Context(), LogIn{Login: ana, Password: testPassword, Code: code}, fromIP(1))
		return err
	}
	_, err := s.EnrollTOTP(t.Context(), ana, otherPassword, fromIP(1))
	wantError(t, "EnrollTOTP with a wrong password", err, ErrCredentials)
	must(s.EnrollTOTP(t.Context(), ana, testPassword, fromIP(1)))
	wantError(t, "before it is confirmed", logIn(""), nil)
	secret, codes := s.enrollSecondFactor(ana)

	wantError(t, "the code that confirmed it", logIn(s.totpCode(secret)), ErrFactorWrong)
	s.clock.advance(30 * time.Second)
	wantError(t, "with a code", logIn(s.totpCode(secret)), nil)
	wantError(t, "with the same code", logIn(s.totpCode(secret)), ErrFactorWrong)
	s.clock.advance(time.Hour)
	for _, code := range []string{s.totpCode(secret), codes[4]} { // a TOTP code and a recovery code
		wantOneSuccess(t, "log-ins with one code", 4, ErrFactorWrong, func(int) error { return logIn(code) })
	}
	s.checkInvariants()
}

// Guesses are throttled per address and per user. The owner can always log in from a known address,
// even after a restart, and from a new address once the attack has ended.
func TestPasswordGuessingIsThrottled(t *testing.T) {
	s := openTestNode(t, nil)
	s.logIn(ana) // from address 1
	guess := func(login string, addressIndex int) (throttled bool) {
		err := s.tryLogIn(login, otherPassword, addressIndex)
		var throttledErr *ThrottledError
		if errors.As(err, &throttledErr) {
			if throttledErr.Wait <= 0 || throttledErr.Wait > 15*time.Minute {
				t.Fatalf("Wait = %v, want more than 0 and at most 15 minutes", throttledErr.Wait)
			}
			return true
		}
		wantError(t, "a guess", err, ErrCredentials)
		return false
	}
	admitted := 0
	for i := range 1000 {
		if !guess(fmt.Sprint("user", i), 2) {
			admitted++
		}
	}
	if admitted < 50 || admitted > 120 {
		t.Errorf("%d guesses from one address were admitted, want 50 to 120", admitted)
	}
	admitted = 0
	for i := range 1000 {
		if !guess(ana, 1000+i) {
			admitted++
		}
	}
	if admitted < 5 || admitted > 20 {
		t.Errorf("%d guesses for one user were admitted, want 5 to 20", admitted)
	}
	s.logIn(ana) // the owner's known address is not throttled
	err := s.tryLogIn(ana, testPassword, 3)
	var throttledErr *ThrottledError
	if !errors.As(err, &throttledErr) {
		t.Errorf("LogIn from a new address during the attack = %v, want a ThrottledError", err)
	}
	s.restart()
	for i := range 1000 {
		guess(ana, 1000+i)
	}
	s.logIn(ana)
	s.clock.advance(15 * time.Minute)
	wantError(t, "from a new address after the attack", s.tryLogIn(ana, testPassword, 3), nil)
}

func TestIdenticalConcurrentLoginsAreNotThrottled(t *testing.T) {
	s := openTestNode(t, nil)
	const workers = 64
	var wg sync.WaitGroup
	sessions := make(chan string, workers)
	for range workers {
		wg.Go(func() {
			p, err := s.LogIn(t.Context(), LogIn{Login: ana, Password: testPassword}, fromIP(5))
			if err != nil {
				t.Errorf("one of %d concurrent logins failed: %v", workers, err)
			}
			sessions <- p.Session
		})
	}
	wg.Wait()
	close(sessions)
	distinct := map[string]bool{}
	for id := range sessions {
		distinct[id] = true
	}
	if len(distinct) != workers {
		t.Errorf("got %d distinct sessions, want %d", len(distinct), workers)
	}
}

func TestDisconnectCountsAsFailedLogin(t *testing.T) {
	s := openTestNode(t, nil)
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	attemptsUntilThrottled(t, func(i int) error {
		_, err := s.LogIn(canceled, LogIn{Login: ana, Password: otherPassword}, fromIP(i))
		return err
	})
}

// Sign-ups are throttled, because they could be used to probe for existing logins.
func TestSignUpsAreThrottled(t *testing.T) {
	s := openTestNode(t, nil)
	n := attemptsUntilThrottled(t, func(i int) error {
		return s.SignUp(t.Context(), SignUp{Login: fmt.Sprint("n", i), Password: testPassword}, fromIP(7))
	})
	if n > 20 {
		t.Errorf("%d sign-ups from one address were admitted, want at most 20", n)
	}
	if text := (&ThrottledError{time.Millisecond}).Error(); !strings.HasSuffix(text, "in 1s") {
		t.Errorf("the error for a wait of 1 ms is %q, want it rounded up to 1s", text)
	}
}
