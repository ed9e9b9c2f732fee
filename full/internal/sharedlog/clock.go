package sharedlog

import (
	"slices"
	"time"
)

// A Clock converts between the times of a log's slots and wall-clock time.
//
// Slot times always increase. If a process writes a slot while its clock is ahead, the times of all
// later slots must therefore be ahead too. A correction stores in the log how far ahead they are
// (see Batch.Ahead). From then on, writers add this offset to the wall-clock time, and code that
// displays a time subtracts it. The times of earlier slots are displayed unchanged.
//
// For example, the writer of slot 2 has a clock that is three hours ahead:
//
//	slot  written at  log time  correction             TimeOfDay
//	1     09:00       09:00                            09:00
//	2     09:01       12:01                            12:01
//	3     09:02       12:01+    From 12:01+, by 2h59m  09:02
//	4     09:30       12:29                            09:30
//
// Here 12:01+ is just after 12:01. Log times keep increasing, and only slot 2 shows a wrong time.
//
// The corrections are in log order. The Clock of a log that was never corrected is empty.
type Clock []Correction

// A Correction records that slots with a time of From or later are Ahead nanoseconds ahead of
// wall-clock time.
type Correction struct{ From, Ahead int64 }

const (
	// maxCorrections limits the number of corrections in one log. If a log needs more, the clocks
	// of its writers are unusable.
	maxCorrections = 1000

	// While one writer's clock stays ahead, each of its slots needs another correction. So that a
	// busy log does not use them all up, it gets maxRecentCorrections in each correctionWindow. The
	// window is shorter than ClockJumpGrace, so the next correction comes before expiry resumes.
	maxRecentCorrections = 3
	correctionWindow     = ClockJumpGrace / 2
)

// AllowsCorrection reports whether a writer whose wall-clock time is now should add a correction.
// It returns false if the log has the maximum number of corrections, or too many from around now.
// Corrections from a much later time do not count, because their writer's clock was ahead too.
func (c Clock) AllowsCorrection(now int64) bool {
	recent := 0
	for _, correction := range c {
		age := now - (correction.From - correction.Ahead)
		if max(age, -age) < correctionWindow {
			recent++
		}
	}
	return len(c) < maxCorrections && recent < maxRecentCorrections
}

// Ahead returns how many nanoseconds the log is currently ahead of wall-clock time.
func (c Clock) Ahead() int64 {
	if len(c) == 0 {
		return 0
	}
	return c[len(c)-1].Ahead
}

// TimeOfDay converts a log time to wall-clock time. Both are in Unix nanoseconds.
func (c Clock) TimeOfDay(t int64) int64 {
	for _, correction := range slices.Backward(c) {
		if t >= correction.From {
			return t - correction.Ahead
		}
	}
	return t
}

// LogTime converts the wall-clock time t to a log time. If a slot's time is at or after the result,
// then the slot's wall-clock time is at or after t.
func (c Clock) LogTime(t int64) int64 {
	for _, correction := range slices.Backward(c) {
		if t+correction.Ahead >= correction.From {
			return t + correction.Ahead
		}
	}
	return t
}

// If the time jumps forward by minClockJump or more, a clock might be wrong. Steady then distrusts
// the time until ClockJumpGrace has passed, so that an operator can fix the clock.
const (
	minClockJump   = int64(time.Hour)
	ClockJumpGrace = int64(10 * time.Minute)
)

// Steady detects forward jumps in a sequence of times. Use it to postpone expiry after a jump, so
// that a clock that is briefly wrong does not expire everything. The zero value is ready to use.
type Steady struct {
	last       int64 // the time passed to the last call of At
	graceUntil int64
}

// At records the current time, in Unix nanoseconds, and reports whether it can be trusted. After a
// forward jump of an hour or more, At returns false for ten minutes, or until the time jumps back.
func (s *Steady) At(now int64) bool {
	switch {
	case now-s.last >= minClockJump && s.last != 0:
		s.graceUntil = now + ClockJumpGrace
	case now < s.graceUntil-ClockJumpGrace: // the time has jumped back
		s.graceUntil = 0
	}
	s.last = now
	return now >= s.graceUntil
}

// Leapt reports whether the time passed to the last call of At was a forward jump.
func (s *Steady) Leapt() bool { return s.graceUntil == s.last+ClockJumpGrace }
