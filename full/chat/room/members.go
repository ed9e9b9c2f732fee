package room

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
)

// MemberBody is the body of a request to add a user to a room.
type MemberBody struct {
	User string `json:"user"`
}

// Fill implements Body.
func (b MemberBody) Fill(e *Event) error {
	e.Target = b.User
	return CheckReference("user", b.User)
}

const (
	maxUserBytes = 64
	userAlphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-"
)

// CheckUser returns ErrInvalid if name is not a valid user name. The field argument is the name of
// the request field that the error message refers to.
func CheckUser(field, name string) error {
	if name == "" || len(name) > maxUserBytes || strings.Trim(name, userAlphabet) != "" {
		return invalidf("%s must be 1 to %d characters from A-Z, a-z, 0-9, '.', '_' and '-', not %q",
			field, maxUserBytes, name)
	}
	return nil
}

var errDirectMembers = fmt.Errorf("%w: the members of a direct room cannot change", ErrForbidden)

func (s *State) checkJoined(e *Event) (unchanged bool, err error) {
	r := s.rooms[e.Room]
	switch {
	case r == nil || r.kind == "":
		return false, ErrRoomUnknown
	case r.kind == Channel && e.Target == e.By:
		// Any user can join a channel, unless its owner blocks them.
		if s.IsBlocking(s.owner(r), e.By) && !e.Admin {
			return false, ErrBlocked
		}
	case !s.isMember(r, e.By):
		return false, ErrNotMember
	case r.kind == Direct:
		return false, errDirectMembers
	case r.kind == Channel && s.owner(r) != e.By:
		return false, fmt.Errorf("%w: only the owner can add other users to a channel", ErrForbidden)
	}
	if s.isMember(r, e.Target) {
		return true, nil
	}
	if err := e.checkNotGone(e.Target); err != nil {
		return false, err
	}
	if s.IsBlocking(e.Target, e.By) {
		return false, ErrBlocked
	}
	if r.memberCount >= MaxMembers {
		return false, fmt.Errorf("%w: the room already has %d members", ErrFull, MaxMembers)
	}
	e.Requests = s.nonContacts(e.By, []string{e.Target})
	return false, s.checkRoomLimits(e.Target, e.By, len(e.Requests) > 0)
}

// checkLeft validates a request to remove a member. If the caller is leaving a direct room, it
// changes e.Kind to LeftDirect.
func (s *State) checkLeft(e *Event) (unchanged bool, err error) {
	r, err := s.roomToModerate(e)
	switch {
	case errors.Is(err, ErrNotMember) && e.By == e.Target:
		return true, nil // the caller has already left
	case err != nil:
		return false, err
	case r.kind == Direct && e.Target == e.By:
		e.Kind = LeftDirect
	case r.kind == Direct:
		return false, errDirectMembers
	case e.Target != e.By && s.owner(r) != e.By && !e.Admin:
		return false, fmt.Errorf("%w: only the room's owner can remove other members", ErrForbidden)
	}
	return !s.isMember(r, e.Target), nil
}

// applyMember applies a Joined or Left event.
func (s *State) applyMember(_ uint32, e *Event) []Update {
	r := s.mutableRoom(e.Room)
	oldOwner := s.owner(r)
	updates := s.setMember(r, e.Target, e.Kind == Joined, e.ID)
	if r.kind != "" && s.owner(r) != oldOwner {
		updates = append(updates, s.roomUpdate(r))
	}
	return append(updates, s.applyChatRequests(r, e)...)
}

// owner returns the room's creator or, once the creator has left, the longest-standing member. Of
// members who joined in the same event, the one whose name sorts first wins. The owner is computed
// from the membership, so all nodes agree on the owner without an event.
//
// Anyone can join a channel, so it does not pass to a subscriber, and its creator remains the owner
// after leaving. Earlier versions did pass it on. A successor who has posted therefore keeps it.
func (s *State) owner(r *room) string {
	creator := s.users[r.creator]
	if creator == nil || r.kind == Direct {
		return r.creator
	}
	if r.membership.get(creator.number) == (toggle{on: true, eventID: r.creationID}) {
		return r.creator // the creator has never left
	}
	owner, ownerJoinedAt := r.creator, ID(0)
	for number, member := range r.membership.all() {
		if !member.on {
			continue
		}
		name := s.userNames[number]
		if r.kind == Channel && name != r.creator && !r.posts.has(number) {
			continue
		}
		joinedEarlier := ownerJoinedAt == 0 || member.eventID < ownerJoinedAt
		winsTie := member.eventID == ownerJoinedAt && name < owner
		if joinedEarlier || winsTie {
			owner, ownerJoinedAt = name, member.eventID
		}
	}
	return owner
}

