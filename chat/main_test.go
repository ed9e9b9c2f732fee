package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"dongne/internal/journal"
	"dongne/internal/serve"
)

const secret = "0123456789abcdef"

func TestMain(m *testing.M) {
	flag.Set("rapid.seed", "1")
	m.Run()
}

// TestAPI sends its requests in order, so later ones see what earlier ones stored.
func TestAPI(t *testing.T) {
	a := open(t, t.TempDir())
	room := "/rooms/" + addRoom(t, a, "minji", "junho")
	messages := room + "/messages"
	text, name := textOfSize(maxTextBytes), textOfSize(maxNameBytes)
	members := `"u0"`
	for i := 1; i < maxMembers; i++ {
		members += fmt.Sprintf(`,"u%d"`, i)
	}
	for _, test := range []struct {
		route, user, body string
		wantStatus        int
		wantPattern       string
	}{
		{"GET /rooms", "", "", 401, "unauthenticated"},
		{"POST /rooms", "minji", `{"kind":"group","name":"new"}`, 201, `"members":\["minji"\]`},
		{"POST /rooms", "minji", `{"kind":"direct"}`, 400, "request-invalid"},
		{"POST /rooms", "minji", `{"kind":"group","members":["a b"]}`, 400, "request-invalid"},
		{"POST /rooms", "aB3", `{"kind":"group","members":["Xy7"]}`, 201, `\["Xy7","aB3"\]`},
		{"GET /rooms?limit=1", "minji", "", 200, `"new".*"next"`},
		{"GET /rooms", "sujin", "", 200, `"items":\[\]`},
		{"POST " + messages, "minji", `{"text":"one"}`, 201, `"from":"minji"`},
		{"POST " + messages, "junho", `{"text":"two"}`, 201, `"from":"junho"`},
		{"POST " + messages, "sujin", `{"text":"three"}`, 403, "not-a-member"},
		{"POST " + messages, "minji", `{"text":"` + text + `a"}`, 400, "request-invalid"},
		{"POST " + messages, "minji", `{"text":" \n"}`, 400, "request-invalid"},
		{"POST " + messages, "minji", `{"text":"a","from":"junho"}`, 400, "json-unknown-field"},
		{"POST /rooms/x/messages", "minji", `{"text":"a"}`, 404, "room-unknown"},
		{"POST " + messages, "minji", `{"text":"a","unknown":"b"}`, 400, "json-unknown-field"},
		{"GET /rooms", "junho", "", 200, `"last":{[^}]*"text":"two"`},
		{"GET " + room, "junho", "", 200, `^{"id":.*"members":\["minji","junho"\],"last":.*"two"`},
		{"GET " + room, "sujin", "", 403, "not-a-member"},
		{"GET /rooms/x", "minji", "", 404, "room-unknown"},
		{"GET /", "", "", 200, "^<!doctype html>"},
		{"GET /health", "", "", 200, `"peers":\[\],"status":"ok"`},
		{"GET " + messages, "junho", "", 200, `"one".*"two"`},
		{"GET " + messages + "?limit=1", "junho", "", 200, `"two".*"next"`},
		{"GET " + messages + "?unknown=x", "junho", "", 400, "query-invalid"},
		{"GET " + messages, "sujin", "", 403, "not-a-member"},
		{"GET " + messages, "Minji", "", 403, "not-a-member"},
		{"GET /rooms/x/messages", "minji", "", 404, "room-unknown"},
		{"POST /gossip", "minji", `{}`, 401, "signature-invalid"},
		{"GET " + messages, "min", "", 403, "not-a-member"},
		{"GET " + messages, "a b", "", 400, "user-invalid"},
		{"HEAD /stream", "", "", 401, ""},
		{"GET " + messages + "?before=x", "minji", "", 400, "query-invalid"},
		{"GET /rooms?cursor=x", "minji", "", 400, "query-invalid"},
		{"GET /rooms?limit=0", "minji", "", 400, "query-invalid"},
		{fmt.Sprint("GET /rooms?limit=", maxPageSize+1), "minji", "", 400, "query-invalid"},
		{"POST " + messages, "minji", `{"text":"` + text + `"}`, 201, `"at":"2[^"]*Z"`},
		{"POST " + messages, "minji", `{"text":" A\nb "}`, 201, `"text":" A\\nb "`},
		{"POST /rooms", "b", `{"kind":"group","members":["c","b","a","c"]}`, 201, `\["a","b","c"\]`},
		{"GET /rooms", "c", "", 200, `"owner":"b"`},
		{"POST /rooms", "b", `{"kind":"group","owner":"c"}`, 400, "json-unknown-field"},
		{"POST /rooms", "b", `{"kind":"group","name":"` + name + `"}`, 201, name},
		{"POST /rooms", "b", `{"kind":"group","name":"` + name + `a"}`, 400, "request-invalid"},
		{"POST /rooms", "u0", `{"kind":"group","members":[` + members + `]}`, 201, ""},
		{"POST /rooms", "b", `{"kind":"group","members":[` + members + `]}`, 400, "request-invalid"},
	} {
		got := httptest.NewRecorder()
		send(t, a, got, test.route, test.user, test.body)
		matches := regexp.MustCompile(test.wantPattern).Match(got.Body.Bytes())
		if got.Code != test.wantStatus || !matches {
			t.Fatalf("%s %.80s as %q = %d %.500s, want %d with %s",
				test.route, test.body, test.user, got.Code, got.Body, test.wantStatus, test.wantPattern)
		}
	}
}

// A new kind of event has a field in event. This fails until it also has its case.
func TestEachKindOfEventHasItsCase(t *testing.T) {
	for field := range reflect.TypeFor[event]().Fields() {
		if field.Type.Kind() != reflect.Pointer {
			continue
		}
		var e event
		value := reflect.New(field.Type.Elem())
		reflect.ValueOf(&e).Elem().FieldByIndex(field.Index).Set(value)
		if got := e.change(); got != value.Interface() {
			t.Errorf("with the field %s, change() returns a %T", field.Name, got)
		}
		// Otherwise all events would get the field, and an older node would reject them.
		if !strings.HasSuffix(field.Tag.Get("json"), ",omitempty") {
			t.Errorf("the field %s needs the option omitempty", field.Name)
		}
	}
}

