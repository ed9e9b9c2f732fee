package node

import (
	"context"
	"slices"
	"strings"

	"dongne/full/auth/realm"
)

// IsAppOrigin reports whether the value of an Origin header is the origin of a registered redirect
// URI. It fails only with a storage error.
func (n *Node) IsAppOrigin(ctx context.Context, origin string) (bool, error) {
	matches := func(app realm.Client) bool { return hasOrigin(&app, origin) }
	for _, c := range n.clients {
		if matches(c.App) {
			return true, nil
		}
	}
	found := false
	err := n.readOrCatchUp(ctx, func(s *realm.State) bool {
		found = slices.ContainsFunc(s.Clients(), matches)
		return found
	})
	return found, err
}

// hasOrigin reports whether one of an app's redirect URIs has the given origin. As in
// [AllowsRedirect], a public client's loopback URI matches any port.
func hasOrigin(app *realm.Client, origin string) bool {
	loopback := ""
	if app.Public() {
		loopback = loopbackWithoutPort(origin)
	}
	return slices.ContainsFunc(app.Redirects, func(uri string) bool {
		registered := originOf(uri)
		if registered == "" {
			return false
		}
		// The origins must be equal, or be loopback origins that differ only in their ports.
		return registered == origin || loopback != "" && loopbackWithoutPort(registered) == loopback
	})
}

// originOf returns the origin of an http or https URI in the form that browsers send (RFC 6454,
// section 6.2). It returns "" for other schemes.
func originOf(uri string) string {
	scheme, host, _ := strings.Cut(strings.ToLower(uri), "://")
	if end := strings.IndexAny(host, "/?"); end >= 0 {
		host = host[:end]
	}
	switch scheme {
	case "http":
		return "http://" + strings.TrimSuffix(host, ":80")
	case "https":
		return "https://" + strings.TrimSuffix(host, ":443")
	}
	return ""
}
