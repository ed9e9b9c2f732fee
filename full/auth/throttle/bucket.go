package throttle

import (
	"math/bits"
	"time"

	"dongne/full/internal/limit"
)

// A bucket is a leaky bucket that counts the failures of one key. The zero value is empty. All
// times come from [Throttle.nanos] and are positive.
//
// The count is stored as the time at which the bucket will be empty. Each failure postpones that
// time by Limit.Cap. In effect, one failure expires in each period of that length (see package
// limit).
type bucket struct {
	emptyAt      int64 // when the last failure expires
	blockedUntil int64 // earliest time of the next attempt
	lastStart    int64 // when the newest pending attempt started
	pending      int32 // number of attempts in progress
	pinned       bool  // if set, isIdle is false, so only a full table evicts the bucket
}

// doublings returns how many failures beyond the l.Free free ones it takes for the wait to reach
// l.Cap.
func (l Limit) doublings() int { return 1 + bits.Len64(uint64((l.Cap-1)/l.Base)) }

// delay returns the wait after a failure that brings the count to n.
func (l Limit) delay(n int) time.Duration {
	switch excess := n - l.Free; {
	case excess <= 0:
		return 0
	case excess >= l.doublings():
		return l.Cap
	default:
		return l.Base << (excess - 1)
	}
}

// clamp limits the bucket's times to the latest values that are possible at nowNanos, in case the
// clock was set back. It also expires pending attempts.
func (b *bucket) clamp(l Limit, nowNanos int64) {
	b.emptyAt = min(b.emptyAt, nowNanos+int64(l.Free+l.doublings())*int64(l.Cap))
	b.blockedUntil = min(b.blockedUntil, nowNanos+int64(l.Cap))
	b.expirePending(nowNanos)
}

// expirePending drops the pending attempts if the newest one started at least PendingTimeout ago.
func (b *bucket) expirePending(nowNanos int64) {
	b.lastStart = min(b.lastStart, nowNanos)
	if nowNanos-b.lastStart >= int64(PendingTimeout) {
		b.pending = 0
	}
}

// failures returns the number of unexpired failures, rounded up.
func (b *bucket) failures(l Limit, nowNanos int64) int {
	return limit.Rate{Interval: l.Cap}.Used(b.emptyAt, nowNanos)
}

// wait returns how long the next attempt must wait. Pending attempts count as failures.
func (b *bucket) wait(l Limit, nowNanos int64) time.Duration {
	b.clamp(l, nowNanos)
	if b.blockedUntil > nowNanos {
		return time.Duration(b.blockedUntil - nowNanos)
	}
	if b.pending > 0 && b.failures(l, nowNanos)+int(b.pending) >= l.Free {
		return l.Base
	}
	return 0
}

func (b *bucket) startAttempt(nowNanos int64) {
	b.expirePending(nowNanos)
	b.pending++
	b.lastStart = nowNanos
}

func (b *bucket) finishAttempt(nowNanos int64) {
	b.expirePending(nowNanos)
	b.pending = max(0, b.pending-1)
}

// recordFailure counts a failure and blocks further attempts for the resulting delay.
func (b *bucket) recordFailure(l Limit, nowNanos int64) {
	b.emptyAt = limit.Rate{Interval: l.Cap}.Charge(b.emptyAt, nowNanos)
	b.clamp(l, nowNanos)
	b.blockedUntil = max(b.blockedUntil, nowNanos+int64(l.delay(b.failures(l, nowNanos))))
}

// subtractFailures removes from b the failures that the other bucket holds. Those failures must
// have been counted in both buckets. Both buckets drain at the same rate, so this never removes
// more failures than b has counted.
func (b *bucket) subtractFailures(other *bucket, nowNanos int64) {
	b.emptyAt -= max(other.emptyAt-nowNanos, 0)
}

func (b *bucket) clearFailures() { b.emptyAt, b.blockedUntil = 0, 0 }

// isIdle reports whether the bucket is equivalent to a new one, and can be removed.
func (b *bucket) isIdle(nowNanos int64) bool {
	b.expirePending(nowNanos)
	return !b.pinned && b.pending == 0 && b.emptyAt <= nowNanos && b.blockedUntil <= nowNanos
}
