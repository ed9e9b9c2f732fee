package api

// This file implements CORS for apps that run in a browser. It never allows credentials, so a page
// on another origin cannot use the session cookies.

import (
	"net/http"
	"strings"

	"dongne/full/auth/node"
	"dongne/full/internal/serve"
)

// PreflightPattern is the dynamic route that Guard selects for an allowed CORS preflight request.
const PreflightPattern = "preflight"

// applyCORS sets the CORS headers, and reports whether it did. Any origin can read the discovery
// documents and keys. Only the origins of registered redirect URIs can call the token, revocation
// and userinfo endpoints. The responses of those endpoints depend on the origin, but need no Vary
// header, because they are never cached.
func (h Handlers) applyCORS(w http.ResponseWriter, r *http.Request) (allowed bool, err error) {
	origin := r.Header.Get("Origin")
	isPreflight := r.Method == http.MethodOptions && r.Header.Get("Access-Control-Request-Method") != ""
	switch {
	case strings.HasPrefix(r.URL.Path, "/.well-known/"):
		origin = "*"
	case !isAppEndpoint(r.URL.Path) || origin == "" || strings.HasSuffix(origin, "://"+r.Host):
		// CORS does not apply to other endpoints, or to a request that has no origin or comes from
		// auth's own host.
		return false, nil
	default:
		registered, err := h.Node.IsAppOrigin(r.Context(), origin)
		if err != nil {
			return false, Problem(err)
		}
		if !registered && (isPreflight || serve.CrossOrigin(r) != nil) {
			return false, serve.Problem(http.StatusForbidden, "cross-origin",
				"no app has a redirect URI on the origin %q; add one to the app's redirect_uris", origin)
		}
		if !registered {
			return false, nil
		}
		w.Header().Set("Access-Control-Expose-Headers", "Retry-After, WWW-Authenticate")
	}
	w.Header().Set("Access-Control-Allow-Origin", origin)
	if isPreflight {
		r.Pattern = PreflightPattern
	}
	return true, nil
}

// isAppEndpoint reports whether path is an endpoint that an app calls with a code or token.
func isAppEndpoint(path string) bool {
	return path == tokenPath || path == revocationPath || path == node.UserInfoPath
}

// Preflight responds to a preflight request that Guard has allowed.
func Preflight(w http.ResponseWriter, _ *http.Request) error {
	w.Header().Set("Access-Control-Allow-Methods", "GET, POST")
	// In CORS, the wildcard does not cover Authorization, so that header is listed too.
	w.Header().Set("Access-Control-Allow-Headers", "Authorization, *")
	w.Header().Set("Access-Control-Max-Age", "600")
	w.WriteHeader(http.StatusNoContent)
	return nil
}
