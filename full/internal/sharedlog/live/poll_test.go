package live_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"

	"github.com/google/go-cmp/cmp"
)

// Poll applies another process's writes. It creates no slot, and does not pause when it reaches the
// end of the log.
func TestPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		writer := open(t, e, &list{}, live.Options{})
		m := &list{}
		reader := open(t, e, m, live.Options{Pause: func(context.Context, int) {
			t.Error("Pause was called after a poll found the end of the log")
		}})
		propose(t, writer, "a", "b", "c")
		synctest.Wait()
		if got := m.all(); len(got) != 0 {
			t.Errorf("before Poll, the items are %v, want none", got)
		}
		reader.Poll()
		synctest.Wait()
		if diff := cmp.Diff([]string{"a", "b", "c"}, m.all()); diff != "" {
			t.Errorf("after Poll (-want +got):\n%s", diff)
		}
		reader.Poll()
		if position, err := reader.Propose(t.Context(), "d"); position != 4 || err != nil {
			t.Errorf("Propose(d) after Poll = %d, %v; want 4", position, err)
		}
		if len(e.slots) != 4 {
			t.Errorf("%d slots, want 4", len(e.slots))
		}
		reader.Close()
		reader.Poll() // does nothing
	})
}

// If the response to a create is lost and a poll arrives before the retry, the log still finds its
// own batch and completes the request once.
func TestPollFindsOwnBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		down := errors.New("down")
		e.afterCreate = func(uint64) error { return down }
		paused, resume := make(chan struct{}), make(chan struct{})
		m := &list{}
		log := open(t, e, m, live.Options{Pause: func(context.Context, int) { close(paused); <-resume }})
		wait, err := log.Enqueue("a")
		must(t, err)
		<-paused
		log.Poll()
		close(resume)
		if position, err := wait(t.Context()); position != 1 || err != nil {
			t.Errorf("request a = %d, %v; want position 1", position, err)
		}
		if got := m.all(); len(got) != 1 || len(e.slots) != 1 {
			t.Errorf("the log has the items %v in %d slots, want [a] in one slot", got, len(e.slots))
		}
	})
}

// While the engine is down, only the requests of the batch in progress have the outcome Unknown.
// Requests that are queued after that batch, or that arrive while the log cannot be read, are
// NotApplied.
func TestOutcomesDuringOutage(t *testing.T) {
	for _, stalled := range []string{"create", "get"} {
		t.Run(stalled, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e := newFakeEngine()
				down := errors.New("down")
				var up atomic.Bool
				e.beforeCreate = func(uint64) (bool, sharedlog.Outcome, error) {
					return !up.Load(), sharedlog.Unknown, down
				}
				log := open(t, e, &list{}, live.Options{})
				if stalled == "get" {
					e.beforeGet = func(uint64) error {
						if up.Load() {
							return nil
						}
						return down
					}
					log.Poll()
					synctest.Wait()
				}
				propose := func(item string) error {
					ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
					defer cancel()
					_, err := log.Propose(ctx, item)
					return err
				}
				firstOutcome := sharedlog.Unknown
				if stalled == "get" {
					firstOutcome = sharedlog.NotApplied
				}
				wantError(t, "the first", propose("a"), firstOutcome, context.DeadlineExceeded)
				wantError(t, "the second", propose("b"), sharedlog.NotApplied, context.DeadlineExceeded)
				up.Store(true)
				must(t, propose("c"))
				for slot, data := range e.slots {
					b, err := sharedlog.DecodeBatch(data)
					must(t, err)
					for _, c := range b.Commands {
						if string(c.Data) == "b" {
							t.Errorf("slot %d holds b, which was not applied", slot)
						}
					}
				}
			})
		})
	}
}

