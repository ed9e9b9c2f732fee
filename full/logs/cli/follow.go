package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"dongne/full/internal/sse"
	"dongne/full/internal/terminal"
)

const (
	maxEventBytes  = 2 << 20 // the limit for one line of the event stream
	reconnectDelay = 2 * time.Second
)

// tailStream is an open response of /tail, which streams new lines as server-sent events.
type tailStream struct {
	io.Closer
	events      *sse.Reader
	lastEventID string // the position at which to resume after a disconnect
}

// openTail opens a stream of the matching lines after lastEventID. If lastEventID is "", the stream
// starts with the next line that arrives.
func (s *search) openTail(ctx context.Context, lastEventID string) (*tailStream, error) {
	header := http.Header{"Accept": {"text/event-stream"}}
	if lastEventID != "" {
		header.Set("Last-Event-ID", lastEventID)
	}
	response, err := s.Send(ctx, http.MethodGet, "/tail?"+url.Values{"q": {s.query}}.Encode(), nil, header)
	if err != nil {
		return nil, err
	}
	return &tailStream{response.Body, sse.NewReader(response.Body, maxEventBytes), lastEventID}, nil
}

// follow prints new lines as they arrive, until ctx is canceled. After a disconnect, it resumes
// from the last event. It skips the lines whose IDs are in shown, because the search has already
// printed them.
func (s *search) follow(ctx context.Context, t *tailStream, shown map[string]bool) error {
	for {
		err := s.printEvents(t, shown)
		t.Close()
		if err != nil {
			return err
		}
		lastEventID := t.lastEventID
		for t = nil; t == nil; {
			if s.Sleep(ctx, reconnectDelay) != nil {
				return nil // ctx was canceled
			}
			t, err = s.openTail(ctx, lastEventID)
			response, rejected := errors.AsType[*terminal.ResponseError](err)
			if rejected && response.Status < http.StatusInternalServerError {
				return err
			}
		}
	}
}

// printEvents prints the lines of a stream until it is disconnected. It fails only if it cannot
// write the output.
func (s *search) printEvents(t *tailStream, shown map[string]bool) error {
	for {
		event, err := t.events.Next()
		if err != nil {
			return nil // the stream is disconnected, and the caller reconnects
		}
		var hit searchHit
		if event.Name == "reset" {
			fmt.Fprintln(s.Stderr,
				"logs: some lines are missing here because they arrived while this command was disconnected")
		} else if event.Name == "" && json.Unmarshal([]byte(event.Data), &hit) == nil && !shown[hit.ID] {
			s.printHits([]searchHit{hit})
		}
		t.lastEventID = cmp.Or(event.ID, t.lastEventID)
		if err := s.out.Flush(); err != nil {
			return err
		}
	}
}
