package elle

import (
	"math"
	"slices"
)

// A reachability computes which writers precede each node of an acyclic eventGraph. It handles one
// block of writers at a time, and represents a set of them as a bit mask.
type reachability struct {
	eventGraph
	commitShift     int     // a writer's commit bit is its snapshot bit plus this; 0 if they are one node
	committed       []bool  // by node, whether the outcome is OK or a read observed one of its writes
	order           []int32 // the nodes in topological order
	position        []int32 // each node's index in order
	byCompletion    []int32 // the OK nodes in order of completion; empty without real-time order
	rank            []int32 // each node's index in byCompletion, or -1
	completedBefore []int32 // by node, how many of byCompletion completed before its invocation
	// ownBits has each node's own bit, if the node is a writer in the current block.
	ownBits    []uint64
	ancestors  []uint64 // by node, the bits of the writers that precede it
	prefixBits []uint64 // at index n, the bits of byCompletion[:n] and their ancestors
	lastRange  [2]int32 // the range of order that the previous block changed
	// newOrderings counts the pairs of versions that deriveEdges has newly ordered.
	newOrderings int
}

func newReachability(g eventGraph, realtime bool) *reachability {
	n := len(g.txns)
	f := &reachability{eventGraph: g, commitShift: blockSize / 2 * int(g.nodesPerTxn-1),
		committed: make([]bool, n), position: make([]int32, n), rank: make([]int32, n), completedBefore: make([]int32, n),
		ownBits: make([]uint64, n), ancestors: make([]uint64, n), prefixBits: make([]uint64, n+1)}
	for v := range g.txns {
		f.committed[v] = g.txns[v].Outcome == OK
		f.rank[v] = -1
		if realtime && f.committed[v] {
			f.byCompletion = append(f.byCompletion, int32(v))
		}
	}
	for i := range g.edges {
		if e := &g.edges[i]; e.kind == WR {
			f.committed[e.from] = true
		}
	}
	slices.SortFunc(f.byCompletion, func(v, w int32) int { return g.txns[v].Done - g.txns[w].Done })
	for i, v := range f.byCompletion {
		f.rank[v] = int32(i)
	}
	count := int32(0)
	for v := range g.txns {
		for int(count) < len(f.byCompletion) && g.txns[f.byCompletion[count]].Done < g.txns[v].Invoked {
			count++
		}
		f.completedBefore[v] = count
	}
	f.sortTopologically()
	return f
}

// sortTopologically fills in order and position. It visits the nodes in order of invocation, and
// places each one directly after its last predecessor. This keeps the operations on one key close
// together.
func (f *reachability) sortTopologically() {
	reversed := slices.Clone(f.edges)
	for i := range reversed {
		reversed[i].from, reversed[i].to = reversed[i].to, reversed[i].from
	}
	reverseGraph := newGraph(f.txns, reversed)
	seen, numCompleted := make([]bool, len(f.txns)), int32(0)
	var visit func(v int32)
	visit = func(v int32) {
		if seen[v] {
			return
		}
		seen[v] = true
		for ; numCompleted < f.completedBefore[v]; numCompleted++ {
			visit(f.byCompletion[numCompleted])
		}
		for i := reverseGraph.first[v]; i < reverseGraph.first[v+1]; i++ {
			visit(reverseGraph.edges[i].to)
		}
		f.position[v] = int32(len(f.order))
		f.order = append(f.order, v)
	}
	for v := range f.txns {
		visit(int32(v))
	}
}

// computeAncestors sets f.ancestors for the writers and readers of the versions in block.
func (f *reachability) computeAncestors(block []chunk) {
	for _, v := range f.order[f.lastRange[0]:f.lastRange[1]] {
		f.ownBits[v], f.ancestors[v] = 0, 0
	}
	// Set the writers' bits, and find the range of the topological order that contains all writers
	// and readers.
	from, to := int32(math.MaxInt32), int32(0)
	include := func(v int32) { from, to = min(from, f.position[v]), max(to, f.position[v]+1) }
	for _, c := range block {
		for i, v := range c.versions {
			snapshot, commit := f.snapshot(c.writers[v]), f.commit(c.writers[v])
			include(snapshot)
			include(commit)
			f.ownBits[snapshot] |= 1 << (c.firstBit + i)
			f.ownBits[commit] |= 1 << (f.commitShift + c.firstBit + i)
			for _, at := range c.readers[v+1] {
				include(f.snapshot(at))
			}
		}
	}
	f.lastRange = [2]int32{from, to}
	// Propagate the bits in topological order. Real-time edges are implicit, so prefixBits carries
	// the bits along them. It is valid from index first to index filled.
	filled := int32(len(f.byCompletion))
	for _, v := range f.order[from:to] {
		if f.rank[v] >= 0 {
			filled = min(filled, f.rank[v])
		}
	}
	first := filled // no node in byCompletion[:first] is in the range
	f.prefixBits[first] = 0
	for _, v := range f.order[from:to] {
		for ; filled < f.completedBefore[v]; filled++ {
			u := f.byCompletion[filled]
			f.prefixBits[filled+1] = f.prefixBits[filled] | f.ownBits[u] | f.ancestors[u]
		}
		if f.completedBefore[v] > first {
			f.ancestors[v] |= f.prefixBits[f.completedBefore[v]]
		}
		out := f.ownBits[v] | f.ancestors[v]
		if out == 0 {
			continue
		}
		for i := f.first[v]; i < f.first[v+1]; i++ {
			if u := f.edges[i].to; f.position[u] < to {
				f.ancestors[u] |= out
			}
		}
	}
}
