package room

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// newFixtureWithBlock returns a fixture in which bo blocks ana. Both are in a group with chae, and
// the group has two messages.
func newFixtureWithBlock(t *testing.T) *fixture {
	fx := newFixture(t)
	fx.group = fx.mustWrite(create(Group, users...)).ID
	fx.hello = fx.mustWrite(post("ana", fx.group, "hello")).ID
	fx.mustWrite(post("chae", fx.group, "hi"))
	fx.mustWrite(Event{Kind: Accepted, By: "bo", Room: fx.group})
	fx.mustWrite(Event{Kind: Blocked, By: "bo", Target: "ana"})
	return fx
}

// texts returns the texts in the fixture's group that the named user can see, joined by spaces.
func (fx *fixture) texts(name string) string {
	fx.t.Helper()
	refs, _, err := fx.state.History(fx.group, name, 0, 0, 100)
	if err != nil {
		fx.t.Fatal(err)
	}
	var texts []string
	for _, ref := range refs {
		texts = append(texts, fx.events[ref.Record].Text)
	}
	return strings.Join(texts, " ")
}

// A blocked user cannot add the blocker to any room, or rename a group that they share.
func TestBlockedUserCannotAddBlockerOrRename(t *testing.T) {
	fx := newFixtureWithBlock(t)
	channel := fx.mustWrite(create(Channel, "ana")).ID
	leftGroup := fx.mustWrite(Event{Kind: Created, By: "chae", RoomKind: Group, Members: users}).ID
	fx.mustWrite(Event{Kind: Left, By: "bo", Room: leftGroup, Target: "bo"})
	for name, event := range map[string]Event{
		"creating a direct room":         {Kind: Created, RoomKind: Direct, Members: []string{"ana", "bo"}},
		"creating a group":               {Kind: Created, RoomKind: Group, Members: users},
		"creating a channel":             {Kind: Created, RoomKind: Channel, Members: users},
		"adding to a channel":            {Kind: Joined, Room: channel, Target: "bo"},
		"adding to a group that bo left": {Kind: Joined, Room: leftGroup, Target: "bo"},
		"renaming a shared group":        {Kind: Renamed, Room: fx.group, Name: "you cannot escape"},
	} {
		event.By = "ana"
		fx.wantRejected(name, event, ErrBlocked)
	}
	fx.mustWrite(Event{Kind: Joined, By: "chae", Room: leftGroup, Target: "bo"})
	fx.mustWrite(Event{Kind: Renamed, By: "chae", Room: fx.group, Name: "market"})
	fx.mustWrite(create(Group, "ana", "chae"))
	fx.mustWrite(Event{Kind: Created, By: "bo", RoomKind: Direct, Members: []string{"ana", "bo"}})
}

// In a group, the blocker does not see messages that the blocked user sends or edits after the
// block. The other members do.
func TestBlockHidesMessages(t *testing.T) {
	fx := newFixtureWithBlock(t)
	other := fx.mustWrite(Event{Kind: Created, By: "chae", RoomKind: Group, Members: users}).ID
	spam, updates := fx.write(post("ana", fx.group, "spam"))
	names, all := fx.state.Audience(&updates[0])
	if all || !slices.Equal(names, []string{"ana", "chae"}) {
		t.Errorf("Audience = %v, %v, want ana and chae", names, all)
	}
	posted := &fx.events[len(fx.events)-1]
	if updates := fx.state.Replay("bo", posted); len(updates) > 0 {
		t.Errorf("Replay for bo = %+v, want no updates", updates)
	}
	if updates := fx.state.Replay("chae", posted); len(updates) != 1 {
		t.Errorf("Replay for chae = %+v, want the message", updates)
	}
	for name, want := range map[string]string{
		"ana":  "hello hi spam",
		"bo":   "hello hi",
		"chae": "hello hi spam",
	} {
		if got := fx.texts(name); got != want {
			t.Errorf("%s sees %q, want %q", name, got, want)
		}
	}
	if _, err := fx.state.Message(fx.group, "bo", spam.ID); !errors.Is(err, ErrMessageUnknown) {
		t.Errorf("Message = %v, want %v", err, ErrMessageUnknown)
	}
	rooms, _ := fx.state.Rooms("bo", Filter{}, 0, 0, 10, now)
	if rooms[0].ID != other || rooms[1].Unread != 2 || rooms[1].Latest.Author != "chae" {
		t.Errorf("Rooms = %+v, want the new group, and then the old one with two unread messages, "+
			"the latest by chae", rooms)
	}
	fx.mustWrite(Event{Kind: Edited, By: "ana", Room: fx.group, Message: fx.hello, Text: "HELLO"})
	if got := fx.texts("bo"); got != "hi" {
		t.Errorf("after an edit bo sees %q, want hi", got)
	}
	fx.mustWrite(Event{Kind: Unblocked, By: "bo", Target: "ana"})
	if got := fx.texts("bo"); got != "HELLO hi spam" {
		t.Errorf("after unblocking, bo sees %q, want all three messages", got)
	}
}

func TestBlockingOneselfHasNoEffect(t *testing.T) {
	fx := newFixtureWithBlock(t)
	fx.mustWrite(Event{Kind: Blocked, By: "chae", Target: "chae"})
	direct := fx.mustWrite(Event{
		Kind: Created, By: "chae", RoomKind: Direct, Members: []string{"ana", "chae"},
	}).ID
	fx.mustWrite(post("chae", direct, "to ana"))
	fx.mustWrite(post("chae", fx.group, "to all"))
	if got := fx.texts("chae"); got != "hello hi to all" {
		t.Errorf("chae sees %q, want all three messages", got)
	}
}

func TestBlockLimits(t *testing.T) {
	fx := newFixture(t)
	block := func(target string) Event { return Event{Kind: Blocked, By: "bo", Target: target} }
	unblock := func(target string) Event { return Event{Kind: Unblocked, By: "bo", Target: target} }
	for i := range MaxBlocksPerUser {
		fx.mustWrite(block(fmt.Sprint("u", i)))
	}
	fx.wantRejected("a block over the limit", block("ana"), ErrFull)
	fx.mustWrite(block("u0"))    // changes nothing
	fx.mustWrite(unblock("ana")) // changes nothing
	fx.mustWrite(unblock("u0"))
	fx.mustWrite(block("ana"))
	fx.wantRejected("blocking an unblocked user over the limit", block("u0"), ErrFull)

	fx.mustWrite(unblock("ana"))
	// Fill bo's map of blocks with entries for users who were blocked and then unblocked.
	blocks := fx.state.users["bo"].blocks
	for i := 0; len(blocks) < maxEverBlocked; i++ {
		blocks[fmt.Sprint("unblocked", i)] = toggle{}
	}
	fx.wantRejected("a new user after too many unblocked ones", block("chae"), ErrFull)
	fx.mustWrite(block("ana")) // already has an entry in the map
}
