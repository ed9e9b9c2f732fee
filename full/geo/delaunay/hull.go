package delaunay

import (
	"math"
	"slices"

	"dongne/full/geo/plane"
)

// A hull is the convex hull of a triangulation under construction. For each point on the hull, Out
// holds the hull edge that starts at that point.
type hull struct {
	*Triangulation
	next, prev []int32 // each hull point's neighbors, counterclockwise; next is None off the hull
	center     plane.Point
	buckets    []int32 // current or former hull points, by their angle from the center
	stack      []int32 // a buffer for legalize
}

func newHull(t *Triangulation, center plane.Point) *hull {
	n := len(t.Points)
	return &hull{
		Triangulation: t,
		center:        center,
		next:          slices.Repeat([]int32{None}, n),
		prev:          make([]int32, n),
		buckets:       slices.Repeat([]int32{None}, 1+int(math.Sqrt(float64(n)))),
	}
}

// addFirstTriangles connects collinear points with an apex that is not on their line.
func (h *hull) addFirstTriangles(collinear []int32, apex int32) {
	collinear = slices.Clone(collinear)
	slices.SortFunc(collinear, func(a, b int32) int { return h.Points[a].Compare(h.Points[b]) })
	if cross(h.Points[collinear[0]], h.Points[collinear[1]], h.Points[apex]) < 0 {
		slices.Reverse(collinear)
	}
	sharedEdge := int32(None)
	for i, a := range collinear[1:] {
		sharedEdge = h.addTriangle(collinear[i], a, apex, None, None, sharedEdge) + 1
		h.link(collinear[i], a)
	}
	h.link(collinear[len(collinear)-1], apex)
	h.link(apex, collinear[0])
	h.buckets[h.angleBucket(apex)] = apex
}

// link makes b follow a on the hull.
func (h *hull) link(a, b int32) { h.next[a], h.prev[b] = b, a }

// addPoint connects a point outside the hull to all hull edges that are visible from it.
func (h *hull) addPoint(p int32) {
	bucket := h.angleBucket(p)
	a := h.findVisibleEdge(p, bucket)
	b := h.next[a]
	h.stack = h.legalize(h.addTriangle(b, a, p, h.Out[a], None, None), h.stack)
	// Continue along the hull in both directions while the edges are visible.
	for c := h.next[b]; h.isVisible(p, b, c); b, c = c, h.next[c] {
		h.stack = h.legalize(h.addTriangle(c, b, p, h.Out[b], h.Out[p], None), h.stack)
		h.next[b] = None
	}
	for z := h.prev[a]; h.isVisible(p, z, a); z, a = h.prev[z], z {
		h.stack = h.legalize(h.addTriangle(a, z, p, h.Out[z], None, h.Out[a]), h.stack)
		h.next[a] = None
	}
	h.link(a, p)
	h.link(p, b)
	h.buckets[bucket] = p
}

// isVisible reports whether p is on the outer side of the hull edge from a to b.
func (h *hull) isVisible(p, a, b int32) bool { return cross(h.Points[a], h.Points[b], h.Points[p]) < 0 }

// findVisibleEdge returns the starting point of a hull edge that is visible from p. It starts at a
// hull point in or after the given angle bucket, and searches along the hull in both directions.
func (h *hull) findVisibleEdge(p int32, bucket int) int32 {
	for h.buckets[bucket] == None || h.next[h.buckets[bucket]] == None {
		bucket = (bucket + 1) % len(h.buckets)
	}
	for a, b := h.buckets[bucket], h.prev[h.buckets[bucket]]; ; a, b = h.next[a], h.prev[b] {
		if h.isVisible(p, a, h.next[a]) {
			return a
		}
		if h.isVisible(p, b, h.next[b]) {
			return b
		}
	}
}

// angleBucket returns the bucket for a point's counterclockwise angle from the center.
func (h *hull) angleBucket(p int32) int {
	x, y := float64(h.Points[p].X)-float64(h.center.X), float64(h.Points[p].Y)-float64(h.center.Y)
	if x == 0 && y == 0 {
		return 0
	}
	pseudoAngle := 1 - x/(math.Abs(x)+math.Abs(y)) // grows from 0 to 2 over 180°
	if y < 0 {
		pseudoAngle = 4 - pseudoAngle
	}
	return min(int(pseudoAngle/4*float64(len(h.buckets))), len(h.buckets)-1)
}
