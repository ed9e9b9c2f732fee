package node

import (
	"context"
	"runtime"
	"sync"
	"time"

	"dongne/internal/limit"
)

// limiter is a rate limit for each key, such as a user. It is safe for concurrent use.
type limiter struct {
	mu    sync.Mutex
	keyed limit.Keyed
}

// newLimiter returns a limiter that allows one event per interval, and burst events together.
func newLimiter(interval time.Duration, burst int) *limiter {
	return &limiter{keyed: limit.Keyed{Rate: limit.Rate{Interval: interval, Burst: burst}}}
}

// take reports whether key may have an event now, and counts the event if it may.
func (l *limiter) take(key string, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.keyed.Take(key, now)
}

// turns limits how many requests do something expensive at the same time.
type turns chan struct{}

// newTurns leaves half of the processors to the requests that write.
func newTurns() turns { return make(turns, max(1, runtime.GOMAXPROCS(0)/2)) }

// acquire waits for a turn, and fails if ctx ends first. Call release after a success.
func (t turns) acquire(ctx context.Context) error {
	select {
	case t <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (t turns) release() { <-t }
