package node

import (
	"context"

	"dongne/auth/realm"
)

// Session returns a session, alive or not, and whether it is known.
func (n *Node) Session(id realm.SessionID) (x realm.Session, known bool) {
	n.Read(func(s *realm.State) { x, known = s.Session(id) })
	return x, known
}

// SessionStatus is the current state of a session or API key.
type SessionStatus struct {
	Active bool     // disabling or deleting a user ends all their sessions
	Groups []string // that a new access token would have; none if it is not active
}

// SessionStatus returns the status after everything that was acknowledged anywhere before the call.
func (n *Node) SessionStatus(ctx context.Context, id realm.SessionID) (SessionStatus, error) {
	if err := n.Fresh(ctx); err != nil {
		return SessionStatus{}, err
	}
	x, known := n.Session(id)
	if !known || !n.active(&x) {
		return SessionStatus{}, nil
	}
	var c Client
	n.Read(func(s *realm.State) { c = n.client(s, x.Client) })
	status := SessionStatus{Active: true}
	if !x.IsApp() || c.App.FirstParty { // a third-party app's tokens have no groups
		status.Groups = intersect(n.User(x.User).Groups, n.grantedScope(&x))
	}
	return status, nil
}

// active reports whether a session has neither ended nor expired, and its app, if any, still exists.
func (n *Node) active(x *realm.Session) bool {
	removed := false
	n.Read(func(s *realm.State) { removed = n.appRemoved(s, x) })
	return !removed && x.Alive(n.config.Now().UnixMilli())
}

// appRemoved reports whether a session belongs to an app that is no longer registered. The realm
// does not end such a session if the app was removed from CLIENTS, or by an older version.
func (n *Node) appRemoved(s *realm.State, x *realm.Session) bool {
	if !x.IsApp() {
		return false
	}
	c := n.client(s, x.Client)
	return c.App.Redirects == nil || x.Created < c.App.Created
}
