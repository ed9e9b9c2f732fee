package main

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"dongne/internal/wait"
)

// A message is a call that another service must receive. It is retried under the same idempotency
// key until there is a response, so it takes effect once even if a process is killed. The next
// message to that service waits, so the order is kept.
type message struct {
	call
	seq uint64
}

// send adds a message to the outbox.
func (s *shelf) send(to, method, path string, body any) {
	s.seq++
	c := call{method, "/" + to + path, fmt.Sprint("market-", s.seq), body}
	s.outbox[to] = append(s.outbox[to], message{c, s.seq})
}

// deliver sends the outbox's messages to a service until ctx is done.
func (m *market) deliver(ctx context.Context, to, scope string, log *slog.Logger) {
	for {
		next, err := m.awaitMessage(ctx, to)
		if err != nil {
			return
		}
		err = retry(ctx, log, func() error { return m.others.asService(ctx, scope, next.call) })
		if refusal(err) != "" { // it would always be rejected, and block the messages after it
			log.Warn("a message was refused", "to", next.path, "error", err)
		} else if err != nil {
			return
		}
		retry(ctx, log, func() error {
			_, err := m.do(ctx, change{Do: "sent", To: to, Seq: next.seq})
			return err
		})
	}
}

// awaitMessage returns the first message to a service when there is one. It fails if ctx is done.
func (m *market) awaitMessage(ctx context.Context, to string) (message, error) {
	for {
		changed := m.log.Changed()
		var first message
		m.log.Read(func() {
			if waiting := m.shelf.outbox[to]; len(waiting) > 0 {
				first = waiting[0]
			}
		})
		if first.seq > 0 {
			return first, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return message{}, ctx.Err()
		}
	}
}

// retry calls try until it succeeds or is rejected, or ctx is done.
func retry(ctx context.Context, log *slog.Logger, try func() error) error {
	backoff := wait.Backoff{Min: 100 * time.Millisecond, Max: 5 * time.Second}
	for n := 0; ; n++ {
		err := try()
		if err == nil || refusal(err) != "" || ctx.Err() != nil {
			return err
		}
		if n == 9 { // after about 20 s, which is longer than a restart
			log.Warn("a message waits, and all behind it", "error", err)
		}
		wait.Sleep(ctx, backoff.Delay(n))
	}
}
