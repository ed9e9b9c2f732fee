package room

import "slices"

// MembersToNotify returns the sorted names of the members who should be notified of a message. It
// leaves out:
//   - the author
//   - members who have read the message or cannot see it
//   - members who have muted the room
//   - in a group or channel, members who have not accepted their chat request yet
func (s *State) MembersToNotify(roomID, messageID ID) []string {
	r := s.rooms[roomID]
	if r == nil {
		return nil
	}
	m, found := s.lookup(r, messageID)
	if !found || s.isDeleted(r, m) {
		return nil
	}
	var names []string
	for number, member := range r.membership.all() {
		if member.on && s.shouldNotify(r, s.usersByNumber[number], m) {
			names = append(names, s.userNames[number])
		}
	}
	slices.Sort(names)
	return names
}

// ShouldNotify reports whether MembersToNotify would include the named user.
func (s *State) ShouldNotify(roomID, messageID ID, name string) bool {
	r := s.rooms[roomID]
	if r == nil || !s.isMember(r, name) {
		return false
	}
	m, found := s.lookup(r, messageID)
	return found && !s.isDeleted(r, m) && s.shouldNotify(r, s.users[name], m)
}

func (s *State) shouldNotify(r *room, u *user, m messageInfo) bool {
	return !r.isQuietFor(u) && s.isUnread(r, u, m) && s.canSee(u, r, m)
}

// isQuietFor reports whether the user has muted the room, or has yet to accept a group or channel.
// A chat request in a direct room is not quiet, because a seller wants to hear from a new buyer.
func (r *room) isQuietFor(u *user) bool {
	return r.settings.get(u.number).Muted || (r.kind != Direct && r.isRequestFor(u))
}

// Recipients returns the current version of a message, and the subset of the users who are still
// allowed to be notified of it. These are the members who can see the message and do not block its
// author. A deleted message has no recipients. found is false if the state does not have the
// message.
func (s *State) Recipients(
	roomID, messageID ID, names []string,
) (ref MessageRef, recipients []string, found bool) {
	r := s.rooms[roomID]
	if r == nil {
		return MessageRef{}, nil, false
	}
	m, found := s.lookup(r, messageID)
	if !found {
		return MessageRef{}, nil, false
	}
	ref = s.messageRef(r, m)
	if ref.Deleted {
		return ref, nil, true
	}
	for _, name := range names {
		// canSee is not enough here, because it allows messages that were sent before the block.
		if s.isMember(r, name) && s.canSee(s.users[name], r, m) && !s.IsBlocking(name, ref.Author) {
			recipients = append(recipients, name)
		}
	}
	return ref, recipients, true
}

// NotificationText returns the message's text, or a paper clip if it has only attachments.
func (m Message) NotificationText() string {
	if isBlank(m.Text) {
		return "📎"
	}
	return m.Text
}
