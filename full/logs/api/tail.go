package api

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/sse"
	"dongne/full/logs/query"
	"dongne/full/logs/store"
)

const (
	minReconnectDelay, reconnectJitter = 500 * time.Millisecond, 1500 * time.Millisecond
	keepAliveInterval                  = 15 * time.Second
	writeTimeout                       = 10 * time.Second // after this, the client is considered disconnected
)

// tail streams the matching lines as Server-Sent Events when they arrive.
func (h handlers) tail(w http.ResponseWriter, r *http.Request) error {
	values, err := serve.Parameters(r, []string{"q", "last_event_id"})
	if err != nil {
		return err
	}
	q, err := h.parseQuery(r.Context(), query.Follow, values.Get("q"), timeRange{})
	if err != nil {
		return err
	}
	defer h.openTails.Add(-1)
	if h.openTails.Add(1) > maxTails {
		return store.ErrTooManyQueries
	}
	serve.SetEventStream(w.Header())
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	lastPosition := cmp.Or(r.Header.Get("Last-Event-ID"), values.Get("last_event_id"))
	s := eventStream{w: w, rc: http.NewResponseController(w), position: lastPosition}
	s.sendsReady = serve.IsEventSource(r) // other clients may take any data for a line
	s.write(sse.AppendRetry(nil, minReconnectDelay+rand.N(reconnectJitter)))
	var keepAlive sync.WaitGroup
	keepAlive.Go(func() {
		KeepAlive(ctx, func() error { return s.write([]byte(":\n\n")) }) // an SSE comment
		cancel()
	})
	err = h.engine.Tail(ctx, q, lastPosition, s.emit)
	// If the client left or the service is stopping, the error from Tail is not a failure.
	interrupted := ctx.Err() != nil || s.writeErr != nil
	cancel()
	keepAlive.Wait()
	if interrupted || err == nil {
		s.write(sse.Append(nil, "", "bye", []byte("{}"))) // in case the client is still connected
		return nil
	}
	return err
}

// eventStream writes the response of /tail. After a write fails, it writes nothing more.
type eventStream struct {
	sendsReady bool // whether a new client gets its first position as an event

	mu        sync.Mutex // guards the following fields
	w         http.ResponseWriter
	rc        *http.ResponseController
	position  string // the last position that was sent to the client
	buf, item []byte
	writeErr  error
}

// KeepAlive calls ping regularly, so that proxies do not close an idle stream. It returns when
// ping fails, the context of the request is done, or the service shuts down.
func KeepAlive(ctx context.Context, ping func() error) {
	for tick := time.Tick(keepAliveInterval); ; {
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

func (s *eventStream) write(b []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.writeLocked(b)
}

// writeLocked writes and flushes b. The caller must hold mu.
func (s *eventStream) writeLocked(b []byte) error {
	if s.writeErr != nil || len(b) == 0 {
		return s.writeErr
	}
	// Ignore the error. SetWriteDeadline fails only for test connections, which have no deadlines.
	s.rc.SetWriteDeadline(time.Now().Add(writeTimeout))
	_, s.writeErr = s.w.Write(b)
	if s.writeErr == nil {
		s.writeErr = s.rc.Flush()
	}
	return s.writeErr
}

// emit sends each hit as an event. Only the last event has an ID, which is the position after all
// hits. A client that disconnects before that event therefore receives all of the hits again.
func (s *eventStream) emit(hits []store.Hit, position string, reset bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := s.buf[:0]
	if reset {
		b = sse.Append(b, "", "reset", []byte(`{"reason":"the position is too old: lines were skipped"}`))
	}
	for i, hit := range hits {
		id := ""
		if i == len(hits)-1 {
			id = position
		}
		s.item = appendItem(s.item[:0], hit)
		b = sse.Append(b, id, "", s.item)
		if len(b) >= writeBufferBytes {
			if err := s.writeLocked(b); err != nil {
				return err
			}
			b = b[:0]
		}
	}
	if len(hits) == 0 && position != s.position {
		if s.sendsReady && (s.position == "" || reset) {
			b = sse.AppendReady(b, position)
		} else {
			b = sse.AppendID(b, position)
		}
	}
	s.position, s.buf = position, b
	return s.writeLocked(b)
}
