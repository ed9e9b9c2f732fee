package service

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"dongne/full/chat/node"
	"dongne/full/chat/room"
	"dongne/full/internal/serve/servetest"

	"github.com/google/go-cmp/cmp"
)

func TestRooms(t *testing.T) { onEachLog(t, testRooms) }

func testRooms(t *testing.T, c *cluster) {
	c.start("n1")
	ana, bo, chae := c.as("ana", "n1"), c.as("bo", "n1"), c.as("chae", "n1")

	direct := ana.createRoom("direct", "bo")
	reply := bo.Post("/rooms", map[string]any{"kind": "direct", "members": []string{"ana"}}).Want(200)
	again := servetest.Decode[roomJSON](reply)
	if again.ID != direct {
		t.Errorf("the direct room from the other side is %v, want %v", again.ID, direct)
	}
	group := ana.createRoom("group", "bo")
	channel := ana.createRoom("channel")
	ana.Patch("/rooms/"+group, `{"name":"동네 장터"}`).Want(200)
	// Adding a member twice succeeds.
	bo.Post("/rooms/"+group+"/members", `{"user":"chae"}`).Want(204)
	bo.Post("/rooms/"+group+"/members", `{"user":"chae"}`).Want(204)
	chae.Post("/rooms/"+channel+"/members", `{"user":"chae"}`).Want(204)
	bo.Post("/rooms/"+channel+"/members", `{"user":"chae"}`).WantProblem(403, "not-a-member")

	got := chae.room(group)
	want := roomJSON{ID: group, Kind: "group", Name: "동네 장터", Members: []string{"ana", "bo", "chae"},
		Request: true} // chae has not accepted the invitation yet
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("room mismatch (-want +got):\n%s", diff)
	}

	ana.post(direct, "hi")
	ana.post(group, "hello")
	first := list[roomJSON](bo, "/rooms?limit=1")
	if len(first.Items) != 1 || first.Items[0].ID != group || first.Items[0].Unread != 1 ||
		first.Items[0].Last.Text != "hello" || first.Next == "" {
		t.Fatalf("newest room = %+v, want the group with one unread message", first)
	}
	rest := list[roomJSON](bo, "/rooms?cursor="+first.Next)
	if len(rest.Items) != 1 || rest.Items[0].ID != direct || rest.Next != "" {
		t.Errorf("other rooms = %+v, want the direct one", rest)
	}

	ana.removeMember(group, "bo")
	bo.Get("/rooms/"+group).WantProblem(403, "not-a-member")
	bo.Get("/rooms/"+group+"/messages").WantProblem(403, "not-a-member")
	bo.removeMember(group, "bo") // leaving succeeds although bo is no longer a member
	ana.Delete("/rooms/"+direct+"/members/bo").WantProblem(403, "not-allowed")
	for _, path := range []string{"/", "/client.js", "/worker.js"} {
		ana.Get(path).Want(200)
	}
}

func TestMessages(t *testing.T) { onEachLog(t, testMessages) }

