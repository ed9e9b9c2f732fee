package demo

import (
	"math"
	"slices"

	"dongne/geo/plane"
)

// link is a way to a node of a graph.
type link struct {
	to int
	km float64
}

// tree has the shortest ways from the nodes of a graph to the nearest of some roots.
type tree struct {
	up    []int // the next node on the way; -1: none
	order []int // all nodes that a way leads from, the nearest first
}

// newTree finds them (E. W. Dijkstra, A note on two problems in connexion with graphs, 1959).
func newTree(graph [][]link, roots []int) tree {
	t := tree{up: slices.Repeat([]int{-1}, len(graph))}
	km := slices.Repeat([]float64{math.Inf(1)}, len(graph))
	var next plane.Queue[int]
	for _, r := range roots {
		km[r] = 0
		next.Push(r, 0, int64(r))
	}
	for len(next) > 0 {
		nearest := next.Pop()
		at := nearest.Value
		if nearest.Priority > km[at] {
			continue
		}
		t.order = append(t.order, at)
		for _, l := range graph[at] {
			if far := km[at] + l.km; far < km[l.to] {
				km[l.to], t.up[l.to] = far, at
				next.Push(l.to, far, int64(l.to))
			}
		}
	}
	return t
}

// chains returns the ways on which at least so much comes together of what begins at each node. Each way begins at such a node that has
// no other before it, and ends at a root or at another way.
func (t tree) chains(begins []float64, least float64) [][]int {
	flow, fed := slices.Clone(begins), make([]bool, len(begins))
	for _, n := range slices.Backward(t.order) {
		if up := t.up[n]; up >= 0 {
			flow[up] += flow[n]
			fed[up] = fed[up] || flow[n] >= least
		}
	}
	var all [][]int
	done := make([]bool, len(begins))
	for _, n := range slices.Backward(t.order) { // the longest first
		if flow[n] < least || fed[n] || t.up[n] < 0 {
			continue
		}
		chain := []int{n}
		for !done[n] && t.up[n] >= 0 {
			done[n] = true
			n = t.up[n]
			chain = append(chain, n)
		}
		all = append(all, chain)
	}
	return all
}
