package node

import (
	"bytes"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/full/auth/realm"
	"dongne/full/internal/sharedlog/filelog"
	"dongne/full/internal/token"
)

// A client in CLIENTS cannot have the ID of an existing user, because services would mistake the
// client's tokens for that user's.
func TestClientCannotHaveUserID(t *testing.T) {
	s := openTestNode(t, func(c *Config) { c.Demo = true })
	wantError(t, "sign up", s.SignUp(t.Context(), SignUp{Login: "mailer", Password: testPassword}, fromIP(1)), nil)
	withMailer(&s.config)
	s.wantOpenError(`CLIENTS: "mailer"`)
}

// A changed TOKEN_ALG also applies to an existing store. The new algorithm is used once verifiers
// have had time to fetch the new key.
func TestChangingAlgorithmRotatesKey(t *testing.T) {
	s := openTestNode(t, nil)
	old := s.logIn(ana)
	for range 2 {
		s.config.Alg = token.EdDSA
		s.restart()
	}
	if set, err := s.Keys(); err != nil || len(set) != 2 {
		t.Errorf("after changing the algorithm and restarting twice, Keys = %d keys, %v; want 2, nil",
			len(set), err)
	}
	s.wantValid("a token of the old key", old.Access, true)
	s.clock.advance(s.config.KeyCache)
	if head := joseHeader(s.logIn(ana).Access); !strings.Contains(head, "EdDSA") {
		t.Errorf("token header = %s, want EdDSA", head)
	}
}

// Nothing expires while the log's time is ahead of the clock, so the node warns at startup.
func TestClockBehindLogIsReported(t *testing.T) {
	var lines bytes.Buffer
	s := openTestNode(t, func(c *Config) { c.Logger = slog.New(slog.NewTextHandler(&lines, nil)) })
	s.clock.advance(time.Hour)
	s.logIn(ana)
	s.restart()
	if strings.Contains(lines.String(), "behind") {
		t.Error("the node warned about a correct clock")
	}
	s.clock.advance(-time.Hour)
	s.restart()
	if !strings.Contains(lines.String(), "the clock is behind the log") ||
		!strings.Contains(lines.String(), "by=1h0m0s") {
		t.Errorf("want a warning that the clock is behind by 1h, got:\n%s", &lines)
	}
}

// Revoked access tokens cannot fill the list of revocations, so sessions can always be revoked.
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
	wantRejected(t, "revoking one more access token", s.Revoke(t.Context(), p.Access, fromIP(1)), realm.Full)
	s.revoke(last.Access) // revoking an already revoked token still succeeds
	s.revoke(p.Refresh)
	s.wantValid("logged out", p.Access, false)
}

// Each restart trims the start of the log, and sessions survive that.
func TestFileLogIsTrimmed(t *testing.T) {
	s := openTestNode(t, nil)
	p := s.logIn(ana)
	for range 2 {
		s.restart()
		first, slot := s.engine.(*filelog.Log).First(), s.state.Position().Slot
		if first < 2 || first > slot {
			t.Errorf("the log has slots %d to %d, want it to start after slot 1", first, slot)
		}
		p = s.rotate(p.Refresh)
	}
}
