package elle

import (
	"math"
	"slices"
)

// A reachability computes which writers precede each node of an acyclic eventGraph. It handles one
// block of writers at a time, and represents a set of them as a bit mask.
type reachability struct {
	eventGraph
	// commitShift is the distance between a writer's two bits in a mask. The lower bit stands for
	// the writer's snapshot, and the higher bit for its commit. commitShift is 0 if the snapshot
	// and the commit are the same node.
	commitShift     int
	committed       []bool  // by node, whether the outcome is OK or a read observed one of its writes
	order           []int32 // the nodes in topological order
	position        []int32 // each node's index in order
	byCompletion    []int32 // the OK nodes in order of completion; empty without real-time order
	rank            []int32 // each node's index in byCompletion, or -1
	completedBefore []int32 // by node, how many nodes of byCompletion completed before it was invoked
	// ownBits has each node's own bit, if the node is a writer in the current block.
	ownBits    []uint64
	ancestors  []uint64 // by node, the bits of the writers that precede it
	prefixBits []uint64 // at index n, the bits of byCompletion[:n] and their ancestors
	lastRange  [2]int32 // the index range within r.order that the previous block changed
	// newOrderings counts the pairs of versions whose order deriveEdges has newly inferred.
	newOrderings int
}

func newReachability(g eventGraph, realtime bool) *reachability {
	n := len(g.txns)
	r := &reachability{
		eventGraph:      g,
		commitShift:     blockSize / 2 * int(g.nodesPerTxn-1),
		committed:       make([]bool, n),
		position:        make([]int32, n),
		rank:            make([]int32, n),
		completedBefore: make([]int32, n),
		ownBits:         make([]uint64, n),
		ancestors:       make([]uint64, n),
		prefixBits:      make([]uint64, n+1),
	}
	for v := range g.txns {
		r.committed[v] = g.txns[v].Outcome == OK
		r.rank[v] = -1
		if realtime && r.committed[v] {
			r.byCompletion = append(r.byCompletion, int32(v))
		}
	}
	for i := range g.edges {
		if e := &g.edges[i]; e.kind == WR {
			r.committed[e.from] = true
		}
	}
	slices.SortFunc(r.byCompletion, func(v, w int32) int { return g.txns[v].Done - g.txns[w].Done })
	for i, v := range r.byCompletion {
		r.rank[v] = int32(i)
	}
	count := int32(0)
	for v := range g.txns {
		for int(count) < len(r.byCompletion) && g.txns[r.byCompletion[count]].Done < g.txns[v].Invoked {
			count++
		}
		r.completedBefore[v] = count
	}
	r.sortTopologically()
	return r
}

// sortTopologically fills in r.order and r.position. It visits the nodes in order of invocation,
// and places each one directly after its last predecessor. This keeps the operations on one key
// close together, so computeAncestors has only a short range to scan.
func (r *reachability) sortTopologically() {
	reversed := slices.Clone(r.edges)
	for i := range reversed {
		reversed[i].from, reversed[i].to = reversed[i].to, reversed[i].from
	}
	reverseGraph := newGraph(r.txns, reversed)
	seen, numCompleted := make([]bool, len(r.txns)), int32(0)
	var visit func(v int32)
	visit = func(v int32) {
		if seen[v] {
			return
		}
		seen[v] = true
		for ; numCompleted < r.completedBefore[v]; numCompleted++ {
			visit(r.byCompletion[numCompleted])
		}
		for i := reverseGraph.firstEdge[v]; i < reverseGraph.firstEdge[v+1]; i++ {
			visit(reverseGraph.edges[i].to)
		}
		r.position[v] = int32(len(r.order))
		r.order = append(r.order, v)
	}
	for v := range r.txns {
		visit(int32(v))
	}
}

// computeAncestors sets r.ancestors for the writers and readers of the versions in block.
func (r *reachability) computeAncestors(block []chunk) {
	for _, v := range r.order[r.lastRange[0]:r.lastRange[1]] {
		r.ownBits[v], r.ancestors[v] = 0, 0
	}
	// Set the writers' bits, and find the range of the topological order that contains all writers
	// and readers.
	from, to := int32(math.MaxInt32), int32(0)
	include := func(v int32) { from, to = min(from, r.position[v]), max(to, r.position[v]+1) }
	for _, c := range block {
		for i, v := range c.versions {
			snapshot, commit := r.snapshot(c.writers[v]), r.commit(c.writers[v])
			include(snapshot)
			include(commit)
			r.ownBits[snapshot] |= 1 << (c.firstBit + i)
			r.ownBits[commit] |= 1 << (r.commitShift + c.firstBit + i)
			for _, at := range c.readers[v+1] {
				include(r.snapshot(at))
			}
		}
	}
	r.lastRange = [2]int32{from, to}
	// Propagate the bits in topological order. The graph does not store real-time edges. Instead,
	// each node gets from prefixBits the bits of all nodes that completed before it was invoked.
	// The entries from prefixBits[first] to prefixBits[lastFilled] are up to date.
	lastFilled := int32(len(r.byCompletion))
	for _, v := range r.order[from:to] {
		if r.rank[v] >= 0 {
			lastFilled = min(lastFilled, r.rank[v])
		}
	}
	first := lastFilled // no node in byCompletion[:first] is in the range
	r.prefixBits[first] = 0
	for _, v := range r.order[from:to] {
		for ; lastFilled < r.completedBefore[v]; lastFilled++ {
			u := r.byCompletion[lastFilled]
			r.prefixBits[lastFilled+1] = r.prefixBits[lastFilled] | r.ownBits[u] | r.ancestors[u]
		}
		if r.completedBefore[v] > first {
			r.ancestors[v] |= r.prefixBits[r.completedBefore[v]]
		}
		out := r.ownBits[v] | r.ancestors[v]
		if out == 0 {
			continue
		}
		for i := r.firstEdge[v]; i < r.firstEdge[v+1]; i++ {
			if u := r.edges[i].to; r.position[u] < to {
				r.ancestors[u] |= out
			}
		}
	}
}
