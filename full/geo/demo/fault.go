package demo

import (
	"math/rand/v2"
	"slices"

	"dongne/full/geo/plane"
	"dongne/full/internal/nfc"
)

// faults are the defects that occur in real data. Each inject function needs a feature whose first
// ring has at least four distinct points.
var faults = []struct {
	name   string
	inject func(rng *rand.Rand, f *feature)
}{
	{"duplicate-vertex", func(rng *rand.Rand, f *feature) {
		at := rng.IntN(len(*f.shell()))
		*f.shell() = slices.Insert(*f.shell(), at, (*f.shell())[at])
	}},
	{"unclosed-ring", func(_ *rand.Rand, f *feature) { *f.shell() = (*f.shell())[:len(*f.shell())-1] }},
	{"wrong-winding", func(_ *rand.Rand, f *feature) { *f.shell() = reversedRing(*f.shell()) }},
	{"spike", func(rng *rand.Rand, f *feature) {
		at := 1 + rng.IntN(len(*f.shell())-2)
		p := (*f.shell())[at]
		*f.shell() = slices.Insert(*f.shell(), at, p, plane.Point{X: p.X + 12_345, Y: p.Y + 23_456})
	}},
	{"self-intersection", func(rng *rand.Rand, f *feature) {
		at, ring := 1+rng.IntN(len(*f.shell())-4), *f.shell()
		ring[at], ring[at+2] = ring[at+2], ring[at]
	}},
	{"moved-vertex", func(rng *rand.Rand, f *feature) { // creates a gap or an overlap
		(*f.shell())[1+rng.IntN(len(*f.shell())-2)].X += 1000
	}},
	{"short-ring", func(_ *rand.Rand, f *feature) { f.addHole((*f.shell())[:2]) }},
	{"zero-area", func(_ *rand.Rand, f *feature) {
		a, b := (*f.shell())[0], (*f.shell())[1]
		f.addHole([]plane.Point{a, b, a, b, a})
	}},
	{"hole-equals-shell", func(_ *rand.Rand, f *feature) { f.addHole(reversedRing(*f.shell())) }},
	{"hole-outside", func(_ *rand.Rand, f *feature) {
		hole := reversedRing(*f.shell())
		for i := range hole {
			hole[i].X += plane.Unit * 10
		}
		f.addHole(hole)
	}},
	{"swapped", func(_ *rand.Rand, f *feature) {
		for _, p := range f.polygons {
			for _, ring := range p {
				for i, point := range ring {
					ring[i] = plane.Point{X: point.Y, Y: point.X}
				}
			}
		}
	}},
	{"decomposed-name", func(_ *rand.Rand, f *feature) { f.name = nfc.Decompose(f.name) }},
	{"duplicate-id", func(*rand.Rand, *feature) {}}, // injectFaults duplicates the feature
}

func (f *feature) shell() *[]plane.Point { return &f.polygons[0][0] }

func (f *feature) addHole(ring []plane.Point) { f.polygons[0] = append(f.polygons[0], ring) }

// injectFaults gives each fault to a different region, spread evenly over the list. If there are
// too few regions, it omits the last faults.
func injectFaults(rng *rand.Rand, regions []feature) []feature {
	for i := min(len(faults), len(regions)) - 1; i >= 0; i-- {
		at, fault := i*len(regions)/len(faults), faults[i]
		f := &regions[at]
		f.fault = fault.name
		fault.inject(rng, f)
		if fault.name == "duplicate-id" {
			regions = slices.Insert(regions, at, *f)
		}
	}
	return regions
}
