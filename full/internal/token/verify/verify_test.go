package verify

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testwait"
	"dongne/full/internal/token"

	"github.com/google/go-cmp/cmp"
)

func TestVerify(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ecdsaKey, eddsaKey := newKey(t, token.ES256, 1), newKey(t, token.EdDSA, 2)
		v := startVerifier(t, newFakeAuth(ecdsaKey, eddsaKey), Options{})
		for i, signer := range []*token.Private{ecdsaKey, eddsaKey} {
			raw := mint(t, signer, i)
			for range 3 {
				c, err := v.Verify(raw)
				if err != nil {
					t.Fatal(err)
				}
				if diff := cmp.Diff(claimsOf(i), *c); diff != "" {
					t.Errorf("Verify mismatch (-want +got):\n%s", diff)
				}
			}
		}
		cached, verified := v.outcomes[outcomeCached].load(), v.outcomes[outcomeVerified].load()
		if cached != 4 || verified != 2 {
			t.Errorf("%d cache hits and %d signature checks, want 4 and 2", cached, verified)
		}
		raw := mint(t, ecdsaKey, 3)
		checkVerify(t, "modified signature", v, raw[:len(raw)-10]+"AAAAAAAAAA", token.ErrSignature)
		checkVerify(t, "original", v, raw, nil)
		checkVerify(t, "modified signature, original cached", v, raw[:len(raw)-10]+"AAAAAAAAAA", token.ErrSignature)
		checkVerify(t, "empty token", v, "", token.ErrMalformed)
		other := claimsOf(4)
		other.Audience = []string{"elsewhere"}
		checkVerify(t, "for another audience", v, sign(t, ecdsaKey, other), token.ErrAudience)
	})
}

// A cached token is rejected from its expiry time on, and the next sweep removes it from the cache.
func TestCachedTokenExpiresExactlyAtExp(t *testing.T) {
	withAuth(t, func(t *testing.T, signer *token.Private, a *fakeAuth, v *Verifier) {
		raw := mint(t, signer, 0)
		checkVerify(t, "new", v, raw, nil)
		advance(5*time.Minute - 1)
		checkVerify(t, "1 ns before exp", v, raw, nil)
		advance(1)
		checkVerify(t, "at exp", v, raw, token.ErrExpired)
		advance(sweepInterval)
		if n := v.cache.size(); n != 0 {
			t.Errorf("the cache has %d tokens after they expired, want 0", n)
		}
		checkVerify(t, "after the sweep", v, raw, token.ErrExpired)
	})
}

func TestRevokedSessionsAndTokensAreRejected(t *testing.T) {
	withAuth(t, func(t *testing.T, signer *token.Private, a *fakeAuth, v *Verifier) {
		const n = 40 // two tokens per session
		tokens := make([]string, n)
		for i := range tokens {
			tokens[i] = mint(t, signer, i)
			checkVerify(t, "before revocation", v, tokens[i], nil)
		}
		// Revoke the first 10 sessions, and the even-numbered tokens of the other sessions.
		expires := time.Now().Add(6 * time.Minute)
		for s := range n / 2 {
			if s < n/4 {
				a.revoke(SessionRevoked, fmt.Sprintf("s_%d", s), expires)
			} else {
				a.revoke(TokenRevoked, fmt.Sprintf("t_%d", 2*s), expires)
			}
		}
		synctest.Wait()
		for i, raw := range tokens {
			wantErr := ErrRevoked
			if i >= n/2 && i%2 == 1 {
				wantErr = nil
			}
			checkVerify(t, fmt.Sprintf("token %d", i), v, raw, wantErr)
		}
		advance(time.Second)
		checkVerify(t, "uncached token of a revoked session", v, mint(t, signer, 0), ErrRevoked)
		if got := v.revoked.Load().count.Load(); got != n/2 {
			t.Errorf("%d revocations are stored, want %d", got, n/2)
		}
		// Revoking a session does not affect a token whose jti is the same string, and vice versa.
		a.revoke(SessionRevoked, "t_39", expires)
		a.revoke(TokenRevoked, "s_19", expires)
		synctest.Wait()
		checkVerify(t, "same ID, different kind", v, tokens[39], nil)
		advance(6*time.Minute + sweepInterval)
		if got := v.revoked.Load().count.Load(); got != 0 {
			t.Errorf("%d revocations are stored after they expired, want 0", got)
		}
	})
}

// watchRevocation returns a channel that is closed when the token with the claims c is revoked.
func watchRevocation(v *Verifier, c *token.Claims) (revoked <-chan struct{}, stop func()) {
	closed := make(chan struct{})
	return closed, v.AfterRevoked(c, func() { close(closed) })
}

