package outline

import (
	"cmp"
	"slices"

	"dongne/full/geo/plane"
)

const fanout = 8 // the number of children (points or smaller boxes) that each box encloses

// A pointTree is a packed R-tree of points. Each box of the first level encloses fanout consecutive
// points, and each other box encloses fanout boxes of the level below. It is efficient if
// consecutive points are close together.
type pointTree struct {
	points []plane.Point // removing a point does not shrink the boxes
	levels [][]plane.Box
}

func newPointTree(points []plane.Point) *pointTree {
	boxes := make([]plane.Box, 0, len(points)/fanout+1)
	for chunk := range slices.Chunk(points, fanout) {
		boxes = append(boxes, plane.EmptyBox.Add(chunk...))
	}
	t := &pointTree{points, [][]plane.Box{boxes}}
	for len(boxes) > fanout {
		boxes = plane.Enclose(boxes, fanout)
		t.levels = append(t.levels, boxes)
	}
	return t
}

// hasPointIn reports whether any point other than the triangle's corners is inside it or on its
// border.
func (t *pointTree) hasPointIn(triangle *triangle) bool {
	top := len(t.levels) - 1
	return t.subtreeHasPointIn(triangle, top, 0, len(t.levels[top]))
}

// subtreeHasPointIn is like hasPointIn, but searches only under the boxes [from, to) of the given
// level. At level -1, from and to are indexes of points.
func (t *pointTree) subtreeHasPointIn(triangle *triangle, level, from, to int) bool {
	if level < 0 {
		return slices.ContainsFunc(t.points[from:min(to, len(t.points))], triangle.contains)
	}
	boxes := t.levels[level]
	for i := from; i < min(to, len(boxes)); i++ {
		if boxes[i].Intersects(triangle.box) &&
			t.subtreeHasPointIn(triangle, level-1, i*fanout, (i+1)*fanout) {
			return true
		}
	}
	return false
}

// A triangle has its corners in counterclockwise order.
type triangle struct {
	a, b, c plane.Point
	box     plane.Box
}

func newTriangle(a, b, c plane.Point) *triangle {
	if plane.Orient(a, b, c) < 0 {
		a, c = c, a
	}
	return &triangle{a, b, c, plane.EmptyBox.Add(a, b, c)}
}

// contains reports whether p is inside the triangle or on its border, and is not a corner.
func (t *triangle) contains(p plane.Point) bool {
	return t.box.Contains(p) && p != t.a && p != t.b && p != t.c &&
		plane.Orient(t.a, t.b, p) >= 0 && plane.Orient(t.b, t.c, p) >= 0 && plane.Orient(t.c, t.a, p) >= 0
}

// sortByZOrder returns the numbers of the arcs in Z-order of their middle points, so that consecutive
// arcs are usually close to each other.
func sortByZOrder(arcs []plane.Arc) []int {
	order, codes := make([]int, len(arcs)), make([]uint64, len(arcs))
	for i, a := range arcs {
		order[i], codes[i] = i, a.Points[len(a.Points)/2].ZOrder()
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Or(cmp.Compare(codes[a], codes[b]), a-b) })
	return order
}
