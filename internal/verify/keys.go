package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"dongne/internal/limit"
	"dongne/internal/token"
)

const (
	minKeysTTL        = 30 * time.Second
	maxKeysTTL        = 10 * time.Minute // also when the source does not say
	maxKeysAge        = 24 * time.Hour   // since the last good fetch
	maxKeysRetryDelay = 5 * time.Second  // between fetches that failed
	fetchTimeout      = 5 * time.Second
	keyWaitTimeout    = time.Second // of a token for its key
	maxWaiters        = 256         // tokens that wait at a time
	maxUnknownKids    = 1024        // kids that are remembered not to exist
	unknownKidTTL     = 30 * time.Second
	onDemandBurst     = 3 // fetches in a row for kids that are not known
	onDemandInterval  = 10 * time.Second
)

// trackedKey is a key that was fetched, and whether it still is in the set.
type trackedKey struct {
	*token.Key
	removed atomic.Bool
}

// keySnapshot is what one fetch brought. It does not change.
type keySnapshot struct {
	issuer  string
	keys    map[string]*trackedKey
	fetched time.Time
}

// pendingFetch is one fetch.
type pendingFetch struct {
	done chan struct{} // closed at its end
	err  error         // set before that
}

func newPendingFetch() *pendingFetch { return &pendingFetch{done: make(chan struct{})} }

// keyring keeps the keys: one goroutine fetches, tokens wait for it.
type keyring struct {
	source  Source
	current atomic.Pointer[keySnapshot]
	ready   chan struct{} // closed when current is there
	wake    chan struct{} // one place: next is there

	mu            sync.Mutex
	inFlight      *pendingFetch        // guarded by mu: the fetch that goes on, or nil
	next          *pendingFetch        // guarded by mu: the one that was asked for and has not begun, or nil
	unknownKids   map[string]time.Time // guarded by mu: kid → when a fetch came without it
	onDemandLimit limit.Bucket         // guarded by mu: limits the fetches for unknown kids
	closed        bool                 // guarded by mu: nothing will be fetched any more
	lastErr       error                // guarded by mu: of the last fetch, nil if it was good

	waiters chan struct{} // a semaphore for the tokens that wait for a key

	successes, failures atomic.Uint64 // of fetches
}

func newKeyring(source Source) *keyring {
	return &keyring{
		source: source, ready: make(chan struct{}), wake: make(chan struct{}, 1),
		unknownKids: map[string]time.Time{}, lastErr: errNoResponse, waiters: make(chan struct{}, maxWaiters),
	}
}

// run fetches until ctx is done.
func (k *keyring) run(ctx context.Context) {
	for tries := 0; ctx.Err() == nil; {
		f := k.startFetch()
		pause, err := k.fetch(ctx)
		if err == nil {
			k.successes.Add(1)
			tries = 0
			pause -= rand.N(pause / 10) // never later than said
		} else {
			k.failures.Add(1)
			pause = retryDelay(tries, maxKeysRetryDelay)
			tries++
		}
		k.finishFetch(f, err)
		select {
		case <-time.After(pause):
		case <-k.wake:
		case <-ctx.Done():
		}
	}
	k.mu.Lock()
	k.closed = true
	k.mu.Unlock()
	k.finishFetch(k.startFetch(), ctx.Err()) // for who asked in between
}

// startFetch turns the flight that was asked for into the one that goes on.
func (k *keyring) startFetch() *pendingFetch {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.inFlight, k.next = k.next, nil
	if k.inFlight == nil {
		k.inFlight = newPendingFetch()
	}
	select {
	case <-k.wake:
	default:
	}
	return k.inFlight
}

func (k *keyring) finishFetch(f *pendingFetch, err error) {
	k.mu.Lock()
	k.inFlight, k.lastErr = nil, err
	k.mu.Unlock()
	f.err = err
	close(f.done)
}

// fetch brings a new ring and returns how long it is fresh.
func (k *keyring) fetch(ctx context.Context) (ttl time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	issuer, err := k.source.Metadata(ctx) // each time, because auth may have moved
	if err != nil {
		return 0, err
	}
	if issuer == "" {
		return 0, errors.New("verify: the issuer is empty")
	}
	set, ttl, err := k.source.Keys(ctx)
	if err != nil {
		return 0, err
	}
	if len(set) == 0 {
		return 0, errors.New("verify: the key set has no usable key")
	}
	k.install(issuer, set)
	ttl = cmp.Or(ttl, maxKeysTTL)
	return min(max(ttl, minKeysTTL), maxKeysTTL), nil
}

