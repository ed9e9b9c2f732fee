package elle

import (
	"math"
	"slices"
)

// A Kind is the type of a dependency, the reason why one transaction precedes another.
type Kind uint8

// These are the kinds of dependencies from a transaction A to a transaction B. They are bits, which
// can be combined. For example, RW|Realtime is an RW dependency in which only real-time order shows
// that B's write came after the version that A read.
const (
	WW       Kind = 1 << iota // B overwrote or appended to A's write
	WR                        // B read A's write
	RW                        // B overwrote or appended to the version that A read
	Process                   // one process ran A and then B
	Realtime                  // A completed before B was invoked
	Derived                   // added to WW or RW if the version order was inferred from other dependencies
)

// String returns Elle's name for the kind.
func (k Kind) String() string {
	for _, name := range []struct {
		kind Kind
		text string
	}{{WW, "ww"}, {WR, "wr"}, {RW, "rw"}, {Process, "process"}} {
		if k&name.kind != 0 {
			return name.text
		}
	}
	return "realtime"
}

// An edge is a dependency between two transactions, with the micro-operations that cause it.
type edge struct {
	from, to     int32
	fromOp, toOp int32
	kind         Kind
}

// A graph is a dependency graph. Its edges are sorted by their source transaction.
type graph struct {
	txns      []Txn
	firstEdge []int32 // transaction v has edges[firstEdge[v]:firstEdge[v+1]]
	edges     []edge
}

// newGraph groups the edges by source with a counting sort.
func newGraph(txns []Txn, edges []edge) *graph {
	g := &graph{txns: txns, firstEdge: make([]int32, len(txns)+1), edges: make([]edge, len(edges))}
	for _, e := range edges {
		g.firstEdge[e.from+1]++
	}
	for v := range txns {
		g.firstEdge[v+1] += g.firstEdge[v]
	}
	nextSlot := slices.Clone(g.firstEdge)
	for _, e := range edges {
		g.edges[nextSlot[e.from]] = e
		nextSlot[e.from]++
	}
	return g
}

// completion returns the position in the history at which transaction v committed, or math.MaxInt
// if v is not known to have committed.
func (g *graph) completion(v int32) int {
	if g.txns[v].Outcome == OK {
		return g.txns[v].Done
	}
	return math.MaxInt
}

// components holds the strongly connected components of a graph of states. Normally each
// transaction is one state. If RW edges must not be adjacent, transaction v has two states: 2v+1 if
// it was reached by an RW edge, and 2v otherwise.
type components struct {
	statesPerTxn  int32
	componentOf   []int32
	cyclic        []bool // by component, whether it contains a cycle
	minCompletion []int  // by component, the earliest completion of any transaction that it reaches
}

// findComponents finds the strongly connected components in linear time (Tarjan 1972), using only
// the allowed kinds of edges.
func (g *graph) findComponents(allowed Kind, nonadjacentRW bool) *components {
	statesPerTxn := int32(1)
	if nonadjacentRW {
		statesPerTxn = 2
	}
	n := statesPerTxn * int32(len(g.txns))
	t := &tarjan{
		graph:              g,
		allowed:            allowed,
		components:         &components{statesPerTxn: statesPerTxn, componentOf: make([]int32, n)},
		index:              make([]int32, n),
		lowLink:            make([]int32, n),
		stateMinCompletion: make([]int, n),
	}
	for state := range n {
		if t.index[state] == 0 {
			t.search(state)
		}
	}
	return t.components
}

// A tarjan is the state of an iterative version of Tarjan's algorithm.
type tarjan struct {
	*graph
	*components
	allowed Kind
	index   []int32 // by state, its number in order of discovery, starting at 1; 0 if it is unvisited
	lowLink []int32
	// stateMinCompletion has, for each state, the earliest completion among the transactions that
	// the state is known to reach.
	stateMinCompletion []int
	count              int32
	stack              []int32 // visited states that have no component yet
	path               []visit
}

// A visit is a state and an index in graph.edges. In tarjan.path, the edge is the next one to
// follow from the state. In cycleFinder.parent, it is the edge that the search took from the state.
type visit struct{ state, edge int32 }

const noComponent = -1 // the component of a state that is still on the stack

func (t *tarjan) push(state int32) {
	t.count++
	v := state / t.statesPerTxn
	t.index[state] = t.count
	t.lowLink[state] = t.count
	t.componentOf[state] = noComponent
	t.stateMinCompletion[state] = t.completion(v)
	t.stack = append(t.stack, state)
	t.path = append(t.path, visit{state, t.firstEdge[v]})
}

// search does a depth-first search from root, with t.path in place of recursion.
func (t *tarjan) search(root int32) {
	t.push(root)
	for len(t.path) > 0 {
		top := &t.path[len(t.path)-1]
		state := top.state
		if top.edge == t.firstEdge[state/t.statesPerTxn+1] {
			// All edges of this state are done, so return to its parent.
			t.path = t.path[:len(t.path)-1]
			if t.lowLink[state] == t.index[state] {
				t.popComponent(state)
			}
			if len(t.path) > 0 {
				t.mergeSuccessor(t.path[len(t.path)-1].state, state)
			}
			continue
		}
		e := &t.edges[top.edge]
		top.edge++
		to, ok := t.followEdge(state, e)
		switch {
		case !ok:
		case t.index[to] == 0:
			t.push(to)
		default:
			t.mergeSuccessor(state, to)
		}
	}
}

// followEdge returns the state that e leads to. It returns false if the kind of e is not allowed.
// It also returns false if RW edges must not be adjacent and e would be the second one in a row.
func (t *tarjan) followEdge(state int32, e *edge) (to int32, ok bool) {
	if e.kind&^t.allowed != 0 {
		return 0, false
	}
	if t.statesPerTxn == 1 {
		return e.to, true
	}
	if e.kind&RW == 0 {
		return 2 * e.to, true
	}
	return 2*e.to + 1, state%2 == 0
}

// mergeSuccessor handles an edge from state to successor. It lowers the state's low link and
// earliest reachable completion to the successor's values, if those are smaller.
func (t *tarjan) mergeSuccessor(state, successor int32) {
	if c := t.componentOf[successor]; c != noComponent {
		t.stateMinCompletion[state] = min(t.stateMinCompletion[state], t.components.minCompletion[c])
		return
	}
	t.lowLink[state] = min(t.lowLink[state], t.lowLink[successor])
	t.stateMinCompletion[state] = min(t.stateMinCompletion[state], t.stateMinCompletion[successor])
}

// popComponent pops the states from root to the top of the stack, which form a new component.
func (t *tarjan) popComponent(root int32) {
	start := len(t.stack) - 1
	for t.stack[start] != root {
		start--
	}
	members := t.stack[start:]
	c := int32(len(t.cyclic))
	earliest := math.MaxInt
	for _, state := range members {
		t.componentOf[state] = c
		earliest = min(earliest, t.stateMinCompletion[state])
	}
	t.cyclic = append(t.cyclic, len(members) > 1)
	t.components.minCompletion = append(t.components.minCompletion, earliest)
	t.stack = t.stack[:start]
}
