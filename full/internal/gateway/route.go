package gateway

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"dongne/full/internal/edge/identity"
)

// The limits of the configuration.
const (
	maxRoutes         = 256
	maxTimeout        = 10 * time.Minute
	maxAttempts       = 5
	maxRetryBodyBytes = 1 << 20
	maxRates          = 8 // per route
	maxRateRequests   = 1_000_000
)

// noTimeout is the Timeout of a gRPC route that sets none.
const noTimeout = 100 * 365 * 24 * time.Hour

// A Route configures how the gateway handles the requests for one service or third-party app.
type Route struct {
	Name string
	// Host is a lowercase host name without a port. If it is empty, the route is on the default
	// host, which receives the requests for all host names that appear in no route.
	Host string
	// Path is either "/<name>/" or "/". The latter matches all paths that no other route on the
	// host matches.
	Path string

	// Upstream is the base URL of an app. If it is nil, requests go to the service that has the
	// same name as the route.
	Upstream *url.URL
	// Replicas are additional servers that share the requests with the first upstream.
	Replicas []*url.URL
	// HealthPath is the path for the health checks of a route with replicas. If it is empty, a
	// check only opens a connection.
	HealthPath string
	// Fallback, if set, receives the requests during a failover.
	Fallback *url.URL
	// FallbackIdentity lets a failover upstream receive the caller's identity, token and cookies.
	// Leave it off for a CDN.
	FallbackIdentity bool

	// Compress enables gzip for clients that accept it.
	Compress bool
	// KeepPrefix forwards paths with the "/<name>" prefix instead of removing it.
	KeepPrefix bool
	// KeepHost forwards the client's Host header instead of the upstream's host.
	KeepHost bool
	// RawPaths forwards paths with "%2F", "//" or "%25" to an app instead of rejecting them.
	RawPaths bool
	// GRPC sends all requests to an app over HTTP/2, and lets them stay open like streams.
	GRPC bool

	Auth Auth
	// Groups, if set, restricts the route to callers who are in at least one of the groups.
	Groups []string
	// Identity lists the attributes of the caller that the upstream receives as headers.
	Identity []identity.Attribute
	// PassToken forwards the caller's token or API key. By default, it is true only for dongne's
	// services. If it is true for an app, Proxy.exchangeCredential replaces the credential first.
	PassToken bool
	// Origins lists the origins that may send cross-origin requests. "*" allows every origin, but
	// without cookies.
	Origins []string

	// Timeout limits the time from the last byte of the request to the response header, for all
	// attempts together.
	Timeout      time.Duration
	MaxBodyBytes int64
	Rates        []Rate
	Retries      Retries
}

// Auth is a route's authentication mode.
type Auth string

// The authentication modes.
const (
	AuthOptional Auth = "optional" // rejects invalid tokens, but forwards anonymous requests
	AuthRequired Auth = "required" // rejects requests without a valid token
	AuthNone     Auth = "none"     // leaves authentication to the upstream
)

// A Rate is a rate limit per client address, per caller, or for an entire route.
type Rate struct {
	By       RateKey
	Requests int // per Window
	Window   time.Duration
	Burst    int // at most Requests
}

// A RateKey selects the requests that share a Rate.
type RateKey string

// The keys of rate limits.
const (
	ByAddress RateKey = "address" // an IPv4 address, or the first 64 bits of an IPv6 address
	BySubject RateKey = "subject" // an authenticated caller; anonymous requests are not counted
	ByRoute   RateKey = "route"   // all requests to the route
)

// Retries is a route's retry policy. Retries are also limited by a budget that all routes share.
type Retries struct {
	Attempts     int   // including the first, so 1 disables retries
	MaxBodyBytes int64 // the largest request body that is buffered for a retry
}

// defaultRoute returns the values of the settings that the ROUTES file omits.
func defaultRoute() Route {
	return Route{
		Auth:         AuthOptional,
		Identity:     []identity.Attribute{identity.User},
		Compress:     true,
		Timeout:      responseTimeout,
		MaxBodyBytes: 1 << 20,
		Rates: []Rate{
			{By: ByAddress, Requests: 6000, Window: time.Minute, Burst: 1000},
			{By: BySubject, Requests: 3000, Window: time.Minute, Burst: 500},
		},
		Retries: Retries{Attempts: 2, MaxBodyBytes: 64 << 10},
	}
}

// withName returns a copy of the route with the given name. It also fills in the default path, and
// adjusts the settings that depend on other settings.
func (r Route) withName(name string) Route {
	r.Name = name
	switch {
	case r.Path == "" && r.Host != "":
		r.Path = "/"
	case r.Path == "":
		r.Path = "/" + name + "/"
	}
	if r.Path == "/" {
		r.KeepPrefix = true // there is no prefix to remove
	}
	if r.Upstream == nil {
		r.RawPaths = false
	}
	if len(r.Groups) > 0 && r.Auth == AuthOptional {
		r.Auth = AuthRequired
	}
	return r
}

