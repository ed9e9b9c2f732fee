package source

import (
	"cmp"
	"slices"

	"dongne/full/geo/plane"
)

// dropMisplacedHoles drops holes that enclose their shell, and holes inside another hole. Under the
// even-odd rule, a point is land if an odd number of rings enclose it, so such holes would add land
// instead of removing it.
func (r *reader) dropMisplacedHoles(f *feature, rings []outline) {
	shells := map[int][]int{} // ring indexes by polygon
	for i, o := range rings {
		if !o.hole {
			shells[o.polygon] = append(shells[o.polygon], i)
		}
	}
	r.convertHolesToIslands(f, rings, shells)
	// A positive depth means that a ring is nested where it should not be. For a shell, the depth
	// is the number of other polygons' shells around it, minus the number of their holes around it.
	// For a hole, it is the number of other holes around it.
	depth := make([]int, len(rings))
	r.edges.forEachNestedRing(rings, func(inner, outer int) {
		if rings[outer].hole && !rings[inner].hole {
			depth[inner]--
		} else {
			depth[inner]++
		}
	})
	for i := range rings {
		o, kind, detail := &rings[i], "", ""
		within := func(shell int) bool { return r.edges.isInside(o, &rings[shell]) }
		switch {
		case o.hole && shells[o.polygon] == nil:
			o.dropped = true
			continue
		case !o.hole && depth[i] > 0:
			r.addFinding(f, "shell-in-shell", &o.points[0], Message("merged-nested-polygons"))
			continue
		case o.hole && !slices.ContainsFunc(shells[o.polygon], within):
			kind, detail = "hole-outside", Message("removed-hole-around-shell")
		case o.hole && depth[i] > 0:
			kind, detail = "hole-in-hole", Message("removed-nested-hole")
		default:
			continue
		}
		o.dropped = true
		r.reportDroppedHole(f, kind, o, detail)
	}
}

// reportDroppedHole reports a dropped hole. The finding includes the hole's area, because dropping
// the hole changes which region that land belongs to.
func (r *reader) reportDroppedHole(f *feature, kind string, hole *outline, detail string) {
	finding := f.finding(kind, &hole.points[0], detail)
	lonScale := plane.LonScale(float64(hole.box.Middle().Y))
	finding.Area = int64(hole.size * plane.UnitMeters * plane.UnitMeters * lonScale)
	r.report.Add(finding)
}

// convertHolesToIslands turns each hole that is outside its shell into a polygon, because some
// files write islands that way.
func (r *reader) convertHolesToIslands(f *feature, rings []outline, shells map[int][]int) {
	for i := range rings {
		o := &rings[i]
		isNested := func(shell int) bool {
			return r.edges.isInside(o, &rings[shell]) || r.edges.isInside(&rings[shell], o)
		}
		if !o.hole || shells[o.polygon] == nil || slices.ContainsFunc(shells[o.polygon], isNested) {
			continue
		}
		// The new polygon gets a negative number, which no existing polygon has.
		o.hole, o.polygon = false, -1-i
		r.addFinding(f, "hole-outside", &o.points[0], Message("hole-became-island"))
	}
}

// forEachNestedRing calls visit for each hole inside another hole of its polygon, and for each
// shell inside any ring of another polygon. It sweeps from west to east.
func (e *edgeIndex) forEachNestedRing(rings []outline, visit func(inner, outer int)) {
	var order []int
	for i := range rings {
		if !rings[i].dropped {
			order = append(order, i)
		}
	}
	slices.SortFunc(order, func(a, b int) int {
		return cmp.Or(cmp.Compare(rings[a].box.Min.X, rings[b].box.Min.X),
			cmp.Compare(rings[b].size, rings[a].size), a-b)
	})
	var active []int // the rings whose boxes reach the sweep line
	for _, i := range order {
		o := &rings[i]
		active = slices.DeleteFunc(active, func(k int) bool { return rings[k].box.Max.X < o.box.Min.X })
		e.budget -= 1 + len(active)/16
		if e.budget < 0 {
			return
		}
		for _, k := range active {
			outer := &rings[k]
			samePolygon := o.polygon == outer.polygon
			relevant := o.hole && outer.hole && samePolygon || !o.hole && !samePolygon
			fits := outer.size > o.size && outer.box.Contains(o.box.Min) && outer.box.Contains(o.box.Max)
			if relevant && fits && e.isInside(o, outer) {
				visit(i, k)
			}
		}
		active = append(active, i)
	}
}

// isInside reports whether ring o is inside the ring outer. It tests a few of o's vertices, and the
// majority decides.
func (e *edgeIndex) isInside(o, outer *outline) bool {
	const samples = 5
	n, votes := len(o.points)-1, 0
	for i := range min(samples, n) {
		votes += e.vote(o.points[i*n/min(samples, n)], outer)
	}
	if votes == 0 { // on a tie, test a point that is probably inside the ring
		votes = e.vote(plane.Centroid(o.points[0], o.points[n/3], o.points[2*n/3]), outer)
	}
	return votes > 0
}

// vote returns 1 if p is inside outer, -1 if it is outside, and 0 if it is on the ring.
func (e *edgeIndex) vote(p plane.Point, outer *outline) int {
	switch winding, on := e.windingNumber(p, outer.start, outer.start+len(outer.points)); {
	case on:
		return 0
	case winding == 0:
		return -1
	}
	return 1
}

// reportContacts reports where rings cross or touch, once for each kind of finding. Such rings need
// no repair, because the even-odd rule still determines which points a polygon contains.
func (r *reader) reportContacts(f *feature, rings []outline) {
	reported := map[string]bool{}
	e := &r.edges
	e.forEachContact(func(i, k int, crosses bool) {
		a, b := &rings[e.ringOf[i]], &rings[e.ringOf[k]]
		kind, detail := "self-intersection", Message("kept-self-intersection")
		switch {
		case a.dropped || b.dropped || a.polygon != b.polygon && !crosses:
			return
		case a.polygon != b.polygon:
			kind, detail = "overlapping-parts", Message("merged-overlapping-polygons")
		case a != b:
			kind, detail = "touching-hole", Message("kept-touching-hole")
		}
		if !reported[kind] {
			reported[kind] = true
			location := intersectionPoint(e.points[i], e.points[i+1], e.points[k], e.points[k+1])
			r.addFinding(f, kind, &location, detail)
		}
	})
}

// intersectionPoint returns the approximate point where the edges ab and cd meet. They must meet.
func intersectionPoint(a, b, c, d plane.Point) plane.Point {
	abx, aby := float64(b.X)-float64(a.X), float64(b.Y)-float64(a.Y)
	cdx, cdy := float64(d.X)-float64(c.X), float64(d.Y)-float64(c.Y)
	determinant := abx*cdy - aby*cdx
	if determinant == 0 {
		if segmentBox(a, b).Contains(c) {
			return c
		}
		return d
	}
	t := ((float64(c.X)-float64(a.X))*cdy - (float64(c.Y)-float64(a.Y))*cdx) / determinant
	return plane.Point{X: a.X + int32(t*abx), Y: a.Y + int32(t*aby)}
}
