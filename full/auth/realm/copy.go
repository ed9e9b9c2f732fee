package realm

import (
	"maps"
	"slices"
)

// A Copy holds the data of a snapshot, so that it can be sorted and encoded while the state
// changes. It shares the strings and slices in its rows with the state, which never modifies them.
// Call NewCopy, Capture and Encode once each. Only Capture needs the state.
type Copy struct {
	state    *State // has everything that is stored, except the following rows
	users    []user
	sessions []session
	legacy   []legacy
}

// NewCopy allocates the memory for about this many rows, which takes longer than copying them.
func NewCopy(users, sessions, legacyTokens int) *Copy {
	return &Copy{
		users:    reserveRows[user](users),
		sessions: reserveRows[session](sessions),
		legacy:   reserveRows[legacy](legacyTokens),
	}
}

func reserveRows[T any](count int) []T {
	rows := make([]T, count+count/32) // the state can grow until Capture
	clear(rows)                       // causes the page faults now
	return rows[:0]
}

// RowCounts returns the arguments for NewCopy.
func (s *State) RowCounts() (users, sessions, legacyTokens int) {
	return len(s.users), len(s.sessions), len(s.legacy)
}

// Capture copies the state, which must not change during the call.
func (c *Copy) Capture(s *State) {
	for i, u := range s.usersByCreation {
		c.users = append(c.users, *u)
		if u.reset != nil {
			code := *u.reset
			c.users[i].reset = &code
		}
	}
	// The heap has the sessions that are not revoked. It is faster to read than the map, because
	// its order is closer to their order in memory.
	for _, item := range s.sessionsDue.heap {
		c.sessions = append(c.sessions, *item.value)
	}
	for _, r := range s.revocations {
		if sess := s.sessions[r.ID]; sess != nil {
			c.sessions = append(c.sessions, *sess)
		}
	}
	for _, l := range s.legacy {
		c.legacy = append(c.legacy, *l)
	}
	to := New()
	to.position = s.position
	to.now = s.now
	to.requestCount = s.requestCount
	to.keys = slices.Clone(s.keys)
	to.idKeys = slices.Clone(s.idKeys)
	to.revocations = s.revocations
	to.revocationSeq = s.revocationSeq
	to.events = slices.Clone(s.events)
	to.eventSeq = s.eventSeq
	to.stages = maps.Clone(s.stages)
	to.clients = maps.Clone(s.clients)
	to.consents = maps.Clone(s.consents)
	to.boundTo = maps.Clone(s.boundTo)
	to.codes = cloneRows(s.codes)
	to.grants = cloneRows(s.grants)
	to.invitations = cloneRows(s.invitations)
	to.names.reserved = cloneRows(s.names.reserved)
	to.names.retired = maps.Clone(s.names.retired)
	to.names.deletions = slices.Clone(s.names.deletions)
	to.names.deletionSeq = s.names.deletionSeq
	to.logoutEndpoints = maps.Clone(s.logoutEndpoints)
	for client, queue := range s.logoutQueues {
		to.logoutQueues[client] = &logoutQueue{queue.endpoint, slices.Clone(queue.logouts)}
	}
	c.state = to
}

func cloneRows[K comparable, V any](rows map[K]*V) map[K]*V {
	clones := make(map[K]*V, len(rows))
	for key, row := range rows {
		clone := *row
		clones[key] = &clone
	}
	return clones
}

// Encode returns the bytes that [State.Snapshot] would have returned during Capture.
func (c *Copy) Encode() []byte {
	s := c.state
	s.users = make(map[string]*user, len(c.users))
	s.sessions = make(map[SessionID]*session, len(c.sessions))
	for i := range c.users {
		u := &c.users[i]
		s.users[u.ID] = u
		s.usersByCreation = append(s.usersByCreation, u)
		s.indexMethods(u)
	}
	for i := range c.sessions {
		s.sessions[c.sessions[i].ID] = &c.sessions[i]
	}
	for i := range c.legacy {
		s.legacy[c.legacy[i].hash] = &c.legacy[i]
	}
	return s.Snapshot()
}
