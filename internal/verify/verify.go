// Package verify authenticates the callers of a service. A [Verifier] checks access tokens in the
// process, using keys and revocations that it continuously fetches from a [Source]. [HTTP] returns
// the source for auth, and [Provider] returns one for another identity provider. Start reading at
// [Start] and [Verifier.Verify].
//
// # Tokens
//
// A token is accepted only if token.Verify accepts it with a key from the latest key set, and neither
// its session nor its ID has been revoked. The key, the revocations and the token's times are checked
// on every call. The cache only saves the signature check, and never extends a token's lifetime.
//
// The cache holds up to 65,536 valid tokens of at most 2 KiB each. Invalid tokens are not cached,
// because there is an unlimited number of them and they would evict the valid ones.
//
// # Keys
//
// Keys are fetched at startup and then every 10 minutes. The source can set a shorter interval, down
// to 30 seconds. If a fetch fails or returns no usable key, the previous keys are used for up to 24
// hours. When a key disappears from the set, all of its tokens become invalid immediately.
//
// An unknown kid triggers a fetch, and the call waits up to a second for it, so a new key works from
// its first token. If the new set does not have the kid either, it is rejected for 30 seconds without
// another fetch. Only one fetch runs at a time, and these extra fetches are limited to one every 10
// seconds with a burst of 3. If that limit is reached or auth does not respond, the error is
// [ErrUnavailable], which means that the token may still be valid.
//
// # Revocations
//
// A revocation takes effect when it arrives. It is retained until it expires, and for at least 6
// minutes even if the wall clock changes. [Verifier.Age] returns the time since the feed last
// confirmed that the list is complete. Verify continues to work while auth is down, so a caller that
// must never accept a revoked token has to check Age.
//
// # Clocks
//
// The times in a token are compared with the wall time from Options.Now. If that clock is ahead of
// auth's, tokens expire early. If it is more than a minute behind, new tokens are rejected with
// token.ErrNotYet, because their revocations could be missed. Both effects stop when the clock is
// corrected. Durations are measured with the monotonic clock.
package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"math"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"dongne/internal/token"
	"dongne/internal/tokencache"
	"dongne/internal/wait"
)

const (
	maxCachedTokens     = 1 << 16
	maxCachedTokenBytes = 2 << 10     // of a token that is remembered
	maxSkew             = time.Minute // how far ahead of ours auth's clock may be
	sweepInterval       = 30 * time.Second
)

// Errors of Verify beside those of token.Verify; both are wrapped with the reason.
var (
	// ErrRevoked: the token or its session was revoked.
	ErrRevoked = errors.New("token: revoked")
	// ErrUnavailable: it cannot be decided now, since keys are missing; nothing is known against the token.
	ErrUnavailable = errors.New("verify: unavailable")
)

// Options of a Verifier.
type Options struct {
	Audience string           // which must be in a token's aud
	Limited  bool             // also accept limited API keys; the caller must then check Claims.Limited
	Foreign  *token.Foreign   // how tokens are read that are not auth's; nil: they are
	Now      func() time.Time // wall time; nil is time.Now

	cacheSize int // for tests; 0 is maxCachedTokens
}

// Verifier verifies tokens. It is safe for concurrent use.
type Verifier struct {
	options Options
	source  Source
	started time.Time
	seed    maphash.Seed
	cache   *cache
	keys    *keyring
	revoked atomic.Pointer[revocations]
	watches watches

	apiKeys    tokencache.Cache[exchange]
	exchanging chan struct{} // a semaphore

	position  uint64                // of the follower: all revocations up to this sequence number are in revoked
	lastAlive atomic.Int64          // when that was last all there is, in nanoseconds after started, plus 1; 0 if never
	feedError atomic.Pointer[error] // why the feed broke last
	connects  atomic.Uint64         // of the feed

	outcomes [outcomeCount]counter
	stop     context.CancelFunc
	running  sync.WaitGroup
}

var errNoResponse = errors.New("no response yet")

// Start returns a verifier that learns from source until ctx is done or Close is called. It does not wait for the first
// answer: see Ready.
func Start(ctx context.Context, source Source, options Options) *Verifier {
	if options.Now == nil {
		options.Now = time.Now
	}
	ctx, stop := context.WithCancel(ctx)
	v := &Verifier{
		options: options, source: source, started: time.Now(), seed: maphash.MakeSeed(),
		cache: newCache(cmp.Or(options.cacheSize, maxCachedTokens)),
		keys:  newKeyring(source), exchanging: make(chan struct{}, maxExchanges), stop: stop,
	}
	v.revoked.Store(&revocations{})
	v.feedError.Store(&errNoResponse)
	v.running.Go(func() { v.keys.run(ctx) })
	v.running.Go(func() { v.followFeed(ctx) })
	v.running.Go(func() { wait.Every(ctx, sweepInterval, v.sweep) })
	return v
}

// Close ends what Start began and waits for it. Verify goes on with what is known.
func (v *Verifier) Close() {
	v.stop()
	v.running.Wait()
}