// reservedNames lists the first segments of the gateway's own paths.
var reservedNames = []string{
	"admin", "gateway", "gossip", "login", "logout", "health", "ready", "metrics", "status", "whoami",
}

var (
	routeName = regexp.MustCompile(`^[a-z0-9-]{1,32}$`)
	hostname  = regexp.MustCompile(
		`^[a-z0-9]([a-z0-9_-]*[a-z0-9])?(\.[a-z0-9]([a-z0-9_-]*[a-z0-9])?)*$`)
)

// CheckName returns an error if name is not a valid name for a route or service.
func CheckName(name string) error {
	if !routeName.MatchString(name) {
		return errors.New("a name must have 1 to 32 lowercase letters (a-z), digits or hyphens")
	}
	if slices.Contains(reservedNames, name) {
		return errors.New("the name is reserved for one of the gateway's own paths")
	}
	return nil
}

// validate returns an error that names the first invalid field, as the ROUTES file spells it.
func (r *Route) validate() error {
	switch {
	case r.Auth != AuthOptional && r.Auth != AuthRequired && r.Auth != AuthNone:
		return fmt.Errorf("auth: %q, want %s, %s or %s", r.Auth, AuthOptional, AuthRequired, AuthNone)
	case r.Timeout < time.Millisecond || r.Timeout > maxTimeout && !r.GRPC:
		return fmt.Errorf("timeout: %v, want 1ms to %v", r.Timeout, maxTimeout)
	case r.MaxBodyBytes < 0:
		return fmt.Errorf("body_bytes_max: %d, want 0 or more", r.MaxBodyBytes)
	case r.Retries.Attempts < 1 || r.Retries.Attempts > maxAttempts:
		return fmt.Errorf("retries.attempts: %d, want 1 to %d", r.Retries.Attempts, maxAttempts)
	case r.Retries.MaxBodyBytes < 0 || r.Retries.MaxBodyBytes > maxRetryBodyBytes:
		return fmt.Errorf("retries.body_bytes_max: %d, want 0 to %d",
			r.Retries.MaxBodyBytes, maxRetryBodyBytes)
	case len(r.Rates) > maxRates:
		return fmt.Errorf("rates: %d limits, want at most %d", len(r.Rates), maxRates)
	}
	for i, rate := range r.Rates {
		if err := rate.validate(); err != nil {
			return fmt.Errorf("rates[%d].%w", i, err)
		}
	}
	return cmp.Or(r.validateIdentity(), validateOrigins(r.Origins), r.validateHealthPath())
}

// validate returns an error that starts with the name of the first invalid field.
func (r Rate) validate() error {
	switch {
	case r.By != ByAddress && r.By != BySubject && r.By != ByRoute:
		return fmt.Errorf("by: %q, want %s, %s or %s", r.By, ByAddress, BySubject, ByRoute)
	case r.Requests < 1 || r.Requests > maxRateRequests:
		return fmt.Errorf("requests: %d, want 1 to %d", r.Requests, maxRateRequests)
	case r.Window < time.Second || r.Window > 24*time.Hour || r.Window%time.Second != 0:
		return fmt.Errorf("window: %v, want whole seconds from 1s to 24h", r.Window)
	case r.Burst < 1 || r.Burst > r.Requests:
		return fmt.Errorf("burst: %d, want 1 to %d", r.Burst, r.Requests)
	}
	return nil
}

// validateLocation returns an error if the named route cannot have its host or path.
func (r Route) validateLocation(name string) error {
	defaultPath := "/" + name + "/"
	customPath := r.Path != "" && r.Path != defaultPath
	// The services call each other through the gateway at localhost or an IP address, so a route
	// must not take over those hosts.
	isInternalHost := r.Host == "localhost" || net.ParseIP(r.Host) != nil
	switch {
	case r.Upstream == nil && (r.Host != "" || customPath):
		return fmt.Errorf("host and path: this service must stay at %s, where other services call it; "+
			"to serve it elsewhere too, add a route with an upstream", defaultPath)
	case r.Upstream == nil && r.GRPC:
		return errors.New("grpc: this service does not use gRPC; add a route with an upstream")
	case customPath && r.Path != "/":
		return fmt.Errorf("path: %q, want / or %s", r.Path, defaultPath)
	case r.Host != "" && (!hostname.MatchString(r.Host) || isInternalHost):
		return fmt.Errorf("host: %q, want a name like shop.example.com or shop.localhost, "+
			"without a port", r.Host)
	}
	return nil
}

func (r *Route) validateHealthPath() error {
	if r.HealthPath != "" && !strings.HasPrefix(r.HealthPath, "/") {
		return fmt.Errorf("health: %q, want a path, such as /health", r.HealthPath)
	}
	return nil
}

// checkCollisions returns an error if two routes have the same host and path.
func checkCollisions(routes []Route) error {
	owners := map[string]string{}
	for _, r := range routes {
		location := r.Host + r.Path
		if owner := owners[location]; owner != "" {
			return fmt.Errorf("routes.%s: path: %s is already used by routes.%s", r.Name, location, owner)
		}
		owners[location] = r.Name
	}
	return nil
}
