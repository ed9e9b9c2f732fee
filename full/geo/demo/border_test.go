package demo

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"dongne/full/geo/plane"
)

// An edge is a directed segment of a ring, with its region on the left.
type edge struct{ from, to plane.Point }

func (e edge) reversed() edge { return edge{e.to, e.from} }

func (e edge) box() plane.Box { return plane.EmptyBox.Add(e.from, e.to) }

// A borderReport lists the defects in the borders of some regions, and counts the kinds of edges.
type borderReport struct {
	problems []string
	inner    int // edges that two regions share
	outer    int // edges with no region on the other side
	halves   int // edges that are one half of a neighbor's edge
}

func (b *borderReport) addProblem(format string, args ...any) {
	b.problems = append(b.problems, fmt.Sprintf(format, args...))
}

// checkBorders checks that regions fit together. On the other side of each edge, there must be no
// region, or one neighbor that has the same edge, possibly split into two halves. It also checks
// that edges meet only at their endpoints.
func checkBorders(regions []parsedFeature) (b borderReport) {
	owner := map[edge]string{}
	for _, r := range regions {
		for _, shape := range r.shapes {
			for i, ring := range shape {
				if ring[0] != ring[len(ring)-1] || len(ring) < 4 {
					b.addProblem("%s: a ring of %d points is open or too short", r.ID, len(ring))
				}
				if doubledArea(ring) > 0 != (i == 0) {
					b.addProblem("%s: ring %d has the wrong direction", r.ID, i)
				}
				for j := range ring[1:] {
					e := edge{ring[j], ring[j+1]}
					if owner[e] != "" || e.from == e.to {
						b.addProblem("%s has the empty or duplicate edge %v (first seen in %q)", r.ID, e, owner[e])
					}
					owner[e] = r.ID
				}
			}
		}
	}
	unmatched := map[edge]bool{}
	for e := range owner {
		if other := owner[e.reversed()]; other != "" {
			b.inner++
			if other == owner[e] {
				b.addProblem("%s lies on both sides of %v", other, e)
			}
		} else {
			unmatched[e] = true
		}
	}
	for e := range unmatched {
		center := plane.Point{X: e.from.X + (e.to.X-e.from.X)/2, Y: e.from.Y + (e.to.Y-e.from.Y)/2}
		if halves := [...]edge{{e.to, center}, {center, e.from}}; unmatched[halves[0]] && unmatched[halves[1]] {
			delete(unmatched, e)
			delete(unmatched, halves[0])
			delete(unmatched, halves[1])
			delete(owner, e)
			b.halves += 2
		}
	}
	land := indexRings(regions)
	for e := range unmatched {
		b.outer++
		if r := land.regionRightOf(e); r != "" && r != owner[e] {
			b.addProblem("%s and %s do not have the same border at %v", owner[e], r, e)
		}
	}
	var edges []edge
	for e := range owner {
		if e.from.Less(e.to) || owner[e.reversed()] == "" {
			edges = append(edges, e)
		}
	}
	b.checkCrossings(edges)
	return b
}

// doubledArea returns twice a ring's area, which is positive if the ring is counterclockwise.
func doubledArea(ring []plane.Point) (size float64) {
	for i, p := range ring[1:] {
		q := ring[i]
		size += float64(q.X-ring[0].X)*float64(p.Y-ring[0].Y) - float64(p.X-ring[0].X)*float64(q.Y-ring[0].Y)
	}
	return size
}

// A ringIndex lists all rings with their regions and bounding boxes.
type ringIndex []struct {
	region string
	ring   []plane.Point
	box    plane.Box
}

func indexRings(regions []parsedFeature) (l ringIndex) {
	for _, r := range regions {
		for _, ring := range r.rings() {
			l = append(l, ringIndex{{r.ID, ring, plane.EmptyBox.Add(ring...)}}...)
		}
	}
	return l
}

// regionRightOf returns the region just to the right of an edge's midpoint, or "". It tests a point
// at a fiftieth of the edge's length from the midpoint, which is far enough to skip a small gap.
func (l ringIndex) regionRightOf(e edge) string {
	dx, dy := float64(e.to.X-e.from.X), float64(e.to.Y-e.from.Y)
	x, y := float64(e.from.X)+dx/2+dy/50, float64(e.from.Y)+dy/2-dx/50
	inside := map[string]bool{}
	for _, r := range l {
		if !r.box.Contains(plane.Point{X: int32(x), Y: int32(y)}) {
			continue
		}
		for i, p := range r.ring[1:] {
			q := r.ring[i]
			if float64(p.Y) > y != (float64(q.Y) > y) &&
				x < float64(p.X)+(y-float64(p.Y))*float64(q.X-p.X)/float64(q.Y-p.Y) {
				inside[r.region] = !inside[r.region]
			}
		}
	}
	for region, in := range inside {
		if in {
			return region
		}
	}
	return ""
}

