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
	gone    bool
	size    float64
	box     plane.Box
	begin   int // of its points, among those of all
}

// shape repairs polygons.
func (r *reader) shape(f *feature, polygons [][][]spot) []outline {
	var all []outline
	for i, polygon := range polygons {
		if k := slices.IndexFunc(polygon, atPole); k >= 0 && len(polygon) > 1 {
			where := polygon[k][0].point()
			r.note(f, "pole", &where, "a ring round nothing but a pole: left out, as the land goes on there")
			polygon = slices.Delete(polygon, k, k+1)
		}
		for k, spots := range polygon {
			parts := r.ring(f, spots)
			for _, points := range parts {
				all = append(all, r.outline(f, points, i, k > 0))
			}
			if k == 0 && parts == nil {
				break // holes without a shell would be land
			}
		}
	}
	return r.fit(f, all)
}

// fit leaves out rings until what an odd number of those of a polygon surround is what it says, as far as that makes sense.
func (r *reader) fit(f *feature, all []outline) []outline {
	for i := range all {
		all[i].number = i
	}
	if len(all) > 1 {
		r.dropEqual(f, all)
		all = slices.DeleteFunc(all, outline.isGone)
		slices.SortStableFunc(all, func(a, b outline) int { return cmp.Compare(a.morton(), b.morton()) })
	}
	r.edges.reset(all)
	if len(all) > 1 {
		r.dropMisplaced(f, all)
	}
	r.noteContacts(f, all)
	if r.edges.work < 0 {
		r.note(f, "tangled", nil, "its rings meet too often to be told apart: left out")
		return nil
	}
	all = slices.DeleteFunc(all, outline.isGone)
	slices.SortFunc(all, func(a, b outline) int { return a.number - b.number })
	return all
}

// morton orders rings so that consecutive ones are usually close. X is the more significant axis.
func (o outline) morton() uint64 {
	p := o.box.Middle()
	return plane.Point{X: p.Y, Y: p.X}.ZOrder()
}

func (o outline) isGone() bool { return o.gone }

// outline turns a ring as RFC 7946 has it.
func (r *reader) outline(f *feature, points []plane.Point, polygon int, hole bool) outline {
	if ccw(points) == hole {
		if slices.Reverse(points); r.layers == nil { // TopoJSON has no rule
			r.note(f, "winding", &points[0], "a ring runs the wrong way round: turned")
		}
	}
	return outline{points: points, polygon: polygon, hole: hole, size: math.Abs(area(points)), box: plane.Nowhere.Add(points...)}
}

// area returns a ring's area in square units, roughly; less than 0 if it runs clockwise.
func area(ring []plane.Point) float64 {
	x, y, twice := float64(ring[0].X), float64(ring[0].Y), 0.0
	for i, p := range ring[1:] {
		a := ring[i]
		twice += (float64(a.X)-x)*(float64(p.Y)-y) - (float64(p.X)-x)*(float64(a.Y)-y)
	}
	return twice / 2
}

// dropEqual leaves out what is there twice: two equal rings of a polygon would undo each other, and one of two equal polygons is enough.
func (r *reader) dropEqual(f *feature, all []outline) {
	type key struct {
		print   uint64
		polygon int // or -1: of any one
	}
	prints, whole := make([]uint64, len(all)), map[int]uint64{} // of rings, of polygons
	for i, o := range all {
		prints[i] = fingerprint(o.points)
		whole[o.polygon] += prints[i]
	}
	seen := map[key]bool{} // and whether it was a hole
	for i := range all {
		o := &all[i]
		k := key{prints[i], o.polygon}
		hole, again := seen[k]
		if !o.hole {
			shell := key{prints[i] + whole[o.polygon], -1}
			_, again = seen[shell]
			seen[shell] = false
		}
		seen[k] = o.hole
		if o.gone = again; again && o.hole && !hole {
			r.noteHole(f, "hole-equals-shell", o, "a hole is all of its polygon: left out")
		} else if again {
			r.note(f, "repeated-ring", &o.points[0], "a ring is there twice: left out once")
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