// Frequent polls must not prevent the retry of a create whose outcome is unknown.
func TestPollingDoesNotBlockRetries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		attempts := 0
		e.beforeCreate = func(uint64) (bool, sharedlog.Outcome, error) {
			attempts++
			return attempts < 8, sharedlog.Unknown, errors.New("no majority")
		}
		log := open(t, e, &list{}, live.Options{})
		log.PollEvery(50 * time.Millisecond)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if position, err := log.Propose(ctx, "a"); position != 1 || err != nil {
			t.Errorf("Propose() = %d, %v after %d attempts; want 1", position, err, attempts)
		}
	})
}

// linearizable makes a fakeEngine live.Linearizable, like all real shared engines. Fresh then
// writes no slot.
type linearizable struct{ *fakeEngine }

func (linearizable) Linearizable() bool { return true }

// A follower is a polled log that counts its reads. Another log writes to the same engine.
type follower struct {
	*live.Log[string, int]
	writer *live.Log[string, int]
	items  *list
	reads  atomic.Int64
	down   atomic.Bool
}

func newFollower(t *testing.T) *follower {
	f := &follower{items: &list{}}
	e := newFakeEngine()
	e.beforeGet = func(uint64) error {
		f.reads.Add(1)
		if f.down.Load() {
			return errors.New("down")
		}
		return nil
	}
	f.writer = open(t, e, &list{}, live.Options{})
	f.Log = open(t, linearizable{e}, f.items, live.Options{})
	return f
}

// wantReads lets the duration d pass, and checks how often the engine was read in that time.
func (f *follower) wantReads(t *testing.T, d time.Duration, want int64) {
	t.Helper()
	synctest.Wait()
	before := f.reads.Load()
	synctest.Sleep(d)
	if got := f.reads.Load() - before; got != want {
		t.Errorf("%d reads in %v, want %d", got, d, want)
	}
}

// PollEvery polls only if the log has not been read for a full interval. Each Fresh therefore
// postpones the next poll.
func TestPollEverySkipsRecentReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower(t)
		f.PollEvery(time.Second)
		f.wantReads(t, time.Minute, 60)
		for range 5 {
			must(t, f.Fresh(t.Context()))
			f.wantReads(t, 700*time.Millisecond, 0)
		}
		f.wantReads(t, 300*time.Millisecond, 1)
	})
}

func TestPollAdaptively(t *testing.T) {
	for name, activate := range map[string]func(*testing.T, *follower){
		"MarkActive": func(_ *testing.T, f *follower) { f.MarkActive() },
		"own write":  func(t *testing.T, f *follower) { propose(t, f.Log, "a") },
		"other write": func(t *testing.T, f *follower) {
			propose(t, f.writer, "a")
			time.Sleep(time.Second)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFollower(t)
				f.PollAdaptively(100*time.Millisecond, time.Second)
				f.wantReads(t, 10*time.Second, 10) // quiet: one poll per second
				activate(t, f)
				f.wantReads(t, 2*time.Second, 20) // active: ten polls per second
				time.Sleep(2 * time.Second)
				f.wantReads(t, 10*time.Second, 10) // quiet again
			})
		})
	}
}

func TestCatchUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFollower(t)
		f.PollAdaptively(100*time.Millisecond, time.Minute)
		time.Sleep(time.Second)
		propose(t, f.writer, "a")
		f.CatchUp(t.Context())
		if got := f.items.all(); len(got) != 1 {
			t.Errorf("after CatchUp on a quiet log, the items are %v, want [a]", got)
		}

		time.Sleep(50 * time.Millisecond)
		before := f.reads.Load()
		f.CatchUp(t.Context())
		if got := f.reads.Load() - before; got != 0 {
			t.Errorf("CatchUp on an active log made %d reads, want 0", got)
		}

		time.Sleep(10 * time.Second)
		f.down.Store(true)
		// The first call gives up after half a second. The log is then active, so the second does
		// not wait.
		for _, want := range []time.Duration{500 * time.Millisecond, 0} {
			start := time.Now()
			f.CatchUp(t.Context())
			if got := time.Since(start); got != want {
				t.Errorf("CatchUp during an outage took %v, want %v", got, want)
			}
		}
	})
}
