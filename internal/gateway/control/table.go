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

// A Table is what is set on all routes at one moment. It never changes: a change makes a new one.
type Table struct {
	routes map[string]*Route
}

// defaultRoute is a route on which nothing was ever set.
var defaultRoute = Route{Switch: Switch{Mode: On}, Canary: Canary{Phase: Idle}}

// Route returns what is set on a route, never nil.
func (t *Table) Route(name string) *Route {
	if r := t.routes[name]; r != nil {
		return r
	}
	return &defaultRoute
}

// A Route is what is set on one route. Its fields are not to be changed.
type Route struct {
	Switch    Switch
	Canary    Canary
	Strangler Strangler
	// The stamps of the above, which a Request may expect; zero: never set.
	SwitchStamp, CanaryStamp, StranglerStamp Stamp

	fallback, primary, candidate, legacy, new *url.URL
	candidateShare, newShare                  share
	staticBody                                []byte
	outcomes                                  *outcomes // while the release is at canary

	requestsBeforeWeight [numSides]uint64 // the requests in outcomes from before the current weight
}

// Primary is the upstream that the last release has left; nil: the one that the route is configured with.
func (r *Route) Primary() *url.URL { return r.primary }

// Side says which upstream a request goes to.
type Side string

// The sides.
const (
	SideOwn       Side = ""          // the primary: the one that the route is configured with, or the last candidate
	SideFallback  Side = "fallback"  // the switch sends it over
	SideCandidate Side = "candidate" // of a canary release
	SideLegacy    Side = "legacy"    // of a strangler
	SideNew       Side = "new"       // of a strangler that names its own new upstream
)

// A Decision is where one request goes. It is taken once for each request: whoever retries stays with it, so that no
// request sees both sides of a change.
type Decision struct {
	Mode Mode
	Side Side
	// Upstream is where it goes, if Mode is On, Over or Redirect. Nil: to the upstream that the route is configured with; or, if
	// Mode is Over or Redirect, to the fallback that it is configured with.
	Upstream *url.URL
	// Shadowed says that the request goes to Shadow as well, nil being as in Upstream.
	Shadowed bool
	Shadow   *url.URL

	route    *Route
	outcomes *outcomes
	hash     uint64
}

// Decide says where a request goes. key is what it sticks to, its subject or its client's address: as long as nothing
// but a weight grows, one key stays on the side where it once was the one that grows.
func (r *Route) Decide(now time.Time, key string) Decision {
	switch mode := r.Switch.At(now); mode {
	case On:
	case Over:
		return Decision{Mode: Over, Side: SideFallback, Upstream: r.fallback}
	default:
		return Decision{Mode: mode, Upstream: r.fallback, route: r}
	}
	return r.Unswitched(key)
}

// Unswitched is Decide as if the switch were on: for requests that Redirect leaves alone.
func (r *Route) Unswitched(key string) Decision {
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

// decideMigrated is where a strangler's weight goes.
func (r *Route) decideMigrated(key string) Decision {
	if r.new != nil {
		return Decision{Mode: On, Side: SideNew, Upstream: r.new}
	}
	return r.decideCanary(key)
}

// decideCanary chooses between primary and candidate.
func (r *Route) decideCanary(key string) Decision {
	d := Decision{Mode: On, Upstream: r.primary}
	if r.candidate == nil {
		return d
	}
	d.hash, d.outcomes = hashKey(r.Canary.Release, key), r.outcomes
	if r.candidateShare.includes(d.hash) {
		d.Side, d.Upstream = SideCandidate, r.candidate
	}
	return d
}

// Done counts what became of the request, by which a canary release is judged: whether it failed by the upstream's
// fault (a client that went away is none), and how long its answer took to begin, or was waited for. A request that does
// not reach an upstream because that has failed before is a failure too. Call it once, or, if the upstream had no part in
// what became of the request, not at all.
func (d Decision) Done(failed bool, latency time.Duration) {
	if d.outcomes == nil {
		return
	}
	side := primarySide
	if d.Side == SideCandidate {
		side = candidateSide
	}
	d.outcomes.add(d.hash, side, failed, latency)
}

// ServeStatic writes the answer of a decision whose Mode is Static.
func (d Decision) ServeStatic(w http.ResponseWriter) {
	w.Header().Set("Content-Type", d.route.Switch.ContentType)
	w.Header().Set("Cache-Control", "no-store") // it is over with the switch
	w.WriteHeader(d.route.Switch.Status)
	w.Write(d.route.staticBody)
}

// Redirects says whether a decision whose Mode is Redirect is for a path, behind the route's own.
func (d Decision) Redirects(path string) bool { return strings.HasPrefix(path, d.route.Switch.Path) }

// withRoute returns a table in which a route is as the state has it.
func (t *Table) withRoute(name string, s *State, now time.Time) *Table {
	routes := maps.Clone(t.routes)
	if routes == nil {
		routes = make(map[string]*Route)
	}
	routes[name] = newRoute(name, s, t.routes[name], now)
	return &Table{routes}
}

// newRoute reads a route's registers. What cannot be read or makes no sense, as a newer gateway may have written it,
// counts as not set.
func newRoute(name string, s *State, previous *Route, now time.Time) *Route {
	r := &Route{}
	r.Switch, r.SwitchStamp = readRegister[Switch](s, register{name, KindSwitch})
	r.Canary, r.CanaryStamp = readRegister[Canary](s, register{name, KindCanary})
	r.Strangler, r.StranglerStamp = readRegister[Strangler](s, register{name, KindStrangler})
	var err error
	if r.Switch, err = r.Switch.normalize(); err != nil {
		r.Switch = Switch{Mode: On}
	}
	if !slices.Contains(allowedPhases[Rollback], r.Canary.Phase) || checkWeight(r.Canary.Weight) != nil {
		r.Canary = Canary{Phase: Idle}
	}
	if r.Strangler, err = r.Strangler.normalize(r.Strangler, 1); err != nil {
		r.Strangler = Strangler{}
	}
	r.fallback, r.staticBody = upstreamOrNil(r.Switch.Upstream), []byte(r.Switch.Body)
	r.legacy, r.new, r.newShare = upstreamOrNil(r.Strangler.Legacy), upstreamOrNil(r.Strangler.New), shareOf(r.Strangler.Weight)
	r.prepareRelease(previous, now)
	return r
}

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
		r.outcomes, r.requestsBeforeWeight = previous.outcomes, previous.requestsBeforeWeight // it is the same candidate
		if r.Canary.Weight != previous.Canary.Weight {
			r.requestsBeforeWeight = r.outcomes.requests()
		}
	}
}

// readRegister reads a register; zero if there is none, or one that cannot be read.
func readRegister[V any](s *State, key register) (V, Stamp) {
	var value, zero V
	e, ok := s.registers[key]
	if ok && json.Unmarshal(e.Value, &value) != nil {
		value = zero
	}
	return value, e.Stamp
}
