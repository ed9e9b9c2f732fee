package node

import (
	"context"

	"dongne/auth/realm"
)

// Session returns a session, alive or not, and whether it is known.
func (n *Node) Session(id realm.SessionID) (x realm.Session, known bool) {
	n.read(func(s *realm.State) { x, known = s.Session(id) })
	return x, known
}

// SessionActive reports whether a session or API key is still valid, after everything that was
// acknowledged anywhere before the call. Disabling or deleting a user ends all their sessions.
func (n *Node) SessionActive(ctx context.Context, id realm.SessionID) (bool, error) {
	if err := n.fresh(ctx); err != nil {
		return false, err
	}
	x, known := n.Session(id)
	return known && n.active(&x), nil
}

// active reports whether a session has neither ended nor expired, and its app, if any, still exists.
func (n *Node) active(x *realm.Session) bool {
	removed := false
	n.read(func(s *realm.State) { removed = n.appRemoved(s, x) })
	return !removed && x.Alive(n.config.Now().UnixMilli())
}

// appRemoved reports whether a session belongs to an app that is no longer registered. The realm
// does not end such a session if the app was removed from CLIENTS, or by an older version.
func (n *Node) appRemoved(s *realm.State, x *realm.Session) bool {
	if !x.App() {
		return false
	}
	c, _ := n.client(s, x.Client)
	return c.App.Redirects == nil || x.Created < c.App.Created
}
