package demo

import (
	"math"
	"slices"

	"dongne/full/geo/plane"
)

// A link is a weighted edge of a graph.
type link struct {
	to int
	km float64
}

// A pathTree holds the shortest path from each node of a graph to the nearest root.
type pathTree struct {
	parent []int // the next node on the path, or -1
	order  []int // the reachable nodes, by ascending distance
}

// shortestPaths runs Dijkstra's algorithm (E. W. Dijkstra, A note on two problems in connexion with
// graphs, 1959).
func shortestPaths(graph [][]link, roots []int) pathTree {
	t := pathTree{parent: slices.Repeat([]int{-1}, len(graph))}
	km := slices.Repeat([]float64{math.Inf(1)}, len(graph))
	var queue plane.Queue[int]
	for _, r := range roots {
		km[r] = 0
		queue.Push(r, 0, int64(r))
	}
	for len(queue) > 0 {
		nearest := queue.Pop()
		node := nearest.Value
		if nearest.Priority > km[node] {
			continue
		}
		t.order = append(t.order, node)
		for _, l := range graph[node] {
			if distance := km[node] + l.km; distance < km[l.to] {
				km[l.to], t.parent[l.to] = distance, node
				queue.Push(l.to, distance, int64(l.to))
			}
		}
	}
	return t
}

// chains lets the supply of each node, such as its rain, flow along the tree toward the root. It
// returns the paths that carry at least minFlow. Each path starts at the first node with that much
// flow, and ends at a root or where it joins an earlier path.
func (t pathTree) chains(supply []float64, minFlow float64) [][]int {
	flow, hasInflow := slices.Clone(supply), make([]bool, len(supply))
	for _, n := range slices.Backward(t.order) {
		if parent := t.parent[n]; parent >= 0 {
			flow[parent] += flow[n]
			hasInflow[parent] = hasInflow[parent] || flow[n] >= minFlow
		}
	}
	var chains [][]int
	done := make([]bool, len(supply))
	for _, n := range slices.Backward(t.order) { // the farthest nodes first
		if flow[n] < minFlow || hasInflow[n] || t.parent[n] < 0 {
			continue
		}
		chain := []int{n}
		for !done[n] && t.parent[n] >= 0 {
			done[n] = true
			n = t.parent[n]
			chain = append(chain, n)
		}
		chains = append(chains, chain)
	}
	return chains
}
