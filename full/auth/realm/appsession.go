package realm

import (
	"maps"
	"math"
	"slices"
)

// UseBoundGrant is like UseGrant, but binds the app's new session to the login session in which the
// authorization code was issued. Revoking the login session then revokes the app's session too.
type UseBoundGrant struct{ UseGrant }

// RevokeClient removes a client. It also revokes the client's sessions, and deletes its unused
// authorization codes, its logout endpoint and the users' consents. Errors: Unknown. Result: Ended.
type RevokeClient struct{ RemoveClient }

func (req *UseBoundGrant) apply(s *State) Result {
	grant := s.grants[req.Session]
	result := req.UseGrant.apply(s)
	if result.Code == Done {
		s.boundTo[req.Session] = grant.LogIn
	}
	return result
}

func (req *RevokeClient) apply(s *State) Result {
	result := req.RemoveClient.apply(s)
	if result.Code != Done {
		return result
	}
	var sessions []*session
	for _, sess := range s.sessions {
		if sess.Client == req.ID && sess.Ended == 0 {
			sessions = append(sessions, sess)
		}
	}
	slices.SortFunc(sessions, compareSessions)
	for _, sess := range sessions {
		s.revokeSession(sess, endedByClientRemoval, req.By, req.Address)
	}
	delete(s.logoutEndpoints, req.ID)
	maps.DeleteFunc(s.grants, func(_ SessionID, g *Grant) bool { return g.Client == req.ID })
	for user := range s.consents {
		s.deleteConsent(user, req.ID)
	}
	result.Ended = len(sessions)
	return result
}

// revokeBoundSessions revokes the app sessions that are bound to a login session.
func (s *State) revokeBoundSessions(login *session, by, address string) {
	var bound []*session
	for _, sess := range s.users[login.User].alive {
		if s.boundTo[sess.ID] == login.ID {
			bound = append(bound, sess)
		}
	}
	slices.SortFunc(bound, compareSessions)
	for _, sess := range bound {
		s.revokeSession(sess, endedWithLogIn, by, address)
	}
}

// boundRows encodes or decodes the snapshot section that links app sessions to login sessions.
func (s *State) boundRows(c *coder) {
	type row struct{ app, login SessionID }
	var rows []row
	for app, login := range s.boundTo {
		rows = append(rows, row{app, login})
	}
	slices.SortFunc(rows, func(a, b row) int { return slices.Compare(a.app[:], b.app[:]) })
	codeList(c, &rows, "bound sessions", math.MaxInt32, 2*len(SessionID{}), func(c *coder, r *row) {
		c.fixed(r.app[:])
		c.fixed(r.login[:])
		if c.reading {
			s.boundTo[r.app] = r.login
		}
	})
}
