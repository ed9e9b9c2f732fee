package blocks

import (
	"dongne/full/geo/delaunay"
	"dongne/full/geo/plane"
)

// A cluster is a group of nearby buildings.
type cluster struct {
	x, y, weight float64 // its weighted centroid and total weight
	adjacent     map[int32]bool
	merges       int   // the number of merges that formed it
	mergedInto   int32 // the cluster that absorbed this one, or none
}

// A mergeCandidate is a pair of adjacent clusters.
type mergeCandidate struct {
	a, b int32
	// merges is the sum of both clusters' merge counts when the pair was queued. If the sum has
	// changed since then, the candidate is out of date.
	merges int
}

// clusterPoints returns the cluster of each point. It merges adjacent clusters until each weighs at
// least minWeight. Each step merges the pair with the lowest cost. The cost is the increase in the
// sum of squared distances from the buildings to their cluster's centroid (Ward 1963).
func clusterPoints(t *delaunay.Triangulation, weights []float64, minWeight float64) []int32 {
	nodes := make([]cluster, len(weights))
	var queue plane.Queue[mergeCandidate]
	push := func(a, b int32) {
		p, q := &nodes[a], &nodes[b]
		if min(p.weight, q.weight) < minWeight {
			x, y := p.x-q.x, p.y-q.y
			cost := p.weight * q.weight / (p.weight + q.weight) * (x*x + y*y)
			a, b = min(a, b), max(a, b)
			tieBreaker := int64(a)<<32 | int64(b)
			queue.Push(mergeCandidate{a, b, p.merges + q.merges}, cost, tieBreaker)
		}
	}
	for i, w := range weights {
		nodes[i] = cluster{
			x:          float64(t.Points[i].X),
			y:          float64(t.Points[i].Y),
			weight:     w,
			adjacent:   map[int32]bool{},
			mergedInto: none,
		}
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
		a.x = (a.x*a.weight + b.x*b.weight) / sum
		a.y = (a.y*a.weight + b.y*b.weight) / sum
		a.weight = sum
		a.merges += b.merges + 1
		b.mergedInto = next.a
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
