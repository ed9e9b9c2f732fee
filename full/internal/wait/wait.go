// Package wait lets a goroutine wait for a duration, for the next tick, between retries, or for a
// wake-up from another goroutine. All of its functions work in a testing/synctest bubble.
package wait

import (
	"context"
	"time"
)

// Sleep waits until d has passed or ctx is done. It returns context.Cause(ctx), which is nil if ctx
// is not done.
func Sleep(ctx context.Context, d time.Duration) error {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
	return context.Cause(ctx)
}

// Every calls f once per interval until ctx is done, and then returns. The first call is after one
// interval. Calls do not overlap: if f is slow, ticks are dropped.
func Every(ctx context.Context, interval time.Duration, f func(context.Context)) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			f(ctx)
		case <-ctx.Done():
			return
		}
	}
}

// Lazily is like Every, but skips the ticks at which there is no work, so that an idle process can
// sleep. It calls f at the next tick after a signal on wake. If f leaves work for later, it must
// signal wake itself. Unless idleInterval is 0, f is also called once per idleInterval, even
// without a signal.
func Lazily(ctx context.Context, interval, idleInterval time.Duration, wake <-chan struct{},
	f func(context.Context)) {
	start := time.Now()
	idleTicks := time.Tick(idleInterval) // nil if idleInterval is 0
	for {
		select {
		case <-wake:
			// Sleep until the next tick. Ticks are at whole intervals after start.
			Sleep(ctx, interval-time.Since(start)%interval)
		case <-idleTicks:
		case <-ctx.Done():
		}
		if ctx.Err() != nil {
			return
		}
		f(ctx)
	}
}

// Wake signals the goroutine that receives from c, without blocking. If c has a capacity of 1, the
// signals that are sent while the receiver is busy arrive as a single signal.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Backoff describes a delay between retries that starts at Min and doubles up to Max.
type Backoff struct{ Min, Max time.Duration }

// Delay returns the delay before a retry. The first retry is number 0.
func (b Backoff) Delay(retry int) time.Duration {
	retry = max(retry, 0)
	if b.Min > b.Max>>retry { // unlike b.Min<<retry, this shift cannot overflow
		return b.Max
	}
	return b.Min << retry
}

// Jitter returns a random duration between Delay(retry)/2 and Delay(retry), so that clients that
// failed together do not retry together. This is "equal jitter" in Marc Brooker's "Exponential
// Backoff and Jitter" (2015). The argument int64N is the source of randomness: pass rand.Int64N, or
// the Int64N method of a seeded generator.
func (b Backoff) Jitter(retry int, int64N func(int64) int64) time.Duration {
	half := b.Delay(retry) / 2
	return half + time.Duration(int64N(int64(half)+1))
}
