package build_test

import (
	"bytes"
	"fmt"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/geo/build"
	"dongne/full/geo/dataset"
	"dongne/full/geo/demo"
	"dongne/full/geo/plane"
	"dongne/full/geo/region"
	"dongne/full/geo/source"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
)

// mustBuild builds a dataset from the text of a file.
func mustBuild(t testing.TB, file string) *dataset.Dataset {
	t.Helper()
	d, err := build.File(t.Context(), strings.NewReader(file), int64(len(file)), source.Options{},
		"2026-01-01", func(string, float64) {})
	testcheck.NoError(t, err)
	checkLabels(t, d.Coverage)
	return d
}

// buildDemo builds the demo country with defects and the given number of regions.
func buildDemo(t testing.TB, regions int) *dataset.Dataset {
	t.Helper()
	var file bytes.Buffer
	testcheck.NoError(t, demo.Write(&file, demo.Options{Seed: 1, Regions: regions, Faults: true}))
	return mustBuild(t, file.String())
}

// polygonFeature returns a GeoJSON line for a polygon. The corners are given as x, y, x, y and so
// on, in hundredths of a degree.
func polygonFeature(id string, corners ...int) string {
	var points []string
	for i := 0; i < len(corners); i += 2 {
		points = append(points, fmt.Sprintf("[%v,%v]", float64(corners[i])/100, float64(corners[i+1])/100))
	}
	return fmt.Sprintf(
		`{"type":"Feature","properties":{"id":%q},"geometry":{"type":"Polygon","coordinates":[[%s,%s]]}}`+"\n", id, strings.Join(points, ","), points[0])
}

// rectangle returns a GeoJSON line for a rectangle. Its sides are given in hundredths of a degree.
func rectangle(id string, west, south, east, north int) string {
	return polygonFeature(id, west, south, east, south, east, north, west, north)
}