func TestAfterRevoked(t *testing.T) {
	withAuth(t, func(t *testing.T, signer *token.Private, a *fakeAuth, v *Verifier) {
		isClosed := func(c <-chan struct{}) bool {
			select {
			case <-c:
				return true
			default:
				return false
			}
		}
		claims := func(n int) *token.Claims { c := claimsOf(n); return &c }
		var watches []<-chan struct{}
		var stops []func()
		for n := range 6 { // tokens 0 to 5, two in each of the sessions s_0, s_1 and s_2
			c, stop := watchRevocation(v, claims(n))
			watches, stops = append(watches, c), append(stops, stop)
		}
		sessionless := claims(6)
		sessionless.Session = ""
		sessionlessWatch, stop := watchRevocation(v, sessionless)
		watches, stops = append(watches, sessionlessWatch), append(stops, stop)
		stops[5]()
		expires := time.Now().Add(6 * time.Minute)
		a.revoke(SessionRevoked, "s_0", expires)
		a.revoke(TokenRevoked, "t_2", expires)
		a.revoke(SessionRevoked, "s_0", expires) // a duplicate must not call the callbacks again
		a.revoke(SessionRevoked, "s_2", expires)
		synctest.Wait()
		var got []bool
		for _, w := range watches {
			got = append(got, isClosed(w))
		}
		// Watch n is for token n. Tokens 0 and 1 belong to the revoked session s_0, and token 2 was
		// revoked by its ID. Tokens 4 and 5 belong to the revoked session s_2, but watch 5 was
		// stopped.
		if diff := cmp.Diff([]bool{true, true, true, false, true, false, false}, got); diff != "" {
			t.Errorf("notified watches (-want +got):\n%s", diff)
		}
		late, stop := watchRevocation(v, claims(0))
		synctest.Wait()
		if !isClosed(late) {
			t.Error("AfterRevoked did not call f for a token that was already revoked")
		}
		a.revoke(TokenRevoked, "t_6", expires)
		synctest.Wait()
		if !isClosed(sessionlessWatch) {
			t.Error("AfterRevoked did not call f for a revoked token without a session")
		}
		// The last stop function is called twice, which must be harmless.
		for _, stop := range append(stops, stop, stop) {
			stop()
		}
		if v.watches.size() != 0 || len(v.watches.byKey) != 0 {
			t.Errorf("%d watches on %d keys remain after stop, want none",
				v.watches.size(), len(v.watches.byKey))
		}
	})
}

func TestReadyAndAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		signer := newKey(t, token.ES256, 1)
		a := newFakeAuth(signer)
		a.failWith = errAuthDown
		v := startVerifier(t, a, Options{})
		if err := v.Ready(); !errors.Is(err, errAuthDown) {
			t.Errorf("Ready() while auth is down = %v, want errAuthDown", err)
		}
		if v.Age() != math.MaxInt64 {
			t.Errorf("Age() before the first response = %v, want math.MaxInt64", v.Age())
		}
		before := time.Now()
		checkVerify(t, "without keys", v, mint(t, signer, 0), ErrUnavailable)
		if waited := time.Since(before); waited != keyWaitTimeout {
			t.Errorf("Verify without keys waited %v, want %v", waited, keyWaitTimeout)
		}
		a.update(func() { a.failWith, a.omitAlive = nil, true })
		advance(5 * time.Second)
		checkVerify(t, "with keys", v, mint(t, signer, 0), nil)
		if err := v.Ready(); err == nil || v.Age() != math.MaxInt64 {
			t.Errorf("before the first Alive: Ready() = %v, Age() = %v; want an error and math.MaxInt64",
				err, v.Age())
		}
		a.update(func() { a.omitAlive = false })
		advance(time.Second)
		if err := v.Ready(); err != nil || v.Age() > time.Second {
			t.Errorf("after the first Alive: Ready() = %v, Age() = %v; want nil and at most 1s", err, v.Age())
		}
		connects := v.connects.Load()
		advance(time.Hour)
		if n := v.connects.Load() - connects; n != 0 {
			t.Errorf("the verifier reconnected %d times to a healthy feed, want 0", n)
		}
		for name, change := range map[string]func(){
			"is down": func() { a.failWith = errAuthDown },
			"hangs":   func() { a.hangs = true },
		} {
			a.update(change)
			advance(time.Hour)
			if v.Age() < time.Hour || v.Age() > time.Hour+2*time.Second {
				t.Errorf("auth %s for an hour: Age() = %v, want about 1h", name, v.Age())
			}
			if err := v.Ready(); err != nil {
				t.Errorf("auth %s for an hour: Ready() = %v, want nil", name, err)
			}
			checkVerify(t, name, v, mint(t, signer, 1), nil)
			a.update(func() { a.failWith, a.hangs = nil, false })
			advance(maxFeedRetryDelay)
			if v.Age() > maxFeedRetryDelay {
				t.Errorf("Age() after auth recovered = %v, want at most maxFeedRetryDelay", v.Age())
			}
		}
	})
}

func TestKeysLastOneDayWhileAuthIsDown(t *testing.T) {
	withAuth(t, func(t *testing.T, signer *token.Private, a *fakeAuth, v *Verifier) {
		a.update(func() { a.failWith = errAuthDown })
		fetches := a.fetchCount()
		advance(time.Hour)
		if tries := a.fetchCount() - fetches; tries > 3600/2 {
			t.Errorf("%d fetches in an hour while auth was down, want at most 1800", tries)
		}
		v.keys.current.Load().fetched = time.Now().Add(-24 * time.Hour)
		checkVerify(t, "keys exactly one day old", v, mint(t, signer, 0), nil)
		advance(time.Second)
		checkVerify(t, "after a day", v, mint(t, signer, 1), ErrUnavailable)
		a.update(func() { a.failWith = nil })
		advance(maxKeysRetryDelay)
		checkVerify(t, "auth is back", v, mint(t, signer, 1), nil)
	})
}

