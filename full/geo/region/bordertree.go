package region

import (
	"cmp"
	"math"
	"slices"

	"dongne/full/geo/plane"
)

// A borderTree is a packed R-tree that finds the borders near a point. Each leaf is a short run of
// edges of one arc. The leaves are sorted in Z-order (Morton 1966), so that nearby leaves usually
// share a parent.
type borderTree struct {
	leaves       []leaf
	boxes        [][]plane.Box // the inner levels, from the parents of the leaves to the root
	regionLeaves [][]*leaf     // the leaves that border each region of the finest layer
}

// A leaf is a run of up to edgesPerLeaf consecutive edges of one arc.
type leaf struct {
	box   plane.Box
	arc   int32
	first uint32 // the index of its first point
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
			box := plane.EmptyBox.Add(c.points[first : first+edges+1]...)
			t.leaves = append(t.leaves, leaf{box: box, arc: i, first: first, edges: edges})
			first += edges
		}
	}
	slices.SortFunc(t.leaves, func(a, b leaf) int {
		return cmp.Or(cmp.Compare(a.box.Middle().ZOrder(), b.box.Middle().ZOrder()),
			cmp.Compare(a.first, b.first))
	})
	t.regionLeaves = make([][]*leaf, len(c.layers[0].Regions))
	below := make([]plane.Box, len(t.leaves))
	for i, l := range t.leaves {
		below[i] = l.box
		for _, r := range [...]int32{c.arcs[l.arc].left, c.arcs[l.arc].right} {
			if r != None {
				t.regionLeaves[r] = append(t.regionLeaves[r], &t.leaves[i])
			}
		}
	}
	// Add levels until one box is left. Even a single leaf gets a root box.
	for len(below) > 1 || len(t.boxes) == 0 && len(below) > 0 {
		below = plane.Enclose(below, fanout)
		t.boxes = append(t.boxes, below)
	}
	return t
}

// A queryPoint is the origin of a distance search. Distances are measured on a flat map around that
// point, in units of latitude. A difference in longitude is multiplied by lonScale to convert it to
// units of latitude.
type queryPoint struct {
	x, y, lonScale float64
	original       plane.Point
	wrapped        bool // x was moved by 360°, and no longer matches original
}

func newQueryPoint(p plane.Point) queryPoint {
	return queryPoint{x: float64(p.X), y: float64(p.Y), lonScale: plane.LonScale(float64(p.Y)), original: p}
}

// squaredDistanceToBox returns 0 if the point is inside b.
func (v *queryPoint) squaredDistanceToBox(b *plane.Box) float64 {
	dx := max(float64(b.Min.X)-v.x, v.x-float64(b.Max.X), 0) * v.lonScale
	dy := max(float64(b.Min.Y)-v.y, v.y-float64(b.Max.Y), 0)
	return dx*dx + dy*dy
}

// squaredDistanceToEdge returns the squared distance to the edge ab. The result is 0 only if the
// point is exactly on the edge.
func (v *queryPoint) squaredDistanceToEdge(a, b plane.Point) float64 {
	ax, ay := (float64(a.X)-v.x)*v.lonScale, float64(a.Y)-v.y
	dx, dy := (float64(b.X)-float64(a.X))*v.lonScale, float64(b.Y)-float64(a.Y)
	along := -(ax*dx + ay*dy) / (dx*dx + dy*dy)
	along = max(0, min(1, along))
	ax, ay = ax+along*dx, ay+along*dy
	squared := ax*ax + ay*ay
	// At such a small distance, rounding errors matter. Decide with exact arithmetic whether the
	// point is on the edge.
	if squared < 1 {
		if !v.wrapped && plane.Orient(a, b, v.original) == 0 &&
			(plane.EmptyBox.Add(a, b)).Contains(v.original) {
			return 0
		}
		return max(squared, math.SmallestNonzeroFloat32)
	}
	return squared
}

// isSeam reports whether an edge runs along the antimeridian or a pole. Such an edge is not a real
// border, because the land continues beyond it.
func isSeam(a, b plane.Point) bool {
	return a.X == b.X && (a.X == plane.MaxX || a.X == plane.MinX) ||
		a.Y == b.Y && (a.Y == plane.MaxY || a.Y == -plane.MaxY)
}

// squaredDistanceToLeaf returns the squared distance to a leaf's nearest edge that is not a seam.
func (c *Coverage) squaredDistanceToLeaf(v *queryPoint, l *leaf) float64 {
	minSquared := math.Inf(1)
	for i := l.first; i < l.first+l.edges; i++ {
		if a, b := c.points[i], c.points[i+1]; !isSeam(a, b) {
			minSquared = min(minSquared, v.squaredDistanceToEdge(a, b))
		}
	}
	return minSquared
}

// A pendingNode is a box or leaf that Coverage.search has not visited yet.
type pendingNode struct {
	squaredDistance float64
	level           int // an index into borderTree.boxes, or -1 for a leaf
	number          int
}

const maxPendingNodes = 16 * fanout // the tree has at most 16 levels

// search calls visit for each leaf whose squared distance from v is at most limit. It tends to
// visit nearer leaves first. visit returns the limit for the rest of the search.
func (c *Coverage) search(
	v *queryPoint, limit float64, visit func(l *leaf, squared float64) (limit float64),
) {
	var stack [maxPendingNodes]pendingNode
	n := 0
	if top := len(c.borders.boxes) - 1; top >= 0 {
		stack[0], n = pendingNode{v.squaredDistanceToBox(&c.borders.boxes[top][0]), top, 0}, 1
	}
	for n > 0 {
		n--
		node := stack[n]
		if node.squaredDistance > limit {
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
		end := min((node.number+1)*fanout, c.borders.levelSize(node.level-1))
		for i := node.number * fanout; i < end; i++ {
			squared := v.squaredDistanceToBox(c.borders.box(node.level-1, i))
			if squared > limit {
				continue
			}
			slot := n
			// Keep the children sorted, so that the nearest is on top of the stack.
			for ; slot > from && stack[slot-1].squaredDistance < squared; slot-- {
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
