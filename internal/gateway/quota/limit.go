// Package quota implements the gateway's rate limits ([Limiter]), their response headers, and the
// retry budget ([Budget]). The time and the hash secret are arguments. All types are safe for
// concurrent use. Start reading at [Limiter.Take].
//
// # Algorithm
//
// A Limiter applies package limit's algorithm to every [Policy] and [Key]. Its table has a fixed
// size, because clients can invent keys. A policy's interval is Window/Requests. It is rounded to
// the nanosecond and is at least a microsecond, so a rate is wrong by at most 0.05%.
//
// # Several policies on one request
//
// One call of Take checks several policies, such as those for the request's address, user and
// route. The request is allowed only if all of them allow it, and only then is it charged to each.
// A rejected request costs nothing. Retrying in a loop therefore does not extend the wait, and
// requests from an address that is over its limit do not use up the user's allowance.
//
// # Memory
//
// All policies share one table of 24 bytes per key, whose shards are allocated on first use. An
// entry has 16 bytes. A key can be stored in either of two sets of 4 entries, and each set is one
// cache line. An entry becomes free when its allowance has refilled, which is at most Burst
// intervals after the key's last request.
//
// If all 8 entries are in use, a new key evicts the entry that has the largest fraction of its
// burst left. The new key starts with a full allowance, so that legitimate clients do not pay for a
// flood. A flood of new keys with one request each therefore evicts mostly its own keys. A key that
// is being rejected is evicted only if the 7 other keys in its sets have used up their allowances
// too. An attacker cannot find such keys, because the position depends on a secret hash.
//
// Evicted counts the keys that were evicted before their allowances had refilled. That can happen
// by chance even within the table's capacity: with a million active keys in a table for a million,
// 0.1% too many requests were allowed.
//
// An entry identifies its key by its position and 56 bits of the hash. Among 1,000,000 keys, the
// probability of any collision is about 10⁻⁵.
//
// # Time
//
// Pass times that have a monotonic clock reading, as those from time.Now do. Changes to the wall
// clock then have no effect.
package quota

import (
	"math/bits"
	"sync"
	"sync/atomic"
	"time"

	"dongne/internal/limit"
)

const (
	// MaxPolicies is how many policies a Limiter may have.
	MaxPolicies = 256
	// MaxChecks is how many policies one request may ask.
	MaxChecks = 8

	shardCount    = 256 // locks
	waysPerSet    = 4   // entries of 16 bytes in a cache line of 64
	entriesPerKey = 1.5 // spare room, so that two sets of 4 are hardly ever both full
	shardBytes    = 128 // without its sets
)

// A Policy allows each key Requests per Window, and Burst of them at the same time. The caller
// must validate the fields.
type Policy struct {
	Name     string        // in the headers; only a-z, 0-9, '-', '_' and '.'
	Requests int           // 1 to 1,000,000
	Window   time.Duration // whole seconds, at most a day
	Burst    int           // at least 1
}

// A rule is a policy in the form that the table needs.
type rule struct {
	limit.Rate
	name        string
	refillNanos int64  // the nanoseconds that an empty bucket needs to fill
	item        string // in RateLimit-Policy
}

// A Result is what one policy says of one request.
type Result struct {
	Allowed    bool          // by this policy; the request passes if every policy says so
	Remaining  int           // requests that could follow at once
	RetryAfter time.Duration // until one more request could pass; 0 if one could now
}

// An Check is one policy's question in a request: may this key do one more?
type Check struct {
	Policy int // index into the policies given to New
	Key    Key
}

// A Limiter counts by policy and key. Make one with New.
type Limiter struct {
	rules        []rule
	secret       [2]uint64
	start        time.Time
	evicted      atomic.Uint64
	setsPerShard int // of each shard
	shards       []shard
}

