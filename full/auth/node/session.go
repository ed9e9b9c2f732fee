package node

import (
	"context"

	"dongne/full/auth/realm"
)

// Session returns the session with the given ID, even if it has ended or expired, and reports
// whether the state has that session.
func (n *Node) Session(id realm.SessionID) (sess realm.Session, known bool) {
	n.Read(func(s *realm.State) { sess, known = s.Session(id) })
	return sess, known
}

// SessionStatus is the current state of a session or API key.
type SessionStatus struct {
	Active bool     // also false if the user is disabled or deleted, which ends all their sessions
	Groups []string // the groups that a new access token would have; nil if not active
}

// SessionStatus returns a session's status. It reflects every write that any process acknowledged
// before the call.
func (n *Node) SessionStatus(ctx context.Context, id realm.SessionID) (SessionStatus, error) {
	if err := n.CatchUp(ctx); err != nil {
		return SessionStatus{}, err
	}
	sess, known := n.Session(id)
	if !known || !n.isActive(&sess) {
		return SessionStatus{}, nil
	}
	var c Client
	n.Read(func(s *realm.State) { c = n.findClient(s, sess.Client) })
	status := SessionStatus{Active: true}
	if !sess.IsApp() || c.App.FirstParty { // a third-party app's tokens have no groups
		status.Groups = intersect(n.User(sess.User).Groups, n.grantedScope(&sess))
	}
	return status, nil
}

// isActive reports whether a session has neither ended nor expired, and its app, if any, still exists.
func (n *Node) isActive(sess *realm.Session) bool {
	removed := false
	n.Read(func(s *realm.State) { removed = n.appRemoved(s, sess) })
	return !removed && sess.Alive(n.config.Now().UnixMilli())
}

// appRemoved reports whether a session belongs to an app that is no longer registered. The realm
// normally revokes such sessions, but not if the app was deleted from CLIENTS, or was removed by an
// older release.
func (n *Node) appRemoved(s *realm.State, sess *realm.Session) bool {
	if !sess.IsApp() {
		return false
	}
	c := n.findClient(s, sess.Client)
	// A session that is older than the app belongs to an earlier app with the same ID.
	return c.App.Redirects == nil || sess.Created < c.App.Created
}