// TestOverlapsAndGapsAreResolved samples a 4×4 grid of points. In each case, "want" has one letter
// per point, which is the ID of the region there, or a dot for no region. Each group of four
// letters is a row from west to east, and the southernmost row comes first. The field "kinds" lists
// the kinds of findings in the report.
func TestOverlapsAndGapsAreResolved(t *testing.T) {
	left, right := rectangle("a", 0, 0, 2, 4), rectangle("b", 2, 0, 4, 4)
	large := rectangle("a", 0, 0, 4, 4)
	holed := strings.Replace(large, "]]}}", "],[[0.01,0.01],[0.01,0.03],[0.03,0.03],[0.03,0.01],[0.01,0.01]]]}}", 1)
	// named adds a name to the features, so that features with the same ID are merged. It also adds
	// a second region, so that the build can tell the ID property from the name property.
	named := func(features string) string {
		addNames := strings.NewReplacer(`"id":"a"`, `"id":"a","name":"A"`, `"id":"b"`, `"id":"b","name":"B"`)
		return addNames.Replace(features + polygonFeature("b", 8, 8, 9, 8, 9, 9))
	}
	for _, test := range []struct{ name, file, want, kinds string }{
		{"side by side", left + right, "aabb aabb aabb aabb", ""},
		{"a corner on one side only", left + rectangle("b", 2, 0, 4, 2) +
			rectangle("c", 2, 2, 4, 4), "aabb aabb aacc aacc", ""},
		{"a town on top of a county", rectangle("a", 0, 0, 4, 4) +
			rectangle("b", 1, 1, 3, 3), "aaaa abba abba aaaa", "overlap"},
		{"a ring around the world",
			rectangle("z", -9000, -4000, 9000, 4000) + left + right,
			"aabb aabb aabb aabb", "overlap"},
		{"with two markers",
			left + right + `{"type":"MultiPoint","coordinates":[[0.01,0.01],[0.01,0.02]]}`,
			"aabb aabb aabb aabb", ""},
		{"two regions with the same shape", left + rectangle("c", 0, 0, 2, 4),
			"aa.. aa.. aa.. aa..", "no-land overlap"},
		{"a lake",
			rectangle("a", 0, 0, 4, 1) + rectangle("b", 0, 1, 1, 3) +
				rectangle("c", 3, 1, 4, 3) + rectangle("d", 0, 3, 4, 4),
			"aaaa b..c b..c dddd", ""},
		{"nearly side by side",
			left + `{"type":"Feature","properties":{"id":"b"},"geometry":{"type":"Polygon","coordinates":[[[0.02,0],[0.04,0],[0.04,0.04],[0.02,0.04],[0.02001,0.02],[0.02,0]]]}}`,
			"aabb aabb aabb aabb", "gap"},
		{"a region in two parts that overlap",
			named(rectangle("a", 0, 0, 3, 3) + rectangle("a", 1, 1, 4, 4)),
			"aaa. aaaa aaaa .aaa", "duplicate-id overlapping-parts"},
		{"a region in two parts, one nearly within the other",
			named(polygonFeature("a", 0, 0, 4, 0, 4, 4, 3, 4, 3, 3, 0, 3) +
				polygonFeature("a", 1, 1, 2, 1, 2, 2, 2, 4, 1, 4, 1, 2)), "aaaa aaaa aaaa .a.a",
			"duplicate-id overlapping-parts shell-in-shell"},
		{"the same region twice, once with a hole", named(holed + large), "aaaa aaaa aaaa aaaa", "duplicate-id"},
		{"a ring that encloses some land twice",
			polygonFeature("a", 0, 0, 4, 0, 4, 4, 0, 4, 0, 1, 3, 1, 3, 3, 1, 3, 1, 0),
			".aaa aaaa aaaa aaaa", "self-intersection spike"},
	} {
		d := mustBuild(t, test.file)
		var got strings.Builder
		for y := range 4 {
			for x := range 4 {
				letter := "."
				if r := d.Coverage.Locate(plane.At(float64(x)/100+.005, float64(y)/100+.005)); r != region.None {
					letter = d.Coverage.Layers()[0].Regions[r].ID
				}
				got.WriteString(letter)
			}
			got.WriteString(" ")
		}
		kinds := strings.TrimSpace(strings.ReplaceAll(strings.Join(d.Report.Kinds(), " ")+" ", "guessed ", ""))
		if diff := cmp.Diff(test.want+" "+test.kinds, got.String()+kinds); diff != "" {
			t.Errorf("%s (-want +got):\n%s", test.name, diff)
		}
	}
}

// TestRepairedShareIsReported checks the report's summary of repairs. In each case, "want" is the
// share of the land that repairs affected. If there was a repair, the share is followed by the kind
// of the largest repair and the ID of its region.
func TestRepairedShareIsReported(t *testing.T) {
	large, adjacent := rectangle("a", 0, 0, 4, 4), rectangle("b", 4, 0, 8, 4)
	withHole := func(text string) string { return strings.Replace(large, "]]}}", "],"+text+"]}}", 1) }
	manyOverlaps := rectangle("a", 0, 0, 200, 2) + rectangle("z", 0, 1, 50, 2)
	// The report lists only 100 findings of each kind. The largest overlap is found last, so it is
	// not listed, but the summary must still include it.
	for i := range 150 {
		manyOverlaps += polygonFeature(fmt.Sprint("b", i), i, 0, i+1, 0, i+1, 1, i, 1)
	}
	for _, test := range []struct{ name, file, want string }{
		{"side by side", large + adjacent, "0.00"},
		{"a town on top of a county", large + rectangle("b", 1, 1, 3, 3), "0.25 overlap a"},
		{"a gap", large + strings.Replace(adjacent, "[0.04,0.04],", "[0.04,0.04],[0.0402,0.02],", 1), "0.00 gap b"},
		{"a hole that equals its shell",
			adjacent + withHole("[[0,0],[0,0.04],[0.04,0.04],[0.04,0],[0,0]]"), "0.50 hole-equals-shell a"},
		{"a hole around its shell", withHole("[[-1,-1],[-1,1],[1,1],[1,-1],[-1,-1]]"), "1.00 hole-outside a"},
		{"many overlaps", manyOverlaps, "0.50 overlap a"},
		{"overlapping parts of one region",
			strings.ReplaceAll(large+rectangle("a", 1, 1, 3, 5)+adjacent, `"id"`,
				`"name":"A","id"`), "0.00"},
		{"a ring that encloses some land twice",
			polygonFeature("a", 0, 0, 4, 0, 4, 4, 0, 4, 0, 1, 3, 1, 3, 3, 1, 3, 1, 0), "0.00"},
	} {
		r := mustBuild(t, test.file).Report.Repaired
		got := fmt.Sprintf("%.2f", r.Share)
		if len(r.Largest) > 0 {
			got += " " + r.Largest[0].Kind + " " + r.Largest[0].Feature
		}
		if got != test.want {
			t.Errorf("%s: Repaired = %s, want %s", test.name, got, test.want)
		}
	}
}

