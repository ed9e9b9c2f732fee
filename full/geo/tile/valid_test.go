package tile_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"dongne/full/geo/plane"
	"dongne/full/geo/region"
	"dongne/full/internal/testutil/testcheck"
)

// side returns a number whose sign tells which side of the line ab the point c is on. It returns 0
// if c is on the line.
func side(a, b, c point) int {
	return (b.x-a.x)*(c.y-a.y) - (b.y-a.y)*(c.x-a.x)
}

// isInside reports whether p is on an edge, and is not one of its ends.
func isInside(e edge, p point) bool {
	return side(e.from, e.to, p) == 0 &&
		(p.x-e.from.x)*(p.x-e.to.x)+(p.y-e.from.y)*(p.y-e.to.y) < 0
}

// checkRings returns an error if the rings of a feature are invalid. Rings are allowed to touch
// each other only at corners, and a ring must not touch itself. The remaining validity rules are
// checked with GDAL in test/e2e.
func checkRings(rings [][]point) error {
	var all []edge
	for _, ring := range rings {
		visited := map[point]bool{}
		for i, p := range ring {
			if visited[p] {
				return fmt.Errorf("a ring passes %v twice", p)
			}
			visited[p] = true
			all = append(all, edge{p, ring[(i+1)%len(ring)]})
		}
	}
	for i, e := range all {
		for _, f := range all[:i] {
			cross := side(e.from, e.to, f.from)*side(e.from, e.to, f.to) < 0 &&
				side(f.from, f.to, e.from)*side(f.from, f.to, e.to) < 0
			touch := isInside(e, f.from) || isInside(f, e.from)
			if cross || touch || e == f || e == (edge{f.to, f.from}) {
				return fmt.Errorf("the edges %v and %v meet", e, f)
			}
		}
	}
	return nil
}

func TestPolygonsAreValid(t *testing.T) {
	c := sharedCountry()
	r := rand.New(rand.NewPCG(9, 10))
	for i := range 48 {
		z := i % 16
		x, y, _ := tileAt(127.5+5*r.Float64(), 35+5*r.Float64(), z)
		for _, layer := range decodedTile(t, c, z, x, y) {
			for _, f := range layer.features {
				if err := checkRings(f.rings); err != nil {
					t.Fatalf("tile %d/%d/%d, %s %d: %v", z, x, y, layer.name, f.id, err)
				}
			}
		}
	}
}

// TestClippingDividesRegion uses a tile that shows only the two arms of a U-shaped region.
func TestClippingDividesRegion(t *testing.T) {
	var points []plane.Point
	for _, p := range [][2]float64{
		{5, -20}, {35, -20}, {35, 20}, {25, 20}, {25, -10}, {15, -10}, {15, 20}, {5, 20}, {5, -20},
	} {
		points = append(points, plane.At(p[0], p[1]))
	}
	border := region.Arc{Points: points, Zooms: make([]uint8, len(points)), Right: region.None}
	layer := region.Layer{Name: "u", Regions: []region.Region{{ID: "u", Parent: region.None}}}
	c, err := region.New([]region.Arc{border}, []region.Layer{layer})
	testcheck.NoError(t, err)
	layers, err := decode(encode(t, c, []int{0}, 3, 4, 3))
	testcheck.NoError(t, err)
	rings := layers[0].features[0].rings
	if len(rings) != 2 || doubledArea(rings[0]) <= 0 || doubledArea(rings[1]) <= 0 {
		t.Errorf("got the rings %v, want two shells", rings)
	}
	testcheck.NoError(t, checkRings(rings))
}
