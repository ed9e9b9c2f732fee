package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"sync"
	"time"

	"dongne/full/internal/gateway/control"
	"dongne/full/internal/gateway/shadow"
	"dongne/full/internal/serve"
	"dongne/full/internal/sse"
)

const (
	statusInterval     = time.Second        // between two events of the status stream
	statusWriteTimeout = 10 * time.Second   // for writing one event to the client
	probeInterval      = statusInterval / 2 // how long readiness results are reused
)

// A RouteStatus is the state of a route. Mode and all later fields are set only for operators.
type RouteStatus struct {
	Name    string `json:"name"`
	Host    string `json:"host,omitempty"` // empty for the default host
	Path    string `json:"path"`
	Summary string `json:"summary,omitempty"`
	Up      bool   `json:"up"`
	Reason  string `json:"why,omitempty"` // the reason if Up is false

	Mode      control.Mode       `json:"mode,omitempty"` // the kill switch's current mode
	Switch    *control.Switch    `json:"switch,omitempty"`
	Canary    *control.Canary    `json:"canary,omitempty"`
	Strangler *control.Strangler `json:"strangler,omitempty"`
	Stats     *Snapshot          `json:"stats,omitempty"`
	Troubles  []TroubledRequest  `json:"troubles,omitempty"` // newest first
	// Breakers maps an upstream to the state of its circuit breaker, "open" or "closed". It omits
	// breakers that have never opened.
	Breakers map[string]string         `json:"breakers,omitempty"`
	Shadow   map[string]uint64         `json:"shadow,omitempty"` // comparisons by outcome
	Examples []shadow.Example          `json:"examples,omitempty"`
	Stamps   map[string]string         `json:"stamps,omitempty"` // the current values for If-Match
	Sides    map[string]control.Counts `json:"sides,omitempty"`  // a canary release's recent results
	// Verdict shows whether the results in Sides call for an automatic rollback.
	Verdict control.Verdict `json:"verdict,omitempty"`
}

// Status handles GET /status, which returns a RouteStatus for each route. If the request accepts
// text/event-stream, Status streams the list instead, and sends it every second and whenever an
// operator changes a route.
func (a *Admin) Status(w http.ResponseWriter, r *http.Request) error {
	forOperator := false
	if len(r.Header["Authorization"]) > 0 {
		_, err := requireOperator(r)
		forOperator = err == nil
	}
	if !strings.Contains(r.Header.Get("Accept"), "text/event-stream") {
		return serve.List(w, a.status(r.Context(), forOperator), "")
	}
	if err := serve.Stream(r); err != nil {
		return err
	}
	serve.SetEventStream(w.Header())
	rc := http.NewResponseController(w)
	tick := time.NewTicker(statusInterval)
	defer tick.Stop()
	draining := serve.Draining(r.Context())
	for {
		changed := a.control.Changed()
		rc.SetWriteDeadline(time.Now().Add(statusWriteTimeout)) // fails only on a test connection
		event := sse.Append(nil, "", "status", encode(a.status(r.Context(), forOperator)))
		if _, err := w.Write(event); err != nil {
			return err
		}
		if err := rc.Flush(); err != nil {
			return err
		}
		select {
		case <-changed:
		case <-tick.C:
		case <-draining:
			return nil
		case <-r.Context().Done():
			return nil
		}
	}
}

