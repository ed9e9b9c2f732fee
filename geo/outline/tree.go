package outline

import (
	"cmp"
	"slices"

	"dongne/geo/plane"
)

const fan = 8 // points or boxes in a box

// tree finds points. The first level has the boxes of the first eight points, of the next eight, and so on; each other level those of
// eight boxes below. Points that follow each other should be near each other.
type tree struct {
	points []plane.Point // those that are taken away later are still in the boxes
	levels [][]plane.Box
}

func newTree(points []plane.Point) *tree {
	boxes := make([]plane.Box, 0, len(points)/fan+1)
	for some := range slices.Chunk(points, fan) {
		boxes = append(boxes, plane.Nowhere.Add(some...))
	}
	t := &tree{points, [][]plane.Box{boxes}}
	for len(boxes) > fan {
		boxes = plane.Enclose(boxes, fan)
		t.levels = append(t.levels, boxes)
	}
	return t
}

// meets says whether any point but its corners is in or on a triangle.
func (t *tree) meets(triangle *triangle) bool {
	top := len(t.levels) - 1
	return t.meetsBelow(triangle, top, 0, len(t.levels[top]))
}

func (t *tree) meetsBelow(triangle *triangle, level, from, to int) bool {
	if level < 0 {
		return slices.ContainsFunc(t.points[from:min(to, len(t.points))], triangle.has)
	}
	boxes := t.levels[level]
	for i := from; i < min(to, len(boxes)); i++ {
		if boxes[i].Meets(triangle.box) && t.meetsBelow(triangle, level-1, i*fan, (i+1)*fan) {
			return true
		}
	}
	return false
}

// triangle has its corners counter-clockwise.
type triangle struct {
	a, b, c plane.Point
	box     plane.Box
}

func newTriangle(a, b, c plane.Point) *triangle {
	if plane.Orient(a, b, c) < 0 {
		a, c = c, a
	}
	return &triangle{a, b, c, plane.Nowhere.Add(a, b, c)}
}

// has says whether a point other than the corners is in the triangle or on it.
func (t *triangle) has(p plane.Point) bool {
	return t.box.Has(p) && p != t.a && p != t.b && p != t.c &&
		plane.Orient(t.a, t.b, p) >= 0 && plane.Orient(t.b, t.c, p) >= 0 && plane.Orient(t.c, t.a, p) >= 0
}

// nearby returns the numbers of the arcs in Z-order of their middle points, so that consecutive
// arcs are usually close to each other.
func nearby(arcs []plane.Arc) []int {
	order, codes := make([]int, len(arcs)), make([]uint64, len(arcs))
	for i, a := range arcs {
		order[i], codes[i] = i, a.Points[len(a.Points)/2].ZOrder()
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Or(cmp.Compare(codes[a], codes[b]), a-b) })
	return order
}
