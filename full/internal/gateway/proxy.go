package gateway

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/gateway/control"
	"dongne/full/internal/gateway/shadow"
	"dongne/full/internal/gateway/upstream"
	"dongne/full/internal/serve"
)

const (
	// retryAfter is the Retry-After of responses that report an unavailable service.
	retryAfter = time.Second

	// maxEndpoints is the number of upstreams per route whose health is tracked.
	maxEndpoints = 32

	// maxInFlight limits a route's concurrent requests, not counting streams. It is a quarter of
	// the server framework's limit, so that one hanging service cannot starve the other services.
	maxInFlight = 1024
)

// A Proxy serves one route. It holds the route's connection pool, upstream health and statistics.
type Proxy struct {
	Route
	Backend *Backend // nil if the route has its own Upstream

	router     *Router
	ctx        context.Context // canceled by close
	cancel     context.CancelFunc
	policies   []int // the limiter's policy index for each of Rates
	pool       *upstream.Pool
	stats      stats
	inFlight   atomic.Int64  // counts requests if Backend is nil; see addInFlight
	roundRobin atomic.Uint32 // selects the replica that a request tries first
	// chatShards is the number of shards that a replica of chat last reported. It is 0 before the
	// first report, and if chat stores its data in files.
	chatShards  atomic.Int64
	startChecks sync.Once // starts the health checks of the replicas
	shadow      *shadow.Shadow

	mu        sync.Mutex
	endpoints map[string]*endpoint // by upstreamName; guarded by mu
	troubles  []TroubledRequest    // newest first, at most maxTroubles; guarded by mu
}

// newProxy returns the proxy for a route. The backend is the service with the route's name, or nil.
// The backend is ignored if the route has its own upstream.
func newProxy(ctx context.Context, route Route, router *Router, backend *Backend) *Proxy {
	p := &Proxy{
		Route:     route,
		router:    router,
		pool:      &upstream.Pool{Dial: router.dial, HTTP2: route.GRPC},
		endpoints: map[string]*endpoint{},
	}
	p.ctx, p.cancel = context.WithCancel(ctx)
	if route.Upstream == nil && backend != nil {
		p.Backend = backend
		p.Replicas = backend.Replicas
		p.HealthPath = "ready"
		if p.MaxBodyBytes == defaultRoute().MaxBodyBytes {
			p.MaxBodyBytes = max(p.MaxBodyBytes, backend.info.maxBodyBytes)
		}
	}
	p.shadow = shadow.New(ctx)
	return p
}

// close stops the health checks and shadow requests, and closes idle connections.
func (p *Proxy) close() {
	p.cancel()
	p.shadow.Close()
	p.pool.CloseIdleConnections()
}

// pattern returns the name under which the server framework knows the route. It also appears in
// logs and metrics.
func (p *Proxy) pattern() string { return p.Host + p.Path }

// handle is the route's HTTP handler. It redirects /name to /name/, so that relative links on the
// upstream's pages work, and passes all other requests to Serve. It does not redirect for an app
// that gets its paths unchanged, because that app might redirect back to /name and cause a loop.
func (p *Proxy) handle(w http.ResponseWriter, r *http.Request) error {
	pathsUnchanged := p.KeepPrefix && p.RawPaths
	if !strings.HasPrefix(r.URL.Path, p.Path) && !pathsUnchanged {
		location := url.URL{Path: p.Path, RawQuery: r.URL.RawQuery}
		http.Redirect(w, r, location.String(), http.StatusTemporaryRedirect)
		return nil
	}
	return p.Serve(w, r)
}

// Serve authenticates a request, applies the route's rate limits and kill switch, and forwards the
// request. It returns a problem if the request is rejected or no upstream responds.
func (p *Proxy) Serve(w http.ResponseWriter, r *http.Request) error {
	select {
	case <-p.router.Synced:
	case <-r.Context().Done():
		return r.Context().Err()
	}
	now := time.Now()
	caller, authErr := p.identify(w, r)
	// Rate limits are checked before authErr, so that requests with invalid tokens count too.
	if err := p.checkRates(w, r, caller.User, now); err != nil {
		return err
	}
	if authErr != nil {
		return p.router.Sessions.redirectToLogin(w, r, authErr)
	}

	// Requests with the same key go to the same side of a canary release.
	stickyKey := caller.User
	if stickyKey == "" {
		stickyKey = clientAddress(r)
	}
	decision := p.router.Control().Route(p.Name).Decide(now, stickyKey)
	switch decision.Mode {
	case control.Off:
		return p.switchedOff(r)
	case control.Static:
		decision.ServeStatic(w)
		return nil
	case control.Redirect:
		if location := p.fallbackLocation(r, decision); location != "" {
			w.Header().Set("Location", location)
			// A short cache lifetime brings clients back soon after the route is switched on again.
			w.Header().Set("Cache-Control", "max-age=1")
			w.WriteHeader(http.StatusFound)
			return nil
		}
		decision = p.router.Control().Route(p.Name).DecideIgnoringSwitch(stickyKey)
	}
	return p.forward(&proxyRequest{proxy: p, w: w, r: r, decision: decision, subject: caller.User})
}

