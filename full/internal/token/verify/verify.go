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
// A token with an unknown key ID (kid) triggers a fetch. Verify waits up to a second for that
// fetch, so even the first token of a new key is accepted. If the new set does not have the kid
// either, tokens with that kid are rejected for 30 seconds without another fetch. Only one fetch
// runs at a time, and these extra fetches are limited to one every 10 seconds with a burst of 3. If
// that limit is reached or auth does not respond, the error is [ErrUnavailable], which means that
// the token might still be valid.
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
// auth's clock, tokens expire early. If it is more than a minute behind, new tokens are rejected
// with token.ErrNotYet, because such a token could stay valid here after its revocation has been
// dropped. Both effects stop when the clock is corrected. Durations are measured with the monotonic
// clock.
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

	"dongne/full/internal/token"
	"dongne/full/internal/token/tokencache"
	"dongne/full/internal/wait"
)

const (
	maxCachedTokens     = 1 << 16
	maxCachedTokenBytes = 2 << 10     // longer tokens are not cached
	maxSkew             = time.Minute // how far auth's clock may be ahead of this process's clock
	sweepInterval       = 30 * time.Second
)

// The errors that Verify returns wrap one of these errors, or one from token.Verify.
var (
	// ErrRevoked means that the token or its session was revoked.
	ErrRevoked = errors.New("token: revoked")
	// ErrUnavailable means that the token cannot be checked now, usually because keys are missing.
	// The token may be valid.
	ErrUnavailable = errors.New("verify: unavailable")
)

// Options configures a Verifier.
type Options struct {
	Audience string           // required in a token's aud
	Limited  bool             // also accept limited API keys; the caller must then check Claims.Limited
	Foreign  *token.Foreign   // reads another provider's tokens; nil if auth issues them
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

	apiKeys       tokencache.Cache[exchange]
	exchangeSlots chan struct{} // a semaphore for the running exchanges of API keys

	// position is a sequence number of the feed. The field revoked has all revocations up to and
	// including that number. Only the goroutine that runs followFeed uses position.
	position uint64
	// lastAlive is the time of the last Alive event, as the number of nanoseconds since the
	// verifier started, plus 1. The value 0 therefore means that no such event has arrived.
	lastAlive atomic.Int64
	feedError atomic.Pointer[error] // the most recent error from the feed
	connects  atomic.Uint64         // connection attempts to the feed

	outcomes [outcomeCount]counter
	stop     context.CancelFunc
	running  sync.WaitGroup
}

var errNoResponse = errors.New("no response yet")

// Start returns a verifier that fetches keys and revocations from source until ctx is done or Close
// is called. It does not wait for the first response; see [Verifier.Ready].
func Start(ctx context.Context, source Source, options Options) *Verifier {
	if options.Now == nil {
		options.Now = time.Now
	}
	ctx, stop := context.WithCancel(ctx)
	v := &Verifier{
		options:       options,
		source:        source,
		started:       time.Now(),
		seed:          maphash.MakeSeed(),
		cache:         newCache(cmp.Or(options.cacheSize, maxCachedTokens)),
		keys:          newKeyring(source),
		exchangeSlots: make(chan struct{}, maxExchanges),
		stop:          stop,
	}
	v.revoked.Store(&revocations{})
	v.feedError.Store(&errNoResponse)
	v.running.Go(func() { v.keys.run(ctx) })
	v.running.Go(func() { v.followFeed(ctx) })
	v.running.Go(func() { wait.Every(ctx, sweepInterval, v.sweep) })
	return v
}

// Close stops the background goroutines and waits for them. Verify continues to work with the keys
// and revocations that were already fetched.
func (v *Verifier) Close() {
	v.stop()
	v.running.Wait()
}

// Verify returns the claims of a valid token or API key. The claims are shared and must not be
// modified. The error wraps one of token.Verify's errors, ErrAPIKey, ErrRevoked or ErrUnavailable.
// Verify blocks only to fetch a key (at most 1 second) or to exchange an API key (at most 2
// seconds).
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

// verifyAndCache verifies a token that is not in the cache, and caches it if it is valid.
func (v *Verifier) verifyAndCache(raw string, hash uint64) (*entry, error) {
	snapshot, err := v.keys.awaitSnapshot()
	if err != nil {
		return nil, err
	}
	expect := token.Expect{
		Issuer:   snapshot.issuer,
		Audience: v.options.Audience,
		Skew:     maxSkew,
		Limited:  v.options.Limited,
	}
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
	// Read the clock again, because waiting for the key may have taken a while.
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

// Issuer returns the issuer from the source's metadata, or "" before the first successful fetch.
func (v *Verifier) Issuer() string {
	if snapshot := v.keys.current.Load(); snapshot != nil {
		return snapshot.issuer
	}
	return ""
}

// Age returns the time since the feed last confirmed that the revocations are complete, or
// math.MaxInt64 if it never has.
func (v *Verifier) Age() time.Duration {
	at := v.lastAlive.Load()
	if at == 0 {
		return math.MaxInt64
	}
	return time.Since(v.started) - time.Duration(at-1)
}

// Ready returns nil once the keys and the revocations have been fetched for the first time. Before
// that, its error describes which are missing. A service should not receive requests until it is
// ready, because Verify accepts tokens as soon as it has keys, even without the revocations.
func (v *Verifier) Ready() error {
	if v.keys.current.Load() == nil {
		return fmt.Errorf("verify: the keys have not been fetched yet: %w", v.keys.lastError())
	}
	if v.lastAlive.Load() == 0 {
		return fmt.Errorf("verify: the revocations have not been fetched yet: %w", *v.feedError.Load())
	}
	return nil
}

// AfterRevoked calls f once, in its own goroutine, when the token with the claims c or its session
// is revoked. If that has already happened, it calls f immediately. Use it to close long-lived
// streams. It does not call f when the token expires.
//
// Call stop when the stream ends. You may call stop more than once, and from f. It does not wait
// for f to return.
func (v *Verifier) AfterRevoked(c *token.Claims, f func()) (stop func()) {
	e := newEntry("", 0, c, nil) // a watch needs only the entry's session and id fields
	w := v.watches.add(e, f)
	// Check after adding the watch, so that no revocation is missed.
	if v.revoked.Load().revokedBy(e) != "" {
		v.watches.notify(e.id)
	}
	return func() { v.watches.remove(e, w) }
}

// Revoked reports whether a previously verified token, or its session, has been revoked.
func (v *Verifier) Revoked(c *token.Claims) bool {
	// revokedBy needs only the entry's session and id, so the other fields stay empty.
	return v.revoked.Load().revokedBy(newEntry("", 0, c, nil)) != ""
}

// sweep removes expired tokens and revocations.
func (v *Verifier) sweep(context.Context) {
	now := v.options.Now()
	v.cache.sweep(now)
	v.revoked.Load().sweep(now)
}

// retryDelay returns the backoff before a retry. Retries are numbered from 0.
func retryDelay(retry int, longest time.Duration) time.Duration {
	return wait.Backoff{Min: 100 * time.Millisecond, Max: longest}.Jitter(retry, rand.Int64N)
}
