package live

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"dongne/full/internal/sharedlog"
)

// Stats describes the progress and health of a Log, for metrics and readiness checks.
type Stats struct {
	// Slots is the number of the last slot that this process has applied.
	Slots uint64
	// Bytes is the total size of the slots that this process has read or created since Start.
	Bytes uint64
	// Behind is the time since the state was last known to be current. It is 0 unless the log is
	// shared.
	Behind time.Duration
	// LastWrite is the time since this process last created a slot, or since Start if it has not.
	LastWrite time.Duration
	// Failure is the error of the last write, or nil if it succeeded. A successful read clears the
	// error if the cause was temporary, such as an unreachable store.
	Failure error
	// Failed is the time since Failure occurred.
	Failed time.Duration
	// Stopped is the error that stopped the log, or nil. A stopped log fails all requests until it
	// is reopened.
	Stopped error
}

// counters has the data for Stats. The log's goroutine updates it.
type counters struct {
	mu        sync.Mutex // guards the following fields
	slots     uint64
	bytes     uint64
	currentAt time.Time // when the state was last known to be current
	writtenAt time.Time
	failedAt  time.Time
	failure   error
	stopped   error
	outage    error     // the error of the last operation, if the store was unavailable
	warnedAt  time.Time // when an outage was last logged
}

// outageWarningInterval is the minimum time between two warnings about an outage.
const outageWarningInterval = time.Minute

// Stats returns the current statistics.
func (l *Log[Q, R]) Stats() Stats {
	now := time.Now()
	c := &l.counters
	c.mu.Lock()
	defer c.mu.Unlock()
	s := Stats{
		Slots:     c.slots,
		Bytes:     c.bytes,
		LastWrite: now.Sub(c.writtenAt),
		Failure:   c.failure,
		Stopped:   c.stopped,
	}
	if c.failure != nil {
		s.Failed = now.Sub(c.failedAt)
	}
	if !l.exclusive {
		s.Behind = now.Sub(c.currentAt)
	}
	return s
}

// updateCounters records the replica's position, and whether it has stopped.
func (l *Log[Q, R]) updateCounters() {
	last := l.replica.Last()
	now := time.Now()
	c := &l.counters
	c.mu.Lock()
	defer c.mu.Unlock()
	c.slots = last.Slot
	// If other processes write continuously, a get never reaches the end of the log. The time of the
	// last applied slot then shows how current the state is.
	slotTime := time.Unix(0, last.Time)
	if slotTime.After(c.currentAt) && slotTime.Before(now) {
		c.currentAt = slotTime
	}
	if err := l.replica.Stopped(); !errors.Is(err, sharedlog.ErrClosed) {
		// Log the cause once. Otherwise an idle process would fail its readiness check without a
		// message.
		if err != nil && c.stopped == nil && !sharedlog.IsUnreadable(err) {
			l.options.Logger.Error("the log has stopped", "error", l.withName(err))
		}
		c.stopped = err
	}
	if c.writtenAt.IsZero() {
		c.writtenAt = now
	}
}

// createSlot calls the engine's Create and updates the counters.
func (l *Log[Q, R]) createSlot(ctx context.Context, slot uint64,
	data []byte) (sharedlog.Outcome, error) {
	start := time.Now()
	var outcome sharedlog.Outcome
	var err error
	l.watchEnd(ctx, func(ctx context.Context) {
		l.serveReadsDuring(slowCreateThreshold, func() {
			outcome, err = l.engine.Create(ctx, slot, data)
		})
	})
	l.recordOutage(err)
	c := &l.counters
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case outcome == sharedlog.Created:
		c.bytes += uint64(len(data))
		c.currentAt = start
		c.writtenAt = time.Now()
		c.failure = nil
	case outcome == sharedlog.Taken || errors.Is(err, sharedlog.ErrTooLarge):
		// Neither is a failure of the store.
	default:
		c.failure = err
		c.failedAt = time.Now()
	}
	return outcome, err
}

// getSlot calls the engine's Get and updates the counters.
func (l *Log[Q, R]) getSlot(ctx context.Context, slot uint64) ([]byte, error) {
	start := time.Now()
	var data []byte
	var err error
	l.watchEnd(ctx, func(ctx context.Context) { data, err = l.engine.Get(ctx, slot) })
	l.recordOutage(err)
	c := &l.counters
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil || errors.Is(err, sharedlog.ErrAbsent) {
		c.bytes += uint64(len(data))
		if !isPermanent(c.failure) && !errors.Is(c.failure, sharedlog.ErrFull) {
			c.failure = nil // the store is reachable again
		}
	}
	if errors.Is(err, sharedlog.ErrAbsent) {
		c.currentAt = start
	}
	return data, err
}

// recordOutage remembers the error of an operation if it means that a shared store is unavailable,
// and logs it at a limited rate. The log retries such operations, so their errors reach no caller.
func (l *Log[Q, R]) recordOutage(err error) {
	notOutages := []error{
		sharedlog.ErrAbsent, sharedlog.ErrTrimmed, sharedlog.ErrTooLarge, sharedlog.ErrFull,
		sharedlog.ErrDamaged, sharedlog.ErrStopped, context.Canceled,
	}
	for _, notOutage := range notOutages {
		if l.exclusive || errors.Is(err, notOutage) {
			err = nil
		}
	}
	c := &l.counters
	c.mu.Lock()
	defer c.mu.Unlock()
	c.outage = err
	if err != nil && time.Since(c.warnedAt) >= outageWarningInterval {
		c.warnedAt = time.Now()
		l.options.Logger.Warn("a request to the store failed", "error", l.withName(err))
	}
}

// withOutage adds the reason for a current outage to the error of a request that gave up waiting.
// It adds the reason only as text, so that errors.Is does not find it and the HTTP response stays
// the same.
func (l *Log[Q, R]) withOutage(err error) error {
	c := &l.counters
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.outage == nil {
		return err
	}
	return fmt.Errorf("%w; the last request to the store failed: %v", err, c.outage)
}
