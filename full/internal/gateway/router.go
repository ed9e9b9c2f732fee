package gateway

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"dongne/full/internal/edge"
	"dongne/full/internal/edge/identity"
	"dongne/full/internal/edge/session"
	"dongne/full/internal/gateway/control"
	"dongne/full/internal/gateway/quota"
	"dongne/full/internal/serve"
)

// maxRateKeys is the number of keys that the rate limiter can track. For this many keys, the
// limiter's table uses 24 MB.
const maxRateKeys = 1_000_000

// refreshPolicy limits session refreshes per client address, to slow down the guessing of refresh
// tokens. Legitimate clients exceed it only if thousands of users share one address.
var refreshPolicy = quota.Policy{
	Name:     "session.address",
	Requests: 600,
	Window:   time.Minute,
	Burst:    200,
}

// refreshPolicyIndex is the index of refreshPolicy in the limiter's policies.
const refreshPolicyIndex = 0

// A Router matches requests to proxies, and holds the state that all proxies share.
type Router struct {
	Control  func() *control.Table // returns the current kill switches and releases
	Synced   <-chan struct{}       // closed when Control is up to date; requests wait for that
	Sessions *Sessions
	Verifier serve.Verifier // used only for callers with a token
	Demo     bool           // only this machine can reach the gateway
	Audience string         // the audience of another identity provider's tokens, or ""

	dial        func(ctx context.Context, network, addr string) (net.Conn, error)
	limiter     *quota.Limiter
	retryBudget quota.Budget
	proxies     []*Proxy
	hosts       map[string]*virtualHost // by host name; "" is the default host
	ownPatterns []string                // the gateway's own endpoints on the default host
}

// openProxies creates a proxy for each route, and the rate limiter that they share. Canceling ctx
// stops their health checks and shadow requests.
func (rt *Router) openProxies(ctx context.Context, routes []Route, backends []*Backend) {
	policies := []quota.Policy{refreshPolicy}
	for _, route := range routes {
		proxy := newProxy(ctx, route, rt, findBackend(backends, route.Name))
		for i, rate := range route.Rates {
			proxy.policies = append(proxy.policies, len(policies))
			policies = append(policies, quota.Policy{
				Name:     policyName(route, i),
				Requests: rate.Requests,
				Window:   rate.Window,
				Burst:    rate.Burst,
			})
		}
		rt.proxies = append(rt.proxies, proxy)
	}
	rt.hosts = newVirtualHosts(rt.proxies)

	var secret [16]byte
	rand.Read(secret[:]) // never fails
	rt.limiter = quota.New(secret, time.Now(), maxRateKeys, policies...)
	rt.retryBudget.Start = time.Now()
}

// policyName returns the name of a route's i-th rate limit in the RateLimit-Policy header, such as
// "chat.subject". If an earlier limit of the route has the same value of By, the window is appended
// to keep the names apart: "chat.subject.60s".
func policyName(route Route, i int) string {
	rate := route.Rates[i]
	name := route.Name + "." + string(rate.By)
	for _, earlier := range route.Rates[:i] {
		if earlier.By == rate.By {
			return fmt.Sprintf("%s.%ds", name, rate.Window/time.Second)
		}
	}
	return name
}

// Proxy returns the proxy of the named route, or nil if there is no such route.
func (rt *Router) Proxy(name string) *Proxy {
	for _, p := range rt.proxies {
		if p.Name == name {
			return p
		}
	}
	return nil
}

// dynamicRoutes returns the handlers that Guard can select by setting a request's Pattern.
func (rt *Router) dynamicRoutes() map[string]serve.Handler {
	routes := map[string]serve.Handler{
		preflightPattern:   handlePreflight,
		ownPrefix:          redirectToHome,
		appHostHomePattern: redirectHomeToLogin,
	}
	for _, p := range rt.proxies {
		routes[p.pattern()] = p.handle
	}
	return routes
}

// Guard runs before the handler of every request on the main port. It rejects requests that two
// servers could parse differently, finds the route, removes headers that clients may not set, and
// turns session cookies into a bearer token. For a proxied request, it sets r.Pattern to select
// the route's proxy as the handler.
func (rt *Router) Guard(w http.ResponseWriter, r *http.Request) error {
	if err := checkSyntax(r); err != nil {
		return toProblem(w, err)
	}
	proxy, err := rt.match(r)
	if err != nil {
		return toProblem(w, err)
	}
	if !rt.Demo && r.URL.Path == processPath(proxy) {
		return serve.Problem(http.StatusNotFound, "not-found",
			"process details are not public; operators can get them at ADMIN_ADDR")
	}
	rt.sanitizeHeaders(r)
	if proxy == nil {
		return rt.guardOwn(w, r)
	}
	r.Pattern = proxy.pattern()
	return rt.guardRoute(w, r, proxy)
}

