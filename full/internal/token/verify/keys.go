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

	"dongne/full/internal/limit"
	"dongne/full/internal/token"
)

const (
	minKeysTTL        = 30 * time.Second
	maxKeysTTL        = 10 * time.Minute // also the default if the source specifies no TTL
	maxKeysAge        = 24 * time.Hour   // how long keys stay in use after the last successful fetch
	maxKeysRetryDelay = 5 * time.Second  // between failed fetches
	fetchTimeout      = 5 * time.Second
	keyWaitTimeout    = time.Second // how long Verify waits for a key
	maxWaiters        = 256         // concurrent calls that wait for a key
	maxUnknownKids    = 1024        // key IDs (kids) that are remembered as unknown
	unknownKidTTL     = 30 * time.Second
	onDemandBurst     = 3 // rate limit for fetches triggered by unknown kids
	onDemandInterval  = 10 * time.Second
)

// trackedKey is a fetched key. It is marked as removed when it leaves the key set, which
// invalidates its cached tokens.
type trackedKey struct {
	*token.Key
	removed atomic.Bool
}

// keySnapshot is the result of one successful fetch. It is immutable.
type keySnapshot struct {
	issuer  string
	keys    map[string]*trackedKey
	fetched time.Time
}

// pendingFetch is a fetch that callers can wait for.
type pendingFetch struct {
	done chan struct{} // closed when the fetch has finished
	err  error         // set before done is closed
}

func newPendingFetch() *pendingFetch { return &pendingFetch{done: make(chan struct{})} }

// keyring holds the current keys. One goroutine fetches them, in the method run. A caller that
// needs a missing key waits for that goroutine.
type keyring struct {
	source  Source
	current atomic.Pointer[keySnapshot]
	ready   chan struct{} // closed once current is set
	wake    chan struct{} // capacity 1; tells run that the field next is set

	mu            sync.Mutex
	inFlight      *pendingFetch        // guarded by mu: the running fetch, or nil
	next          *pendingFetch        // guarded by mu: a requested fetch that has not started, or nil
	unknownKids   map[string]time.Time // guarded by mu: kid → time of the fetch that did not find it
	onDemandLimit limit.Bucket         // guarded by mu: limits the fetches for unknown kids
	closed        bool                 // guarded by mu: run has exited
	lastErr       error                // guarded by mu: result of the last fetch

	waiters chan struct{} // a semaphore for the calls that wait for a key

	successes, failures atomic.Uint64 // fetch counts, for metrics
}

func newKeyring(source Source) *keyring {
	return &keyring{
		source:      source,
		ready:       make(chan struct{}),
		wake:        make(chan struct{}, 1),
		unknownKids: map[string]time.Time{},
		lastErr:     errNoResponse,
		waiters:     make(chan struct{}, maxWaiters),
	}
}