// TestIdempotencyKey restarts the node before each request, so the keys must be in the journal.
func TestIdempotencyKey(t *testing.T) {
	dir := t.TempDir()
	a := open(t, dir)
	messages := "/rooms/" + addRoom(t, a, "minji", "junho") + "/messages"
	otherRoom := "/rooms/" + addRoom(t, a, "minji") + "/messages"
	previous := ""
	for _, test := range []struct {
		path, user, key, body string
		wantStatus            int
		wantReplay            bool // of the previous response
	}{
		{messages, "minji", "a", `{"text":"one"}`, 201, false},
		{messages, "minji", "a", `{"text":"one"}`, 201, true},
		{messages, "junho", "a", `{"text":"one"}`, 201, false},
		{messages, "minji", "a", `{"text":"two"}`, 422, false},
		{otherRoom, "minji", "a", `{"text":"one"}`, 422, false},
		{messages, "minji", "a b", `{"text":"one"}`, 400, false},
		{"/rooms", "minji", "b", `{"kind":"group"}`, 201, false},
		{"/rooms", "minji", "b", `{"kind":"group"}`, 201, true},
		{"/rooms", "junho", "b", `{"kind":"group"}`, 201, false},
		{"/rooms", "minji", "b", `{"kind":"group","members":["junho"]}`, 422, false},
		{"/rooms", "minji", "b", `{"kind":"group","name":"new"}`, 422, false},
		{"/rooms", "minji", "a", `{"kind":"group"}`, 422, false},
		{"/rooms", "minj", "ib", `{"kind":"group"}`, 201, false},
		{"/rooms", "minji", "B", `{"kind":"group","members":["x","y"]}`, 201, false},
		{"/rooms", "minji", "B", `{"members":["y","x"],"kind":"group"}`, 201, true},
		{messages, "minji", strings.Repeat("k", 256), `{"text":"one"}`, 400, false},
		{messages, "minji", strings.Repeat("k", 255), `{"text":""}`, 400, false},
		{messages, "minji", strings.Repeat("k", 255), `{"text":"one"}`, 201, false},
	} {
		got := httptest.NewRecorder()
		send(t, open(t, dir), got, "POST "+test.path, test.user, test.body, test.key)
		replayed := got.Header().Get("Idempotency-Replayed") == "true"
		if got.Code != test.wantStatus || replayed != test.wantReplay {
			t.Errorf("got %d %v %s, want %+v", got.Code, got.Header(), got.Body, test)
		}
		if replayed && got.Body.String() != previous {
			t.Errorf("the retry returned %s, want %s", got.Body, previous)
		}
		previous = got.Body.String()
	}

	// An event without a key must lack the field, so that older nodes can read it.
	data, err := os.ReadFile(filepath.Join(dir, "journal"))
	must(t, err)
	if strings.Count(string(data), "\n") != 9 || strings.Count(string(data), `"key"`) != 7 {
		t.Errorf("the journal is\n%swant 9 events, of which 7 have a key", data)
	}
}

// TestManyMessages looks for anything that a node forgets as its history grows or ages.
func TestRoomIsFoundByItsKey(t *testing.T) {
	dir := t.TempDir()
	a := open(t, dir)
	for _, key := range []string{"a", "b"} {
		body := `{"kind":"group","name":"` + key + `","members":["junho"]}`
		created := call[room](t, a, "POST /rooms", body, "room:"+key)
		call[message](t, a, "POST /rooms/"+created.ID+"/messages", `{"text":"hi"}`, "message:"+key)
	}
	a = open(t, dir)
	for _, test := range []struct{ user, key, want string }{
		{"minji", "room:a", "a"},
		{"minji", "room:b", "b"},
		{"minji", "", ""}, // A client with an unset key must not take another room.
		{"minji", "room:c", ""},
		{"minji", "message:a", ""},
		{"junho", "room:a", ""}, // Each user has their own keys.
	} {
		w := httptest.NewRecorder()
		send(t, a, w, "GET /rooms?key="+test.key, test.user, "")
		var page struct{ Items []room }
		must(t, json.Unmarshal(w.Body.Bytes(), &page))
		var names []string
		for _, found := range page.Items {
			names = append(names, found.Name)
		}
		if got := strings.Join(names, " "); got != test.want || w.Code != 200 {
			t.Errorf("%s's rooms with the key %q = %d %q, want %q", test.user, test.key, w.Code, got, test.want)
		}
	}
	w := httptest.NewRecorder()
	send(t, a, w, "GET /rooms", "junho", "")
	if got := w.Body.String(); !strings.Contains(got, `"key":"room:a"`) || strings.Contains(got, "message:a") {
		t.Errorf("junho's rooms = %s, want the keys of the rooms, but not those of the messages", got)
	}
}

func TestManyMessages(t *testing.T) {
	const total = 10_500
	dir := t.TempDir()
	a := open(t, dir)
	roomID := addRoom(t, a, "minji")
	path := "/rooms/" + roomID + "/messages"

	// These messages from 1970 arrive from a peer. Each has its number as its text and its key.
	var events []event
	for i := range total {
		m := &message{ID: fmt.Sprintf("%014x-n2", i), Room: roomID, From: "minji", Text: fmt.Sprint(i)}
		events = append(events, event{Origin: "n2", Number: i + 1, Key: m.Text, Message: m})
	}
	for batch := range slices.Chunk(events, 2000) {
		must(t, a.store(batch))
	}
	post := func(a testAPI, i int) {
		call[message](t, a, "POST "+path, fmt.Sprintf(`{"text":"%d"}`, i), fmt.Sprint(i))
	}
	post(a, total)

	for when, a := range map[string]testAPI{"before a restart": a, "after a restart": open(t, dir)} {
		for i := 0; i <= total; i += 500 {
			post(a, i) // A retry must add nothing.
		}
		history := readPages[message](t, a, path, "before")
		if len(history[0]) != defaultPageSize {
			t.Errorf("the first page has %d messages, want %d", len(history[0]), defaultPageSize)
		}
		slices.Reverse(history)
		all := slices.Concat(history...)
		if len(all) != total+1 {
			t.Fatalf("%s and retries, the room has %d messages, want %d", when, len(all), total+1)
		}
		for i, m := range all {
			if m.Text != fmt.Sprint(i) {
				t.Fatalf("%s, message %d is %+v, want that number as its text", when, i, m)
			}
		}
		if got := len(a.missing(canceled(), vector{}, 2*total)); got != total+2 {
			t.Errorf("%s, a new peer gets %d events, want %d", when, got, total+2)
		}
	}
}

