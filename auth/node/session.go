package node

import (
	"context"

	"dongne/auth/realm"
)

// session returns a session, alive or not, and whether it is known.
func (n *Node) session(id realm.SessionID) (x realm.Session, known bool) {
	n.read(func(s *realm.State) { x, known = s.Session(id) })
	return x, known
}

// SessionActive reports whether a session or API key is still valid, after everything that was
// acknowledged anywhere before the call. Disabling or deleting a user ends all their sessions.
func (n *Node) SessionActive(ctx context.Context, id realm.SessionID) (bool, error) {
	if err := n.fresh(ctx); err != nil {
		return false, err
	}
	x, known := n.session(id)
	return known && x.Alive(n.config.Now().UnixMilli()), nil
}
