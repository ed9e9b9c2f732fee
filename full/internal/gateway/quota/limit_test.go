package quota

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"dongne/full/internal/testsize"
)

var epoch = time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)

// newLimiter returns a Limiter whose bursts default to their policies' Requests.
func newLimiter(keys int, policies ...Policy) *Limiter {
	for i, p := range policies {
		if p.Burst == 0 {
			policies[i].Burst = p.Requests
		}
	}
	return New([16]byte([]byte("the test's secret")), epoch, keys, policies...)
}

// A taker is a Limiter or a mutant of one.
type taker interface {
	Take(now time.Time, checks []Check, results []Result) bool
}

// A bucket is the exact model of one key under one policy: a token bucket that refills
// continuously. It counts in fractions of a request, so that nothing is rounded.
type bucket struct {
	level int64 // a request costs Window units, and each nanosecond adds Requests units
	at    time.Time
}

func (b *bucket) fill(p Policy, now time.Time) {
	capacity := int64(p.Burst) * int64(p.Window)
	if b.at.IsZero() {
		b.level = capacity
	} else {
		b.level = min(capacity, b.level+int64(now.Sub(b.at))*int64(p.Requests))
	}
	b.at = now
}

// result returns the expected Result. If the request is charged, call it after the charge.
func (b *bucket) result(p Policy, allowed bool) Result {
	r := Result{Allowed: allowed, Remaining: int(b.level / int64(p.Window))}
	r.RetryAfter = time.Duration(max(0, int64(p.Window)-b.level) / int64(p.Requests))
	return r
}

// A step advances the time and then makes one request.
type step struct {
	wait   time.Duration
	checks []Check
}

// compareWithModel runs the steps on a limiter and on the exact model, and returns the first
// difference. The policies' intervals must be whole nanoseconds.
func compareWithModel(limiter taker, policies []Policy, steps []step) error {
	now := epoch
	model := map[Check]*bucket{}
	for n, s := range steps {
		now = now.Add(s.wait)
		want := make([]Result, len(s.checks))
		allAllowed := true
		for _, check := range s.checks {
			if model[check] == nil {
				model[check] = &bucket{}
			}
			model[check].fill(policies[check.Policy], now)
			allAllowed = allAllowed && model[check].level >= int64(policies[check.Policy].Window)
		}
		for i, check := range s.checks {
			allowed := model[check].level >= int64(policies[check.Policy].Window)
			if allAllowed {
				model[check].level -= int64(policies[check.Policy].Window)
			}
			want[i] = model[check].result(policies[check.Policy], allowed)
		}
		got := make([]Result, len(s.checks))
		if gotAllowed := limiter.Take(now, s.checks, got); gotAllowed != allAllowed {
			return fmt.Errorf("step %d: Take(%v) = %v, want %v", n, s.checks, gotAllowed, allAllowed)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			return fmt.Errorf("step %d: Take(%v) mismatch (-want +got):\n%s", n, s.checks, diff)
		}
	}
	return nil
}

// threePolicies have intervals of 20 ms, 3 s and 1 µs.
var threePolicies = []Policy{
	{Name: "address", Requests: 50, Window: time.Second, Burst: 4},
	{Name: "subject", Requests: 20, Window: time.Minute, Burst: 2},
	{Name: "route", Requests: 1_000_000, Window: time.Second, Burst: 3},
}

var drawSteps = rapid.Custom(func(t *rapid.T) []step {
	return rapid.SliceOf(rapid.Custom(func(t *rapid.T) step {
		unit := rapid.SampledFrom([]time.Duration{
			0, 1, time.Microsecond, time.Millisecond, 20 * time.Millisecond, time.Second,
		}).Draw(t, "unit")
		s := step{wait: unit * time.Duration(rapid.IntRange(0, 10).Draw(t, "units"))}
		for policy := range threePolicies {
			if rapid.Bool().Draw(t, "checked") {
				s.checks = append(s.checks, Check{Policy: policy, Key: Key(rapid.Uint64Range(1, 3).Draw(t, "key"))})
			}
		}
		return s
	})).Draw(t, "steps")
})

