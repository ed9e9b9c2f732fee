package room

import (
	"slices"
	"testing"
	"time"
)

// A member is notified unless they have read the message, muted the room, blocked the author, or
// not yet accepted the group.
func TestMembersToNotify(t *testing.T) {
	fx := newFixture(t)
	// ana is the author. The other members are named after what they do. "stranger" does not accept
	// the group, and "waits" accepts it and does nothing else.
	members := []string{"ana", "blocks", "muted", "read", "stranger", "waits"}
	id := fx.mustWrite(create(Group, members...)).ID
	for _, name := range members[1:] {
		if name != "stranger" {
			fx.mustWrite(Event{Kind: Accepted, By: name, Room: id})
		}
	}
	fx.mustWrite(Event{Kind: SettingsChanged, By: "muted", Room: id, Settings: &Settings{Muted: true}})
	fx.mustWrite(Event{Kind: Blocked, By: "blocks", Target: "ana"})
	hello := fx.mustWrite(post("ana", id, "hello")).ID
	fx.mustWrite(Event{Kind: Read, Reads: []ReadPosition{{User: "read", Room: id, Message: hello}}})
	if got := fx.state.MembersToNotify(id, hello); !slices.Equal(got, []string{"waits"}) {
		t.Errorf("MembersToNotify = %v, want only waits", got)
	}
	first := fx.mustWrite(create(Direct, "ana", "seller")).ID
	got := fx.state.MembersToNotify(first, fx.mustWrite(post("ana", first, "is it still there?")).ID)
	if !slices.Equal(got, []string{"seller"}) {
		t.Errorf("MembersToNotify for a direct chat request = %v, want seller", got)
	}
	fx.mustWrite(Event{Kind: Deleted, By: "ana", Room: id, Message: hello})
	if got := fx.state.MembersToNotify(id, hello); got != nil {
		t.Errorf("MembersToNotify for a deleted message = %v, want none", got)
	}
}

// A pending notification is dropped for users who can no longer see the message or block its author.
func TestRecipients(t *testing.T) {
	fx := newFixture(t)
	names := []string{"blocks", "leaves", "stays"}
	id := fx.mustWrite(Event{
		Kind: Created, By: "ana", RoomKind: Group, Members: append([]string{"ana"}, names...),
	}).ID
	hello := fx.mustWrite(post("ana", id, "hello")).ID
	check := func(when string, want ...string) {
		t.Helper()
		if _, got, known := fx.state.Recipients(id, hello, names); !known || !slices.Equal(got, want) {
			t.Errorf("%s: recipients %v, known %v; want %v", when, got, known, want)
		}
	}
	check("at first", names...)
	fx.mustWrite(Event{Kind: Blocked, By: "blocks", Target: "ana"})
	check("after a block", "leaves", "stays")
	fx.mustWrite(Event{Kind: Left, By: "leaves", Room: id, Target: "leaves"})
	check("after leaving", "stays")
	fx.state.ApplyRetention(Retention{Group: 24 * time.Hour}, hello.Time().Add(25*time.Hour))
	check("after expiry")
	fx.state.ApplyRetention(nil, hello.Time())
	check("without retention", "stays")
	fx.mustWrite(Event{Kind: Deleted, By: "ana", Room: id, Message: hello})
	check("after deletion")
	if _, _, known := fx.state.Recipients(id, hello+1, names); known {
		t.Error("Recipients found a message that was never posted")
	}
}
