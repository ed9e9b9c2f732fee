package main

import (
	"context"
	"errors"
	"net"
)

const (
	maxGroupPayments = 64   // transfers in a commit, but for a batch, which is one commit
	maxQueuedCalls   = 1024 // calls that wait to be combined
)

// combiner is the engine that gathers what comes while a commit is under way and applies it in the next, in sets.
type combiner struct {
	procedureEngine
	calls    chan *call
	stop     context.CancelFunc
	loopDone chan struct{} // closed when the loop has ended
}

// call is payments that wait for their commit.
type call struct {
	payments []payment
	results  []result
	err      error
	done     chan struct{} // closed with the results or the error
}

func openCombiner(ctx context.Context, c config) (engine, error) {
	// The planner takes an unnested array for 100 rows and would scan all accounts for them.
	pool, err := openPostgresLedger(ctx, c, 2, map[string]string{"enable_hashjoin": "off", "enable_mergejoin": "off", "enable_seqscan": "off"})
	if err != nil {
		return nil, err
	}
	loopCtx, stop := context.WithCancel(context.Background())
	e := &combiner{procedureEngine{pool, c.Database}, make(chan *call, maxQueuedCalls), stop, make(chan struct{})}
	go e.loop(loopCtx)
	return e, nil
}

// loop commits one gathering after the other: a second one at a time would wait for the first one's rows.
func (e *combiner) loop(ctx context.Context) {
	defer close(e.loopDone)
	var next *call // that had no room
	for ctx.Err() == nil {
		first := next
		if next = nil; first == nil {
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

// collectGroup takes first and what else is there for one commit, and the call that had no room any more, if there was one.
func (e *combiner) collectGroup(first *call) (group []*call, next *call) {
	group = []*call{first}
	for n := len(first.payments); n < maxGroupPayments; {
		select {
		case c := <-e.calls:
			if n += len(c.payments); n > maxGroupPayments {
				return group, c
			}
			group = append(group, c)
		default:
			return group, nil
		}
	}
	return group, nil
}

// commit pays all calls' payments and answers them. It is not bound to any caller's context: the others wait for it too.
func (e *combiner) commit(ctx context.Context, group []*call) {
	var all []payment
	for _, c := range group {
		all = append(all, c.payments...)
	}
	results, err := e.callPayMany(ctx, all)
	for _, c := range group {
		if c.err = err; err == nil {
			c.results, results = results[:len(c.payments)], results[len(c.payments):]
		}
		close(c.done)
	}
}

func (e *combiner) callPayMany(ctx context.Context, ps []payment) ([]result, error) {
	keys, from, to, amounts := make([]string, len(ps)), make([]string, len(ps)), make([]string, len(ps)), make([]int64, len(ps))
	for i, p := range ps {
		keys[i], from[i], to[i], amounts[i] = p.key, p.from, p.to, p.amount
	}
	rows, err := e.pool.Query(ctx, "SELECT status, transfer, replayed FROM pay_many($1, $2, $3, $4)", keys, from, to, amounts)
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