// All results match the exact model to the nanosecond.
func TestTakeIsExact(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		l := newLimiter(1000, threePolicies...)
		if err := compareWithModel(l, threePolicies, drawSteps.Draw(t, "steps")); err != nil {
			t.Fatal(err)
		}
	})
}

// A client constantly exceeds its limit. The number of its allowed requests must be within 1% of
// the exact model's, even if the policy's interval is rounded.
func TestRoundedRatesAreAccurate(t *testing.T) {
	const seed = 11
	for _, p := range []Policy{
		{Name: "tight", Requests: 7, Window: time.Minute, Burst: 1},
		{Name: "uneven", Requests: 999_983, Window: time.Second, Burst: 10},
		{Name: "steep", Requests: 666_667, Window: time.Second, Burst: 1000},
		{Name: "slow", Requests: 13, Window: 24 * time.Hour, Burst: 13},
		{Name: "usual", Requests: 100, Window: time.Minute, Burst: 100},
	} {
		l := newLimiter(1, p)
		rng := rand.New(rand.NewPCG(seed, 0))
		now, got, want := epoch, 0, 0
		var model bucket
		for range 20_000 {
			now = now.Add(time.Duration(rng.Int64N(int64(p.Window)) / int64(p.Requests)))
			if l.TakeOne(now, 0, 1).Allowed {
				got++
			}
			model.fill(p, now)
			if model.level >= int64(p.Window) {
				model.level -= int64(p.Window)
				want++
			}
		}
		if deviation := float64(got)/float64(want) - 1; deviation < -0.01 || deviation > 0.01 {
			t.Errorf("policy %s, seed %d: %d passed, want %d: %+.3f %%", p.Name, seed, got, want, 100*deviation)
		}
	}
}

// The table for a million active keys has the expected size. Each key sends three requests with a
// limit of two, and evictions let at most 1% too many requests through.
func TestAccuracyWithAMillionKeys(t *testing.T) {
	const keys = 1_000_000
	l := newLimiter(keys, Policy{Name: "address", Requests: 2, Window: time.Hour})
	if got, want := tableEntries(l), 1_500_160; got != want {
		t.Errorf("the table has %d entries, want %d", got, want)
	}
	activeKeys := testsize.Fewer(keys)
	now := epoch
	passed := 0
	for range 3 {
		for k := range activeKeys {
			now = now.Add(time.Microsecond)
			if l.TakeOne(now, 0, l.AddressKey(ipv6(k))).Allowed {
				passed++
			}
		}
	}
	t.Logf("%d of %d passed, %d evicted", passed, 2*activeKeys, l.Evicted())
	if passed < 2*activeKeys || passed > 2*activeKeys*101/100 {
		t.Errorf("%d requests passed, want %d and at most 1 %% more", passed, 2*activeKeys)
	}
}

func tableEntries(l *Limiter) int { return shardCount * l.setsPerShard * waysPerSet }

// ipv6 returns an address of the n-th /64 of 2001:db8::/32.
func ipv6(n int) netip.Addr {
	return netip.AddrFrom16([16]byte{
		0x20, 0x01, 0x0d, 0xb8, byte(n >> 24), byte(n >> 16), byte(n >> 8), byte(n), 15: 1,
	})
}

// flood first uses up the allowances of limitedKeys keys, and then sends one request for each of
// newKeys other keys. After every 16 new keys, it tries one of the limited keys. It returns how
// many of those tries were wrongly allowed.
func flood(limiter taker, limitedKeys, newKeys int) (leaked int) {
	var result [1]Result
	for k := range limitedKeys {
		for limiter.Take(epoch, []Check{{Policy: 0, Key: Key(k)}}, result[:]) {
		}
	}
	for n := range newKeys {
		limiter.Take(epoch, []Check{{Policy: 0, Key: Key(1<<32 + n)}}, result[:])
		if n%16 == 0 && limiter.Take(epoch, []Check{{Policy: 0, Key: Key(n / 16 % limitedKeys)}}, result[:]) {
			leaked++
		}
	}
	return leaked
}

