package store

import (
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/testutil/testcheck"
)

const clockDay = 24 * time.Hour

// A clockStore has RETENTION=30d, and a clock that a test can move without running its timers.
type clockStore struct {
	*Store
	t      *testing.T
	dir    string
	offset atomic.Int64
}

func testWithClock(t *testing.T, test func(*clockStore)) {
	synctest.Test(t, func(t *testing.T) {
		s := &clockStore{t: t, dir: t.TempDir()}
		s.open()
		test(s)
	})
}

func (s *clockStore) now() time.Time { return time.Now().Add(time.Duration(s.offset.Load())) }

func (s *clockStore) jump(d time.Duration) { s.offset.Add(int64(d)) }

func (s *clockStore) open() {
	s.Store = open(s.t, s.dir, func(o *Options) {
		o.Now = s.now
		o.Retention = mustParseRetention(s.t, "30d")
	})
}

func (s *clockStore) restartAfter(d time.Duration) {
	testcheck.NoError(s.t, s.Close())
	s.jump(d)
	s.open()
}

func (s *clockStore) publishLine(age time.Duration) string {
	text := fmt.Sprintf(`{"time":%q}`, s.now().Add(-age).UTC().Format(time.RFC3339))
	publish(s.t, s.Store, text)
	return text
}

func TestClockThatIsBrieflyAheadDeletesNothing(t *testing.T) {
	for name, jump := range map[string]func(*clockStore, time.Duration){
		"while running": (*clockStore).jump,
		"at startup":    (*clockStore).restartAfter,
	} {
		t.Run(name, func(t *testing.T) {
			testWithClock(t, func(s *clockStore) {
				old, fresh := s.publishLine(29*clockDay), s.publishLine(0)
				jump(s, 365*clockDay)
				time.Sleep(6 * time.Minute)
				testcheck.NoError(s.t, checkLine(s.t, s.Store, fresh))
				ahead := s.publishLine(0)
				s.restartAfter(0) // The manifest now has times from the wrong clock.
				time.Sleep(3 * time.Minute)
				wantLines(s.t, s.Store, "while the clock is ahead", old, fresh, ahead)

				s.jump(-365 * clockDay)
				time.Sleep(time.Hour)
				if got := s.splitsRemoved.Load(); got != 0 {
					s.t.Errorf("retention has removed %d splits, want none", got)
				}
			})
		})
	}
}

func TestRetentionContinuesAfterAMonthOfDowntime(t *testing.T) {
	for name, wait := range map[string]func(*clockStore){
		"ten minutes pass": func(*clockStore) { time.Sleep(11 * time.Minute) },
		"an operator asks": func(s *clockStore) { testcheck.NoError(s.t, s.Retain(s.t.Context())) },
		"it restarts every two minutes": func(s *clockStore) {
			for range 8 {
				s.restartAfter(0)
				time.Sleep(2 * time.Minute)
				s.publishLine(0)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			testWithClock(t, func(s *clockStore) {
				s.publishLine(31 * clockDay) // It had expired before the downtime.
				fresh := s.publishLine(0)
				s.restartAfter(31 * clockDay)
				time.Sleep(time.Minute)
				wantLines(s.t, s.Store, "during the pause", fresh)
				wait(s)
				if s.oldest().Before(s.now().Add(-clockDay)) {
					s.t.Errorf("the oldest line is from %v, want none from before the downtime", s.oldest())
				}
			})
		})
	}
}

// oldest returns the time of the oldest published line, or the current time if there is none.
func (s *clockStore) oldest() time.Time {
	oldest := s.now().UnixNano()
	for _, info := range s.currentManifest().Splits {
		oldest = min(oldest, info.Min)
	}
	return time.Unix(0, oldest)
}

func TestRetentionOnAMachineThatIsOftenOff(t *testing.T) {
	for name, c := range map[string]struct {
		beOff func(*clockStore, time.Duration)
		awake time.Duration
		want  time.Duration // the greatest age of a line
	}{
		"it sleeps each night":     {(*clockStore).jump, 11 * time.Minute, 30 * clockDay},
		"it runs one minute a day": {(*clockStore).restartAfter, time.Minute, 31 * clockDay},
	} {
		t.Run(name, func(t *testing.T) {
			testWithClock(t, func(s *clockStore) {
				for days := range 4 {
					s.publishLine(time.Duration(26+days)*clockDay + time.Hour)
				}
				for range 4 {
					s.publishLine(0)
					c.beOff(s, clockDay-c.awake)
					time.Sleep(c.awake)
					if age := s.now().Sub(s.oldest()); age > c.want {
						s.t.Errorf("the oldest line's age is %v, want at most %v", age, c.want)
					}
				}
			})
		})
	}
}

func TestPauseIsLoggedOnce(t *testing.T) {
	testWithClock(t, func(s *clockStore) {
		testcheck.NoError(s.t, s.Close())
		s.jump(clockDay)
		var logged strings.Builder
		store := open(s.t, s.dir, func(o *Options) {
			o.Now, o.Retention = s.now, mustParseRetention(s.t, "30d")
			o.Logger = slog.New(slog.NewTextHandler(&logged, nil))
		})
		time.Sleep(time.Minute)
		testcheck.NoError(s.t, store.Close())
		if got := strings.Count(logged.String(), "is paused"); got != 1 {
			s.t.Errorf("the log is %q, want one warning of the pause", &logged)
		}
	})
}
