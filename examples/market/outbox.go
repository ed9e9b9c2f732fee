package main

import (
	"context"
	"log/slog"
	"time"
)

// A message is a request that another service is to get. It goes out until it is answered, under the same key each time: so it is done once,
// whoever was killed meanwhile. The next one waits for that, so none overtakes another.
type message struct {
	seq          uint64
	method, path string
	body         any
}

// send writes a message down; s.mu is held.
func (s *shelf) send(to, method, path string, body any) {
	s.seq++
	s.outbox[to] = append(s.outbox[to], message{s.seq, method, "/" + to + path, body})
}

// next returns the first message to a service, once there is one; false when ctx ends.
func (s *shelf) next(ctx context.Context, to string) (message, bool) {
	for {
		s.mu.Lock()
		changed := s.changed
		if waiting := s.outbox[to]; len(waiting) > 0 {
			defer s.mu.Unlock()
			return waiting[0], true
		}
		s.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
			return message{}, false
		}
	}
}

// deliver sends what the outbox has for a service, until ctx ends.
func (m *market) deliver(ctx context.Context, to, scope string, log *slog.Logger) {
	for next, ok := m.shelf.next(ctx, to); ok; next, ok = m.shelf.next(ctx, to) {
		err := persist(ctx, log, func() error { return m.others.own(ctx, scope, next) })
		if refusal(err) != "" { // it would be for ever, and those behind it wait
			log.Warn("a message was refused", "to", next.path, "error", err)
		} else if err != nil {
			return
		}
		persist(ctx, log, func() error { _, err := m.do(ctx, change{Do: "sent", To: to, Seq: next.seq}); return err })
	}
}

// persist does something again and again, until it is done or refused, or ctx ends.
func persist(ctx context.Context, log *slog.Logger, do func() error) error {
	for try, wait := 1, againMin; ; try, wait = try+1, min(2*wait, againMax) {
		err := do()
		if err == nil || refusal(err) != "" || ctx.Err() != nil {
			return err
		}
		if try == 10 { // after some 20 s: it is more than a restart
			log.Warn("a message waits, and all behind it", "error", err)
		}
		time.Sleep(wait) // nobody waits for us when the process ends
	}
}
