package node

import (
	"bytes"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/auth/realm"
	"dongne/internal/sharedlog/filelog"
	"dongne/internal/token"
)

// TestClientCannotHaveUserID: a client cannot get the id of a user who was there before it, or its tokens would speak for him.
func TestClientCannotHaveUserID(t *testing.T) {
	s := openTestNode(t, nil)
	wantError(t, "sign up", s.SignUp(t.Context(), SignUp{Login: "mailer", Password: testPassword}, fromIP(1)), nil)
	withMailer(&s.config)
	s.wantOpenError(`CLIENTS: "mailer"`)
}

// TestChangingAlgorithmRotatesKey: TOKEN_ALG also counts in a folder that has keys, as soon as verifiers have the new one.
func TestChangingAlgorithmRotatesKey(t *testing.T) {
	s := openTestNode(t, nil)
	old := s.logIn(ana)
	for range 2 {
		s.config.Alg = token.EdDSA
		s.restart()
	}
	if set, err := s.Keys(); err != nil || len(set) != 2 {
		t.Errorf("%d keys after a change of the algorithm and a restart, %v", len(set), err)
	}
	s.wantValid("of the old key", old.Access, true)
	s.clock.advance(s.config.KeyCache)
	if head := joseHeader(s.logIn(ana).Access); !strings.Contains(head, "EdDSA") {
		t.Errorf("signed by %s", head)
	}
}

// TestClockBehindLogIsReported: a log whose time is ahead, since some clock was, is told of: nothing expires in it.
func TestClockBehindLogIsReported(t *testing.T) {
	var lines bytes.Buffer
	s := openTestNode(t, func(c *Config) { c.Logger = slog.New(slog.NewTextHandler(&lines, nil)) })
	s.clock.advance(time.Hour)
	s.logIn(ana)
	s.restart()
	if strings.Contains(lines.String(), "behind") {
		t.Error("a clock that is right is told of")
	}
	s.clock.advance(-time.Hour)
	s.restart()
	if !strings.Contains(lines.String(), "the clock is behind the log") || !strings.Contains(lines.String(), "by=1h0m0s") {
		t.Errorf("log lines:\n%s", &lines)
	}
}

// TestTokenRevocationsLeaveSpaceForLogouts: however many access tokens are revoked, log-outs find room, here and at the verifiers.
func TestTokenRevocationsLeaveSpaceForLogouts(t *testing.T) {
	s := openTestNode(t, nil)
	p, last := s.logIn(ana), s.logIn(ana)
	s.revoke(last.Access)
	var requests sync.WaitGroup
	for worker := range 512 { // concurrent requests share slots
		requests.Go(func() {
			for i := range maxTokenRevocations / 512 {
				s.apply(&realm.RevokeToken{ID: realm.TokenID{byte(worker), byte(worker >> 8), byte(i)}})
			}
		})
	}
	requests.Wait()
	wantRejected(t, "one more", s.Revoke(t.Context(), p.Access, fromIP(1)), realm.Full)
	s.revoke(last.Access)
	s.revoke(p.Refresh)
	s.wantValid("logged out", p.Access, false)
}

// TestFileLogIsTrimmed: a log in files does not grow for ever, and what people had is there without its beginning.
func TestFileLogIsTrimmed(t *testing.T) {
	s := openTestNode(t, nil)
	p := s.logIn(ana)
	for range 2 {
		s.restart()
		if first, slot := s.engine.(*filelog.Log).First(), s.state.Position().Slot; first < 2 || first > slot {
			t.Errorf("the log begins with slot %d, and ends with %d", first, slot)
		}
		p = s.rotate(p.Refresh)
	}
}