// status returns the state of every route, including the result of its service's readiness check.
func (a *Admin) status(ctx context.Context, forOperator bool) []RouteStatus {
	now := time.Now()
	table := a.router.Control()
	readinessErrs := a.prober.results(ctx)
	statuses := make([]RouteStatus, len(a.router.proxies))
	for i, proxy := range a.router.proxies {
		s := RouteStatus{Name: proxy.Name, Host: proxy.Host, Path: proxy.Path, Up: true}
		if proxy.Backend == nil && proxy.isDown(now) { // an app has no readiness check
			s.Up, s.Reason = false, proxy.Name+" has failed repeatedly"
		}
		if proxy.Backend != nil {
			s.Summary = proxy.Backend.info.summary
		}
		if err := readinessErrs[i]; err != nil {
			s.Up, s.Reason = false, err.Error()
			if cause := errors.Unwrap(err); cause != nil && forOperator {
				s.Reason += ": " + cause.Error()
			}
		}
		if forOperator {
			proxy.describe(&s, table.Route(proxy.Name), now)
			if primary, candidate, ok := a.control.Outcomes(proxy.Name); ok {
				s.Sides = map[string]control.Counts{"primary": primary, "candidate": candidate}
			}
			s.Verdict = a.control.Verdict(proxy.Name)
		}
		statuses[i] = s
	}
	return statuses
}

// describe fills in the fields of s that only operators may see.
func (p *Proxy) describe(s *RouteStatus, settings *control.Route, now time.Time) {
	stats := p.stats.snapshot()
	s.Mode = settings.Switch.At(now)
	s.Stats = &stats
	s.Switch = &settings.Switch
	s.Canary = &settings.Canary
	if settings.Strangler.Legacy != "" {
		s.Strangler = &settings.Strangler
	}
	s.Stamps = map[string]string{
		"switch":    settings.SwitchStamp.String(),
		"canary":    settings.CanaryStamp.String(),
		"strangler": settings.StranglerStamp.String(),
	}
	s.Breakers = map[string]string{}
	p.mu.Lock()
	s.Troubles = p.troubles // safe to share, because the slice is never modified
	for name, e := range p.endpoints {
		if state := e.breakerState(now); state != "" {
			s.Breakers[name] = state
		}
	}
	p.mu.Unlock()
	s.Shadow = map[string]uint64{}
	for _, o := range shadow.Outcomes() {
		if n := p.shadow.Count(o); n > 0 {
			s.Shadow[o.String()] = n
		}
	}
	s.Examples = p.shadow.Examples()
}

// Ready returns the error of the first service that is not ready, in the order of the routes.
func (a *Admin) Ready(ctx context.Context) error {
	return cmp.Or(a.prober.results(ctx)...)
}

// A prober checks the readiness of all services. It reuses the results for probeInterval.
type prober struct {
	proxies []*Proxy

	mu       sync.Mutex
	probedAt time.Time     // when the last probe finished; guarded by mu
	errs     []error       // the results of the last probe, by route; guarded by mu
	done     chan struct{} // closed when the running probe finishes, or nil; guarded by mu
}

// results returns, for each route, the reason why its service is not ready. An entry is nil if the
// service is ready or the route leads to an app.
func (p *prober) results(ctx context.Context) []error {
	p.mu.Lock()
	if p.done == nil && (p.errs == nil || time.Since(p.probedAt) >= probeInterval) {
		p.done = make(chan struct{})
		go p.probe(context.WithoutCancel(ctx), p.done)
	}
	done := p.done
	p.mu.Unlock()
	if done != nil {
		<-done // each check is limited by probeTimeout
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.errs
}

// probe checks all services concurrently, stores the results, and closes done.
func (p *prober) probe(ctx context.Context, done chan struct{}) {
	errs := make([]error, len(p.proxies))
	var wg sync.WaitGroup
	for i, proxy := range p.proxies {
		if proxy.Backend != nil {
			wg.Go(func() {
				primary := proxy.router.Control().Route(proxy.Name).Primary()
				errs[i] = proxy.Backend.Ready(ctx, primary)
			})
		}
	}
	wg.Wait()
	p.mu.Lock()
	p.errs, p.probedAt, p.done = errs, time.Now(), nil
	p.mu.Unlock()
	close(done)
}

// encode returns the JSON encoding of v. It panics if v cannot be encoded, which is a bug.
func encode(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic("gateway: " + err.Error())
	}
	return b
}
