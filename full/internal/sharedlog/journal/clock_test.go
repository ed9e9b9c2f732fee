package journal_test

import (
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/sharedlog/journal"
)

// writeAt starts a journal with the clock at a time, and returns the time that a new change gets.
// Each call has its own fake clock, because one cannot go back.
func writeAt(t *testing.T, e env, now time.Time) (at time.Time) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(now))
		apply := func(at time.Time, _ int) time.Time { return at }
		j, err := journal.Open(t.Context(), e.get, "notes", apply)
		if err != nil {
			t.Fatal(err)
		}
		defer j.Close()
		at, err = j.Propose(t.Context(), 1)
		if err != nil {
			t.Fatal(err)
		}
	})
	return at
}

// After one change with a clock that is ahead, times are right again once the clock has caught up.
// A larger error stays, because the times would otherwise stand still for too long.
func TestTimesAfterAClockThatWasAhead(t *testing.T) {
	const day = 24 * time.Hour
	start := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	for ahead, want := range map[time.Duration]time.Duration{9 * time.Hour: 0, 365 * day: 365 * day} {
		e := newFileEnv(t)
		writeAt(t, e, start)
		writeAt(t, e, start.Add(ahead))
		writeAt(t, e, start.Add(time.Second))
		later := start.Add(2 * day)
		if got := writeAt(t, e, later).Sub(later).Round(time.Minute); got != want {
			t.Errorf("two days after an error of %v, a change is %v ahead, want %v", ahead, got, want)
		}
	}
}
