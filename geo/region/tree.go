package region

import (
	"cmp"
	"math"
	"slices"

	"dongne/geo/plane"
)

// tree finds the borders near a place. Its leaves are short runs of edges of one arc, sorted along a curve that keeps near what is near
// (Z-order: Morton 1966); above them are boxes of eight each.
type tree struct {
	leaves []leaf
	boxes  [][]plane.Box // of eight leaves each, then of eight of those, …, the last of all
	own    []leaf        // those of each region of the finest layer, one region after the other
	firsts []uint32      // of own, of each region, and the end
}

type leaf struct {
	box   plane.Box
	arc   int32
	first uint32 // point
	edges uint32
}

const (
	leafEdges = 12
	branches  = 8
)

func newTree(c *Coverage) (t tree) {
	leaves := 0
	for i := range int32(c.Arcs()) {
		leaves += (len(c.Arc(i).Points) - 1 + leafEdges - 1) / leafEdges
	}
	t.leaves = make([]leaf, 0, leaves)
	for i := range int32(c.Arcs()) {
		for first, end := c.arcs[i].first, c.arcs[i+1].first-1; first < end; {
			edges := min(leafEdges, end-first)
			t.leaves = append(t.leaves, leaf{plane.Nowhere.Add(c.points[first : first+edges+1]...), i, first, edges})
			first += edges
		}
	}
	slices.SortFunc(t.leaves, func(a, b leaf) int {
		return cmp.Or(cmp.Compare(a.box.Middle().ZOrder(), b.box.Middle().ZOrder()), cmp.Compare(a.first, b.first))
	})
	t.share(c)
	below := make([]plane.Box, len(t.leaves))
	for i := range t.leaves {
		below[i] = t.leaves[i].box
	}
	for len(below) > 1 || len(t.boxes) == 0 && len(below) > 0 {
		below = plane.Enclose(below, branches)
		t.boxes = append(t.boxes, below)
	}
	return t
}

// share gives the regions their leaves: whoever is in a region comes to its border first.
func (t *tree) share(c *Coverage) {
	t.firsts = make([]uint32, len(c.layers[0].Regions)+2)
	each := func(f func(region int32, l leaf)) {
		for _, l := range t.leaves {
			a := &c.arcs[l.arc]
			for _, r := range [...]int32{a.left, a.right} {
				if r != None {
					f(r, l)
				}
			}
		}
	}
	each(func(r int32, _ leaf) { t.firsts[r+2]++ })
	for i := range t.firsts[1:] {
		t.firsts[i+1] += t.firsts[i]
	}
	t.own = make([]leaf, t.firsts[len(t.firsts)-1])
	each(func(r int32, l leaf) { // firsts[r+1] goes from the first to the end
		t.own[t.firsts[r+1]] = l
		t.firsts[r+1]++
	})
}

// viewer is where somebody looks for borders. What is near is measured on the plane that touches the earth there.
type viewer struct {
	x, y, narrow float64
	at           plane.Point
	wrapped      bool // seen from another side of the antimeridian: at is not there
}

func newViewer(p plane.Point) viewer {
	return viewer{float64(p.X), float64(p.Y), plane.LonScale(float64(p.Y)), p, false}
}

// toBox returns the square of the distance, in square units of latitude.
func (v *viewer) toBox(b *plane.Box) float64 {
	dx := max(float64(b.Min.X)-v.x, v.x-float64(b.Max.X), 0) * v.narrow
	dy := max(float64(b.Min.Y)-v.y, v.y-float64(b.Max.Y), 0)
	return dx*dx + dy*dy
}

// toEdge returns the same for an edge; 0 only if the place lies on it.
func (v *viewer) toEdge(a, b plane.Point) float64 {
	ax, ay := (float64(a.X)-v.x)*v.narrow, float64(a.Y)-v.y
	dx, dy := (float64(b.X)-float64(a.X))*v.narrow, float64(b.Y)-float64(a.Y)
	along := -(ax*dx + ay*dy) / (dx*dx + dy*dy)
	along = max(0, min(1, along))
	ax, ay = ax+along*dx, ay+along*dy
	square := ax*ax + ay*ay
	if square < 1 {
		if !v.wrapped && plane.Orient(a, b, v.at) == 0 && (plane.Nowhere.Add(a, b)).Has(v.at) {
			return 0
		}
		return max(square, math.SmallestNonzeroFloat32)
	}
	return square
}

// seam says whether an edge is an end of the plane, and no border: the land goes on behind the antimeridian, and behind a pole.
func seam(a, b plane.Point) bool {
	return a.X == b.X && (a.X == plane.MaxX || a.X == plane.MinX) || a.Y == b.Y && (a.Y == plane.MaxY || a.Y == -plane.MaxY)
}

// toLeaf returns the same for the nearest edge of a leaf.
func (c *Coverage) toLeaf(v *viewer, l *leaf) float64 {
	least := math.Inf(1)
	for i := l.first; i < l.first+l.edges; i++ {
		if a, b := c.points[i], c.points[i+1]; !seam(a, b) {
			least = min(least, v.toEdge(a, b))
		}
	}
	return least
}

// waiting is a box or leaf that is still to be looked at.
type waiting struct {
	square float64
	level  int // of boxes; -1: a leaf
	number int
}

const waitingMax = 16 * branches // levels are at most 16

// search calls visit for the leaves that are within so many square units, near ones first, roughly. It returns how far to look from then on.
func (c *Coverage) search(v *viewer, limit float64, visit func(l *leaf, square float64) (limit float64)) {
	var stack [waitingMax]waiting
	n := 0
	if top := len(c.tree.boxes) - 1; top >= 0 {
		stack[0], n = waiting{v.toBox(&c.tree.boxes[top][0]), top, 0}, 1
	}
	for n > 0 {
		n--
		w := stack[n]
		if w.square > limit {
			continue
		}
		if w.level < 0 {
			l := &c.tree.leaves[w.number]
			if square := c.toLeaf(v, l); square <= limit {
				limit = visit(l, square)
			}
			continue
		}
		from := n
		for i := w.number * branches; i < min((w.number+1)*branches, c.tree.len(w.level-1)); i++ {
			square := v.toBox(c.tree.box(w.level-1, i))
			if square > limit {
				continue
			}
			at := n
			for ; at > from && stack[at-1].square < square; at-- { // the nearest is looked at first
				stack[at] = stack[at-1]
			}
			stack[at] = waiting{square, w.level - 1, i}
			n++
		}
	}
}

func (t *tree) len(level int) int {
	if level < 0 {
		return len(t.leaves)
	}
	return len(t.boxes[level])
}

func (t *tree) box(level, i int) *plane.Box {
	if level < 0 {
		return &t.leaves[i].box
	}
	return &t.boxes[level][i]
}