// A shard is a part of the table under one lock. It is as long as two cache
// lines, so that no two locks share one.
type shard struct {
	mu   sync.Mutex
	sets []set // guarded by mu; nil until a key lies here
	_    [shardBytes - 8 - 24]byte
}

type set [waysPerSet]entry

// An entry with a full at or before now is free.
type entry struct {
	tag    uint64 // the key's hash, its low 8 bits replaced by the policy's index
	fullAt int64  // ns after start when the whole allowance is back: GCRA's theoretical arrival time
}

// New returns a Limiter with room for the given number of live keys over all policies, of which
// there must not be more than MaxPolicies. The secret decides where keys are stored and should be
// random. The start must not be after the time of the first request.
func New(secret [16]byte, start time.Time, keys int, policies ...Policy) *Limiter {
	l := &Limiter{secret: secretWords(secret), start: start, shards: make([]shard, shardCount)}
	for _, p := range policies {
		requests := time.Duration(p.Requests)
		rate := limit.Rate{Interval: (p.Window + requests/2) / requests, Burst: p.Burst}
		depth := int64(rate.Interval) * int64(p.Burst)
		l.rules = append(l.rules, rule{rate, p.Name, depth, policyItem(p)})
	}
	const keysPerSet = waysPerSet * shardCount / entriesPerKey
	l.setsPerShard = max(2, int((float64(keys)+keysPerSet-1)/keysPerSet))
	return l
}

// Evicted returns how many keys were forgotten before their allowance was whole
// again, since the table was full where they lay.
func (l *Limiter) Evicted() uint64 { return l.evicted.Load() }

// Take asks one request's policies, each at most once, and reports whether all
// of them let it pass. Only then it costs each of them one. results gets one
// Result for each ask; nothing is allocated. Take panics if there are more than
// MaxChecks asks, fewer results than asks, an unknown policy or one asked twice:
// these are mistakes of the program, not of the client.
func (l *Limiter) Take(now time.Time, checks []Check, results []Result) bool {
	var locations [MaxChecks]location
	l.locate(checks, &locations)
	results = results[:len(checks)] // panics here, if it does, and not under a lock
	elapsed := max(0, int64(now.Sub(l.start)))

	var shardBuf [MaxChecks]uint8
	locked := lockOrder(locations[:len(checks)], &shardBuf)
	for _, i := range locked {
		l.shards[i].mu.Lock()
	}
	allAllowed := true
	for i := range checks {
		loc := &locations[i]
		loc.entry = l.shards[loc.shard].find(loc)
		if loc.entry != nil {
			loc.fullAt = loc.entry.fullAt
		}
		results[i].Allowed = loc.rule.Wait(loc.fullAt, elapsed) == 0
		allAllowed = allAllowed && results[i].Allowed
	}
	for i := range checks {
		loc := &locations[i]
		if allAllowed {
			loc.fullAt = loc.rule.Charge(loc.fullAt, elapsed)
			l.store(loc, elapsed)
		}
		results[i].Remaining = max(0, loc.rule.Burst-loc.rule.Used(loc.fullAt, elapsed))
		results[i].RetryAfter = loc.rule.Wait(loc.fullAt, elapsed)
	}
	for _, i := range locked {
		l.shards[i].mu.Unlock()
	}
	return allAllowed
}

// Take1 is Take for a request that asks one policy alone.
func (l *Limiter) Take1(now time.Time, policy int, key Key) Result {
	checks, results := [1]Check{{policy, key}}, [1]Result{}
	l.Take(now, checks[:], results[:])
	return results[0]
}

// A location is where an asked key lies, or would.
type location struct {
	rule       *rule
	tag        uint64
	fullAt     int64  // of the key
	entry      *entry // nil: it has none
	setIndexes [2]uint32
	shard      uint8
}

