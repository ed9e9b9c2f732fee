package live

import (
	"context"
	"errors"
	"sort"
	"time"

	"dongne/full/internal/sharedlog"
)

const (
	// minSuspiciousLead is the smallest lead that checkClock investigates. The lead is the amount
	// by which the log's time is ahead of the local clock.
	minSuspiciousLead = int64(time.Minute)

	// minUntimedLead replaces minSuspiciousLead for a machine that is not sharedlog.Timed, such as
	// a journal. It sees log times, which a correction leaves ahead forever. Without a correction,
	// they stand still until the clock has caught up, which is better if that takes under a day.
	minUntimedLead = int64(24 * time.Hour)

	// correctionDelay is the time that NTP gets to set a clock that is behind. To such a clock, a
	// quiet night in the log looks like a jump, and a correction cannot be undone. If the log really
	// is ahead, the delay only makes that error last a minute longer.
	correctionDelay = time.Minute

	// minPlausibleTime is 2026-12-01 in Unix nanoseconds. That was before this code was written, so
	// a clock that shows an earlier time is wrong.
	minPlausibleTime = 1796083200e9
)

// checkClock makes the replica record a clock correction if the log's times are ahead of the local
// clock, unless the local clock is the one that is wrong. now is the local time in Unix
// nanoseconds.
func (l *Log[Q, R]) checkClock(now int64) {
	lead := l.replica.Lead(now)
	_, isTimed := l.machine.StateMachine.(sharedlog.Timed)
	if lead < minSuspiciousLead || !isTimed && lead < minUntimedLead {
		l.checkedLead = 0
		l.leadSince = time.Now()
		return
	}
	// The investigation reads slots, so repeat it only if the lead has changed considerably, or if
	// the delay has ended.
	isEarly := time.Since(l.leadSince) < correctionDelay
	isSameLead := max(lead-l.checkedLead, l.checkedLead-lead) < minSuspiciousLead
	if l.replica.Waiting() == 0 || isSameLead && isEarly == l.checkedEarly {
		return
	}
	if !l.replica.Clock().AllowsCorrection(now) {
		return
	}
	l.checkedLead = lead
	l.checkedEarly = isEarly
	if now <= minPlausibleTime {
		return
	}
	jumped, isBrief := l.logJumpedOver(now)
	if jumped && (isBrief || !isEarly) {
		l.replica.CorrectClock()
	}
	if jumped && isBrief {
		l.checkedLead = 0 // Try again if the correction loses its slot to another writer.
	}
}

// logJumpedOver reports whether the slot times jump from before the local time, now, to far after
// it. Such a jump means that a writer's clock was ahead. If the local clock is behind instead, the
// log has slots with times close to now. logJumpedOver returns false if it cannot read the log.
//
// isBrief reports whether the slots after the jump are known to be within sharedlog.ClockJumpGrace.
// Nothing has then expired yet, but a delay of the correction could change that.
func (l *Log[Q, R]) logJumpedOver(now int64) (jumped, isBrief bool) {
	// Convert the local time to the log's time scale, which earlier corrections have shifted.
	logNow := now + l.replica.Clock().Ahead()
	firstAhead := l.replica.Last() // the first slot that is known to be later than logNow
	failed := false
	followsTrimmed := false // If firstAhead follows a trimmed slot, the jump may be much older.
	// Search for the first slot after logNow. The closure records it in firstAhead.
	sort.Search(int(firstAhead.Slot), func(i int) bool {
		slot := uint64(i) + 1
		if slot >= firstAhead.Slot || failed {
			return true
		}
		data, err := l.engine.Get(context.Background(), slot)
		if errors.Is(err, sharedlog.ErrTrimmed) {
			followsTrimmed = true
			return false
		}
		b, decodeErr := sharedlog.DecodeBatch(data)
		if err != nil || decodeErr != nil {
			failed = true
			return true
		}
		if b.Time <= logNow {
			followsTrimmed = false
			return false
		}
		firstAhead = sharedlog.Position{Slot: slot, Time: b.Time}
		return true
	})
	// A jump is a single slot that accounts for more than half of the log's lead.
	jumped = !failed && firstAhead.Time-logNow > l.replica.Lead(now)/2
	isBrief = !followsTrimmed && l.replica.Last().Time-firstAhead.Time < sharedlog.ClockJumpGrace
	return jumped, isBrief
}
