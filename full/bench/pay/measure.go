package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"dongne/full/bench/load"
	"dongne/full/bench/report"
)

// A driver runs one measurement against a server.
type driver struct {
	*server
	tally    *tally
	clients  int
	seed     uint64
	duration time.Duration
}

// randomAccounts is an argument for newOrderSources and newOrderSource. It selects transfers
// between random accounts, instead of transfers that involve the hot account.
const randomAccounts = false

// measure prepares the server and measures one part.
func (d driver) measure(ctx context.Context, part string, quietPeriod time.Duration) (report.Figures, error) {
	if d.prepare != nil {
		if err := d.prepare(ctx); err != nil {
			return nil, fmt.Errorf("prepare for the measurement: %w", err)
		}
	}
	switch part {
	case hotPart, uniformPart:
		return d.measureTransfers(ctx, d.newOrderSources(part == hotPart))
	case stormPart:
		return d.measureStorm(ctx, quietPeriod)
	}
	items, err := strconv.Atoi(strings.TrimPrefix(part, batchPart))
	if err != nil {
		return nil, err
	}
	sources, batchers := d.newOrderSources(randomAccounts), make([]batcher, d.clients)
	return d.measureSteps(ctx, items, func(conn *load.HTTP, client, _ int) error {
		return batchers[client].postNext(conn, sources[client], items, d.tally)
	})
}

// measureSteps measures clients that call step in a loop. Each step counts as the given number of
// operations.
func (d driver) measureSteps(ctx context.Context, operations int,
	step func(conn *load.HTTP, client, i int) error) (report.Figures, error) {
	conns, err := load.DialAll(ctx, d.Addr, d.clients)
	if err != nil {
		return nil, err
	}
	defer conns.Close()
	return d.MeasureSteadyState(ctx, d.clients, operations, d.duration, func(client, i int) error {
		return step(conns[client], client, i)
	})
}

// newOrderSources returns an order source for each client. If hot is set, every order involves the
// hot account.
func (d driver) newOrderSources(hot bool) (sources []*orderSource) {
	accounts := len(d.tally.netChange) - 1 // without the bank
	for client := range d.clients {
		sources = append(sources, newOrderSource(d.seed, client, accounts, hot))
	}
	return sources
}

// measureTransfers measures single transfers. Each client sends the orders of its own source.
func (d driver) measureTransfers(ctx context.Context, sources []*orderSource) (report.Figures, error) {
	bodies := make([][256]byte, d.clients)
	return d.measureSteps(ctx, 1, func(conn *load.HTTP, client, _ int) error {
		o := sources[client].next()
		d.tally.add(o) // counted in advance; the measurement fails if it is not acknowledged
		return postTransfer(conn, o, bodies[client][:])
	})
}

const (
	retryDelay  = 100 * time.Millisecond
	maxAttempts = 20
)

// postWithRetry posts a body with an idempotency key. It retries after status 503, which means that
// the server is busy or the outcome is unknown.
func postWithRetry(conn *load.HTTP, path, key string, body []byte) (status int, response []byte, err error) {
	for range maxAttempts {
		status, response, err = conn.Do("POST", path, keyHeader(key), body)
		if err != nil || status != http.StatusServiceUnavailable {
			break
		}
		time.Sleep(retryDelay)
	}
	return status, response, err
}

// postTransfer sends one order, and fails unless the transfer is posted. It builds the request body
// in the scratch buffer.
func postTransfer(conn *load.HTTP, o order, scratch []byte) error {
	status, response, err := postWithRetry(conn, "/transfers", o.key, o.appendBody(scratch[:0]))
	if err == nil && status != http.StatusCreated {
		err = fmt.Errorf("create a transfer: status %d: %s", status, response)
	}
	return err
}

// A batcher posts batches of orders, and reuses one buffer for their bodies. Its zero value is
// ready to use.
type batcher struct{ body []byte }

// postNext posts the next n orders of a source and adds them to a tally.
func (b *batcher) postNext(conn *load.HTTP, source *orderSource, n int, t *tally) error {
	batch := make([]order, n)
	for i := range batch {
		batch[i] = source.next()
		t.add(batch[i]) // counted in advance; the measurement fails if it is not acknowledged
	}
	return b.post(conn, batch[0].key+"-batch", batch)
}

// post sends the orders as one batch, and fails unless all are posted.
func (b *batcher) post(conn *load.HTTP, key string, batch []order) error {
	b.body = append(b.body[:0], `{"items":[`...)
	for i, o := range batch {
		if i > 0 {
			b.body = append(b.body, ',')
		}
		b.body = o.appendItem(b.body)
	}
	b.body = append(b.body, `]}`...)
	status, response, err := postWithRetry(conn, "/transfers:batch", key, b.body)
	if err != nil {
		return err
	}
	created := bytes.Count(response, []byte(`"status":201`))
	if status != http.StatusOK || created != len(batch) {
		return fmt.Errorf("create a batch: status %d, %d of %d items posted: %.400s",
			status, created, len(batch), response)
	}
	return nil
}