// movingAuth is a fakeAuth whose issuer can change.
type movingAuth struct {
	*fakeAuth
	issuer atomic.Value // string
}

func (m *movingAuth) Metadata(context.Context) (string, error) { return m.issuer.Load().(string), nil }

func TestNewIssuerIsAcceptedAfterRefetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		signer := newKey(t, token.ES256, 1)
		a := &movingAuth{fakeAuth: newFakeAuth(signer)}
		a.issuer.Store("http://before.example")
		v := startVerifier(t, a, Options{})
		checkVerify(t, "before the issuer changed", v, mint(t, signer, 0), token.ErrIssuer)
		a.issuer.Store(issuer)
		advance(maxKeysTTL)
		checkVerify(t, "after the issuer changed", v, mint(t, signer, 0), nil)
	})
}

func TestFetchIntervalFollowsClampedTTL(t *testing.T) {
	for _, row := range []struct{ ttl, wantMin, wantMax time.Duration }{
		{0, 9 * time.Minute, 10 * time.Minute},
		{time.Hour, 9 * time.Minute, 10 * time.Minute},
		{time.Second, 27 * time.Second, 30 * time.Second},
		{-1, 27 * time.Second, 30 * time.Second},
		{2 * time.Minute, 108 * time.Second, 2 * time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			a := newFakeAuth(newKey(t, token.ES256, 1))
			a.ttl = row.ttl
			startVerifier(t, a, Options{})
			advance(time.Hour)
			if a.fetchCount() < 6 {
				t.Errorf("TTL %v: %d fetches in an hour, want at least 6", row.ttl, a.fetchCount())
			}
			for i := 1; i < a.fetchCount(); i++ {
				if d := a.fetches[i].Sub(a.fetches[i-1]); d < row.wantMin || d > row.wantMax {
					t.Errorf("TTL %v: %v between fetches, want %v to %v", row.ttl, d, row.wantMin, row.wantMax)
				}
			}
		})
	}
}

// A new key works from its first token, even for concurrent callers. Removing a key invalidates its
// tokens after the next fetch.
func TestAddedAndRemovedKeysTakeEffect(t *testing.T) {
	withAuth(t, func(t *testing.T, first *token.Private, a *fakeAuth, v *Verifier) {
		second := newKey(t, token.ES256, 2)
		firstToken := mint(t, first, 0)
		checkVerify(t, "first key", v, firstToken, nil)
		a.update(func() { a.keys = token.Set{first.Key(), second.Key()} })
		var wg sync.WaitGroup
		for i := range 20 {
			wg.Go(func() { checkVerify(t, "second key", v, mint(t, second, i), nil) })
		}
		wg.Wait()
		if n := a.fetchCount(); n != 2 {
			t.Errorf("%d fetches, want 2: one at startup and one for the new key", n)
		}
		checkVerify(t, "first key, still there", v, firstToken, nil)
		a.update(func() { a.keys = token.Set{second.Key()} })
		advance(maxKeysTTL / 2)
		checkVerify(t, "first key removed, before the next fetch", v, mint(t, first, 1), nil)
		advance(maxKeysTTL / 2)
		checkVerify(t, "first key removed, after the next fetch", v, mint(t, first, 1), token.ErrUnknownKey)
	})
}

// A fetch that is already running might have read the key set before the new key was published, so
// Verify must trigger a second fetch.
func TestKeyPublishedDuringFetchTriggersAnother(t *testing.T) {
	withAuth(t, func(t *testing.T, first *token.Private, a *fakeAuth, v *Verifier) {
		second := newKey(t, token.ES256, 2)
		a.keysDelay = 200 * time.Millisecond
		// Wait until the first periodic fetch is running.
		for a.fetchCount() < 2 {
			advance(time.Millisecond * 50)
		}
		a.update(func() { a.keys = append(a.keys, second.Key()) })
		startTime := time.Now()
		checkVerify(t, "second key", v, mint(t, second, 0), nil)
		if d := time.Since(startTime); d <= a.keysDelay || d > 2*a.keysDelay || a.fetchCount() != 3 {
			t.Errorf("Verify took %v and %d fetches, want up to %v and 3", d, a.fetchCount(), 2*a.keysDelay)
		}
		// Requesting a key that has arrived in the meantime neither blocks nor uses up the rate
		// limit.
		limitBefore := v.keys.onDemandLimit
		f, _, err := v.keys.requestFetch(second.Key().ID)
		if err != nil {
			t.Fatal(err)
		}
		<-f.done
		if v.keys.onDemandLimit != limitBefore || v.keys.next != nil {
			t.Error("requestFetch scheduled a fetch for a key that is already present")
		}
	})
}

