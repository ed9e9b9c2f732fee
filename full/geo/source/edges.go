package source

import "dongne/full/geo/plane"

// An edgeIndex is a bounding volume hierarchy over the edges of a feature's rings. Edge i goes from
// points[i] to points[i+1]. A leaf box encloses a run of consecutive edges, and every other box
// encloses two boxes of the level below. Because consecutive edges are close together, the boxes
// are small, and few of them intersect.
type edgeIndex struct {
	points []plane.Point // the closed rings, concatenated
	ringOf []int32       // the ring number of each point
	boxes  [][]plane.Box // the boxes of each level, the leaves first
	budget int           // the number of box visits left; negative if it was exceeded
}

// The budget limits the time spent on a feature whose edges nearly all intersect. It is counted in
// visits to boxes. Each run of edges (each leaf box) adds budgetPerRun, and comparing the edges of
// two runs costs runComparisonCost. Real borders need about a tenth of the budget.
const (
	budgetPerRun      = 2048
	runComparisonCost = 64
)

// edgesPerRun is the number of edges in a leaf box.
const edgesPerRun = 8

// reset rebuilds the index for rings, sets each ring's start, and restores the budget.
func (e *edgeIndex) reset(rings []outline) {
	e.points, e.ringOf = e.points[:0], e.ringOf[:0]
	for i := range rings {
		rings[i].start = len(e.points)
		e.points = append(e.points, rings[i].points...)
		for range rings[i].points {
			e.ringOf = append(e.ringOf, int32(i))
		}
	}
	n := (len(e.points) + edgesPerRun - 1) / edgesPerRun
	e.budget = budgetPerRun * (n + 64)
	boxes := make([]plane.Box, 0, n)
	for i := range n {
		end := min(i*edgesPerRun+edgesPerRun+1, len(e.points))
		boxes = append(boxes, plane.EmptyBox.Add(e.points[i*edgesPerRun:end]...))
	}
	e.boxes = append(e.boxes[:0], boxes)
	for len(boxes) > 1 {
		boxes = plane.Enclose(boxes, 2)
		e.boxes = append(e.boxes, boxes)
	}
}

// forEachContact calls visit for each pair of edges i < k that share a point and are not adjacent
// in a ring. It passes true for the parameter "crosses" if the edges cross, and false if they only
// touch.
func (e *edgeIndex) forEachContact(visit func(i, k int, crosses bool)) {
	for level := range e.boxes {
		for i := 0; i < len(e.boxes[level]); i += 2 {
			if level == 0 {
				e.compareRuns(i, i, visit)
				if i+1 < len(e.boxes[0]) {
					e.compareRuns(i+1, i+1, visit)
				}
			}
			if i+1 < len(e.boxes[level]) {
				e.compareSubtrees(level, i, i+1, visit)
			}
		}
	}
}

// compareSubtrees finds the contacts between the edges in boxes a and b of a level.
func (e *edgeIndex) compareSubtrees(level, a, b int, visit func(i, k int, crosses bool)) {
	e.budget--
	if e.budget < 0 || !e.boxes[level][a].Intersects(e.boxes[level][b]) {
		return
	}
	if level == 0 {
		e.budget -= runComparisonCost
		e.compareRuns(a, b, visit)
		return
	}
	for _, i := range [2]int{2 * a, 2*a + 1} {
		for _, k := range [2]int{2 * b, 2*b + 1} {
			if i < len(e.boxes[level-1]) && k < len(e.boxes[level-1]) {
				e.compareSubtrees(level-1, i, k, visit)
			}
		}
	}
}

// compareRuns finds the contacts between the edges of runs a and b.
func (e *edgeIndex) compareRuns(a, b int, visit func(i, k int, crosses bool)) {
	box, last := e.boxes[0][b], len(e.points)-1
	for i := a * edgesPerRun; i < min(a*edgesPerRun+edgesPerRun, last); i++ {
		p, q := e.points[i], e.points[i+1]
		// Skip the false edge from the end of one ring to the start of the next.
		if e.ringOf[i] != e.ringOf[i+1] || !segmentBox(p, q).Intersects(box) {
			continue
		}
		for k := max(b*edgesPerRun, i+1); k < min(b*edgesPerRun+edgesPerRun, last); k++ {
			s, t := e.points[k], e.points[k+1]
			if e.ringOf[k] != e.ringOf[k+1] || !segmentBox(p, q).Intersects(segmentBox(s, t)) ||
				e.areAdjacent(i, k) {
				continue
			}
			// A product is negative if one edge's endpoints are on opposite sides of the other edge.
			sidesOfPQ := plane.Orient(p, q, s) * plane.Orient(p, q, t)
			sidesOfST := plane.Orient(s, t, p) * plane.Orient(s, t, q)
			if sidesOfPQ <= 0 && sidesOfST <= 0 {
				visit(i, k, sidesOfPQ < 0 && sidesOfST < 0)
			}
		}
	}
}

// areAdjacent reports whether edges i < k are consecutive in a ring, or are its first and last
// edge.
func (e *edgeIndex) areAdjacent(i, k int) bool {
	if e.ringOf[i] != e.ringOf[k] {
		return false
	}
	first := i == 0 || e.ringOf[i-1] != e.ringOf[i]
	last := k+2 == len(e.points) || e.ringOf[k+2] != e.ringOf[k]
	return k == i+1 || first && last
}

func segmentBox(p, q plane.Point) plane.Box { return plane.Box{Min: p, Max: p}.Add(q) }

// windingNumber returns how many times the rings in points[from:to] wind counterclockwise around p,
// and whether p is on one of them.
func (e *edgeIndex) windingNumber(p plane.Point, from, to int) (winding int, onBorder bool) {
	return e.subtreeWinding(len(e.boxes)-1, 0, p, from, to)
}

// subtreeWinding computes windingNumber for the edges in box i of a level. It counts the edges that
// cross the ray from p to the east.
func (e *edgeIndex) subtreeWinding(level, i int, p plane.Point, from, to int) (winding int, onBorder bool) {
	size := edgesPerRun << level
	if i*size >= to || i*size+size <= from || i >= len(e.boxes[level]) {
		return 0, false
	}
	if box := e.boxes[level][i]; p.Y < box.Min.Y || p.Y > box.Max.Y || p.X > box.Max.X {
		return 0, false
	}
	e.budget--
	if e.budget < 0 {
		return 0, false
	}
	if level > 0 {
		winding, onBorder = e.subtreeWinding(level-1, 2*i, p, from, to)
		secondWinding, onSecond := e.subtreeWinding(level-1, 2*i+1, p, from, to)
		return winding + secondWinding, onBorder || onSecond
	}
	for k := max(i*edgesPerRun, from); k < min(i*edgesPerRun+edgesPerRun, to-1); k++ {
		a, b := e.points[k], e.points[k+1]
		if e.ringOf[k] != e.ringOf[k+1] || a.Y < p.Y && b.Y < p.Y || a.Y > p.Y && b.Y > p.Y {
			continue
		}
		side := plane.Orient(a, b, p)
		switch up := b.Y > p.Y; {
		case side == 0 && segmentBox(a, b).Contains(p):
			onBorder = true
		case up && a.Y <= p.Y && side > 0:
			winding++
		case !up && a.Y > p.Y && side < 0:
			winding--
		}
	}
	return winding, onBorder
}
