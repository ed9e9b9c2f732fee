package room

import (
	"errors"
	"testing"
	"time"

	"dongne/internal/history"
	_ "dongne/internal/testsize" // fixes rapid's seed
)

var now = time.Date(2026, 11, 22, 0, 0, 0, 0, time.UTC)

func newState() *State { return New(history.New()) }

// create is a request for a room, by its first member.
func create(kind RoomKind, members ...string) Event {
	return Event{Kind: Created, By: members[0], RoomKind: kind, Members: members}
}

func post(by string, room ID, text string) Event {
	return Event{Kind: Posted, By: by, Room: room, Text: text}
}

// createdGroup is the event of a group that was accepted.
func createdGroup(clock *Clock, members []string) Event {
	f := create(Group, members...)
	f.ID = clock.Next(now)
	f.Room = f.ID
	return f
}

// fixture accepts requests and applies their events, as a single node does.
type fixture struct {
	t      *testing.T
	clock  *Clock
	now    time.Time
	state  *State
	events []Event
	key    string // of the next request

	group, hello ID // set by newBlocked: the group, and ana's message from before the block
}

func newFixture(t *testing.T) *fixture {
	return &fixture{t: t, clock: NewClock("n1"), now: now, state: newState()}
}

// keyed gives the next request an idempotency key.
func (b *fixture) keyed(key string) *fixture {
	b.key = key
	return b
}

func (b *fixture) do(f Event) (Result, []Update, error) {
	a, done, err := b.state.Accept(&f, b.key, b.clock.Next(b.now))
	b.key = ""
	if done {
		return a, nil, err
	}
	b.events = append(b.events, f)
	return a, b.state.Apply(uint32(len(b.events)-1), &f), nil
}

// write is do for a request that must succeed.
func (b *fixture) write(f Event) (Result, []Update) {
	b.t.Helper()
	a, events, err := b.do(f)
	if err != nil {
		b.t.Fatalf("%+v: %v", f, err)
	}
	return a, events
}

func (b *fixture) must(f Event) Result {
	b.t.Helper()
	a, _ := b.write(f)
	return a
}

// reject expects a request to fail, in which case do writes nothing.
func (b *fixture) reject(what string, f Event, want error) {
	b.t.Helper()
	if _, _, err := b.do(f); !errors.Is(err, want) {
		b.t.Errorf("%s: %v, want %v", what, err, want)
	}
}

// as is a room as one of its members sees it.
func (b *fixture) as(name string, id ID) Room {
	b.t.Helper()
	r, err := b.state.Room(id, name)
	if err != nil {
		b.t.Fatal(err)
	}
	return r
}
