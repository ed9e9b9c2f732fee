package build_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/geo/build"
	"dongne/full/geo/dataset"
	"dongne/full/geo/plane"
	"dongne/full/geo/region"
	"dongne/full/geo/source"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
)

// checkLabels verifies that a lookup of each region's label returns that region, which exercises
// the arcs, the rings and the lookup grid. It skips regions that might contain no grid point.
func checkLabels(t testing.TB, c *region.Coverage) {
	t.Helper()
	for layer, l := range c.Layers() {
		for n := range int32(len(l.Regions)) {
			f := c.Measurements(layer, n)
			got := c.Ancestor(layer, c.Locate(f.Label))
			if got == n || f.Area <= region.TinySquareMeters {
				continue
			}
			if hasPointBesidesCorners(c.Rings(layer, n, region.MaxZoom)) {
				t.Errorf("the label of %s %q is in region %d, want %d", l.Name, l.Regions[n].ID, got, n)
			}
		}
	}
}

// hasPointBesidesCorners reports whether the rings enclose so much area that, by Pick's theorem,
// their corners cannot be their only grid points.
func hasPointBesidesCorners(rings [][]plane.Point) bool {
	var doubledArea, corners int64
	for _, ring := range rings {
		for i, q := range ring[1:] {
			doubledArea += int64(ring[i].X)*int64(q.Y) - int64(q.X)*int64(ring[i].Y)
			corners++
		}
	}
	return doubledArea > 2*corners
}

// A gridPolygon is a list of rings. Each ring is x, y, x, y and so on, in grid units.
type gridPolygon [][]int

type thinShape struct {
	name     string
	polygons []gridPolygon // one per region
}

// thinShapes returns shapes that are w units thick, in a box of about x by y units.
func thinShapes(x, y, w int) []thinShape {
	box := []int{0, 0, x, 0, x, y, 0, y}
	inner := []int{w, w, w, y - w, x - w, y - w, x - w, w}
	var zigzag []int
	for i := range 9 {
		zigzag = slices.Concat([]int{i * x / 8, i%2*y + w}, zigzag, []int{i * x / 8, i % 2 * y})
	}
	return []thinShape{
		{"L", []gridPolygon{{{0, 0, x, 0, x, w, w, w, w, y, 0, y}}}},
		{"diagonal", []gridPolygon{{{0, 0, w, 0, x + w, y, x, y}}}},
		{"ring", []gridPolygon{{box, inner}}},
		{"zigzag", []gridPolygon{{zigzag}}},
		{"overlap leaves an L", []gridPolygon{{box}, {{0, 0, x - w, 0, x - w, y - w, 0, y - w}}}},
		{"overlap leaves a ring", []gridPolygon{{box}, {inner}}},
		{"overlap leaves a wedge", []gridPolygon{
			{{0, 0, x, 0, x, y}},
			{{0, 0, x, 0, x, y, x/2 + w, y / 2}},
		}},
		// These are under 1 m², so their labels can be outside them.
		{"tiny slivers with the same box", []gridPolygon{
			{{0, 0, 3000, 0, 3000, 3000, 2999, 1}},
			{{0, 0, 1, 2999, 3000, 3000, 0, 3000}},
			{{0, 0, 2999, 1, 3000, 3000, 1, 2999}},
		}},
		// These have no grid points other than their corners.
		{"needles", []gridPolygon{
			{{0, 0, x, x - 1, 2*x + 1, 2*x - 1}},
			{{0, 0, 2*x + 1, 2*x - 1, x + 1, x}},
		}},
	}
}

// thinFile returns the polygons as GeoJSON lines, at a random place and in a random orientation.
// Some files have a parent layer, and some have a town with buildings, which adds blocks.
func thinFile(random *rand.Rand, polygons []gridPolygon) string {
	originX, originY := random.IntN(2e9)-1e9, random.IntN(12e8)-6e8
	signX, signY := 1-2*random.IntN(2), 1-2*random.IntN(2)
	position := func(x, y int) string {
		return fmt.Sprintf("[%.7f,%.7f]",
			float64(originX+signX*x)/plane.Unit, float64(originY+signY*y)/plane.Unit)
	}
	const feature = `{"type":"Feature","properties":{%s},` +
		`"geometry":{"type":%q,"coordinates":%s}}` + "\n"
	var file strings.Builder
	if random.IntN(2) == 0 {
		const side = 200_000
		town := gridPolygon{{0, 0, 0, side, -side, side, -side, 0}}
		polygons = append(slices.Clone(polygons), town)
		for range 60 {
			building := position(random.IntN(2*side)-side, random.IntN(side))
			fmt.Fprintf(&file, feature, "", "Point", building)
		}
		river := "[" + position(-side, side/2) + "," + position(9*side, random.IntN(side)) + "]"
		fmt.Fprintf(&file, feature, `"waterway":"river"`, "LineString", river)
	}
	properties := []string{``, `"name":"Ward #"`, `"name":"Ward #","district":"District #"`}
	template := properties[random.IntN(len(properties))]
	for n, polygon := range polygons {
		var rings []string
		for _, ring := range polygon {
			var points []string
			for corner := range slices.Chunk(ring, 2) {
				points = append(points, position(corner[0], corner[1]))
			}
			rings = append(rings, "["+strings.Join(points, ",")+","+points[0]+"]")
		}
		fmt.Fprintf(&file, feature, strings.ReplaceAll(template, "#", fmt.Sprint(n)),
			"Polygon", "["+strings.Join(rings, ",")+"]")
	}
	return file.String()
}

// TestThinRegions checks that thin regions build, contain their labels, and keep their IDs in a
// second upload. Most are about 200 m to 50 km long, and 1 cm to 40 m thick.
func TestThinRegions(t *testing.T) {
	for _, seed := range testsize.Seeds(t, 12, 10_000) {
		random := rand.New(rand.NewPCG(seed, 0))
		length := 20_000 << random.IntN(8)
		x, y := length+random.IntN(length), length+random.IntN(length)
		width := 1 + random.IntN(1<<random.IntN(13))
		for _, shape := range thinShapes(x, y, width) {
			file := thinFile(random, shape.polygons)
			t.Run(fmt.Sprintf("seed %d/%s", seed, shape.name), func(t *testing.T) {
				first, err := dataset.Decode(dataset.Encode(mustBuild(t, file)))
				testcheck.NoError(t, err)
				second, err := build.KeepIDs(mustBuild(t, file), first, source.Options{})
				testcheck.NoError(t, err)
				if diff := cmp.Diff(describeRegions(first), describeRegions(second)); diff != "" {
					t.Errorf("the regions changed (-first upload +second upload):\n%s", diff)
				}
			})
		}
	}
}
