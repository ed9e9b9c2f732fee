package live

import (
	"context"
	"errors"
	"sort"
	"time"

	"dongne/internal/sharedlog"
)

const (
	// minSuspiciousLead is how far the log must be ahead of the local clock for checkClock to investigate.
	minSuspiciousLead = int64(time.Minute)

	// minPlausibleTime is 2026-12-01 in Unix nanoseconds. That was before this code was written, so
	// a clock that shows an earlier time is wrong.
	minPlausibleTime = 1796083200e9
)

// checkClock makes the replica correct the log's clock if the log is ahead of now, unless it is the
// local clock that is wrong. now is in Unix nanoseconds.
func (l *Log[Q, R]) checkClock(now int64) {
	lead := l.replica.Lead(now)
	if lead < minSuspiciousLead {
		l.checkedLead = 0
		return
	}
	alreadyChecked := max(lead-l.checkedLead, l.checkedLead-lead) < minSuspiciousLead
	if l.replica.Waiting() == 0 || alreadyChecked {
		return
	}
	l.checkedLead = lead
	if now <= minPlausibleTime {
		return
	}
	if l.logJumpedOver(now) {
		l.replica.CorrectClock()
	}
}

// logJumpedOver reports whether the slot times jump from before now to far after it, which means
// that a writer's clock was ahead. If the local clock is behind instead, the log has slots with
// times close to now. logJumpedOver returns false if it cannot read the log.
func (l *Log[Q, R]) logJumpedOver(now int64) bool {
	logNow := now + l.replica.Clock().Ahead()
	firstAhead := l.replica.Last() // the first slot that is known to be later than logNow
	failed := false
	// Search for the first slot after logNow. The closure records it in firstAhead.
	sort.Search(int(firstAhead.Slot), func(i int) bool {
		slot := uint64(i) + 1
		if slot >= firstAhead.Slot || failed {
			return true
		}
		data, err := l.engine.Get(context.Background(), slot)
		if errors.Is(err, sharedlog.ErrTrimmed) {
			return false
		}
		b, decodeErr := sharedlog.DecodeBatch(data)
		if err != nil || decodeErr != nil {
			failed = true
			return true
		}
		if b.Time <= logNow {
			return false
		}
		firstAhead = sharedlog.Position{Slot: slot, Time: b.Time}
		return true
	})
	return !failed && firstAhead.Time-logNow > l.replica.Lead(now)/2
}
