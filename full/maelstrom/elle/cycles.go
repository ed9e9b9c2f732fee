package elle

import (
	"math"
	"slices"
)

// A cycleClass describes the cycles that make up one type of anomaly, by the kinds of their edges
// and by the number and position of their RW edges.
type cycleClass struct {
	name string // the type of anomaly, without -process or -realtime
	// model is the consistency model that such a cycle violates. If the search gives up before it
	// finds the cycle, the anomaly's type is this name followed by "-cycle-exists", as in Elle.
	model string
	// allowedKinds are the kinds of edges that the cycle may have.
	allowedKinds Kind
	// The cycle must have an edge of one of the requiredKinds. The -process and -realtime variants
	// require a process or real-time edge instead.
	requiredKinds Kind
	rw            rwRule
}

// An rwRule restricts the RW (anti-dependency) edges in a cycle.
type rwRule uint8

const (
	rwNone        rwRule = iota
	rwSingle             // exactly one
	rwNonadjacent        // one or more, but never two in a row
	rwAtLeastOne         // one or more
	rwAny                // any number, including zero
)

// cycleClasses is in search order, with the most severe anomaly first. The columns are the name,
// the model, the allowed kinds of edges, the required kinds, and the rule for RW edges.
var cycleClasses = []cycleClass{
	{"G0", "PL-1", WW, WW, rwNone},
	{"G1c", "PL-2", WW | WR, WR, rwNone},
	{"G-single-item", "", WW | WR | RW, RW, rwSingle},
	{"G-nonadjacent-item", "PL-SI", WW | WR | RW, RW, rwNonadjacent},
	{"G2-item", "PL-3", WW | WR | RW, RW, rwAtLeastOne},
}

// strongModels gives the model that a cycle violates if the cycle includes process or real-time
// edges. The outer key is the kind of those edges. The inner key is the model that the same class
// of cycle violates without them.
var strongModels = map[Kind]map[string]string{
	Process: {
		"PL-1":  "strong-session-PL-1",
		"PL-2":  "strong-session-PL-2",
		"PL-SI": "strong-session-snapshot-isolation",
		"PL-3":  "strong-session-serializable",
	},
	Realtime: {
		"PL-1":  "strong-PL-1",
		"PL-2":  "strong-PL-2",
		"PL-SI": "strong-snapshot-isolation",
		"PL-3":  "PL-SS",
	},
}

var suffixes = map[Kind]string{0: "", Process: "-process", Realtime: "-realtime"}

// To apply an rwRule, a search keeps one of the following states for each path. The state
// summarizes the RW edges on the path so far. Only the rule rwNonadjacent uses stateEarlierRW.
// Under the other rules, a path stays in stateLastRW after its first RW edge.
const (
	stateNoRW      = iota
	stateLastRW    // the last edge of the path is an RW edge
	stateEarlierRW // the path has an RW edge, but not as its last edge
	numStates
)

// nextState returns the state of a path after it follows e. It returns false if the rule forbids
// that edge.
func (r rwRule) nextState(state int32, e *edge) (int32, bool) {
	isRW := e.kind&RW != 0
	switch {
	case r == rwAny:
		return state, true
	case isRW:
		allowed := r == rwAtLeastOne || state == stateNoRW || r == rwNonadjacent && state == stateEarlierRW
		return stateLastRW, allowed
	case r == rwNonadjacent && state == stateLastRW:
		return stateEarlierRW, true
	}
	return state, true
}

// findCycles records a shortest cycle for each forbidden type of anomaly. It skips the types that
// are implied by an anomaly that it has already found.
func (a *analysis) findCycles() {
	g := newGraph(a.txns, a.edges)
	impliedTypes := map[string]bool{}
	if !g.hasCycle(a.needsRealtime()) {
		return
	}
	// An order of 0 means that the cycle has neither process nor real-time edges.
	for _, order := range []Kind{0, Process, Realtime} {
		for _, c := range cycleClasses {
			name := c.name + suffixes[order]
			if impliedTypes[name] || !a.forbidden[name] || order == Process && a.needsRealtime() {
				continue
			}
			cycle, gaveUp := g.shortestCycle(c, order)
			anomaly := Anomaly{Type: name, Cycle: cycle}
			if cycle == nil {
				// If the search gave up, report that a cycle exists, but only if no other cycle was
				// found.
				if !gaveUp || len(impliedTypes) > 0 {
					continue
				}
				if order != 0 {
					c.model = strongModels[order][c.model]
				}
				anomaly.Type = c.model + "-cycle-exists"
			}
			a.addAnomaly(anomaly)
			for implied := range generalizations.impliedBy(name) {
				impliedTypes[implied] = true
			}
		}
	}
}

