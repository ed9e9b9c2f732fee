package gateway

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"dongne/full/internal/edge/identity"
	"dongne/full/internal/serve"
)

// This file implements CORS for routes (https://fetch.spec.whatwg.org/#http-cors-protocol).
//
// Cookies and saved passwords are ambient credentials: the browser adds them to a request from any
// page. The gateway therefore accepts writes with such credentials only from its own pages and from
// the origins that the route lists. Other requests need no such protection. A browser never adds a
// bearer token automatically, so a page that sends a token, or no credentials, can do no more than
// any other HTTP client could.

const (
	anyOrigin        = "*"
	preflightPattern = "preflight"
	preflightSeconds = "600" // how long a browser may cache a preflight response
)

// validateOrigins returns an error if an origin is not in the form that browsers send (RFC 6454,
// section 6.2). Origins are compared as strings, so any other form would never match.
func validateOrigins(origins []string) error {
	for i, origin := range origins {
		if origin != anyOrigin && !isCanonicalOrigin(origin) {
			return fmt.Errorf(`origins[%d]: %q, want "*" or a lowercase origin without a path or `+
				`a default port, such as https://shop.example.com`, i, origin)
		}
	}
	return nil
}

func isCanonicalOrigin(origin string) bool {
	u, err := url.Parse(origin)
	if err != nil || u.Hostname() == "" || origin != u.Scheme+"://"+strings.ToLower(u.Host) {
		return false
	}
	return u.Scheme == "http" && u.Port() != "80" || u.Scheme == "https" && u.Port() != "443"
}

// applyCORS sets the CORS response headers if the route allows the request's origin. It returns a
// 403 problem for a write or protocol upgrade that uses ambient credentials (a cookie or a saved
// password) from an origin that is not allowed.
func (p *Proxy) applyCORS(w http.ResponseWriter, r *http.Request, hasAmbientCredentials bool) error {
	origin := r.Header.Get("Origin")
	if len(p.Origins) > 0 || origin != "" {
		w.Header().Add("Vary", "Origin")
	}
	if !isCrossOrigin(r) {
		return nil
	}
	listed := slices.Contains(p.Origins, origin)
	allowed := listed || !hasAmbientCredentials && p.router.allowsOrigin(p, origin)
	sendsToken := !hasAmbientCredentials && len(r.Header["Authorization"]) > 0
	switch {
	case origin != "" && allowed:
		setCORSHeaders(w.Header(), r, listed)
		markSameOrigin(r)
	case sendsToken && p.Name == authName:
		// Let the request pass auth's check for cross-origin writes. Origin stays unchanged,
		// because auth needs it for its own CORS policy.
		r.Header.Set("Sec-Fetch-Site", "same-origin")
	case sendsToken && p.Backend != nil:
		markSameOrigin(r) // a service would reject a cross-origin write even with a token
	case hasAmbientCredentials && identity.IsCrossOriginWrite(r.Method, r.Host, r.Header):
		return serve.Problem(http.StatusForbidden, "cross-origin",
			`this origin may not send this request with a cookie; use a bearer token, `+
				`or add the origin to the route's "origins"`)
	}
	return nil
}

// allowsOrigin reports whether an origin that the route does not list may send requests without
// cookies or saved passwords. If the route lists "*", every origin is allowed. Pages on localhost
// are also allowed, if the gateway is a demo and verifies tokens. That rule does not apply to an app
// that allows anonymous callers, because such an app might have its own CORS policy.
func (rt *Router) allowsOrigin(p *Proxy, origin string) bool {
	if slices.Contains(p.Origins, anyOrigin) {
		return true
	}
	hostPort, isHTTP := strings.CutPrefix(origin, "http://")
	host, _, _ := strings.Cut(hostPort, ":")
	isLocalPage := isHTTP && (host == "localhost" || host == "127.0.0.1")
	isDemoWithAuth := rt.Demo && rt.Sessions.Verify != nil
	return isLocalPage && isDemoWithAuth && (p.Backend != nil || p.Auth == AuthRequired)
}

// isCrossOrigin reports whether a page on another origin sent the request. It uses Sec-Fetch-Site,
// or Origin for old browsers that do not send that header.
func isCrossOrigin(r *http.Request) bool {
	switch r.Header.Get("Sec-Fetch-Site") {
	case "same-origin", "none":
		return false
	case "":
		origin := r.Header.Get("Origin")
		return origin != "" && !isSameOrigin(origin, r.Host)
	}
	return true
}

// isOpenIDForm reports whether the request is an OpenID Connect form that an app or a login
// provider has posted to auth. Such a request needs no session. However, the browser adds the
// session cookies if the sender is on the same site. Unless the cookies are removed, the gateway
// would reject the request as a cross-origin write.
func isOpenIDForm(r *http.Request) bool {
	switch r.URL.Path {
	case "/auth/authorize", "/auth/logout", "/auth/login/callback":
		return isCrossOrigin(r) && strings.HasPrefix(r.Header.Get("Content-Type"), formType)
	}
	return false
}

// isSameOrigin reports whether an origin has the given host and port. It ignores the scheme,
// because a proxy in front of the gateway may terminate TLS without setting X-Forwarded-Proto.
func isSameOrigin(origin, host string) bool {
	_, originHost, _ := strings.Cut(origin, "://")
	return originHost != "" && originHost == host
}

// markSameOrigin makes an allowed cross-origin request look same-origin, so that it passes the
// upstream's own check.
func markSameOrigin(r *http.Request) {
	r.Header.Set("Origin", r.Header.Get("X-Forwarded-Proto")+"://"+r.Host)
	if r.Header.Get("Sec-Fetch-Site") != "" {
		r.Header.Set("Sec-Fetch-Site", "same-origin")
	}
}

// setCORSHeaders sets the headers that let the requesting page read the response. For a preflight
// request, it also selects handlePreflight as the handler.
func setCORSHeaders(h http.Header, r *http.Request, allowCredentials bool) {
	h.Set("Access-Control-Allow-Origin", r.Header.Get("Origin"))
	// A nil value sends no header. It keeps the upstream from allowing credentials, because
	// proxyRequest.respond drops every upstream header whose key is already in h.
	h["Access-Control-Allow-Credentials"] = nil
	if allowCredentials {
		h.Set("Access-Control-Allow-Credentials", "true")
	}
	method := r.Header.Get("Access-Control-Request-Method")
	if r.Method != http.MethodOptions || method == "" {
		h.Set("Access-Control-Expose-Headers",
			"RateLimit, RateLimit-Policy, Retry-After, WWW-Authenticate")
		return
	}
	h.Set("Access-Control-Allow-Methods", method)
	h.Set("Access-Control-Max-Age", preflightSeconds)
	if requested := r.Header.Get("Access-Control-Request-Headers"); requested != "" {
		h.Set("Access-Control-Allow-Headers", requested)
	}
	r.Pattern = preflightPattern
}

// handlePreflight responds to a preflight request. setCORSHeaders has already set the headers.
func handlePreflight(w http.ResponseWriter, _ *http.Request) error {
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// exposeHeaders adds the names of the upstream's headers to Access-Control-Expose-Headers in h, so
// that an allowed page can read all of them. It does nothing unless setCORSHeaders was called.
func exposeHeaders(h, upstreamHeader http.Header) {
	names := h.Get("Access-Control-Expose-Headers")
	if names == "" {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(upstreamHeader)) {
		names += ", " + name
	}
	h.Set("Access-Control-Expose-Headers", names)
}
