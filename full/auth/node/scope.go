package node

import (
	"fmt"
	"slices"
	"strings"

	"dongne/full/auth/realm"
	"dongne/full/internal/token"
)

// NarrowedClient is the client_id of a login session's access token if the refresh asked for only
// some of the user's groups. Auth treats such a token like an app's token. Otherwise, its holder
// could regain the other groups by creating an API key or adding a login method. No registered
// client can have this ID.
const NarrowedClient = "dongne:narrowed"

// grantedScope returns the scopes that were granted to a session. The result can include groups
// that the user has lost since, although new tokens omit those.
func (n *Node) grantedScope(sess *realm.Session) []string {
	granted := strings.Fields(sess.Scope)
	if sess.Client == "" { // a login session also gets groups that the user gained later
		granted = append(granted, n.User(sess.User).Groups...)
	}
	return granted
}

// checkRefreshScope returns an error that wraps ErrScope if a refresh requests only scopes that the
// session does not have. A refresh that requests at least one granted scope succeeds, and the other
// requested scopes are left out of the token, as at /authorize (RFC 6749, section 3.3). Many
// libraries rely on that, because in a refresh they repeat the scope that they sent to /authorize.
func (n *Node) checkRefreshScope(sess *realm.Session, requested []string) error {
	granted := n.grantedScope(sess)
	if len(granted) == 0 || len(intersect(requested, granted)) > 0 {
		return nil
	}
	return checkScope(requested, granted)
}

// checkScope returns an error that wraps ErrScope if any of the requested scopes is not among the
// granted ones.
func checkScope(requested, granted []string) error {
	for _, scope := range requested {
		if !slices.Contains(granted, scope) {
			return fmt.Errorf("%w: %q", ErrScope, scope)
		}
	}
	return nil
}

// intersect returns the entries of a that are also in b, in the order of a.
func intersect(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(s string) bool { return !slices.Contains(b, s) })
}

// narrow returns the claims without the scopes and groups that were not requested. If no scope was
// requested, it keeps all of them (RFC 6749, section 6).
func narrow(claims token.Claims, requested []string) token.Claims {
	if len(requested) > 0 {
		claims.Scope = intersect(claims.Scope, requested)
		claims.Groups = intersect(claims.Groups, requested)
	}
	return claims
}
