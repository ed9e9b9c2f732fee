package node

import (
	"fmt"
	"slices"
	"strings"

	"dongne/auth/realm"
	"dongne/internal/token"
)

// NarrowedClient is the client_id of a login session's token after a refresh that left out some of
// the user's groups. Auth treats it like an app's token: otherwise it could regain those groups
// through an API key or a new way to log in. No registered client can have this id.
const NarrowedClient = "dongne:narrowed"

// grantedScope returns the scopes that were granted to a session. It includes groups that the user
// has lost since, which a new token omits.
func (n *Node) grantedScope(sess *realm.Session) []string {
	granted := strings.Fields(sess.Scope)
	if sess.Client == "" { // a login session follows the user's groups
		granted = append(granted, n.User(sess.User).Groups...)
	}
	return granted
}

// checkRefreshScope returns an error that wraps ErrScope if a refresh would drop all of a session's
// scopes. Other scopes that were not granted are left out of the token, as at /authorize (RFC 6749,
// section 3.3), because many libraries repeat the scope that they requested there.
func (n *Node) checkRefreshScope(sess *realm.Session, requested []string) error {
	granted := n.grantedScope(sess)
	if len(granted) == 0 || len(intersect(requested, granted)) > 0 {
		return nil
	}
	return checkScope(requested, granted)
}

// checkScope returns an error that wraps ErrScope if requested has an entry that granted lacks.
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

// narrow removes from claims every scope and group that is not requested. An empty request keeps
// them all (RFC 6749, section 6).
func narrow(claims token.Claims, requested []string) token.Claims {
	if len(requested) > 0 {
		claims.Scope = intersect(claims.Scope, requested)
		claims.Groups = intersect(claims.Groups, requested)
	}
	return claims
}
