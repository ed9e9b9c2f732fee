package store

import (
	"context"
	"errors"
	"runtime"
	"sync/atomic"
	"time"

	"dongne/full/logs/query"
	"dongne/full/logs/split"
)

// ErrTooManyQueries means that too many queries are running. The same query may succeed later.
var ErrTooManyQueries = errors.New("too many concurrent searches; retry later")

const (
	maxRunningQueries  = 64
	longQueryThreshold = 20 * time.Millisecond // a query that has worked for this long is a long query
	longSlotTimeout    = 5 * time.Second       // a long query is rejected if it waits longer for a slot
)

// semaphore admits a limited number of holders, in order of arrival.
type semaphore chan struct{}

func (s semaphore) acquire(ctx context.Context) error {
	select {
	case s <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (s semaphore) release() { <-s }

// queryScheduler runs queries in small steps, and limits the number of steps that run concurrently.
// A long query may use a lot of memory, so the number of long queries is limited too. Each long
// query must acquire a slot from the semaphore longSlots, and holds it until it finishes.
type queryScheduler struct {
	steps, longSlots semaphore
	slotTimeout      time.Duration
	running          atomic.Int64 // the number of running queries
}

// queryUsage is the state of one query in a scheduler.
type queryUsage struct {
	reject      context.CancelCauseFunc
	workTime    atomic.Int64 // the total duration of its steps, in ns
	slotWaiter  semaphore    // lets only one of its steps wait for a slot
	hasLongSlot atomic.Bool
}

// newSchedulers returns the scheduler for blocks in memory and the scheduler for splits. For a
// local bucket, it returns the same scheduler twice. A remote bucket gets its own scheduler, so
// that queries on lines in memory still run when the bucket is unresponsive.
func newSchedulers(remote bool) (memory, splits *queryScheduler) {
	processors := runtime.GOMAXPROCS(0)
	memory = &queryScheduler{
		steps:       make(semaphore, processors),
		longSlots:   make(semaphore, 2*processors),
		slotTimeout: longSlotTimeout,
	}
	if !remote {
		return memory, memory
	}
	return memory, &queryScheduler{
		steps:       make(semaphore, remoteConcurrency),
		longSlots:   make(semaphore, remoteConcurrency/4),
		slotTimeout: longSlotTimeout,
	}
}

// beginQuery starts a query, which the caller must finish with endQuery. If the query is rejected,
// the context is canceled with the cause ErrTooManyQueries.
func (qs *queryScheduler) beginQuery(ctx context.Context) (context.Context, *queryUsage) {
	ctx, reject := context.WithCancelCause(ctx)
	if qs.running.Add(1) > maxRunningQueries {
		reject(ErrTooManyQueries)
	}
	return ctx, &queryUsage{reject: reject, slotWaiter: make(semaphore, 1)}
}

func (qs *queryScheduler) endQuery(usage *queryUsage) {
	usage.reject(nil)
	qs.running.Add(-1)
	if usage.hasLongSlot.Load() {
		qs.longSlots.release()
	}
}

// runStep waits for a turn, and then runs one step of a query. It fails with ErrTooManyQueries if a
// long query gets no slot, or with the error of ctx.
func (qs *queryScheduler) runStep(ctx context.Context, usage *queryUsage, step func()) error {
	if usage.workTime.Load() > int64(longQueryThreshold) && !usage.hasLongSlot.Load() {
		if err := qs.acquireLongSlot(ctx, usage); err != nil {
			return err
		}
	}
	if err := qs.steps.acquire(ctx); err != nil {
		return err
	}
	defer qs.steps.release()
	start := time.Now()
	step()
	usage.workTime.Add(int64(time.Since(start)))
	return nil
}

// acquireLongSlot acquires a slot for a long query, unless the query already has one.
func (qs *queryScheduler) acquireLongSlot(ctx context.Context, usage *queryUsage) error {
	ctx, cancel := context.WithTimeoutCause(ctx, qs.slotTimeout, ErrTooManyQueries)
	defer cancel()
	if err := usage.slotWaiter.acquire(ctx); err != nil {
		return err
	}
	defer usage.slotWaiter.release()
	if usage.hasLongSlot.Load() {
		return nil
	}
	err := qs.longSlots.acquire(ctx)
	usage.hasLongSlot.Store(err == nil)
	return err
}

// startQuery starts a scheduled query, and returns the function that finishes it. If the query is
// rejected, the context is canceled with the cause ErrTooManyQueries.
func (s *Store) startQuery(
	ctx context.Context, root *query.Node, from, to int64,
) (*queryRun, context.Context, func()) {
	run := s.newRun(root, from, to)
	ctx, run.memoryUsage = s.memoryScheduler.beginQuery(split.WithCost(ctx, run.cost))
	if s.splitScheduler == s.memoryScheduler {
		run.splitUsage = run.memoryUsage
		return run, ctx, func() { s.memoryScheduler.endQuery(run.memoryUsage) }
	}
	ctx, run.splitUsage = s.splitScheduler.beginQuery(ctx)
	return run, ctx, func() {
		s.memoryScheduler.endQuery(run.memoryUsage)
		s.splitScheduler.endQuery(run.splitUsage)
	}
}

// runStep waits for a turn, and then runs one step of the query. splitID is "" for a block in
// memory. If the step gets no turn, the query is rejected.
func (run *queryRun) runStep(ctx context.Context, splitID string, step func()) error {
	scheduler, usage := run.store.memoryScheduler, run.memoryUsage
	if splitID != "" {
		scheduler, usage = run.store.splitScheduler, run.splitUsage
	}
	err := scheduler.runStep(ctx, usage, step)
	if errors.Is(err, ErrTooManyQueries) {
		usage.reject(err)
	}
	return err
}

// cancelCause returns an error if the query was rejected or canceled. If only the query's deadline
// has passed, it returns nil, because the query should then return a partial result.
func cancelCause(ctx context.Context) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return context.Cause(ctx)
	}
	return nil
}
