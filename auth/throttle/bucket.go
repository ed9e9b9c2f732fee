package throttle

import (
	"math/bits"
	"time"

	"dongne/internal/limit"
)

// bucket counts the failures of one key. The zero value has none. Times are those of Throttle.at, all
// positive.
//
// The count is kept as the time at which it will be zero: a failure moves it by the limit's Cap, so that one is forgotten
// in each Cap by itself (see package limit).
type bucket struct {
	emptyAt      int64 // when the last failure is forgotten
	blockedUntil int64 // when the next attempt may come
	lastStart    int64 // when the newest pending attempt began
	pending      int32 // attempts that have not ended
	pinned       bool  // is not idle without failures
}

// doublings is how many failures after the free ones make a difference: the wait of the last one is the cap.
func (l Limit) doublings() int { return 1 + bits.Len64(uint64((l.Cap-1)/l.Base)) }

// delay is the wait after a failure, the nth that is not forgotten.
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

// clamp forgets what time has settled. A clock that was set back leaves nothing further off than it can be.
func (b *bucket) clamp(l Limit, at int64) {
	b.emptyAt = min(b.emptyAt, at+int64(l.Free+l.doublings())*int64(l.Cap))
	b.blockedUntil = min(b.blockedUntil, at+int64(l.Cap))
	b.expirePending(at)
}

// expirePending drops pending attempts that nobody ended.
func (b *bucket) expirePending(at int64) {
	b.lastStart = min(b.lastStart, at)
	if at-b.lastStart >= int64(PendingTimeout) {
		b.pending = 0
	}
}

// failures is how many are not forgotten, a part of one being one.
func (b *bucket) failures(l Limit, at int64) int {
	return limit.Rate{Interval: l.Cap}.Used(b.emptyAt, at)
}

// wait says how long the next attempt must wait.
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

// startAttempt counts a pending attempt.
func (b *bucket) startAttempt(at int64) {
	b.expirePending(at)
	b.pending++
	b.lastStart = at
}

// finishAttempt uncounts one.
func (b *bucket) finishAttempt(at int64) {
	b.expirePending(at)
	b.pending = max(0, b.pending-1)
}

// recordFailure counts a failure.
func (b *bucket) recordFailure(l Limit, at int64) {
	b.emptyAt = limit.Rate{Interval: l.Cap}.Charge(b.emptyAt, at)
	b.clamp(l, at)
	b.blockedUntil = max(b.blockedUntil, at+int64(l.delay(b.failures(l, at))))
}

// subtractFailures takes back the failures of other, which were counted here too. Since each bucket forgets at the same pace, and
// this one had every failure of the others, it never takes back more than was counted.
func (b *bucket) subtractFailures(other *bucket, at int64) {
	b.emptyAt -= max(other.emptyAt-at, 0)
}

// clearFailures takes all failures back.
func (b *bucket) clearFailures() { b.emptyAt, b.blockedUntil = 0, 0 }

// isIdle: the bucket is as good as a new one.
func (b *bucket) isIdle(at int64) bool {
	b.expirePending(at)
	return !b.pinned && b.pending == 0 && b.emptyAt <= at && b.blockedUntil <= at
}
