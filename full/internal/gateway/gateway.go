// Package gateway is the reverse proxy in front of the services. It authenticates callers, limits
// request rates, applies kill switches and canary releases, and keeps browsers logged in. It also
// builds and supervises every service that has no configured URL.
//
// # Main types
//
// A [Route] is the configuration for one path prefix or host, and a [Proxy] serves one route. The
// [Router] matches requests to proxies. A route leads either to a [Backend], which is one of
// dongne's services, or to a third-party upstream, which the comments call an app. A proxyRequest
// holds the state of one request, and a target is an upstream that the request may be sent to. A
// problem is an error from serve.Problem, which the client receives as an error response.
//
// # The path of a request
//
//  1. [Router.Guard] (router.go) rejects ambiguous requests, finds the route (match.go), and
//     removes headers that clients may not set. It turns session cookies into a bearer token
//     (package session) and applies the route's CORS policy (cors.go).
//  2. [Proxy.Serve] (proxy.go) authenticates the caller and sets the identity headers
//     (identity.go), checks the rate limits (ratelimit.go), and applies the kill switch.
//  3. Proxy.forward selects the targets (writer.go orders them for a write), replaces the caller's
//     token if the upstream is an app (tokenexchange.go), and buffers or streams the body (body.go).
//     From here on, the request is aborted if the caller loses access (revocation.go).
//  4. proxyRequest.run (attempt.go) picks the healthiest target (health.go), builds the upstream
//     request (rewrite.go), sends it, and retries if that is safe (idempotency.go).
//  5. proxyRequest.respond (forward.go) rewrites redirects and cookies (rewrite.go, cookies.go),
//     compresses the body (compress.go), and copies the response to the client.
//
// On a gRPC route, every request is treated as a stream from step 3 on (grpc.go).
//
// # Startup
//
// The main package calls [Discover] (catalog.go), [ReadConfig] (settings.go and routefile.go),
// [NewDevelopment] (dev.go) and [Open]. The admin API is in admin.go, and package control stores
// and replicates its changes.
package gateway

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"dongne/full/internal/edge"
	"dongne/full/internal/edge/session"
	"dongne/full/internal/gateway/control"
	"dongne/full/internal/peer"
	"dongne/full/internal/serve"
	"dongne/full/internal/token/verify"
)

// The patterns of the endpoints that other gateways call, using package peer.
const (
	gossipPattern  = "POST /gossip"
	processPattern = "POST /peer/" + processQueryName
)

// ownDir is the subdirectory of DATA_DIR with the gateway's own data.
const ownDir = "gateway"

// maxSyncWait is how long a starting gateway delays requests while it waits for its peers.
const maxSyncWait = 2 * time.Second

// A Gateway serves the routes and the admin API. Create one with Open.
type Gateway struct {
	// Service is the HTTP service on the main port.
	Service serve.Service

	config       *Config
	backends     []*Backend // the enabled services
	out          io.Writer  // receives the log
	control      *control.Node
	router       *Router
	synced       chan struct{} // closed when awaitPeers returns
	verifier     *verify.Verifier
	adminAPI     *Admin
	adminService serve.Service // the HTTP service on ADMIN_ADDR
	stop         context.CancelFunc
	tls          *tls.Config
}

// Open returns a gateway that logs to out. It fails if the stored kill switches and releases cannot
// be opened. In a demo without auth or another identity provider, the gateway trusts the X-User
// header, as the services behind it do.
func Open(ctx context.Context, config *Config, out io.Writer) (*Gateway, error) {
	g := &Gateway{config: config, synced: make(chan struct{}), out: out}
	isOff := func(b *Backend) bool { return b.Off }
	g.backends = slices.DeleteFunc(slices.Clone(config.backends), isOff)
	logger := config.env.Logger(out)

	spec, warnings := mergeSpecs(config.spec, g.backends, config.routes)
	for _, warning := range warnings {
		logger.Warn("spec left out of the merged /openapi.yaml", "error", warning)
	}
	if config.certificate != nil {
		g.tls = config.certificate.Config(func(err error) {
			logger.Error("cannot reload the TLS certificate", "error", err)
		})
	}
	var err error
	g.control, err = openControl(ctx, config, logger)
	if err != nil {
		return nil, err
	}

	// Background work outlives ctx, because requests still need it during the shutdown.
	ctx, g.stop = context.WithCancel(context.WithoutCancel(ctx))
	go g.awaitPeers(ctx, logger)
	g.startVerifier(ctx, logger)
	g.router = &Router{
		Control:  g.control.Table,
		Synced:   g.synced,
		Verifier: g.verifier,
		Demo:     config.demo,
		Audience: config.env.String("AUDIENCE"),
		dial:     config.transport.DialContext,
	}
	g.router.Sessions = g.newSessions()
	g.router.openProxies(ctx, config.routes, g.backends)
	g.addRoutes(spec)
	return g, nil
}

