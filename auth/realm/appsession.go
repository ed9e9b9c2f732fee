package realm

import (
	"maps"
	"math"
	"slices"
)

// UseBoundGrant is UseGrant for an app session that ends together with the login session in which
// its code was issued.
type UseBoundGrant struct{ UseGrant }

// RevokeClient removes a client together with its sessions, its unused codes, its logout endpoint
// and the users' consents. Errors: Unknown. Result: Ended.
type RevokeClient struct{ RemoveClient }

func (q *UseBoundGrant) apply(s *State) Result {
	grant := s.grants[q.Session]
	result := q.UseGrant.apply(s)
	if result.Code == Done {
		s.boundTo[q.Session] = grant.LogIn
	}
	return result
}

func (q *RevokeClient) apply(s *State) Result {
	result := q.RemoveClient.apply(s)
	if result.Code != Done {
		return result
	}
	var sessions []*session
	for _, x := range s.sessions {
		if x.Client == q.ID && x.Ended == 0 {
			sessions = append(sessions, x)
		}
	}
	slices.SortFunc(sessions, compareSessions)
	for _, x := range sessions {
		s.end(x, endedByClientRemoval, q.By, q.Address)
	}
	delete(s.logoutEndpoints, q.ID)
	maps.DeleteFunc(s.grants, func(_ SessionID, g *Grant) bool { return g.Client == q.ID })
	for user := range s.consents {
		s.forgetConsent(user, q.ID)
	}
	result.Ended = len(sessions)
	return result
}

// endBound ends the app sessions that are bound to a login session.
func (s *State) endBound(login *session, by, address string) {
	var bound []*session
	for _, x := range s.users[login.User].alive {
		if s.boundTo[x.ID] == login.ID {
			bound = append(bound, x)
		}
	}
	slices.SortFunc(bound, compareSessions)
	for _, x := range bound {
		s.end(x, endedWithLogIn, by, address)
	}
}

func (s *State) boundRows(c *coder) {
	type row struct{ app, login SessionID }
	var rows []row
	for app, login := range s.boundTo {
		rows = append(rows, row{app, login})
	}
	slices.SortFunc(rows, func(a, b row) int { return slices.Compare(a.app[:], b.app[:]) })
	list(c, &rows, "bound sessions", math.MaxInt32, 2*len(SessionID{}), func(c *coder, r *row) {
		c.fixed(r.app[:])
		c.fixed(r.login[:])
		if c.reading {
			s.boundTo[r.app] = r.login
		}
	})
}