func testMessages(t *testing.T, c *cluster) {
	c.start("n1")
	ana, bo := c.as("ana", "n1"), c.as("bo", "n1")
	id := ana.createRoom("group", "bo")
	path := "/rooms/" + id + "/messages"

	// A message's text cannot inject a field into the stream, and every text is returned unchanged.
	// The last text has 8,190 bytes, which is just below the limit.
	texts := []string{
		"a\nb", "a\rb", "a\u2028b", "a\x00b", "x\ndata: {\"evil\":1}\n\nevent: bye\n\n", "동네 🏘",
		"<script>alert(1)</script>", strings.Repeat("가", 2730),
	}
	stream := bo.stream(fromNow)
	for _, text := range texts {
		m := ana.post(id, text)
		if got := stream.awaitMessage(text); got != m {
			t.Errorf("streamed %+v, want %+v", got, m)
		}
	}
	for i, m := range bo.history(id) {
		if m.Text != texts[i] {
			t.Errorf("history[%d] = %q, want %q", i, m.Text, texts[i])
		}
	}

	m := ana.post(id, "first", "Idempotency-Key", "k1")
	again := ana.Post(path, `{ "text" : "first" }`, "Idempotency-Key", "k1").Want(201)
	if servetest.Decode[messageJSON](again) != m || again.Header.Get("Idempotency-Replayed") != "true" {
		t.Errorf("the retry returned %s with the headers %v, "+
			"want the original message and Idempotency-Replayed", again.Body, again.Header)
	}
	ana.send(id, "second", "Idempotency-Key", "k1").WantProblem(422, "idempotency-key-reused")
	attachment := `{"url":"https://img.example/1.jpg","type":"image/jpeg","size":1024}`
	ana.Post(path, `{"text":"x","attachments":[`+attachment+`],"reply_to":"`+m.ID+`"}`).Want(201)

	edited := ana.edit(m, "1st")
	if edited.Text != "1st" || edited.ID != m.ID || edited.EditedAt == "" {
		t.Errorf("the edit returned %+v, want the same ID, the text 1st and an edit time", edited)
	}
	if e := stream.next("edited"); !strings.Contains(e.Data, `"1st"`) {
		t.Errorf("the edited event is %+v, want the text 1st", e)
	}
	ana.deleteMessage(m)
	ana.deleteMessage(m) // deleting twice succeeds
	stream.next("deleted")
	ana.Patch(m.path(), `{"text":"2nd"}`).WantProblem(404, "message-unknown")
	if strings.Contains(fmt.Sprint(bo.history(id)), "1st") {
		t.Error("the history still has the text of a deleted message")
	}

	history := bo.history(id)
	bo.markRead(history[len(history)-1])
	stream.next("read")
	if r := bo.room(id); r.Unread != 0 {
		t.Errorf("%d messages are unread after reading all, want 0", r.Unread)
	}

	older := list[messageJSON](bo, path+"?limit=3")
	all := older.Items
	for older.Next != "" {
		older = list[messageJSON](bo, path+"?limit=3&before="+older.Next)
		all = append(older.Items, all...)
	}
	if diff := cmp.Diff(history, all); diff != "" {
		t.Errorf("pages backwards mismatch (-history +pages):\n%s", diff)
	}
	newer := list[messageJSON](bo, path+"?limit=3&after="+history[0].ID)
	if diff := cmp.Diff(history[1:4], newer.Items); diff != "" || newer.Next != history[3].ID {
		t.Errorf("page forwards mismatch (-want +got):\n%s next %s", diff, newer.Next)
	}
}

func TestBadInput(t *testing.T) { onEachLog(t, testBadInput) }

