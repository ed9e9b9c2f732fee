package room

import (
	"fmt"
	"iter"
	"slices"
)

// A message counts as read once the user has read the room up to that message or beyond, on a node
// that had the message at that time. After a network partition, a message can arrive with an ID
// below the read position. Such a message is called late, and it counts as unread.
//
// To detect late messages, a Read event records which events its node had (Event.Seen). Read events
// from a shared store or from earlier versions have no such record, so they mark all messages up to
// the position as read.

// A ReadPosition is the message up to which a user has read a room.
type ReadPosition struct {
	User    string `json:"u"`
	Room    ID     `json:"r"`
	Message ID     `json:"m"`
	Accepts bool   `json:"a,omitempty"` // reading the room accepts a pending chat request
}

// readState is how far a user has read a room.
type readState struct {
	position    ID // the furthest read position
	allReadUpTo ID // messages up to this ID count as read even if they arrive later
}

// hadMessage reports whether the node that wrote the event had the message at that time.
func (e *Event) hadMessage(m messageInfo) bool {
	return e.HadRecord == nil || e.HadRecord(m.record)
}

// missedMessages returns the messages that were missing on the node that wrote e, oldest first. It
// considers only IDs in the range (after, upTo].
func (s *State) missedMessages(r *room, e *Event, after, upTo ID) iter.Seq[messageInfo] {
	return func(yield func(messageInfo) bool) {
		if e.HadRecord == nil {
			return
		}
		for m := range s.messagesAfter(r, max(after, idBefore(e.HadBelow))) {
			if m.id > upTo {
				return
			}
			if e.hadMessage(m) {
				continue
			}
			if !yield(m) {
				return
			}
		}
	}
}

// checkReads removes from e.Reads the positions that are no longer valid or have no effect. It
// never fails.
func (s *State) checkReads(e *Event) (unchanged bool, err error) {
	var kept []ReadPosition
	for _, p := range e.Reads {
		advances, err := s.CheckRead(p)
		if err != nil || !advances {
			continue
		}
		p.Accepts = s.rooms[p.Room].isRequestFor(s.users[p.User])
		kept = append(kept, p)
	}
	e.Reads = kept
	return len(kept) == 0, nil
}

// CheckRead reports whether a read position is beyond the user's current one or covers a late
// message. It returns an error if the user is not a member or the message is not in the room.
func (s *State) CheckRead(p ReadPosition) (advances bool, err error) {
	r, err := s.roomForMember(p.Room, p.User)
	if err != nil {
		return false, err
	}
	if p.Message == 0 {
		return false, missingField("message")
	}
	if !s.loadMessage(r, p.Message).isPosted() {
		return false, fmt.Errorf("%w: %s", ErrMessageUnknown, p.Message)
	}
	number := s.users[p.User].number
	late := r.late.get(number)
	coversLate := len(late) > 0 && late[0] <= p.Message
	return p.Message > r.reads.get(number).position || coversLate, nil
}

// LateArrivals returns a counter that grows whenever a room receives a message that is older than
// its newest one. Snapshots do not store the counter.
func (s *State) LateArrivals(roomID ID) int {
	r := s.rooms[roomID]
	if r == nil {
		return 0
	}
	return r.lateArrivals
}

func (s *State) applyReads(_ uint32, e *Event) []Update {
	var updates []Update
	for _, p := range e.Reads {
		r := s.mutableRoom(p.Room)
		u := s.ensureUser(p.User)
		if p.Accepts {
			updates = append(updates, s.markAccepted(r, p.User, e.ID)...)
		}
		oldPosition := r.reads.get(u.number).position
		oldLateCount := len(r.late.get(u.number))
		s.markRead(r, u, p.Message, e)
		position := r.reads.get(u.number).position
		moved := position != oldPosition
		if !moved && len(r.late.get(u.number)) == oldLateCount {
			continue
		}
		update := readUpdate(r.id, p.User, position)
		// The update goes only to the reader's own devices in two cases. One is a large room, whose
		// members do not share read positions. The other is that only late messages were read, so
		// the position that other members see has not moved.
		if r.memberCount > MaxSmallRoomMembers || !moved {
			update.OnlyUser = p.User
		}
		updates = append(updates, update)
	}
	return updates
}

