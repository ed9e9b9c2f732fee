package realm

// An AuditPosition is the place in the audit trail after the event with the number Seq. The zero
// value is the start of the trail.
//
// After a backup is restored, new events reuse the sequence numbers of the events that were lost.
// The time in At distinguishes a new event from a lost one with the same number.
type AuditPosition struct {
	Seq uint64
	At  int64 // the event's time
}

// Position returns the place after the event.
func (e *Event) Position() AuditPosition { return AuditPosition{e.Seq, e.At} }

// AuditPosition returns the place after the newest event.
func (s *State) AuditPosition() AuditPosition {
	if len(s.events) == 0 {
		return AuditPosition{}
	}
	return s.events[len(s.events)-1].Position()
}

// StatusEvents returns the events that disabled, enabled or removed a user after the given
// position, oldest first. It returns false if the position is too old, or is not a place in this
// audit trail.
func (s *State) StatusEvents(after AuditPosition) (found []Event, ok bool) {
	dropped := s.eventSeq - uint64(len(s.events))
	switch {
	case after.Seq == 0:
		ok = dropped == 0
	case dropped < after.Seq && after.Seq <= s.eventSeq:
		ok = s.events[after.Seq-dropped-1].Position() == after
	}
	if !ok {
		return nil, false
	}
	for _, e := range s.events[after.Seq-dropped:] {
		if e.Kind == EventDisabled || e.Kind == EventEnabled || e.Kind == EventUserRemoved {
			found = append(found, e)
		}
	}
	return found, true
}
