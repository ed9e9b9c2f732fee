package delaunay

import (
	"math"
	"slices"

	"dongne/geo/plane"
)

// hull is the border of a triangulation in the making. Each of its points has its edge in Out.
type hull struct {
	*Triangulation
	next, prev []int32 // of a point on the hull, counter-clockwise; next is None for others
	middle     plane.Point
	slots      []int32 // points that were on the hull, by their direction from the middle
	todo       []int32 // of settle
}

func newHull(t *Triangulation, middle plane.Point) *hull {
	n := len(t.Points)
	return &hull{
		Triangulation: t,
		middle:        middle,
		next:          slices.Repeat([]int32{None}, n),
		prev:          make([]int32, n),
		slots:         slices.Repeat([]int32{None}, 1+int(math.Sqrt(float64(n)))),
	}
}

// begin joins points of one line with one beside it.
func (h *hull) begin(line []int32, beside int32) {
	line = slices.Clone(line)
	slices.SortFunc(line, func(a, b int32) int { return h.Points[a].Compare(h.Points[b]) })
	if cross(h.Points[line[0]], h.Points[line[1]], h.Points[beside]) < 0 {
		slices.Reverse(line)
	}
	back := int32(None)
	for i, a := range line[1:] {
		back = h.triangle(line[i], a, beside, None, None, back) + 1
		h.link(line[i], a)
	}
	h.link(line[len(line)-1], beside)
	h.link(beside, line[0])
	h.slots[h.slot(beside)] = beside
}

// link makes b the one after a.
func (h *hull) link(a, b int32) { h.next[a], h.prev[b] = b, a }

// add joins a point outside with all that it sees of the hull.
func (h *hull) add(p int32) {
	slot := h.slot(p)
	a := h.seen(p, slot)
	b := h.next[a]
	h.todo = h.settle(h.triangle(b, a, p, h.Out[a], None, None), h.todo)
	for c := h.next[b]; h.sees(p, b, c); b, c = c, h.next[c] {
		h.todo = h.settle(h.triangle(c, b, p, h.Out[b], h.Out[p], None), h.todo)
		h.next[b] = None
	}
	for z := h.prev[a]; h.sees(p, z, a); z, a = h.prev[z], z {
		h.todo = h.settle(h.triangle(a, z, p, h.Out[z], None, h.Out[a]), h.todo)
		h.next[a] = None
	}
	h.link(a, p)
	h.link(p, b)
	h.slots[slot] = p
}

// sees says whether p lies outside of the hull's edge from a to b.
func (h *hull) sees(p, a, b int32) bool { return cross(h.Points[a], h.Points[b], h.Points[p]) < 0 }

// seen returns where an edge begins that p sees, which lies between p and the middle once that is inside.
func (h *hull) seen(p int32, slot int) int32 {
	for h.slots[slot] == None || h.next[h.slots[slot]] == None {
		slot = (slot + 1) % len(h.slots)
	}
	for a, b := h.slots[slot], h.prev[h.slots[slot]]; ; a, b = h.next[a], h.prev[b] {
		if h.sees(p, a, h.next[a]) {
			return a
		}
		if h.sees(p, b, h.next[b]) {
			return b
		}
	}
}

// slot returns a number for the direction of a point, seen from the middle; it grows counter-clockwise.
func (h *hull) slot(p int32) int {
	x, y := float64(h.Points[p].X)-float64(h.middle.X), float64(h.Points[p].Y)-float64(h.middle.Y)
	if x == 0 && y == 0 {
		return 0
	}
	turn := 1 - x/(math.Abs(x)+math.Abs(y)) // 0 to 2 for half a turn
	if y < 0 {
		turn = 4 - turn
	}
	return min(int(turn/4*float64(len(h.slots))), len(h.slots)-1)
}
