package narrow

import (
	"dongne/geo/delaunay"
	"dongne/geo/plane"
)

// cluster is buildings that belong together.
type cluster struct {
	x, y, weight float64        // its middle
	adjacent     map[int32]bool // clusters next to it
	merges       int            // how often it has grown
	mergedInto   int32          // the cluster that it became a part of, or none
}

// mergeCandidate is two clusters that may become one.
type mergeCandidate struct {
	a, b   int32
	merges int // of both, when the cost was computed
}

// clusterPoints returns for each point the number of its cluster. Those next to each other are joined, first the pair that makes the least
// difference to how far buildings are from the middle of their cluster (Ward 1963), until each has so many people.
func clusterPoints(t *delaunay.Triangulation, weights []float64, minWeight float64) []int32 {
	nodes := make([]cluster, len(weights))
	var queue plane.Queue[mergeCandidate]
	push := func(a, b int32) {
		p, q := &nodes[a], &nodes[b]
		if min(p.weight, q.weight) < minWeight {
			x, y := p.x-q.x, p.y-q.y
			cost := p.weight * q.weight / (p.weight + q.weight) * (x*x + y*y)
			a, b = min(a, b), max(a, b)
			queue.Push(mergeCandidate{a, b, p.merges + q.merges}, cost, int64(a)<<32|int64(b))
		}
	}
	for i, w := range weights {
		nodes[i] = cluster{x: float64(t.Points[i].X), y: float64(t.Points[i].Y), weight: w, adjacent: map[int32]bool{}, mergedInto: none}
	}
	for i := range nodes {
		for j := range t.Neighbors(int32(i)) {
			nodes[i].adjacent[j] = true
			if int32(i) < j {
				push(int32(i), j)
			}
		}
	}
	for len(queue) > 0 {
		next := queue.Pop().Value
		a, b := &nodes[next.a], &nodes[next.b]
		if a.mergedInto != none || b.mergedInto != none || a.merges+b.merges != next.merges {
			continue
		}
		sum := a.weight + b.weight
		a.x, a.y, a.weight = (a.x*a.weight+b.x*b.weight)/sum, (a.y*a.weight+b.y*b.weight)/sum, sum
		a.merges, b.mergedInto = a.merges+b.merges+1, next.a
		for n := range b.adjacent {
			delete(nodes[n].adjacent, next.b)
			if n != next.a {
				a.adjacent[n], nodes[n].adjacent[next.a] = true, true
			}
		}
		b.adjacent = nil
		for n := range a.adjacent {
			push(next.a, n)
		}
	}
	clusters := make([]int32, len(nodes))
	for i := range nodes {
		root := int32(i)
		for nodes[root].mergedInto != none {
			root = nodes[root].mergedInto
		}
		clusters[i] = root
	}
	return clusters
}
