package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"dongne/auth/password"
	"dongne/auth/realm"
)

// resetCode has root make a code for a user.
func (s *setting) resetCode(user string, removeFactor bool) string {
	s.t.Helper()
	code, until, err := s.AddReset(s.t.Context(), AddReset{User: user, RemoveFactor: removeFactor, By: "root"}, at(9))
	if err != nil || !until.Equal(s.clock.now().Add(time.Hour)) {
		s.t.Fatalf("a code for %s is good until %v, %v", user, until, err)
	}
	return code
}

// TestReset: a code sets one password, ends all sessions, survives a restart, and is not in the log.
func TestReset(t *testing.T) {
	s := open(t, nil)
	before := s.logIn(ana)
	reset := func(code, to string) error {
		return s.ResetPassword(t.Context(), ResetPassword{Login: " Ana", Code: code, NewPassword: to}, at(2))
	}
	useless, code := s.resetCode(ana, false), s.resetCode(ana, false)
	s.close()
	if all := stored(t, s.config.Dir); !bytes.Contains(all, []byte(ana)) || bytes.Contains(all, []byte(code)) {
		t.Error("the code is in the log, or this test finds nothing there")
	}
	s.reopen()
	wantError(t, "a code that was replaced", reset(useless, other), ErrReset)
	var weak *password.WeakError
	if err := reset(code, "short"); !errors.As(err, &weak) || weak.Field != "new_password" {
		t.Errorf("to a short password: %v", err)
	}
	wantError(t, "a code, as people type it", reset(strings.ToUpper(strings.ReplaceAll(code, "-", " ")), other), nil)
	wantError(t, "a code that was used", reset(code, passes), ErrReset)
	s.wantGood("a session of before", before.Access, false)
	wantError(t, "the password of before", s.tryLogIn(ana, passes, 1), ErrCredentials)
	wantError(t, "the new password", s.tryLogIn(ana, other, 1), nil)

	code = s.resetCode(ana, false)
	s.clock.advance(time.Hour)
	wantError(t, "a code of an hour ago", reset(code, passes), ErrReset)
	_, _, err := s.AddReset(t.Context(), AddReset{User: "nobody", By: "root"}, at(9))
	wantRefused(t, "a code for nobody", err, realm.UserUnknown)
	s.check()
}

// TestResetRefused: all that can be wrong is one to the client, and costs the same: one hash and one entry of the log, in whose
// audit trail is nothing of what was sent.
func TestResetRefused(t *testing.T) {
	s := open(t, nil)
	code := s.resetCode("bo", false)
	s.apply(&realm.SetDisabled{User: "bo", Disabled: true, By: "root"})
	for i, q := range []ResetPassword{{Login: ana, Code: code}, {Login: "bo", Code: code}, {Login: "nobody", Code: code}, {Login: code, Code: code},
		{Login: ana}, {Login: ana, Code: strings.Repeat("x", 1<<20)}, {Login: strings.Repeat("ㅋ", 100_000), Code: code}, {}} {
		q.NewPassword = other
		before := s.slots()
		err := s.ResetPassword(t.Context(), q, at(100+i))
		if !errors.Is(err, ErrReset) || err.Error() != ErrReset.Error() {
			t.Errorf("reset %d: %v", i, err)
		}
		if n := s.slots() - before; n != 1 {
			t.Errorf("reset %d wrote %d slots", i, n)
		}
	}
	events := s.events(realm.EventResetRefused)
	if text := fmt.Sprintf("%+v", events); len(events) != 8 || strings.Contains(text, code) || strings.Contains(text, "nobody") {
		t.Errorf("the audit trail: %s", text)
	}
}

// TestResetOnce: of many who use a code at once, one sets the password.
func TestResetOnce(t *testing.T) {
	s := open(t, nil)
	code := s.resetCode(ana, false)
	wantOne(t, "resets with one code", 8, ErrReset, func(i int) error {
		return s.ResetPassword(context.WithoutCancel(t.Context()), ResetPassword{ana, code, fmt.Sprintf("%d more birds by the lake", i)}, at(i))
	})
}

// TestResetFactor: a second factor stays unless the code removes it, and who has one needs it to make codes, each of its codes once.
func TestResetFactor(t *testing.T) {
	s := open(t, nil)
	s.enrolled(ana)

	reset := func(removeFactor bool) error {
		return s.ResetPassword(t.Context(), ResetPassword{ana, s.resetCode(ana, removeFactor), other}, at(1))
	}
	wantError(t, "a reset", reset(false), nil)
	wantError(t, "a log-in after it", s.tryLogIn(ana, other, 1), ErrFactorNeeded)
	wantError(t, "a reset that removes the second factor", reset(true), nil)
	wantError(t, "a log-in after it", s.tryLogIn(ana, other, 1), nil)

	secret, _ := s.enrolled("root")
	s.clock.advance(time.Minute)
	add := func(code string) error {
		_, _, err := s.AddReset(t.Context(), AddReset{User: ana, By: "root", Code: code}, at(1))
		return err
	}
	wantError(t, "without the administrator's second factor", add(""), ErrFactorNeeded)
	wantError(t, "with a wrong code", add("123"), ErrFactor)
	code := s.code(secret)
	wantError(t, "with a code", add(code), nil)
	wantError(t, "with the same code", add(code), ErrFactor)
	s.check()
}

// TestResetGuessing: wrong codes are slowed like wrong passwords.
func TestResetGuessing(t *testing.T) {
	s := open(t, nil)
	attemptsUntilThrottled(t, func(i int) error {
		return s.ResetPassword(t.Context(), ResetPassword{ana, "x", other}, at(i))
	})
}

// TestResetUnderAttack: those who guess a password do not keep out who has a code, wherever he is.
func TestResetUnderAttack(t *testing.T) {
	s := open(t, nil)
	code := s.resetCode(ana, false)
	attemptsUntilThrottled(t, func(i int) error { return s.tryLogIn(ana, other, 100+i) })
	wantError(t, "a reset", s.ResetPassword(t.Context(), ResetPassword{ana, code, other}, at(2)), nil)
	wantError(t, "a log-in after it", s.tryLogIn(ana, other, 2), nil)
}

// leaving is the context of a client who goes away when his request is about to be written down: its deadline is asked for then.
type leaving struct {
	context.Context
	leave context.CancelFunc
}

func (l leaving) Deadline() (time.Time, bool) {
	l.leave()
	return l.Context.Deadline()
}

// TestResetHangingUp: who goes away before he is answered has tried a code.
func TestResetHangingUp(t *testing.T) {
	s := open(t, nil)
	attemptsUntilThrottled(t, func(i int) error {
		ctx, leave := context.WithCancel(t.Context())
		return s.ResetPassword(leaving{ctx, leave}, ResetPassword{ana, "x", other}, at(i))
	})
}

// TestResetAtBusyAddress: an administrator can help when many others have failed to log in from where he is.
func TestResetAtBusyAddress(t *testing.T) {
	s := open(t, nil)
	secret, _ := s.enrolled("root")
	s.clock.advance(30 * time.Second) // to the next code of the second factor
	attemptsUntilThrottled(t, func(i int) error { return s.tryLogIn(fmt.Sprint("n", i), other, 1) })
	_, _, err := s.AddReset(t.Context(), AddReset{User: ana, By: "root", Code: s.code(secret)}, at(1))
	wantError(t, "a code, at an address that must wait", err, nil)
}