// TestLookupsInDemoCountryAreExact looks up border vertices, edge midpoints and random points in
// the demo country with defects. It compares each result with exact ray casting against the
// regions' polygons. DONGNE_SEEDS is the number of points in thousands (default 2).
// DONGNE_SEEDS=10000 checks every vertex of 3,500 regions, which takes a few minutes.
func TestLookupsInDemoCountryAreExact(t *testing.T) {
	thousands := testsize.Number(t, "DONGNE_SEEDS", 2)
	regions := min(3500, 20*thousands)
	c := buildDemo(t, regions).Coverage
	rng := rand.New(rand.NewPCG(1, 1))
	check := func(p plane.Point) {
		if got, want := c.Locate(p), locateExactly(t, c, p); got != want {
			t.Fatalf("Locate(%v) = %d, want %d", p, got, want)
		}
	}
	budget, borderPoints := thousands*1000, 0
	for i := range int32(c.Arcs()) {
		borderPoints += 2 * len(c.Arc(i).Points)
	}
	for i := range int32(c.Arcs()) {
		points := c.Arc(i).Points
		for j, p := range points {
			q := points[max(j-1, 0)]
			if rng.IntN(borderPoints) < budget {
				check(p)
				check(plane.Midpoint(p, q))
			}
		}
	}
	for range max(budget-borderPoints, budget/10) {
		box := c.Measurements(0, rng.Int32N(int32(len(c.Layers()[0].Regions)))).Box
		check(plane.Point{
			X: box.Min.X + rng.Int32N(box.Max.X-box.Min.X+2) - 1,
			Y: box.Min.Y + rng.Int32N(box.Max.Y-box.Min.Y+2) - 1,
		})
	}
	t.Logf("%d regions, %d border vertices and midpoints", len(c.Layers()[0].Regions), borderPoints)
}

// locateExactly finds the region of a point by counting how many ring edges pass west of the point.
// It fails the test if two regions contain the point.
func locateExactly(t *testing.T, c *region.Coverage, p plane.Point) int32 {
	owner := int32(region.None)
	for r := range c.Within(0, plane.Box{Min: p, Max: p}) {
		odd := false
		for _, ring := range c.Rings(0, r, region.MaxZoom) {
			for i, b := range ring[1:] {
				if (ring[i].Y <= p.Y) != (b.Y <= p.Y) && passesWestOf(ring[i], b, p) {
					odd = !odd
				}
			}
		}
		if odd && owner != region.None {
			t.Fatalf("%v belongs to regions %d and %d", p, owner, r)
		}
		if odd {
			owner = r
		}
	}
	return owner
}

// passesWestOf reports whether the line ab passes west of p, or through it.
func passesWestOf(a, b, p plane.Point) bool {
	difference := func(v, minus int32) *big.Int {
		return new(big.Int).Sub(big.NewInt(int64(v)), big.NewInt(int64(minus)))
	}
	x := new(big.Rat).SetFrac(difference(p.Y, a.Y), difference(b.Y, a.Y))
	x.Mul(x, new(big.Rat).SetInt(difference(b.X, a.X)))
	return x.Cmp(new(big.Rat).SetInt(difference(p.X, a.X))) <= 0
}