func TestRemovedKeyInvalidatesCachedTokens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := newKey(t, token.ES256, 1), newKey(t, token.ES256, 2)
		a := newFakeAuth(first, second)
		a.ttl = time.Minute
		v := startVerifier(t, a, Options{})
		firstToken, secondToken := mint(t, first, 0), mint(t, second, 2)
		checkVerify(t, "first", v, firstToken, nil)
		checkVerify(t, "second", v, secondToken, nil)
		a.update(func() { a.keys = token.Set{second.Key()} })
		advance(time.Minute)
		checkVerify(t, "first key removed", v, firstToken, token.ErrUnknownKey)
		checkVerify(t, "second", v, secondToken, nil)
		if got := v.outcomes[outcomeVerified].load(); got != 2 {
			t.Errorf("%d signatures were checked, want 2: tokens of an unchanged key must stay cached", got)
		}
		a.update(func() { a.keys = nil }) // an empty set counts as a failed fetch
		advance(2 * time.Minute)
		checkVerify(t, "second, after an empty key set", v, secondToken, nil)
		// A different key with the same kid must not validate the old key's tokens.
		forged := *newKey(t, token.ES256, 3).Key()
		forged.ID = second.Key().ID
		a.update(func() { a.keys = token.Set{&forged} })
		advance(time.Minute)
		checkVerify(t, "second, replaced", v, secondToken, token.ErrSignature)
	})
}

// unknownKidToken returns a token signed with a key that auth never publishes.
func unknownKidToken(t *testing.T, n int) string {
	return mint(t, newKey(t, token.ES256, uint64(1_000_000+n)), n)
}

func TestUnknownKidIsNegativelyCached(t *testing.T) {
	withAuth(t, func(t *testing.T, signer *token.Private, a *fakeAuth, v *Verifier) {
		expiring := unknownKidToken(t, 1)
		for range 30 {
			checkVerify(t, "unknown kid", v, unknownKidToken(t, 0), token.ErrUnknownKey)
			advance(time.Second)
		}
		if n := a.fetchCount(); n != 2 {
			t.Errorf("%d fetches in 30 s, want 2: one at startup and one for the unknown kid", n)
		}
		checkVerify(t, "unknown kid", v, unknownKidToken(t, 0), token.ErrUnknownKey)
		if n := a.fetchCount(); n != 3 {
			t.Errorf("%d fetches, want a third after 30 s", n)
		}
		advance(5 * time.Minute)
		checkVerify(t, "expired token with an unknown kid", v, expiring, token.ErrExpired)
		if n := a.fetchCount(); n != 3 {
			t.Errorf("%d fetches, want still 3: an expired token must not trigger one", n)
		}
	})
}

// A different unknown kid arrives every second for 2 minutes. Fetches must stay within the rate
// limit, and a key that is published meanwhile must still work within seconds.
func TestFloodOfUnknownKidsIsRateLimited(t *testing.T) {
	withAuth(t, func(t *testing.T, oldKey *token.Private, a *fakeAuth, v *Verifier) {
		newSigner := newKey(t, token.ES256, 2)
		startTime := time.Now()
		var publishedAt, acceptedAt time.Time
		for n := range 120 {
			_, err := v.Verify(unknownKidToken(t, n))
			if !errors.Is(err, token.ErrUnknownKey) && !errors.Is(err, ErrUnavailable) {
				t.Fatalf("Verify(unknown kid %d) = %v, want ErrUnknownKey or ErrUnavailable", n, err)
			}
			if n == 75 {
				a.update(func() { a.keys = append(a.keys, newSigner.Key()) })
				publishedAt = time.Now()
			}
			if !publishedAt.IsZero() && acceptedAt.IsZero() {
				switch _, err := v.Verify(mint(t, newSigner, n)); {
				case err == nil:
					acceptedAt = time.Now()
				case !errors.Is(err, ErrUnavailable):
					t.Fatalf("Verify with the new key = %v, want nil or ErrUnavailable", err)
				}
			}
			if n%25 == 0 {
				checkVerify(t, "a known key", v, mint(t, oldKey, n), nil)
			}
			advance(time.Second)
		}
		elapsed := time.Since(startTime)
		// The terms are the fetch at startup plus one to spare, the burst, the on-demand fetches
		// after the burst, and the periodic fetches, which are at least 9 minutes apart.
		maxFetches := 2 + onDemandBurst + int(elapsed/onDemandInterval) + int(elapsed/(9*time.Minute))
		if a.fetchCount() > maxFetches {
			t.Errorf("%d fetches in %v, want at most %d", a.fetchCount(), elapsed, maxFetches)
		}
		if d := acceptedAt.Sub(publishedAt); acceptedAt.IsZero() || d > onDemandInterval {
			t.Errorf("a new key worked after %v, want at most %v", d, onDemandInterval)
		}
	})
}

func TestUnknownKidCacheIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newKeyring(newFakeAuth())
		for range 3 {
			for n := range 2 * maxUnknownKids {
				k.recordUnknownKid(fmt.Sprintf("%d %v", n, time.Now()))
			}
			if len(k.unknownKids) != maxUnknownKids {
				t.Errorf("%d unknown kids are cached, want %d", len(k.unknownKids), maxUnknownKids)
			}
			advance(unknownKidTTL)
		}
	})
}

