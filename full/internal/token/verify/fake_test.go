package verify

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/token"
)

const issuer = "https://auth.example"

var errAuthDown = errors.New("auth is down")

// fakeAuth is an in-process Source. Tests can make it fail, hang or lose its history.
type fakeAuth struct {
	mu          sync.Mutex
	keys        token.Set
	ttl         time.Duration
	failWith    error         // returned by every method
	hangs       bool          // every method blocks
	fetches     []time.Time   // the times of the calls to Keys
	revocations []Event       // in order
	seq         uint64        // sequence number of the last revocation
	keysDelay   time.Duration // delay between reading the keys and returning them
	omitAlive   bool          // the feed sends no Alive events
	changed     chan struct{} // closed at the next change
}

func newFakeAuth(keys ...*token.Private) *fakeAuth {
	a := &fakeAuth{changed: make(chan struct{})}
	for _, k := range keys {
		a.keys = append(a.keys, k.Key())
	}
	return a
}

// update calls change with the lock held, and wakes all blocked calls.
func (a *fakeAuth) update(change func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	change()
	close(a.changed)
	a.changed = make(chan struct{})
}

func (a *fakeAuth) revoke(kind Kind, id string, expires time.Time) {
	a.update(func() {
		a.seq++
		a.revocations = append(a.revocations, Event{Kind: kind, Seq: a.seq, ID: id, Expires: expires})
	})
}

func (a *fakeAuth) fetchCount() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.fetches)
}

// awaitAvailable blocks while a.hangs is set. It returns ctx's error or a.failWith.
func (a *fakeAuth) awaitAvailable(ctx context.Context) error {
	for {
		a.mu.Lock()
		hangs, failWith, changed := a.hangs, a.failWith, a.changed
		a.mu.Unlock()
		if !hangs {
			return failWith
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (a *fakeAuth) Metadata(ctx context.Context) (string, error) {
	return issuer, a.awaitAvailable(ctx)
}

func (a *fakeAuth) Keys(ctx context.Context) (token.Set, time.Duration, error) {
	a.mu.Lock()
	a.fetches = append(a.fetches, time.Now())
	a.mu.Unlock()
	err := a.awaitAvailable(ctx)
	a.mu.Lock()
	keys, ttl, delay := slices.Clone(a.keys), a.ttl, a.keysDelay
	a.mu.Unlock()
	if delay > 0 {
		<-time.After(delay)
	}
	return keys, ttl, err
}

func (a *fakeAuth) Follow(ctx context.Context, after uint64, handle func(Event)) error {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for first := true; ; first = false {
		if err := a.awaitAvailable(ctx); err != nil {
			return err
		}
		a.mu.Lock()
		revocations, seq, omitAlive, changed := slices.Clone(a.revocations), a.seq, a.omitAlive, a.changed
		a.mu.Unlock()
		if first && after > seq {
			handle(Event{Kind: Reset, Seq: seq})
			after = 0
		}
		for _, e := range revocations {
			if e.Seq > after {
				handle(e)
				after = e.Seq
			}
		}
		if !omitAlive {
			handle(Event{Kind: Alive, Seq: seq})
		}
		select {
		case <-tick.C:
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func newKey(t testing.TB, alg token.Alg, seed uint64) *token.Private {
	t.Helper()
	var s [32]byte
	binary.LittleEndian.PutUint64(s[:], seed)
	private, err := token.Generate(alg, rand.NewChaCha8(s))
	if err != nil {
		t.Fatal(err)
	}
	return private
}

// claimsOf returns the claims of token n. Its ID is t_n, and it is valid for 5 minutes from now.
// Each session has two tokens: tokens 0 and 1 belong to s_0, tokens 2 and 3 to s_1, and so on.
func claimsOf(n int) token.Claims {
	now := time.Now().Truncate(time.Second).UTC()
	return token.Claims{
		Issuer:   issuer,
		Audience: []string{"dongne"},
		Subject:  fmt.Sprintf("u_%d", n),
		ID:       fmt.Sprintf("t_%d", n),
		Session:  fmt.Sprintf("s_%d", n/2),
		Scope:    []string{"chat"},
		Issued:   now,
		Expires:  now.Add(5 * time.Minute),
	}
}

// mint returns a signed token with the claims from claimsOf(n).
func mint(t testing.TB, signer *token.Private, n int) string { return sign(t, signer, claimsOf(n)) }

func sign(t testing.TB, signer *token.Private, c token.Claims) string {
	t.Helper()
	raw, err := signer.Sign(c)
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

// startVerifier starts a verifier in a synctest bubble, waits until it is idle, and closes it when
// the test ends.
func startVerifier(t *testing.T, source Source, options Options) *Verifier {
	t.Helper()
	options.Audience, options.cacheSize = "dongne", 64
	v := Start(t.Context(), source, options)
	t.Cleanup(v.Close)
	synctest.Wait()
	return v
}

// withAuth runs test in a synctest bubble. It passes a signing key, a fake auth that publishes that
// key, and a verifier that uses the fake auth.
func withAuth(t *testing.T, test func(t *testing.T, signer *token.Private, a *fakeAuth, v *Verifier)) {
	synctest.Test(t, func(t *testing.T) {
		signer := newKey(t, token.ES256, 1)
		a := newFakeAuth(signer)
		test(t, signer, a, startVerifier(t, a, Options{}))
	})
}

// advance moves the fake clock forward and waits until all goroutines are idle.
func advance(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// checkVerify checks that v.Verify(raw) returns wantErr. If wantErr is nil, Verify must return
// claims. The name identifies the case in a failure message.
func checkVerify(t *testing.T, name string, v *Verifier, raw string, wantErr error) {
	t.Helper()
	c, err := v.Verify(raw)
	if !errors.Is(err, wantErr) || (c == nil) != (err != nil) {
		t.Errorf("%s: Verify = %v, %v; want %v", name, c, err, wantErr)
	}
}
