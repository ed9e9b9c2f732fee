package elle

import (
	"math"
	"slices"
)

// A Kind says why a transaction came before another.
type Kind uint8

// The kinds of steps. RW with Realtime: that the write came later is known from the time alone.
const (
	WW       Kind = 1 << iota // it wrote what the other replaced, or appended to
	WR                        // it wrote what the other read
	RW                        // it read what the other replaced
	Process                   // one process did both
	Realtime                  // it had ended when the other began
	Derived                   // with WW or RW: that it came first follows from the order of others
)

// String returns Elle's name.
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

// edge leads from a transaction to another.
type edge struct {
	from, to     int32
	fromOp, toOp int32
	kind         Kind
}

// graph has the edges by where they begin.
type graph struct {
	txns  []Txn
	first []int32 // the edges of v are edges[first[v]:first[v+1]]
	edges []edge
}

func newGraph(txns []Txn, edges []edge) *graph {
	g := &graph{txns: txns, first: make([]int32, len(txns)+1), edges: make([]edge, len(edges))}
	for _, e := range edges {
		g.first[e.from+1]++
	}
	for v := range txns {
		g.first[v+1] += g.first[v]
	}
	nextSlot := slices.Clone(g.first)
	for _, e := range edges {
		g.edges[nextSlot[e.from]] = e
		nextSlot[e.from]++
	}
	return g
}

// completion returns when a transaction ended, for all that is known.
func (g *graph) completion(v int32) int {
	if g.txns[v].Outcome == OK {
		return g.txns[v].Done
	}
	return math.MaxInt
}

// components are the strongly connected ones of a graph, or of what a rule leaves of it. A state is a transaction; if no two RW may
// follow each other, it is one of two: 2v, and 2v+1 where the last edge was RW.
type components struct {
	statesPerTxn  int32 // states of a transaction
	componentOf   []int32
	cyclic        []bool // by component: there is one
	minCompletion []int  // by component: when the first of the transactions ended that it leads to
}

// findComponents finds them in linear time (Tarjan 1972). Edges of kinds that are not allowed do not count.
func (g *graph) findComponents(allowed Kind, nonadjacentRW bool) *components {
	statesPerTxn := int32(1)
	if nonadjacentRW {
		statesPerTxn = 2
	}
	n := statesPerTxn * int32(len(g.txns))
	t := &tarjan{graph: g, allowed: allowed, components: &components{statesPerTxn: statesPerTxn, componentOf: make([]int32, n)},
		index: make([]int32, n), lowLink: make([]int32, n), stateMinCompletion: make([]int, n)}
	for state := range n {
		if t.index[state] == 0 {
			t.search(state)
		}
	}
	return t.components
}

type tarjan struct {
	*graph
	*components
	allowed            Kind
	index              []int32 // by state: when it was found, from 1
	lowLink            []int32
	stateMinCompletion []int
	count              int32
	stack              []int32 // states without a component yet
	path               []visit
}

type visit struct{ state, edge int32 }

const noComponent = -1 // instead of a component's number

func (t *tarjan) push(state int32) {
	t.count++
	v := state / t.statesPerTxn
	t.index[state], t.lowLink[state], t.componentOf[state], t.stateMinCompletion[state] = t.count, t.count, noComponent, t.completion(v)
	t.stack = append(t.stack, state)
	t.path = append(t.path, visit{state, t.first[v]})
}

func (t *tarjan) search(root int32) {
	t.push(root)
	for len(t.path) > 0 {
		top := &t.path[len(t.path)-1]
		state := top.state
		if top.edge == t.first[state/t.statesPerTxn+1] {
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

// mergeSuccessor notes what is known of a state that another leads to.
func (t *tarjan) mergeSuccessor(state, to int32) {
	if c := t.componentOf[to]; c != noComponent {
		t.stateMinCompletion[state] = min(t.stateMinCompletion[state], t.components.minCompletion[c])
		return
	}
	t.lowLink[state] = min(t.lowLink[state], t.lowLink[to])
	t.stateMinCompletion[state] = min(t.stateMinCompletion[state], t.stateMinCompletion[to])
}

// popComponent makes a component of the states found since its first.
func (t *tarjan) popComponent(root int32) {
	start := len(t.stack) - 1
	for t.stack[start] != root {
		start--
	}
	members, c, earliest := t.stack[start:], int32(len(t.cyclic)), math.MaxInt
	for _, state := range members {
		t.componentOf[state] = c
		earliest = min(earliest, t.stateMinCompletion[state])
	}
	t.cyclic = append(t.cyclic, len(members) > 1)
	t.components.minCompletion = append(t.components.minCompletion, earliest)
	t.stack = t.stack[:start]
}
