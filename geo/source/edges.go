package source

import (
	"slices"

	"dongne/geo/plane"
)

// edgeIndex are the sides of a feature's rings, with boxes around runs of them: the boxes of a level lie around two of the level below. Runs of a
// border keep together, so that few boxes meet.
type edgeIndex struct {
	points  []plane.Point // of all rings, closed, one after the other
	ringOf  []int32       // of each point
	boxes   [][]plane.Box // by level
	storage []plane.Box   // where they are kept
	budget  int           // how many boxes may still be looked at
}

// budgetPerRun is how many boxes that may be for each run of edges; real borders need a tenth. To compare two runs counts as runComparisonCost of them.
const (
	budgetPerRun      = 2048
	runComparisonCost = 64
)

// edgesPerRun is how many edges the smallest boxes have.
const edgesPerRun = 8

// reset takes new rings.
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
	boxes := slices.Grow(e.storage[:0], 2*n+64) // a box more than half of those below, 64 times at most
	e.storage = boxes
	for i := range n {
		boxes = append(boxes, plane.Nowhere.Add(e.points[i*edgesPerRun:min(i*edgesPerRun+edgesPerRun+1, len(e.points))]...))
	}
	e.boxes = append(e.boxes[:0], boxes)
	for below := boxes; len(below) > 1; {
		boxes = boxes[len(boxes):]
		for i := 0; i < len(below); i += 2 {
			last := below[min(i+1, len(below)-1)]
			boxes = append(boxes, below[i].Add(last.Min, last.Max))
		}
		below = boxes
		e.boxes = append(e.boxes, boxes)
	}
}

// forEachContact calls each for pairs of edges, i before k, that have a point in common and are not neighbours of a ring.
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

func (e *edgeIndex) compareSubtrees(level, a, b int, visit func(i, k int, crosses bool)) {
	if e.budget--; e.budget < 0 || !e.boxes[level][a].Meets(e.boxes[level][b]) {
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

// compareRuns looks at the edges of two runs.
func (e *edgeIndex) compareRuns(a, b int, visit func(i, k int, crosses bool)) {
	box, last := e.boxes[0][b], len(e.points)-1
	for i := a * edgesPerRun; i < min(a*edgesPerRun+edgesPerRun, last); i++ {
		p, q := e.points[i], e.points[i+1]
		if e.ringOf[i] != e.ringOf[i+1] || !segmentBox(p, q).Meets(box) {
			continue
		}
		for k := max(b*edgesPerRun, i+1); k < min(b*edgesPerRun+edgesPerRun, last); k++ {
			s, t := e.points[k], e.points[k+1]
			if e.ringOf[k] != e.ringOf[k+1] || !segmentBox(p, q).Meets(segmentBox(s, t)) || e.areAdjacent(i, k) {
				continue
			}
			sidesOfPQ, sidesOfST := plane.Orient(p, q, s)*plane.Orient(p, q, t), plane.Orient(s, t, p)*plane.Orient(s, t, q)
			if sidesOfPQ <= 0 && sidesOfST <= 0 {
				visit(i, k, sidesOfPQ < 0 && sidesOfST < 0)
			}
		}
	}
}

// areAdjacent says whether k is the next edge of i's ring, or i that of k.
func (e *edgeIndex) areAdjacent(i, k int) bool {
	if e.ringOf[i] != e.ringOf[k] {
		return false
	}
	first := i == 0 || e.ringOf[i-1] != e.ringOf[i]
	last := k+2 == len(e.points) || e.ringOf[k+2] != e.ringOf[k]
	return k == i+1 || first && last
}

func segmentBox(p, q plane.Point) plane.Box {
	return plane.Box{Min: plane.Point{X: min(p.X, q.X), Y: min(p.Y, q.Y)}, Max: plane.Point{X: max(p.X, q.X), Y: max(p.Y, q.Y)}}
}

// windingNumber returns how often the rings whose points are from up to to go round p, counter-clockwise. on: p lies on one of them.
func (e *edgeIndex) windingNumber(p plane.Point, from, to int) (winding int, onBorder bool) {
	return e.subtreeWinding(len(e.boxes)-1, 0, p, from, to)
}

func (e *edgeIndex) subtreeWinding(level, i int, p plane.Point, from, to int) (winding int, onBorder bool) {
	size := edgesPerRun << level
	if i*size >= to || i*size+size <= from || i >= len(e.boxes[level]) {
		return 0, false
	}
	if box := e.boxes[level][i]; p.Y < box.Min.Y || p.Y > box.Max.Y || p.X > box.Max.X {
		return 0, false
	}
	if e.budget--; e.budget < 0 {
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
		case side == 0 && segmentBox(a, b).Has(p):
			onBorder = true
		case up && a.Y <= p.Y && side > 0:
			winding++
		case !up && a.Y > p.Y && side < 0:
			winding--
		}
	}
	return winding, onBorder
}