// While auth hangs, a call with an unknown key waits for 1 second. At most maxWaiters calls wait,
// and the excess calls fail immediately.
func TestWaitingForKeysIsBounded(t *testing.T) {
	withAuth(t, func(t *testing.T, signer *token.Private, a *fakeAuth, v *Verifier) {
		a.update(func() { a.hangs = true })
		startTime := time.Now()
		var mu sync.Mutex
		waited := map[time.Duration]int{}
		var wg sync.WaitGroup
		raw := unknownKidToken(t, 0)
		const excessCalls = 44
		for range maxWaiters + excessCalls {
			wg.Go(func() {
				_, err := v.Verify(raw)
				if !errors.Is(err, ErrUnavailable) {
					t.Errorf("Verify = %v, want ErrUnavailable", err)
				}
				mu.Lock()
				waited[time.Since(startTime)]++
				mu.Unlock()
			})
		}
		checkVerify(t, "a known key meanwhile", v, mint(t, signer, 0), nil)
		wg.Wait()
		want := map[time.Duration]int{0: excessCalls, keyWaitTimeout: maxWaiters}
		if diff := cmp.Diff(want, waited); diff != "" {
			t.Errorf("number of calls for each waiting time (-want +got):\n%s", diff)
		}
		a.update(func() { a.hangs = false })
		advance(maxKeysRetryDelay)
		checkVerify(t, "auth is back", v, unknownKidToken(t, 0), token.ErrUnknownKey)
		if len(v.keys.waiters) != 0 {
			t.Errorf("%d waiters remain, want 0", len(v.keys.waiters))
		}
	})
}

// rotateKeys changes the signing key a few times, and returns how often a valid token was rejected.
// Every 10 seconds, a new token is issued and all unexpired tokens are verified.
//
//   - publishLead is the time between the publication of a key and its first use.
//   - retireEarly is the time between the removal of a key and the expiry of its last token.
func rotateKeys(t *testing.T, publishLead, retireEarly time.Duration) (failures int) {
	withAuth(t, func(t *testing.T, signer *token.Private, a *fakeAuth, v *Verifier) {
		a.update(func() { a.ttl = time.Minute })
		advance(maxKeysTTL)
		var tokens []string
		issueAndVerify := func(d time.Duration) {
			for range d / (10 * time.Second) {
				tokens = append(tokens, mint(t, signer, 0))
				// Keep the last 29 tokens, which are less than 5 minutes old and so have not
				// expired.
				tokens = tokens[max(len(tokens)-29, 0):]
				for _, raw := range tokens {
					if _, err := v.Verify(raw); err != nil {
						failures++
					}
				}
				advance(10 * time.Second)
			}
		}
		for n := range 1 + testsize.Fewer(20) {
			next := newKey(t, token.ES256, uint64(n+2))
			issueAndVerify(time.Minute)
			a.update(func() { a.keys = append(a.keys, next.Key()) })
			issueAndVerify(publishLead)
			signer = next
			issueAndVerify(5*time.Minute - retireEarly)
			a.update(func() { a.keys = a.keys[1:] })
		}
	})
	return failures
}

func TestKeyRotationRejectsNoValidToken(t *testing.T) {
	if n := rotateKeys(t, time.Minute, 0); n != 0 {
		t.Errorf("%d failures with keys published one TTL ahead, want 0", n)
	}
	if n := rotateKeys(t, 0, 0); n != 0 {
		t.Errorf("%d failures with keys used immediately, want 0", n)
	}
	if n := rotateKeys(t, time.Minute, 4*time.Minute); n == 0 {
		t.Error("no failures with keys removed before their tokens expired, so this test cannot detect any")
	}
}

func TestFeedReconnectResetAndRollback(t *testing.T) {
	withAuth(t, func(t *testing.T, signer *token.Private, a *fakeAuth, v *Verifier) {
		// sessionToken returns a token of the session s_n.
		sessionToken := func(n int) string { return mint(t, signer, 2*n) }
		expires := func() time.Time { return time.Now().Add(time.Hour) }
		for n := range 5 {
			a.revoke(SessionRevoked, fmt.Sprintf("s_%d", n), expires())
		}
		synctest.Wait()
		if v.position != 5 {
			t.Errorf("position %d, want 5", v.position)
		}
		// After a reconnect, the verifier catches up and retains the earlier revocations.
		a.update(func() { a.failWith = errAuthDown })
		advance(2 * time.Second)
		a.revoke(SessionRevoked, "s_5", expires())
		a.update(func() { a.failWith = nil })
		advance(maxFeedRetryDelay)
		for n := range 6 {
			checkVerify(t, fmt.Sprintf("session %d after reconnecting", n), v, sessionToken(n), ErrRevoked)
		}
		// auth restarts with an older history and sends a Reset, but no Alive. The verifier must
		// retain all revocations.
		a.update(func() {
			a.failWith, a.omitAlive = errAuthDown, true
			a.revocations = []Event{{Kind: SessionRevoked, Seq: 1, ID: "s_9", Expires: expires()}}
			a.seq = 1
		})
		advance(2 * time.Second)
		age := v.Age()
		a.update(func() { a.failWith = nil })
		advance(3 * time.Second)
		if v.Age() < age+3*time.Second {
			t.Errorf("Age() = %v during a reset, want 3s more than %v", v.Age(), age)
		}
		if v.position != 6 {
			t.Errorf("position %d in the middle of a reset, want still 6", v.position)
		}
		for _, n := range []int{0, 5, 9} {
			checkVerify(t, fmt.Sprintf("session %d in the middle of a reset", n), v, sessionToken(n), ErrRevoked)
		}
		// Once the reset completes, revocations that are not in the new history are dropped.
		a.update(func() { a.omitAlive = false })
		advance(time.Second)
		checkVerify(t, "session 9", v, sessionToken(9), ErrRevoked)
		checkVerify(t, "session 0, which is not in the new history", v, sessionToken(0), nil)
		if v.position != 1 || v.revoked.Load().count.Load() != 1 {
			t.Errorf("position %d with %d revocations, want 1 and 1", v.position, v.revoked.Load().count.Load())
		}
		// If the sequence number goes back without a Reset, the verifier requests the feed from the
		// start.
		a.revoke(SessionRevoked, "s_10", expires())
		a.revoke(SessionRevoked, "s_11", expires())
		synctest.Wait()
		a.update(func() {
			a.revocations = []Event{{Kind: SessionRevoked, Seq: 1, ID: "s_20", Expires: expires()}}
			a.seq = 1
		})
		advance(time.Second)
		if v.position != 1 || v.Age() > time.Second {
			t.Errorf("position = %d, Age() = %v after a rollback; want 1 and at most 1s", v.position, v.Age())
		}
		for _, n := range []int{9, 10, 20} { // revocations from the old history stay until they expire
			checkVerify(t, fmt.Sprintf("session %d after a rollback", n), v, sessionToken(n), ErrRevoked)
		}
	})
}