// GuardAdmin runs before the handler of every request on ADMIN_ADDR. It checks and cleans the
// request as Guard does, but matches no route, because that address serves only the gateway's own
// endpoints.
func (rt *Router) GuardAdmin(w http.ResponseWriter, r *http.Request) error {
	if err := checkSyntax(r); err != nil {
		return toProblem(w, err)
	}
	if _, err := edge.Path(r.Method, r.RequestURI); err != nil {
		return toProblem(w, err)
	}
	rt.sanitizeHeaders(r)
	return rt.guardOwn(w, r)
}

// checkSyntax returns an *edge.RequestError if package edge rejects the request, and otherwise nil.
func checkSyntax(r *http.Request) error {
	if rejection := edge.RejectionReason(r); rejection != nil {
		return rejection
	}
	return nil
}

// toProblem converts an *edge.RequestError to a problem, and sets the response headers that its status
// needs. It returns any other error unchanged.
func toProblem(w http.ResponseWriter, err error) error {
	rejection, ok := errors.AsType[*edge.RequestError](err)
	if !ok {
		return err
	}
	switch rejection.Status {
	case http.StatusMethodNotAllowed:
		w.Header().Set("Allow", edge.Allow)
	case http.StatusBadRequest:
		w.Header().Set("Connection", "close")
	}
	return serve.Problem(rejection.Status, rejection.Code, "%s", rejection.Detail)
}

// sanitizeHeaders removes the headers that clients may not set, and records the client's address
// and scheme in X-Forwarded-For and X-Forwarded-Proto.
func (rt *Router) sanitizeHeaders(r *http.Request) {
	user := r.Header["X-User"]
	address := serve.Address(r)
	scheme := rt.Sessions.Site(r).Scheme()
	rt.Sessions.WarnIfUntrusted(r)
	edge.Strip(r.Header)
	r.Header.Set("X-Forwarded-For", address.String())
	r.Header.Set("X-Forwarded-Proto", scheme)
	// Without auth, X-User identifies the caller, so restore it. Only a demo can run that way.
	if rt.Sessions.Verify == nil && len(user) > 0 {
		r.Header["X-User"] = user
	}
}

// guardRoute applies the session and the CORS policy to a request that will be proxied.
func (rt *Router) guardRoute(w http.ResponseWriter, r *http.Request, proxy *Proxy) error {
	if proxy.Auth == AuthNone || proxy.Name == authName && isOpenIDForm(r) {
		session.Strip(r.Header)
		const hasAmbientCredentials = false
		return proxy.applyCORS(w, r, hasAmbientCredentials)
	}
	byCookie, sessionErr := proxy.applySession(w, r)
	_, _, byPassword := r.BasicAuth()
	// The CORS headers are set even after a session error, so that the page can read that error.
	if err := proxy.applyCORS(w, r, byCookie || byPassword); err != nil {
		return err
	}
	return sessionErr
}

// guardOwn rejects cross-origin writes to the gateway's own endpoints, and applies the session for
// the endpoints that need to identify the caller.
func (rt *Router) guardOwn(w http.ResponseWriter, r *http.Request) error {
	if err := serve.CrossOrigin(r); err != nil {
		return err
	}
	switch r.URL.Path {
	case "/", "/login", "/gossip", "/health", "/ready", "/openapi.yaml", "/openapi.json",
		"/docs", "/docs/":
		return nil // these need no caller, and must work while auth is down
	}
	if strings.HasPrefix(r.URL.Path, loginAPIPrefix) {
		return nil
	}
	// A browser sends an app's saved password with every request to that host. Drop such a
	// password, so that it does not take the place of the session.
	if _, _, ok := r.BasicAuth(); ok && identity.Credential(r.Header) == "" {
		r.Header.Del("Authorization")
	}
	_, err := rt.applySession(w, r)
	if r.URL.Path == "/status" || strings.HasSuffix(r.URL.Path, "/metrics") {
		return nil // their handlers decide what a caller who cannot be identified gets
	}
	return err
}

// applySession replaces a request's session cookies with a bearer token, and reports whether it
// added a token. It fails if the session needs a refresh that cannot be made now, for example
// because auth is down.
func (rt *Router) applySession(w http.ResponseWriter, r *http.Request) (byCookie bool, err error) {
	if rt.Sessions.Verify == nil {
		session.Strip(r.Header)
		return false, nil
	}
	return rt.Sessions.SetBearer(w, r)
}

// clientAddress returns the client's IP address. Call it only after sanitizeHeaders.
func clientAddress(r *http.Request) string { return r.Header.Get("X-Forwarded-For") }
