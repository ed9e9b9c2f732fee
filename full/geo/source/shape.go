package source

import (
	"cmp"
	"math"
	"slices"

	"dongne/full/geo/plane"
)

// An outline is a repaired ring. It is either a polygon's outer ring (its shell), which is
// counterclockwise, or a hole, which is clockwise.
type outline struct {
	points  []plane.Point
	number  int // its original position among the region's rings
	polygon int // the number of the polygon that the ring belongs to
	hole    bool
	dropped bool
	size    float64 // its area in square grid units
	box     plane.Box
	start   int // its offset in edgeIndex.points
}

// repairPolygons repairs a feature's polygons, and returns their remaining rings.
func (r *reader) repairPolygons(f *feature, polygons [][][]position) []outline {
	var rings []outline
	for i, polygon := range polygons {
		if k := slices.IndexFunc(polygon, encirclesOnlyPole); k >= 0 && len(polygon) > 1 {
			location := polygon[k][0].point()
			r.addFinding(f, "pole", &location, Message("removed-polar-ring"))
			polygon = slices.Delete(polygon, k, k+1)
		}
		for k, positions := range polygon {
			parts := r.repairRing(f, positions)
			for _, points := range parts {
				rings = append(rings, r.newOutline(f, points, i, k > 0))
			}
			if k == 0 && parts == nil {
				break // without their shell, the holes would become land
			}
		}
	}
	return r.repairNesting(f, rings)
}

// repairNesting drops duplicate and misplaced rings, so that the even-odd rule gives each polygon
// its intended area. It returns nil if the rings intersect too often to be checked.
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
		r.addFinding(f, "tangled", nil, Message("dropped-tangled"))
		return nil
	}
	rings = slices.DeleteFunc(rings, outline.isDropped)
	slices.SortFunc(rings, func(a, b outline) int { return a.number - b.number })
	return rings
}

// zOrder returns a sort key that usually puts nearby rings next to each other. Point.ZOrder gives Y
// the more significant bits, so zOrder swaps the axes to give them to X.
func (o outline) zOrder() uint64 {
	p := o.box.Middle()
	return plane.Point{X: p.Y, Y: p.X}.ZOrder()
}

func (o outline) isDropped() bool { return o.dropped }

// newOutline returns the outline of a ring. It reverses the points if their direction violates RFC
// 7946.
func (r *reader) newOutline(f *feature, points []plane.Point, polygon int, hole bool) outline {
	if isCounterclockwise(points) == hole {
		slices.Reverse(points)
		if r.objects == nil { // TopoJSON does not specify a direction
			r.addFinding(f, "winding", &points[0], Message("reversed-ring"))
		}
	}
	return outline{
		points:  points,
		polygon: polygon,
		hole:    hole,
		size:    math.Abs(signedArea(points)),
		box:     plane.EmptyBox.Add(points...),
	}
}

// signedArea returns a ring's approximate area in square grid units. It is negative if the ring is
// clockwise.
func signedArea(ring []plane.Point) float64 {
	x, y, twice := float64(ring[0].X), float64(ring[0].Y), 0.0
	for i, p := range ring[1:] {
		a := ring[i]
		twice += (float64(a.X)-x)*(float64(p.Y)-y) - (float64(p.X)-x)*(float64(a.Y)-y)
	}
	return twice / 2
}

// dropDuplicateRings drops repeated rings and polygons. Two equal rings of one polygon would cancel
// each other under the even-odd rule.
func (r *reader) dropDuplicateRings(f *feature, rings []outline) {
	// A key identifies either one ring within a polygon, or an entire polygon. In the second case,
	// hash combines the hashes of all its rings, and polygon is -1.
	type key struct {
		hash    uint64
		polygon int
	}
	ringHashes, polygonHashes := make([]uint64, len(rings)), map[int]uint64{}
	for i, o := range rings {
		ringHashes[i] = fingerprint(o.points)
		polygonHashes[o.polygon] += ringHashes[i]
	}
	seen := map[key]bool{} // the value is true for a hole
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
		o.dropped = repeated
		if repeated && o.hole && !wasHole {
			r.reportDroppedHole(f, "hole-equals-shell", o, Message("removed-hole-equal-to-shell"))
		} else if repeated {
			r.addFinding(f, "repeated-ring", &o.points[0], Message("removed-duplicate-ring"))
		}
	}
}

// fingerprint returns a hash of a ring's vertices that does not depend on its starting point or
// direction.
func fingerprint(ring []plane.Point) (sum uint64) {
	for _, p := range ring[1:] {
		h := (uint64(uint32(p.X))<<32 | uint64(uint32(p.Y))) * 0x9e3779b97f4a7c15
		sum += (h ^ h>>32) * 0xd6e8feb86659fd93
	}
	return sum
}
