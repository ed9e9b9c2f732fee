package narrow

import (
	"dongne/geo/delaunay"
	"dongne/geo/plane"
)

// cluster is buildings that belong together.
type cluster struct {
	x, y, weight float64        // its middle
	near         map[int32]bool // clusters next to it
	age          int            // how often it has grown
	in           int32          // the cluster that it became a part of, or none
}

// pair is two clusters that may become one.
type pair struct {
	a, b int32
	ages int // of both, when the cost was computed
}

// gather returns for each point the number of its cluster. Those next to each other are joined, first the pair that makes the least
// difference to how far buildings are from the middle of their cluster (Ward 1963), until each has so many people.
func gather(t *delaunay.Triangulation, weights []float64, people float64) []int32 {
	all := make([]cluster, len(weights))
	var queue plane.Queue[pair]
	push := func(a, b int32) {
		p, q := &all[a], &all[b]
		if min(p.weight, q.weight) < people {
			x, y := p.x-q.x, p.y-q.y
			cost := p.weight * q.weight / (p.weight + q.weight) * (x*x + y*y)
			a, b = min(a, b), max(a, b)
			queue.Push(pair{a, b, p.age + q.age}, cost, int64(a)<<32|int64(b))
		}
	}
	for i, w := range weights {
		all[i] = cluster{x: float64(t.Points[i].X), y: float64(t.Points[i].Y), weight: w, near: map[int32]bool{}, in: none}
	}
	for i := range all {
		for j := range t.Neighbors(int32(i)) {
			all[i].near[j] = true
			if int32(i) < j {
				push(int32(i), j)
			}
		}
	}
	for len(queue) > 0 {
		next := queue.Pop().Value
		a, b := &all[next.a], &all[next.b]
		if a.in != none || b.in != none || a.age+b.age != next.ages {
			continue
		}
		sum := a.weight + b.weight
		a.x, a.y, a.weight = (a.x*a.weight+b.x*b.weight)/sum, (a.y*a.weight+b.y*b.weight)/sum, sum
		a.age, b.in = a.age+b.age+1, next.a
		for n := range b.near {
			delete(all[n].near, next.b)
			if n != next.a {
				a.near[n], all[n].near[next.a] = true, true
			}
		}
		b.near = nil
		for n := range a.near {
			push(next.a, n)
		}
	}
	clusters := make([]int32, len(all))
	for i := range all {
		root := int32(i)
		for all[root].in != none {
			root = all[root].in
		}
		clusters[i] = root
	}
	return clusters
}
