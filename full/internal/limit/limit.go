// Package limit implements rate limits with the generic cell rate algorithm (GCRA, ITU-T I.371,
// "virtual scheduling"). It is pure: time is an argument, and callers do their own locking.
//
// GCRA behaves like a token bucket, but its entire state is one timestamp, here called fullAt: the
// time at which the bucket will be full again. Each event moves fullAt forward by one interval. An
// event is allowed if the new fullAt is at most Burst intervals in the future. Any period of length
// d therefore has at most Burst + d/Interval events.
//
// Use Bucket for one limit and Keyed for one limit per user. A caller that already has a table of
// its clients can store fullAt in that table and use the methods of Rate.
package limit

import (
	"maps"
	"time"
)

// A Rate allows one event per Interval on average, and up to Burst events at the same time.
//
// Its methods take times as nanoseconds since an epoch that the caller chooses. A bucket is full if
// fullAt <= now. A fullAt of zero therefore represents a new bucket, as long as now is not
// negative.
type Rate struct {
	Interval time.Duration
	Burst    int
}

// PerDay returns a rate of n events a day, all of which may happen at the same time.
func PerDay(n int) Rate {
	return Rate{Interval: 24 * time.Hour / time.Duration(n), Burst: n}
}

// Charge returns the new value of fullAt after one more event, whether or not the event is allowed.
func (r Rate) Charge(fullAt, now int64) int64 {
	return max(fullAt, now) + int64(r.Interval)
}

// Wait returns the time until the next event is allowed, or zero if it is allowed now.
func (r Rate) Wait(fullAt, now int64) time.Duration {
	ahead := time.Duration(r.Charge(fullAt, now) - now)
	return max(0, ahead-time.Duration(r.Burst)*r.Interval)
}

// Used returns how many events still count against the bucket, rounded up.
func (r Rate) Used(fullAt, now int64) int {
	interval := int64(r.Interval)
	return int((max(fullAt-now, 0) + interval - 1) / interval)
}

// A Bucket is the state of one limit. The zero value is a full bucket.
type Bucket struct {
	fullAt time.Time
}

// Take reports whether the rate allows an event at the given time, and counts the event if it does.
func (b *Bucket) Take(rate Rate, now time.Time) bool {
	// Use now as the epoch, so the current time is 0 in the calls below.
	fullAt := int64(max(b.fullAt.Sub(now), 0))
	if rate.Wait(fullAt, 0) > 0 {
		return false
	}
	b.fullAt = now.Add(time.Duration(rate.Charge(fullAt, 0)))
	return true
}

// minSweepKeys is the smallest number of keys at which Keyed does a sweep, which deletes the full
// buckets.
const minSweepKeys = 1024

// Keyed applies one Rate to each key separately. Set Rate before the first call.
//
// Keyed deletes the full buckets whenever the number of keys has doubled, so its memory use is
// proportional to the number of keys that were active within the last Burst intervals. Use it for
// keys that a client cannot invent, such as the IDs of authenticated users.
type Keyed struct {
	Rate    Rate
	buckets map[string]Bucket
	sweepAt int // the number of keys that triggers the next sweep
}

// Take reports whether the rate allows an event for the key at the given time, and counts the event
// if it does.
func (k *Keyed) Take(key string, now time.Time) bool {
	bucket := k.buckets[key]
	if !bucket.Take(k.Rate, now) {
		return false
	}
	if k.buckets == nil {
		k.buckets = map[string]Bucket{}
	}
	k.buckets[key] = bucket
	if len(k.buckets) >= k.sweepAt {
		maps.DeleteFunc(k.buckets, func(_ string, b Bucket) bool { return b.fullAt.Before(now) })
		k.sweepAt = max(minSweepKeys, 2*len(k.buckets))
	}
	return true
}

// Charge counts additional events for a key, even if they exceed the burst. Call it after a
// successful Take if the cost of a request is known only once the request has been served.
func (k *Keyed) Charge(key string, events int) {
	if bucket, ok := k.buckets[key]; ok {
		bucket.fullAt = bucket.fullAt.Add(time.Duration(events) * k.Rate.Interval)
		k.buckets[key] = bucket
	}
}

// Wait returns the time until Take allows an event for key, or zero if it allows one now.
func (k *Keyed) Wait(key string, now time.Time) time.Duration {
	return k.Rate.Wait(int64(k.buckets[key].fullAt.Sub(now)), 0)
}
