package room

// CanErase reports whether e is a Posted or Edited event whose content no user can see anymore,
// because the message (or its original) was deleted or has expired.
func (s *State) CanErase(e *Event) bool {
	r := s.rooms[e.Room]
	if r == nil || (e.Kind != Posted && e.Kind != Edited) {
		return false
	}
	m := s.loadOriginal(r, e.MessageID())
	return s.isDeleted(r, m) || s.isExpired(r, m.id)
}

// Erase removes the message content from the event. It returns false if the event was already
// erased. The author, the time, the room and the idempotency hashes remain, because every node
// needs them to compute the same state.
func (e *Event) Erase() (changed bool) {
	if e.Erased {
		return false
	}
	e.Text = ""
	e.ReplyTo = 0
	e.Attachments = nil
	e.Type = ""
	e.Data = nil
	e.Erased = true
	return true
}
