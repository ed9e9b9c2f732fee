package room

import (
	"slices"
	"testing"
)

// A message is late if it sorts before the read position but the reader's node did not have it. It
// stays unread until it is read on a node that has it. The result does not depend on the order in
// which events arrive.
func TestLateMessageIsUnread(t *testing.T) {
	clock := NewClock("n1")
	created := createdGroup(clock, users)
	posted := func(by, text string) Event {
		return Event{Kind: Posted, ID: clock.Next(now), By: by, Room: created.ID, Text: text}
	}
	late := posted("ana", "I take it")
	own := posted("bo", "from my other side")
	seen := posted("chae", "hi all")
	// read returns an event in which bo reads up to chae's message, on a node that had the records
	// with the given numbers.
	read := func(had ...uint32) Event {
		event := Event{Kind: Read, ID: clock.Next(now),
			Reads: []ReadPosition{{User: "bo", Room: created.ID, Message: seen.ID}}}
		event.HadRecord = func(record uint32) bool { return slices.Contains(had, record) }
		return event
	}
	// These are the indexes of the events in the world, which are also their record numbers.
	const (
		createGroup = iota
		postLate
		postOwn
		postSeen
		readWithoutLate
		readWithLate
	)
	w := &world{events: []Event{
		createGroup:     created,
		postLate:        late,
		postOwn:         own,
		postSeen:        seen,
		readWithoutLate: read(createGroup, postSeen),
		readWithLate:    read(createGroup, postLate, postOwn, postSeen),
	}}
	for name, test := range map[string]struct {
		order  []int
		unread int
	}{
		"late message after the first read": {
			order:  []int{createGroup, postSeen, readWithoutLate, postLate, postOwn},
			unread: 1,
		},
		"late message before the first read": {
			order:  []int{createGroup, postLate, postOwn, postSeen, readWithoutLate},
			unread: 1,
		},
		"both reads in order": {
			order: []int{createGroup, postSeen, readWithoutLate, postOwn, postLate, readWithLate},
		},
		"both reads in reverse order": {
			order: []int{createGroup, postLate, postOwn, postSeen, readWithLate, readWithoutLate},
		},
		"only the second read": {
			order: []int{createGroup, postLate, postOwn, postSeen, readWithLate},
		},
	} {
		s := w.apply(test.order)
		r, err := s.Room(created.ID, "bo")
		if err != nil || r.Unread != test.unread || r.Read != seen.ID {
			t.Errorf("%s: %d unread after %v, %v; want %d after %v",
				name, r.Unread, r.Read, err, test.unread, seen.ID)
		}
		for _, message := range []ID{late.ID, seen.ID} {
			advances, err := s.CheckRead(ReadPosition{User: "bo", Room: created.ID, Message: message})
			if want := test.unread > 0; advances != want || err != nil {
				t.Errorf("%s: CheckRead(%v) = %v, %v; want %v", name, message, advances, err, want)
			}
		}
	}
}

// If a user has read a duplicate, its original counts as read when it arrives after a partition.
func TestLateOriginalOfReadDuplicateIsRead(t *testing.T) {
	clock := NewClock("n1")
	created := createdGroup(clock, users)
	posted := func() Event {
		return Event{Kind: Posted, ID: clock.Next(now), By: "ana", Room: created.ID, Text: "once",
			KeyHash: 1, RequestHash: 1}
	}
	first, second := posted(), posted()
	read := Event{Kind: Read, ID: clock.Next(now),
		Reads: []ReadPosition{{User: "bo", Room: created.ID, Message: second.ID}}}
	// The reader's node lacked record 1, which is the original message.
	read.HadRecord = func(record uint32) bool { return record != 1 }
	w := &world{events: []Event{created, first, second, read}}
	// The numbers are indexes into w.events. The original arrives last, and then in its proper
	// place.
	for _, order := range [][]int{{0, 2, 3, 1}, {0, 1, 2, 3}} {
		if r, err := w.apply(order).Room(created.ID, "bo"); r.Unread != 0 || err != nil {
			t.Errorf("in the order %v, bo has %d unread messages (error %v), want 0", order, r.Unread, err)
		}
	}
}

// In a small room, members see each other's read positions, unless one blocks the other.
func TestReadPositionsRespectBlocks(t *testing.T) {
	fx := newFixtureWithBlock(t)
	for _, name := range users {
		position := ReadPosition{User: name, Room: fx.group, Message: fx.hello}
		fx.mustWrite(Event{Kind: Read, Reads: []ReadPosition{position}})
	}
	for name, want := range map[string][]string{"ana": {"chae"}, "bo": {"chae"}, "chae": {"ana", "bo"}} {
		reads, err := fx.state.Reads(fx.group, name)
		if err != nil || len(reads) != len(want) {
			t.Errorf("Reads for %s = %v, %v; want the positions of %v", name, reads, err, want)
		}
		for _, other := range want {
			if reads[other] != fx.hello {
				t.Errorf("Reads for %s has %s at %v, want %v", name, other, reads[other], fx.hello)
			}
		}
	}
}

// When a user reads a room with a long history for the first time, Apply checks only the messages
// from Event.HadBelow onward.
func TestReadSkipsCoveredMessages(t *testing.T) {
	fx := newFixture(t)
	id := fx.mustWrite(create(Group, users...)).ID
	var ids []ID
	for range 100 {
		ids = append(ids, fx.mustWrite(post("ana", id, "hi")).ID)
	}
	const missedRecord = 99 // the record number of ids[98]
	checked := 0
	fx.mustWrite(Event{
		Kind:     Read,
		Reads:    []ReadPosition{{User: "bo", Room: id, Message: ids[99]}},
		HadBelow: ids[98],
		HadRecord: func(record uint32) bool {
			checked++
			return record != missedRecord
		},
	})
	if unread := fx.roomFor("bo", id).Unread; unread != 1 || checked != 2 {
		t.Errorf("bo has %d unread messages, and HadRecord was called %d times; want 1 and 2",
			unread, checked)
	}
}
