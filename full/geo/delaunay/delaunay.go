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
	"slices"

	"dongne/full/geo/plane"
)

// None is the index that means "no half-edge".
const None = -1

// A Triangulation is a half-edge mesh. A half-edge is one directed side of a triangle. Half-edge e
// belongs to triangle e/3, whose corners are in counterclockwise order.
type Triangulation struct {
	Points []plane.Point
	From   []int32 // the starting point of each half-edge
	Twin   []int32 // the opposite half-edge in the adjacent triangle, or None on the hull
	// Out holds, for each point, one half-edge that starts there, or None if the point is unused.
	// For a point on the convex hull, that half-edge is the one that runs along the hull.
	Out []int32
}

// New triangulates points. Among equal points, only the first is used. If all points are collinear,
// there are no triangles.
func New(points []plane.Point) *Triangulation {
	t := &Triangulation{
		Points: points,
		From:   make([]int32, 0, 6*len(points)),
		Twin:   make([]int32, 0, 6*len(points)),
		Out:    slices.Repeat([]int32{None}, len(points)),
	}
	center, order := insertionOrder(points)
	collinear := 2 // the number of leading points that are collinear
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

// assignOutgoingEdges completes Out. While the hull grows, Out is valid only for points on the
// hull.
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

// previous returns the half-edge that precedes e in the same triangle.
func previous(e int32) int32 {
	if e%3 == 0 {
		return e + 2
	}
	return e - 1
}

// Neighbors iterates counterclockwise over the points that share an edge with p.
func (t *Triangulation) Neighbors(p int32) iter.Seq[int32] {
	return func(yield func(int32) bool) {
		for e := t.Out[p]; e != None && yield(t.From[Next(e)]); {
			last := previous(e)
			e = t.Twin[last]
			if e == None { // p is on the hull, and the other end of this hull edge is its last neighbor
				yield(t.From[last])
			}
			if e == t.Out[p] {
				return
			}
		}
	}
}

// addTriangle adds the triangle with the corners a, b and c, and returns its first half-edge. The
// arguments ab, bc and ca are the twins of its three half-edges, or None.
func (t *Triangulation) addTriangle(a, b, c, ab, bc, ca int32) int32 {
	e := int32(len(t.From))
	t.From = append(t.From, a, b, c)
	t.Twin = append(t.Twin, None, None, None)
	t.setTwin(e, ab)
	t.setTwin(e+1, bc)
	t.setTwin(e+2, ca)
	return e
}

// setTwin makes two half-edges twins. If twin is None, it records e as a hull edge.
func (t *Triangulation) setTwin(e, twin int32) {
	t.Twin[e] = twin
	if twin != None {
		t.Twin[twin] = e
	} else {
		t.Out[t.From[e]] = e
	}
}

// legalize flips edges until no triangle's circumcircle contains a point.
//
// It is called after a new point p was connected to u and v, the endpoints of half-edge e. The new
// triangle (u, v, p) shares the edge uv with an older triangle (v, u, q). If q is inside the new
// triangle's circumcircle, the edge uv is replaced by pq. The stack argument is a buffer, which is
// returned for reuse.
func (t *Triangulation) legalize(e int32, stack []int32) []int32 {
	for stack = append(stack[:0], e); len(stack) > 0; {
		e := stack[len(stack)-1]
		stack = stack[:len(stack)-1]
		f := t.Twin[e]
		if f == None {
			continue
		}
		toU, toV := previous(e), previous(f) // toU leads from p to u, and toV from q to v
		p, q := t.From[toU], t.From[toV]
		if !inCircle(t.Points[t.From[e]], t.Points[t.From[f]], t.Points[p], t.Points[q]) {
			continue
		}
		t.From[e], t.From[f] = q, p // now e leads from q to v, and f leads from p to u
		t.setTwin(e, t.Twin[toV])
		t.setTwin(f, t.Twin[toU])
		t.setTwin(toU, toV) // these two now connect p and q
		stack = append(stack, e, Next(f))
	}
	return stack
}

// insertionOrder returns the center of the points' bounding box, and the indexes of the distinct
// points by ascending distance from it.
func insertionOrder(points []plane.Point) (plane.Point, []int32) {
	center := plane.EmptyBox.Add(points...).Middle()
	sorted := make([]rankedPoint, len(points))
	for i, p := range points {
		sorted[i] = rankedPoint{squaredDistance(center, p), int32(i)}
	}
	slices.SortFunc(sorted, func(a, b rankedPoint) int {
		if a.squaredDistance != b.squaredDistance {
			return cmp.Compare(a.squaredDistance, b.squaredDistance)
		}
		// Sort equal distances by position, so that duplicates are adjacent.
		return cmp.Or(points[a.point].Compare(points[b.point]), cmp.Compare(a.point, b.point))
	})
	order := make([]int32, 0, len(sorted))
	for i, f := range sorted {
		if i == 0 || points[f.point] != points[sorted[i-1].point] {
			order = append(order, f.point)
		}
	}
	return center, order
}

// A rankedPoint is a point's index with its squared distance from the center.
type rankedPoint struct {
	squaredDistance uint64
	point           int32
}
