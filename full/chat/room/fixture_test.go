package room

import (
	"errors"
	"testing"
	"time"

	"dongne/full/internal/history"
	_ "dongne/full/internal/testsize" // fixes rapid's seed
)

var now = time.Date(2026, 11, 22, 0, 0, 0, 0, time.UTC)

func newState() *State { return New(history.New()) }

// create returns a request to create a room, sent by its first member.
func create(kind RoomKind, members ...string) Event {
	return Event{Kind: Created, By: members[0], RoomKind: kind, Members: members}
}

func post(by string, room ID, text string) Event {
	return Event{Kind: Posted, By: by, Room: room, Text: text}
}

// createdGroup returns an accepted Created event for a group, with an ID from clock.
func createdGroup(clock *Clock, members []string) Event {
	event := create(Group, members...)
	event.ID = clock.Next(now)
	event.Room = event.ID
	return event
}

// A fixture accepts requests and applies their events, like a single node.
type fixture struct {
	t      *testing.T
	clock  *Clock
	now    time.Time
	state  *State
	events []Event
	key    string // idempotency key for the next request

	group, hello ID // set by newFixtureWithBlock: the group, and ana's message from before the block
}

func newFixture(t *testing.T) *fixture {
	return &fixture{t: t, clock: NewClock("n1"), now: now, state: newState()}
}

// withKey gives the next request an idempotency key.
func (fx *fixture) withKey(key string) *fixture {
	fx.key = key
	return fx
}

// try passes a request to Accept, and applies the resulting event if there is one.
func (fx *fixture) try(event Event) (Result, []Update, error) {
	result, done, err := fx.state.Accept(&event, fx.key, fx.clock.Next(fx.now))
	fx.key = ""
	if done {
		return result, nil, err
	}
	fx.events = append(fx.events, event)
	return result, fx.state.Apply(uint32(len(fx.events)-1), &event), nil
}

// write is like try, but fails the test if the request is rejected.
func (fx *fixture) write(event Event) (Result, []Update) {
	fx.t.Helper()
	result, updates, err := fx.try(event)
	if err != nil {
		fx.t.Fatalf("Accept(%+v) failed: %v", event, err)
	}
	return result, updates
}

func (fx *fixture) mustWrite(event Event) Result {
	fx.t.Helper()
	result, _ := fx.write(event)
	return result
}

// wantRejected checks that a request fails with the given error.
func (fx *fixture) wantRejected(description string, event Event, want error) {
	fx.t.Helper()
	if _, _, err := fx.try(event); !errors.Is(err, want) {
		fx.t.Errorf("%s: Accept returned %v, want %v", description, err, want)
	}
}

// roomFor returns a room as the named member sees it.
func (fx *fixture) roomFor(name string, id ID) Room {
	fx.t.Helper()
	r, err := fx.state.Room(id, name)
	if err != nil {
		fx.t.Fatal(err)
	}
	return r
}
