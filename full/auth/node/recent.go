package node

import (
	"errors"
	"time"
)

// maxRecentLoginAge is how long after a login the session is allowed to change the user's login
// methods.
const maxRecentLoginAge = 15 * time.Minute

// ErrLoginNotRecent is the error for a sensitive action in a session whose login is too old. The
// rule keeps someone who finds an open session from taking over the account.
var ErrLoginNotRecent = errors.New("this action requires a recent login; log in again")

// requireRecentLogin returns ErrLoginNotRecent unless the request's session was opened by a login
// at most maxRecentLoginAge ago. A session that was created in exchange for a legacy token never
// counts as a recent login.
func (n *Node) requireRecentLogin(from Requester) error {
	sess, known := n.Session(from.Session)
	age := n.config.Now().Sub(time.UnixMilli(sess.Created))
	// Exchanging a legacy token creates a session without updating the user's time of last login,
	// so such a session is newer than that time.
	fromExchange := n.User(sess.User).LoggedIn < sess.Created
	if !known || fromExchange || age > maxRecentLoginAge {
		return ErrLoginNotRecent
	}
	return nil
}