func testBadInput(t *testing.T, c *cluster) {
	c.start("n1")
	ana, bo := c.as("ana", "n1"), c.as("bo", "n1")
	id := ana.createRoom("direct", "bo")
	path := "/rooms/" + id
	bo.Put("/blocks/ana", nil).Want(204)
	for _, test := range []struct {
		client       userClient
		method, path string
		body         any
		status       int
		code         string
	}{
		{c.as("", "n1"), "GET", "/rooms", nil, 401, "unauthenticated"},
		// The ID 0000000000001 is well formed, but no room or message has it.
		{c.as("a b", "n1"), "GET", "/rooms", nil, 400, "user-invalid"},
		{ana, "POST", "/rooms", `{"kind":"party"}`, 400, "request-invalid"},
		{ana, "POST", "/rooms", `{"kind":"group","members":["x y"]}`, 400, "request-invalid"},
		{ana, "POST", "/rooms", `{"kind":"direct","members":["bo","chae"]}`, 400, "request-invalid"},
		{ana, "GET", "/rooms/nonsense", nil, 404, "room-unknown"},
		{ana, "GET", "/rooms/0000000000001", nil, 404, "room-unknown"},
		{c.as("chae", "n1"), "GET", path, nil, 403, "not-a-member"},
		{c.as("chae", "n1"), "POST", path + "/messages", `{"text":"x"}`, 403, "not-a-member"},
		{c.as("chae", "n1"), "POST", path + "/typing", nil, 403, "not-a-member"},
		{c.as("chae", "n1"), "PUT", path + "/read", `{"message":"0000000000001"}`, 403, "not-a-member"},
		{ana, "POST", path + "/messages", `{"text":"x"}`, 403, "blocked"},
		{bo, "POST", path + "/messages", `{"text":""}`, 400, "request-invalid"},
		{bo, "POST", path + "/messages",
			`{"text":"` + strings.Repeat("x", room.MaxTextBytes+1) + `"}`, 400, "request-invalid"},
		{bo, "POST", path + "/messages", "{\"text\":\"\xff\"}", 400, "json-encoding"},
		{bo, "POST", path + "/messages", `{"text":"x","txet":"y"}`, 400, "json-unknown-field"},
		{bo, "POST", path + "/messages", `{"text":"x","text":"y"}`, 400, "json-duplicate"},
		{bo, "POST", path + "/messages", `{"text":"x","reply_to":"0000000000001"}`, 404, "message-unknown"},
		{bo, "POST", path + "/messages", `{"attachments":[{"url":"file:///x","type":"a/b","size":1}]}`,
			400, "request-invalid"},
		{bo, "PUT", path + "/read", `{"message":"0000000000001"}`, 404, "message-unknown"},
		{bo, "PATCH", path + "/messages/0000000000001", `{"text":"x"}`, 404, "message-unknown"},
		{bo, "PATCH", path, `{"name":"x"}`, 403, "not-allowed"},
		{bo, "PATCH", path, `{}`, 400, "request-invalid"},
		{bo, "PATCH", path + "/messages/0000000000001", `{"text":null}`, 400, "request-invalid"},
		{bo, "PUT", path + "/read", `{}`, 400, "request-invalid"},
		{bo, "GET", path + "/messages?befor=" + id, nil, 400, "query-invalid"},
		{bo, "GET", "/rooms?limit=1&limit=2", nil, 400, "query-invalid"},
		{bo, "GET", path + "/messages?before=x", nil, 400, "query-invalid"},
		{bo, "GET", "/rooms?cursor=x", nil, 400, "query-invalid"},
		{bo, "GET", "/rooms?limit=201", nil, 400, "query-invalid"},
		{bo, "GET", "/stream?last_event_id=nonsense", nil, 400, "position-invalid"},
		{bo, "GET", "/stream?last_event_id=" + strings.Repeat("x", 1<<20), nil, 414, "uri-too-long"},
		{bo, "GET", "/nowhere", nil, 404, "not-found"},
		{bo, "PUT", "/rooms", `{}`, 405, "method-not-allowed"},
		{c.as("", "n1"), "POST", "/gossip", nil, 401, "signature-invalid"},
	} {
		test.client.Do(test.method, test.path, test.body).WantProblem(test.status, test.code)
	}
	bo.Get("/stream", "Last-Event-ID", strings.Repeat("x", 1<<20)).Want(431)
	bo.Delete("/blocks/ana").Want(204)
	ana.post(id, "friends again")
}

func TestStreamResumes(t *testing.T) { onEachLog(t, testStreamResumes) }

func testStreamResumes(t *testing.T, c *cluster) {
	c.start("n1")
	ana, bo := c.as("ana", "n1"), c.as("bo", "n1")
	id := ana.createRoom("group", "bo", "chae")
	other := ana.createRoom("group", "chae")
	stream := bo.stream(fromNow)
	ana.post(id, "one")
	stream.awaitMessage("one")
	position := stream.lastID
	stream.Close()

	ana.post(other, "not for bo")
	deleted := ana.post(id, "regretted")
	edited := ana.post(id, "typo")
	ana.deleteMessage(deleted)
	ana.edit(edited, "two")
	resumed := bo.stream(position)
	ana.post(id, "three")
	all := resumed.readUntil(`"three"`)
	if strings.Contains(all, "regretted") || strings.Contains(all, "typo") ||
		strings.Contains(all, "not for bo") || strings.Count(all, `"one"`) != 0 {
		t.Errorf("the resumed stream has a deleted, outdated, private or already delivered text:\n%s", all)
	}
	if got := bo.stream(position).nextMessage().Text; got != "two" {
		t.Errorf("the resumed stream starts with %q, want the edited text two", got)
	}

	// A position only marks a point in time. Resuming from another user's position reveals none of
	// that user's events.
	chae := c.as("chae", "n1").stream(fromNow)
	ana.post(other, "for chae alone")
	chae.awaitMessage("for chae alone")
	ana.post(id, "for both")
	boStream := bo.stream(chae.lastID)
	if m := boStream.awaitMessage("for both"); m.Room != id {
		t.Errorf("resuming at chae's position returned %+v, want a message in bo's room", m)
	}

	// A position from a history that this node never had causes a reset. This position refers to a
	// node n7, which does not exist.
	reset := bo.stream("n7.1:1")
	reset.wantReset("history-unknown")
	ana.post(id, "after the reset")
	reset.awaitMessage("after the reset")
}

func TestRemovedInMidStream(t *testing.T) { onEachLog(t, testRemovedInMidStream) }