func TestManyRooms(t *testing.T) {
	const total = defaultPageSize + 6*maxPageSize // The last page is full, but has no next.
	dir := t.TempDir()
	a := open(t, dir)
	var events []event
	for i := range total {
		r := &room{ID: fmt.Sprintf("%014x-n2", i), Members: []string{"minji"}}
		events = append(events, event{Origin: "n2", Number: i + 1, Room: r})
	}
	must(t, a.store(events))
	must(t, a.dir.Sync())
	for _, a := range []testAPI{a, open(t, dir)} {
		got := slices.Concat(readPages[listedRoom](t, a, "/rooms", "cursor")...)
		slices.Reverse(got)
		isEmptyRoom := func(r listedRoom, e event) bool { return r.ID == e.Room.ID && r.Last == nil }
		if !slices.EqualFunc(got, events, isEmptyRoom) {
			t.Fatalf("GET /rooms lists %d rooms, want %d empty ones, newest first", len(got), total)
		}
		call[page[message]](t, a, "GET /rooms/"+got[0].ID+"/messages", "")
	}

	oldest := events[0].Room.ID
	call[message](t, a, "POST /rooms/"+oldest+"/messages", `{"text":"a"}`)
	for _, a := range []testAPI{a, open(t, dir)} {
		got := slices.Concat(readPages[listedRoom](t, a, "/rooms", "cursor")...)
		if len(got) != total || got[0].ID != oldest {
			t.Errorf("got %d rooms from %s, want %d from %s, which has a new message",
				len(got), got[0].ID, total, oldest)
		}
	}
}

func TestLongMessagesContinueOnTheNextPage(t *testing.T) {
	a := open(t, t.TempDir())
	id := addRoom(t, a, "minji")
	var want, got []string
	for range 30 { // JSON needs six bytes for each "<".
		posted := &message{Room: id, From: "minji", Text: strings.Repeat("<", maxTextBytes)}
		want = append(want, publish(t, a, event{Message: posted}).Message.ID)
	}
	pages := readPages[message](t, a, "/rooms/"+id+"/messages", "before")
	for _, page := range slices.Backward(pages) {
		for _, m := range page {
			got = append(got, m.ID)
		}
	}
	if fitting := serve.MaxPageBytes / (6 * maxTextBytes); len(pages[0]) != fitting {
		t.Errorf("the first page has %d messages, want %d", len(pages[0]), fitting)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the messages (-want +got):\n%s", diff)
	}
}

func TestStrangersRoomsHideNoConversation(t *testing.T) {
	for name, test := range map[string]struct {
		strangers, rooms, textBytes int
		wantAhead                   int // the strangers' rooms before minji's conversations
		showsQuestion               bool
	}{
		"small rooms":                {1, 300, 1, 8, true},
		"large rooms":                {1, 30, maxTextBytes, 1, true},
		"many strangers":             {300, 300, 1, 100, false},
		"many strangers' large ones": {30, 30, maxTextBytes, 5, false},
	} {
		a := open(t, t.TempDir())
		create := func(owner, writer, text string) string {
			created := &room{Owner: owner, Members: []string{"minji", "junho"}}
			_, _, err := a.publish(event{Room: created})
			must(t, err)
			_, _, err = a.publish(event{Message: &message{Room: created.ID, From: writer, Text: text}})
			must(t, err)
			return created.ID
		}
		var conversations []string
		for range 20 {
			own, answered := create("minji", "junho", "hi"), create("junho", "minji", "hi")
			conversations = append(conversations, own, answered)
		}
		slices.Reverse(conversations)
		question := create("buyer", "buyer", "Is it still for sale?")
		for i := range test.rooms {
			stranger := fmt.Sprint("eve", i%test.strangers)
			create(stranger, stranger, strings.Repeat("<", test.textBytes))
		}

		idsOf := func(rooms []room) (ids []string) {
			for _, listed := range rooms {
				ids = append(ids, listed.ID)
			}
			return ids
		}
		if test.showsQuestion {
			conversations = slices.Insert(conversations, 0, question)
		}
		first := idsOf(call[page[room]](t, a, "GET /rooms?limit=200", "").Items)[test.wantAhead:]
		if diff := cmp.Diff(conversations, first[:min(len(first), len(conversations))]); diff != "" {
			t.Errorf("%s: the first page after %d rooms (-want +got):\n%s", name, test.wantAhead, diff)
		}
		all := idsOf(slices.Concat(readPages[room](t, a, "/rooms", "cursor")...))
		distinct := slices.Compact(slices.Sorted(slices.Values(all)))
		if want := len(a.roomsOf["minji"]); len(all) != want || len(distinct) != want {
			t.Errorf("%s: the pages have %d rooms, %d distinct, want %d", name, len(all), len(distinct), want)
		}
	}
}

func TestStrangerLearnsNothing(t *testing.T) {
	a := open(t, t.TempDir())
	const group = `{"kind":"group","name":"secret","members":["secret"]}`
	path := "/rooms/" + call[room](t, a, "POST /rooms", group, "room").ID + "/messages"
	call[message](t, a, "POST "+path, `{"text":"secret"}`, "message")
	readPages[message](t, a, path, "before") // A cache would now be filled.
	readPages[listedRoom](t, a, "/rooms", "cursor")
	for _, request := range []struct{ route, body, key string }{
		{"GET /rooms", "", ""},
		{"GET " + path, "", ""},
		{"POST " + path, `{"text":"a"}`, "message"},
		{"POST /rooms", `{"kind":"group"}`, "room"},
	} {
		got := httptest.NewRecorder()
		send(t, a, got, request.route, "sujin", request.body, request.key)
		text := fmt.Sprint(got.Header(), got.Body)
		if strings.Contains(text, "secret") || strings.Contains(text, "minji") {
			t.Errorf("%s = %s, want nothing about minji's room", request.route, text)
		}
	}
}

func TestLateMessageIsNotTheLast(t *testing.T) {
	a := open(t, t.TempDir())
	roomID := addRoom(t, a, "minji")
	path := "/rooms/" + roomID + "/messages"
	newest := call[message](t, a, "POST "+path, `{"text":"new"}`)
	readPages[message](t, a, path, "before") // A cache would now be filled.
	late := &message{ID: "00000000000001-n2", Room: roomID}
	must(t, a.store([]event{{Origin: "n2", Number: 1, Clock: 1, Message: late}}))

	if got := readPages[message](t, a, path, "before")[0]; len(got) != 2 || got[0].ID != late.ID {
		t.Errorf("the history is %+v, want the late message and then the new one", got)
	}
	last := readPages[listedRoom](t, a, "/rooms", "cursor")[0][0].Last
	if last == nil || last.ID != newest.ID {
		t.Errorf("the room's last message is %+v, want %+v", last, newest)
	}
}

