package verify

import (
	"math/bits"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/token"
)

const slotsPerBucket = 8 // the two arrays of a bucket then fill one CPU cache line each

// entry is a verified token. It is immutable.
type entry struct {
	raw    string
	hash   uint64
	claims *token.Claims
	key    *trackedKey

	// session holds a sessionID (or nil), and id holds a tokenID. They are converted to interface
	// values once, so that a lookup in the sync.Map of revocations does not allocate.
	session, id any
}

// newEntry returns the entry for the token raw. It copies raw, because raw is usually a substring
// of the request's header, and would keep the entire header in memory.
func newEntry(raw string, hash uint64, c *token.Claims, key *trackedKey) *entry {
	e := &entry{raw: strings.Clone(raw), hash: hash, claims: c, key: key, id: tokenID(c.ID)}
	if c.Session != "" {
		e.session = sessionID(c.Session)
	}
	return e
}

// cache is a fixed-size, set-associative table of verified tokens. A token's hash selects a bucket,
// and a full bucket evicts the token that expires first.
//
// Readers do not lock. They use the tags (the stored hashes) only to find candidates, and then
// compare the entire token. Therefore neither a hash collision nor a concurrent write can make them
// return the wrong entry.
type cache struct {
	mu      sync.Mutex // for writers
	buckets []bucket
	mask    uint64
}

type bucket struct {
	tags    [slotsPerBucket]atomic.Uint64 // tags[i] is the hash of entries[i]
	entries [slotsPerBucket]atomic.Pointer[entry]
}

// newCache returns a cache that holds at least the given number of tokens.
func newCache(tokens int) *cache {
	needed := max((tokens+slotsPerBucket-1)/slotsPerBucket, 1)
	n := 1 << bits.Len(uint(needed-1)) // round up to a power of two
	return &cache{buckets: make([]bucket, n), mask: uint64(n - 1)}
}

// find returns the entry of a token, or nil.
func (c *cache) find(hash uint64, raw string) *entry {
	b := &c.buckets[hash&c.mask]
	for i := range b.tags {
		if b.tags[i].Load() != hash {
			continue
		}
		if e := b.entries[i].Load(); e != nil && e.raw == raw {
			return e
		}
	}
	return nil
}

// put adds an entry. It replaces the same token's entry if there is one. Otherwise it uses an empty
// slot, or replaces the entry that expires first.
func (c *cache) put(e *entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := &c.buckets[e.hash&c.mask]
	victim, earliestExpiry := 0, time.Time{}
	for i := range b.entries {
		old := b.entries[i].Load()
		if old != nil && old.raw == e.raw {
			victim = i
			break
		}
		var expires time.Time // zero for an empty slot, so that it is chosen first
		if old != nil {
			expires = old.claims.Expires
		}
		if i == 0 || expires.Before(earliestExpiry) {
			victim, earliestExpiry = i, expires
		}
	}
	b.entries[victim].Store(e)
	b.tags[victim].Store(e.hash)
}

// sweep removes the tokens that have expired at the given time.
func (c *cache) sweep(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range c.buckets {
		for j := range c.buckets[i].entries {
			slot := &c.buckets[i].entries[j]
			if e := slot.Load(); e != nil && !now.Before(e.claims.Expires) {
				slot.Store(nil)
			}
		}
	}
}

// size counts the entries.
func (c *cache) size() (n int) {
	for i := range c.buckets {
		for j := range c.buckets[i].entries {
			if c.buckets[i].entries[j].Load() != nil {
				n++
			}
		}
	}
	return n
}
