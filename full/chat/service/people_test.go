package service

import (
	"fmt"
	"slices"
	"testing"

	"dongne/full/internal/serve/servetest"

	"github.com/google/go-cmp/cmp"
)

func (a userClient) roomIDs(query string) (ids []string) {
	a.T.Helper()
	for _, r := range list[roomJSON](a, "/rooms?"+query).Items {
		ids = append(ids, r.ID)
	}
	return ids
}

// A room that a stranger creates is a chat request. It can be listed separately, and has an unread
// count like any room. The user's streams on every node are notified of the request, its
// acceptance, and changes to the settings.
func TestChatRequest(t *testing.T) { onEachLog(t, testChatRequest) }

func testChatRequest(t *testing.T, c *cluster) {
	c.start("n1", "n2")
	minji1, junho1, junho2 := c.as("minji", "n1"), c.as("junho", "n1"), c.as("junho", "n2")
	stream2 := junho2.stream(fromNow)
	id := minji1.createRoom("direct", "junho")
	// wantSettings checks the next settings event. Its argument is the JSON fields that follow the
	// room's ID, each preceded by a comma.
	wantSettings := func(settings string) {
		t.Helper()
		if got, want := stream2.next("settings").Data, `{"room":"`+id+`"`+settings+`}`; got != want {
			t.Errorf("junho's settings event is %s, want %s", got, want)
		}
	}
	wantSettings(`,"request":true`)
	hello := minji1.post(id, "is the bike still there?")
	stream2.awaitMessage("is the bike still there?")
	path := "/rooms/" + id
	if r := junho2.room(id); !r.Request || r.Unread != 1 {
		t.Errorf("junho's room is %+v, want a request with 1 unread message", r)
	}
	got := junho2.roomIDs("request=true")
	if !slices.Equal(got, []string{id}) || len(junho2.roomIDs("request=false")) != 0 ||
		len(junho2.roomIDs("")) != 1 {
		t.Errorf("request=true lists %v, want only this room, which request=false must not list", got)
	}
	junho1.Post(path+"/accept", nil).Want(204)
	wantSettings("")
	if r := junho1.room(id); r.Request || r.Unread != 1 {
		t.Errorf("after accepting, junho's room is %+v, want no request and 1 unread message", r)
	}

	junho1.Put(path+"/settings", `{"muted":true,"hidden":true}`).Want(204)
	wantSettings(`,"muted":true,"hidden":true`)
	if len(junho1.roomIDs("")) != 0 || len(junho1.roomIDs("hidden=true")) != 1 || len(minji1.roomIDs("")) != 1 {
		t.Error("the room must be hidden from junho's list, and only from that list")
	}
	junho1.markRead(hello)
	stream2.next("read")
	if r := minji1.room(id); !cmp.Equal(r.Reads, map[string]string{"junho": hello.ID}) {
		t.Errorf("minji sees the read positions %v, want junho's at the first message", r.Reads)
	}
	junho1.Get("/rooms?request=yes").WantProblem(400, "query-invalid")
}

// When a user leaves a direct room, the room disappears on all of their devices. They rejoin it
// when the other user sends the next message.
func TestLeaveAndRejoinDirectRoom(t *testing.T) { onEachLog(t, testLeaveAndRejoinDirectRoom) }

func testLeaveAndRejoinDirectRoom(t *testing.T, c *cluster) {
	c.start("n1", "n2")
	minji1, junho1 := c.as("minji", "n1"), c.as("junho", "n1")
	stream2 := c.as("junho", "n2").stream(fromNow)
	id := minji1.createRoom("direct", "junho")
	path := "/rooms/" + id
	minji1.post(id, "hello")
	stream2.awaitMessage("hello")
	position := stream2.lastID
	minjiStream := minji1.stream(fromNow)
	wantJunhoOnline := func(online bool) {
		t.Helper()
		e := minjiStream.next("presence")
		if e.Data != fmt.Sprintf(`{"user":"junho","online":%v}`, online) {
			t.Errorf("minji's presence event is %s, want junho with online = %v", e.Data, online)
		}
	}
	wantJunhoOnline(true)
	junho1.Delete(path + "/members/junho").Want(204)
	e := stream2.next("member")
	if e.Data != fmt.Sprintf(`{"room":%q,"user":"junho","joined":false}`, id) {
		t.Errorf("junho's other device got %s, want that junho left", e.Data)
	}
	wantJunhoOnline(false)
	junho1.Get(path).WantProblem(403, "not-a-member")
	minji1.post(id, "are you there?")
	e = stream2.next("member", "message")
	if e.Data != fmt.Sprintf(`{"room":%q,"user":"junho","joined":true}`, id) {
		t.Errorf("the event before the next message is %s, want that junho joined", e.Data)
	}
	stream2.awaitMessage("are you there?")
	all := minjiStream.readUntil("are you there?")
	if len(minji1.room(id).Members) != 2 {
		t.Errorf("minji's room does not have 2 members after these events:\n%s", all)
	}
	c.as("junho", "n2").wantTexts(id, "hello are you there?")
	c.as("junho", "n2").stream(position).awaitMessage("are you there?")
	minji1.post(id, "then live")
	stream2.awaitMessage("then live")
}

func TestBlocksAreListed(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		junho := c.start("n1").as("junho", "n1")
		for _, name := range []string{"spam", "eve", "bad"} {
			junho.Put("/blocks/"+name, nil).Want(204)
		}
		junho.Delete("/blocks/eve").Want(204)
		first := list[string](junho, "/blocks?limit=1")
		rest := list[string](junho, "/blocks?cursor="+first.Next)
		got := append(first.Items, rest.Items...)
		if !slices.Equal(got, []string{"bad", "spam"}) || rest.Next != "" {
			t.Errorf("the pages of junho's blocks are %v, want bad and spam", got)
		}
	})
}

// Exceeding STRANGERS_PER_DAY returns 429 with Retry-After. Contacts do not count toward the limit.
func TestTooManyStrangers(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.env["STRANGERS_PER_DAY"] = "2"
		c.start("n1")
		minji := c.as("minji", "n1")
		id := minji.createRoom("group", "junho", "sora")
		minji.Post("/rooms", `{"kind":"direct","members":["eve"]}`).
			WantProblem(429, "too-many-strangers").WantHeader("Retry-After", "3600")
		c.as("junho", "n1").post(id, "hi")
		minji.createRoom("direct", "junho")
	})
}

// A message can be fetched by ID only by users who can see it in the history.
func TestGetMessage(t *testing.T) {
	simulate(t, func(t *testing.T, c *cluster) {
		c.start("n1")
		minji, junho := c.as("minji", "n1"), c.as("junho", "n1")
		id := minji.createRoom("group", "junho")
		before := minji.post(id, "hello")
		junho.Put("/blocks/minji", nil).Want(204)
		after := minji.post(id, "hello?")
		got := servetest.Decode[messageJSON](junho.Get(before.path()).Want(200))
		if diff := cmp.Diff(before, got); diff != "" {
			t.Errorf("GET %s mismatch (-want +got):\n%s", before.path(), diff)
		}
		junho.Get(after.path()).WantProblem(404, "message-unknown")
		c.as("sora", "n1").Get(before.path()).WantProblem(403, "not-a-member")
		minji.deleteMessage(before)
		got = servetest.Decode[messageJSON](junho.Get(before.path()).Want(200))
		if !got.Deleted || got.Text != "" {
			t.Errorf("GET of a deleted message returned %+v, want Deleted and no text", got)
		}
	})
}
