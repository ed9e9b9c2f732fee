package service

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/chat/room"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sse"
	"dongne/full/internal/testutil/testcheck"
)

// A userClient sends one user's requests to one node.
type userClient struct{ servetest.Client }

// These types are the API's objects as a client decodes them.
type (
	roomJSON struct {
		ID, Kind, Name, Read string
		Members              []string
		Unread               int
		Request              bool
		Last                 *messageJSON
		Reads                map[string]string
		Item                 *room.Item
		Data                 json.RawMessage
	}
	messageJSON struct {
		ID, Room, From, Text string
		EditedAt             string `json:"edited_at"`
		Deleted              bool
		At                   time.Time
	}
	pageOf[T any] struct {
		Items          []T
		Next, Position string
	}
)

func (m messageJSON) path() string { return "/rooms/" + m.Room + "/messages/" + m.ID }

func list[T any](a userClient, path string) pageOf[T] {
	a.T.Helper()
	return servetest.Decode[pageOf[T]](a.Get(path).Want(200))
}

func (a userClient) createRoom(kind string, members ...string) (id string) {
	a.T.Helper()
	body := map[string]any{"kind": kind, "members": append([]string{}, members...)}
	return servetest.Decode[roomJSON](a.Post("/rooms", body).Want(201)).ID
}

func (a userClient) room(id string) roomJSON {
	a.T.Helper()
	return servetest.Decode[roomJSON](a.Get("/rooms/" + id).Want(200))
}

func (a userClient) removeMember(id, user string) {
	a.T.Helper()
	a.Delete("/rooms/" + id + "/members/" + user).Want(204)
}

func (a userClient) sendTyping(id string) {
	a.T.Helper()
	a.Post("/rooms/"+id+"/typing", nil).Want(204)
}

// send posts a message, and returns the response without checking its status.
func (a userClient) send(id, text string, headers ...string) *servetest.Reply {
	a.T.Helper()
	return a.Post("/rooms/"+id+"/messages", map[string]string{"text": text}, headers...)
}

// post posts a message and returns it. It fails the test unless the status is 201.
func (a userClient) post(id, text string, headers ...string) messageJSON {
	a.T.Helper()
	return servetest.Decode[messageJSON](a.send(id, text, headers...).Want(201))
}

func (a userClient) edit(m messageJSON, text string) messageJSON {
	a.T.Helper()
	return servetest.Decode[messageJSON](a.Patch(m.path(), map[string]string{"text": text}).Want(200))
}

func (a userClient) deleteMessage(m messageJSON) {
	a.T.Helper()
	a.Delete(m.path()).Want(204)
}

func (a userClient) markRead(m messageJSON) {
	a.T.Helper()
	a.Put("/rooms/"+m.Room+"/read", map[string]string{"message": m.ID}).Want(202)
}

// history returns all messages of a room, oldest first, including the deleted ones.
func (a userClient) history(id string) (all []messageJSON) {
	a.T.Helper()
	for before := ""; ; {
		page := list[messageJSON](a, "/rooms/"+id+"/messages?limit=200"+before)
		all = append(page.Items, all...)
		if page.Next == "" {
			return all
		}
		before = "&before=" + page.Next
	}
}

// texts returns the texts of a room's messages that are not deleted.
func (a userClient) texts(id string) (texts []string) {
	a.T.Helper()
	for _, m := range a.history(id) {
		if !m.Deleted {
			texts = append(texts, m.Text)
		}
	}
	return texts
}

// wantTexts checks the texts of a room's messages that are not deleted. In want, the texts are
// joined by spaces.
func (a userClient) wantTexts(id, want string) {
	a.T.Helper()
	if got := strings.Join(a.texts(id), " "); got != want {
		a.T.Errorf("the history is %q, want %q", got, want)
	}
}

// metric returns the value of a sample in /metrics, or "" if there is none.
func (a userClient) metric(name string) string {
	a.T.Helper()
	_, rest, _ := strings.Cut(a.Get("/metrics").Want(200).Body, "\n"+name+" ")
	value, _, _ := strings.Cut(rest, "\n")
	return value
}

// An eventStream is the client side of an open GET /stream.
type eventStream struct {
	*servetest.Stream
	t      testing.TB
	lastID string // the latest event ID that was read
}

// streamWithoutHeaders opens a stream without credentials in its headers, like a browser's
// EventSource.
func (a userClient) streamWithoutHeaders(query string) *eventStream {
	a.T.Helper()
	return &eventStream{Stream: a.As("").Bearer("").Stream("/stream" + query), t: a.T}
}

// These are special positions at which a stream can start.
const (
	fromNow   = ""  // only events that happen after the stream has opened
	fromStart = "-" // all events, from the first entry of the logs
)

// stream opens a stream that resumes after the given position, which can also be fromNow or
// fromStart.
func (a userClient) stream(position string) *eventStream {
	a.T.Helper()
	s := a.Stream("/stream", "Last-Event-ID", position)
	return &eventStream{Stream: s, t: a.T, lastID: position}
}

// nextEvent returns the next event. Like an EventSource, it gives unnamed events with data the name
// "message".
func (s *eventStream) nextEvent() sse.Event {
	s.t.Helper()
	e := s.Next()
	// One node can deliver an event before another node has applied it. Virtual time advances only
	// when all goroutines are blocked, so after this sleep every node has finished its pending
	// work.
	time.Sleep(time.Nanosecond)
	s.lastID = cmp.Or(e.ID, s.lastID)
	if e.Data != "" {
		e.Name = cmp.Or(e.Name, "message")
	}
	return e
}

// next skips to the next event that has one of the given names. An event that has only an ID and no
// data has the name "".
func (s *eventStream) next(names ...string) sse.Event {
	s.t.Helper()
	for {
		if e := s.nextEvent(); slices.Contains(names, e.Name) {
			return e
		}
	}
}

// wantReset skips to the next reset event, and checks that it has the given code and a nonempty
// reason.
func (s *eventStream) wantReset(code string) {
	s.t.Helper()
	var reset struct{ Code, Reason string }
	testcheck.NoError(s.t, json.Unmarshal([]byte(s.next("reset").Data), &reset))
	if reset.Code != code || reset.Reason == "" {
		s.t.Errorf("reset event = %+v, want the code %q and a reason", reset, code)
	}
}

func (s *eventStream) nextMessage() (m messageJSON) {
	s.t.Helper()
	testcheck.NoError(s.t, json.Unmarshal([]byte(s.next("message").Data), &m))
	return m
}

// awaitMessage skips events until it finds the message with the given text.
func (s *eventStream) awaitMessage(text string) messageJSON {
	s.t.Helper()
	for {
		if m := s.nextMessage(); m.Text == text {
			return m
		}
	}
}

// readUntil reads up to and including the first event whose data contains text. It returns all
// events that it has read, one per line, each as its name and its data.
func (s *eventStream) readUntil(text string) (events string) {
	s.t.Helper()
	for {
		e := s.nextEvent()
		events += e.Name + " " + e.Data + "\n"
		if strings.Contains(e.Data, text) {
			return events
		}
	}
}

// wantEnd expects that the stream ends without another event.
func (s *eventStream) wantEnd() {
	s.t.Helper()
	if rest := s.Rest(); len(rest) > 0 {
		s.t.Errorf("got the extra events %+v, want the end of the stream", rest)
	}
}