func TestRetriesReturnTheFirstMessage(t *testing.T) {
	a := open(t, t.TempDir())
	retry := func() { a.publish(event{Key: "a", Message: &message{Room: "r"}}) }
	var clients sync.WaitGroup
	for range 100 {
		clients.Go(retry)
	}
	clients.Wait()
	if len(a.events) != 1 {
		t.Fatalf("concurrent retries stored %d events, want 1", len(a.events))
	}

	// Another node has accepted a retry during a partition.
	must(t, a.store([]event{{Origin: "n2", Number: 1, Key: "a", Message: &message{Room: "r"}}}))
	if got := publish(t, a, event{Key: "a", Message: &message{Room: "r"}}); got != *a.events[0] {
		t.Errorf("the retry returned %v, want %v", got, a.events[0])
	}
}

func TestRoomsArePagedByActivity(t *testing.T) {
	a := open(t, t.TempDir())
	older, newer := addRoom(t, a, "minji"), addRoom(t, a, "minji")
	publish(t, a, event{Message: &message{Room: older}})
	var got page[room]
	for _, want := range []string{older, newer} {
		response := httptest.NewRecorder()
		send(t, a, response, "GET /rooms?limit=1&cursor="+got.Next, "minji", "")
		must(t, json.Unmarshal(response.Body.Bytes(), &got))
		if len(got.Items) != 1 || got.Items[0].ID != want {
			t.Fatalf("the page is %s, want the room %s", response.Body, want)
		}
	}
}

// A streamResponse acts like a connection. It delivers only flushed data, and only until its
// write deadline.
type streamResponse struct {
	*httptest.ResponseRecorder
	deadline   time.Time
	disconnect func()
	flushes    atomic.Int64

	mu        sync.Mutex
	delivered string
}

func (s *streamResponse) SetWriteDeadline(deadline time.Time) error {
	s.deadline = deadline
	return nil
}

func (s *streamResponse) Flush() {
	s.flushes.Add(1)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.deadline.IsZero() || time.Now().Before(s.deadline) {
		s.delivered = s.Body.String()
	}
}

// read waits until the node is idle, and returns everything that the stream has delivered.
func (s *streamResponse) read() string {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.delivered
}

// openStream must be called inside synctest.Test.
func openStream(t *testing.T, a testAPI, user, lastEventID string) *streamResponse {
	return openStreamAt(t, a, "/stream", user, lastEventID)
}

func openStreamAt(t *testing.T, a testAPI, path, user, lastEventID string) *streamResponse {
	ctx, cancel := context.WithCancel(t.Context())
	r := httptest.NewRequestWithContext(ctx, "GET", "http://localhost"+path, nil)
	r.Header.Set("X-User", user)
	r.Header.Set("Last-Event-ID", lastEventID)
	s := &streamResponse{ResponseRecorder: httptest.NewRecorder(), disconnect: cancel}
	s.deadline = time.Now().Add(time.Minute) // the server's WriteTimeout
	go a.handler(t).ServeHTTP(s, r)
	synctest.Wait()
	return s
}

func TestStreamEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := open(t, t.TempDir())
		publish(t, a, event{Message: &message{Room: addRoom(t, a, "minji"), Text: "earlier"}})
		streams := map[string]*streamResponse{
			"new":        openStream(t, a, "minji", ""),
			"resumed":    openStream(t, a, "minji", "-"),
			"polyfill's": openStreamAt(t, a, "/stream?lastEventId=-", "minji", ""),
			"stranger's": openStream(t, a, "sujin", ""),
		}
		header := streams["new"].Header()
		if header.Get("Content-Type") != "text/event-stream" || header.Get("X-Accel-Buffering") != "no" {
			t.Errorf("the headers are %v, want an event stream without buffering", header)
		}
		if got := header.Get("Cache-Control"); got != "no-store, no-transform" {
			t.Errorf("Cache-Control is %q, want no-store and no-transform", got)
		}

		roomID := addRoom(t, a, "minji")
		for range 2 {
			call[message](t, a, "POST /rooms/"+roomID+"/messages", `{"text":"retried"}`, "key")
			time.Sleep(2 * time.Minute)
		}
		var burst []event
		for i := range 1500 {
			m := &message{ID: fmt.Sprintf("%014x-n2", i), Room: roomID, Text: "burst"}
			burst = append(burst, event{Origin: "n2", Number: i + 1, Message: m})
		}
		a.mu.Lock()
		err := a.store(burst)
		a.mu.Unlock()
		must(t, err)

		for _, test := range []struct {
			stream, pattern string
			wantCount       int
		}{
			{"new", `id: .+\nevent: ready\ndata: {.*}\n\n`, 1},
			{"new", `event: reset`, 0},
			{"new", `earlier`, 0},
			{"new", `event: room\ndata: .*"room":"` + roomID, 1},
			{"new", `\n\ndata: .*"retried"`, 1},
			{"new", `"burst"`, len(burst)},
			{"resumed", `event: reset\ndata: .*"history-unknown"`, 1},
			{"resumed", `"retried"`, 1},
			{"polyfill's", `event: reset\ndata: .*"history-unknown"`, 1},
			{"polyfill's", `"retried"`, 1},
			{"stranger's", roomID, 0},
		} {
			got := streams[test.stream].read()
			count := len(regexp.MustCompile(test.pattern).FindAllString(got, -1))
			if count != test.wantCount {
				t.Errorf("got %d matches, want %+v, in the stream %.500q", count, test, got)
			}
		}
	})
}

func TestMessageWakesOnlyMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := open(t, t.TempDir())
		roomID := addRoom(t, a, "minji")
		closed, member := openStream(t, a, "minji", ""), openStream(t, a, "minji", "")
		stranger := openStream(t, a, "sujin", "")
		closed.disconnect()
		synctest.Wait()
		publish(t, a, event{Message: &message{Room: roomID, Text: "hello"}})
		if got := member.read(); !strings.Contains(got, "hello") || stranger.flushes.Load() != 1 {
			t.Errorf("the member got %q, and the stranger %d flushes, want the message and 1",
				got, stranger.flushes.Load())
		}

		member.disconnect()
		stranger.disconnect()
		synctest.Wait()
		if len(a.feeds) > 0 {
			t.Errorf("%d feeds are left without a stream", len(a.feeds))
		}
	})
}

// A pipeResponse blocks each write until the test reads it.
type pipeResponse struct {
	http.ResponseWriter
	pipe io.Writer
}

func (p pipeResponse) Write(data []byte) (int, error) { return p.pipe.Write(data) }