// A flood of many more keys than the table can hold does not reset any limited key's allowance.
func TestFloodDoesNotEvictLimitedKeys(t *testing.T) {
	policy := Policy{Name: "address", Requests: 10, Window: time.Hour, Burst: 10}
	const limited, newKeys = 2000, 300_000
	l := newLimiter(20_000, policy)
	if leaked := flood(l, limited, newKeys); leaked > 0 {
		t.Errorf("%d requests of limited keys were allowed during the flood, want 0", leaked)
	}
	if l.Evicted() < uint64(newKeys-tableEntries(l)-limited) {
		t.Errorf("Evicted() = %d, want more: %d new keys should overflow a table of %d entries",
			l.Evicted(), newKeys, tableEntries(l))
	}
}

// Eviction compares the used fraction of each policy's burst. A flood under a generous policy
// therefore does not evict the keys of a strict policy, although the flood's entries take longer to
// refill.
func TestFloodDoesNotEvictKeysOfStricterPolicy(t *testing.T) {
	l := newLimiter(5000,
		Policy{Name: "generous", Requests: 100, Window: 24 * time.Hour},
		Policy{Name: "strict", Requests: 2, Window: time.Second})
	for k := range Key(500) {
		for l.TakeOne(epoch, 1, k).Allowed {
		}
	}
	for k := range Key(100_000) {
		l.TakeOne(epoch, 0, k)
	}
	for k := range Key(500) {
		if l.TakeOne(epoch, 1, k).Allowed {
			t.Fatalf("key %d was allowed after the flood, want it still limited", k)
		}
	}
	if l.Evicted() == 0 {
		t.Error("Evicted() = 0, want the flood to overflow the table")
	}
}

// Reusing an entry whose allowance has refilled does not count as an eviction.
func TestRefilledEntriesAreReused(t *testing.T) {
	l := newLimiter(1000, Policy{Name: "address", Requests: 10, Window: time.Second, Burst: 5})
	for n := range 100_000 { // 1000 keys per 500 ms, the time that a burst needs to refill
		l.TakeOne(epoch.Add(time.Duration(n)*500*time.Microsecond), 0, l.Key(strconv.Itoa(n)))
	}
	// A shard can overflow by chance, which is expected less than once among these keys.
	if l.Evicted() > 2 {
		t.Errorf("Evicted() = %d, want at most 2 within the capacity", l.Evicted())
	}
}

// Storing the key of one check can evict the entry of a later check in the same request. The
// request must still be charged to both keys.
func TestCheckEvictsEntryOfSameRequest(t *testing.T) {
	l := newLimiter(1,
		Policy{Name: "four", Requests: 4, Window: time.Hour},
		Policy{Name: "three", Requests: 3, Window: time.Hour},
		Policy{Name: "one", Requests: 1, Window: time.Hour})
	if sets := l.setsPerShard; sets != 2 {
		t.Fatalf("%d sets in a shard, want 2, so that all its keys share them", sets)
	}
	next := Key(0)
	// inFirstShard returns a check with a new key that is stored in shard 0. The top byte of the
	// hash selects the shard.
	inFirstShard := func(policy int) Check {
		next++
		for next.hashForPolicy(policy)>>56 != 0 {
			next++
		}
		return Check{Policy: policy, Key: next}
	}
	leastUsed := inFirstShard(1) // uses 1 of 3 requests, while the others use 2 of 4
	l.TakeOne(epoch, 1, leastUsed.Key)
	for range 2*waysPerSet - 1 {
		other := inFirstShard(0)
		l.TakeOne(epoch, 0, other.Key)
		l.TakeOne(epoch, 0, other.Key)
	}
	newKey := inFirstShard(2)
	if !l.Take(epoch, []Check{newKey, leastUsed}, make([]Result, 2)) {
		t.Fatal("Take = false, want true")
	}
	if l.Evicted() != 2 {
		t.Errorf("Evicted() = %d, want 2", l.Evicted())
	}
	if l.TakeOne(epoch, 2, newKey.Key).Allowed {
		t.Error("the new key's second request was allowed, want it rejected")
	}
	if got := l.TakeOne(epoch, 1, leastUsed.Key); got.Remaining != 0 || !got.Allowed {
		t.Errorf("TakeOne for the third of three requests = %+v, want it allowed with 0 remaining", got)
	}
}