// switchedOff returns the 503 problem for a request that the kill switch rejects.
func (p *Proxy) switchedOff(r *http.Request) error {
	problem := serve.Problem(http.StatusServiceUnavailable, "switched-off",
		"%s is switched off", p.Name)
	return withOutcome(r, "not_applied", problem.RetryAfter(retryAfter))
}

// fallbackLocation returns the URL on the fallback to which the request is redirected, or "" if the
// request must be proxied instead. Only GET and HEAD are redirected. If the fallback is a CDN, it
// sends requests to the gateway after a cache miss, with the header CDN-Loop (RFC 8586). Those
// requests are proxied, because a redirect back to the CDN would loop.
func (p *Proxy) fallbackLocation(r *http.Request, d control.Decision) string {
	base := cmp.Or(d.Upstream, p.Fallback)
	isRead := r.Method == http.MethodGet || r.Method == http.MethodHead
	path := r.URL.EscapedPath()
	stripped := stripPrefix(path)
	if base == nil || !isRead || r.Header["Cdn-Loop"] != nil || !d.Redirects(stripped) {
		return ""
	}
	if !p.KeepPrefix {
		path = stripped
	}
	if r.URL.RawQuery != "" {
		path += "?" + r.URL.RawQuery
	}
	return base.Scheme + "://" + base.Host + strings.TrimSuffix(base.EscapedPath(), "/") + path
}

// forward prepares an authorized request, sends it upstream, and copies the response to the client.
// It returns a 503 problem without sending anything if the route has no upstream or is overloaded.
func (p *Proxy) forward(req *proxyRequest) error {
	serve.LimitBody(req.r, p.MaxBodyBytes)
	serve.ExtendWriteTimeout(req.r, p.Timeout+streamGrace)
	targets, problem := p.selectTargets(req.r, req.decision)
	if problem != nil {
		req.reportFailureToCanary(0)
		return req.withOutcome(problem)
	}
	req.targets = targets

	admitted := req.addInFlight()
	if !admitted {
		problem := serve.Problem(http.StatusServiceUnavailable, "overloaded",
			"%s already has %d requests in flight; try again later", p.Name, maxInFlight)
		return req.withOutcome(problem.RetryAfter(retryAfter))
	}
	defer req.removeInFlight()
	if problem := p.exchangeCredential(req.r, req.targets); problem != nil {
		return req.withOutcome(problem)
	}

	req.ctx, req.cancel = context.WithCancelCause(req.r.Context())
	defer req.cancel(nil)
	watch := req.newAccessWatch(req.claims())
	defer watch.close()
	// A request to auth may revoke its own session, and must still get its response. For auth, the
	// watch therefore starts only when the response header has arrived.
	if p.Name != authName {
		watch.start()
	}
	if p.GRPC {
		if err := req.startCall(); err != nil {
			return err
		}
	}
	if err := req.prepareBody(); err != nil {
		return err
	}
	defer req.upload.stop(req.w)
	defer req.closeIfUploadPending() // in case the gateway responds with an error

	req.start = time.Now()
	req.shadowCall = p.startShadow(req)
	defer req.shadowCall.Abandon()
	req.timer.start(p.Timeout, func() { req.cancel(context.DeadlineExceeded) })
	defer req.timer.stop()
	return req.run()
}

