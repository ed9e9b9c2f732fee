package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"time"

	"dongne/full/internal/wait"
)

// A message is a call that another service must receive. It is retried until there is a response.
// Every attempt has the same idempotency key, so the call takes effect once even if a process is
// killed. Later messages to the same service wait for it, so that messages arrive in order.
type message struct {
	Seq          uint64
	Method, Path string
	Key          string          `json:",omitzero"`
	Body         json.RawMessage `json:",omitzero"`
	// A message that hides a photo is skipped if another listing of the seller shows that photo.
	Seller, Photo string `json:",omitzero"`
}

func (m message) call() call {
	c := call{method: m.Method, path: m.Path, key: m.Key}
	if m.Body != nil {
		c.body = m.Body
	}
	return c
}

// enqueue adds a message for a service to the outbox.
func (s *state) enqueue(service, method, path string, body any) {
	s.LastSeq++
	key := fmt.Sprint("market-", s.LastSeq)
	m := message{Seq: s.LastSeq, Method: method, Path: "/" + service + path, Key: key}
	if body != nil {
		m.Body, _ = json.Marshal(body) // strings and numbers always encode
	}
	s.Outbox[service] = append(s.Outbox[service], m)
}

// acknowledge removes a service's messages from the outbox, up to and including the one with the
// sequence number seq.
func (s *state) acknowledge(service string, seq uint64) {
	waiting := s.Outbox[service]
	for len(waiting) > 0 && waiting[0].Seq <= seq {
		waiting[0] = message{} // frees the body
		waiting = waiting[1:]
	}
	s.Outbox[service] = waiting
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
			m.db.ReadLocal(func(s *state) {
				skip = next.Photo != "" && s.usesPhoto(next.Seller, next.Photo)
			})
			if skip {
				return nil
			}
			return serviceClient.send(ctx, next.call(), nil)
		})
		if rejectionCode(err) != "" {
			// A retry would be rejected too, and would block all later messages.
			m.logger.Warn("dropped an outbox message that was rejected", "to", next.Path, "error", err)
		} else if err != nil {
			return
		}
		retry(ctx, m.logger, func() error {
			_, err := m.propose(ctx, change{Do: opAck, To: service, Seq: next.Seq})
			return err
		})
	}
}

// awaitMessage waits until there is a message for a service, and returns the oldest one. It fails
// if ctx is done first.
func (m *market) awaitMessage(ctx context.Context, service string) (message, error) {
	for {
		changed := m.db.Changed()
		var oldest message
		m.db.ReadLocal(func(s *state) {
			if waiting := s.Outbox[service]; len(waiting) > 0 {
				oldest = waiting[0]
			}
		})
		if oldest.Seq > 0 {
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
