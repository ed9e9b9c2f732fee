package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"time"

	"dongne/full/bench/load"
	"dongne/full/internal/wait"
)

const (
	batchBytes = 1_000_000
	clients    = 4                      // each sends one batch at a time
	retryDelay = 100 * time.Millisecond // the delay before a retry after status 429
)

// ingest sends all lines. It returns the first batch, and the time and CPU that ingestion took.
func (s *service) ingest(
	ctx context.Context, d *dataset, post poster,
) (first batch, cost ingestCost, err error) {
	start := time.Now()
	first, err = d.sendAll(ctx, s.Addr, post)
	if err != nil {
		return first, cost, err
	}
	cost.seconds = time.Since(start).Seconds()
	cpu, err := s.CPU()
	cost.cpu = cpu.Seconds()
	return first, cost, errors.Join(err, s.connect(ctx))
}

// ingestAndCompact sends all lines and compacts them. It fails unless the service then stores each
// line exactly once.
func (s *service) ingestAndCompact(ctx context.Context, d *dataset) (ingestCost, error) {
	post := batch.post
	if d.usesLokiPush {
		post = pushTo("/loki/api/v1/push")
	}
	first, cost, err := s.ingest(ctx, d, post)
	if err != nil {
		return cost, err
	}
	if _, err := s.conn.Post("/admin/compact", "", nil); err != nil {
		return cost, err
	}
	cpu, err := s.CPU()
	if err != nil {
		return cost, err
	}
	cost.cpuWithMerges = cpu.Seconds()
	// Resend the first batch. Its idempotency key must prevent it from adding any lines. Loki's
	// push API has no idempotency keys, so this check applies only to /ingest.
	if !d.usesLokiPush {
		if err := first.post(ctx, s.conn); err != nil {
			return cost, fmt.Errorf("resend the first batch: %w", err)
		}
	}
	text, err := s.conn.Get("/stats")
	if err != nil {
		return cost, err
	}
	var stats struct {
		Lines       int
		StoredBytes float64 `json:"stored_bytes"`
	}
	if err := json.Unmarshal(text, &stats); err != nil || stats.Lines != d.lines {
		return cost, fmt.Errorf("%d lines were acknowledged, but the service stored %d (%v): %s",
			d.lines, stats.Lines, err, text)
	}
	cost.diskWithoutJournal = stats.StoredBytes
	return cost, nil
}

// A batch holds the lines of one request.
type batch struct {
	number, lines int
	body          []byte
}

// A poster sends a batch, and retries until it is acknowledged.
type poster func(b batch, ctx context.Context, conn *load.HTTP) error

// sendAll sends all lines in batches from concurrent clients, and returns the first batch.
func (d *dataset) sendAll(ctx context.Context, addr string, post poster) (batch, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	batches, first := make(chan batch, clients), batch{}
	var group sync.WaitGroup
	for range clients {
		group.Go(func() {
			if err := sendBatches(ctx, addr, batches, post); err != nil {
				cancel(err)
			}
		})
	}
	source := d.newSource()
	for number, remaining := 0, d.lines; remaining > 0 && ctx.Err() == nil; number++ {
		b := batch{number: number, body: make([]byte, 0, batchBytes+4<<10)}
		for ; remaining > 0 && len(b.body) < batchBytes; remaining-- {
			b.body = source.Append(b.body)
			b.lines++
		}
		if number == 0 {
			first = b
		}
		select {
		case batches <- b:
		case <-ctx.Done():
		}
	}
	close(batches)
	group.Wait()
	return first, context.Cause(ctx)
}

func sendBatches(ctx context.Context, addr string, batches <-chan batch, post poster) error {
	conn, err := load.DialHTTP(ctx, addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	for b := range batches {
		if err := post(b, ctx, conn); err != nil {
			return err
		}
	}
	return nil
}

// post sends the batch to /ingest, and retries while the response has status 429. It fails unless
// the service accepts every line.
func (b batch) post(ctx context.Context, conn *load.HTTP) error {
	headers := "Content-Type: application/x-ndjson\r\nIdempotency-Key: batch-" +
		strconv.Itoa(b.number) + "\r\n"
	status, body, err := conn.Do("POST", "/ingest", headers, b.body)
	for err == nil && status == http.StatusTooManyRequests {
		if err = wait.Sleep(ctx, retryDelay); err == nil {
			status, body, err = conn.Do("POST", "/ingest", headers, b.body)
		}
	}
	if err != nil {
		return err
	}
	var got struct{ Accepted int } // includes duplicates
	if err := json.Unmarshal(body, &got); err != nil || status != http.StatusOK || got.Accepted != b.lines {
		return fmt.Errorf("batch %d of %d lines: status %d: %.500s", b.number, b.lines, status, body)
	}
	return nil
}
