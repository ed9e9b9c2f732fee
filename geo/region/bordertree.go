package region

import (
	"cmp"
	"math"
	"slices"

	"dongne/geo/plane"
)

// borderTree finds the borders near a place. Its leaves are short runs of edges of one arc, sorted along a curve that keeps near what is near
// (Z-order: Morton 1966); above them are boxes of eight each.
type borderTree struct {
	leaves       []leaf
	boxes        [][]plane.Box // of eight leaves each, then of eight of those, …, the last of all
	regionLeaves []leaf        // those of each region of the finest layer, one region after the other
	offsets      []uint32      // of own, of each region, and the end
}

type leaf struct {
	box   plane.Box
	arc   int32
	first uint32 // point
	edges uint32
}

const (
	edgesPerLeaf = 12
	fanout       = 8
)

func newBorderTree(c *Coverage) (t borderTree) {
	leaves := 0
	for i := range int32(c.Arcs()) {
		leaves += (len(c.Arc(i).Points) - 1 + edgesPerLeaf - 1) / edgesPerLeaf
	}
	t.leaves = make([]leaf, 0, leaves)
	for i := range int32(c.Arcs()) {
		for first, end := c.arcs[i].first, c.arcs[i+1].first-1; first < end; {
			edges := min(edgesPerLeaf, end-first)
			t.leaves = append(t.leaves, leaf{plane.Nowhere.Add(c.points[first : first+edges+1]...), i, first, edges})
			first += edges
		}
	}
	slices.SortFunc(t.leaves, func(a, b leaf) int {
		return cmp.Or(cmp.Compare(a.box.Middle().ZOrder(), b.box.Middle().ZOrder()), cmp.Compare(a.first, b.first))
	})
	t.groupByRegion(c)
	below := make([]plane.Box, len(t.leaves))
	for i := range t.leaves {
		below[i] = t.leaves[i].box
	}
	for len(below) > 1 || len(t.boxes) == 0 && len(below) > 0 {
		below = plane.Enclose(below, fanout)
		t.boxes = append(t.boxes, below)
	}
	return t
}

// groupByRegion gives the regions their leaves: whoever is in a region comes to its border first.
func (t *borderTree) groupByRegion(c *Coverage) {
	t.offsets = make([]uint32, len(c.layers[0].Regions)+2)
	forEachSide := func(f func(region int32, l leaf)) {
		for _, l := range t.leaves {
			a := &c.arcs[l.arc]
			for _, r := range [...]int32{a.left, a.right} {
				if r != None {
					f(r, l)
				}
			}
		}
	}
	forEachSide(func(r int32, _ leaf) { t.offsets[r+2]++ })
	for i := range t.offsets[1:] {
		t.offsets[i+1] += t.offsets[i]
	}
	t.regionLeaves = make([]leaf, t.offsets[len(t.offsets)-1])
	forEachSide(func(r int32, l leaf) { // firsts[r+1] goes from the first to the end
		t.regionLeaves[t.offsets[r+1]] = l
		t.offsets[r+1]++
	})
}

// queryPoint is where somebody looks for borders. What is near is measured on the plane that touches the earth there.
type queryPoint struct {
	x, y, lonScale float64
	original       plane.Point
	wrapped        bool // seen from another side of the antimeridian: at is not there
}

func newQueryPoint(p plane.Point) queryPoint {
	return queryPoint{float64(p.X), float64(p.Y), plane.LonScale(float64(p.Y)), p, false}
}

// squaredDistanceToBox returns the square of the distance, in square units of latitude.
func (v *queryPoint) squaredDistanceToBox(b *plane.Box) float64 {
	dx := max(float64(b.Min.X)-v.x, v.x-float64(b.Max.X), 0) * v.lonScale
	dy := max(float64(b.Min.Y)-v.y, v.y-float64(b.Max.Y), 0)
	return dx*dx + dy*dy
}

// squaredDistanceToEdge returns the same for an edge; 0 only if the place lies on it.
func (v *queryPoint) squaredDistanceToEdge(a, b plane.Point) float64 {
	ax, ay := (float64(a.X)-v.x)*v.lonScale, float64(a.Y)-v.y
	dx, dy := (float64(b.X)-float64(a.X))*v.lonScale, float64(b.Y)-float64(a.Y)
	along := -(ax*dx + ay*dy) / (dx*dx + dy*dy)
	along = max(0, min(1, along))
	ax, ay = ax+along*dx, ay+along*dy
	squared := ax*ax + ay*ay
	if squared < 1 {
		if !v.wrapped && plane.Orient(a, b, v.original) == 0 && (plane.Nowhere.Add(a, b)).Has(v.original) {
			return 0
		}
		return max(squared, math.SmallestNonzeroFloat32)
	}
	return squared
}

// isSeam says whether an edge is an end of the plane, and no border: the land goes on behind the antimeridian, and behind a pole.
func isSeam(a, b plane.Point) bool {
	return a.X == b.X && (a.X == plane.MaxX || a.X == plane.MinX) || a.Y == b.Y && (a.Y == plane.MaxY || a.Y == -plane.MaxY)
}

// squaredDistanceToLeaf returns the same for the nearest edge of a leaf.
func (c *Coverage) squaredDistanceToLeaf(v *queryPoint, l *leaf) float64 {
	minSquared := math.Inf(1)
	for i := l.first; i < l.first+l.edges; i++ {
		if a, b := c.points[i], c.points[i+1]; !isSeam(a, b) {
			minSquared = min(minSquared, v.squaredDistanceToEdge(a, b))
		}
	}
	return minSquared
}

// pendingNode is a box or leaf that is still to be looked at.
type pendingNode struct {
	squared float64
	level   int // of boxes; -1: a leaf
	number  int
}

const maxPendingNodes = 16 * fanout // levels are at most 16

// search calls visit for the leaves that are within so many square units, near ones first, roughly. It returns how far to look from then on.
func (c *Coverage) search(v *queryPoint, limit float64, visit func(l *leaf, squared float64) (limit float64)) {
	var stack [maxPendingNodes]pendingNode
	n := 0
	if top := len(c.borders.boxes) - 1; top >= 0 {
		stack[0], n = pendingNode{v.squaredDistanceToBox(&c.borders.boxes[top][0]), top, 0}, 1
	}
	for n > 0 {
		n--
		node := stack[n]
		if node.squared > limit {
			continue
		}
		if node.level < 0 {
			l := &c.borders.leaves[node.number]
			if squared := c.squaredDistanceToLeaf(v, l); squared <= limit {
				limit = visit(l, squared)
			}
			continue
		}
		from := n
		for i := node.number * fanout; i < min((node.number+1)*fanout, c.borders.levelSize(node.level-1)); i++ {
			squared := v.squaredDistanceToBox(c.borders.box(node.level-1, i))
			if squared > limit {
				continue
			}
			slot := n
			for ; slot > from && stack[slot-1].squared < squared; slot-- { // the nearest is looked at first
				stack[slot] = stack[slot-1]
			}
			stack[slot] = pendingNode{squared, node.level - 1, i}
			n++
		}
	}
}

func (t *borderTree) levelSize(level int) int {
	if level < 0 {
		return len(t.leaves)
	}
	return len(t.boxes[level])
}

func (t *borderTree) box(level, i int) *plane.Box {
	if level < 0 {
		return &t.leaves[i].box
	}
	return &t.boxes[level][i]
}
