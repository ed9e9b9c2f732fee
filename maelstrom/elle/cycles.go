package elle

import (
	"math"
	"slices"
)

// A cycleClass of cycles: how many RW they have, and where.
type cycleClass struct {
	name          string // of an anomaly, without -process or -realtime
	model         string // the model that a cycle breaks; with -cycle-exists that is Elle's name for one that was not found
	allowedKinds  Kind   // of edges that it may have
	requiredKinds Kind   // and must have, one of them; for other orders than 0 it needs those instead
	rw            rwRule
}

type rwRule uint8

const (
	rwNone        rwRule = iota
	rwSingle             // exactly one RW
	rwNonadjacent        // one or more, but none after another
	rwAtLeastOne         // one or more
	rwAny                // any, or none
)

// cycleClasses are in the order in which they are searched: what comes first is worse.
var cycleClasses = []cycleClass{
	{"G0", "PL-1", WW, WW, rwNone},
	{"G1c", "PL-2", WW | WR, WR, rwNone},
	{"G-single-item", "", WW | WR | RW, RW, rwSingle},
	{"G-nonadjacent-item", "PL-SI", WW | WR | RW, RW, rwNonadjacent},
	{"G2-item", "PL-3", WW | WR | RW, RW, rwAtLeastOne},
}

// strongModels are what a cycle breaks that needs the order of processes, or time.
var strongModels = map[Kind]map[string]string{
	Process: {"PL-1": "strong-session-PL-1", "PL-2": "strong-session-PL-2",
		"PL-SI": "strong-session-snapshot-isolation", "PL-3": "strong-session-serializable"},
	Realtime: {"PL-1": "strong-PL-1", "PL-2": "strong-PL-2", "PL-SI": "strong-snapshot-isolation", "PL-3": "PL-SS"},
}

var suffixes = map[Kind]string{0: "", Process: "-process", Realtime: "-realtime"}

// The numStates on a way, for the rules about RW.
const (
	stateNoRW      = iota
	stateLastRW    // the last edge was one; if there may be but one: there was one
	stateEarlierRW // there was one, and the last edge was none
	numStates
)

// nextState returns the state after an edge; false if the rule has no such way.
func (r rwRule) nextState(state int32, e *edge) (int32, bool) {
	isRW := e.kind&RW != 0
	switch {
	case r == rwAny:
		return state, true
	case isRW:
		return stateLastRW, r == rwAtLeastOne || state == stateNoRW || r == rwNonadjacent && state == stateEarlierRW
	case r == rwNonadjacent && state == stateLastRW:
		return stateEarlierRW, true
	}
	return state, true
}

// findCycles finds a smallest cycle of each type that is forbidden, and is not implied by another that was found.
func (a *analysis) findCycles() {
	g := newGraph(a.txns, a.edges)
	covered := map[string]bool{}
	if !g.hasCycle(a.needsRealtime()) {
		return
	}
	for _, order := range []Kind{0, Process, Realtime} {
		for _, c := range cycleClasses {
			name := c.name + suffixes[order]
			if covered[name] || !a.forbidden[name] || order == Process && a.needsRealtime() {
				continue
			}
			cycle, gaveUp := g.shortestCycle(c, order)
			anomaly := Anomaly{Type: name, Cycle: cycle}
			if cycle == nil {
				if !gaveUp || len(covered) > 0 {
					continue
				}
				if order != 0 {
					c.model = strongModels[order][c.model]
				}
				anomaly.Type = c.model + "-cycle-exists"
			}
			a.addAnomaly(anomaly)
			for implied := range implies.impliedBy(name) {
				covered[implied] = true
			}
		}
	}
}

// hasCycle says whether there is any cycle. Mostly there is none, and that is all there is to do.
func (g *graph) hasCycle(realtime bool) bool {
	all := g.findComponents(math.MaxUint8, false)
	return slices.Contains(all.cyclic, true) || realtime && hasRealtimeCycle(g, all)
}

// hasRealtimeCycle says whether a transaction leads to one that had ended before it began.
func hasRealtimeCycle(g *graph, c *components) bool {
	for v := range g.txns {
		if c.minCompletion[c.componentOf[v]] < g.txns[v].Invoked {
			return true
		}
	}
	return false
}

// maxSearchSteps bounds a search for the smallest cycle: so many edges are looked at.
const maxSearchSteps = 10_000_000

// cycleFinder searches for the smallest cycle of a class.
type cycleFinder struct {
	*graph
	cycleClass
	allowed   Kind
	scc       *components // of the allowed edges: who is in no cycle is no way
	stepsLeft int         // steps
	seen      []int32     // by state: the last search that found it
	parent    []visit     // by state: from which other, by which edge
	searchID  int32
	best      []Step
}

