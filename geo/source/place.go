package source

import (
	"cmp"
	"slices"

	"dongne/geo/plane"
)

// dropMisplaced leaves out holes that would claim land instead of freeing it: around their shell, or within another hole.
func (r *reader) dropMisplaced(f *feature, all []outline) {
	shells := map[int][]int{} // by polygon
	for i, o := range all {
		if !o.hole {
			shells[o.polygon] = append(shells[o.polygon], i)
		}
	}
	r.freeIslands(f, all, shells)
	land := make([]int, len(all)) // how many shells of others, less holes, a shell lies in; how many other holes a hole lies in
	r.edges.nested(all, func(inner, outer int) {
		if all[outer].hole && !all[inner].hole {
			land[inner]--
		} else {
			land[inner]++
		}
	})
	for i := range all {
		o, kind, detail := &all[i], "", ""
		within := func(shell int) bool { return r.edges.inside(o, &all[shell]) }
		switch {
		case o.hole && shells[o.polygon] == nil:
			o.gone = true
			continue
		case !o.hole && land[i] > 0:
			r.note(f, "shell-in-shell", &o.points[0], "a polygon lies on another one of the region: united")
			continue
		case o.hole && !slices.ContainsFunc(shells[o.polygon], within):
			kind, detail = "hole-outside", "a hole lies around its polygon: left out"
		case o.hole && land[i] > 0:
			kind, detail = "hole-in-hole", "a hole lies in another one: left out"
		default:
			continue
		}
		o.gone = true
		r.noteHole(f, kind, o, detail)
	}
}

// noteHole reports a hole that is left out, with its area: that land changes sides.
func (r *reader) noteHole(f *feature, kind string, hole *outline, detail string) {
	finding := f.finding(kind, &hole.points[0], detail)
	finding.Area = int64(hole.size * plane.UnitMetres * plane.UnitMetres * plane.LonScale(float64(hole.box.Middle().Y)))
	r.found.Add(finding)
}

// freeIslands makes polygons of holes that lie beside their shell: so some people write islands.
func (r *reader) freeIslands(f *feature, all []outline, shells map[int][]int) {
	for i := range all {
		o := &all[i]
		if !o.hole || shells[o.polygon] == nil || slices.ContainsFunc(shells[o.polygon], func(shell int) bool {
			return r.edges.inside(o, &all[shell]) || r.edges.inside(&all[shell], o)
		}) {
			continue
		}
		o.hole, o.polygon = false, -1-i
		r.note(f, "hole-outside", &o.points[0], "a hole lies outside its polygon: taken as an island")
	}
}

// nested calls each for every ring within another one that matters to it: a hole in another hole of its polygon, a shell in a ring of another
// polygon. It sweeps from west to east.
func (e *edges) nested(all []outline, each func(inner, outer int)) {
	var order []int
	for i := range all {
		if !all[i].gone {
			order = append(order, i)
		}
	}
	slices.SortFunc(order, func(a, b int) int {
		return cmp.Or(cmp.Compare(all[a].box.Min.X, all[b].box.Min.X), cmp.Compare(all[b].size, all[a].size), a-b)
	})
	var open []int // rings that reach farther east
	for _, i := range order {
		o := &all[i]
		open = slices.DeleteFunc(open, func(k int) bool { return all[k].box.Max.X < o.box.Min.X })
		if e.work -= 1 + len(open)/16; e.work < 0 {
			return
		}
		for _, k := range open {
			if outer := &all[k]; (o.polygon == outer.polygon) == o.hole && (outer.hole || !o.hole) && outer.size > o.size &&
				outer.box.Has(o.box.Min) && outer.box.Has(o.box.Max) && e.inside(o, outer) {
				each(i, k)
			}
		}
		open = append(open, i)
	}
}

// inside says whether a ring lies within another one, or most of it does.
func (e *edges) inside(o, outer *outline) bool {
	const samples = 5
	n, votes := len(o.points)-1, 0
	for i := range min(samples, n) {
		votes += e.vote(o.points[i*n/min(samples, n)], outer)
	}
	if votes == 0 { // all on the border: a point that is likely to be inside the ring
		votes = e.vote(plane.Centroid(o.points[0], o.points[n/3], o.points[2*n/3]), outer)
	}
	return votes > 0
}

// vote returns 1 for a point inside, -1 for one outside, 0 for one on a border.
func (e *edges) vote(p plane.Point, outer *outline) int {
	switch times, on := e.winding(p, outer.begin, outer.begin+len(outer.points)); {
	case on:
		return 0
	case times == 0:
		return -1
	}
	return 1
}

// noteContacts reports where rings cross or touch. That needs no repair: an odd number of a polygon's rings surrounds a point, or an even one.
func (r *reader) noteContacts(f *feature, all []outline) {
	noted := map[string]bool{}
	e := &r.edges
	e.contacts(func(i, k int, cross bool) {
		a, b := &all[e.ring[i]], &all[e.ring[k]]
		kind, detail := "self-intersection", "a ring meets itself: kept"
		switch {
		case a.gone || b.gone || a.polygon != b.polygon && !cross:
			return
		case a.polygon != b.polygon:
			kind, detail = "overlapping-parts", "polygons of the region overlap: united"
		case a != b:
			kind, detail = "touching-hole", "a hole touches or crosses another ring of its polygon: kept"
		}
		if !noted[kind] {
			noted[kind] = true
			where := meeting(e.points[i], e.points[i+1], e.points[k], e.points[k+1])
			r.note(f, kind, &where, detail)
		}
	})
}

// meeting returns about where two edges meet that do.
func meeting(a, b, c, d plane.Point) plane.Point {
	abx, aby, cdx, cdy := float64(b.X)-float64(a.X), float64(b.Y)-float64(a.Y), float64(d.X)-float64(c.X), float64(d.Y)-float64(c.Y)
	across := abx*cdy - aby*cdx
	if across == 0 {
		if around(a, b).Has(c) {
			return c
		}
		return d
	}
	t := ((float64(c.X)-float64(a.X))*cdy - (float64(c.Y)-float64(a.Y))*cdx) / across
	return plane.Point{X: a.X + int32(t*abx), Y: a.Y + int32(t*aby)}
}
