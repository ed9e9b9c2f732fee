package testhttp

import (
	"io"
	"net/http"
	"testing"

	"dongne/full/internal/sse"
	"dongne/full/internal/testutil/testwait"
)

const (
	maxEventBytes  = 16 << 20
	maxEventsAhead = 10_000 // how many events are buffered until the test asks for them
)

// A Stream is an open stream of Server-Sent Events. It is closed when the test ends.
type Stream struct {
	Header http.Header
	Events <-chan sse.Event // closed when the stream ends; includes events that have only an id

	t    testing.TB
	body io.Closer
}

// Stream sends a GET request, and stops the test unless the response is an event stream.
func (c Client) Stream(path string, headers ...string) *Stream {
	c.T.Helper()
	response := c.With("Accept", "text/event-stream").Open("GET", path, nil, headers...)
	contentType := response.Header.Get("Content-Type")
	if response.StatusCode != http.StatusOK || contentType != "text/event-stream" {
		body, _ := io.ReadAll(response.Body)
		c.T.Fatalf("GET %s: %s, %s: %s; want an event stream", path, response.Status, contentType, body)
	}
	events := make(chan sse.Event, maxEventsAhead)
	go func() {
		defer close(events)
		for reader := sse.NewReader(response.Body, maxEventBytes); ; {
			event, err := reader.Next()
			if err != nil {
				return
			}
			select {
			case events <- event:
			case <-c.T.Context().Done():
				return
			}
		}
	}()
	return &Stream{Header: response.Header, Events: events, t: c.T, body: response.Body}
}

// Next waits for the next event. It stops the test if the stream ends first.
func (s *Stream) Next() sse.Event {
	s.t.Helper()
	event := testwait.Receive(s.t, "the next event", s.Events)
	if event == (sse.Event{}) {
		s.t.Fatal("the stream ended before the next event")
	}
	return event
}

// Rest waits until the server ends the stream, and returns the events that were not read yet.
func (s *Stream) Rest() (events []sse.Event) {
	s.t.Helper()
	testwait.Eventually(s.t, "the stream ends", func() bool {
		for {
			select {
			case event, open := <-s.Events:
				if !open {
					return true
				}
				events = append(events, event)
			default:
				return false
			}
		}
	})
	return events
}

// Close disconnects from the server.
func (s *Stream) Close() { s.body.Close() }
