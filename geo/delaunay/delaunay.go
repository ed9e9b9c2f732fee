// Package delaunay computes the Delaunay triangulation of a set of points, in which no triangle's
// circumcircle contains another point. It also derives each point's Voronoi cell, the area that is
// closer to that point than to any other.
//
// [New] inserts the points in order of their distance from the center, so each new point is outside
// the convex hull of the earlier ones. It connects the point to the visible part of the hull, and
// flips edges until every circumcircle is empty (Sinclair, S-hull, 2010; Lawson, 1977). All
// geometric predicates are exact.
package delaunay

import (
	"cmp"
	"iter"
	"math/bits"
	"slices"

	"dongne/geo/plane"
)

// None is the number of no half-edge.
const None = -1

// Triangulation is triangles between points. Half-edge e belongs to triangle e/3, whose corners follow one another counter-clockwise.
type Triangulation struct {
	Points []plane.Point
	From   []int32 // of each half-edge the point where it begins
	Twin   []int32 // the same edge seen from the other triangle, or None on the hull
	Out    []int32 // of each point a half-edge that begins there, the one on the hull if there is one; None: in no triangle
}

// New joins points on the plane. Of equal points only the first one gets triangles, and there are none if all points lie on one line.
func New(points []plane.Point) *Triangulation {
	t := &Triangulation{
		Points: points,
		From:   make([]int32, 0, 6*len(points)),
		Twin:   make([]int32, 0, 6*len(points)),
		Out:    slices.Repeat([]int32{None}, len(points)),
	}
	center, order := insertionOrder(points)
	collinear := 2 // so many of the first points lie on one line
	for collinear < len(order) && cross(points[order[0]], points[order[1]], points[order[collinear]]) == 0 {
		collinear++
	}
	if collinear >= len(order) {
		return t
	}
	h := newHull(t, center)
	h.addFirstTriangles(order[:collinear], order[collinear])
	for _, p := range order[collinear+1:] {
		h.addPoint(p)
	}
	t.assignOutgoingEdges()
	return t
}

// assignOutgoingEdges finds a half-edge that begins at each point. While the hull grows, only its points have one.
func (t *Triangulation) assignOutgoingEdges() {
	for e, p := range t.From {
		if t.Out[p] == None || t.Twin[t.Out[p]] != None || t.From[t.Out[p]] != p {
			t.Out[p] = int32(e)
		}
	}
}

// Next returns the half-edge that follows in the same triangle.
func Next(e int32) int32 {
	if e%3 == 2 {
		return e - 2
	}
	return e + 1
}

// previous returns the half-edge that leads to the beginning of e.
func previous(e int32) int32 {
	if e%3 == 0 {
		return e + 2
	}
	return e - 1
}

// Neighbors returns the points with which a point shares an edge, counter-clockwise.
func (t *Triangulation) Neighbors(p int32) iter.Seq[int32] {
	return func(yield func(int32) bool) {
		for e := t.Out[p]; e != None && yield(t.From[Next(e)]); {
			last := previous(e)
			if e = t.Twin[last]; e == None {
				yield(t.From[last])
			}
			if e == t.Out[p] {
				return
			}
		}
	}
}

// addTriangle adds one, given its corners and the twins of its edges, and returns its first edge.
func (t *Triangulation) addTriangle(a, b, c, ab, bc, ca int32) int32 {
	e := int32(len(t.From))
	t.From = append(t.From, a, b, c)
	t.Twin = append(t.Twin, None, None, None)
	t.setTwin(e, ab)
	t.setTwin(e+1, bc)
	t.setTwin(e+2, ca)
	return e
}

// setTwin makes two half-edges twins, or puts the first one on the hull.
func (t *Triangulation) setTwin(e, twin int32) {
	t.Twin[e] = twin
	if twin != None {
		t.Twin[twin] = e
	} else {
		t.Out[t.From[e]] = e
	}
}

// legalize flips edges until every circle is empty again, after a corner p was joined with the far ends of edge e. An edge between the
// triangles u, v, p and v, u, q becomes one from p to q if q lies in the circle of the first. todo is memory to use.
func (t *Triangulation) legalize(e int32, stack []int32) []int32 {
	for stack = append(stack[:0], e); len(stack) > 0; {
		e := stack[len(stack)-1]
		stack = stack[:len(stack)-1]
		f := t.Twin[e]
		if f == None {
			continue
		}
		toU, toV := previous(e), previous(f) // from p to u, from q to v
		p, q := t.From[toU], t.From[toV]
		if !inCircle(t.Points[t.From[e]], t.Points[t.From[f]], t.Points[p], t.Points[q]) {
			continue
		}
		t.From[e], t.From[f] = q, p // now e leads from q to v, f from p to u
		t.setTwin(e, t.Twin[toV])
		t.setTwin(f, t.Twin[toU])
		t.setTwin(toU, toV) // from p to q, and back
		stack = append(stack, e, Next(f))
	}
	return stack
}

// insertionOrder returns a point amid all others, and the numbers of the points by their distance from it, each place once.
func insertionOrder(points []plane.Point) (plane.Point, []int32) {
	center := plane.Nowhere.Add(points...).Middle()
	sorted := make([]rankedPoint, len(points))
	for i, p := range points {
		sorted[i] = rankedPoint{squaredDistance(center, p), int32(i)}
	}
	sorted = sortByDistance(sorted)
	for start, end := 0, 0; start < len(sorted); start = end {
		for end = start + 1; end < len(sorted) && sorted[end].squaredDistance == sorted[start].squaredDistance; end++ {
		}
		if end > start+1 {
			slices.SortFunc(sorted[start:end], func(a, b rankedPoint) int {
				return cmp.Or(points[a.point].Compare(points[b.point]), cmp.Compare(a.point, b.point))
			})
		}
	}
	order := make([]int32, 0, len(sorted))
	for i, f := range sorted {
		if i == 0 || points[f.point] != points[sorted[i-1].point] {
			order = append(order, f.point)
		}
	}
	return center, order
}

// rankedPoint is a point and the square of its distance.
type rankedPoint struct {
	squaredDistance uint64
	point           int32
}

// sortByDistance sorts by digits of 11 bits, the least one first.
func sortByDistance(points []rankedPoint) []rankedPoint {
	const digitBits = 11
	largest, scratch := uint64(0), make([]rankedPoint, len(points))
	for _, f := range points {
		largest = max(largest, f.squaredDistance)
	}
	for shift := 0; shift < bits.Len64(largest); shift += digitBits {
		var offsets [1<<digitBits + 1]int32
		for _, f := range points {
			offsets[f.squaredDistance>>shift&(1<<digitBits-1)+1]++
		}
		for i := range 1 << digitBits {
			offsets[i+1] += offsets[i]
		}
		for _, f := range points {
			d := f.squaredDistance >> shift & (1<<digitBits - 1)
			scratch[offsets[d]] = f
			offsets[d]++
		}
		points, scratch = scratch, points
	}
	return points
}
