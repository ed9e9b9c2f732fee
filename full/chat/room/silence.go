package room

import (
	"fmt"
	"time"
)

// An administrator can silence a user for a number of days. The latest Silenced event for a user
// wins, and one with 0 days lifts the silence. A silence rejects new requests, and unlists the
// user's channels and chat requests. Messages that a node has already accepted remain visible.

type silence struct {
	eventID ID   // the latest Silenced event
	until   Time // 0 if the silence was lifted
}

// SilenceBody is the body of a request to silence a user.
type SilenceBody struct {
	Days int `json:"days"`
}

// Fill implements Body.
func (b SilenceBody) Fill(e *Event) error {
	if b.Days < 1 || b.Days > MaxSilenceDays {
		return invalidf("days must be between 1 and %d, not %d", MaxSilenceDays, b.Days)
	}
	e.Days = b.Days
	return nil
}

func (s *State) applySilenced(_ uint32, e *Event) []Update {
	next := silence{eventID: e.ID}
	if e.Days > 0 {
		next.until = e.createdAt() + Time(e.Days)*Time(day/time.Millisecond)
	}
	u := s.ensureUser(e.Target)
	if next.eventID > s.silences[u.number].eventID {
		s.silences[u.number] = next
	}
	return nil
}

func (s *State) isSilenced(name string, now time.Time) bool {
	u := s.users[name]
	return u != nil && s.silences[u.number].until > Time(now.UnixMilli())
}

// CheckSilence returns ErrSilenced if the user is silenced at the given time. The error message
// includes the time at which the silence ends. Accept cannot do this check, because it knows only
// the time in the event's ID, which can be ahead of the real time.
func (s *State) CheckSilence(name string, now time.Time) error {
	if !s.isSilenced(name, now) {
		return nil
	}
	until, _ := s.silences[s.users[name].number].until.MarshalText() // never fails
	return fmt.Errorf("%w until %s", ErrSilenced, until)
}

// ForbiddenWhenSilenced reports whether the event shows text to other users or adds them to a room.
// A silenced user is not allowed to do either.
func (e *Event) ForbiddenWhenSilenced() bool {
	switch e.Kind {
	case Posted, Edited, Created, Renamed, DataChanged:
		return true
	case Joined:
		return e.Target != e.By
	}
	return false
}
