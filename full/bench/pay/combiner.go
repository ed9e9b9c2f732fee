package main

import (
	"context"
	"errors"
	"net"
)

const (
	maxGroupPayments = 64   // per commit; a single request with more payments is not split
	maxQueuedCalls   = 1024 // calls that wait for the next commit
)

// A combiner is a PostgreSQL engine with group commit. It queues the payments that arrive during a
// commit, and applies them together in the next one, with set-based SQL.
type combiner struct {
	procedureEngine
	calls    chan *call
	stop     context.CancelFunc
	loopDone chan struct{} // closed when loop has returned
}

// A call holds the payments of one request while they wait for their commit.
type call struct {
	payments []payment
	results  []result
	err      error
	done     chan struct{} // closed once results or err is set
}

func openCombiner(ctx context.Context, c config) (engine, error) {
	// PostgreSQL's query planner assumes that an unnested array has 100 rows, and would scan all
	// accounts to join them with the array. These settings force the planner to use the index
	// instead. The pool has 2 connections.
	pool, err := openPostgresLedger(ctx, c, 2, map[string]string{
		"enable_hashjoin":  "off",
		"enable_mergejoin": "off",
		"enable_seqscan":   "off",
	})
	if err != nil {
		return nil, err
	}
	loopCtx, stop := context.WithCancel(context.Background())
	e := &combiner{
		procedureEngine: procedureEngine{pool: pool, database: c.Database},
		calls:           make(chan *call, maxQueuedCalls),
		stop:            stop,
		loopDone:        make(chan struct{}),
	}
	go e.loop(loopCtx)
	return e, nil
}

// loop commits one group of calls at a time. A concurrent second commit would only wait for the
// first commit's row locks.
func (e *combiner) loop(ctx context.Context) {
	defer close(e.loopDone)
	var next *call // the call that did not fit into the previous group
	for ctx.Err() == nil {
		first := next
		next = nil
		if first == nil {
			select {
			case first = <-e.calls:
			case <-ctx.Done():
				return
			}
		}
		var group []*call
		group, next = e.collectGroup(first)
		e.commit(ctx, group)
	}
}

// collectGroup returns a group that consists of firstCall and as many queued calls as fit into one
// commit. If it has dequeued a call that does not fit, it returns that call as the leftover.
func (e *combiner) collectGroup(firstCall *call) (group []*call, leftover *call) {
	group = []*call{firstCall}
	for n := len(firstCall.payments); n < maxGroupPayments; {
		select {
		case c := <-e.calls:
			n += len(c.payments)
			if n > maxGroupPayments {
				return group, c
			}
			group = append(group, c)
		default:
			return group, nil
		}
	}
	return group, nil
}

// commit applies the payments of all calls in a group, and delivers the results. It does not use a
// caller's context, because one canceled caller must not fail the others.
func (e *combiner) commit(ctx context.Context, group []*call) {
	var all []payment
	for _, c := range group {
		all = append(all, c.payments...)
	}
	results, err := e.callPayMany(ctx, all)
	for _, c := range group {
		c.err = err
		if err == nil {
			c.results = results[:len(c.payments)]
			results = results[len(c.payments):]
		}
		close(c.done)
	}
}

func (e *combiner) callPayMany(ctx context.Context, ps []payment) ([]result, error) {
	keys := make([]string, len(ps))
	from := make([]string, len(ps))
	to := make([]string, len(ps))
	amounts := make([]int64, len(ps))
	for i, p := range ps {
		keys[i], from[i], to[i], amounts[i] = p.key, p.from, p.to, p.amount
	}
	rows, err := e.pool.Query(ctx, "SELECT status, transfer, replayed FROM pay_many($1, $2, $3, $4)",
		keys, from, to, amounts)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	results := make([]result, 0, len(ps))
	for rows.Next() {
		r, err := scanResult(rows)
		if err != nil {
			return nil, err
		}
		results = append(results, r)
	}
	if err := rows.Err(); err != nil {
		return nil, err
	}
	if len(results) != len(ps) {
		return nil, errors.New("the database returned the wrong number of transfers")
	}
	return results, nil
}

func (e *combiner) pay(ctx context.Context, p payment) (result, error) {
	results, err := e.payMany(ctx, []payment{p})
	if err != nil {
		return result{}, err
	}
	return results[0], nil
}

func (e *combiner) payMany(ctx context.Context, ps []payment) ([]result, error) {
	c := &call{payments: ps, done: make(chan struct{})}
	select {
	case e.calls <- c:
	case <-e.loopDone:
		return nil, net.ErrClosed
	}
	select {
	case <-c.done:
		return c.results, c.err
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-e.loopDone:
		return nil, net.ErrClosed
	}
}

func (e *combiner) close() error {
	e.stop()
	<-e.loopDone
	return e.procedureEngine.close()
}
