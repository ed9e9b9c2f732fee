//go:build system

package diff

import (
	"testing"

	"dongne/full/geo/plane"
	"dongne/full/geo/region"
)

// If borders cross too often to compute their overlay, no land counts as shared.
func TestOverlayOfCrowdedBordersSharesNothing(t *testing.T) {
	// The old regions are vertical strips, and the new regions are horizontal strips across them.
	const strips = 1200
	var lines []plane.Line
	for i := range int32(2 * strips) {
		box := plane.Box{Min: plane.Point{X: i, Y: 0}, Max: plane.Point{X: i + 1, Y: strips}}
		if i >= strips {
			box = plane.Box{Min: plane.Point{X: 0, Y: i - strips}, Max: plane.Point{X: strips, Y: i - strips + 1}}
		}
		corners := []plane.Point{
			box.Min, {X: box.Max.X, Y: box.Min.Y}, box.Max, {X: box.Min.X, Y: box.Max.Y}, box.Min,
		}
		lines = append(lines, plane.Line{Points: corners, Area: i})
	}
	pieces := intersectRegions(lines, strips)
	if len(pieces) != 2*strips {
		t.Errorf("intersectRegions returned %d pieces, want %d", len(pieces), 2*strips)
	}
	for _, p := range pieces {
		if p.before != region.None && p.after != region.None {
			t.Fatalf("piece %v is in both coverages, want it in only one", p)
		}
	}
}