func testRemovedInMidStream(t *testing.T, c *cluster) {
	c.start("n1")
	ana, bo := c.as("ana", "n1"), c.as("bo", "n1")
	id, other := ana.createRoom("group", "bo"), ana.createRoom("group", "bo")
	stream := bo.stream(fromNow)
	ana.post(id, "before")
	stream.awaitMessage("before")
	position := stream.lastID
	ana.removeMember(id, "bo")
	ana.post(id, "secret")
	ana.sendTyping(id)
	ana.post(other, "after")
	for _, s := range []*eventStream{stream, bo.stream(position)} {
		all := s.readUntil(`"after"`)
		leaked := strings.Contains(all, "secret") || strings.Contains(all, "typing")
		if leaked || !strings.Contains(all, `"joined":false`) {
			t.Errorf("a removed member got these events, want the removal but no later message or typing:\n%s", all)
		}
	}
	ana.Post("/rooms/"+id+"/members", `{"user":"bo"}`).Want(204)
	stream.next("member")
	ana.post(id, "welcome back")
	stream.awaitMessage("welcome back")
}

func TestRestart(t *testing.T) { onEachLog(t, testRestart) }

func testRestart(t *testing.T, c *cluster) {
	c.start("n1")
	ana := c.as("ana", "n1")
	id := ana.createRoom("group", "bo")
	m := ana.post(id, "kept", "Idempotency-Key", "k")
	c.restart("n1", nil)
	if again := ana.post(id, "kept", "Idempotency-Key", "k"); again != m {
		t.Errorf("a retry after a restart returned %+v, want %+v", again, m)
	}
	ana.post(id, "more")
	ana.wantTexts(id, "kept more")
}

func TestMessageAndStreamLimits(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.env["SENDS_PER_SECOND"] = "10"
		ana := c.start("n1").as("ana", "n1")
		id := ana.createRoom("group", "bo")
		// The burst limit is twice SENDS_PER_SECOND.
		for range 20 {
			ana.post(id, "burst")
		}
		ana.send(id, "one too many").WantProblem(429, "too-many-messages").WantHeader("Retry-After", "1")
		time.Sleep(time.Second / 10)
		ana.post(id, "later")
		for range node.MaxStreamsPerUser {
			ana.stream(fromNow)
		}
		ana.Get("/stream").WantProblem(429, "too-many-streams")
	})
}

func TestTypingAndPresence(t *testing.T) { onEachLog(t, testTypingAndPresence) }

func testTypingAndPresence(t *testing.T, c *cluster) {
	c.start("n1", "n2")
	ana, bo := c.as("ana", "n1"), c.as("bo", "n2")
	id := ana.createRoom("direct", "bo")
	stream := ana.stream(fromNow)
	boStream := bo.stream(fromNow)
	e := stream.next("presence")
	if !strings.Contains(e.Data, `"bo"`) || !strings.Contains(e.Data, "true") || e.ID != "" {
		t.Errorf("presence = %+v, want bo online, without an id", e)
	}
	ana.post(id, "hello")
	boStream.awaitMessage("hello")
	bo.sendTyping(id)
	if e := stream.next("typing"); !strings.Contains(e.Data, `"bo"`) || e.ID != "" {
		t.Errorf("typing = %+v, want bo typing, without an id", e)
	}
}

func TestSecondProcessCannotUseDirectory(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1")
		err := tryOpen(t, c.getenv("n1"))
		if err == nil || !strings.Contains(err.Error(), "another process") {
			t.Errorf("Open on a directory that is in use = %v, want an error about another process", err)
		}
	})
}

// In a large room, a member's read position is sent only to their own streams, and other members do
// not see them typing.
func TestLargeRoomDoesNotShareReadsOrTyping(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1")
		ana, bo := c.as("ana", "n1"), c.as("bo", "n1")
		members := []string{"bo"}
		for i := range room.MaxSmallRoomMembers {
			members = append(members, fmt.Sprint("u", i))
		}
		id := ana.createRoom("group", members...)
		anaStream, boStream := ana.stream(fromNow), bo.stream(fromNow)
		m := ana.post(id, "hello")
		bo.sendTyping(id)
		bo.markRead(m)
		boStream.next("read")
		ana.post(id, "end")
		all := anaStream.readUntil(`"end"`)
		if strings.Contains(all, "read {") || strings.Contains(all, "typing") {
			t.Errorf("another member got a read or typing event:\n%s", all)
		}
		resumed := bo.stream(boStream.lastID)
		if e := resumed.next("message", "read"); !strings.Contains(e.Data, `"end"`) {
			t.Errorf("the stream resumed after the read event starts with %+v, want the message \"end\"", e)
		}
	})
}

