//go:build system

package region_test

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"dongne/full/geo/plane"
	"dongne/full/geo/region"
	"dongne/full/internal/testutil/testcheck"
)

// TestTooDenseBordersAreRejected uses regions that all meet in one point, like the slices of a pie.
// Without a limit, the lookup grid for a 1 MB file of such regions would need gigabytes.
func TestTooDenseBordersAreRejected(t *testing.T) {
	buildPie := func(rays int) error {
		var arcs []region.Arc
		layers := []region.Layer{{Name: "slice"}}
		rim := func(i int) plane.Point {
			sin, cos := math.Sincos(2 * math.Pi * float64(i%rays) / float64(rays))
			return plane.At(127+cos, 37+sin)
		}
		for i := range rays {
			layers[0].Regions = append(layers[0].Regions,
				region.Region{ID: fmt.Sprintf("%05d", i), Parent: region.None})
			left, right := int32(i), int32((i+rays-1)%rays)
			spoke := []plane.Point{plane.At(127, 37), rim(i)}
			outerBorder := []plane.Point{rim(i), rim(i + 1)}
			arcs = append(arcs,
				region.Arc{Points: spoke, Zooms: []uint8{0, 0}, Left: left, Right: right},
				region.Arc{Points: outerBorder, Zooms: []uint8{0, 0}, Left: left, Right: region.None})
		}
		_, err := region.New(arcs, layers)
		return err
	}
	if err := buildPie(300); err != nil {
		t.Errorf("New with 300 regions that meet in one point = %v, want no error", err)
	}
	err := buildPie(3000)
	const want = "too many borders run close to each other, for example at 12" // about 127° E
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("New with 3,000 regions that meet in one point = %v, want an error about close borders",
			err)
	}
}

// TestHoleAssignmentIsNotQuadratic builds a region of many islands that each have a lake. Testing
// every lake against every island would show up in the number of allocations.
func TestHoleAssignmentIsNotQuadratic(t *testing.T) {
	const islands = 1000
	var arcs []region.Arc
	addSquare := func(x, width int32, left, right int32) {
		a, b := plane.Point{X: x, Y: -width}, plane.Point{X: x + 2*width, Y: width}
		ring := []plane.Point{a, {X: b.X, Y: a.Y}, b, {X: a.X, Y: b.Y}, a}
		arcs = append(arcs, region.Arc{Points: ring, Zooms: make([]uint8, len(ring)), Left: left, Right: right})
	}
	for i := range int32(islands) {
		addSquare(1000*i, 400, 0, region.None)     // an island of region 0
		addSquare(1000*i+200, 100, region.None, 0) // its lake
	}
	layers := []region.Layer{{Name: "land", Regions: []region.Region{{ID: "a", Parent: region.None}}}}
	allocations := testing.AllocsPerRun(1, func() {
		c, err := region.New(arcs, layers)
		testcheck.NoError(t, err)
		for _, p := range c.Polygons(0, 0) {
			// A lake's arc directly follows its island's arc, and is used in reverse.
			if len(p) != 2 || ^p[1][0] != p[0][0]+1 {
				t.Fatalf("polygon = %v, want an island and its own lake", p)
			}
		}
	})
	if allocations > 100*islands {
		t.Errorf("New made %v allocations for %d islands, want at most 100 per island",
			allocations, islands)
	}
}
