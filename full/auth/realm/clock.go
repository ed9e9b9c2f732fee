package realm

import (
	"container/heap"
	"slices"
	"time"

	"dongne/full/internal/sharedlog"
)

// SetClock implements sharedlog.Timed. All times in the state are wall-clock times.
func (m Machine) SetClock(c sharedlog.Clock) { m.State.clock = c }

// Correct implements sharedlog.Timed. It moves the state's timestamps back to the corrected time.
func (m Machine) Correct(correctTime, _ int64) {
	m.State.rewindClock(m.State.clock.TimeOfDay(correctTime) / int64(time.Millisecond))
}

// rewindClock repairs the state after a server's clock was ahead. It limits every timestamp to the
// value that it would have if the user, session or other object had been created at the given time.
func (s *State) rewindClock(now int64) {
	s.now = min(s.now, now)
	// clamp limits each time to now + life.
	clamp := func(life time.Duration, times ...*int64) {
		for _, t := range times {
			*t = min(*t, now+life.Milliseconds())
		}
	}
	for _, u := range s.users {
		clamp(0, &u.Created, &u.Changed, &u.LoggedIn)
		u.Methods = slices.Clone(u.Methods) // readers may still hold the old list
		for i := range u.Methods {
			clamp(0, &u.Methods[i].At)
		}
		if u.reset != nil {
			clamp(ResetLife, &u.reset.expires)
		}
	}
	for _, sess := range s.sessions {
		idleLife, maxLife := IdleLife, SessionLife
		if sess.APIKey() { // It is never refreshed, and its owner has chosen its lifetime.
			maxLife = time.Duration(sess.Expires-sess.Created) * time.Millisecond
			idleLife = maxLife
		}
		clamp(0, &sess.Created, &sess.Used, &sess.Rotated, &sess.Ended)
		clamp(idleLife, &sess.Expires)
		clamp(maxLife, &sess.MaxExpires)
	}
	for i := range s.grace {
		clamp(0, &s.grace[i].rotated)
	}
	for _, keys := range [][]Key{s.keys, s.idKeys} {
		for i := range keys {
			clamp(0, &keys[i].Published)
			clamp(maxKeyCacheTime, &keys[i].Signs)
			if i > 0 {
				keys[i-1].Retires = keys[i].predecessorRetirement()
			}
		}
	}
	for id, c := range s.clients {
		clamp(0, &c.Created)
		s.clients[id] = c
	}
	for _, c := range s.grants {
		clamp(GrantLife, &c.Expires)
	}
	// Modify copies, because readers may still hold the old slices.
	s.revocations, s.events = slices.Clone(s.revocations), slices.Clone(s.events)
	for i := range s.revocations {
		clamp(MaxRevokedTokenLife+Skew, &s.revocations[i].Expires)
	}
	for i := range s.events {
		clamp(0, &s.events[i].At)
	}
	for _, l := range s.legacy {
		clamp(0, &l.Exchanged)
		clamp(MaxLegacyLife, &l.Expires)
	}
	for _, pending := range s.codes {
		clamp(ProviderLife, &pending.expires)
	}
	s.codesDue.rebuild()
	s.rewindNames(clamp)
	s.sessionsDue.rebuild()
	s.legacyDue.rebuild()
}

// rebuild recomputes all deadlines and reorders the heap. Call it after a deadline has become
// earlier.
func (d *deadlines[T]) rebuild() {
	for i := range d.heap {
		d.heap[i].time = d.heap[i].value.deadline()
	}
	heap.Init(&d.heap)
}
