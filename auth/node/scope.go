package node

import (
	"fmt"
	"slices"

	"dongne/internal/token"
)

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