// A retry returns the original message, even if its author has since been removed from the room.
func TestRetryAfterRemoval(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1")
		ana, bo := c.as("ana", "n1"), c.as("bo", "n1")
		id := ana.createRoom("group", "bo")
		m := bo.post(id, "hello", "Idempotency-Key", "k")
		ana.removeMember(id, "bo")
		if again := bo.post(id, "hello", "Idempotency-Key", "k"); again != m {
			t.Errorf("retry = %+v, want %+v", again, m)
		}
	})
}

// A client that never reads is disconnected, and does not delay other clients.
func TestStalledReaderIsDisconnected(t *testing.T) { simulate(t, testStalledReader) }

func testStalledReader(t *testing.T, c *cluster) {
	c.start("n1")
	ana := c.as("ana", "n1")
	id := ana.createRoom("group", "bo", "chae")
	// chae opens a stream and never reads from it.
	c.as("chae", "n1").Open("GET", "/stream", nil, "Accept", "text/event-stream")
	reader := c.as("bo", "n1").stream(fromNow)
	for range 200 { // 1.6 MB, more than the network and the stream's queue can hold
		ana.post(id, strings.Repeat("x", room.MaxTextBytes))
		reader.next("message")
	}
	if got := ana.metric("history_checkpoint_failing"); got != "0" {
		t.Errorf("history_checkpoint_failing is %q, want 0", got)
	}
	if got := ana.metric("chat_streams_cut_total"); got != "1" {
		t.Errorf("streams cut = %s, want 1", got)
	}
}

// At shutdown, streams end with a bye event. They can resume after the restart.
func TestShutdown(t *testing.T) { onEachLog(t, testShutdown) }

func testShutdown(t *testing.T, c *cluster) {
	c.start("n1")
	ana, bo := c.as("ana", "n1"), c.as("bo", "n1")
	id := ana.createRoom("group", "bo")
	stream := bo.stream(fromNow)
	ana.post(id, "before")
	stream.awaitMessage("before")
	c.restart("n1", nil)
	stream.next("bye")
	stream.wantEnd()
	c.as("ana", "n1").post(id, "after")
	resumed := c.as("bo", "n1").stream(stream.lastID)
	if e := resumed.next("message"); !strings.Contains(e.Data, `"after"`) {
		t.Errorf("the resumed stream starts with %+v, want the message \"after\"", e)
	}
}

// When messages race with their author's removal from the room, the history contains exactly the
// messages that got status 201.
func TestRemovedWhileSending(t *testing.T) { onEachLog(t, testRemovedWhileSending) }

func testRemovedWhileSending(t *testing.T, c *cluster) {
	c.start("n1")
	ana, bo := c.as("ana", "n1"), c.as("bo", "n1")
	for range 10 {
		id := ana.createRoom("group", "bo")
		var mu sync.Mutex
		accepted := map[string]bool{}
		var posts sync.WaitGroup
		for i := range 30 {
			posts.Go(func() {
				text := fmt.Sprint("m", i)
				if bo.send(id, text).Status == 201 {
					mu.Lock()
					defer mu.Unlock()
					accepted[text] = true
				}
			})
		}
		ana.removeMember(id, "bo")
		posts.Wait()
		stored := map[string]bool{}
		for _, m := range ana.history(id) {
			stored[m.Text] = true
		}
		if diff := cmp.Diff(accepted, stored); diff != "" {
			t.Fatalf("history mismatch (-accepted +stored):\n%s", diff)
		}
	}
}

// If a stream's position names origins (logs) that no node has, the stream is reset. It must not
// wait forever for their entries.
func TestForgedPositionIsReset(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1", "n2")
		var origins []string
		for i := range 100 {
			// The form is node.incarnation:sequence, here with the incarnations aa, ab and so on.
			origins = append(origins, fmt.Sprintf("n2.%c%c:1", 'a'+i/26, 'a'+i%26))
		}
		c.as("ana", "n1").stream(strings.Join(origins, ",")).next("reset")
		if got := c.as("ana", "n1").metric("chat_streams_ahead"); got != "0" {
			t.Errorf("chat_streams_ahead = %s, want 0", got)
		}
	})
}