// startVerifier starts the token verifier for auth or another identity provider, if either is
// configured.
func (g *Gateway) startVerifier(ctx context.Context, logger *slog.Logger) {
	if g.config.auth == nil {
		g.verifier = serve.StartProvider(g.config.env.String, logger)
		return
	}
	source := verify.HTTP(&url.URL{Scheme: "http", Host: authName}, g.config.auth)
	g.verifier = verify.Start(ctx, source, verify.Options{Audience: serve.Audience, Limited: true})
}

// newSessions returns the Sessions for g.router.
func (g *Gateway) newSessions() *Sessions {
	s := &Sessions{Manager: session.Manager{
		Issuer: func() string { return "" },
		Domain: g.config.cookieDomain,
		Host:   func(r *http.Request) string { return r.Host },
		Now:    time.Now,
	}}
	if g.verifier != nil {
		s.Verify = g.verifier.Verify
		s.Issuer = g.verifier.Issuer
	}
	if g.config.auth != nil {
		s.Transport = g.config.auth
		s.Refresh = g.router.refreshSession
	}
	return s
}

// openControl opens the node that stores kill switches and releases and replicates them to peers.
func openControl(ctx context.Context, config *Config, logger *slog.Logger) (*control.Node, error) {
	options := control.Options{
		Dir:    filepath.Join(config.dir, ownDir),
		Rand:   config.rng,
		Logger: logger,
	}
	for _, r := range config.routes {
		options.Routes = append(options.Routes, r.Name)
	}
	return control.Open(ctx, config.peers, options)
}

// awaitPeers closes g.synced when the peers have sent their changes, or after maxSyncWait. Requests
// wait until then, so that a gateway with an empty disk does not ignore an active kill switch.
func (g *Gateway) awaitPeers(ctx context.Context, logger *slog.Logger) {
	defer close(g.synced)
	select {
	case <-g.control.Synced():
	case <-time.After(maxSyncWait):
		logger.Warn("some peers did not respond; continuing with the local state",
			"waited", maxSyncWait.String())
	case <-ctx.Done():
	}
}

// addRoutes builds the HTTP services for the main port and for ADMIN_ADDR.
func (g *Gateway) addRoutes(spec []byte) {
	processes := &inventory{
		self:     serve.Describe("gateway", time.Now(), g.config.env.String),
		router:   g.router,
		backends: g.backends,
		peers:    g.config.peers,
	}
	g.adminAPI = &Admin{router: g.router, control: g.control, inventory: processes}
	g.adminAPI.prober.proxies = g.router.proxies

	adminRoutes := g.pageRoutes()
	mainRoutes := map[string]serve.Handler{
		gossipPattern:   g.handleGossip,
		processPattern:  processes.servePeerQuery,
		metadataPattern: g.router.serveMetadata,
	}
	maps.Copy(mainRoutes, adminRoutes)
	maps.Copy(adminRoutes, g.adminAPI.Routes())
	if g.config.demo {
		maps.Copy(mainRoutes, adminRoutes) // the main port is private, so it has the admin API too
	}
	maps.Copy(adminRoutes, g.metricsRoutes())
	ownPatterns := slices.Concat(slices.Collect(maps.Keys(mainRoutes)), serve.BuiltinRoutes)
	g.router.ownPatterns = slices.DeleteFunc(ownPatterns, func(pattern string) bool {
		return slices.Contains(serve.OptionalRoutes, pattern) // an app at "/" serves these paths itself
	})

	g.adminService = serve.Service{
		Name:          "gateway-admin",
		OpenAPI:       spec,
		Routes:        adminRoutes,
		ErrorMappings: errorMappings,
		Guard:         g.router.GuardAdmin,
		Listener:      g.wrapListener,
		Secure:        g.tls != nil,
		PlainHTTP2:    true,
		AnyOrigin:     true,
		Metrics:       g.writeMetrics,
		Ready:         g.Ready,
	}
	if g.verifier != nil {
		g.adminService.Verifier = redactedVerifier{g.verifier}
	}

	g.Service = g.adminService
	g.Service.Name = "gateway"
	g.Service.Guard = g.router.Guard
	g.Service.Routes = mainRoutes
	g.Service.DynamicRoutes = g.router.dynamicRoutes()
	g.Service.DebugLogRoutes = []string{gossipPattern}
	g.Service.Listener = func(l net.Listener) (net.Listener, error) {
		processes.addr.Store(g.config.scheme() + "://" + l.Addr().String())
		return g.wrapListener(l)
	}
}

