package service

import (
	"strings"
	"testing"
	"time"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sse"
	"dongne/full/internal/testutil/testwait"
)

type ticketJSON struct {
	Ticket    string
	ExpiresAt time.Time `json:"expires_at"`
}

func (a userClient) ticket() string {
	a.T.Helper()
	got := servetest.Decode[ticketJSON](a.Post("/stream/tickets", nil).Want(201))
	if remaining := time.Until(got.ExpiresAt); remaining <= 0 || remaining > 30*time.Second {
		a.T.Errorf("the ticket expires in %v, want within 30s", remaining)
	}
	return got.Ticket
}

// A ticket opens one stream on any node, for the user who requested it. A stream with a used or
// invalid ticket gets a "ticket" event, which asks the client to fetch a new one.
func TestTickets(t *testing.T) { simulate(t, testTickets) }

func testTickets(t *testing.T, c *cluster) {
	c.start("a", "b")
	minji, ana := c.as("minji", "a"), c.as("ana", "b")
	id := minji.createRoom("direct", "ana")
	testwait.Eventually(t, "b has the room", func() bool { return ana.Get("/rooms/"+id).Status == 200 })
	minji.As("").Bearer("").Post("/stream/tickets", nil).WantProblem(401, "unauthenticated")

	ticket := "?ticket=" + minji.ticket()
	s := ana.streamWithoutHeaders(ticket)
	if control := s.Header.Get("Cache-Control"); !strings.Contains(control, "no-transform") {
		t.Errorf("Cache-Control is %q, want no-transform", control)
	}
	ana.post(id, "hello")
	if m := s.awaitMessage("hello"); m.From != "ana" {
		t.Errorf("streamed %+v, want a message from ana", m)
	}
	s.Close()
	position := s.lastID
	// The bad tickets are a used one, an empty one and an invalid one.
	for _, bad := range []string{ticket, "?ticket=", "?ticket=x"} {
		rejected := ana.streamWithoutHeaders(bad + "&last_event_id=" + position)
		if e := rejected.next("ticket"); e.ID != position || e.Data != "{}" {
			t.Errorf("%s: got %+v, want an empty ticket event with the ID %s", bad, e, position)
		}
		rejected.wantEnd()
	}
	ana.post(id, "more")
	minji.streamWithoutHeaders("?ticket=" + minji.ticket() + "&last_event_id=" + position).awaitMessage("more")
	// event-source-polyfill keeps the first URL's parameter, and adds the newer position.
	both := "&last_event_id=outdated&lastEventId=" + position
	minji.streamWithoutHeaders("?ticket=" + minji.ticket() + both).awaitMessage("more")
	// This position contains line breaks, which would inject a data line if the server echoed it.
	hostile := minji.streamWithoutHeaders("?ticket=x&last_event_id=1%0D%0Adata:%20evil%0A%0A")
	if e := hostile.next("ticket"); e.ID != "" {
		t.Errorf("the ticket event echoes the invalid position as %q, want no ID", e.ID)
	}
}

// A resumed stream first sends its position as an event ID, even if that position is from before
// any entry was written. Otherwise a later event without an ID could make the client forget the
// position.
func TestResumedStreamStartsWithPosition(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("a")
		minji, ana := c.as("minji", "a"), c.as("ana", "a")
		emptyPosition := minji.stream(fromNow).next("").ID
		id := minji.createRoom("direct", "ana")
		s := ana.stream(fromNow)
		minji.post(id, "hello")
		s.awaitMessage("hello")
		for _, position := range []string{emptyPosition, s.lastID} {
			if e := ana.stream(position).nextEvent(); e != (sse.Event{ID: position}) {
				t.Errorf("the stream resumed at %s starts with %+v, want only that ID", position, e)
			}
		}
	})
}

// A client that parses the stream itself may know only the events of release 0.5.0.
func TestOnlyEventSourceGetsReady(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("a")
		minji := c.as("minji", "a")
		id := minji.createRoom("direct", "ana")
		old := minji.stream(fromNow).next("").ID
		minji.post(id, "hello")
		current := minji.stream(fromNow).next("").ID
		var plain []*eventStream
		for _, position := range []string{fromNow, old, current} {
			source := eventStream{t: t, Stream: minji.Stream("/stream", "Last-Event-ID", position,
				"Accept", "text/event-stream", "Cache-Control", "no-cache")}
			if e := source.next("ready"); e.ID != current {
				t.Errorf("the EventSource from %q is ready at %s, want %s", position, e.ID, current)
			}
			plain = append(plain, minji.stream(position))
		}
		minji.post(id, "end")
		for _, s := range plain {
			if all := s.readUntil(`"end"`); strings.Contains(all, "ready {") {
				t.Errorf("a client that is not an EventSource got a ready event:\n%s", all)
			}
		}
	})
}
