package realm

import "testing"

// A position is usable until its event is dropped from the audit log.
func TestStatusEventsAtTheLimit(t *testing.T) {
	s := New()
	s.limits.events = 3
	positions := []AuditPosition{s.AuditPosition()}
	for _, kind := range []string{EventDisabled, EventLogIn, EventEnabled, EventLogIn, EventUserRemoved} {
		s.now++
		s.addEvent(Event{Kind: kind, User: "ana"})
		positions = append(positions, s.AuditPosition())
	}
	// Case i is the expected result for the position after event i, and case 0 is for the start.
	// Only the last three of the five events are still in memory.
	for i, want := range []struct {
		events int
		ok     bool
	}{
		{ok: false},
		{ok: false},
		{ok: false},
		{events: 1, ok: true},
		{events: 1, ok: true},
		{events: 0, ok: true},
	} {
		events, ok := s.StatusEvents(positions[i])
		if len(events) != want.events || ok != want.ok {
			t.Errorf("StatusEvents(after event %d) = %d events, %v; want %+v", i, len(events), ok, want)
		}
	}
}
