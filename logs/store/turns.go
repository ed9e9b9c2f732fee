package store

import (
	"context"
	"errors"
	"runtime"
	"sync/atomic"
	"time"

	"dongne/logs/query"
	"dongne/logs/split"
)

// ErrAsked means that too many queries are running. The same query may succeed later.
var ErrAsked = errors.New("too many concurrent searches; retry later")

const (
	askedMax   = 64                    // running queries
	longFrom   = 20 * time.Millisecond // a query that has worked for this long is a long query
	turnWithin = 5 * time.Second       // a long query is rejected if it waits longer for a slot
)

// semaphore admits a limited number of holders, in order of arrival.
type semaphore chan struct{}

func (s semaphore) take(ctx context.Context) error {
	select {
	case s <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (s semaphore) give() { <-s }

// turns schedules queries in small parts, with as many parts at a time as there are processors. A
// long query may use a lot of memory, so it also needs one of a few slots, which it holds until it
// finishes.
type turns struct {
	parts, long semaphore
	within      time.Duration
	asked       atomic.Int64 // running queries
}

// share records what a query has used.
type share struct {
	refuse context.CancelCauseFunc
	had    atomic.Int64 // ns of work
	one    semaphore    // lets only one of its parts wait for a slot
	long   atomic.Bool  // it holds a slot for long queries
}

// newTurns returns the schedulers for blocks in memory and for splits. Remote splits have their
// own, so that an unresponsive bucket does not block queries on lines in memory.
func newTurns(remote bool) (memory, splits *turns) {
	processors := runtime.GOMAXPROCS(0)
	memory = &turns{parts: make(semaphore, processors), long: make(semaphore, 2*processors), within: turnWithin}
	if !remote {
		return memory, memory
	}
	return memory, &turns{parts: make(semaphore, remoteAtATime), long: make(semaphore, remoteAtATime/4), within: turnWithin}
}

// begin starts a query, which the caller must finish with end. If the query is rejected, the
// context is canceled with the cause ErrAsked.
func (t *turns) begin(ctx context.Context) (context.Context, *share) {
	ctx, refuse := context.WithCancelCause(ctx)
	if t.asked.Add(1) > askedMax {
		refuse(ErrAsked)
	}
	return ctx, &share{refuse: refuse, one: make(semaphore, 1)}
}

func (t *turns) end(s *share) {
	s.refuse(nil)
	t.asked.Add(-1)
	if s.long.Load() {
		t.long.give()
	}
}

// do waits for a turn, and then runs one part of a query. It fails with ErrAsked if a long query
// gets no slot, or with the error of ctx.
func (t *turns) do(ctx context.Context, s *share, part func()) error {
	if s.had.Load() > int64(longFrom) && !s.long.Load() {
		if err := t.place(ctx, s); err != nil {
			return err
		}
	}
	if err := t.parts.take(ctx); err != nil {
		return err
	}
	defer t.parts.give()
	began := time.Now()
	part()
	s.had.Add(int64(time.Since(began)))
	return nil
}

// place acquires a slot for a long query, unless it has one.
func (t *turns) place(ctx context.Context, s *share) error {
	ctx, cancel := context.WithTimeoutCause(ctx, t.within, ErrAsked)
	defer cancel()
	if err := s.one.take(ctx); err != nil {
		return err
	}
	defer s.one.give()
	if s.long.Load() {
		return nil
	}
	err := t.long.take(ctx)
	s.long.Store(err == nil)
	return err
}

// ask starts a scheduled query, and returns the function that finishes it. If the query is
// rejected, the context is canceled with the cause ErrAsked.
func (s *Store) ask(ctx context.Context, root *query.Node, from, to int64) (*look, context.Context, func()) {
	l := s.begin(root, from, to)
	ctx, l.share = s.turns.begin(split.WithCost(ctx, &l.cost))
	if s.far == s.turns {
		l.far = l.share
		return l, ctx, func() { s.turns.end(l.share) }
	}
	ctx, l.far = s.far.begin(ctx)
	return l, ctx, func() { s.turns.end(l.share); s.far.end(l.far) }
}

// do waits for a turn, and then runs one part of the query. split is "" for a block in memory. If
// there is no turn, the query is rejected.
func (l *look) do(ctx context.Context, split string, part func()) error {
	turns, share := l.store.turns, l.share
	if split != "" {
		turns, share = l.store.far, l.far
	}
	err := turns.do(ctx, share, part)
	if errors.Is(err, ErrAsked) {
		share.refuse(err)
	}
	return err
}

// over returns an error if the query was rejected or canceled. It returns nil after a deadline,
// because the query then returns a partial result.
func over(ctx context.Context) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return context.Cause(ctx)
	}
	return nil
}
