package api

import (
	"context"
	"errors"
	"net/http"
	"time"

	"dongne/full/internal/outbox"
	"dongne/full/internal/serve"
	"dongne/full/internal/sse"
	"dongne/full/pay/node"
)

const (
	streamBufferBytes  = 64 << 10         // the buffer is flushed once it reaches this size
	keepAliveInterval  = 15 * time.Second // the longest time that a stream stays silent
	streamWriteTimeout = 10 * time.Second // a slower client is disconnected
)

// wantsStream reports whether the client requested Server-Sent Events rather than a page of JSON.
func wantsStream(h http.Header) bool { return prefers(h, "text/event-stream") }

// serveStream streams events from source until the client disconnects or the service shuts down.
// The parameter after is the cursor to start from. If the cursor is "", only new events are sent.
// If the cursor is invalid, serveStream sends a "reset" event, followed by new events only. The
// stream tells the client to wait for reconnectDelay before it reconnects.
func serveStream(
	w http.ResponseWriter, r *http.Request,
	source outbox.Source, after string, reconnectDelay time.Duration,
) error {
	if err := serve.Stream(r); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	draining := serve.Draining(r.Context())
	go func() {
		select {
		case <-draining:
			cancel()
		case <-ctx.Done():
		}
	}()

	s := eventStream{w: w, rc: http.NewResponseController(w)}
	s.buf = sse.AppendRetry(s.buf, reconnectDelay)
	_, _, err := source.Events(after, 1) // validates the cursor
	if after == "" || errors.Is(err, node.ErrInvalidCursor) {
		after = source.End()
		if err != nil {
			const data = `{"reason":"the cursor is not valid for this ledger"}`
			s.buf = sse.Append(s.buf, after, "reset", []byte(data))
		} else if serve.IsEventSource(r) { // other clients may take any data for a CloudEvent
			s.buf = sse.AppendReady(s.buf, after)
		} else {
			s.buf = sse.AppendID(s.buf, after) // the client can resume here even if it gets no event
		}
	}
	serve.SetEventStream(w.Header())
	s.run(ctx, source, after)
	if r.Context().Err() == nil { // the client is still connected
		s.buf = sse.Append(s.buf, "", "bye", []byte(`{}`))
		s.flush()
	}
	return nil
}

// eventStream buffers Server-Sent Events for one client.
type eventStream struct {
	w   http.ResponseWriter
	rc  *http.ResponseController
	buf []byte
}

// run sends events until ctx is done, a write fails or the source fails.
//
// The source skips the events that the client is not allowed to see. If there has been nothing to
// send for keepAliveInterval, run sends a keep-alive message. If events were skipped, that message
// contains the new cursor, so that the client can resume after them. Otherwise it is an empty SSE
// comment.
func (s *eventStream) run(ctx context.Context, source outbox.Source, cursor string) {
	for {
		if err := s.flush(); err != nil {
			return
		}
		if ctx.Err() != nil {
			return
		}
		next, err := s.waitAndFill(ctx, source, cursor)
		if err != nil {
			return
		}
		if len(s.buf) == 0 && ctx.Err() == nil {
			if next != cursor {
				s.buf = sse.AppendID(s.buf, next)
			} else {
				s.buf = append(s.buf, ":\n\n"...)
			}
		}
		cursor = next
	}
}

// waitAndFill appends the events after the cursor to the buffer, and returns the new cursor. If
// there are no such events, it waits up to keepAliveInterval for one.
func (s *eventStream) waitAndFill(
	ctx context.Context, source outbox.Source, cursor string,
) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, keepAliveInterval)
	defer cancel()
	for len(s.buf) == 0 && ctx.Err() == nil {
		var err error
		cursor, err = s.fill(ctx, source, cursor)
		if err != nil {
			return cursor, err
		}
		if len(s.buf) == 0 {
			source.Wait(ctx, cursor) // the loop condition handles a timeout
		}
	}
	return cursor, nil
}

// fill appends the events after the cursor to the buffer, until the buffer is full or there are no
// more. It returns the new cursor.
func (s *eventStream) fill(ctx context.Context, source outbox.Source, cursor string) (string, error) {
	for len(s.buf) < streamBufferBytes && ctx.Err() == nil {
		// Read one event at a time, because each is sent with the cursor that follows it.
		events, next, err := source.Events(cursor, 1)
		switch {
		case err != nil:
			return cursor, err
		case len(events) > 0:
			s.buf = sse.Append(s.buf, next, "", events[0].Body)
		case next == cursor:
			return cursor, nil
		}
		cursor = next
	}
	return cursor, nil
}

// flush sends the buffer to the client and empties it.
func (s *eventStream) flush() error {
	if len(s.buf) > 0 {
		// Ignore the error. It occurs only in tests, where the connection does not support
		// deadlines.
		s.rc.SetWriteDeadline(time.Now().Add(streamWriteTimeout))
		if _, err := s.w.Write(s.buf); err != nil {
			return err
		}
		s.buf = s.buf[:0]
	}
	return s.rc.Flush()
}
