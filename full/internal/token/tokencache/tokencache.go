// Package tokencache provides [Cache], which stores the result of a lookup or token exchange for
// each token, so that the work is not repeated for every request. The cache does not check for
// revocations, so verify the token before you use it.
package tokencache

import (
	"crypto/sha256"
	"sync"
	"time"
)

const (
	maxEntries         = 50_000
	evictionSampleSize = 4 // entries that each insertion checks for expiry
)

// A Cache maps tokens to values, and stores only a hash of each token. The zero value is ready, and
// is safe for concurrent use.
type Cache[V any] struct {
	mu      sync.Mutex
	entries map[[sha256.Size]byte]*entry[V] // guarded by mu
}

type entry[V any] struct {
	loaded  chan struct{} // closed when value and err are set
	value   V
	err     error
	expires time.Time // zero while the value is being loaded; guarded by Cache.mu
}

func (e *entry[V]) expired(now time.Time) bool {
	return !e.expires.IsZero() && !now.Before(e.expires)
}

// Get returns the cached value for a token. If there is none, Get calls load, which returns the
// value and how long it may be reused. Concurrent calls for one token share one call of load. An
// error is not cached.
func (c *Cache[V]) Get(token string, now time.Time, load func() (V, time.Duration, error)) (V, error) {
	e, added := c.findOrAdd(token, now)
	if !added {
		<-e.loaded
		return e.value, e.err
	}
	defer close(e.loaded)
	var ttl time.Duration
	e.value, ttl, e.err = load()
	if e.err != nil {
		ttl = 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	e.expires = now.Add(ttl)
	return e.value, e.err
}

// findOrAdd returns the current entry of a token, and adds one if there is none.
func (c *Cache[V]) findOrAdd(token string, now time.Time) (e *entry[V], added bool) {
	key := sha256.Sum256([]byte(token))
	c.mu.Lock()
	defer c.mu.Unlock()
	e = c.entries[key]
	if e != nil && !e.expired(now) {
		return e, false
	}
	if c.entries == nil {
		c.entries = map[[sha256.Size]byte]*entry[V]{}
	}
	c.evict(now)
	e = &entry[V]{loaded: make(chan struct{})}
	c.entries[key] = e
	return e, true
}

// evict checks a random sample of entries and removes the expired ones. If the cache is full, it
// also removes an entry that has not expired. The caller must hold c.mu.
func (c *Cache[V]) evict(now time.Time) {
	seen := 0
	for key, e := range c.entries {
		if e.expired(now) || len(c.entries) >= maxEntries {
			delete(c.entries, key)
		}
		seen++
		if seen == evictionSampleSize {
			return
		}
	}
}

// ReuseFor returns how long to reuse a token that expires in the given number of seconds. The reuse
// ends 20 seconds before the token expires, so that the token is still valid when its receiver
// checks it. A token that lasts less than 40 seconds is reused for half of its lifetime.
func ReuseFor(expiresIn int) time.Duration {
	ttl := time.Duration(expiresIn) * time.Second
	return ttl - min(20*time.Second, ttl/2)
}
