package room

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// A room that a non-contact creates is a chat request until the recipient replies or accepts it.
// The two users are then contacts, and their later rooms are not requests.
func TestChatRequestUntilAccepted(t *testing.T) {
	fx := newFixture(t)
	first := fx.mustWrite(create(Direct, "ana", "bo")).ID
	fx.mustWrite(post("ana", first, "hello"))
	ana, bo := fx.roomFor("ana", first), fx.roomFor("bo", first)
	if ana.Request || !bo.Request || bo.Unread != 1 {
		t.Errorf("ana has %+v and bo %+v; want a request to bo", ana, bo)
	}
	second := fx.mustWrite(create(Group, "ana", "bo")).ID
	if !fx.roomFor("bo", second).Request {
		t.Error("a group with the same users is not a request, although bo has not accepted the first room")
	}
	_, updates := fx.write(post("bo", first, "hi"))
	accepted := SettingsUpdate{Room: first} // Request is no longer set
	if len(updates) != 2 || updates[0].OnlyUser != "bo" || updates[0].Data != accepted {
		t.Errorf("the updates for bo's reply are %+v, want bo's settings and then the message", updates)
	}
	missed := fx.state.Replay("bo", &fx.events[len(fx.events)-1])
	if len(missed) != 2 || missed[0].Data != updates[0].Data {
		t.Errorf("Replay of bo's reply = %+v, want bo's settings and then the message", missed)
	}
	fx.mustWrite(post("ana", first, "well?"))
	if r := fx.roomFor("bo", first); r.Request || r.Unread != 2 {
		t.Errorf("after replying, bo's room is %+v, want no request and 2 unread messages", r)
	}
	third := fx.mustWrite(create(Group, "ana", "bo", "chae")).ID
	if fx.roomFor("bo", third).Request || !fx.roomFor("chae", third).Request {
		t.Fatal("the new group must be a request for the non-contact chae, but not for the contact bo")
	}
	if !fx.mustWrite(Event{Kind: Accepted, By: "bo", Room: third}).NoChange {
		t.Error("accepting a room that is not a request wrote an event, want NoChange")
	}
	if fx.mustWrite(Event{Kind: Accepted, By: "chae", Room: third}).NoChange {
		t.Error("accepting a request returned NoChange, want an event")
	}
	if fx.roomFor("chae", third).Request {
		t.Error("the group is still a request after chae accepted it")
	}
	fourth := fx.mustWrite(create(Direct, "chae", "bo")).ID
	if fx.roomFor("bo", fourth).Request {
		t.Error("a direct room is a request, although both users have accepted a shared group")
	}
}

// Marking a message as read accepts the chat request, because some clients have no other way to
// accept one.
func TestReadingAcceptsChatRequest(t *testing.T) {
	fx := newFixture(t)
	id := fx.mustWrite(create(Group, "ana", "bo")).ID
	hello := fx.mustWrite(post("ana", id, "hello")).ID
	fx.mustWrite(Event{Kind: Read, Reads: []ReadPosition{{User: "bo", Room: id, Message: hello}}})
	fx.mustWrite(post("ana", id, "still there?"))
	if r := fx.roomFor("bo", id); r.Request || r.Unread != 1 {
		t.Errorf("bo's room is %+v, want no request and 1 unread message", r)
	}
}

// Users are contacts only while they share a room that both have accepted. Channels do not count,
// because any user can join them.
func TestContactsShareAnAcceptedRoom(t *testing.T) {
	fx := newFixture(t)
	channel := fx.mustWrite(create(Channel, "ana")).ID
	fx.mustWrite(Event{Kind: Joined, By: "bo", Target: "bo", Room: channel})
	if fx.roomFor("bo", channel).Request {
		t.Error("a channel that bo joined is a request")
	}
	if got := fx.state.nonContacts("ana", []string{"ana", "bo"}); !slices.Equal(got, []string{"bo"}) {
		t.Errorf("nonContacts of ana = %v, want bo", got)
	}
	group := fx.mustWrite(create(Group, "ana", "bo")).ID
	fx.mustWrite(Event{Kind: Accepted, By: "bo", Room: group})
	if got := fx.state.nonContacts("ana", []string{"bo"}); len(got) > 0 {
		t.Errorf("after bo accepted, nonContacts of ana = %v, want none", got)
	}
	fx.mustWrite(Event{Kind: Left, By: "bo", Target: "bo", Room: group})
	fx.mustWrite(Event{Kind: Joined, By: "ana", Target: "bo", Room: group})
	if !fx.roomFor("bo", group).Request {
		t.Error("the group is not a request for bo, who left it and was added again")
	}
}

// Pending chat requests are limited per sender and in total. Reaching these limits does not prevent
// contacts from adding the user.
func TestRequestsAreBounded(t *testing.T) {
	fx := newFixture(t)
	friends := fx.mustWrite(create(Group, "bo", "chae")).ID
	fx.mustWrite(Event{Kind: Accepted, By: "chae", Room: friends})
	// Create one request less than the total limit. Each sender sends its maximum number of
	// requests. The events are applied without validation, as if other nodes had accepted them.
	for i := range MaxChatRequests - 1 {
		by := fmt.Sprint("bad", i/MaxChatRequestsPerSender)
		event := Event{Kind: Created, ID: fx.clock.Next(now), By: by, RoomKind: Group,
			Members: []string{by, "bo"}, Requests: []string{"bo"}}
		event.Room = event.ID
		fx.state.Apply(0, &event)
	}
	fx.wantRejected("a request over the limit per sender", create(Group, "bad0", "bo"), ErrFull)
	fx.mustWrite(create(Group, "another", "bo")) // reaches the total limit
	fx.wantRejected("a request over the total limit", create(Group, "ana", "bo"), ErrFull)
	fx.mustWrite(create(Group, "chae", "bo")) // from a contact
	today := fx.state.CountChatRequests("bad0", now)
	later := fx.state.CountChatRequests("bad0", now.Add(25*time.Hour))
	if today != MaxChatRequestsPerSender || later != 0 {
		t.Errorf("CountChatRequests = %d, and %d a day later; want %d and 0",
			today, later, MaxChatRequestsPerSender)
	}
	fx.mustWrite(Event{Kind: Blocked, By: "bo", Target: "bad0"})
	onlyRequests := true
	rooms, _ := fx.state.Rooms("bo", Filter{Request: &onlyRequests}, 0, 0, 2*MaxChatRequests, now)
	if want := MaxChatRequests - MaxChatRequestsPerSender; len(rooms) != want {
		t.Errorf("after bo blocked one sender, %d requests are listed, want %d", len(rooms), want)
	}
}