func TestApplyEventTracksPositionAndLimit(t *testing.T) {
	withAuth(t, func(t *testing.T, signer *token.Private, a *fakeAuth, v *Verifier) {
		v.Close()
		if _, err := v.applyEvent(Event{Kind: 99}, nil); err == nil {
			t.Error("applyEvent accepted an unknown kind")
		}
		expires := time.Now().Add(time.Hour)
		revocation := func(seq uint64, id string) Event {
			return Event{Kind: TokenRevoked, Seq: seq, ID: id, Expires: expires}
		}
		replacement, err := v.applyEvent(Event{Kind: Reset}, nil)
		if err == nil {
			replacement, err = v.applyEvent(revocation(9, "t_0"), replacement)
		}
		if err != nil || v.position != 0 {
			t.Errorf("during a reset: position = %d, err = %v; want 0, nil", v.position, err)
		}
		if _, err := v.applyEvent(Event{Kind: Alive, Seq: 9}, replacement); err != nil || v.position != 9 {
			t.Errorf("after the reset: position = %d, err = %v; want 9, nil", v.position, err)
		}
		v.position = 0
		// Fake the count, so that the set is almost full.
		const freeSlots = 10
		v.revoked.Load().count.Add(maxRevocations - freeSlots)
		for n := range freeSlots {
			event := revocation(uint64(n+1), fmt.Sprintf("t_%d", n))
			if _, err := v.applyEvent(event, nil); err != nil {
				t.Fatalf("applyEvent(revocation %d): %v", n, err)
			}
		}
		before := v.position
		_, err = v.applyEvent(revocation(maxRevocations+1, "one more"), nil)
		if err == nil || v.position != before {
			t.Errorf("applyEvent with a full set = %v, position %d; want an error and position %d",
				err, v.position, before)
		}
		if _, err := v.applyEvent(revocation(maxRevocations+1, "t_0"), nil); err != nil {
			t.Errorf("applyEvent(duplicate) with a full set = %v, want nil", err)
		}
		// A duplicate with an earlier expiry must not shorten a revocation. All revocations must
		// last for the full hour.
		<-time.After(30 * time.Minute)
		shorter := revocation(1, "t_1")
		shorter.Expires = expires.Add(-time.Hour)
		if _, err := v.applyEvent(shorter, nil); err != nil {
			t.Errorf("applyEvent(duplicate with an earlier expiry) = %v, want nil", err)
		}
		v.revoked.Load().sweep(time.Now())
		<-time.After(7 * time.Minute)
		v.revoked.Load().sweep(time.Now())
		if n := v.revoked.Load().count.Load(); n != maxRevocations {
			t.Errorf("%d revocations are stored before they expire, want %d", n, maxRevocations)
		}
		<-time.After(23 * time.Minute)
		v.revoked.Load().sweep(time.Now())
		if _, err := v.applyEvent(revocation(maxRevocations+1, "one more"), nil); err != nil {
			t.Errorf("applyEvent after the other revocations expired = %v, want nil", err)
		}
	})
}

func TestWallClockJumpsNeverUndoRevocations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		signer := newKey(t, token.ES256, 1)
		a := newFakeAuth(signer)
		var offset atomic.Int64 // added to the wall clock
		setClock := func(d time.Duration) { offset.Store(int64(d)) }
		v := startVerifier(t, a, Options{Now: func() time.Time {
			return time.Now().Round(0).Add(time.Duration(offset.Load()))
		}})
		valid, revoked := mint(t, signer, 0), mint(t, signer, 2)
		checkVerify(t, "valid", v, valid, nil)
		checkVerify(t, "before its revocation", v, revoked, nil)
		a.revoke(SessionRevoked, "s_1", time.Now().Add(6*time.Minute))
		advance(time.Minute)
		for _, row := range []struct {
			clockOffset time.Duration
			want        error
		}{
			{0, nil},
			{5 * time.Minute, token.ErrExpired},
			{-5 * time.Minute, token.ErrNotYet},
			{3 * time.Minute, nil},
			{-2 * time.Minute, nil},
			{24 * time.Hour, token.ErrExpired},
			{0, nil},
		} {
			setClock(row.clockOffset)
			advance(10 * time.Second)
			checkVerify(t, fmt.Sprintf("known token, clock at %v", row.clockOffset), v, valid, row.want)
			if _, err := v.Verify(revoked); err == nil {
				t.Errorf("clock offset %v: Verify accepted a revoked token", row.clockOffset)
			}
			if v.Age() > 2*time.Second {
				t.Errorf("clock offset %v: Age() = %v, want at most 2s", row.clockOffset, v.Age())
			}
		}
		// A sweep while the clock is ahead evicts cached tokens, which is harmless, but it must not
		// drop revocations.
		setClock(time.Hour)
		advance(sweepInterval)
		setClock(0)
		checkVerify(t, "valid, after a sweep in the future", v, valid, nil)
		checkVerify(t, "revoked, after a sweep in the future", v, revoked, ErrRevoked)
		setClock(-5 * time.Minute)
		checkVerify(t, "a new token", v, mint(t, signer, 0), token.ErrNotYet)
		setClock(-time.Minute)
		checkVerify(t, "a new token, within skew", v, mint(t, signer, 0), nil)
	})
}

