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
	if ana, bo := fx.roomFor("ana", first), fx.roomFor("bo", first); ana.Request || !bo.Request || bo.Unread != 1 {
		t.Errorf("ana has %+v and bo %+v; want a request to bo", ana, bo)
	}
	if second := fx.mustWrite(create(Group, "ana", "bo")).ID; !fx.roomFor("bo", second).Request {
		t.Error("while bo has answered nothing, a group is no request")
	}
	_, updates := fx.write(post("bo", first, "hi"))
	if len(updates) != 2 || updates[0].OnlyUser != "bo" || updates[0].Data != (SettingsUpdate{Room: first}) {
		t.Errorf("bo's other devices hear %+v", updates)
	}
	if missed := fx.state.Replay("bo", &fx.events[len(fx.events)-1]); len(missed) != 2 || missed[0].Data != updates[0].Data {
		t.Errorf("one that was away hears %+v", missed)
	}
	fx.mustWrite(post("ana", first, "well?"))
	if r := fx.roomFor("bo", first); r.Request || r.Unread != 2 {
		t.Errorf("after the answer bo has %+v", r)
	}
	third := fx.mustWrite(create(Group, "ana", "bo", "chae")).ID
	if fx.roomFor("bo", third).Request || !fx.roomFor("chae", third).Request {
		t.Error("a group is a request to a friend, or is none to a stranger")
	} else if !fx.mustWrite(Event{Kind: Accepted, By: "bo", Room: third}).NoChange || fx.mustWrite(Event{Kind: Accepted, By: "chae", Room: third}).NoChange {
		t.Error("accepting changes something for a friend, or nothing for a stranger")
	} else if fx.roomFor("chae", third).Request {
		t.Error("it is accepted, and still a request")
	}
	if fourth := fx.mustWrite(create(Direct, "chae", "bo")).ID; fx.roomFor("bo", fourth).Request {
		t.Error("two who met in a group are strangers")
	}
}

// Marking a message as read accepts the request, for the sake of clients that do not support chat
// requests.
func TestReadingAcceptsChatRequest(t *testing.T) {
	fx := newFixture(t)
	id := fx.mustWrite(create(Group, "ana", "bo")).ID
	hello := fx.mustWrite(post("ana", id, "hello")).ID
	fx.mustWrite(Event{Kind: Read, Reads: []ReadPosition{{User: "bo", Room: id, Message: hello}}})
	fx.mustWrite(post("ana", id, "still there?"))
	if r := fx.roomFor("bo", id); r.Request || r.Unread != 1 {
		t.Errorf("bo has %+v, want one unread message", r)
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
		t.Errorf("strangers to ana are %v, want bo", got)
	}
	group := fx.mustWrite(create(Group, "ana", "bo")).ID
	fx.mustWrite(Event{Kind: Accepted, By: "bo", Room: group})
	if got := fx.state.nonContacts("ana", []string{"bo"}); len(got) > 0 {
		t.Errorf("after bo accepted, strangers to ana are %v", got)
	}
	fx.mustWrite(Event{Kind: Left, By: "bo", Target: "bo", Room: group})
	fx.mustWrite(Event{Kind: Joined, By: "ana", Target: "bo", Room: group})
	if !fx.roomFor("bo", group).Request {
		t.Error("bo left, and is brought back without being asked")
	}
}

// Pending chat requests are limited per sender and in total. Reaching these limits does not prevent
// contacts from adding the user.
func TestRequestsAreBounded(t *testing.T) {
	fx := newFixture(t)
	friends := fx.mustWrite(create(Group, "bo", "chae")).ID
	fx.mustWrite(Event{Kind: Accepted, By: "chae", Room: friends})
	for i := range MaxChatRequests - 1 { // accepted by other nodes
		by := fmt.Sprint("bad", i/MaxChatRequestsPerSender)
		event := Event{Kind: Created, ID: fx.clock.Next(now), By: by, RoomKind: Group,
			Members: []string{by, "bo"}, Requests: []string{"bo"}}
		event.Room = event.ID
		fx.state.Apply(0, &event)
	}
	fx.wantRejected("one request of one stranger too many", create(Group, "bad0", "bo"), ErrFull)
	fx.mustWrite(create(Group, "another", "bo")) // reaches the total limit
	fx.wantRejected("one request too many", create(Group, "ana", "bo"), ErrFull)
	fx.mustWrite(create(Group, "chae", "bo")) // from a contact
	if got, later := fx.state.CountChatRequests("bad0", now), fx.state.CountChatRequests("bad0", now.Add(25*time.Hour)); got != MaxChatRequestsPerSender || later != 0 {
		t.Errorf("bad0 asked %d strangers, and a day later %d", got, later)
	}
	fx.mustWrite(Event{Kind: Blocked, By: "bo", Target: "bad0"})
	onlyRequests := true
	if rooms, _ := fx.state.Rooms("bo", Filter{Request: &onlyRequests}, 0, 0, 2*MaxChatRequests); len(rooms) != MaxChatRequests-MaxChatRequestsPerSender {
		t.Errorf("after bo blocked one of them %d requests are listed", len(rooms))
	}
}
