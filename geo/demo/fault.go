package demo

import (
	"math/rand/v2"
	"slices"

	"dongne/geo/plane"
	"dongne/internal/nfc"
)

// faults are what real data has, by name. Each is planted in a feature whose first ring has at least four different points.
var faults = []struct {
	name  string
	plant func(luck *rand.Rand, f *feature)
}{
	{"duplicate-vertex", func(luck *rand.Rand, f *feature) {
		at := luck.IntN(len(*f.ring()))
		*f.ring() = slices.Insert(*f.ring(), at, (*f.ring())[at])
	}},
	{"unclosed-ring", func(_ *rand.Rand, f *feature) { *f.ring() = (*f.ring())[:len(*f.ring())-1] }},
	{"wrong-winding", func(_ *rand.Rand, f *feature) { *f.ring() = turned(*f.ring()) }},
	{"spike", func(luck *rand.Rand, f *feature) {
		at := 1 + luck.IntN(len(*f.ring())-2)
		p := (*f.ring())[at]
		*f.ring() = slices.Insert(*f.ring(), at, p, plane.Point{X: p.X + 12_345, Y: p.Y + 23_456})
	}},
	{"self-intersection", func(luck *rand.Rand, f *feature) {
		at, ring := 1+luck.IntN(len(*f.ring())-4), *f.ring()
		ring[at], ring[at+2] = ring[at+2], ring[at]
	}},
	{"moved-vertex", func(luck *rand.Rand, f *feature) { // a gap or an overlap
		(*f.ring())[1+luck.IntN(len(*f.ring())-2)].X += 1000
	}},
	{"short-ring", func(_ *rand.Rand, f *feature) { f.addHole((*f.ring())[:2]) }},
	{"zero-area", func(_ *rand.Rand, f *feature) {
		a, b := (*f.ring())[0], (*f.ring())[1]
		f.addHole([]plane.Point{a, b, a, b, a})
	}},
	{"hole-equals-shell", func(_ *rand.Rand, f *feature) { f.addHole(turned(*f.ring())) }},
	{"hole-outside", func(_ *rand.Rand, f *feature) {
		hole := turned(*f.ring())
		for i := range hole {
			hole[i].X += plane.Unit * 10
		}
		f.addHole(hole)
	}},
	{"swapped", func(_ *rand.Rand, f *feature) {
		for _, p := range f.polygons {
			for _, ring := range p {
				for i, at := range ring {
					ring[i] = plane.Point{X: at.Y, Y: at.X}
				}
			}
		}
	}},
	{"decomposed-name", func(_ *rand.Rand, f *feature) { f.name = nfc.Divide(f.name) }},
	{"duplicate-id", func(*rand.Rand, *feature) {}}, // plant writes it twice
}

func (f *feature) ring() *[]plane.Point { return &f.polygons[0][0] }

func (f *feature) addHole(ring []plane.Point) { f.polygons[0] = append(f.polygons[0], ring) }

// plant gives each fault to another region, evenly over the country, as long as there are enough.
func plant(luck *rand.Rand, regions []feature) []feature {
	for i := min(len(faults), len(regions)) - 1; i >= 0; i-- {
		at, fault := i*len(regions)/len(faults), faults[i]
		f := &regions[at]
		f.fault = fault.name
		fault.plant(luck, f)
		if fault.name == "duplicate-id" {
			regions = slices.Insert(regions, at, *f)
		}
	}
	return regions
}