// hasCycle reports whether the graph has any cycle. If realtime is true, real-time order counts as
// edges too. Most histories have no cycle, and need no further search.
func (g *graph) hasCycle(realtime bool) bool {
	// math.MaxUint8 has every bit set, so it allows all kinds of edges.
	all := g.findComponents(math.MaxUint8, false)
	return slices.Contains(all.cyclic, true) || realtime && hasRealtimeCycle(g, all)
}

// hasRealtimeCycle reports whether some transaction T has a path to a transaction that completed
// before T was invoked.
func hasRealtimeCycle(g *graph, c *components) bool {
	for v := range g.txns {
		if c.minCompletion[c.componentOf[v]] < g.txns[v].Invoked {
			return true
		}
	}
	return false
}

// maxSearchSteps limits the number of edges that one search for a shortest cycle examines.
const maxSearchSteps = 10_000_000

// A cycleFinder searches for a shortest cycle of one class.
type cycleFinder struct {
	*graph
	cycleClass
	allowed   Kind
	pruning   *components // the components of the graph of allowed edges; they limit the search
	stepsLeft int
	// seen and parent are indexed by search node, which is txn*numStates + state. seen has the ID
	// of the last search that visited the node. parent has the node and the edge from which that
	// search reached it.
	seen     []int32
	parent   []visit
	searchID int32
	best     []Step
}

// shortestCycle returns a shortest cycle of class c. If order is Process or Realtime, the cycle is
// also allowed to have edges of that kind. gaveUp reports that a cycle exists, but that the search
// has used up maxSearchSteps.
//
// A shortest cycle has at most one real-time edge. If a cycle has two, a → b and c → d, then either
// a precedes d or c precedes b in real time, and that third edge makes a shorter cycle. It is
// therefore enough to search for a path from a transaction T to a transaction that completed before
// T was invoked.
func (g *graph) shortestCycle(c cycleClass, order Kind) (cycle []Step, gaveUp bool) {
	f := &cycleFinder{graph: g, cycleClass: c, allowed: c.allowedKinds | order, stepsLeft: maxSearchSteps}
	ruleComponents := g.findComponents(f.allowed, c.rw == rwSingle || c.rw == rwNonadjacent)
	f.pruning = ruleComponents
	if ruleComponents.statesPerTxn > 1 {
		f.pruning = g.findComponents(f.allowed, false)
	}
	f.seen = make([]int32, numStates*len(g.txns))
	f.parent = make([]visit, numStates*len(g.txns))
	exists := false
	required := c.requiredKinds // every matching cycle has an edge of one of these kinds
	if order != 0 && c.rw != rwAny {
		required = order
	}
	for i := range g.edges {
		e := &g.edges[i]
		if e.kind&required != 0 && e.kind&^f.allowed == 0 && ruleComponents.isOnCycle(e) {
			exists = true
			f.searchThroughEdge(i)
		}
	}
	for v := range g.txns {
		component := ruleComponents.componentOf[int32(v)*ruleComponents.statesPerTxn]
		if order == Realtime && ruleComponents.minCompletion[component] < g.txns[v].Invoked {
			exists = true
			f.searchRealtimeCycle(int32(v))
		}
	}
	return f.best, exists && f.stepsLeft <= 0 && c.model != ""
}

// isOnCycle reports whether there is a path from the edge's target back to its source.
func (c *components) isOnCycle(e *edge) bool {
	if c.statesPerTxn == 1 {
		return c.componentOf[e.from] == c.componentOf[e.to]
	}
	// Transaction v has the state 2v+1 after an RW edge, and 2v after any other. An RW edge can
	// only leave state 2v.
	if e.kind&RW != 0 {
		return c.componentOf[2*e.from] == c.componentOf[2*e.to+1]
	}
	return c.componentOf[2*e.from] == c.componentOf[2*e.to] ||
		c.componentOf[2*e.from+1] == c.componentOf[2*e.to]
}

