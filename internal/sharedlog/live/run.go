package live

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"time"

	"dongne/internal/serve"
	"dongne/internal/sharedlog"
)

// repairRetry is the pause after the engine has rejected the Repair of a sharedlog.Fallible.
const repairRetry = time.Second

// run is the log's goroutine. It performs the replica's operations on the engine, one at a time,
// until the log is closing and all requests have completed.
func (l *Log[Q, R]) run() {
	defer close(l.done)
	attempt := 0 // the number of consecutive inconclusive operations
	for {
		closing := l.collectWork()
		now := l.options.Now().UnixNano()
		l.checkClock(now)
		op := l.replica.Next(now)
		l.deliverResponses()
		l.updateCounters()
		if err := l.replica.Stopped(); sharedlog.IsUnreadable(err) {
			serve.Abort(l.ctx, l.withName(err))
		}

		conclusive := true
		switch op.Kind {
		case sharedlog.OpNone:
			if closing && l.isDrained() {
				return
			}
			l.awaitWork(op.Retry)
		case sharedlog.OpCreate:
			conclusive = l.performCreate(op)
		case sharedlog.OpGet:
			conclusive = l.performGet(op)
		}

		switch {
		case conclusive:
			attempt = 0
		case l.ctx.Err() != nil: // Close does not wait for retries
			l.replica.Stop(sharedlog.ErrClosed)
		default:
			attempt++
			l.options.Pause(l.ctx, attempt)
		}
	}
}

// awaitWork waits until the log is woken. If retry is set, it waits for repairRetry at most.
func (l *Log[Q, R]) awaitWork(retry bool) {
	if !retry {
		<-l.wake
		return
	}
	select {
	case <-l.wake:
	case <-time.After(repairRetry):
	}
}

// collectWork passes polls and queued requests to the replica, and runs the scheduled calls. It
// reports whether the log is closing.
func (l *Log[Q, R]) collectWork() bool {
	l.mu.Lock()
	// While a create is in doubt, the replica is already reading the slot or repeating the create.
	// Frequent polls must not keep it from repeating the create.
	if l.pollDue && !l.inDoubt {
		l.replica.Catchup()
		l.pollDue = false
	}
	// Requests stay queued until the replica can propose them or is about to fail them. A caller
	// that cancels a queued request gets the outcome NotApplied instead of Unknown.
	canPropose := !l.inDoubt && !l.getFailed && !l.replica.Reading()
	if canPropose || l.closing || l.replica.Stopped() != nil {
		l.submitTickets()
	}
	calls := l.calls
	l.calls = nil
	closing := l.closing
	l.mu.Unlock()

	for _, call := range calls {
		call()
	}
	return closing
}

// submitTickets moves as many requests to the replica as the next slot can hold, and drops the
// canceled ones. The caller must hold l.mu.
func (l *Log[Q, R]) submitTickets() {
	capacity := max(0, l.options.BatchRequestsMax-l.replica.Waiting())
	count := min(len(l.queue), capacity)
	for _, t := range l.queue[:count] {
		submitted := t.state.CompareAndSwap(ticketQueued, ticketSubmitted)
		if !submitted {
			continue
		}
		if t.fresh {
			l.replica.EnqueueFresh(t)
		} else {
			l.replica.Enqueue(t, t.request)
		}
	}
	l.queue = slices.Delete(l.queue, 0, count)
}

// isDrained reports whether no requests or calls are queued.
func (l *Log[Q, R]) isDrained() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.queue) == 0 && len(l.calls) == 0
}

// deliverResponses wakes the callers whose requests have completed.
func (l *Log[Q, R]) deliverResponses() {
	responses := l.replica.Responses()
	for i, response := range responses {
		t := response.Tag.(*ticket[Q, R])
		t.result, t.err = response.Result, response.Err
		t.done <- struct{}{}
		responses[i] = sharedlog.Response[R]{} // the replica reuses the slice
	}
}

// deliverAndYield delivers the responses and lets their callers run. If the callers send new
// requests immediately, all of those share the next operation.
func (l *Log[Q, R]) deliverAndYield() {
	l.deliverResponses()
	runtime.Gosched()
}

// performCreate creates a slot and reports the outcome to the replica. It returns false if the
// outcome was inconclusive, so that the create must be repeated after a pause.
func (l *Log[Q, R]) performCreate(op sharedlog.Op) bool {
	outcome, err := l.createSlot(context.Background(), op.Slot, op.Data)
	l.replica.Created(outcome, err)
	switch outcome {
	case sharedlog.Taken, sharedlog.Unknown:
		l.inDoubt = true
	case sharedlog.NotApplied:
		// This proves nothing about earlier attempts, so any doubt remains.
	default:
		l.inDoubt = false
	}
	if errors.Is(err, sharedlog.ErrStopped) {
		l.replica.Stop(err)
		return true
	}
	l.deliverAndYield()
	return outcome == sharedlog.Taken || !l.inDoubt
}

// performGet reads a slot and reports the result to the replica. It returns false if the get failed
// or was stale, so that the next operation needs a pause.
func (l *Log[Q, R]) performGet(op sharedlog.Op) bool {
	data, err := l.getSlot(context.Background(), op.Slot)
	l.getFailed = false
	switch {
	case err == nil:
		l.replica.Got(data) // an error stops the replica, which then returns it to every caller
		l.inDoubt = false
		return true
	case errors.Is(err, sharedlog.ErrAbsent):
		l.replica.Absent()
		l.deliverAndYield()
		return !l.inDoubt // otherwise a create has found the slot taken, and this get was stale
	case errors.Is(err, sharedlog.ErrTrimmed):
		l.replica.GetFailed()
		err = l.skipTrimmed(l.ctx, err)
		if err == nil {
			l.inDoubt = false // the requests of our batch have failed with the outcome Unknown
			return true
		}
		if isPermanent(err) {
			l.replica.Stop(err)
		} else {
			l.getFailed = true
		}
	case errors.Is(err, sharedlog.ErrDamaged), errors.Is(err, sharedlog.ErrStopped):
		l.replica.GetFailed()
		l.replica.Stop(err)
	default:
		l.replica.GetFailed()
		l.getFailed = true
	}
	return false
}
