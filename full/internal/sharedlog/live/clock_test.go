package live_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/live"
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
		"local clock is behind after a quiet night": {
			clocks: []time.Duration{0, 23 * hour, 24 * hour, 15 * hour}, wantLast: 24*hour + 1,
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

// A clockWriter is a process whose clock is wrong by an offset. Use it in inPlausibleYear.
type clockWriter struct {
	t       *testing.T
	log     *live.Log[string, int]
	machine *timedJournal
	offset  atomic.Int64
}

// inPlausibleYear runs a test with a fake clock, and with a store that its writers share.
func inPlausibleYear(t *testing.T, test func(t *testing.T, store *enginetest.Memory)) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)))
		test(t, enginetest.NewMemory())
	})
}

func startWriter(t *testing.T, store *enginetest.Memory, offset time.Duration) *clockWriter {
	w := &clockWriter{t: t, machine: &timedJournal{Journal: &enginetest.Journal{}}}
	w.offset.Store(int64(offset))
	now := func() time.Time { return time.Now().Add(time.Duration(w.offset.Load())) }
	var err error
	w.log, err = live.Open(t.Context(), store.Another(), w.machine, live.Options{Now: now})
	must(t, err)
	t.Cleanup(func() { must(t, w.log.Close()) })
	return w
}

// writeAfter waits, writes a slot, and checks how many corrections the log then has.
func (w *clockWriter) writeAfter(d time.Duration, wantCorrections int) {
	w.t.Helper()
	time.Sleep(d)
	propose(w.t, w.log, "x")
	synctest.Wait()
	if got := len(w.machine.clock); got != wantCorrections {
		w.t.Errorf("the log has %d corrections, want %d", got, wantCorrections)
	}
}

func TestClockThatIsBehindGetsTimeToBeSet(t *testing.T) {
	inPlausibleYear(t, func(t *testing.T, store *enginetest.Memory) {
		right := startWriter(t, store, 0)
		right.writeAfter(0, 0)
		right.writeAfter(24*time.Hour, 0)
		right.writeAfter(30*time.Minute, 0)
		behind := startWriter(t, store, -9*time.Hour)
		for range 5 {
			behind.writeAfter(10*time.Second, 0)
			right.writeAfter(time.Second, 0)
		}
		behind.offset.Store(0)
		behind.writeAfter(time.Hour, 0)
		behind.writeAfter(30*time.Minute, 0)
		behind.offset.Store(int64(-80 * time.Minute)) // A later error gets its own delay.
		behind.writeAfter(0, 0)
	})
}

// The delay starts when the clock is set or a process starts, and not with the next write.
func TestClockThatWasAheadForLongIsCorrected(t *testing.T) {
	for name, afterwards := range map[string]func(w *clockWriter, store *enginetest.Memory){
		"a busy process": func(w *clockWriter, _ *enginetest.Memory) {
			w.writeAfter(55*time.Second, 0)
			w.writeAfter(5*time.Second, 1)
		},
		"an idle process": func(w *clockWriter, _ *enginetest.Memory) {
			w.writeAfter(time.Minute, 1)
		},
		// It cannot tell whether the other writer has the right time, so it does not insist.
		"a process that loses the slot": func(w *clockWriter, store *enginetest.Memory) {
			startWriter(w.t, store, 0).writeAfter(0, 0)
			w.writeAfter(time.Minute, 0)
			w.writeAfter(time.Minute+time.Second, 1)
		},
		"two new processes": func(w *clockWriter, store *enginetest.Memory) {
			first := startWriter(w.t, store, 0)
			time.Sleep(30 * time.Second)
			second := startWriter(w.t, store, 0)
			second.writeAfter(0, 0)
			first.writeAfter(0, 0)
			first.writeAfter(30*time.Second, 1)
			second.writeAfter(0, 1)
			second.writeAfter(time.Minute, 1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inPlausibleYear(t, func(t *testing.T, store *enginetest.Memory) {
				w := startWriter(t, store, 9*time.Hour)
				w.writeAfter(0, 0)
				w.writeAfter(time.Hour, 0)
				w.offset.Store(0)
				afterwards(w, store)
			})
		})
	}
}

// A trimmed log can look like one write after a quiet night.
func TestCorrectionWaitsIfTheJumpMayBeTrimmed(t *testing.T) {
	inPlausibleYear(t, func(t *testing.T, store *enginetest.Memory) {
		right := startWriter(t, store, 0)
		for range 5 {
			right.writeAfter(time.Hour, 0)
		}
		must(t, store.Trim(t.Context(), 5))
		right.offset.Store(int64(-3 * time.Hour))
		right.writeAfter(0, 0)
		right.writeAfter(time.Minute, 1)
	})
}

// A correction after each slot of the wrong writer would use up all 1,000.
func TestBusyWritersDoNotUseUpTheCorrections(t *testing.T) {
	const month = 30 * 24 * time.Hour
	for name, test := range map[string]struct {
		offsets []time.Duration
		wantMax int // three in five minutes for each clock that is behind another, and the last one
	}{
		"one wrong clock":            {[]time.Duration{month, 0}, 22},
		"one of three clocks":        {[]time.Duration{month, 0, 0}, 22},
		"two different wrong clocks": {[]time.Duration{month, 24 * time.Hour, 0}, 43},
	} {
		t.Run(name, func(t *testing.T) {
			inPlausibleYear(t, func(t *testing.T, store *enginetest.Memory) {
				var writers []*clockWriter
				for _, offset := range test.offsets {
					writers = append(writers, startWriter(t, store, offset))
				}
				for range 1100 {
					time.Sleep(1500 * time.Millisecond)
					for _, w := range writers {
						propose(t, w.log, "x")
					}
				}
				for _, w := range writers {
					w.offset.Store(0)
				}
				time.Sleep(5 * time.Minute)
				last := writers[len(writers)-1]
				propose(t, last.log, "x")
				synctest.Wait()
				if got := len(last.machine.clock); got > test.wantMax {
					t.Errorf("the log has %d corrections, want at most %d", got, test.wantMax)
				}
				times := last.machine.times
				if lead := time.Until(time.Unix(0, times[len(times)-1])); lead.Abs() > time.Second {
					t.Errorf("after the clocks were set, a slot is %v ahead, want 0", lead)
				}
			})
		})
	}
}
