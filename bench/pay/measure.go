package main

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"dongne/bench/load"
	"dongne/bench/report"
)

// driver makes one measurement of a server.
type driver struct {
	*server
	tally   *tally
	clients int
	seed    uint64
	length  time.Duration
	window  load.Window // of that length
}

// measure makes the server ready for a part and measures it.
func (d driver) measure(ctx context.Context, part string, calm time.Duration) (report.Figures, error) {
	if d.settle != nil {
		if err := d.settle(ctx, d.clients); err != nil {
			return nil, fmt.Errorf("prepare for the measurement: %w", err)
		}
	}
	switch part {
	case hotPart, uniformPart:
		return d.transfers(ctx, part == hotPart)
	case stormPart:
		return d.storm(ctx, calm)
	}
	items, err := strconv.Atoi(strings.TrimPrefix(part, batchPart))
	if err != nil {
		return nil, err
	}
	sources, batchers := d.sources(false), make([]batcher, d.clients)
	return d.drive(ctx, items, func(conn *load.HTTP, client, _ int) error {
		return batchers[client].postNext(conn, sources[client], items, d.tally)
	})
}

// drive measures clients that repeat a step, which counts as some operations.
func (d driver) drive(ctx context.Context, operations int,
	step func(conn *load.HTTP, client, i int) error) (report.Figures, error) {
	conns, err := load.DialAll(ctx, d.Addr, d.clients)
	if err != nil {
		return nil, err
	}
	defer conns.Close()
	return d.MeasureSteadyState(ctx, d.clients, operations, d.length, d.window, func(client, i int) error {
		return step(conns[client], client, i)
	})
}

// sources returns the orders of each client.
func (d driver) sources(hot bool) (sources []*orders) {
	for client := range d.clients {
		sources = append(sources, newOrders(d.seed, client, len(d.tally.moved)-1, hot))
	}
	return sources
}

// transfers measures single transfers.
func (d driver) transfers(ctx context.Context, hot bool) (report.Figures, error) {
	sources, bodies := d.sources(hot), make([][256]byte, d.clients)
	return d.drive(ctx, 1, func(conn *load.HTTP, client, _ int) error {
		o := sources[client].next()
		d.tally.add(o) // a transfer that is not acknowledged fails the measurement
		return post(conn, o, bodies[client][:])
	})
}

const (
	busyTime = 100 * time.Millisecond // before a request is sent again
	triesMax = 20
)

// insist posts a body under an idempotency key, and again when the server is busy or says that it does not know what became of it.
func insist(conn *load.HTTP, path, key string, body []byte) (status int, answer []byte, err error) {
	for range triesMax {
		status, answer, err = conn.Do("POST", path, keyHeader(key), body)
		if err != nil || status != http.StatusServiceUnavailable {
			break
		}
		time.Sleep(busyTime)
	}
	return status, answer, err
}

// post makes the order and fails unless it is posted.
func post(conn *load.HTTP, o order, body []byte) error {
	status, answer, err := insist(conn, "/transfers", o.key, o.appendBody(body[:0]))
	if err == nil && status != http.StatusCreated {
		err = fmt.Errorf("create a transfer: status %d: %s", status, answer)
	}
	return err
}

// batcher posts batches. The zero value is ready.
type batcher struct{ body []byte }

// postNext posts the next n orders of a source and adds them to a tally.
func (b *batcher) postNext(conn *load.HTTP, source *orders, n int, t *tally) error {
	batch := make([]order, n)
	for i := range batch {
		batch[i] = source.next()
		t.add(batch[i]) // a batch that is not acknowledged fails the measurement
	}
	return b.post(conn, batch[0].key+"-batch", batch)
}

// post makes the orders and fails unless all are posted.
func (b *batcher) post(conn *load.HTTP, key string, batch []order) error {
	b.body = append(b.body[:0], `{"items":[`...)
	for i, o := range batch {
		if i > 0 {
			b.body = append(b.body, ',')
		}
		b.body = o.appendItem(b.body)
	}
	b.body = append(b.body, `]}`...)
	status, answer, err := insist(conn, "/transfers:batch", key, b.body)
	if err != nil {
		return err
	}
	if made := bytes.Count(answer, []byte(`"status":201`)); status != http.StatusOK || made != len(batch) {
		return fmt.Errorf("create a batch: status %d, %d of %d items posted: %.400s", status, made,
			len(batch), answer)
	}
	return nil
}
