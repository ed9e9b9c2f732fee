package tile_test

import (
	"encoding/json"
	"reflect"
	"regexp"
	"slices"
	"testing"

	"dongne/full/geo/plane"
	"dongne/full/geo/region"
	"dongne/full/geo/tile"
	"dongne/full/internal/testutil/testcheck"

	"github.com/google/go-cmp/cmp"
)

// parseGeometry returns the polygons of a geometry.
func parseGeometry(t *testing.T, text []byte) (polygons [][][]plane.Point) {
	t.Helper()
	var g struct {
		Type        string
		Coordinates json.RawMessage
	}
	if err := json.Unmarshal(text, &g); err != nil {
		t.Fatalf("Unmarshal = %v for %s", err, text)
	}
	var numbers [][][][2]float64
	switch g.Type {
	case "Polygon":
		numbers = make([][][][2]float64, 1)
		testcheck.NoError(t, json.Unmarshal(g.Coordinates, &numbers[0]))
	case "MultiPolygon":
		if err := json.Unmarshal(g.Coordinates, &numbers); err != nil || len(numbers) < 2 {
			t.Fatalf("a MultiPolygon has %d polygons (error: %v), want at least 2", len(numbers), err)
		}
	}
	for _, polygon := range numbers {
		var rings [][]plane.Point
		for _, ring := range polygon {
			var points []plane.Point
			for _, p := range ring {
				points = append(points, plane.At(p[0], p[1]))
			}
			rings = append(rings, points)
		}
		polygons = append(polygons, rings)
	}
	return polygons
}

// TestGeoJSONMatchesCoverage checks each region's rings at two zoom levels, their direction, and
// the format of the numbers.
func TestGeoJSONMatchesCoverage(t *testing.T) {
	c := sharedCountry()
	// This matches a trailing zero, a trailing decimal point, or more than seven decimals.
	extraDigits := regexp.MustCompile(`\.\d*0[],]|\.[],]|\.\d{8}`)
	for layer, l := range c.Layers() {
		for i := range l.Regions {
			for _, zoom := range []int{i % region.MaxZoom, region.MaxZoom} {
				text := tile.GeoJSON(nil, c, layer, int32(i), zoom)
				if bad := extraDigits.Find(text); bad != nil {
					t.Fatalf("%s %d: a number has a trailing zero or too many decimals: %q", l.Name, i, bad)
				}
				got := parseGeometry(t, text)
				var want [][][]plane.Point
				for _, polygon := range c.Polygons(layer, int32(i)) {
					var rings [][]plane.Point
					for _, ring := range polygon {
						rings = append(rings, c.AppendRing(nil, ring, zoom))
					}
					want = append(want, rings)
				}
				if !reflect.DeepEqual(want, got) {
					t.Fatalf("%s %d at zoom %d mismatch (-want +got)\n%s",
						l.Name, i, zoom, cmp.Diff(want, got))
				}
				for _, polygon := range got {
					for j, ring := range polygon {
						if len(ring) < 4 || ring[0] != ring[len(ring)-1] || counterClockwise(ring) != (j == 0) {
							t.Fatalf("%s %d at zoom %d: ring %d is too short, open or in the wrong direction: %v",
								l.Name, i, zoom, j, ring)
						}
					}
				}
			}
		}
	}
	// The last region has no land. The "x" checks that GeoJSON appends to its argument.
	lastRegion := int32(len(c.Layers()[0].Regions) - 1)
	if got := string(tile.GeoJSON([]byte("x"), c, 0, lastRegion, 0)); got != "xnull" {
		t.Errorf("GeoJSON of a region without land = %s, want xnull", got)
	}
}

// counterClockwise reports whether a ring turns left at its smallest point, which is always convex.
func counterClockwise(ring []plane.Point) bool {
	ring = ring[1:]
	i := slices.Index(ring, slices.MinFunc(ring, plane.Point.Compare))
	return plane.Orient(ring[(i+len(ring)-1)%len(ring)], ring[i], ring[(i+1)%len(ring)]) > 0
}
