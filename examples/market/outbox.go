package main

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"dongne/internal/wait"
)

// A message is a call that another service must receive. It is retried until there is a response.
// Every attempt has the same idempotency key, so the call takes effect once even if a process is
// killed. Later messages to the same service wait for it, so that messages arrive in order.
type message struct {
	call
	seq uint64
	// obsolete is optional. It is called before each attempt, and the message is skipped if it
	// returns true.
	obsolete func() bool
}

// enqueue adds a message for a service to the outbox.
func (s *state) enqueue(service, method, path string, body any) {
	s.lastSeq++
	key := fmt.Sprint("market-", s.lastSeq)
	c := call{method: method, path: "/" + service + path, key: key, body: body}
	s.outbox[service] = append(s.outbox[service], message{call: c, seq: s.lastSeq})
}

// acknowledge removes a service's messages from the outbox, up to and including the one with the
// sequence number seq.
func (s *state) acknowledge(service string, seq uint64) {
	delivered := func(m message) bool { return m.seq <= seq }
	s.outbox[service] = slices.DeleteFunc(s.outbox[service], delivered)
}

// deliverOutbox sends the messages for the given service, one at a time, until ctx is done.
func (m *market) deliverOutbox(ctx context.Context, service string, serviceClient client) {
	for {
		next, err := m.awaitMessage(ctx, service)
		if err != nil {
			return
		}
		err = retry(ctx, m.logger, func() error {
			var skip bool
			m.journal.Read(func() { skip = next.obsolete != nil && next.obsolete() })
			if skip {
				return nil
			}
			return serviceClient.send(ctx, next.call, nil)
		})
		if rejectionCode(err) != "" {
			// A retry would be rejected too, and would block all later messages.
			m.logger.Warn("dropped an outbox message that was rejected", "to", next.path, "error", err)
		} else if err != nil {
			return
		}
		retry(ctx, m.logger, func() error {
			_, err := m.propose(ctx, change{Do: opAck, To: service, Seq: next.seq})
			return err
		})
	}
}

// awaitMessage waits until there is a message for a service, and returns the oldest one. It fails
// if ctx is done first.
func (m *market) awaitMessage(ctx context.Context, service string) (message, error) {
	for {
		changed := m.journal.Changed()
		var oldest message
		m.journal.Read(func() {
			if waiting := m.state.outbox[service]; len(waiting) > 0 {
				oldest = waiting[0]
			}
		})
		if oldest.seq > 0 {
			return oldest, nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return message{}, ctx.Err()
		}
	}
}

// retry calls try until it succeeds, until it returns a rejection (see rejectionCode), or until ctx
// is done. It returns the error of the last call.
func retry(ctx context.Context, log *slog.Logger, try func() error) error {
	backoff := wait.Backoff{Min: 100 * time.Millisecond, Max: 5 * time.Second}
	for attempt := 0; ; attempt++ {
		err := try()
		if err == nil || rejectionCode(err) != "" || ctx.Err() != nil {
			return err
		}
		if attempt == 9 { // after about 20 s, which is longer than a restart takes
			log.Warn("cannot deliver a message to another service; still retrying", "error", err)
		}
		wait.Sleep(ctx, backoff.Delay(attempt))
	}
}
