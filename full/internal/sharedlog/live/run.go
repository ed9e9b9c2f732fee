package live

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/wait"
)

// repairRetryDelay is the pause after the engine has rejected the command from
// sharedlog.Fallible.Repair.
const repairRetryDelay = time.Second

// run is the log's goroutine. It performs the replica's operations on the engine, one at a time,
// until the log is closing and all requests have completed.
func (l *Log[Q, R]) run() {
	defer close(l.done)
	defer l.turns.close()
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
			l.turns.RecordIdle()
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
			l.serveReadsDuring(slowCreateThreshold, func() { l.options.Pause(l.ctx, attempt) })
		}
	}
}

// awaitWork waits until the log is woken. If retry is set, it also returns after repairRetryDelay.
func (l *Log[Q, R]) awaitWork(retry bool) {
	if !retry {
		<-l.wake
		return
	}
	select {
	case <-l.wake:
	case <-time.After(repairRetryDelay):
	}
}

// collectWork passes polls and queued requests to the replica, and runs the scheduled calls. It
// reports whether the log is closing.
func (l *Log[Q, R]) collectWork() bool {
	l.mu.Lock()
	l.catchUpIfDue()
	// Requests stay in l.queue until the replica can propose them or is about to fail them. As long
	// as a request is there, a caller that cancels it gets the outcome NotApplied instead of
	// Unknown.
	canPropose := !l.inDoubt && !l.getFailed && !l.replica.Reading()
	if canPropose || l.closing || l.replica.Stopped() != nil {
		l.queue = l.submitTickets(l.queue, l.options.BatchRequestsMax-l.replica.Waiting())
	}
	l.submitReads()
	calls := l.calls
	l.calls = nil
	closing := l.closing
	l.mu.Unlock()

	for _, call := range calls {
		call()
	}
	return closing
}

// catchUpIfDue makes the replica read the log if it is another writer's turn, or if a poll is due. The
// caller must hold l.mu.
func (l *Log[Q, R]) catchUpIfDue() {
	hasRequests := len(l.queue) > 0 || l.replica.Waiting() > 0
	l.turns.waiting = false
	switch {
	case l.inDoubt || l.replica.Reading():
		// The replica is already reading or repeating a create. Frequent polls must not prolong that.
	case hasRequests && l.turns.MustWait(l.turns.now()):
		l.turns.waiting = true
		l.replica.Catchup()
	case hasRequests && l.pollDue:
		wait.Wake(l.wake) // postpone the poll; the next create also reveals new slots
	case l.pollDue:
		l.replica.Catchup()
		l.pollDue = false
	}
}

// submitTickets moves up to limit requests from a queue to the replica, and returns the rest. It
// drops the canceled ones among them. The caller must hold l.mu.
func (l *Log[Q, R]) submitTickets(queue []*ticket[Q, R], limit int) []*ticket[Q, R] {
	count := min(len(queue), max(0, limit))
	for _, t := range queue[:count] {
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
	return slices.Delete(queue, 0, count)
}

// isDrained reports whether no requests or calls are queued.
func (l *Log[Q, R]) isDrained() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.queue) == 0 && len(l.reads) == 0 && len(l.calls) == 0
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

// deliverAndYield delivers the responses, and yields the processor so that the callers can run.
// Callers that immediately send another request can then share the next operation.
func (l *Log[Q, R]) deliverAndYield() {
	l.deliverResponses()
	runtime.Gosched()
}

// performCreate creates a slot and reports the outcome to the replica. It returns false if the
// outcome was inconclusive, so that the create must be repeated after a pause.
func (l *Log[Q, R]) performCreate(op sharedlog.Op) bool {
	start := l.turns.now()
	outcome, err := l.createSlot(context.Background(), op.Slot, op.Data)
	l.replica.Created(outcome, err)
	switch outcome {
	case sharedlog.Taken:
		l.inDoubt = true
		l.recordLoss(op.Slot)
	case sharedlog.Unknown:
		l.inDoubt = true
	case sharedlog.NotApplied:
		// This attempt was not applied, but an earlier one may have been, so inDoubt is unchanged.
	default:
		l.inDoubt = false
		l.recordWin(start, op.Slot)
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
	start := l.turns.now()
	data, err := l.getSlot(context.Background(), op.Slot)
	l.getFailed = false
	switch {
	case err == nil:
		l.replica.Got(data) // an error stops the replica, which then returns it to every caller
		l.turns.RecordSlot(l.turns.now(), op.Slot, l.replica.LastWriter())
		l.inDoubt = false
		return true
	case errors.Is(err, sharedlog.ErrAbsent):
		l.replica.Absent()
		l.deliverAndYield()
		if l.turns.waiting {
			time.Sleep(start + minGapPollInterval - l.turns.now())
		}
		// If inDoubt is set, the create must be resolved after a pause. In particular, if a create
		// has found this slot taken, the get was a stale read.
		return !l.inDoubt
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
