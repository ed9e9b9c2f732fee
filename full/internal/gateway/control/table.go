package control

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// A Table is an immutable snapshot of all routes' settings. Every change creates a new Table.
type Table struct {
	routes map[string]*Route
}

// defaultRoute holds the settings of a route that has never been changed.
var defaultRoute = Route{Switch: Switch{Mode: On}, Canary: Canary{Phase: Idle}}

// Route returns a route's settings. It never returns nil.
func (t *Table) Route(name string) *Route {
	if r := t.routes[name]; r != nil {
		return r
	}
	return &defaultRoute
}

// A Route holds the settings of one route. Callers must not modify it.
type Route struct {
	Switch    Switch
	Canary    Canary
	Strangler Strangler
	// The stamps of the three settings, for use in [Request.Expect]. A stamp is zero if its setting
	// has never been changed.
	SwitchStamp, CanaryStamp, StranglerStamp Stamp

	fallback, primary, candidate, legacy, new *url.URL
	candidateShare, newShare                  share
	staticBody                                []byte
	outcomes                                  *outcomes // nil outside the phase Releasing

	// requestsBeforeWeight holds each side's request count at the time when the current weight was
	// set.
	requestsBeforeWeight [numSides]uint64
}

// Primary returns the upstream that the last release promoted, or nil if the route uses its
// configured upstream.
func (r *Route) Primary() *url.URL { return r.primary }

// A Side identifies the role of the upstream that gets a request.
type Side string

// The sides.
const (
	SideOwn       Side = ""          // the primary: the configured upstream or the last promoted candidate
	SideFallback  Side = "fallback"  // the kill switch's failover target
	SideCandidate Side = "candidate" // a canary release's candidate
	SideLegacy    Side = "legacy"    // a strangler's legacy upstream
	SideNew       Side = "new"       // a strangler's new upstream, if it specifies one
)

// A Decision specifies where one request goes. Retries reuse it, so a concurrent change of the
// settings does not affect a request in flight.
type Decision struct {
	Mode Mode
	Side Side
	// Upstream is the target in the modes On, Over and Redirect. If it is nil, mode On uses the
	// route's configured upstream, and Over and Redirect use the route's configured fallback.
	Upstream *url.URL
	// Shadowed is true if a copy of the request goes to Shadow. A nil Shadow selects the route's
	// configured upstream.
	Shadowed bool
	Shadow   *url.URL

	route    *Route
	outcomes *outcomes
}

// Decide returns the destination of a request. key is the caller's user ID or the client's address.
// Decisions are sticky: a key that has moved to the candidate or the new upstream stays there while
// the weight grows.
func (r *Route) Decide(now time.Time, key string) Decision {
	switch mode := r.Switch.At(now); mode {
	case On:
	case Over:
		return Decision{Mode: Over, Side: SideFallback, Upstream: r.fallback}
	default:
		return Decision{Mode: mode, Upstream: r.fallback, route: r}
	}
	return r.DecideIgnoringSwitch(key)
}

// DecideIgnoringSwitch returns the destination of a request according to the strangler and the canary
// release, and ignores the kill switch. Use it if the switch is in mode Redirect, but the request
// must not be redirected.
func (r *Route) DecideIgnoringSwitch(key string) Decision {
	if r.legacy == nil {
		return r.decideCanary(key)
	}
	if r.newShare.includes(hashKey(r.Strangler.Salt, key)) {
		d := r.decideMigrated(key)
		d.Shadowed, d.Shadow = r.Strangler.Shadow, r.legacy
		return d
	}
	d := Decision{Mode: On, Side: SideLegacy, Upstream: r.legacy}
	if r.Strangler.Shadow {
		d.Shadowed, d.Shadow = true, r.decideMigrated(key).Upstream
	}
	return d
}

// decideMigrated returns the destination of a request that the strangler has moved off the legacy
// upstream.
func (r *Route) decideMigrated(key string) Decision {
	if r.new != nil {
		return Decision{Mode: On, Side: SideNew, Upstream: r.new}
	}
	return r.decideCanary(key)
}

// decideCanary chooses between the primary and the candidate.
func (r *Route) decideCanary(key string) Decision {
	d := Decision{Mode: On, Upstream: r.primary}
	if r.candidate == nil {
		return d
	}
	d.outcomes = r.outcomes
	if r.candidateShare.includes(hashKey(r.Canary.Release, key)) {
		d.Side, d.Upstream = SideCandidate, r.candidate
	}
	return d
}

