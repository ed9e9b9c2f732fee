// Package quota implements the gateway's rate limits ([Limiter]), their response headers, and the
// retry budget ([Budget]). The time and the hash secret are arguments. All types are safe for
// concurrent use. Start reading at [Limiter.Take].
//
// # Algorithm
//
// A Limiter applies the generic cell rate algorithm (GCRA) from package limit to every pair of a
// [Policy] and a [Key]. Each pair has an allowance of up to Burst requests, which refills by one
// request per interval. The interval is Window/Requests. It is rounded to the nanosecond and is at
// least a microsecond, so a rate is wrong by at most 0.05%. The allowances are stored in a table of
// fixed size, because clients can invent any number of keys.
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
// All policies share one table, whose shards are allocated on first use. An entry has 16 bytes, and
// with spare entries the table needs 24 bytes per key. A key can be stored in either of two sets of
// 4 entries, and each set is one cache line. An entry becomes free when its allowance has refilled,
// which is at most Burst intervals after the key's last request.
//
// If all 8 entries in a new key's two sets are in use, the new key evicts the entry that has the
// largest fraction of its burst left. In a flood of new keys with one request each, those keys
// therefore mostly evict each other. A new key starts with a full allowance, so that legitimate
// clients are not rejected because of a flood. A key whose allowance is used up is evicted only if
// the 7 other keys have used up their allowances too. An attacker cannot find keys that share those
// sets, because the position depends on a secret hash.
//
// [Limiter.Evicted] counts the keys that were evicted before their allowances had refilled. That
// can happen by chance even within the table's capacity. In a measurement with a million active
// keys and a capacity of a million, the Limiter allowed 0.1% too many requests.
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
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/limit"
)

const (
	// MaxPolicies is the maximum number of policies in a Limiter.
	MaxPolicies = 256
	// MaxChecks is the maximum number of checks in one call of Take.
	MaxChecks = 8

	shardCount    = 256 // the table is allocated in this many parts
	waysPerSet    = 4   // four 16-byte entries fill a cache line
	entriesPerKey = 1.5 // spare capacity, so that both of a key's sets are rarely full
)

// A Policy sets a rate limit for each key: the number of Requests per Window, and the largest Burst
// of simultaneous requests. The caller must validate the fields.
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
	refillNanos int64  // the time that an empty bucket needs to refill
	item        string // the policy's item in the RateLimit-Policy header
}

// A Result is one policy's decision on one request.
type Result struct {
	Allowed    bool          // this policy allows the request; another one might reject it
	Remaining  int           // the number of requests that could follow immediately
	RetryAfter time.Duration // the time until the next request is allowed, or 0
}

// A Check selects a policy and the key that a request is counted for.
type Check struct {
	Policy int // index into the policies given to New
	Key    Key
}

// A Limiter limits the request rate of each key under each policy. Create it with New.
type Limiter struct {
	rules        []rule
	secret       [16]byte
	start        time.Time
	evicted      atomic.Uint64
	setsPerShard int

	mu     sync.Mutex
	shards [shardCount]shard // guarded by mu
}

// A shard is a part of the table.
type shard struct {
	sets []set // allocated on first use
}

type set [waysPerSet]entry

// An entry holds the state of one key under one policy. It is free once fullAt has passed.
type entry struct {
	tag uint64 // the key's hash, with the policy's index in the low 8 bits
	// fullAt is the time at which the allowance will have refilled, in nanoseconds since
	// Limiter.start. GCRA calls it the theoretical arrival time.
	fullAt int64
}

// New returns a Limiter with capacity for the given number of active keys across all policies.
// There must be at most MaxPolicies policies. The secret determines where keys are stored, and
// should be random. start must not be after the time of the first request.
func New(secret [16]byte, start time.Time, keys int, policies ...Policy) *Limiter {
	l := &Limiter{secret: secret, start: start}
	for _, p := range policies {
		requests := time.Duration(p.Requests)
		rate := limit.Rate{Interval: (p.Window + requests/2) / requests, Burst: p.Burst}
		l.rules = append(l.rules, rule{
			Rate:        rate,
			name:        p.Name,
			refillNanos: int64(rate.Interval) * int64(p.Burst),
			item:        policyItem(p),
		})
	}
	const keysPerSet = waysPerSet * shardCount / entriesPerKey
	l.setsPerShard = max(2, int((float64(keys)+keysPerSet-1)/keysPerSet))
	return l
}

// Evicted returns the number of keys that were evicted from full sets before their allowances had
// refilled.
func (l *Limiter) Evicted() uint64 { return l.evicted.Load() }

// Take reports whether all checks allow a request, and only then charges the request to each of
// them. It stores one Result for each check in results, and does not allocate. It panics if there
// are more than MaxChecks checks or fewer results than checks, or if a policy is unknown or
// repeated.
func (l *Limiter) Take(now time.Time, checks []Check, results []Result) bool {
	var locations [MaxChecks]location
	l.locate(checks, &locations)
	results = results[:len(checks)] // if results is too short, panic before charging anything
	elapsed := max(0, int64(now.Sub(l.start)))

	l.mu.Lock()
	defer l.mu.Unlock()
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
	return allAllowed
}

// TakeOne is like Take for a request with a single check.
func (l *Limiter) TakeOne(now time.Time, policy int, key Key) Result {
	checks, results := [1]Check{{policy, key}}, [1]Result{}
	l.Take(now, checks[:], results[:])
	return results[0]
}

// A location holds the position in the table and the state of one check's key.
type location struct {
	rule       *rule
	tag        uint64
	fullAt     int64  // a copy of entry.fullAt, or 0
	entry      *entry // nil if the key is not in the table
	setIndexes [2]uint32
	shard      uint8
}

// locate computes the location of each check's key.
func (l *Limiter) locate(checks []Check, locations *[MaxChecks]location) {
	if len(checks) > MaxChecks {
		panic("quota: a request has more than MaxChecks policies")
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
		// Scale two 32-bit parts of the hash (bits 0 to 31 and 24 to 55) to two different set
		// indexes. The top byte selects the shard.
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

// store writes loc.fullAt to the key's entry. If the key has no entry, it uses a free one or evicts
// another key.
func (l *Limiter) store(loc *location, elapsed int64) {
	// Compare the tag again, because an earlier check of this request may have evicted the key from
	// its entry.
	if loc.entry != nil && loc.entry.tag == loc.tag {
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

// chooseVictim returns the entry to use for a new key. It prefers a free entry, and takes it from
// whichever set has more free entries. If both sets are full, it returns the entry that has used
// the smallest fraction of its policy's burst.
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
			if e := &ways[w]; l.usedShare(e, elapsed) < l.usedShare(least, elapsed) {
				least = e
			}
		}
	}
	return least
}

// findFree returns a free entry of a set, or nil, and the number of free entries.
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

// usedShare returns the fraction of its policy's burst that an entry has used. The low byte of a tag
// is the index of the policy.
func (l *Limiter) usedShare(e *entry, elapsed int64) float64 {
	return float64(e.fullAt-elapsed) / float64(l.rules[e.tag&0xff].refillNanos)
}