func TestSlowStreamBlocksNoOne(t *testing.T) {
	a := open(t, t.TempDir())
	shared, private := addRoom(t, a, "minji", "junho"), addRoom(t, a, "minji")
	reader, writer := io.Pipe()
	defer reader.Close()
	go send(t, a, pipeResponse{httptest.NewRecorder(), writer}, "GET /stream", "junho", "")
	lines := bufio.NewScanner(reader)
	lines.Scan() // The stream is open.

	for _, id := range []string{shared, private, shared} {
		publish(t, a, event{Message: &message{Room: id}})
	}
	for _, want := range a.messages[shared] {
		for lines.Scan() && !strings.HasPrefix(lines.Text(), `data: {"id"`) {
		}
		if !strings.Contains(lines.Text(), want.ID) {
			t.Errorf("got %s, want message %s", lines.Text(), want.ID)
		}
	}
}

func TestStreamMissesNoMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := open(t, t.TempDir())
		roomID := addRoom(t, a, "minji")
		reader, writer := io.Pipe()
		defer reader.Close()
		go send(t, a, pipeResponse{httptest.NewRecorder(), writer}, "GET /stream", "minji", "")
		lines := bufio.NewScanner(reader)
		lines.Scan()

		a.mu.Lock()
		a.apply([]event{{Room: &room{ID: "other"}}, {Message: &message{Room: roomID, Text: "one"}}})
		a.mu.Unlock()
		synctest.Wait() // The stream is now blocked in a write.
		publish(t, a, event{Message: &message{Room: roomID, Text: "two"}})
		time.AfterFunc(time.Minute, func() { reader.Close() }) // in case there is no heartbeat
		got := ""
		for lines.Scan() && lines.Text() != ": heartbeat" {
			got += lines.Text()
		}
		if !regexp.MustCompile(`"one".*"two"`).MatchString(got) {
			t.Errorf("the stream delivered %s, want both messages", got)
		}
	})
}

// TestGossip lets nodes publish and pull while the network is split at random, and while responses
// are late or repeated. It then heals the network, but only into a line.
func TestGossip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var nodes []*node
		for range 4 {
			n := newNode("n")
			n.commit = func(events []event) error {
				n.apply(events)
				return nil
			}
			nodes = append(nodes, n)
		}
		nodes[0].clock = 1 << 54 // This clock is centuries ahead.
		anyNode, anyLimit := rapid.IntRange(0, len(nodes)-1), rapid.IntRange(1, 5)
		isCutOff := make([]bool, len(nodes))
		responses := make([][][]event, len(nodes))
		causes := map[event][]event{}

		t.Repeat(map[string]func(*rapid.T){
			"partition": func(t *rapid.T) {
				isCutOff = rapid.SliceOfN(rapid.Bool(), len(nodes), len(nodes)).Draw(t, "isCutOff")
			},
			"publish": func(t *rapid.T) {
				n := nodes[anyNode.Draw(t, "node")]
				seen := valuesOf(n.events)
				at := time.Unix(rapid.Int64Range(0, 9).Draw(t, "at"), 0) // Clocks disagree.
				e, _, err := n.publish(event{Message: &message{Room: "r", At: at}})
				must(t, err)
				causes[e] = seen
				if all := n.messages["r"]; all[len(all)-1] != e.Message {
					t.Fatalf("the new message %s sorts before an earlier one", e.Message.ID)
				}
			},
			"pull": func(t *rapid.T) {
				from, to, limit := anyNode.Draw(t, "from"), anyNode.Draw(t, "to"), anyLimit.Draw(t, "limit")
				if isCutOff[from] != isCutOff[to] {
					return
				}
				got := nodes[from].missing(canceled(), nodes[to].have, limit)
				want := without(valuesOf(nodes[from].events), valuesOf(nodes[to].events))
				if want = want[:min(limit, len(want))]; !slices.Equal(got, want) {
					t.Fatalf("missing(%v) = %v, want %v", nodes[to].have, got, want)
				}
				responses[to] = append(responses[to], got)
				arriving := rapid.SampledFrom(responses[to]).Draw(t, "response")
				must(t, nodes[to].store(slices.Clone(arriving)))
			},
		})

		line := []int{0, 1, 2, 3, 2, 1, 0}
		for i := 1; i < len(line); i++ {
			from, to := nodes[line[i-1]], nodes[line[i]]
			for range len(causes) {
				must(t, to.store(from.missing(canceled(), to.have, 2)))
			}
		}
		for i, n := range nodes {
			if len(n.events) != len(causes) {
				t.Fatalf("node %d has %d events, want each of the %d once", i, len(n.events), len(causes))
			}
			if diff := cmp.Diff(nodes[0].messages, n.messages); diff != "" {
				t.Fatalf("the history of node %d differs (-node 0 +this one):\n%s", i, diff)
			}
			for position, e := range n.events {
				if late := without(causes[*e], valuesOf(n.events[:position])); len(late) > 0 {
					t.Fatalf("node %d has stored %v before its causes %v", i, e, late)
				}
			}
		}
	})
}

func valuesOf(pointers []*event) (events []event) {
	for _, e := range pointers {
		events = append(events, *e)
	}
	return events
}

func without(events, others []event) []event {
	isOther := func(e event) bool { return slices.Contains(others, e) }
	return slices.DeleteFunc(slices.Clone(events), isOther)
}

// TestFollow runs in virtual time. synctest.Wait returns when all other goroutines are blocked.
func TestFollow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		local, peer := open(t, t.TempDir()), open(t, t.TempDir())
		healed := time.Now().Add(time.Minute)
		pulls := 0
		pull := func(ctx context.Context, have vector) ([]event, error) {
			pulls++
			if pulls > 40_000 {
				t.Error("the node pulls without a pause")
				<-ctx.Done()
			}
			if time.Now().Before(healed) {
				return nil, errors.New("the peer is unreachable")
			}
			return peer.missing(ctx, have, 1), nil
		}
		startFollowing(t, local, pull)
		synctest.Wait()
		if !local.mu.TryLock() {
			t.Fatal("the node is locked while its peer is unreachable")
		}
		local.mu.Unlock()

		stream := openStream(t, local, "minji", "")
		roomID := addRoom(t, peer, "minji")
		synctest.Sleep(2 * time.Minute)
		for i := range 5 { // A heartbeat also wakes the stream, but not for each of these messages.
			publish(t, peer, event{Message: &message{Room: roomID, Text: "hello"}})
			time.Sleep(maxCopyDelay)
			if got := stream.read(); strings.Count(got, "hello") != i+1 {
				t.Fatalf("after %v, the stream has %q, want %d messages", maxCopyDelay, got, i+1)
			}
		}
	})
}

// Raise these limits if you make the pauses in follow much longer.
const (
	maxCopyDelay     = time.Second // for a new event on a healthy peer
	maxRecoveryDelay = time.Minute // for all events after an outage
)

