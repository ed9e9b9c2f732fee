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

	"dongne/auth/password"
	"dongne/auth/realm"
	"dongne/internal/testutil/testwait"
	"dongne/internal/token"
)

// start is the time at which the clocks of tests begin.
var start = time.Date(2026, 11, 24, 9, 0, 0, 0, time.UTC)

// clock stands still unless it is told otherwise.
type clock struct{ ahead atomic.Int64 }

func (c *clock) now() time.Time          { return start.Add(time.Duration(c.ahead.Load())) }
func (c *clock) advance(d time.Duration) { c.ahead.Add(int64(d)) }

// luck is seeded randomness for many goroutines.
type luck struct {
	mu     sync.Mutex
	stream *rand.ChaCha8
}

func newLuck(seed byte) *luck { return &luck{stream: rand.NewChaCha8([32]byte{seed})} }

func (l *luck) Read(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.stream.Read(p)
}

const (
	ana    = "ana"
	passes = "five grey herons wade" // the password of everybody
	other  = "nine loud magpies sing"
	rounds = 10 // of PBKDF2
)

// setting is a node on a folder of its own, which can be closed and opened again.
type setting struct {
	*Node
	t      testing.TB
	clock  *clock
	config Config
}

// open brings up a node with the users ana, bo and, an administrator, root. It is closed at the test's end.
func open(t testing.TB, change func(c *Config)) *setting {
	t.Helper()
	s := &setting{t: t, clock: &clock{}}
	s.config = Config{Store: "file", Dir: t.TempDir(), Issuer: "http://auth.test", Alg: token.ES256, Hasher: password.Config{Rounds: rounds},
		Workers: 2, KeyCache: time.Minute, RSAKeyBits: 1024, AnswerMax: testwait.Timeout,
		Now: s.clock.now, Rand: newLuck(1), Logger: slog.New(slog.DiscardHandler)}
	for _, login := range []string{ana, "bo", "root"} {
		s.config.Seeds = append(s.config.Seeds, Seed{Login: login, Password: passes, Email: login + "@example.com"})
	}
	s.config.Seeds[2].Groups = []string{"admin"}
	if change != nil {
		change(&s.config)
	}
	s.reopen()
	t.Cleanup(s.close)
	return s
}

func (s *setting) reopen() {
	s.t.Helper()
	s.Node = must(Open(context.Background(), s.config))
	testwait.Eventually(s.t, "the verifier is ready", func() bool { return s.verifier.Ready() == nil })
}

func (s *setting) close() {
	s.t.Helper()
	if s.Node == nil {
		return
	}
	if err := s.Node.Close(); err != nil {
		s.t.Errorf("close: %v", err)
	}
	s.Node = nil
}

func (s *setting) restart() {
	s.close()
	s.reopen()
}

// wantNoStart closes the node, and checks that its configuration now fails with an error that
// contains text.
func (s *setting) wantNoStart(text string) {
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

// at is an address by its number.
func at(n int) From {
	return From{Address: netip.AddrFrom4([4]byte{10, byte(n >> 16), byte(n >> 8), byte(n)}), Agent: "test"}
}

func (s *setting) logIn(login string) Pair {
	return must(s.LogIn(s.t.Context(), LogIn{Login: login, Password: passes}, at(1)))
}

// tryLogIn logs in from an address, which is a number for at.
func (s *setting) tryLogIn(login, password string, address int) error {
	_, err := s.LogIn(s.t.Context(), LogIn{Login: login, Password: password}, at(address))
	return err
}

// rotate refreshes, and checks that the new access token is valid.
func (s *setting) rotate(token string) Pair {
	s.t.Helper()
	p := must(s.Refresh(s.t.Context(), token, at(1)))
	s.wantGood("a refreshed token", p.Access, true)
	return p
}

func (s *setting) tryRefresh(token string) error {
	_, err := s.Refresh(s.t.Context(), token, at(1))
	return err
}

func (s *setting) revoke(token string) {
	s.t.Helper()
	wantError(s.t, "revoke", s.Revoke(s.t.Context(), token, at(1)), nil)
}

// apply writes a request that must succeed.
func (s *setting) apply(q realm.Request) realm.Result { return must(s.Do(s.t.Context(), q)) }

// events returns the audit trail, newest first.
func (s *setting) events(kind string) (all []realm.Event) {
	s.Read(func(st *realm.State) { all = st.EventsBefore(0, realm.Filter{Kind: kind}, 1000) })
	return all
}

// attemptsUntilThrottled calls try until it returns a *Throttled, and returns how many calls did not.
func attemptsUntilThrottled(t *testing.T, try func(i int) error) int {
	t.Helper()
	for i := range 200 {
		if _, throttled := errors.AsType[*Throttled](try(i)); throttled {
			return i
		}
	}
	t.Fatal("200 attempts were not throttled")
	return 0
}

// in returns where the requests of a session come from.
func in(p Pair) From {
	from := at(1)
	from.Session, _ = realm.ParseSession(p.Session)
	return from
}

// wantGood says whether an access token counts here.
func (s *setting) wantGood(what string, access string, good bool) {
	s.t.Helper()
	if _, err := s.Verify(s.t.Context(), access); (err == nil) != good {
		s.t.Errorf("%s: Verify = %v, want a good token: %v", what, err, good)
	}
}

func wantError(t testing.TB, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) || want == nil && got != nil {
		t.Errorf("%s: error %v, want %v", what, got, want)
	}
}

// wantOne does something so many times at once: one is done, and the others get an error.
func wantOne(t *testing.T, what string, times int, others error, do func(i int) error) {
	t.Helper()
	results := make(chan error, times)
	for i := range times {
		go func() { results <- do(i) }()
	}
	done := 0
	for range times {
		if err := <-results; err == nil {
			done++
		} else if !errors.Is(err, others) {
			t.Errorf("%s: %v, want %v", what, err, others)
		}
	}
	if done != 1 {
		t.Errorf("%s: %d of %d were done, want 1", what, done, times)
	}
}

func wantRefused(t testing.TB, what string, got error, want realm.Code) {
	t.Helper()
	var refused *Refused
	if !errors.As(got, &refused) || refused.Code != want {
		t.Errorf("%s: error %v, want %v", what, got, want)
	}
}

// slots is how many slots the log has.
func (s *setting) slots() (slot uint64) {
	s.Read(func(st *realm.State) { slot = st.Position().Slot })
	return slot
}