// applyLeftDirect removes a user from a direct room. A message that the user had not seen when they
// left adds them back to the room. If this node already has such a message, the user therefore
// stays a member.
func (s *State) applyLeftDirect(_ uint32, e *Event) []Update {
	r := s.mutableRoom(e.Room)
	u := s.ensureUser(e.Target)
	if e.ID < r.membership.get(u.number).eventID {
		return nil
	}
	staysMember := s.missedMessage(r, e)
	updates := s.setMember(r, e.Target, staysMember, e.ID)
	return makePrivate(updates)
}

// missedMessage reports whether the room has a message that was missing on the node that wrote e.
func (s *State) missedMessage(r *room, e *Event) bool {
	for range s.missedMessages(r, e, 0, math.MaxUint64) {
		return true
	}
	return false
}

// replayLeftDirect tells the user who left a direct room that they are a member again. Replay calls
// it only for current members, so that user must have rejoined since the event.
func (s *State) replayLeftDirect(name string, e *Event) []Update {
	if e.Target != name {
		return nil
	}
	return []Update{memberUpdate(e.Room, name, true)}
}

// OtherMember returns the other user of a direct room, even if they have left it. It returns false
// if the room does not exist or is not a direct room.
func (s *State) OtherMember(roomID ID, name string) (other string, ok bool) {
	r := s.rooms[roomID]
	if r == nil || r.kind != Direct {
		return "", false
	}
	for _, member := range s.directPair(r) {
		if member != name {
			return member, true
		}
	}
	return "", false
}

// rejoinDirect adds the users who left a direct room back to it. It is called for each new message.
func (s *State) rejoinDirect(r *room) []Update {
	if r.kind != Direct || r.memberCount == len(r.membership) {
		return nil
	}
	var updates []Update
	for _, name := range s.directPair(r) {
		at := r.membership.get(s.users[name].number).eventID
		updates = append(updates, s.setMember(r, name, true, at)...)
	}
	return makePrivate(updates)
}

// replayRejoin returns an update if the Posted event e, which the user's stream missed, might have
// added the user back to a direct room. The first message after the user left has that effect. A
// message that was sent before the user left can have it too, if the message arrived late.
func (s *State) replayRejoin(name string, r *room, e *Event) []Update {
	leftAt := r.membership.get(s.users[name].number).eventID
	if r.kind != Direct || leftAt == r.creationID {
		return nil
	}
	for first := range s.messagesAfter(r, leftAt) {
		if first.id < e.ID {
			return nil // an earlier message had already brought them back
		}
		break
	}
	return []Update{memberUpdate(r.id, name, true)}
}

// makePrivate restricts each update from setMember to the user who joined or left, and returns the
// updates. In a direct room, a user does not learn that the other user has left.
func makePrivate(updates []Update) []Update {
	for i := range updates {
		updates[i].OnlyUser = cmp.Or(updates[i].Subscribe, updates[i].Unsubscribe)
	}
	return updates
}

// setMember adds or removes a member as a result of the given event. It returns an update if the
// membership changed.
func (s *State) setMember(r *room, name string, joined bool, eventID ID) []Update {
	u := s.ensureUser(name)
	member, changed := r.membership.get(u.number).set(joined, eventID)
	r.membership.set(u.number, member)
	if !changed {
		return nil
	}
	update := memberUpdate(r.id, name, joined)
	if joined {
		r.memberCount++
		u.rooms = append(u.rooms, r)
		update.Subscribe = name
	} else {
		r.memberCount--
		u.rooms = slices.DeleteFunc(u.rooms, func(other *room) bool { return other == r })
		update.Unsubscribe = name
	}
	return []Update{update}
}

func (s *State) replayMember(name string, e *Event) []Update {
	updates := []Update{memberUpdate(e.Room, e.Target, s.InRoom(e.Room, e.Target))}
	r := s.rooms[e.Room]
	if e.Kind == Left && r.kind != "" && s.owner(r) != r.creator {
		updates = append(updates, s.roomUpdate(r))
	}
	return append(updates, s.replayChatRequest(name, e)...)
}

// A MemberUpdate announces that a user joined or left a room.
type MemberUpdate struct {
	Room   ID     `json:"room"`
	User   string `json:"user"`
	Joined bool   `json:"joined"`
}

func memberUpdate(roomID ID, name string, joined bool) Update {
	return Update{Name: "member", Room: roomID, Data: MemberUpdate{roomID, name, joined}}
}
