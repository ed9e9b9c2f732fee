package limit

import (
	"math/rand/v2"
	"strconv"
	"testing"
	"time"
)

var epoch = time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)

// The test compares GCRA with a plain token bucket. That bucket gains one token per nanosecond and
// holds up to 30 tokens. Each event costs 10 tokens, which corresponds to one interval.
func TestMatchesTokenBucket(t *testing.T) {
	rate := Rate{Interval: 10, Burst: 3}
	const capacity = 30
	random := rand.New(rand.NewPCG(1, 2))
	var bucket Bucket
	var fullAt, now int64
	level := int64(capacity)
	for range 10_000 {
		elapsed := random.Int64N(5) * random.Int64N(9)
		now += elapsed
		level = min(capacity, level+elapsed)
		if got, want := rate.Wait(fullAt, now), time.Duration(max(0, 10-level)); got != want {
			t.Fatalf("Wait(%d, %d) = %d, want %d", fullAt, now, got, want)
		}
		if got, want := rate.Used(fullAt, now), 3-int(level/10); got != want {
			t.Fatalf("Used(%d, %d) = %d, want %d", fullAt, now, got, want)
		}
		allowed := level >= 10
		if got := bucket.Take(rate, epoch.Add(time.Duration(now))); got != allowed {
			t.Fatalf("Take at %d = %v, want %v", now, got, allowed)
		}
		if allowed {
			level -= 10
			fullAt = rate.Charge(fullAt, now)
		}
	}
}

func TestKeyedForgetsOnlyFullBuckets(t *testing.T) {
	k := Keyed{Rate: Rate{Interval: time.Second, Burst: 1}}
	for i := range 10 * minSweepKeys {
		now := epoch.Add(time.Duration(i) * 10 * time.Millisecond)
		if !k.Take(strconv.Itoa(i), now) {
			t.Fatalf("the first event of key %d was rejected", i)
		}
		// Keys are added 10 ms apart, so the key that was added 99 steps ago is 990 ms old. Its
		// bucket is not full yet, and must not have been forgotten.
		if recent := max(0, i-99); k.Take(strconv.Itoa(recent), now) {
			t.Fatalf("key %d had two events within a second", recent)
		}
	}
	if len(k.buckets) > minSweepKeys {
		t.Errorf("%d keys are stored, want at most %d", len(k.buckets), minSweepKeys)
	}
}

func TestKeyedChargeExceedsBurst(t *testing.T) {
	k := Keyed{Rate: Rate{Interval: time.Second, Burst: 3}}
	k.Take("ana", epoch)
	k.Charge("ana", 9)
	// ana has had 10 events. With a burst of 3, the next one is allowed once 8 of them have
	// expired.
	if ana, bo := k.Wait("ana", epoch), k.Wait("bo", epoch); ana != 8*time.Second || bo != 0 {
		t.Errorf("Wait = %v for ana and %v for bo, want 8s and 0s", ana, bo)
	}
	if k.Take("ana", epoch.Add(7*time.Second)) || !k.Take("ana", epoch.Add(8*time.Second)) {
		t.Error("want Take to reject ana's event after 7s and to allow it after 8s")
	}
}