// locate fills in the rule and the place of each ask.
func (l *Limiter) locate(checks []Check, locations *[MaxChecks]location) {
	if len(checks) > MaxChecks {
		panic("quota: a request has more than AsksMax policies")
	}
	count := uint64(l.setsPerShard)
	for i := range checks {
		check := &checks[i]
		for j := range i {
			if checks[j].Policy == check.Policy {
				panic("quota: a request has the same policy twice")
			}
		}
		h := check.Key.hashForPolicy(check.Policy)
		first := uint32(uint64(uint32(h)) * count >> 32)
		second := uint32((h >> 24 & (1<<32 - 1)) * count >> 32)
		if second == first {
			second = (first + 1) % uint32(count)
		}
		locations[i] = location{
			rule:       &l.rules[check.Policy],
			tag:        h&^0xff | uint64(check.Policy),
			setIndexes: [2]uint32{first, second},
			shard:      uint8(h >> 56),
		}
	}
}

// lockOrder returns the shards of places in ascending order, each once, so that
// two requests never wait for each other.
func lockOrder(locations []location, sorted *[MaxChecks]uint8) []uint8 {
	n := 0
	for i := range locations {
		shard, pos := locations[i].shard, n
		for pos > 0 && sorted[pos-1] > shard {
			pos--
		}
		if pos > 0 && sorted[pos-1] == shard {
			continue
		}
		copy(sorted[pos+1:n+1], sorted[pos:n])
		sorted[pos] = shard
		n++
	}
	return sorted[:n]
}

// find returns the key's entry, or nil.
func (s *shard) find(loc *location) *entry {
	if s.sets == nil {
		return nil
	}
	for _, i := range loc.setIndexes {
		ways := &s.sets[i]
		for w := range ways {
			if ways[w].tag == loc.tag {
				return &ways[w]
			}
		}
	}
	return nil
}

// store writes the place's full into the key's entry, or into the one of its sets
// that is worth least.
func (l *Limiter) store(loc *location, elapsed int64) {
	if loc.entry != nil && loc.entry.tag == loc.tag { // and not taken since by an ask before it
		loc.entry.fullAt = loc.fullAt
		return
	}
	s := &l.shards[loc.shard]
	if s.sets == nil {
		s.sets = make([]set, l.setsPerShard)
	}
	e := l.chooseVictim(&s.sets[loc.setIndexes[0]], &s.sets[loc.setIndexes[1]], elapsed)
	if e.fullAt > elapsed {
		l.evicted.Add(1)
	}
	*e = entry{loc.tag, loc.fullAt}
}

// chooseVictim returns a free entry, of the set that has more of them, or else the
// one whose allowance is the fullest in proportion to its policy's burst.
func (l *Limiter) chooseVictim(first, second *set, elapsed int64) *entry {
	a, freeA := findFree(first, elapsed)
	b, freeB := findFree(second, elapsed)
	if freeA > 0 && freeA >= freeB {
		return a
	}
	if freeB > 0 {
		return b
	}
	least := &first[0]
	for _, ways := range [2]*set{first, second} {
		for w := range ways {
			if e := &ways[w]; l.lessUsed(e, least, elapsed) {
				least = e
			}
		}
	}
	return least
}

// findFree returns a free entry of a set, if it has one, and how many.
func findFree(ways *set, elapsed int64) (*entry, int) {
	var found *entry
	n := 0
	for w := range ways {
		if ways[w].fullAt <= elapsed {
			found = &ways[w]
			n++
		}
	}
	return found, n
}

// lessUsed compares what two entries have used, each as a part of its policy's
// depth, by the cross product.
func (l *Limiter) lessUsed(a, b *entry, elapsed int64) bool {
	aHigh, aLow := bits.Mul64(uint64(a.fullAt-elapsed), uint64(l.rules[b.tag&0xff].refillNanos))
	bHigh, bLow := bits.Mul64(uint64(b.fullAt-elapsed), uint64(l.rules[a.tag&0xff].refillNanos))
	return aHigh < bHigh || aHigh == bHigh && aLow < bLow
}