// Done records the request's outcome for the canary release's Guard. Call it once, or not at all if
// the upstream had no influence on the outcome.
//
// failed is true if the upstream caused a failure, or was skipped because of its earlier failures.
// A client's disconnect is not a failure. latency is the time until the response started or the
// wait for it was abandoned.
func (d Decision) Done(failed bool, latency time.Duration) {
	if d.outcomes == nil {
		return
	}
	side := primarySide
	if d.Side == SideCandidate {
		side = candidateSide
	}
	d.outcomes.add(side, failed, latency)
}

// ServeStatic writes the response for a decision whose Mode is Static.
func (d Decision) ServeStatic(w http.ResponseWriter) {
	w.Header().Set("Content-Type", d.route.Switch.ContentType)
	w.Header().Set("Cache-Control", "no-store") // the response must not outlive the switch
	w.WriteHeader(d.route.Switch.Status)
	w.Write(d.route.staticBody)
}

// Redirects reports whether the switch redirects the given path, which is relative to the route's
// prefix. Call it only if d.Mode is Redirect.
func (d Decision) Redirects(path string) bool { return strings.HasPrefix(path, d.route.Switch.Path) }

// withRoute returns a copy of the table in which the named route is rebuilt from s.
func (t *Table) withRoute(name string, s *State, now time.Time) *Table {
	routes := maps.Clone(t.routes)
	if routes == nil {
		routes = make(map[string]*Route)
	}
	routes[name] = newRoute(name, s, t.routes[name], now)
	return &Table{routes}
}

// newRoute builds a Route from its registers. It treats an undecodable or invalid value as unset,
// because a newer gateway may have written it. previous is the Route that the result replaces, or
// nil.
func newRoute(name string, s *State, previous *Route, now time.Time) *Route {
	r := &Route{}
	r.Switch, r.SwitchStamp = readRegister[Switch](s, register{name, KindSwitch})
	r.Canary, r.CanaryStamp = readRegister[Canary](s, register{name, KindCanary})
	r.Strangler, r.StranglerStamp = readRegister[Strangler](s, register{name, KindStrangler})
	var err error
	r.Switch, err = r.Switch.normalize()
	if err != nil {
		r.Switch = Switch{Mode: On}
	}
	// Rollback is allowed in every phase, so its list contains all known phases.
	isKnownPhase := slices.Contains(allowedPhases[Rollback], r.Canary.Phase)
	if !isKnownPhase || checkWeight(r.Canary.Weight) != nil {
		r.Canary = Canary{Phase: Idle}
	}
	const defaultSalt = 1 // used only if the stored value has no salt
	r.Strangler, err = r.Strangler.normalize(r.Strangler, defaultSalt)
	if err != nil {
		r.Strangler = Strangler{}
	}
	r.fallback = upstreamOrNil(r.Switch.Upstream)
	r.staticBody = []byte(r.Switch.Body)
	r.legacy = upstreamOrNil(r.Strangler.Legacy)
	r.new = upstreamOrNil(r.Strangler.New)
	r.newShare = shareOf(r.Strangler.Weight)
	r.prepareRelease(previous, now)
	return r
}

// prepareRelease sets the fields that are derived from r.Canary. It reuses the counters of the
// previous Route if the release is still the same.
func (r *Route) prepareRelease(previous *Route, now time.Time) {
	r.primary = upstreamOrNil(r.Canary.Primary)
	if r.Canary.Phase == Releasing || r.Canary.Phase == All {
		r.candidate, r.candidateShare = upstreamOrNil(r.Canary.Candidate), shareOf(r.Canary.Weight)
	}
	if r.Canary.Phase != Releasing {
		return
	}
	r.outcomes = newOutcomes(r.Canary.Release, now)
	if previous != nil && previous.outcomes != nil && previous.outcomes.release == r.Canary.Release {
		r.outcomes, r.requestsBeforeWeight = previous.outcomes, previous.requestsBeforeWeight
		if r.Canary.Weight != previous.Canary.Weight {
			r.requestsBeforeWeight = r.outcomes.requests()
		}
	}
}

// readRegister returns a register's value and stamp. The value is zero if the register is unset or
// cannot be decoded.
func readRegister[V any](s *State, key register) (V, Stamp) {
	var value, zero V
	e, ok := s.registers[key]
	if ok && json.Unmarshal(e.Value, &value) != nil {
		value = zero
	}
	return value, e.Stamp
}