// selectTargets returns the upstreams that a request may be sent to, in order of preference. If a
// canary release has chosen its candidate (the new version), the order is the candidate, the
// primary (the current version), and the route's fallback. Replicas take turns at being first, but
// writes to a shared log prefer one replica. selectTargets returns a 503 problem if there is no
// upstream.
func (p *Proxy) selectTargets(r *http.Request, d control.Decision) ([]target, *serve.Error) {
	switch {
	case d.Side == control.SideCandidate:
		targets := []target{p.newTarget(d.Upstream)}
		d.Side = control.SideOwn
		d.Upstream = p.router.Control().Route(p.Name).Primary()
		primary, _ := p.selectTargets(r, d) // empty if the primary is down
		targets = append(targets, primary...)
		if p.Fallback != nil {
			targets = append(targets, p.newFallbackTarget(p.Fallback))
		}
		return targets, nil
	case d.Mode == control.Over && d.Upstream == nil && p.Fallback == nil:
		return nil, serve.Problem(http.StatusServiceUnavailable, "no-fallback",
			"%s is in failover, but its route has no fallback", p.Name)
	case d.Mode == control.Over:
		return []target{p.newFallbackTarget(cmp.Or(d.Upstream, p.Fallback))}, nil
	case d.Upstream != nil:
		return []target{p.newTarget(d.Upstream)}, nil
	}
	targets, problem := p.defaultTargets()
	if len(targets) < 2 {
		return targets, problem
	}
	if log, ok := p.selectLog(r); ok {
		return orderWriters(targets, log, time.Now()), nil
	}
	offset := int(p.roundRobin.Add(1)) % len(targets)
	return slices.Concat(targets[offset:], targets[:offset]), nil
}

// defaultTargets returns the route's configured upstream and its replicas. The first call starts
// the replicas' health checks.
func (p *Proxy) defaultTargets() ([]target, *serve.Error) {
	first, problem := p.defaultUpstream()
	if problem != nil {
		return nil, problem
	}
	targets := []target{p.newTarget(first)}
	if len(p.Replicas) == 0 {
		return targets, nil
	}
	for _, replica := range p.Replicas {
		targets = append(targets, p.newTarget(replica))
	}
	p.startChecks.Do(func() {
		for _, t := range targets {
			const isReplica = true
			go p.monitor(t.endpoint, isReplica)
		}
	})
	return targets, nil
}

func (p *Proxy) newTarget(base *url.URL) target {
	return target{endpoint: p.endpointFor(base), url: base}
}

// newFallbackTarget returns a target that gets the caller's identity only if the route allows it.
func (p *Proxy) newFallbackTarget(base *url.URL) target {
	t := p.newTarget(base)
	t.anonymous = !p.FallbackIdentity
	return t
}

// defaultUpstream returns the route's configured upstream, or else the address of its service. It
// returns a 503 problem if the service has no address, for example while it restarts.
func (p *Proxy) defaultUpstream() (*url.URL, *serve.Error) {
	if p.Upstream != nil {
		return p.Upstream, nil
	}
	address, state := p.Backend.Address()
	if address == nil {
		return nil, serviceDown(http.StatusServiceUnavailable, "%s is %s", p.Name, state)
	}
	return address, nil
}

// startShadow sends a copy of the request during a strangler migration, which moves a route from a
// legacy system to a new one. The copy goes to whichever system does not serve the request, so that
// the two responses can be compared. startShadow returns nil if the request is not selected for a
// comparison, its body is not buffered, or that system has no address.
func (p *Proxy) startShadow(req *proxyRequest) *shadow.Call {
	if !req.decision.Shadowed || req.upload != nil {
		return nil
	}
	base := req.decision.Shadow
	if base == nil {
		var problem *serve.Error
		base, problem = p.defaultUpstream()
		if problem != nil {
			return nil
		}
	}
	clone := req.r.Clone(context.WithoutCancel(req.r.Context()))
	return p.shadow.Begin(shadow.Request{
		Method:  clone.Method,
		Route:   p.Name,
		TraceID: serve.TraceID(clone.Context()),
		At:      time.Now(),
		Send: func(ctx context.Context) (*http.Response, error) {
			shadowReq := proxyRequest{proxy: p, r: clone, body: req.body, ctx: ctx}
			return p.pool.RoundTrip(shadowReq.upstreamRequest(&target{url: base}))
		},
	})
}

// addInFlight counts the request against maxInFlight until removeInFlight is called. It returns
// false, and does not count the request, if the limit is reached. The count of a service is stored
// in its Backend, where the supervisor reads it during a shutdown.
func (req *proxyRequest) addInFlight() bool {
	req.inFlight = &req.proxy.inFlight
	if req.proxy.Backend != nil {
		req.inFlight = &req.proxy.Backend.inFlight
	}
	count := req.inFlight.Add(1)
	if count > maxInFlight {
		req.removeInFlight()
		return false
	}
	return true
}

// removeInFlight undoes addInFlight. Further calls do nothing.
func (req *proxyRequest) removeInFlight() {
	if req.inFlight != nil {
		req.inFlight.Add(-1)
		req.inFlight = nil
	}
}