func TestClosedVerifierUsesKnownKeysWithoutWaiting(t *testing.T) {
	withAuth(t, func(t *testing.T, signer *token.Private, a *fakeAuth, v *Verifier) {
		v.Close()
		v.Close()
		checkVerify(t, "known key", v, mint(t, signer, 0), nil)
		before := time.Now()
		checkVerify(t, "unknown key", v, unknownKidToken(t, 0), ErrUnavailable)
		if time.Since(before) != 0 {
			t.Errorf("Verify waited %v after Close, want 0", time.Since(before))
		}
	})
}

// This test is mainly for the race detector.
func TestConcurrentVerifyRevokeAndWatch(t *testing.T) {
	withAuth(t, func(t *testing.T, signer *token.Private, a *fakeAuth, v *Verifier) {
		tokens := make([]string, 96) // more than the cache holds
		for i := range tokens {
			tokens[i] = mint(t, signer, i)
		}
		var wg sync.WaitGroup
		for g := range 4 {
			wg.Go(func() {
				rng := rand.New(rand.NewPCG(3, uint64(g)))
				for range 100 {
					n := rng.IntN(len(tokens))
					c, err := v.Verify(tokens[n])
					switch {
					case err == nil && c.ID != fmt.Sprintf("t_%d", n):
						t.Errorf("token %d has the claims of %s", n, c.ID)
					case err != nil && !errors.Is(err, ErrRevoked):
						t.Errorf("Verify(token %d) = %v, want nil or ErrRevoked", n, err)
					case err == nil:
						_, stop := watchRevocation(v, c)
						stop()
					}
				}
			})
		}
		for n := range 16 {
			a.revoke(SessionRevoked, fmt.Sprintf("s_%d", n), time.Now().Add(6*time.Minute))
		}
		v.Metrics(&bytes.Buffer{})
		wg.Wait()
		synctest.Wait()
		for n, raw := range tokens {
			wantErr := ErrRevoked
			// The 16 revoked sessions have the tokens 0 to 31.
			if n >= 32 {
				wantErr = nil
			}
			checkVerify(t, fmt.Sprintf("token %d", n), v, raw, wantErr)
		}
	})
}

// Tokens with the same hash stay distinct, and a full bucket evicts the token that expires first.
func TestCacheCollisionsEvictionAndSize(t *testing.T) {
	now := time.Now()
	makeEntry := func(n int, hash uint64, expires time.Duration) *entry {
		c := claimsOf(n)
		c.Expires = now.Add(expires)
		return newEntry(fmt.Sprintf("raw %d", n), hash, &c, nil)
	}
	// The cache has a single bucket. Fill it with entries that all have the hash 42.
	c := newCache(slotsPerBucket)
	for n := range slotsPerBucket {
		c.put(makeEntry(n, 42, time.Duration(10+n)*time.Minute))
		c.put(makeEntry(n, 42, time.Duration(10+n)*time.Minute)) // replaces its own entry
	}
	for n := range slotsPerBucket {
		if e := c.find(42, fmt.Sprintf("raw %d", n)); e == nil || e.claims.ID != fmt.Sprintf("t_%d", n) {
			t.Errorf("find(raw %d) = %v, want that token's entry", n, e)
		}
	}
	if e := c.find(42, "raw 99"); e != nil {
		t.Errorf("find(different token, same hash) = %v, want nil", e)
	}
	if e := c.find(43, "raw 0"); e != nil {
		t.Errorf("find(same token, different hash) = %v, want nil", e)
	}
	c.put(makeEntry(100, 7, time.Hour))
	if c.find(42, "raw 0") != nil || c.find(42, "raw 1") == nil || c.find(7, "raw 100") == nil {
		t.Error("put into a full bucket did not evict exactly the token that expires first")
	}
	// Tokens 1 and 2 expire after 11 and 12 minutes, so the sweep removes both.
	c.sweep(now.Add(12 * time.Minute))
	if c.find(42, "raw 2") != nil || c.find(42, "raw 3") == nil || c.size() != slotsPerBucket-2 {
		t.Errorf("sweep left %d entries, want %d", c.size(), slotsPerBucket-2)
	}
	// The capacity is rounded up to a power of two, and is at least one bucket.
	for tokens, want := range map[int]int{0: 8, 1: 8, 8: 8, 9: 16, 17: 32, 65536: 65536, 65537: 131072} {
		if got := slotsPerBucket * len(newCache(tokens).buckets); got != want {
			t.Errorf("newCache(%d) has capacity %d, want %d", tokens, got, want)
		}
	}
}

