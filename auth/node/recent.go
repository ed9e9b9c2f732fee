package node

import (
	"errors"
	"time"
)

// maxRecentLoginAge is how long after a log-in its session may change how the user logs in.
const maxRecentLoginAge = 15 * time.Minute

// ErrLoginNotRecent: whoever came by a session that is open somewhere must not make the account his own.
var ErrLoginNotRecent = errors.New("this action requires a recent login; log in again")

// requireRecentLogin returns ErrLoginNotRecent unless a login opened the request's session a moment ago. A session that was
// exchanged for a token of an older system never counts.
func (n *Node) requireRecentLogin(from Requester) error {
	sess, known := n.Session(from.Session)
	age := n.config.Now().Sub(time.UnixMilli(sess.Created))
	if !known || n.User(sess.User).LoggedIn < sess.Created || age > maxRecentLoginAge {
		return ErrLoginNotRecent
	}
	return nil
}
