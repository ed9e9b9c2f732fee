package wait

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		errTimeout := errors.New("late")
		ctx, cancel := context.WithTimeoutCause(t.Context(), 3*time.Second, errTimeout)
		defer cancel()
		start := time.Now()
		for _, c := range []struct {
			sleep, elapsed time.Duration
			err            error
		}{
			{sleep: time.Second, elapsed: time.Second},
			{sleep: time.Hour, elapsed: 3 * time.Second, err: errTimeout},
			{sleep: 0, elapsed: 3 * time.Second, err: errTimeout},
		} {
			err := Sleep(ctx, c.sleep)
			if err != c.err || time.Since(start) != c.elapsed {
				t.Errorf("Sleep(%v) = %v at %v, want %v at %v", c.sleep, err, time.Since(start), c.err, c.elapsed)
			}
		}
	})
}

func TestEvery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 7)
		defer cancel()
		start := time.Now()
		var calls []time.Duration
		Every(ctx, 2, func(context.Context) { calls = append(calls, time.Since(start)) })
		if want := []time.Duration{2, 4, 6}; !slices.Equal(calls, want) {
			t.Errorf("calls at %v, want %v", calls, want)
		}
	})
}

func TestLazily(t *testing.T) {
	// All times are in nanoseconds, and the interval is 10. The signal at 23 causes a call at 30.
	// That call sends a signal itself, which causes a call at 40. The context ends before the
	// signal at 243 has an effect. The map's key is the idle interval, and its value lists the
	// times of the calls.
	for idleInterval, want := range map[time.Duration][]time.Duration{0: {30, 40}, 100: {30, 40, 100, 200}} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 245)
			defer cancel()
			wake := make(chan struct{}, 1)
			time.AfterFunc(23, func() { Wake(wake) })
			time.AfterFunc(243, func() { Wake(wake) })
			start := time.Now()
			var calls []time.Duration
			Lazily(ctx, 10, idleInterval, wake, func(context.Context) {
				calls = append(calls, time.Since(start))
				if len(calls) == 1 {
					Wake(wake)
				}
			})
			if !slices.Equal(calls, want) {
				t.Errorf("idle = %v: calls at %v, want %v", idleInterval, calls, want)
			}
		})
	}
}

func TestWake(t *testing.T) {
	c := make(chan struct{}, 1)
	Wake(c)
	Wake(c)
	if len(c) != 1 {
		t.Errorf("%d signals are pending, want 1", len(c))
	}
}

func TestBackoff(t *testing.T) {
	b := Backoff{Min: 10, Max: 50}
	lowest := func(int64) int64 { return 0 }
	highest := func(n int64) int64 { return n - 1 }
	// The map's key is the number of the retry, and its value is the delay.
	for retry, want := range map[int]time.Duration{-1: 10, 0: 10, 1: 20, 2: 40, 3: 50, 62: 50, 1000: 50} {
		got := []time.Duration{b.Delay(retry), b.Jitter(retry, lowest), b.Jitter(retry, highest)}
		if !slices.Equal(got, []time.Duration{want, want / 2, want}) {
			t.Errorf("retry %d: delay, lowest and highest jitter are %v, want a delay of %v", retry, got, want)
		}
	}
}
