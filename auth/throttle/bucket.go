package throttle

import (
	"math/bits"
	"time"

	"dongne/internal/limit"
)

// A bucket is a leaky bucket that counts the failures of one key. The zero value is empty. All
// times come from [Throttle.nanos] and are positive.
//
// The count is stored as the time at which the bucket will be empty. Each failure adds the limit's
// Cap to that time, so one failure expires per Cap (see package limit).
type bucket struct {
	emptyAt      int64 // when the last failure expires
	blockedUntil int64 // earliest time of the next attempt
	lastStart    int64 // when the newest pending attempt started
	pending      int32 // number of attempts in progress
	pinned       bool  // prevents the bucket from becoming idle
}

// doublings returns the number of failures beyond Free at which the wait reaches Cap.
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

// clamp limits the bucket's times to the latest values that are possible at time at, in case the
// clock was set back. It also expires pending attempts.
func (b *bucket) clamp(l Limit, at int64) {
	b.emptyAt = min(b.emptyAt, at+int64(l.Free+l.doublings())*int64(l.Cap))
	b.blockedUntil = min(b.blockedUntil, at+int64(l.Cap))
	b.expirePending(at)
}

// expirePending drops the pending attempts if the newest one started at least PendingTimeout ago.
func (b *bucket) expirePending(at int64) {
	b.lastStart = min(b.lastStart, at)
	if at-b.lastStart >= int64(PendingTimeout) {
		b.pending = 0
	}
}

// failures returns the number of unexpired failures, rounded up.
func (b *bucket) failures(l Limit, at int64) int {
	return limit.Rate{Interval: l.Cap}.Used(b.emptyAt, at)
}

// wait returns how long the next attempt must wait. Pending attempts count as failures.
func (b *bucket) wait(l Limit, at int64) time.Duration {
	b.clamp(l, at)
	if b.blockedUntil > at {
		return time.Duration(b.blockedUntil - at)
	}
	if b.pending > 0 && b.failures(l, at)+int(b.pending) >= l.Free {
		return l.Base
	}
	return 0
}

func (b *bucket) startAttempt(at int64) {
	b.expirePending(at)
	b.pending++
	b.lastStart = at
}

func (b *bucket) finishAttempt(at int64) {
	b.expirePending(at)
	b.pending = max(0, b.pending-1)
}

// recordFailure counts a failure and blocks further attempts for the resulting delay.
func (b *bucket) recordFailure(l Limit, at int64) {
	b.emptyAt = limit.Rate{Interval: l.Cap}.Charge(b.emptyAt, at)
	b.clamp(l, at)
	b.blockedUntil = max(b.blockedUntil, at+int64(l.delay(b.failures(l, at))))
}

// subtractFailures removes the failures of other, which must also have been counted in b. Both
// buckets drain at the same rate, so it never removes more than b has counted.
func (b *bucket) subtractFailures(other *bucket, at int64) {
	b.emptyAt -= max(other.emptyAt-at, 0)
}

func (b *bucket) clearFailures() { b.emptyAt, b.blockedUntil = 0, 0 }

// isIdle reports whether the bucket is equivalent to a new one, and can be removed.
func (b *bucket) isIdle(at int64) bool {
	b.expirePending(at)
	return !b.pinned && b.pending == 0 && b.emptyAt <= at && b.blockedUntil <= at
}
