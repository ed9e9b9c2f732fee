package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dongne/full/auth/password"
	"dongne/full/auth/realm"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/internal/token"
)

// testStart is the initial time of the fake clock.
var testStart = time.Date(2026, 11, 24, 9, 0, 0, 0, time.UTC)

// A clock is a fake clock that moves only when advance is called.
type clock struct{ elapsedNanos atomic.Int64 }

func (c *clock) now() time.Time          { return testStart.Add(time.Duration(c.elapsedNanos.Load())) }
func (c *clock) advance(d time.Duration) { c.elapsedNanos.Add(int64(d)) }

// A lockedRand is a seeded random source that is safe for concurrent use.
type lockedRand struct {
	mu     sync.Mutex
	stream *rand.ChaCha8
}

func newLockedRand(seed byte) *lockedRand {
	return &lockedRand{stream: rand.NewChaCha8([32]byte{seed})}
}

func (l *lockedRand) Read(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.stream.Read(p)
}

const (
	ana           = "ana"
	testPassword  = "five grey herons wade" // the password of every seeded user
	otherPassword = "nine loud magpies sing"
	rounds        = 10 // PBKDF2 iterations
)

// A testNode is a node with its own directory and a fake clock. It can be closed and reopened.
type testNode struct {
	*Node
	t      testing.TB
	clock  *clock
	config Config
}

// openTestNode starts a node with the users ana and bo and the administrator root. If adjustConfig
// is not nil, it can change the configuration first. The node is closed when the test ends.
func openTestNode(t testing.TB, adjustConfig func(c *Config)) *testNode {
	t.Helper()
	s := &testNode{t: t, clock: &clock{}}
	s.config = Config{
		Store:        "file",
		Dir:          t.TempDir(),
		Issuer:       "http://auth.test",
		Alg:          token.ES256,
		Hasher:       password.Config{Rounds: rounds},
		Workers:      2,
		KeyCache:     time.Minute,
		RSAKeyBits:   1024,
		WriteTimeout: testwait.Timeout,
		Now:          s.clock.now,
		Rand:         newLockedRand(1),
		Logger:       slog.New(slog.DiscardHandler),
	}
	for _, login := range []string{ana, "bo", "root"} {
		s.config.Seeds = append(s.config.Seeds, Seed{
			Login: login, Password: testPassword, Email: login + "@example.com",
		})
	}
	s.config.Seeds[2].Groups = []string{"admin"}
	if adjustConfig != nil {
		adjustConfig(&s.config)
	}
	s.reopen()
	t.Cleanup(s.close)
	return s
}

func (s *testNode) reopen() {
	s.t.Helper()
	s.Node = must(Open(context.Background(), s.config))
	testwait.Eventually(s.t, "the verifier is ready", func() bool { return s.verifier.Ready() == nil })
}

func (s *testNode) close() {
	s.t.Helper()
	if s.Node == nil {
		return
	}
	if err := s.Node.Close(); err != nil {
		s.t.Errorf("close: %v", err)
	}
	s.Node = nil
}

func (s *testNode) restart() {
	s.close()
	s.reopen()
}

// wantOpenError closes the node, and checks that opening it with the current configuration fails
// with an error that contains the given text. The error must not reveal a secret. The secrets in
// these tests contain the words "long enough", so wantOpenError searches the error for those words.
func (s *testNode) wantOpenError(text string) {
	s.t.Helper()
	s.close()
	n, err := Open(s.t.Context(), s.config)
	if err == nil {
		n.Close()
	}
	if !strings.Contains(fmt.Sprint(err), text) || strings.Contains(fmt.Sprint(err), "long enough") {
		s.t.Errorf("Open: %v, want an error that has %s and no secret", err, text)
	}
}

// fromIP returns a Requester whose IP address is number n in the network 10.0.0.0/8.
func fromIP(n int) Requester {
	return Requester{Address: netip.AddrFrom4([4]byte{10, byte(n >> 16), byte(n >> 8), byte(n)}), Agent: "test"}
}

