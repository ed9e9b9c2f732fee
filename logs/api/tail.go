package api

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"dongne/internal/serve"
	"dongne/internal/sse"
	"dongne/logs/query"
	"dongne/logs/store"
)

const (
	retryMin, retrySpread = 500 * time.Millisecond, 1500 * time.Millisecond // until a stream's client comes back
	keepAliveEvery        = 15 * time.Second
	writeWithin           = 10 * time.Second // or the client is taken for gone
)

// tail answers with a stream of Server-Sent Events: the lines that match as they arrive.
func (h handlers) tail(w http.ResponseWriter, r *http.Request) error {
	values, err := serve.Parameters(r, []string{"q", "last_event_id"})
	if err != nil {
		return err
	}
	q, err := h.read(r.Context(), query.Follow, values.Get("q"), span{})
	if err != nil {
		return err
	}
	defer h.tails.Add(-1)
	if h.tails.Add(1) > tailsMax {
		return store.ErrTooManyQueries
	}
	serve.SetEventStream(w.Header())
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	last := cmp.Or(r.Header.Get("Last-Event-ID"), values.Get("last_event_id"))
	s := stream{w: w, rc: http.NewResponseController(w), at: last}
	s.write(sse.AppendRetry(nil, retryMin+rand.N(retrySpread)))
	var beside sync.WaitGroup
	beside.Go(func() {
		KeepAlive(ctx, func() error { return s.write([]byte(":\n\n")) })
		cancel()
	})
	err = h.engine.Tail(ctx, q, last, s.emit)
	ended := ctx.Err() != nil || s.failed != nil // not by the engine
	cancel()
	beside.Wait()
	if ended || err == nil {
		s.write(sse.Append(nil, "", "bye", []byte("{}"))) // to whoever is still there
		return nil
	}
	return err
}

// stream is an answer under way. Once a write has failed nothing more is written.
type stream struct {
	mu        sync.Mutex // of all that follows
	w         http.ResponseWriter
	rc        *http.ResponseController
	at        string // the position that the client knows
	buf, item []byte
	failed    error
}

// KeepAlive calls ping regularly, so that proxies do not close an idle stream. It returns when
// ping fails, the context of the request is done, or the service shuts down.
func KeepAlive(ctx context.Context, ping func() error) {
	for tick := time.Tick(keepAliveEvery); ; {
		select {
		case <-tick:
			if ping() != nil {
				return
			}
		case <-serve.Draining(ctx):
			return
		case <-ctx.Done():
			return
		}
	}
}

func (s *stream) write(b []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.send(b)
}

// send is write for who has the lock.
func (s *stream) send(b []byte) error {
	if s.failed != nil || len(b) == 0 {
		return s.failed
	}
	s.rc.SetWriteDeadline(time.Now().Add(writeWithin)) // an error means a connection of a test, without time-outs
	if _, s.failed = s.w.Write(b); s.failed == nil {
		s.failed = s.rc.Flush()
	}
	return s.failed
}

// emit sends lines, an event each. Only the last has the position, which is behind them all: after a cut among them they come again.
func (s *stream) emit(hits []store.Hit, at string, reset bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.buf[:0]
	if reset {
		b = sse.Append(b, "", "reset", []byte(`{"reason":"the position is too old: lines were skipped"}`))
	}
	for i, hit := range hits {
		id := ""
		if i == len(hits)-1 {
			id = at
		}
		s.item = appendItem(s.item[:0], hit)
		b = sse.Append(b, id, "", s.item)
		if len(b) >= writeBytes {
			if err := s.send(b); err != nil {
				return err
			}
			b = b[:0]
		}
	}
	if len(hits) == 0 && at != s.at {
		b = sse.AppendID(b, at)
	}
	s.at, s.buf = at, b
	return s.send(b)
}