// searchThroughEdge searches for the shortest cycle through edge i, and stores it if it is shorter
// than f.best.
func (f *cycleFinder) searchThroughEdge(i int) {
	e := &f.edges[i]
	state, ok := f.rw.nextState(stateNoRW, e)
	if !ok {
		return
	}
	component := f.pruning.componentOf[e.from]
	inComponent := func(v int32) bool { return f.pruning.componentOf[v] == component }
	path := f.shortestPath(e.to, state, inComponent, func(v, state int32) bool {
		// Edge e closes the cycle, so it follows the path's last edge. Under rwNonadjacent, these
		// two edges must not both be RW edges.
		return v == e.from && f.hasRequiredRW(state) &&
			(f.rw != rwNonadjacent || e.kind&RW == 0 || state == stateEarlierRW)
	})
	if path != nil {
		f.best = append(path, e.toStep())
	}
}

// searchRealtimeCycle searches for the shortest path from v to a transaction that completed before
// v was invoked. A real-time edge closes the cycle, which is stored if it is shorter than f.best.
func (f *cycleFinder) searchRealtimeCycle(v int32) {
	invoked := f.txns[v].Invoked
	reachesEarlier := func(v int32) bool { return f.pruning.minCompletion[f.pruning.componentOf[v]] < invoked }
	path := f.shortestPath(v, stateNoRW, reachesEarlier, func(u, state int32) bool {
		return f.completion(u) < invoked && f.hasRequiredRW(state)
	})
	if path != nil {
		// The closing step leads from the path's last transaction back to v. Its Op indexes are -1.
		f.best = append(path, Step{Realtime, At{path[len(path)-1].To.Txn, -1}, At{int(v), -1}})
	}
}

// hasRequiredRW reports whether a path in this state has the RW edges that the class requires.
func (f *cycleFinder) hasRequiredRW(state int32) bool {
	return f.rw == rwNone || f.rw == rwAny || state != stateNoRW
}

func (e *edge) toStep() Step {
	return Step{e.kind, At{int(e.from), int(e.fromOp)}, At{int(e.to), int(e.toOp)}}
}

// shortestPath does a breadth-first search from a transaction to one that satisfies isGoal,
// visiting only the transactions that satisfy mayVisit. It returns nil if no path gives a shorter
// cycle than f.best.
//
// A search node is a transaction together with an RW state, encoded as txn*numStates + state.
func (f *cycleFinder) shortestPath(
	from, state int32, mayVisit func(v int32) bool, isGoal func(v, state int32) bool,
) []Step {
	maxLength := math.MaxInt
	if f.best != nil {
		// The caller adds one more edge, and the cycle must be shorter than f.best.
		maxLength = len(f.best) - 2
	}
	f.searchID++
	start := from*numStates + state
	f.seen[start] = f.searchID
	queue, next := []int32{start}, []int32(nil)
	for length := 1; length <= maxLength && len(queue) > 0 && f.stepsLeft > 0; length++ {
		for _, node := range queue {
			for i := f.firstEdge[node/numStates]; i < f.firstEdge[node/numStates+1]; i++ {
				f.stepsLeft--
				e := &f.edges[i]
				if e.kind&^f.allowed != 0 || !mayVisit(e.to) {
					continue
				}
				state, ok := f.rw.nextState(node%numStates, e)
				to := e.to*numStates + state
				if !ok || f.seen[to] == f.searchID {
					continue
				}
				f.seen[to], f.parent[to] = f.searchID, visit{node, i}
				if isGoal(e.to, state) {
					return f.tracePath(start, to)
				}
				next = append(next, to)
			}
		}
		queue, next = next, queue[:0]
	}
	return nil
}

// tracePath follows the parents from node back to start, and returns the steps in forward order.
func (f *cycleFinder) tracePath(start, node int32) (path []Step) {
	for ; node != start; node = f.parent[node].state {
		path = append(path, f.edges[f.parent[node].edge].toStep())
	}
	slices.Reverse(path)
	return path
}