// pageRoutes returns the routes of the start page and of browser login, which both ports serve.
func (g *Gateway) pageRoutes() map[string]serve.Handler {
	usesOtherProvider := g.config.env.String("AUDIENCE") != ""
	pages := newPages(g.router, usesOtherProvider)
	return map[string]serve.Handler{
		"GET /{$}":     pages.serveStart,
		"GET /status":  g.adminAPI.Status,
		"GET /login":   pages.serveLogin,
		"POST /login":  g.router.Sessions.LogIn,
		"POST /logout": g.router.Sessions.LogOut,

		"GET " + loginAPIPrefix + "{endpoint...}":  g.router.serveLoginAPI,
		"POST " + loginAPIPrefix + "{endpoint...}": g.router.serveLoginAPI,
	}
}

// Ready returns an error if the gateway is still waiting for its peers, cannot verify tokens yet,
// or has a service that is not ready.
func (g *Gateway) Ready(ctx context.Context) error {
	select {
	case <-g.synced:
	default:
		return errors.New("waiting for kill switches and releases from the other gateways")
	}
	if g.verifier == nil {
		return g.adminAPI.Ready(ctx)
	}
	return errors.Join(redactedVerifier{g.verifier}.Ready(), g.adminAPI.Ready(ctx))
}

// A redactedVerifier keeps internal addresses out of its readiness error, because /ready is public.
type redactedVerifier struct{ *verify.Verifier }

// Ready implements serve.Verifier.
func (v redactedVerifier) Ready() error {
	if v.Verifier.Ready() != nil {
		return errors.New("cannot verify tokens yet: waiting for auth")
	}
	return nil
}

// wrapListener adds package edge's request scanner to a listener, and TLS if it is configured.
func (g *Gateway) wrapListener(l net.Listener) (net.Listener, error) {
	if g.tls != nil {
		return edge.TLSListener(l, g.tls), nil
	}
	return edge.Listener(l), nil
}

var errNotPeer = serve.Problem(http.StatusUnauthorized, "signature-wrong",
	"invalid peer signature; this endpoint is only for gateways that share PEER_SECRET")

// handleGossip applies a replication message from another gateway.
func (g *Gateway) handleGossip(w http.ResponseWriter, r *http.Request) error {
	serve.LimitBody(r, peer.MaxMessageBytes)
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	err = g.control.Receive(r.Context(), r.Header, body)
	if errors.Is(err, peer.ErrSignature) {
		return errNotPeer
	}
	if err != nil {
		return err
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// Run serves on the main port and on ADMIN_ADDR until ctx is canceled or either server fails. It
// closes g before it returns.
func (g *Gateway) Run(ctx context.Context) error {
	server, err := serve.NewServer(g.config.env.String, g.out, g.Service)
	if err != nil {
		return errors.Join(err, g.Close())
	}
	g.adminService.MetricsOf = server
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var adminErr error
	var admin sync.WaitGroup
	if g.config.adminAddr != "" {
		admin.Go(func() {
			adminErr = g.runAdmin(ctx)
			cancel()
		})
	}
	err = server.Run(ctx)
	cancel()
	admin.Wait()
	closeErr := g.Close()
	return errors.Join(err, adminErr, closeErr)
}

// runAdmin serves the admin API on ADMIN_ADDR until ctx is canceled.
func (g *Gateway) runAdmin(ctx context.Context) error {
	host, port, _ := net.SplitHostPort(g.config.adminAddr) // ReadConfig has validated it
	getenv := func(name string) string {
		switch name {
		case "HOST":
			return host
		case "PORT":
			return port
		case "DEBUG_ADDR", "NOTIFY_SOCKET": // only the main server uses these
			return ""
		}
		return g.config.env.String(name)
	}
	if err := serve.Run(ctx, getenv, adminLogWriter{g.out}, g.adminService); err != nil {
		return fmt.Errorf("ADMIN_ADDR: %w", err)
	}
	return nil
}

// An adminLogWriter changes the admin server's log message "listening" to "admin listening", so
// that a script that waits for "listening" gets the address of the main port.
type adminLogWriter struct{ io.Writer }

// Write writes one log line.
func (w adminLogWriter) Write(line []byte) (int, error) {
	renamed := bytes.Replace(line, []byte(`"msg":"listening"`), []byte(`"msg":"admin listening"`), 1)
	_, err := w.Writer.Write(renamed)
	return len(line), err
}

// Close stops the gateway's background work and closes its idle connections and its storage.
func (g *Gateway) Close() error {
	for _, proxy := range g.router.proxies {
		proxy.close()
	}
	g.stop()
	if g.verifier != nil {
		g.verifier.Close()
	}
	return g.control.Close()
}
