package room

import "slices"

// MessageID returns the ID of the message that the event posts, edits or deletes. It returns 0 for
// other kinds of events.
func (e *Event) MessageID() ID {
	switch e.Kind {
	case Posted:
		return e.ID
	case Edited, Deleted:
		return e.Message
	}
	return 0
}

// Messages returns the current version of the given messages, in order and without repeats. It
// skips messages that the user cannot see. Each message is followed by its duplicates, which are
// marked as deleted so that a client removes them. Messages fails with ErrRoomUnknown or
// ErrNotMember.
func (s *State) Messages(roomID ID, name string, ids []ID) ([]MessageRef, error) {
	r, err := s.roomForMember(roomID, name)
	if err != nil {
		return nil, err
	}
	var refs []MessageRef
	u := s.users[name]
	for _, id := range ids {
		m, found := s.lookup(r, id)
		if !found || !s.canSee(u, r, m) {
			continue
		}
		if slices.ContainsFunc(refs, func(ref MessageRef) bool { return ref.ID == m.id }) {
			continue
		}
		refs = append(refs, s.messageRef(r, m))
		for _, duplicate := range s.duplicatesOf(r, m) {
			refs = append(refs, MessageRef{ID: duplicate.id, Author: s.userNames[m.author], Deleted: true})
		}
	}
	return refs, nil
}
