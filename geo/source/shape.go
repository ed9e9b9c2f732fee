package source

import (
	"cmp"
	"math"
	"slices"

	"dongne/geo/plane"
)

// outline is a repaired ring: a shell counter-clockwise, a hole clockwise.
type outline struct {
	points  []plane.Point
	number  int // among those of its region
	polygon int
	hole    bool
	dropped bool
	size    float64
	box     plane.Box
	start   int // of its points, among those of all
}

// repairPolygons repairs polygons.
func (r *reader) repairPolygons(f *feature, polygons [][][]position) []outline {
	var rings []outline
	for i, polygon := range polygons {
		if k := slices.IndexFunc(polygon, encirclesOnlyPole); k >= 0 && len(polygon) > 1 {
			location := polygon[k][0].point()
			r.addFinding(f, "pole", &location, "a ring round nothing but a pole: left out, as the land goes on there")
			polygon = slices.Delete(polygon, k, k+1)
		}
		for k, positions := range polygon {
			parts := r.repairRing(f, positions)
			for _, points := range parts {
				rings = append(rings, r.newOutline(f, points, i, k > 0))
			}
			if k == 0 && parts == nil {
				break // holes without a shell would be land
			}
		}
	}
	return r.repairNesting(f, rings)
}

// repairNesting leaves out rings until what an odd number of those of a polygon surround is what it says, as far as that makes sense.
func (r *reader) repairNesting(f *feature, rings []outline) []outline {
	for i := range rings {
		rings[i].number = i
	}
	if len(rings) > 1 {
		r.dropDuplicateRings(f, rings)
		rings = slices.DeleteFunc(rings, outline.isDropped)
		slices.SortStableFunc(rings, func(a, b outline) int { return cmp.Compare(a.zOrder(), b.zOrder()) })
	}
	r.edges.reset(rings)
	if len(rings) > 1 {
		r.dropMisplacedHoles(f, rings)
	}
	r.reportContacts(f, rings)
	if r.edges.budget < 0 {
		r.addFinding(f, "tangled", nil, "its rings meet too often to be told apart: left out")
		return nil
	}
	rings = slices.DeleteFunc(rings, outline.isDropped)
	slices.SortFunc(rings, func(a, b outline) int { return a.number - b.number })
	return rings
}

// zOrder orders rings so that consecutive ones are usually close. X is the more significant axis.
func (o outline) zOrder() uint64 {
	p := o.box.Middle()
	return plane.Point{X: p.Y, Y: p.X}.ZOrder()
}

func (o outline) isDropped() bool { return o.dropped }

// newOutline turns a ring as RFC 7946 has it.
func (r *reader) newOutline(f *feature, points []plane.Point, polygon int, hole bool) outline {
	if isCounterclockwise(points) == hole {
		if slices.Reverse(points); r.objects == nil { // TopoJSON has no rule
			r.addFinding(f, "winding", &points[0], "a ring runs the wrong way round: turned")
		}
	}
	return outline{points: points, polygon: polygon, hole: hole, size: math.Abs(signedArea(points)), box: plane.Nowhere.Add(points...)}
}

// signedArea returns a ring's area in square units, roughly; less than 0 if it runs clockwise.
func signedArea(ring []plane.Point) float64 {
	x, y, twice := float64(ring[0].X), float64(ring[0].Y), 0.0
	for i, p := range ring[1:] {
		a := ring[i]
		twice += (float64(a.X)-x)*(float64(p.Y)-y) - (float64(p.X)-x)*(float64(a.Y)-y)
	}
	return twice / 2
}

// dropDuplicateRings leaves out what is there twice: two equal rings of a polygon would undo each other, and one of two equal polygons is enough.
func (r *reader) dropDuplicateRings(f *feature, rings []outline) {
	type key struct {
		hash    uint64
		polygon int // or -1: of any one
	}
	ringHashes, polygonHashes := make([]uint64, len(rings)), map[int]uint64{} // of rings, of polygons
	for i, o := range rings {
		ringHashes[i] = fingerprint(o.points)
		polygonHashes[o.polygon] += ringHashes[i]
	}
	seen := map[key]bool{} // and whether it was a hole
	for i := range rings {
		o := &rings[i]
		k := key{ringHashes[i], o.polygon}
		wasHole, repeated := seen[k]
		if !o.hole {
			shell := key{ringHashes[i] + polygonHashes[o.polygon], -1}
			_, repeated = seen[shell]
			seen[shell] = false
		}
		seen[k] = o.hole
		if o.dropped = repeated; repeated && o.hole && !wasHole {
			r.reportDroppedHole(f, "hole-equals-shell", o, "a hole is all of its polygon: left out")
		} else if repeated {
			r.addFinding(f, "repeated-ring", &o.points[0], "a ring is there twice: left out once")
		}
	}
}

// fingerprint is the same for rings of the same points, wherever they begin and whichever way they run.
func fingerprint(ring []plane.Point) (sum uint64) {
	for _, p := range ring[1:] {
		h := (uint64(uint32(p.X))<<32 | uint64(uint32(p.Y))) * 0x9e3779b97f4a7c15
		sum += (h ^ h>>32) * 0xd6e8feb86659fd93
	}
	return sum
}
