package node

import (
	"context"
	"runtime"
	"sync"
	"time"

	"dongne/full/internal/limit"
)

// A limiter enforces a rate limit for each key, such as a user. It is safe for concurrent use.
type limiter struct {
	mu    sync.Mutex
	keyed limit.Keyed
}

// newLimiter returns a limiter that allows one action per interval, with the given burst size.
func newLimiter(interval time.Duration, burst int) *limiter {
	return &limiter{keyed: limit.Keyed{Rate: limit.Rate{Interval: interval, Burst: burst}}}
}

// allow reports whether key is within its limit, and counts the action if it is.
func (l *limiter) allow(key string, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.keyed.Take(key, now)
}

// A semaphore limits how many requests do something expensive at the same time.
type semaphore chan struct{}

// newSemaphore returns a semaphore that leaves half of the processors free for writes.
func newSemaphore() semaphore { return make(semaphore, max(1, runtime.GOMAXPROCS(0)/2)) }

// acquire waits for a permit, and fails if ctx is done first. Call release after a success.
func (s semaphore) acquire(ctx context.Context) error {
	select {
	case s <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s semaphore) release() { <-s }