// install replaces the current ring, and marks the keys that are no longer in set as gone.
func (k *keyring) install(issuer string, set token.Set) {
	old := k.current.Load()
	snapshot := &keySnapshot{issuer: issuer, keys: map[string]*trackedKey{}, fetched: time.Now()}
	for _, key := range set {
		tracked := &trackedKey{Key: key}
		if old != nil && old.keys[key.ID] != nil && old.keys[key.ID].Equal(key) {
			tracked = old.keys[key.ID] // so that its tokens stay known
		}
		snapshot.keys[key.ID] = tracked
	}
	k.current.Store(snapshot)
	if old == nil {
		close(k.ready)
		return
	}
	for kid, tracked := range old.keys {
		if snapshot.keys[kid] != tracked {
			tracked.removed.Store(true)
		}
	}
}

// lastError returns what the last fetch failed of.
func (k *keyring) lastError() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.lastErr
}

// awaitSnapshot returns the current ring, and waits for the first one.
func (k *keyring) awaitSnapshot() (*keySnapshot, error) {
	if snapshot := k.current.Load(); snapshot != nil {
		return snapshot, nil
	}
	if err := k.addWaiter(); err != nil {
		return nil, err
	}
	defer k.removeWaiter()
	select {
	case <-k.ready:
		return k.current.Load(), nil
	case <-time.After(keyWaitTimeout):
		return nil, fmt.Errorf("%w: the keys have not been fetched yet: %w", ErrUnavailable, k.lastError())
	}
}

// addWaiter admits a token that waits for a key, or fails if too many do. The caller must call leave.
func (k *keyring) addWaiter() error {
	select {
	case k.waiters <- struct{}{}:
		return nil
	default:
		return fmt.Errorf("%w: %d requests are already waiting for keys", ErrUnavailable, maxWaiters)
	}
}

func (k *keyring) removeWaiter() { <-k.waiters }

// find returns the key with an id, and fetches it if need be. The error wraps token.ErrUnknownKey or ErrUnavailable.
func (k *keyring) find(kid string) (*trackedKey, error) {
	snapshot := k.current.Load()
	if age := time.Since(snapshot.fetched); age > maxKeysAge {
		return nil, fmt.Errorf("%w: the keys were last fetched %v ago: %w",
			ErrUnavailable, age.Round(time.Second), k.lastError())
	}
	if key := snapshot.keys[kid]; key != nil {
		return key, nil
	}
	if err := k.addWaiter(); err != nil {
		return nil, err
	}
	defer k.removeWaiter()
	timeout := time.After(keyWaitTimeout)
	for {
		f, joined, err := k.requestFetch(kid)
		if err != nil {
			return nil, err
		}
		select {
		case <-f.done:
		case <-timeout:
			return nil, fmt.Errorf("%w: key %q: the issuer did not respond within %v", ErrUnavailable, kid, keyWaitTimeout)
		}
		if key := k.current.Load().keys[kid]; key != nil {
			return key, nil
		}
		if f.err != nil {
			return nil, fmt.Errorf("%w: key %q: %w", ErrUnavailable, kid, f.err)
		}
		if !joined {
			k.recordUnknownKid(kid)
			return nil, fmt.Errorf("%w %q", token.ErrUnknownKey, kid)
		}
	}
}

// requestFetch returns the flight to wait for. joined: it began earlier, so it may miss a key that exists by now.
func (k *keyring) requestFetch(kid string) (f *pendingFetch, joined bool, err error) {
	now := time.Now()
	k.mu.Lock()
	defer k.mu.Unlock()
	if checked, ok := k.unknownKids[kid]; ok && now.Sub(checked) < unknownKidTTL {
		return nil, false, fmt.Errorf("%w %q (last checked %v ago)",
			token.ErrUnknownKey, kid, now.Sub(checked).Round(time.Second))
	}
	switch {
	case k.current.Load().keys[kid] != nil: // it came since
		f = newPendingFetch()
		close(f.done)
		return f, true, nil
	case k.closed:
		return nil, false, fmt.Errorf("%w: key %q: the verifier is closed", ErrUnavailable, kid)
	case k.next != nil:
		return k.next, false, nil
	case k.inFlight != nil:
		return k.inFlight, true, nil
	}
	if !k.onDemandLimit.Take(limit.Rate{Interval: onDemandInterval, Burst: onDemandBurst}, now) {
		return nil, false, fmt.Errorf("%w: key %q: too many recent fetches of the key set",
			ErrUnavailable, kid)
	}
	k.next = newPendingFetch()
	k.wake <- struct{}{} // there is room: whoever took next also took the last one
	return k.next, false, nil
}

// recordUnknownKid notes a kid that a fetch came without. When there is no room it is not noted, and may cost a fetch again, of
// which there is a limit too.
func (k *keyring) recordUnknownKid(kid string) {
	now := time.Now()
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.unknownKids) >= maxUnknownKids {
		maps.DeleteFunc(k.unknownKids, func(_ string, at time.Time) bool { return now.Sub(at) >= unknownKidTTL })
	}
	if len(k.unknownKids) < maxUnknownKids {
		k.unknownKids[kid] = now
	}
}