// In any interleaving, a key gets exactly its burst. Requests that list their checks in different
// orders do not deadlock.
func TestConcurrentTakesRespectBursts(t *testing.T) {
	policies := []Policy{
		{Name: "a", Requests: 1000, Window: time.Hour},
		{Name: "b", Requests: 1500, Window: time.Hour},
		{Name: "c", Requests: 5000, Window: time.Hour},
	}
	l := newLimiter(100, policies...)
	var passed [4]atomic.Int64 // by key of policy 0
	var wg sync.WaitGroup
	for worker := range 4 {
		wg.Go(func() {
			rng := rand.New(rand.NewPCG(1, uint64(worker)))
			var results [3]Result
			for range 4000 {
				key := rng.Uint64N(4)
				checks := []Check{{Policy: 0, Key: Key(key)}, {Policy: 1, Key: Key(key / 2)}, {Policy: 2, Key: 7}}
				rng.Shuffle(3, func(i, j int) { checks[i], checks[j] = checks[j], checks[i] })
				if l.Take(epoch, checks, results[:]) {
					passed[key].Add(1)
				}
			}
		})
	}
	wg.Wait()
	got := [4]int64{passed[0].Load(), passed[1].Load(), passed[2].Load(), passed[3].Load()}
	if got[0]+got[1] != 1500 || got[2]+got[3] != 1500 || max(got[0], got[1], got[2], got[3]) > 1000 {
		t.Errorf("allowed requests by key = %v, want 1500 for keys 0 and 1 together, 1500 for keys 2 and 3, and at most 1000 per key",
			got)
	}
}

func TestTakeAllocatesNothing(t *testing.T) {
	l := newLimiter(1000, threePolicies...)
	addr, results := ipv6(1), make([]Result, 3)
	checks := make([]Check, 3)
	n := 0
	got := testing.AllocsPerRun(1000, func() {
		n++
		checks[0] = Check{Policy: 0, Key: l.AddressKey(addr)}
		checks[1] = Check{Policy: 1, Key: l.Key("u_0123456789abcdefghij")}
		checks[2] = Check{Policy: 2, Key: Key(n)}
		l.Take(epoch, checks, results)
	})
	if got != 0 {
		t.Errorf("Take allocates %v times, want 0", got)
	}
}

func TestTakePanicsOnMisuse(t *testing.T) {
	l := newLimiter(10, threePolicies...)
	for name, checks := range map[string][]Check{
		"too many": make([]Check, MaxChecks+1),
		"twice":    {{Policy: 1, Key: 1}, {Policy: 1, Key: 2}},
		"unknown":  {{Policy: 3, Key: 1}},
	} {
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("%s: Take returned, want a panic", name)
				}
			}()
			l.Take(epoch, checks, make([]Result, len(checks)))
		}()
	}
	func() {
		defer func() {
			if recover() == nil {
				t.Error("too few results: Take returned, want a panic")
			}
		}()
		l.Take(epoch, []Check{{Policy: 0, Key: 1}, {Policy: 1, Key: 1}}, make([]Result, 1))
	}()
	if got := l.TakeOne(epoch, 1, 1); got.Remaining != 1 { // hangs if a panic left a lock held
		t.Errorf("TakeOne after the panics = %+v, want 1 remaining of 2", got)
	}
	if got := l.Take(epoch, nil, nil); !got {
		t.Error("Take without checks = false, want true")
	}
}