// startFollowing runs follow until the test ends. It then lets follow finish a pause, because
// synctest panics if a goroutine is still asleep.
func startFollowing(t *testing.T, a testAPI, pull pullFunc) {
	go a.follow(t.Context(), &peer{pull: pull}, testLog(t))
	t.Cleanup(func() { time.Sleep(time.Hour) })
}

type transportFunc func(*http.Request) (*http.Response, error)

func (f transportFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// replaceNetwork gives all requests between peers to f until the test ends.
func replaceNetwork(t *testing.T, f transportFunc) {
	original := http.DefaultTransport
	t.Cleanup(func() { http.DefaultTransport = original })
	http.DefaultTransport = f
}

// TestRecoveryAfterOutage covers the HTTP client and route for peers, which the harness replaces.
func TestRecoveryAfterOutage(t *testing.T) {
	respond := func(status int, body string) transportFunc {
		return func(*http.Request) (*http.Response, error) {
			return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(body))}, nil
		}
	}
	for name, outage := range map[string]transportFunc{
		"refused":   func(*http.Request) (*http.Response, error) { return nil, errors.New("refused") },
		"failing":   respond(503, "[]"),
		"truncated": respond(200, `[{"origin":"n3","number":1},`),
		"newer":     respond(200, `[{"origin":"n3","number":1,"unknown":true}]`),
		"silent": func(r *http.Request) (*http.Response, error) {
			<-r.Context().Done()
			return nil, r.Context().Err()
		},
		"silent after the header": func(r *http.Request) (*http.Response, error) {
			body, writer := io.Pipe()
			context.AfterFunc(r.Context(), func() { writer.CloseWithError(r.Context().Err()) })
			return &http.Response{StatusCode: 200, Body: body}, nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { testRecovery(t, outage) })
		})
	}
}

func testRecovery(t *testing.T, outage transportFunc) {
	dir := t.TempDir()
	local, peer := open(t, dir), open(t, t.TempDir())
	local.peerSecret, peer.peerSecret = secret, secret
	healed := time.Now().Add(time.Hour)
	var requests, responses atomic.Int64
	replaceNetwork(t, func(r *http.Request) (*http.Response, error) {
		if requests.Add(1) > 40_000 {
			t.Error("the node sends requests without a pause")
			<-t.Context().Done()
		}
		if time.Now().Before(healed) {
			return outage(r)
		}
		if responses.Add(1) > 500 {
			t.Error("the node keeps pulling instead of waiting for new events")
			<-t.Context().Done()
		}
		response := httptest.NewRecorder()
		peer.handler(t).ServeHTTP(response, r)
		if r.Context().Err() != nil && t.Context().Err() == nil {
			t.Error("the node timed out before a healthy peer responded")
		}
		return response.Result(), nil
	})
	for i := range 20 * maxGossipEvents { // The peer has copied these from a third node.
		peer.apply([]event{{Origin: "n3", Number: i + 1, Message: &message{ID: fmt.Sprint(i)}}})
	}
	startFollowing(t, local, local.pullFrom("http://localhost/gossip"))
	wantCopy := func(when string) {
		synctest.Wait()
		if got := open(t, dir).events; !reflect.DeepEqual(got, peer.events) {
			t.Errorf("%s, the journal has %d events, want the peer's %d", when, len(got), len(peer.events))
		}
	}
	time.Sleep(time.Until(healed) + maxRecoveryDelay)
	wantCopy(fmt.Sprint(maxRecoveryDelay, " after the outage"))
	time.Sleep(time.Minute)
	publish(t, peer, event{Key: "a", Message: &message{Text: "hello"}})
	time.Sleep(maxCopyDelay)
	wantCopy(fmt.Sprint(maxCopyDelay, " after a new message"))
}

func TestHealthAndLogShowAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		local, remote := open(t, t.TempDir()), open(t, t.TempDir())
		local.peerSecret, remote.peerSecret = secret, secret
		var out strings.Builder // of both nodes
		log := slog.New(slog.NewJSONHandler(&out, nil))
		var isDown atomic.Bool
		replaceNetwork(t, func(r *http.Request) (*http.Response, error) {
			if isDown.Load() {
				return nil, fmt.Errorf("dial %s: %w", r.URL.Host, errors.New("refused"))
			}
			response := httptest.NewRecorder()
			handler := serve.Handler(nil, maxBodyBytes, remote.routes())
			serve.Wrap(log, journal.NewDir("", log), handler).ServeHTTP(response, r)
			return response.Result(), nil
		})
		local.peers = []*peer{{Name: "n2", pull: local.pullFrom("http://private/gossip")}, {Name: "n3"}}
		go local.follow(t.Context(), local.peers[0], log)

		want := func(status, cause string, lastContact time.Time, lines int) {
			t.Helper()
			synctest.Sleep(time.Hour)
			got := call[struct {
				Status string
				Peers  []peer
			}](t, local, "GET /health", "")
			p := got.Peers[0]
			isOnTime := p.LastContact.Sub(lastContact).Abs() <= heartbeat
			if got.Status != status || p.Name != "n2" || p.Error != cause || !isOnTime {
				t.Errorf("the health is %+v, want %s, %q and %v", got, status, cause, lastContact)
			}
			if strings.Count(out.String(), "\n") != lines {
				t.Errorf("the log is %.1000s, want %d lines", &out, lines)
			}
		}
		want("ok", "", time.Now().Add(time.Hour), 0)
		isDown.Store(true)
		want("degraded", "refused", time.Now(), 1)
		isDown.Store(false)
		want("ok", "", time.Now().Add(time.Hour), 2)
	})
}

func TestPullNamesAWrongSetting(t *testing.T) {
	local, remote := open(t, t.TempDir()), open(t, t.TempDir())
	local.peerSecret, remote.peerSecret = secret, "another secret"
	addRoom(t, local, "minji")
	for want, target := range map[string]testAPI{"PEER_SECRET": remote, "this node itself": local} {
		replaceNetwork(t, func(r *http.Request) (*http.Response, error) {
			response := httptest.NewRecorder()
			target.handler(t).ServeHTTP(response, r)
			return response.Result(), nil
		})
		_, err := local.pullFrom("http://peer/gossip")(t.Context(), vector{})
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("the pull fails with %v, want %q", err, want)
		}
	}
}

