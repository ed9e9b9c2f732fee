package room

import (
	"fmt"
	"slices"
	"time"
)

// Two users are contacts if they share a direct room or a group that both have accepted. When a
// non-contact adds a user to a room, the room is a chat request for that user until they accept it.
// They can accept it explicitly, by replying, or by marking a message as read. Such a room is
// listed and counted like any other, because some clients do not support chat requests.
//
// The node that handles the non-contact's request lists the recipients in Event.Requests, so all
// nodes agree on who they are. Events that were written before chat requests existed lack that
// field, and never create a chat request.

// A chatRequest records when a user last received a chat request for a room, and when they last
// accepted the room.
type chatRequest struct {
	requestedAt, acceptedAt ID     // event IDs, or 0 for never
	sender                  uint32 // the number of the user who sent the last request
}

// isRequestFor reports whether the room is a chat request that the user has not accepted yet. In a
// group, an acceptance lasts until a non-contact adds the user again. In a direct room it is
// permanent, so two users who send each other a request concurrently need not accept again.
func (r *room) isRequestFor(u *user) bool {
	request := r.requests.get(u.number)
	if request.requestedAt == 0 {
		return false
	}
	if request.acceptedAt == 0 {
		return true
	}
	return r.kind != Direct && request.acceptedAt < request.requestedAt
}

// DirectRequestRecipients returns the members for whom a direct room is a pending chat request. It
// returns nil for any other room.
func (s *State) DirectRequestRecipients(roomID ID) []string {
	r := s.rooms[roomID]
	if r == nil || r.kind != Direct {
		return nil
	}
	return slices.DeleteFunc(s.members(r), func(name string) bool {
		return !r.isRequestFor(s.users[name])
	})
}

// requester returns the sender of the user's pending chat request for a room, or "" if there is
// none. It also returns "" if the user has left and then rejoined without a new request, for example
// because a contact added them.
func (s *State) requester(r *room, u *user) string {
	if !r.isRequestFor(u) {
		return ""
	}
	request := r.requests.get(u.number)
	if r.kind != Direct && r.membership.get(u.number).eventID > request.requestedAt {
		return ""
	}
	return s.userNames[request.sender]
}

// isUnlistedRequest reports whether the room is a pending chat request that the user's lists and
// searches omit, because its sender is blocked or silenced, or the room's creator is blocked.
func (s *State) isUnlistedRequest(r *room, u *user, now time.Time) bool {
	if !r.isRequestFor(u) {
		return false
	}
	return s.isBlockedRequest(r, u) || s.isSilenced(s.requester(r, u), now)
}

// isBlockedRequest reports whether the room is a pending chat request whose sender or creator the
// user blocks.
func (s *State) isBlockedRequest(r *room, u *user) bool {
	if len(u.blocks) == 0 || !r.isRequestFor(u) {
		return false
	}
	return u.blocks[s.requester(r, u)].on || u.blocks[r.creator].on
}

// hasBlockedRequest reports whether isBlockedRequest is true for any user. r may be nil.
func (s *State) hasBlockedRequest(r *room) bool {
	if r == nil || len(s.usersWithBlocks) == 0 {
		return false
	}
	for number := range r.requests.all() {
		if s.isBlockedRequest(r, s.usersByNumber[number]) {
			return true
		}
	}
	return false
}

// nonContacts returns the users in names who are neither the sender nor the sender's contacts.
func (s *State) nonContacts(senderName string, names []string) []string {
	sender := s.users[senderName]
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		if name == senderName {
			return true
		}
		other := s.users[name]
		return sender != nil && other != nil && areContacts(sender, other)
	})
}

func areContacts(a, b *user) bool {
	if len(a.rooms) > len(b.rooms) {
		a, b = b, a // scan the smaller set
	}
	for _, r := range a.rooms {
		shared := (r.kind == Direct || r.kind == Group) && r.membership.get(b.number).on
		if shared && !r.isRequestFor(a) && !r.isRequestFor(b) {
			return true
		}
	}
	return false
}

