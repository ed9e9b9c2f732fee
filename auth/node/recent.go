package node

import (
	"errors"
	"time"

	"dongne/auth/realm"
)

// recentMax is how long after a log-in its session may change how the user logs in.
const recentMax = 15 * time.Minute

// ErrRecent: whoever came by a session that is open somewhere must not make the account his own.
var ErrRecent = errors.New("for this, log in again: it was a while ago")

// recent returns ErrRecent unless a login opened the request's session a moment ago. A session that was
// exchanged for a token of an older system never counts.
func (n *Node) recent(from From) error {
	var x realm.Session
	var u realm.User
	n.read(func(s *realm.State) {
		x, _ = s.Session(from.Session)
		u, _ = s.User(x.User)
	})
	if x.Created == 0 || u.LoggedIn < x.Created || n.config.Now().Sub(time.UnixMilli(x.Created)) > recentMax {
		return ErrRecent
	}
	return nil
}
