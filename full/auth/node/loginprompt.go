package node

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"

	"dongne/full/auth/realm"
)

// LoginPrompt returns a signed value that auth adds to an authorization request before it sends the
// browser to the login page. The value records the current time and the browser's current session,
// if any, so that LoggedInAfter can later check that the user has logged in again. The browser
// brings the value back after the login, so auth stores nothing. A MAC ties the value to the
// request.
func (n *Node) LoginPrompt(request string, current realm.SessionID) (string, error) {
	return n.signLoginPrompt(request, n.config.Now().UnixMilli(), current.String())
}

// LoggedInAfter reports whether the user has logged in since LoginPrompt created the given prompt.
// That is the case if the prompt is genuine, belongs to the given request, and is older than the
// given session.
func (n *Node) LoggedInAfter(prompt, request string, session realm.Session) bool {
	parts := strings.Split(prompt, ".")
	if len(parts) != 3 {
		return false
	}
	at, err := strconv.ParseInt(parts[0], 10, 64)
	if err != nil {
		return false
	}
	previous := parts[1]
	want, err := n.signLoginPrompt(request, at, previous)
	if err != nil || !hmac.Equal([]byte(prompt), []byte(want)) {
		return false
	}
	// Compare the session IDs too. A session's creation time comes from the log, whose time can be
	// ahead of this node's clock. The previous session can therefore appear to be newer than the
	// prompt.
	return session.Created >= at && session.ID.String() != previous
}

// signLoginPrompt returns "TIME.SESSION.MAC". The MAC's key is the private key that signs access
// tokens at the given time. That key is used because all processes share it, even if AUTH_KEY is
// unset.
func (n *Node) signLoginPrompt(request string, at int64, session string) (string, error) {
	key, err := n.signingKey(at)
	if err != nil {
		return "", err
	}
	mac := hmac.New(sha256.New, must(key.Marshal()))
	fmt.Fprintf(mac, "dongne auth login prompt 1\n%d\n%s\n%s", at, session, request)
	return fmt.Sprintf("%d.%s.%s", at, session, encodeBase64(mac.Sum(nil))), nil
}
