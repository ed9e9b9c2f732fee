package live

import (
	"context"
	"errors"
	"time"

	"dongne/full/internal/sharedlog"
)

// slowCreateThreshold is how long fresh reads wait for a create to finish. After that, they are
// served while the create is still running.
const slowCreateThreshold = 250 * time.Millisecond

// endKey is the context key of the *uint64 that ReportEnd sets.
type endKey struct{}

// ReportEnd tells the Log that the given slot is the last one in the store. A Linearizable engine
// calls it from Get or Create, with that call's context, if the store's response shows where the
// log ends. The Log then stops reading at that slot. Otherwise the Log reads until it finds an
// empty slot, which may never happen while another process writes.
//
// The report travels in the context, as in net/http/httptrace, so that it also works if the engine
// is wrapped by another engine.
func ReportEnd(ctx context.Context, slot uint64) {
	if end, ok := ctx.Value(endKey{}).(*uint64); ok {
		*end = slot
	}
}

// watchEnd runs an operation of the engine, and watches for a call of ReportEnd. If the reported
// end is beyond the applied slots, watchEnd passes that slot number to the replica.
func (l *Log[Q, R]) watchEnd(ctx context.Context, operation func(ctx context.Context)) {
	var end uint64
	enqueued := l.replica.Enqueued()
	operation(context.WithValue(ctx, endKey{}, &end))
	if end > l.replica.Last().Slot {
		l.replica.SawEnd(end, enqueued)
	}
}

// submitReads moves the queued fresh reads to the replica. The caller must hold l.mu.
func (l *Log[Q, R]) submitReads() {
	l.reads = l.submitTickets(l.reads, l.options.QueueMax-l.replica.WaitingReads())
}

// serveReadsDuring calls blockingCall, which must not change the replica. After the delay, or
// immediately if the outcome of an earlier create is unknown, another goroutine takes over the
// replica and serves fresh reads until the call returns.
func (l *Log[Q, R]) serveReadsDuring(delay time.Duration, blockingCall func()) {
	if !l.linearizable || l.getFailed {
		blockingCall()
		return
	}
	if l.inDoubt {
		delay = 0
	}
	stop, stopped := make(chan struct{}), make(chan struct{})
	timer := time.AfterFunc(delay, func() {
		defer close(stopped)
		for {
			l.serveReads()
			select {
			case <-l.wake:
			case <-stop:
				return
			}
		}
	})
	blockingCall()
	if !timer.Stop() {
		close(stop)
		<-stopped
	}
}

// serveReads checks whether the next slot is still empty, which proves that the state is current.
// If so, it completes the waiting fresh reads and any due poll. If the slot exists, serveReads does
// not apply it. The slot may hold the batch that this process is writing, and only the create can
// show that this batch is durable. serveReads ignores errors, because the create reports them too.
func (l *Log[Q, R]) serveReads() {
	l.mu.Lock()
	l.submitReads()
	polled := l.pollDue
	l.pollDue = false
	l.mu.Unlock()
	if !polled && l.replica.WaitingReads() == 0 {
		return
	}
	start := time.Now()
	last := l.replica.Last().Slot
	_, err := l.engine.Get(l.ctx, last+1)
	if !errors.Is(err, sharedlog.ErrAbsent) {
		return
	}
	l.counters.mu.Lock()
	l.counters.currentAt = start
	l.counters.mu.Unlock()
	l.replica.SawEnd(last, l.replica.Enqueued())
	l.deliverResponses()
}
