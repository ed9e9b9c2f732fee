package live

import (
	"context"
	"sync"
	"time"

	"dongne/full/internal/wait"
)

const (
	// quietAfter is the time without a new slot or a call of MarkActive after which a log is quiet.
	quietAfter = 3 * time.Second
	// maxCatchUpWait limits how long readers wait for the store after a quiet period.
	maxCatchUpWait = 500 * time.Millisecond
)

// activity records the current or the last period in which a log was active.
type activity struct {
	mu      sync.Mutex    // guards the following fields
	since   time.Time     // when the period started
	until   time.Time     // when the log becomes quiet
	started chan struct{} // wakes the poller when a period starts; nil if there is no poller
}

// Shared reports whether other processes may write to the log.
func (l *Log[Q, R]) Shared() bool { return !l.exclusive }

// PollEvery calls Poll whenever the log has not been read or written for an interval, until Close.
// It does nothing unless the log is Shared.
func (l *Log[Q, R]) PollEvery(interval time.Duration) { l.PollAdaptively(interval, interval) }

// PollAdaptively is like PollEvery, but has two intervals. It uses activeInterval while the log is
// active. It switches to quietInterval after three seconds without a new slot or a call of
// MarkActive. Call it instead of PollEvery, and at most once.
func (l *Log[Q, R]) PollAdaptively(activeInterval, quietInterval time.Duration) {
	if l.exclusive {
		return
	}
	a := &l.upkeep.activity
	a.mu.Lock()
	defer a.mu.Unlock()
	started := make(chan struct{}, 1)
	a.started = started
	slot := l.machine.slot.Load()
	l.upkeep.running.Go(func() {
		for l.upkeep.ctx.Err() == nil {
			changed := l.Changed()
			if last := l.machine.slot.Load(); last != slot {
				slot = last
				l.MarkActive()
			}
			interval := quietInterval
			if _, ok := a.period(); ok {
				interval = activeInterval
				changed = nil // otherwise every slot of a busy log would wake this goroutine
			}
			select {
			case <-time.After(l.pollIfDue(interval)):
			case <-changed:
			case <-started:
			case <-l.upkeep.ctx.Done():
			}
		}
	})
}

// pollIfDue calls Poll unless the state was current less than an interval ago. It returns the time
// until the next poll is due.
func (l *Log[Q, R]) pollIfDue(interval time.Duration) time.Duration {
	behind := l.Stats().Behind // negative if the clock was set back
	if 0 <= behind && behind < interval {
		return interval - behind
	}
	l.Poll()
	return interval
}

// MarkActive makes PollAdaptively use its short interval for the next three seconds, starting
// immediately. Call it while a client reads the state or waits for it to change.
func (l *Log[Q, R]) MarkActive() {
	a := &l.upkeep.activity
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	if !now.Before(a.until) {
		a.since = now
		wait.Wake(a.started)
	}
	a.until = now.Add(quietAfter)
}

// CatchUp is called before a read. After a quiet period, the state may be stale, because
// PollAdaptively was using its long interval. CatchUp therefore calls MarkActive, and waits until
// the store has been read once. While the log stays active, CatchUp returns immediately, whereas
// Fresh would read the store every time. If the store is unreachable, CatchUp gives up after half a
// second.
func (l *Log[Q, R]) CatchUp(ctx context.Context) {
	if l.exclusive {
		return
	}
	l.MarkActive()
	since, _ := l.upkeep.activity.period()
	activeFor := time.Since(since)
	// Do not wait if the log has been active for a while, or was read since it became active.
	if activeFor >= maxCatchUpWait || l.Stats().Behind <= activeFor {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, maxCatchUpWait-activeFor)
	defer cancel()
	_ = l.Fresh(ctx) // on failure, the reader uses the local state
}

// period returns the start of the last active period, and whether the log is still active.
func (a *activity) period() (since time.Time, active bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.since, time.Now().Before(a.until)
}
