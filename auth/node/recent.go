package node

import (
	"errors"
	"time"
)

// maxRecentLoginAge is how long after a login its session may change the user's login methods.
const maxRecentLoginAge = 15 * time.Minute

// ErrLoginNotRecent is the error for a sensitive action in a session whose login is too old. The
// rule keeps someone who finds an open session from taking over the account.
var ErrLoginNotRecent = errors.New("this action requires a recent login; log in again")

// requireRecentLogin returns ErrLoginNotRecent unless a login opened the request's session within
// maxRecentLoginAge. A session that was exchanged for a legacy token never counts.
func (n *Node) requireRecentLogin(from Requester) error {
	sess, known := n.Session(from.Session)
	age := n.config.Now().Sub(time.UnixMilli(sess.Created))
	// A legacy exchange creates a session without updating the user's time of last login.
	fromExchange := n.User(sess.User).LoggedIn < sess.Created
	if !known || fromExchange || age > maxRecentLoginAge {
		return ErrLoginNotRecent
	}
	return nil
}
