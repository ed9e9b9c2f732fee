package live_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
)

func TestStats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		other := open(t, e, &list{}, live.Options{})
		log := open(t, e, &list{}, live.Options{})
		write := func(l *live.Log[string, int], item string) error {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			_, err := l.Propose(ctx, item)
			synctest.Wait()
			return err
		}
		write(other, "a")
		time.Sleep(time.Minute)
		if s := log.Stats(); s.Slots != 0 || s.Behind != time.Minute || s.LastWrite != time.Minute ||
			s.Failure != nil || s.Stopped != nil {
			t.Errorf("Stats() before a poll = %+v, want no slots, and Behind and LastWrite of a minute", s)
		}
		log.Poll()
		synctest.Wait()
		bytes := uint64(len(e.slots[1]))
		if s := log.Stats(); s.Slots != 1 || s.Bytes != bytes || s.Behind != 0 || s.LastWrite != time.Minute {
			t.Errorf("Stats() after a poll = %+v, want 1 slot of %d bytes", s, bytes)
		}
		write(log, "b")
		if s := log.Stats(); s.Slots != 2 || s.Bytes != bytes+uint64(len(e.slots[2])) || s.LastWrite != 0 {
			t.Errorf("Stats() after a write = %+v, want 2 slots and LastWrite 0", s)
		}

		// A successful read clears the Failure of an unreachable store. It does not clear ErrFull,
		// which remains until a write succeeds.
		for _, tt := range []struct {
			cause error
			stays bool
		}{
			{cause: fmt.Errorf("%w: quota", sharedlog.ErrFull), stays: true},
			{cause: errors.New("unreachable"), stays: false},
		} {
			e.beforeCreate = func(uint64) (bool, sharedlog.Outcome, error) {
				return true, sharedlog.NotApplied, tt.cause
			}
			if err := write(log, "c"); !errors.Is(err, tt.cause) || log.Stats().Failure != tt.cause {
				t.Errorf("want %v from Propose and in Stats, got %v and %+v", tt.cause, err, log.Stats())
			}
			log.Poll()
			synctest.Wait()
			if s := log.Stats(); (s.Failure != nil) != tt.stays {
				t.Errorf("Stats() after %q and a poll = %+v, want a Failure: %v", tt.cause, s, tt.stays)
			}
		}
		e.beforeCreate = nil
		write(log, "c")
		if log.Stats().Failure != nil {
			t.Errorf("Stats() after a successful write = %+v, want no Failure", log.Stats())
		}
		errStopped := fmt.Errorf("%w: it died", sharedlog.ErrStopped)
		e.beforeCreate = func(uint64) (bool, sharedlog.Outcome, error) {
			return true, sharedlog.NotApplied, errStopped
		}
		write(log, "d")
		if log.Stats().Stopped != errStopped {
			t.Errorf("Stats() after the engine stopped = %+v, want Stopped = %v", log.Stats(), errStopped)
		}
	})
}

// busyEngine simulates another process that writes a slot before each read. Each read takes a
// second.
type busyEngine struct {
	*fakeEngine
	write func()
}

func (c busyEngine) Get(ctx context.Context, slot uint64) ([]byte, error) {
	c.write()
	time.Sleep(time.Second)
	return c.fakeEngine.Get(ctx, slot)
}

// If other processes write continuously, a replica never reaches the end of the log. Behind is then
// the age of its last applied slot.
func TestBehindWhileOthersWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newFakeEngine()
		other := open(t, e, &list{}, live.Options{})
		writes := 0
		writeBeforeRead := func() {
			writes++
			if writes > 1 && writes < 20 { // the first read is from Open, which must finish
				if _, err := other.Propose(context.Background(), fmt.Sprint(writes)); err != nil {
					t.Error(err)
				}
			}
		}
		log := open(t, busyEngine{e, writeBeforeRead}, &list{}, live.Options{})
		log.Poll()
		time.Sleep(10*time.Second + time.Millisecond)
		if s := log.Stats(); s.Slots < 9 || s.Behind > 3*time.Second {
			t.Errorf("Stats() after 10 s = %+v, want at least 9 slots and at most 3 s behind", s)
		}
	})
}