func TestCacheIsBounded(t *testing.T) {
	withAuth(t, func(t *testing.T, signer *token.Private, a *fakeAuth, v *Verifier) {
		for n := range 200 {
			checkVerify(t, "token", v, mint(t, signer, n), nil)
		}
		// startVerifier sets the cache size to 64.
		if n := v.cache.size(); n > 64 || n < 32 {
			t.Errorf("%d tokens are cached, want 32 to 64", n)
		}
		long := claimsOf(0)
		long.Groups = []string{strings.Repeat("g", 500), strings.Repeat("h", 500), strings.Repeat("i", 500)}
		raw := sign(t, signer, long)
		before := v.outcomes[outcomeVerified].load()
		checkVerify(t, "long", v, raw, nil)
		checkVerify(t, "long", v, raw, nil)
		if got := v.outcomes[outcomeVerified].load() - before; got != 2 {
			t.Errorf("a token of %d bytes had its signature checked %d times, want 2 because it is too long to cache",
				len(raw), got)
		}
	})
}

func TestMetrics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		signer := newKey(t, token.ES256, 1)
		a := newFakeAuth(signer)
		a.omitAlive = true
		v := startVerifier(t, a, Options{})
		metricsText := func() string { var b bytes.Buffer; v.Metrics(&b); return b.String() }
		if text := metricsText(); !strings.Contains(text, "\ntoken_revocations_age_seconds +Inf\n") {
			t.Errorf("the metrics do not report an infinite revocation age:\n%s", text)
		}
		a.update(func() { a.omitAlive = false })
		raw := mint(t, signer, 0)
		checkVerify(t, "good", v, raw, nil)
		checkVerify(t, "good", v, raw, nil)
		checkVerify(t, "unknown kid", v, unknownKidToken(t, 0), token.ErrUnknownKey)
		a.revoke(SessionRevoked, "s_0", time.Now().Add(time.Minute))
		synctest.Wait()
		checkVerify(t, "revoked", v, raw, ErrRevoked)
		text := metricsText()
		for _, line := range []string{
			`token_verifications_total{outcome="cached"} 1`, `token_verifications_total{outcome="verified"} 1`,
			`token_verifications_total{outcome="refused"} 1`, `token_verifications_total{outcome="revoked"} 1`,
			`token_verifications_total{outcome="unavailable"} 0`, `token_key_fetches_total{outcome="ok"} 2`,
			`token_key_fetches_total{outcome="failed"} 0`, `token_cache_entries 1`, `token_keys 1`,
			`token_keys_age_seconds 0`,
			`token_revocations 1`, `token_revocations_age_seconds 0`, `token_revocations_asks_total 1`,
			`token_watches 0`,
		} {
			if !strings.Contains(text, "\n"+line+"\n") {
				t.Errorf("the metrics lack the line %q:\n%s", line, text)
			}
		}
	})
}

func TestCachedVerifyDoesNotAllocate(t *testing.T) {
	signer := newKey(t, token.ES256, 1)
	v := benchVerifier(t, signer)
	raw := mint(t, signer, 0)
	// Add a revocation, because an empty set skips the lookup.
	v.revoked.Load().add(sessionID("other"), time.Now().Add(time.Hour))
	allocations := testing.AllocsPerRun(1000, func() {
		if _, err := v.Verify(raw); err != nil {
			t.Fatal(err)
		}
	})
	if allocations != 0 {
		t.Errorf("Verify of a cached token makes %v allocations, want 0", allocations)
	}
}

// benchVerifier returns a ready verifier that uses the real clock.
func benchVerifier(t testing.TB, signer *token.Private) *Verifier {
	t.Helper()
	v := Start(t.Context(), newFakeAuth(signer), Options{Audience: "dongne"})
	t.Cleanup(v.Close)
	testwait.Eventually(t, "the verifier is ready", func() bool { return v.Ready() == nil })
	return v
}

func benchmarkCached(b *testing.B, run func(v *Verifier, tokens []string)) {
	signer := newKey(b, token.ES256, 1)
	v := benchVerifier(b, signer)
	tokens := make([]string, 1024)
	for i := range tokens {
		tokens[i] = mint(b, signer, i)
		if _, err := v.Verify(tokens[i]); err != nil {
			b.Fatal(err)
		}
	}
	for n := range 1000 {
		v.revoked.Load().add(sessionID(fmt.Sprintf("other %d", n)), time.Now().Add(time.Hour))
	}
	b.ReportAllocs()
	b.ResetTimer()
	run(v, tokens)
}

// The benchmark cycles through 1,024 tokens, with 1,000 revocations in memory.
func BenchmarkVerifyCached(b *testing.B) {
	benchmarkCached(b, func(v *Verifier, tokens []string) {
		for i := 0; b.Loop(); i++ {
			if _, err := v.Verify(tokens[i%len(tokens)]); err != nil {
				b.Fatal(err)
			}
		}
	})
}
