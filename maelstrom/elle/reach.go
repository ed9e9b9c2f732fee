package elle

import (
	"math"
	"slices"
)

// reachability finds who comes after whom in a graph without cycles. Its transactions are their places, if these are two.
type reachability struct {
	eventGraph
	commitShift     int     // the first bit of commits: those before are of snapshots; 0 if these are the same
	committed       []bool  // by transaction: it is OK, or somebody read what it wrote
	order           []int32 // transactions, each after all that come before it
	position        []int32 // of a transaction in it
	byCompletion    []int32 // those that are OK, by their end; none if time does not count
	rank            []int32 // of a transaction in it; -1: it is not there
	completedBefore []int32 // how many of them had ended when a transaction began
	ownBits         []uint64
	ancestors       []uint64 // by transaction: the bits of those that come before it
	prefixBits      []uint64 // by number: the bits of so many that ended first, and of those that come before them
	lastRange       [2]int32 // places that the last block reached
	newOrderings    int
}

func newReachability(g eventGraph, realtime bool) *reachability {
	n := len(g.txns)
	f := &reachability{eventGraph: g, commitShift: blockSize / 2 * int(g.nodesPerTxn-1),
		committed: make([]bool, n), position: make([]int32, n), rank: make([]int32, n), completedBefore: make([]int32, n),
		ownBits: make([]uint64, n), ancestors: make([]uint64, n), prefixBits: make([]uint64, n+1)}
	for v := range g.txns {
		f.committed[v] = g.txns[v].Outcome == OK
		if f.rank[v] = -1; realtime && f.committed[v] {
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

// sortTopologically finds the order, in which each comes right behind the last of those that come before it, with those first that began first: so
// what concerns one key is close together.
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

// computeAncestors finds for all that concerns some registers which of their writers come before it.
func (f *reachability) computeAncestors(block []chunk) {
	for _, v := range f.order[f.lastRange[0]:f.lastRange[1]] {
		f.ownBits[v], f.ancestors[v] = 0, 0
	}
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
	filled := int32(len(f.byCompletion))
	for _, v := range f.order[from:to] {
		if f.rank[v] >= 0 {
			filled = min(filled, f.rank[v])
		}
	}
	first := filled // of those that ended before, none is between from and to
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