func TestRunFollowsEveryPeer(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	asked := make(chan string, 100)
	replaceNetwork(t, func(r *http.Request) (*http.Response, error) {
		asked <- r.URL.String() + " " + r.Header.Get("X-Peer-Secret")
		if len(asked) == 2 {
			cancel()
		}
		<-ctx.Done()
		return nil, ctx.Err()
	})
	env := map[string]string{"PORT": "0", "DATA_DIR": t.TempDir(), "PEER_SECRET": secret,
		"PEERS": "n2=http://localhost/a, n3=http://localhost/b"}
	must(t, run(ctx, func(name string) string { return env[name] }, testLog(t)))
	var got []string
	for range len(asked) {
		got = append(got, <-asked)
	}
	slices.Sort(got)
	want := []string{"http://localhost/a/gossip " + secret, "http://localhost/b/gossip " + secret}
	if !slices.Equal(got, want) {
		t.Errorf("the node asked %q, want %q", got, want)
	}
}

func TestGossipNeedsTheSecret(t *testing.T) {
	a := open(t, t.TempDir())
	a.peerSecret = secret
	addRoom(t, a, "minji")
	server := httptest.NewServer(a.handler(t))
	defer server.Close()
	for _, wrong := range []string{"", secret[:8], secret + "0", strings.ToUpper(secret)} {
		pull := api{peerSecret: wrong}.pullFrom(server.URL + "/gossip")
		if events, err := pull(t.Context(), vector{}); err == nil {
			t.Errorf("the secret %q got %v, want an error", wrong, events)
		}
	}
}

func TestIdleGossipWritesNothing(t *testing.T) {
	dir := t.TempDir()
	must(t, open(t, dir).store([]event{}))
	data, err := os.ReadFile(filepath.Join(dir, "journal"))
	if err != nil || len(data) > 0 {
		t.Errorf("the journal is %q, %v, want it empty", data, err)
	}
}

func TestFailedWriteIsInvisible(t *testing.T) {
	a, dir := newNode("n1"), openDir(t, t.TempDir())
	must(t, a.open(dir))
	dir.Close()
	for range 2 {
		_, _, err := a.publish(event{Key: "a", Room: &room{}})
		if err == nil || len(a.events)+len(a.have) > 0 {
			t.Errorf("publish() = %v, and the node has %v, want only an error", err, a.have)
		}
	}
}

func TestHeadOfStreamReturns(t *testing.T) {
	a := open(t, t.TempDir())
	got := httptest.NewRecorder()
	a.running = canceled() // A stream would end after its first event.
	send(t, a, got, "HEAD /stream", "minji", "")
	if got.Code != 200 || got.Body.Len() > 0 {
		t.Errorf("HEAD /stream = %d %q, want 200 and no stream", got.Code, got.Body)
	}
}

func TestHeartbeatsAreSpread(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := open(t, t.TempDir())
		firstDelays := map[time.Duration]bool{}
		for range 10 {
			reader, writer := io.Pipe()
			go send(t, a, pipeResponse{httptest.NewRecorder(), writer}, "GET /stream", "minji", "")
			lines := bufio.NewScanner(reader)
			time.AfterFunc(time.Minute, func() { reader.Close() }) // in case there is no heartbeat
			awaitHeartbeat := func() time.Duration {
				start := time.Now()
				for lines.Scan() && lines.Text() != ": heartbeat" {
				}
				return time.Since(start)
			}
			first := awaitHeartbeat()
			second := awaitHeartbeat()
			reader.Close()
			if first > heartbeat || second != heartbeat {
				t.Errorf("the silences are %v and %v, want at most and exactly %v", first, second, heartbeat)
			}
			firstDelays[first] = true
		}
		if len(firstDelays) == 1 {
			t.Errorf("the first delays are %v, want different ones", firstDelays)
		}
	})
}

func TestStreamLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := open(t, t.TempDir())
		wantStatus := func(user string, want int) *streamResponse {
			t.Helper()
			got := openStream(t, a, user, "")
			if got.Code != want {
				t.Fatalf("GET /stream as %s = %d, want %d", user, got.Code, want)
			}
			return got
		}
		first := wantStatus("minji", 200)
		for range maxStreamsPerUser - 1 {
			wantStatus("minji", 200)
		}
		wantStatus("minji", 429)
		wantStatus("junho", 200)

		first.disconnect()
		synctest.Wait()
		wantStatus("minji", 200)
		wantStatus("minji", 429)
	})
}

func TestPullsTheLargestBatch(t *testing.T) {
	a := open(t, t.TempDir())
	a.peerSecret = secret
	longest := &message{Text: strings.Repeat("a", maxTextBytes)}
	for i := range maxGossipEvents + 1 {
		a.apply([]event{{Origin: "n2", Number: i + 1, Message: longest}})
	}
	server := httptest.NewServer(a.handler(t))
	defer server.Close()
	puller := api{node: newNode("n3"), peerSecret: secret}
	got, err := puller.pullFrom(server.URL+"/gossip")(t.Context(), vector{})
	if len(got) != maxGossipEvents {
		t.Errorf("the pull returned %d events and %v, want %d", len(got), err, maxGossipEvents)
	}
}

func TestClockExceedsStoredEvents(t *testing.T) {
	dir := t.TempDir()
	a := open(t, dir)
	future := time.Now().Add(time.Hour).UnixMicro()
	must(t, a.store([]event{
		{Origin: "fast", Number: 1, Clock: future, Message: &message{}},
		{Origin: "slow", Number: 1, Clock: 1, Message: &message{}},
	}))
	must(t, a.dir.Sync())
	for _, a := range []testAPI{a, open(t, dir)} {
		reply := publish(t, a, event{Message: &message{}})
		if reply.Clock <= future {
			t.Errorf("the new event has the clock %d, want more than %d", reply.Clock, future)
		}
	}
}

func TestRestart(t *testing.T) {
	dir := t.TempDir()
	before := open(t, dir)
	must(t, before.store([]event{{Origin: "n2", Number: 1, Room: &room{ID: "remote"}}}))
	for range 2 {
		publish(t, before, event{Message: &message{Room: addRoom(t, before, "minji")}})
		after := open(t, dir)
		if !reflect.DeepEqual(after.events, before.events) || after.origin == before.origin {
			t.Fatalf("%s has %v, want a new origin with %v", after.origin, after.events, before.events)
		}
		before = after
	}
}