func (s *testNode) logIn(login string) Pair {
	return must(s.LogIn(s.t.Context(), LogIn{Login: login, Password: testPassword}, fromIP(1)))
}

// tryLogIn tries to log in from the IP address that fromIP returns for the given index.
func (s *testNode) tryLogIn(login, password string, addressIndex int) error {
	_, err := s.LogIn(s.t.Context(), LogIn{Login: login, Password: password}, fromIP(addressIndex))
	return err
}

// rotate exchanges a refresh token for new tokens, and checks that the new access token is valid.
func (s *testNode) rotate(token string) Pair {
	s.t.Helper()
	p := must(s.Refresh(s.t.Context(), token, fromIP(1)))
	s.wantValid("a refreshed token", p.Access, true)
	return p
}

func (s *testNode) tryRefresh(token string) error {
	_, err := s.Refresh(s.t.Context(), token, fromIP(1))
	return err
}

func (s *testNode) revoke(token string) {
	s.t.Helper()
	wantError(s.t, "revoke", s.Revoke(s.t.Context(), token, fromIP(1)), nil)
}

// apply writes a request that must succeed.
func (s *testNode) apply(req realm.Request) realm.Result { return must(s.Do(s.t.Context(), req)) }

// events returns the audit events of the given kind, newest first. An empty kind matches all
// events.
func (s *testNode) events(kind string) (all []realm.Event) {
	s.Read(func(st *realm.State) { all = st.EventsBefore(0, realm.Filter{Kind: kind}, 1000) })
	return all
}

// attemptsUntilThrottled calls attempt until it returns a *ThrottledError, and returns the number
// of calls before that.
func attemptsUntilThrottled(t *testing.T, attempt func(i int) error) int {
	t.Helper()
	for i := range 200 {
		if _, throttled := errors.AsType[*ThrottledError](attempt(i)); throttled {
			return i
		}
	}
	t.Fatal("200 attempts were not throttled")
	return 0
}

// fromSession returns a Requester who is logged in with the session of the given tokens.
func fromSession(p Pair) Requester {
	from := fromIP(1)
	from.Session, _ = realm.ParseSession(p.Session)
	return from
}

// wantValid checks that this node accepts an access token if valid is true, and rejects it
// otherwise.
func (s *testNode) wantValid(label string, access string, valid bool) {
	s.t.Helper()
	if _, err := s.Verify(s.t.Context(), access); (err == nil) != valid {
		s.t.Errorf("%s: Verify = %v, want valid = %v", label, err, valid)
	}
}

func wantError(t testing.TB, label string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) || want == nil && got != nil {
		t.Errorf("%s: error %v, want %v", label, got, want)
	}
}

// wantOneSuccess makes the given number of concurrent calls to a function, and passes each call its
// index. Exactly one call must succeed, and the others must fail with loserErr.
func wantOneSuccess(t *testing.T, label string, times int, loserErr error, call func(i int) error) {
	t.Helper()
	results := make(chan error, times)
	for i := range times {
		go func() { results <- call(i) }()
	}
	succeeded := 0
	for range times {
		if err := <-results; err == nil {
			succeeded++
		} else if !errors.Is(err, loserErr) {
			t.Errorf("%s: %v, want %v", label, err, loserErr)
		}
	}
	if succeeded != 1 {
		t.Errorf("%s: %d of %d calls succeeded, want 1", label, succeeded, times)
	}
}

func wantRejected(t testing.TB, label string, got error, want realm.Code) {
	t.Helper()
	var rejected *RejectedError
	if !errors.As(got, &rejected) || rejected.Code != want {
		t.Errorf("%s: error %v, want %v", label, got, want)
	}
}

// slotCount returns the number of slots in the log.
func (s *testNode) slotCount() (slot uint64) {
	s.Read(func(st *realm.State) { slot = st.Position().Slot })
	return slot
}