// markRead records that a user has read up to a message. The messages that were missing on the node
// that wrote e become late messages and remain unread. At most MaxUnread late messages are stored
// for the user.
func (s *State) markRead(r *room, u *user, upTo ID, e *Event) {
	old := r.reads.get(u.number)
	next := readState{position: max(old.position, upTo), allReadUpTo: old.allReadUpTo}
	late := slices.DeleteFunc(r.late.get(u.number), func(id ID) bool {
		return id <= upTo && e.hadMessage(s.loadMessage(r, id))
	})
	if e.HadRecord == nil {
		next.allReadUpTo = max(old.allReadUpTo, upTo)
	}
	for m := range s.missedMessages(r, e, old.position, upTo) {
		if len(late) == MaxUnread {
			break
		}
		if m.author != u.number {
			late = append(late, m.id) // stays sorted, since the existing IDs are at most old.position
		}
	}
	r.reads.set(u.number, next)
	r.setLate(u.number, late)
}

// markIfLate marks a newly inserted message as late for the users who have already read past it.
func (r *room) markIfLate(m messageInfo) {
	if r.newest.id == m.id {
		return
	}
	r.lateArrivals++
	for number, read := range r.reads.all() {
		late := r.late.get(number)
		isLate := read.allReadUpTo < m.id && m.id <= read.position
		if !isLate || m.author == number || len(late) == MaxUnread {
			continue
		}
		if i, found := slices.BinarySearch(late, m.id); !found {
			r.setLate(number, slices.Insert(late, i, m.id))
		}
	}
}

// setLate replaces a user's late messages.
func (r *room) setLate(userNumber uint32, late []ID) {
	if len(late) == 0 {
		r.late.delete(userNumber)
		return
	}
	r.late.set(userNumber, late)
}

// isUnread reports whether another user wrote the message, and u has read neither the message nor
// any of its duplicates.
func (s *State) isUnread(r *room, u *user, m messageInfo) bool {
	wasRead := func(m messageInfo) bool {
		_, late := slices.BinarySearch(r.late.get(u.number), m.id)
		return !late && m.id <= r.reads.get(u.number).position
	}
	return m.author != u.number && !wasRead(m) && !slices.ContainsFunc(s.duplicatesOf(r, m), wasRead)
}

// Reads returns the read positions of a room's members, other than the named user. It leaves out
// members who block that user or whom that user blocks. It returns nil for a room with more than
// MaxSmallRoomMembers members, and fails with ErrRoomUnknown or ErrNotMember.
func (s *State) Reads(roomID ID, name string) (map[string]ID, error) {
	r, err := s.roomForMember(roomID, name)
	if err != nil {
		return nil, err
	}
	if r.memberCount > MaxSmallRoomMembers {
		return nil, nil
	}
	positions := make(map[string]ID)
	for number, read := range r.reads.all() {
		other := s.userNames[number]
		if r.membership.get(number).on && other != name && !s.BlockBetween(name, other) {
			positions[other] = read.position
		}
	}
	return positions, nil
}

func (s *State) replayReads(name string, e *Event) []Update {
	var updates []Update
	for _, p := range e.Reads {
		if !s.InRoom(p.Room, name) || !s.InRoom(p.Room, p.User) {
			continue
		}
		r := s.rooms[p.Room]
		if p.User != name && r.memberCount > MaxSmallRoomMembers {
			continue
		}
		position := r.reads.get(s.users[p.User].number).position
		updates = append(updates, s.replayAcceptance(name, p.User, p.Room, p.Accepts)...)
		updates = append(updates, readUpdate(p.Room, p.User, position))
	}
	return updates
}

// A ReadUpdate announces a user's read position in a room.
type ReadUpdate struct {
	Room    ID     `json:"room"`
	User    string `json:"user"`
	Message ID     `json:"message"`
}

func readUpdate(roomID ID, name string, position ID) Update {
	return Update{Name: "read", Room: roomID, Data: ReadUpdate{roomID, name, position}}
}