// checkCrossings reports the edges that share more than an endpoint. It sweeps from west to east.
func (b *borderReport) checkCrossings(edges []edge) {
	slices.SortFunc(edges, func(a, b edge) int {
		return cmp.Or(a.box().Min.Compare(b.box().Min), a.box().Max.Compare(b.box().Max), a.from.Compare(b.from))
	})
	var active []edge // the edges whose boxes reach the sweep line
	for _, e := range edges {
		active = slices.DeleteFunc(active, func(o edge) bool { return o.box().Max.X < e.box().Min.X })
		for _, o := range active {
			if o.box().Intersects(e.box()) && edgesConflict(o, e) {
				b.addProblem("%v and %v cross", o, e)
			}
		}
		active = append(active, e)
	}
}

// edgesConflict reports whether two edges share more than an endpoint. Their boxes must intersect.
func edgesConflict(a, b edge) bool {
	from, to := plane.Orient(a.from, a.to, b.from), plane.Orient(a.from, a.to, b.to)
	if from == 0 && to == 0 { // collinear edges overlap, or share only an endpoint
		boxA, boxB := a.box(), b.box()
		return !(a.to == b.from || a.from == b.to || a.from == b.from || a.to == b.to) || boxA == boxB
	}
	if from*to > 0 || plane.Orient(b.from, b.to, a.from)*plane.Orient(b.from, b.to, a.to) > 0 {
		return false
	}
	return a.from != b.from && a.from != b.to && a.to != b.from && a.to != b.to
}

func TestRegionsFitTogether(t *testing.T) {
	for seed, regions := range []int{120, 60, 30, 10, 5, 3, 2, 1} {
		_, all := parseFeatures(t, generate(t, Options{Seed: uint64(seed), Regions: regions}))
		b := checkBorders(all)
		for _, p := range b.problems[:min(len(b.problems), 5)] {
			t.Errorf("seed %d, %d regions: %s", seed, regions, p)
		}
		if regions == 120 && (b.halves < 20 || b.inner < 2*b.outer || b.outer < 1000) {
			t.Errorf("got %d inner edges, %d outer edges and %d halves; "+
				"want at least twice as many inner as outer, 1000 outer and 20 halves",
				b.inner, b.outer, b.halves)
		}
	}
}

func TestCheckBordersFindsDefects(t *testing.T) {
	// square returns a region of 100 × 100 units. Any further points are inserted into its west
	// side.
	square := func(id string, x, y int32, more ...plane.Point) parsedFeature {
		ring := append([]plane.Point{
			{X: x, Y: y}, {X: x + 100, Y: y}, {X: x + 100, Y: y + 100}, {X: x, Y: y + 100},
		}, more...)
		return parsedFeature{ID: id, shapes: [][][]plane.Point{{append(ring, ring[0])}}}
	}
	for name, c := range map[string]struct {
		regions      []parsedFeature
		wantProblems bool
	}{
		"neighbours": {[]parsedFeature{square("a", 0, 0), square("b", 100, 0)}, false},
		"a junction": {[]parsedFeature{square("a", 0, 0), square("b", 100, 0, plane.Point{X: 100, Y: 50})}, false},
		"a gap":      {[]parsedFeature{square("a", 0, 0), square("b", 100, 0, plane.Point{X: 101, Y: 50})}, true},
		"an overlap": {[]parsedFeature{square("a", 0, 0), square("b", 99, 0)}, true},
		"the same":   {[]parsedFeature{square("a", 0, 0), square("b", 0, 0)}, true},
		"a spike": {[]parsedFeature{
			square("a", 0, 0, plane.Point{X: 0, Y: 50}, plane.Point{X: 50, Y: 50}, plane.Point{X: 0, Y: 50}),
		}, true},
		"a crossing": {[]parsedFeature{square("a", 0, 0, plane.Point{X: 150, Y: 50})}, true},
	} {
		if b := checkBorders(c.regions); len(b.problems) > 0 != c.wantProblems {
			t.Errorf("%s: checkBorders found %q; want problems: %t", name, b.problems, c.wantProblems)
		}
	}
}
