package room

import (
	"fmt"
	"testing"
)

// One page scans at most maxChannelsScanned channels. Other kinds of rooms do not count toward that
// limit.
func TestChannelsScanLimit(t *testing.T) {
	fx := newFixture(t)
	for i := range maxChannelsScanned {
		fx.mustWrite(create(Channel, "ana"))
		fx.mustWrite(create(Direct, "bo", fmt.Sprint("user", i)))
		fx.mustWrite(create(Group, "chae"))
	}
	last := create(Channel, "ana")
	last.Name = "general"
	id := fx.mustWrite(last).ID

	page, next := fx.state.Channels("bo", "general", 0, 10, now)
	if len(page) != 0 || next == 0 {
		t.Fatalf("the first page is %v with the cursor %v, want only a cursor", page, next)
	}
	page, next = fx.state.Channels("bo", "general", next, 10, now)
	if len(page) != 1 || page[0].ID != id || next != 0 {
		t.Errorf("the second page is %v with the cursor %v, want only %v", page, next, id)
	}
}

func TestFullChannelIsListedOnlyForMembers(t *testing.T) {
	fx := newFixture(t)
	var members []string
	for i := range MaxMembers - 1 {
		members = append(members, fmt.Sprint("user", i))
	}
	id := fx.mustWrite(create(Channel, members...)).ID
	wantListed := func(user string, want int) {
		t.Helper()
		if page, _ := fx.state.Channels(user, "", 0, 10, now); len(page) != want {
			t.Errorf("Channels(%q) = %v, want %d channels", user, page, want)
		}
	}
	wantListed("bo", 1)
	fx.mustWrite(Event{Kind: Joined, By: "ana", Target: "ana", Room: id})
	wantListed("ana", 1)
	wantListed("bo", 0)
	fx.wantRejected("joining", Event{Kind: Joined, By: "bo", Target: "bo", Room: id}, ErrFull)
}