// run fetches the keys periodically and on demand until ctx is done.
func (k *keyring) run(ctx context.Context) {
	for tries := 0; ctx.Err() == nil; {
		f := k.startFetch()
		pause, err := k.fetch(ctx)
		if err == nil {
			k.successes.Add(1)
			tries = 0
			pause -= rand.N(pause / 10) // add jitter, but never wait longer than the TTL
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
	// Release the callers that requested a fetch in the meantime.
	k.finishFetch(k.startFetch(), ctx.Err())
}

// startFetch marks the requested fetch as running, or creates one if none was requested.
func (k *keyring) startFetch() *pendingFetch {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.inFlight, k.next = k.next, nil
	if k.inFlight == nil {
		k.inFlight = newPendingFetch()
	}
	// This fetch satisfies any pending wake-up.
	select {
	case <-k.wake:
	default:
	}
	return k.inFlight
}

// finishFetch records the result of a fetch and wakes the callers that wait for it.
func (k *keyring) finishFetch(f *pendingFetch, err error) {
	k.mu.Lock()
	k.inFlight, k.lastErr = nil, err
	k.mu.Unlock()
	f.err = err
	close(f.done)
}

// fetch downloads and installs the issuer and its keys. It returns how long they may be cached.
func (k *keyring) fetch(ctx context.Context) (ttl time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	issuer, err := k.source.Metadata(ctx) // fetched every time, because auth's URL might have changed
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

// install replaces the current snapshot, and marks the keys that are no longer in set as removed.
func (k *keyring) install(issuer string, set token.Set) {
	old := k.current.Load()
	snapshot := &keySnapshot{issuer: issuer, keys: map[string]*trackedKey{}, fetched: time.Now()}
	for _, key := range set {
		tracked := &trackedKey{Key: key}
		if old != nil && old.keys[key.ID] != nil && old.keys[key.ID].Equal(key) {
			tracked = old.keys[key.ID] // reuse it, so that its cached tokens stay valid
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

// lastError returns the error from the last fetch, or nil if it succeeded.
func (k *keyring) lastError() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.lastErr
}

// awaitSnapshot returns the current snapshot. If there is none yet, it waits up to keyWaitTimeout.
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

// addWaiter registers a call that waits for a key, or fails if there are too many. On success, the
// caller must call removeWaiter.
func (k *keyring) addWaiter() error {
	select {
	case k.waiters <- struct{}{}:
		return nil
	default:
		return fmt.Errorf("%w: %d requests are already waiting for keys", ErrUnavailable, maxWaiters)
	}
}

func (k *keyring) removeWaiter() { <-k.waiters }

// find returns the key with the given ID, and fetches the key set if necessary. The error wraps
// token.ErrUnknownKey or ErrUnavailable.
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
		f, startedEarlier, err := k.requestFetch(kid)
		if err != nil {
			return nil, err
		}
		select {
		case <-f.done:
		case <-timeout:
			return nil, fmt.Errorf("%w: key %q: the issuer did not respond within %v",
				ErrUnavailable, kid, keyWaitTimeout)
		}
		if key := k.current.Load().keys[kid]; key != nil {
			return key, nil
		}
		if f.err != nil {
			return nil, fmt.Errorf("%w: key %q: %w", ErrUnavailable, kid, f.err)
		}
		// A fetch that started before this call may have missed a new key, so in that case the loop
		// requests another fetch.
		if !startedEarlier {
			k.recordUnknownKid(kid)
			return nil, fmt.Errorf("%w %q", token.ErrUnknownKey, kid)
		}
	}
}

// requestFetch returns a fetch to wait for, and schedules one if necessary. If startedEarlier is
// true, the fetch started before this call and might miss a key that was just published.
func (k *keyring) requestFetch(kid string) (f *pendingFetch, startedEarlier bool, err error) {
	now := time.Now()
	k.mu.Lock()
	defer k.mu.Unlock()
	if checked, ok := k.unknownKids[kid]; ok && now.Sub(checked) < unknownKidTTL {
		return nil, false, fmt.Errorf("%w %q (last checked %v ago)",
			token.ErrUnknownKey, kid, now.Sub(checked).Round(time.Second))
	}
	switch {
	case k.current.Load().keys[kid] != nil: // the key arrived in the meantime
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
	k.wake <- struct{}{} // never blocks, because startFetch drains wake when it clears next
	return k.next, false, nil
}

// recordUnknownKid remembers a key ID that a fetch did not find. If unknownKids is full, the ID is
// not added. A token with that ID can then cause another fetch, but such fetches are rate limited.
func (k *keyring) recordUnknownKid(kid string) {
	now := time.Now()
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.unknownKids) >= maxUnknownKids {
		maps.DeleteFunc(k.unknownKids, func(_ string, at time.Time) bool {
			return now.Sub(at) >= unknownKidTTL
		})
	}
	if len(k.unknownKids) < maxUnknownKids {
		k.unknownKids[kid] = now
	}
}