// checkRoomLimits returns ErrFull if the sender cannot add the named user to another room.
// isRequest specifies whether that room would be a chat request for the user.
//
// Pending chat requests do not count toward MaxRoomsPerUser, so that a flood of requests cannot
// prevent the user's contacts from adding the user to rooms. They have a separate limit,
// MaxChatRequests. MaxChatRequestsPerSender prevents one non-contact from using up that limit.
func (s *State) checkRoomLimits(name, sender string, isRequest bool) error {
	u := s.users[name]
	if u == nil || len(u.rooms) < MaxChatRequestsPerSender {
		return nil // too few rooms to reach any limit
	}
	if !isRequest && len(u.rooms) < MaxRoomsPerUser {
		return nil
	}
	pending, fromSender := 0, 0
	for _, r := range u.rooms {
		if r.isRequestFor(u) {
			pending++
			if r.creator == sender || s.isMember(r, sender) {
				fromSender++
			}
		}
	}
	switch {
	case isRequest && fromSender >= MaxChatRequestsPerSender:
		return fmt.Errorf("%w: %q already has %d pending chat requests from you",
			ErrFull, name, MaxChatRequestsPerSender)
	case isRequest && pending >= MaxChatRequests:
		return fmt.Errorf("%w: %q already has %d pending chat requests", ErrFull, name, MaxChatRequests)
	case len(u.rooms)-pending >= MaxRoomsPerUser:
		return fmt.Errorf("%w: %q is already in %d rooms", ErrFull, name, MaxRoomsPerUser)
	}
	return nil
}

// applyChatRequests records the chat requests that an event sends. By sending them, the sender
// accepts the room.
func (s *State) applyChatRequests(r *room, e *Event) []Update {
	if len(e.Requests) == 0 {
		return nil
	}
	updates := s.markAccepted(r, e.By, e.ID)
	for _, name := range e.Requests {
		u := s.ensureUser(name)
		request := r.requests.get(u.number)
		if e.ID > request.requestedAt {
			request.requestedAt = e.ID
			request.sender = s.users[e.By].number
		}
		r.requests.set(u.number, request)
		if r.isRequestFor(u) {
			updates = append(updates, s.settingsUpdate(r, name, u))
		}
	}
	s.recordSentRequests(s.ensureUser(e.By), sentRequests{eventID: e.ID, count: len(e.Requests)})
	return updates
}

// replayChatRequest returns an update if the event sent the user a chat request that is still
// pending.
func (s *State) replayChatRequest(name string, e *Event) []Update {
	r, u := s.rooms[e.Room], s.users[name]
	if slices.Contains(e.Requests, name) && r.isRequestFor(u) {
		return []Update{s.settingsUpdate(r, name, u)}
	}
	return nil
}

// replayAcceptance returns an update if the named user accepted a chat request on another device,
// in an event that the user's stream missed. The author argument is the user who caused that event,
// and the accepts argument is the event's Accepts flag.
func (s *State) replayAcceptance(name, author string, roomID ID, accepts bool) []Update {
	if !accepts || name != author {
		return nil
	}
	return []Update{s.settingsUpdate(s.rooms[roomID], name, s.users[name])}
}

// markAccepted records that a user accepted a room in the given event. It returns an update if the
// acceptance resolves a pending chat request.
func (s *State) markAccepted(r *room, name string, eventID ID) []Update {
	u := s.ensureUser(name)
	wasPending := r.isRequestFor(u)
	request := r.requests.get(u.number)
	request.acceptedAt = max(request.acceptedAt, eventID)
	r.requests.set(u.number, request)
	if !wasPending || r.isRequestFor(u) {
		return nil
	}
	return []Update{s.settingsUpdate(r, name, u)}
}

func (s *State) checkAccepted(e *Event) (unchanged bool, err error) {
	r, err := s.roomForMember(e.Room, e.By)
	if err != nil {
		return false, err
	}
	return !r.isRequestFor(s.users[e.By]), nil
}

func (s *State) applyAccepted(_ uint32, e *Event) []Update {
	return s.markAccepted(s.mutableRoom(e.Room), e.By, e.ID)
}

// sentRequests records how many chat requests one event sent.
type sentRequests struct {
	eventID ID
	count   int
}

const day = 24 * time.Hour

// recordSentRequests adds to a user's sent chat requests and drops the ones older than a day.
func (s *State) recordSentRequests(u *user, sent sentRequests) {
	if u.sentRequests == nil {
		s.usersWithRequests = append(s.usersWithRequests, u)
	}
	u.sentRequests = append(u.sentRequests, sent)
	cutoff := s.newestMillis - day.Milliseconds()
	u.sentRequests = slices.DeleteFunc(u.sentRequests, func(old sentRequests) bool {
		return old.eventID.UnixMilli() < cutoff
	})
}

// CountChatRequests returns how many chat requests a user sent in the 24 hours before the given
// time.
func (s *State) CountChatRequests(name string, now time.Time) int {
	u := s.users[name]
	if u == nil {
		return 0
	}
	n := 0
	for _, sent := range u.sentRequests {
		if now.Sub(sent.eventID.Time()) < day {
			n += sent.count
		}
	}
	return n
}