func TestRunFails(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.Mkdir("damaged", 0o700))
	must(t, os.WriteFile(filepath.Join("damaged", "journal"), []byte("12345678 []\n"), 0o600))

	for _, test := range []struct{ dir, nodeID, peers, secret, want string }{
		{dir: "damaged", want: "wrong checksum"},
		{nodeID: "a/b", want: "NODE_ID"},
		{secret: secret[:15], want: "PEER_SECRET"},
		{secret: secret + "\n", want: "PEER_SECRET starts or ends with a line break"},
		{peers: "n2=http://localhost", want: "PEER_SECRET"},
		{peers: "n2", secret: secret, want: "PEERS"},
		{peers: "n2=http://", secret: secret, want: "PEERS"},
		{peers: "n2=ftp://localhost", secret: secret, want: "PEERS"},
		{peers: "n2=127.0.0.1:9082", secret: secret, want: "PEERS"},
	} {
		env := map[string]string{"PORT": "0", "DATA_DIR": test.dir, "NODE_ID": test.nodeID,
			"PEERS": test.peers, "PEER_SECRET": test.secret}
		err := run(canceled(), func(name string) string { return env[name] }, testLog(t))
		if err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("run(%v) = %v, want an error with %q", env, err, test.want)
		}
	}
}

// An addrWriter receives the service's log, and passes on the address that it listens on.
type addrWriter chan string

func (w addrWriter) Write(line []byte) (int, error) {
	var record struct{ Addr string }
	err := json.Unmarshal(line, &record)
	if record.Addr != "" {
		w <- record.Addr
	}
	return len(line), err
}

func TestOnlyTheGatewaysMembersMustBeLogins(t *testing.T) {
	a := open(t, t.TempDir())
	for _, test := range []struct {
		user, member       string
		alone, withGateway int
	}{
		{"bo", "anna", 201, 201},
		{"bo", "Xy7Qk2", 201, 400},
		{"anna@corp.example", "auth0|64f1c2", 201, 400},
		{"bo", strings.Repeat("a", 65), 201, 400},
		{"Fees", "anna", 201, 201}, // The shop can act under a name that is no login.
		{"bo", "anna ", 400, 400},
	} {
		for addr, want := range map[net.Addr]int{&net.TCPAddr{}: test.alone, &net.UnixAddr{}: test.withGateway} {
			ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, addr)
			body := fmt.Sprintf(`{"kind":"group","members":[%q]}`, test.member)
			r := httptest.NewRequestWithContext(ctx, "POST", "/rooms", strings.NewReader(body))
			r.Header = http.Header{"X-User": {test.user}, "Content-Type": {"application/json"}}
			w := httptest.NewRecorder()
			a.handler(t).ServeHTTP(w, r)
			if w.Code != want {
				t.Errorf("at a %T, %s invites %q and gets %d, want %d", addr, test.user, test.member, w.Code, want)
			}
		}
	}
}

func TestRunBehindProxy(t *testing.T) {
	env := map[string]string{"PORT": "0", "DATA_DIR": t.TempDir(), "USER_HEADER": "X-Login"}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	listening := make(addrWriter, 1)
	log := slog.New(slog.NewJSONHandler(io.MultiWriter(t.Output(), listening), nil))
	done := make(chan error, 1)
	go func() { done <- run(ctx, func(name string) string { return env[name] }, log) }()
	var addr string
	select {
	case err := <-done:
		t.Fatal(err)
	case addr = <-listening:
	}
	for header, want := range map[string]int{"X-Login": 200, "X-User": 401} {
		r, err := http.NewRequest("GET", "http://"+addr+"/rooms", nil)
		must(t, err)
		r.Close = true
		r.Header.Set(header, "minji")
		got, err := http.DefaultClient.Do(r)
		must(t, err)
		got.Body.Close()
		if got.StatusCode != want {
			t.Errorf("GET /rooms with %s = %d, want %d", header, got.StatusCode, want)
		}
	}
	cancel()
	must(t, <-done)
}

// A testAPI has the directory whose gate its responses pass.
type testAPI struct {
	api
	dir *journal.Dir
}

func open(t *testing.T, path string) testAPI {
	n, dir := newNode("n1"), openDir(t, path)
	must(t, n.open(dir))
	access := serve.Access{UserHeader: "X-User"}
	return testAPI{api{node: n, Access: access, running: t.Context()}, dir}
}

func (a testAPI) handler(t *testing.T) http.Handler {
	return serve.Wrap(testLog(t), a.dir, serve.Handler(openapi, maxBodyBytes, a.routes()))
}

func publish(t *testing.T, a testAPI, e event) event {
	t.Helper()
	stored, _, err := a.publish(e)
	must(t, err)
	must(t, a.dir.Sync())
	return stored
}

func addRoom(t *testing.T, a testAPI, members ...string) (id string) {
	return publish(t, a, event{Room: &room{Kind: "group", Members: members}}).Room.ID
}

func send(t *testing.T, a testAPI, w http.ResponseWriter, route, user, body string, keys ...string) {
	method, path, _ := strings.Cut(route, " ")
	r := httptest.NewRequest(method, "http://localhost"+path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("X-User", user)
	r.Header["Idempotency-Key"] = keys
	a.handler(t).ServeHTTP(w, r)
}

// call sends a request as minji, and returns the decoded response, which must be a success.
func call[T any](t *testing.T, a testAPI, route, body string, keys ...string) (result T) {
	t.Helper()
	got := httptest.NewRecorder()
	send(t, a, got, route, "minji", body, keys...)
	if got.Code >= 300 {
		t.Fatalf("%s %s = %d %s, want a success", route, body, got.Code, got.Body)
	}
	must(t, json.Unmarshal(got.Body.Bytes(), &result))
	return result
}

// readPages returns all pages of a list. The first has the default size, and the rest the largest.
func readPages[T any](t *testing.T, a testAPI, path, cursorName string) (pages [][]T) {
	t.Helper()
	route := "GET " + path
	for range 1000 {
		got := call[page[T]](t, a, route, "")
		if len(got.Items) == 0 {
			t.Fatalf("%s returned an empty page", route)
		}
		pages = append(pages, got.Items)
		if got.Next == "" {
			return pages
		}
		route = fmt.Sprintf("GET %s?limit=%d&%s=%s", path, maxPageSize, cursorName, got.Next)
	}
	t.Fatalf("GET %s has no last page", path)
	return nil
}

type page[T any] struct {
	Items []T    `json:"items"`
	Next  string `json:"next"`
}

// textOfSize returns a string with the given number of bytes, but fewer characters.
func textOfSize(size int) string { return "책" + strings.Repeat("a", size-len("책")) }

// canceled returns a context with which missing and run do not wait.
func canceled() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

func testLog(t *testing.T) *slog.Logger { return slog.New(slog.NewJSONHandler(t.Output(), nil)) }

// openDir takes no lock, so a test can open the directory again, as after a crash.
func openDir(t *testing.T, path string) *journal.Dir {
	dir := journal.NewDir(path, testLog(t))
	t.Cleanup(dir.Close)
	return dir
}

func must(t rapid.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
