package outline_test

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"dongne/full/geo/plane"
)

type edge struct{ a, b plane.Point }

// edgesConflict reports whether two edges share anything other than one common endpoint.
func edgesConflict(e, f edge) bool {
	within := func(e edge, p plane.Point) bool {
		return p != e.a && p != e.b && plane.Orient(e.a, e.b, p) == 0 && plane.EmptyBox.Add(e.a, e.b).Contains(p)
	}
	isSame := e == f || e == edge{f.b, f.a}
	touches := within(e, f.a) || within(e, f.b) || within(f, e.a) || within(f, e.b)
	crosses := plane.Orient(e.a, e.b, f.a)*plane.Orient(e.a, e.b, f.b) < 0 &&
		plane.Orient(f.a, f.b, e.a)*plane.Orient(f.a, f.b, e.b) < 0
	return isSame || touches || crosses
}

// checkPlanar returns an error if two edges share more than an endpoint, or an edge has no length.
func checkPlanar(arcs []plane.Arc) error {
	var edges []edge
	for _, a := range arcs {
		for i := 1; i < len(a.Points); i++ {
			e := edge{a.Points[i-1], a.Points[i]}
			if e.a == e.b {
				return fmt.Errorf("an edge without length at %v", e.a)
			}
			for _, f := range edges {
				if edgesConflict(e, f) {
					return fmt.Errorf("%v meets %v", e, f)
				}
			}
			edges = append(edges, e)
		}
	}
	return nil
}

// randomArcs returns random arcs that meet only at their endpoints.
func randomArcs(r *rand.Rand) []plane.Arc {
	scale, size := int32(1)<<(4+r.IntN(18)), 6+r.Int32N(12)
	edges, degrees := []edge{}, map[plane.Point]int{}
	point := func() plane.Point { return plane.Point{X: r.Int32N(size) * scale, Y: r.Int32N(size) * scale} }
	for range 1500 {
		e := edge{a: point()}
		e.b = plane.Point{X: e.a.X + (r.Int32N(7)-3)*scale, Y: e.a.Y + (r.Int32N(7)-3)*scale}
		maxDegree := 2
		if r.IntN(10) == 0 {
			maxDegree = 4
		}
		if e.a == e.b || max(degrees[e.a], degrees[e.b]) >= maxDegree ||
			slices.ContainsFunc(edges, func(f edge) bool { return edgesConflict(e, f) }) {
			continue
		}
		edges = append(edges, e)
		degrees[e.a]++
		degrees[e.b]++
	}
	return joinEdges(edges, degrees)
}

// joinEdges joins edges into arcs. A point's degree is the number of its edges, and an arc ends at
// any point whose degree is not 2. The remaining edges become closed arcs.
func joinEdges(edges []edge, degrees map[plane.Point]int) (arcs []plane.Arc) {
	removeEdgeAt := func(from plane.Point) (plane.Point, bool) {
		i := slices.IndexFunc(edges, func(e edge) bool { return e.a == from || e.b == from })
		if i < 0 {
			return from, false
		}
		e := edges[i]
		edges = slices.Delete(edges, i, i+1)
		if e.a == from {
			return e.b, true
		}
		return e.a, true
	}
	traceArc := func(from plane.Point) bool {
		next, ok := removeEdgeAt(from)
		if !ok {
			return false
		}
		points := []plane.Point{from, next}
		for next != from && degrees[next] == 2 {
			next, _ = removeEdgeAt(next)
			points = append(points, next)
		}
		arcs = append(arcs, plane.Arc{Points: points})
		return true
	}
	for _, e := range slices.Clone(edges) {
		for _, p := range []plane.Point{e.a, e.b} {
			for degrees[p] != 2 && traceArc(p) {
			}
		}
	}
	for len(edges) > 0 {
		traceArc(edges[0].a)
	}
	return arcs
}

// A face is one cycle of arcs, and stands for the area on the left of that cycle.
type face struct {
	Arcs    []int // ^i means arc i in reverse
	Outside bool  // the cycle is an outer boundary, or encloses no area
	Within  []int // the arcs inside the cycle
}

// facesOf returns all faces of an arrangement.
func facesOf(arcs []plane.Arc) (faces []face) {
	walked := map[int]bool{}
	for i := range 2 * len(arcs) {
		start := i / 2
		if i%2 == 1 {
			start = ^start
		}
		if walked[start] {
			continue
		}
		f, ring := face{}, []plane.Point{}
		for at := start; !walked[at]; at = nextArc(arcs, at) {
			walked[at] = true
			f.Arcs = append(f.Arcs, at)
			ring = append(ring, directedPoints(arcs, at)...)
		}
		f.Outside = doubledArea(ring) <= 0
		for j, a := range arcs {
			if !slices.Contains(ring, a.Points[0]) && ringContains(ring, a.Points[0]) {
				f.Within = append(f.Within, j)
			}
		}
		faces = append(faces, f)
	}
	return faces
}

// directedPoints returns the points of arc i, or of arc ^i in reverse if i is negative.
func directedPoints(arcs []plane.Arc, i int) []plane.Point {
	if i >= 0 {
		return arcs[i].Points
	}
	points := slices.Clone(arcs[^i].Points)
	slices.Reverse(points)
	return points
}

// nextArc returns the arc that makes the sharpest left turn at the end of arc i.
func nextArc(arcs []plane.Arc, i int) int {
	points := directedPoints(arcs, i)
	node, back := points[len(points)-1], points[len(points)-2]
	best, bestNext := ^i, back
	for j := range arcs {
		for _, directed := range []int{j, ^j} {
			p := directedPoints(arcs, directed)
			if p[0] == node && directed != ^i && (best == ^i || comesFirstClockwise(node, back, p[1], bestNext)) {
				best, bestNext = directed, p[1]
			}
		}
	}
	return best
}

// comesFirstClockwise reports whether a rotating ray reaches p before q. The ray has its origin at
// center, initially passes through start, and rotates clockwise.
func comesFirstClockwise(center, start, p, q plane.Point) bool {
	left := func(p plane.Point) bool { // the ray reaches the left half last
		o := plane.Orient(center, start, p)
		return o > 0
	}
	if left(p) != left(q) {
		return left(q)
	}
	return plane.Orient(center, p, q) < 0
}

func doubledArea(ring []plane.Point) (sum int64) {
	for i, p := range ring {
		q := ring[(i+1)%len(ring)]
		sum += int64(p.X)*int64(q.Y) - int64(q.X)*int64(p.Y)
	}
	return sum
}

// ringContains reports whether p is inside a ring, by the even-odd rule.
func ringContains(ring []plane.Point, p plane.Point) (inside bool) {
	for i, a := range ring {
		b := ring[(i+1)%len(ring)]
		if a.Y > b.Y {
			a, b = b, a
		}
		if a.Y <= p.Y && p.Y < b.Y && plane.Orient(a, b, p) > 0 {
			inside = !inside
		}
	}
	return inside
}
