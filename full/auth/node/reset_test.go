package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"dongne/full/auth/password"
	"dongne/full/auth/realm"
)

// resetCode returns a reset code that the administrator root creates for a user.
func (s *testNode) resetCode(user string, removeFactor bool) string {
	s.t.Helper()
	code, until, err := s.AddReset(s.t.Context(),
		AddReset{User: user, RemoveFactor: removeFactor, By: "root"}, fromIP(9))
	if err != nil || !until.Equal(s.clock.now().Add(time.Hour)) {
		s.t.Fatalf("AddReset(%s) expires at %v with error %v, want an hour from now and nil", user, until, err)
	}
	return code
}

// A reset code survives a restart, and is not stored in plain text. Using it revokes all of the
// user's sessions.
func TestResetCodeSetsPasswordOnce(t *testing.T) {
	s := openTestNode(t, nil)
	before := s.logIn(ana)
	reset := func(code, newPassword string) error {
		return s.ResetPassword(t.Context(),
			ResetPassword{Login: " Ana", Code: code, NewPassword: newPassword}, fromIP(2))
	}
	replaced, code := s.resetCode(ana, false), s.resetCode(ana, false)
	s.close()
	stored := readAllFiles(t, s.config.Dir)
	if !bytes.Contains(stored, []byte(ana)) || bytes.Contains(stored, []byte(code)) {
		t.Error("the stored files must contain the login, but not the reset code")
	}
	s.reopen()
	wantError(t, "a code that was replaced", reset(replaced, otherPassword), ErrReset)
	var fieldErr *password.FieldError
	if err := reset(code, "short"); !errors.As(err, &fieldErr) || fieldErr.Field != "new_password" {
		t.Errorf("ResetPassword with a short password = %v, want a FieldError for new_password", err)
	}
	wantError(t, "a code, as people type it",
		reset(strings.ToUpper(strings.ReplaceAll(code, "-", " ")), otherPassword), nil)
	wantError(t, "a code that was used", reset(code, testPassword), ErrReset)
	s.wantValid("a session from before the reset", before.Access, false)
	wantError(t, "the old password", s.tryLogIn(ana, testPassword, 1), ErrCredentials)
	wantError(t, "the new password", s.tryLogIn(ana, otherPassword, 1), nil)

	code = s.resetCode(ana, false)
	s.clock.advance(time.Hour)
	wantError(t, "an expired code", reset(code, testPassword), ErrReset)
	_, _, err := s.AddReset(t.Context(), AddReset{User: "nobody", By: "root"}, fromIP(9))
	wantRejected(t, "a code for an unknown user", err, realm.UserUnknown)
	s.checkInvariants()
}

// Every failed reset gives the same error and writes one log entry. The audit log does not contain
// the typed code or an unknown login.
func TestRejectedResetsAreIndistinguishable(t *testing.T) {
	s := openTestNode(t, nil)
	code := s.resetCode("bo", false)
	s.apply(&realm.SetDisabled{User: "bo", Disabled: true, By: "root"})
	for i, req := range []ResetPassword{
		{Login: ana, Code: code},
		{Login: "bo", Code: code},
		{Login: "nobody", Code: code},
		{Login: code, Code: code},
		{Login: ana},
		{Login: ana, Code: strings.Repeat("x", 1<<20)},
		{Login: strings.Repeat("ㅋ", 100_000), Code: code},
		{},
	} {
		req.NewPassword = otherPassword
		before := s.slotCount()
		err := s.ResetPassword(t.Context(), req, fromIP(100+i))
		if !errors.Is(err, ErrReset) || err.Error() != ErrReset.Error() {
			t.Errorf("case %d: ResetPassword = %v, want exactly ErrReset", i, err)
		}
		if n := s.slotCount() - before; n != 1 {
			t.Errorf("case %d: ResetPassword wrote %d slots, want 1", i, n)
		}
	}
	events := s.events(realm.EventResetRefused)
	text := fmt.Sprintf("%+v", events)
	if len(events) != 8 || strings.Contains(text, code) || strings.Contains(text, "nobody") {
		t.Errorf("audit events = %s, want 8 without the code or the unknown login", text)
	}
}