// shortestCycle returns a smallest cycle of the class, which for an order other than 0 needs that order. gaveUp says that there must be one,
// and that it was not found.
//
// A smallest cycle needs time but once: of two steps, from a to b and from c to d, with a before b and c before d, a is before d or
// c before b, and a part of the cycle is a smaller one. So the search is for ways that lead to what had ended before they began.
func (g *graph) shortestCycle(c cycleClass, order Kind) (cycle []Step, gaveUp bool) {
	f := &cycleFinder{graph: g, cycleClass: c, allowed: c.allowedKinds | order, stepsLeft: maxSearchSteps}
	ruleSCC := g.findComponents(f.allowed, c.rw == rwSingle || c.rw == rwNonadjacent)
	f.scc = ruleSCC
	if ruleSCC.statesPerTxn > 1 {
		f.scc = g.findComponents(f.allowed, false)
	}
	f.seen, f.parent = make([]int32, numStates*len(g.txns)), make([]visit, numStates*len(g.txns))
	exists, required := false, c.requiredKinds // an edge of this kind is in every such cycle
	if order != 0 && c.rw != rwAny {
		required = order
	}
	for i := range g.edges {
		if e := &g.edges[i]; e.kind&required != 0 && e.kind&^f.allowed == 0 && ruleSCC.isOnCycle(e) {
			exists = true
			f.searchThroughEdge(i)
		}
	}
	for v := range g.txns {
		if order == Realtime && ruleSCC.minCompletion[ruleSCC.componentOf[int32(v)*ruleSCC.statesPerTxn]] < g.txns[v].Invoked {
			exists = true
			f.searchRealtimeCycle(int32(v))
		}
	}
	return f.best, exists && f.stepsLeft <= 0 && c.model != ""
}

// isOnCycle says whether a way leads from the edge's end to its beginning.
func (c *components) isOnCycle(e *edge) bool {
	if c.statesPerTxn == 1 {
		return c.componentOf[e.from] == c.componentOf[e.to]
	}
	if e.kind&RW != 0 {
		return c.componentOf[2*e.from] == c.componentOf[2*e.to+1]
	}
	return c.componentOf[2*e.from] == c.componentOf[2*e.to] || c.componentOf[2*e.from+1] == c.componentOf[2*e.to]
}

// searchThroughEdge looks for the shortest way from an edge's end to its beginning.
func (f *cycleFinder) searchThroughEdge(i int) {
	e := &f.edges[i]
	state, ok := f.rw.nextState(stateNoRW, e)
	if !ok {
		return
	}
	component := f.scc.componentOf[e.from]
	path := f.shortestPath(e.to, state, func(v int32) bool { return f.scc.componentOf[v] == component }, func(v, state int32) bool {
		return v == e.from && f.hasRequiredRW(state) && (f.rw != rwNonadjacent || e.kind&RW == 0 || state == stateEarlierRW)
	})
	if path != nil {
		f.best = append(path, e.toStep())
	}
}

// searchRealtimeCycle looks for the shortest way from a transaction to one that had ended before it began.
func (f *cycleFinder) searchRealtimeCycle(v int32) {
	invoked := f.txns[v].Invoked
	path := f.shortestPath(v, stateNoRW, func(v int32) bool { return f.scc.minCompletion[f.scc.componentOf[v]] < invoked }, func(u, state int32) bool {
		return f.completion(u) < invoked && f.hasRequiredRW(state)
	})
	if path != nil {
		f.best = append(path, Step{Realtime, At{path[len(path)-1].To.Txn, -1}, At{int(v), -1}})
	}
}

// hasRequiredRW says whether a way has the RW that its class needs.
func (f *cycleFinder) hasRequiredRW(state int32) bool {
	return f.rw == rwNone || f.rw == rwAny || state != stateNoRW
}

func (e *edge) toStep() Step {
	return Step{e.kind, At{int(e.from), int(e.fromOp)}, At{int(e.to), int(e.toOp)}}
}

// shortestPath returns the shortest way from a transaction to a goal through those that are near, nil if there is none that makes a smaller
// cycle than the best.
func (f *cycleFinder) shortestPath(from, state int32, mayVisit func(v int32) bool, isGoal func(v, state int32) bool) []Step {
	maxLength := math.MaxInt
	if f.best != nil {
		maxLength = len(f.best) - 2
	}
	f.searchID++
	start := from*numStates + state
	f.seen[start] = f.searchID
	queue, next := []int32{start}, []int32(nil)
	for length := 1; length <= maxLength && len(queue) > 0 && f.stepsLeft > 0; length++ {
		for _, node := range queue {
			for i := f.first[node/numStates]; i < f.first[node/numStates+1]; i++ {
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

func (f *cycleFinder) tracePath(start, node int32) (path []Step) {
	for ; node != start; node = f.parent[node].state {
		path = append(path, f.edges[f.parent[node].edge].toStep())
	}
	slices.Reverse(path)
	return path
}
