package room

import (
	"errors"
	"testing"
)

// Leaving a direct room removes the room only for the user who left. The room reappears when the
// other user sends a message, or when the user who left opens it again.
func TestLeaveDirectRoom(t *testing.T) {
	fx := newFixture(t)
	id := fx.mustWrite(create(Direct, "ana", "bo")).ID
	fx.mustWrite(post("ana", id, "hello"))
	leave := func() []Update {
		_, updates := fx.write(Event{Kind: Left, By: "bo", Room: id, Target: "bo"})
		return updates
	}
	updates := leave()
	if len(updates) != 1 || updates[0].OnlyUser != "bo" || updates[0].Unsubscribe != "bo" {
		t.Errorf("the updates for bo's leaving are %+v, want one that goes only to bo", updates)
	}
	if _, err := fx.state.Room(id, "bo"); !errors.Is(err, ErrNotMember) {
		t.Errorf("Room for bo after leaving = %v, want ErrNotMember", err)
	}
	if r := fx.roomFor("ana", id); len(r.Members) != 2 {
		t.Errorf("ana sees the members %v, want both", r.Members)
	}
	_, updates = fx.write(post("ana", id, "hello?"))
	if len(updates) != 2 || updates[0].Subscribe != "bo" || updates[0].OnlyUser != "bo" {
		t.Errorf("the updates for the next message are %+v, want bo's rejoining and then the message",
			updates)
	}
	if r := fx.roomFor("bo", id); r.Latest.Author != "ana" {
		t.Errorf("after rejoining, bo's room is %+v, want ana's message as the latest", r)
	}
	leave()
	if result := fx.mustWrite(create(Direct, "ana", "bo")); !result.NoChange {
		t.Error("ana opening the room again wrote an event, want NoChange so that bo stays out")
	}
	result := fx.mustWrite(Event{
		Kind: Created, By: "bo", RoomKind: Direct, Members: []string{"ana", "bo"},
	})
	if result.ID != id || fx.roomFor("bo", id).ID != id {
		t.Errorf("bo opening the room again returned %v, want %v", result, id)
	}
	leave()
	fx.mustWrite(Event{Kind: Blocked, By: "bo", Target: "ana"})
	fx.wantRejected("ana writes after bo left and blocked ana", post("ana", id, "spam"), ErrBlocked)
}

// When the owner leaves, the longest-standing member becomes the owner. A former owner who rejoins
// is an ordinary member.
func TestOwnershipPassesToLongestMember(t *testing.T) {
	fx := newFixture(t)
	id := fx.mustWrite(create(Group, "ana", "chae")).ID
	fx.mustWrite(Event{Kind: Joined, By: "ana", Target: "bo", Room: id})
	_, updates := fx.write(Event{Kind: Left, By: "ana", Target: "ana", Room: id})
	got := fx.roomFor("bo", id).Owner
	if got != "chae" || len(updates) != 2 || updates[1].Data.(RoomUpdate).Owner != "chae" {
		t.Errorf("the owner is %s, with the updates %+v; want chae", got, updates)
	}
	fx.mustWrite(Event{Kind: Joined, By: "bo", Target: "ana", Room: id})
	fx.wantRejected("the former owner removes bo",
		Event{Kind: Left, By: "ana", Target: "bo", Room: id}, ErrForbidden)
	fx.mustWrite(Event{Kind: Left, By: "chae", Target: "bo", Room: id})
	fx.mustWrite(Event{Kind: Left, By: "chae", Target: "chae", Room: id})
	if got := fx.roomFor("ana", id).Owner; got != "ana" {
		t.Errorf("with only ana left, the owner is %s, want ana", got)
	}
}

// A user cannot join a channel whose owner blocks them.
func TestBlockedUserCannotJoinChannel(t *testing.T) {
	fx := newFixture(t)
	id := fx.mustWrite(create(Channel, "bo")).ID
	fx.mustWrite(Event{Kind: Blocked, By: "bo", Target: "ana"})
	fx.wantRejected("ana joins", Event{Kind: Joined, By: "ana", Target: "ana", Room: id}, ErrBlocked)
	if names, more := fx.state.Blocks("bo", "", 10); len(names) != 1 || names[0] != "ana" || more {
		t.Errorf("Blocks(bo) = %v, %v; want only ana", names, more)
	}
}