func TestConcurrentResetsWithOneCode(t *testing.T) {
	s := openTestNode(t, nil)
	code := s.resetCode(ana, false)
	wantOneSuccess(t, "resets with one code", 8, ErrReset, func(i int) error {
		req := ResetPassword{Login: ana, Code: code, NewPassword: fmt.Sprintf("%d more birds by the lake", i)}
		return s.ResetPassword(context.WithoutCancel(t.Context()), req, fromIP(i))
	})
}

// A reset keeps the user's second factor unless the reset code was created to remove that factor.
// An administrator who has a second factor must send an unused TOTP code to create a reset code.
func TestResetAndSecondFactors(t *testing.T) {
	s := openTestNode(t, nil)
	s.enrollSecondFactor(ana)

	reset := func(removeFactor bool) error {
		req := ResetPassword{Login: ana, Code: s.resetCode(ana, removeFactor), NewPassword: otherPassword}
		return s.ResetPassword(t.Context(), req, fromIP(1))
	}
	wantError(t, "a reset", reset(false), nil)
	wantError(t, "a log-in after it", s.tryLogIn(ana, otherPassword, 1), ErrFactorNeeded)
	wantError(t, "a reset that removes the second factor", reset(true), nil)
	wantError(t, "a log-in after it", s.tryLogIn(ana, otherPassword, 1), nil)

	secret, _ := s.enrollSecondFactor("root")
	s.clock.advance(time.Minute)
	add := func(code string) error {
		_, _, err := s.AddReset(t.Context(), AddReset{User: ana, By: "root", Code: code}, fromIP(1))
		return err
	}
	wantError(t, "without the administrator's second factor", add(""), ErrFactorNeeded)
	wantError(t, "with a wrong code", add("123"), ErrFactorWrong)
	code := s.totpCode(secret)
	wantError(t, "with a code", add(code), nil)
	wantError(t, "with the same code", add(code), ErrFactorWrong)
	s.checkInvariants()
}

func TestWrongResetCodesAreThrottled(t *testing.T) {
	s := openTestNode(t, nil)
	attemptsUntilThrottled(t, func(i int) error {
		req := ResetPassword{Login: ana, Code: "x", NewPassword: otherPassword}
		return s.ResetPassword(t.Context(), req, fromIP(i))
	})
}

// An attacker's password guesses do not lock out a user who has a reset code, even if the user is
// at a new IP address.
func TestResetWorksWhileLoginIsThrottled(t *testing.T) {
	s := openTestNode(t, nil)
	code := s.resetCode(ana, false)
	attemptsUntilThrottled(t, func(i int) error { return s.tryLogIn(ana, otherPassword, 100+i) })
	req := ResetPassword{Login: ana, Code: code, NewPassword: otherPassword}
	wantError(t, "a reset", s.ResetPassword(t.Context(), req, fromIP(2)), nil)
	wantError(t, "a log-in after it", s.tryLogIn(ana, otherPassword, 2), nil)
}

// A cancelOnDeadline is a context that cancels itself when its Deadline method is called, which
// happens when Node.propose sets its timeout. That simulates a client that disconnects just before
// its request is written to the log.
type cancelOnDeadline struct {
	context.Context
	cancel context.CancelFunc
}

func (l cancelOnDeadline) Deadline() (time.Time, bool) {
	l.cancel()
	return l.Context.Deadline()
}

func TestDisconnectCountsAsFailedReset(t *testing.T) {
	s := openTestNode(t, nil)
	attemptsUntilThrottled(t, func(i int) error {
		ctx, cancel := context.WithCancel(t.Context())
		req := ResetPassword{Login: ana, Code: "x", NewPassword: otherPassword}
		return s.ResetPassword(cancelOnDeadline{ctx, cancel}, req, fromIP(i))
	})
}

// An administrator can create a reset code from an IP address at which many other users have failed
// to log in.
func TestAddResetWorksFromThrottledAddress(t *testing.T) {
	s := openTestNode(t, nil)
	secret, _ := s.enrollSecondFactor("root")
	s.clock.advance(30 * time.Second) // advance to the next TOTP code
	attemptsUntilThrottled(t, func(i int) error { return s.tryLogIn(fmt.Sprint("n", i), otherPassword, 1) })
	_, _, err := s.AddReset(t.Context(), AddReset{User: ana, By: "root", Code: s.totpCode(secret)}, fromIP(1))
	wantError(t, "AddReset from a throttled address", err, nil)
}
