package room

import (
	"errors"
	"testing"
)

// Leaving a direct room removes it only for the user who left. It returns when the other user sends
// a message, or when the user who left opens it again.
func TestLeaveDirectRoom(t *testing.T) {
	fx := newFixture(t)
	id := fx.mustWrite(create(Direct, "ana", "bo")).ID
	fx.mustWrite(post("ana", id, "hello"))
	leave := func() []Update {
		_, updates := fx.write(Event{Kind: Left, By: "bo", Room: id, Target: "bo"})
		return updates
	}
	if updates := leave(); len(updates) != 1 || updates[0].OnlyUser != "bo" || updates[0].Unsubscribe != "bo" {
		t.Errorf("of bo's leaving are told %+v, want bo's devices alone", updates)
	}
	if _, err := fx.state.Room(id, "bo"); !errors.Is(err, ErrNotMember) {
		t.Errorf("bo still has the room: %v", err)
	}
	if r := fx.roomFor("ana", id); len(r.Members) != 2 {
		t.Errorf("ana sees the members %v, want both", r.Members)
	}
	_, updates := fx.write(post("ana", id, "hello?"))
	if len(updates) != 2 || updates[0].Subscribe != "bo" || updates[0].OnlyUser != "bo" {
		t.Errorf("the next message is told as %+v, want the room to come back before it", updates)
	}
	if r := fx.roomFor("bo", id); r.Latest.Author != "ana" {
		t.Errorf("bo has %+v again", r)
	}
	leave()
	if result := fx.mustWrite(create(Direct, "ana", "bo")); !result.NoChange {
		t.Error("that ana opens the room again brings it back to bo")
	}
	if result := fx.mustWrite(Event{Kind: Created, By: "bo", RoomKind: Direct, Members: []string{"ana", "bo"}}); result.ID != id || fx.roomFor("bo", id).ID != id {
		t.Errorf("bo opens %v, want %v", result, id)
	}
	leave()
	fx.mustWrite(Event{Kind: Blocked, By: "bo", Target: "ana"})
	fx.wantRejected("ana writes to bo, who left and blocks her", post("ana", id, "spam"), ErrBlocked)
}

// When the owner leaves, the longest-standing member becomes the owner. A former owner who rejoins
// is an ordinary member.
func TestOwnershipPassesToLongestMember(t *testing.T) {
	fx := newFixture(t)
	id := fx.mustWrite(create(Group, "ana", "chae")).ID
	fx.mustWrite(Event{Kind: Joined, By: "ana", Target: "bo", Room: id})
	_, updates := fx.write(Event{Kind: Left, By: "ana", Target: "ana", Room: id})
	if got := fx.roomFor("bo", id).Owner; got != "chae" || len(updates) != 2 || updates[1].Data.(RoomUpdate).Owner != "chae" {
		t.Errorf("the owner is %s, told as %+v; want chae", got, updates)
	}
	fx.mustWrite(Event{Kind: Joined, By: "bo", Target: "ana", Room: id})
	fx.wantRejected("ana removes bo after she left", Event{Kind: Left, By: "ana", Target: "bo", Room: id}, ErrForbidden)
	fx.mustWrite(Event{Kind: Left, By: "chae", Target: "bo", Room: id})
	fx.mustWrite(Event{Kind: Left, By: "chae", Target: "chae", Room: id})
	if got := fx.roomFor("ana", id).Owner; got != "ana" {
		t.Errorf("of ana alone the owner is %s", got)
	}
}

// A user cannot join a channel whose owner blocks them.
func TestBlockedUserCannotJoinChannel(t *testing.T) {
	fx := newFixture(t)
	id := fx.mustWrite(create(Channel, "bo")).ID
	fx.mustWrite(Event{Kind: Blocked, By: "bo", Target: "ana"})
	fx.wantRejected("ana joins", Event{Kind: Joined, By: "ana", Target: "ana", Room: id}, ErrBlocked)
	if names, more := fx.state.Blocks("bo", "", 10); len(names) != 1 || names[0] != "ana" || more {
		t.Errorf("bo blocks %v, %v", names, more)
	}
}
