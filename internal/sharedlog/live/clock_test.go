package live_test

import (
	"testing"
	"time"

	"dongne/internal/sharedlog"
	"dongne/internal/sharedlog/enginetest"
	"dongne/internal/sharedlog/live"
)

// timedJournal is a machine that records its Clock and the wall-clock time of each slot.
type timedJournal struct {
	*enginetest.Journal
	clock              sharedlog.Clock
	correctedAt, shift int64
	times              []int64 // wall-clock times of the slots
}

func (m *timedJournal) SetClock(c sharedlog.Clock) { m.clock = c }
func (m *timedJournal) Correct(now, shift int64)   { m.correctedAt, m.shift = now, shift }

func (m *timedJournal) Apply(b *sharedlog.Batch) []int {
	m.times = append(m.times, m.clock.TimeOfDay(b.Time))
	return m.Journal.Apply(b)
}

// If a writer's clock was ahead, the next writer corrects the log, so that the new slot shows the
// right time. If the last writer's clock is behind instead, the log is not corrected, and the new
// slot's time follows the previous slot's time.
func TestClockThatWasAhead(t *testing.T) {
	start := time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)
	const hour = time.Hour
	for name, c := range map[string]struct {
		clocks   []time.Duration // the clock of each writing process, relative to start
		wantLast time.Duration   // the expected time of the last slot; 0 means the last writer's clock
	}{
		"ahead for a moment":        {clocks: []time.Duration{0, time.Second, 9 * hour, 2 * time.Second}},
		"ahead by years":            {clocks: []time.Duration{0, 87600 * hour, time.Minute}},
		"ahead from the first slot": {clocks: []time.Duration{9 * hour, time.Minute}},
		"ahead twice": {
			clocks: []time.Duration{0, 9 * hour, time.Minute, 10 * hour, 2 * time.Minute, 3 * time.Minute},
		},
		// Without a correction, the last slot is one nanosecond after the previous one.
		"local clock is behind": {
			clocks: []time.Duration{0, hour, 2 * hour, 3 * hour, 4 * hour, hour + time.Minute}, wantLast: 4*hour + 1,
		},
		"local clock is at 1970":    {clocks: []time.Duration{0, hour, -500000 * hour}, wantLast: hour + 1},
		"a few seconds are ignored": {clocks: []time.Duration{10 * time.Second, 0}, wantLast: 10*time.Second + 1},
	} {
		t.Run(name, func(t *testing.T) {
			engine := enginetest.NewMemory()
			var m *timedJournal
			for _, offset := range c.clocks {
				m = &timedJournal{Journal: &enginetest.Journal{}}
				now := func() time.Time { return start.Add(offset) }
				log, err := live.Open(t.Context(), engine, m, live.Options{Now: now})
				must(t, err)
				propose(t, log, "x")
				if _, err := log.Snapshot(t.Context()); err != nil {
					t.Log(err)
				}
				must(t, log.Close())
			}
			want := c.wantLast
			if want == 0 {
				want = c.clocks[len(c.clocks)-1]
			}
			got := time.Duration(m.times[len(m.times)-1] - start.UnixNano())
			if got.Truncate(time.Microsecond) != want.Truncate(time.Microsecond) {
				t.Errorf("the last slot's time is %v after the start, want %v", got, want)
			}
		})
	}
}