// Verify returns the claims of a good token, or those for an API key; they are shared, so read them only. The error wraps one of
// token.Verify's, ErrAPIKey, ErrRevoked or ErrUnavailable. It waits, for at most 1 s, only when a key must be fetched, and for at most 2 s
// when auth must be asked about an API key.
func (v *Verifier) Verify(raw string) (*token.Claims, error) {
	raw, err := v.resolveAPIKey(raw)
	if err != nil {
		return nil, err
	}
	hash := maphash.String(v.seed, raw)
	c, outcome, err := v.verify(raw, hash)
	v.outcomes[outcome].add(hash)
	return c, err
}

func (v *Verifier) verify(raw string, hash uint64) (*token.Claims, outcome, error) {
	var err error
	e, result := v.cache.find(hash, raw), outcomeCached
	if e != nil && !e.key.removed.Load() {
		err = e.claims.At(v.options.Now(), maxSkew)
	} else {
		e, err = v.verifyAndCache(raw, hash)
		result = outcomeVerified
	}
	if errors.Is(err, ErrUnavailable) {
		return nil, outcomeUnavailable, err
	}
	if err != nil {
		return nil, outcomeRefused, err
	}
	if reason := v.revoked.Load().revokedBy(e); reason != "" {
		return nil, outcomeRevoked, fmt.Errorf("%w by its %s", ErrRevoked, reason)
	}
	return e.claims, result, nil
}

// verifyAndCache verifies a token that is not remembered, and remembers it.
func (v *Verifier) verifyAndCache(raw string, hash uint64) (*entry, error) {
	snapshot, err := v.keys.awaitSnapshot()
	if err != nil {
		return nil, err
	}
	expect := token.Expect{Issuer: snapshot.issuer, Audience: v.options.Audience, Skew: maxSkew, Limited: v.options.Limited}
	peek, verify := token.Peek, token.Verify
	if foreign := v.options.Foreign; foreign != nil {
		peek, verify = foreign.Peek, foreign.Verify
	}
	kid, err := peek(raw, expect, v.options.Now())
	if err != nil {
		return nil, err
	}
	key, err := v.keys.find(kid)
	if err != nil {
		return nil, err
	}
	// The clock is asked again: the key may have taken its time.
	c, err := verify(raw, func(string) *token.Key { return key.Key }, expect, v.options.Now())
	if err != nil {
		return nil, err
	}
	e := newEntry(raw, hash, c, key)
	if len(raw) <= maxCachedTokenBytes {
		v.cache.put(e)
	}
	return e, nil
}

// Issuer returns who makes the tokens, as auth says; "" until it has said it.
func (v *Verifier) Issuer() string {
	if snapshot := v.keys.current.Load(); snapshot != nil {
		return snapshot.issuer
	}
	return ""
}

// Age returns how long ago the revocations were last known to be complete; math.MaxInt64 if they never were.
func (v *Verifier) Age() time.Duration {
	at := v.lastAlive.Load()
	if at == 0 {
		return math.MaxInt64
	}
	return time.Since(v.started) - time.Duration(at-1)
}

// Ready returns nil once keys and revocations were complete for the first time, and before that what is missing. A
// service that is not ready should get no requests: Verify does what it can from the start, without the revocations if
// need be.
func (v *Verifier) Ready() error {
	if v.keys.current.Load() == nil {
		return fmt.Errorf("verify: the keys have not been fetched yet: %w", v.keys.lastError())
	}
	if v.lastAlive.Load() == 0 {
		return fmt.Errorf("verify: the revocations have not been fetched yet: %w", *v.feedError.Load())
	}
	return nil
}

// AfterRevoked is for who serves a stream to the bearer of a verified token: once the token or its session is revoked, at
// once if it already is, f is called once, in a goroutine of its own. It is not called when the token expires. Call stop at
// the stream's end; it may be called more than once, also by f, and does not wait for an f that was begun.
func (v *Verifier) AfterRevoked(c *token.Claims, f func()) (stop func()) {
	e := newEntry("", 0, c, nil)
	w := v.watches.add(e, f)
	if v.revoked.Load().revokedBy(e) != "" { // looked up after the watch stands: nothing falls between
		v.watches.notify(e.id)
	}
	return func() { v.watches.remove(e, w) }
}

// Revoked says whether a token that was verified before, or its session, was revoked since.
func (v *Verifier) Revoked(c *token.Claims) bool {
	return v.revoked.Load().revokedBy(newEntry("", 0, c, nil)) != ""
}

// sweep removes expired tokens and revocations.
func (v *Verifier) sweep(context.Context) {
	now := v.options.Now()
	v.cache.sweep(now)
	v.revoked.Load().sweep(now)
}

// retryDelay returns the delay before a retry, of which the first is number 0.
func retryDelay(retry int, longest time.Duration) time.Duration {
	return wait.Backoff{Min: 100 * time.Millisecond, Max: longest}.Jitter(retry, rand.Int64N)
}
