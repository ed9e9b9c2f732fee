package source_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"dongne/full/geo/plane"
	"dongne/full/geo/source"
	_ "dongne/full/internal/testsize" // fixes the seed of rapid
	"dongne/full/internal/testutil/testcheck"
)

// positionsJSON returns points as a JSON array.
func positionsJSON(points []plane.Point) json.RawMessage { return plane.AppendLine(nil, points) }

// toGeoJSON returns data as GeoJSON, one feature per line.
func toGeoJSON(data *source.Data) string {
	var lines []string
	add := func(kind string, coordinates any, properties map[string]any) {
		geometry := map[string]any{"type": kind, "coordinates": coordinates}
		text, err := json.Marshal(map[string]any{"type": "Feature", "properties": properties, "geometry": geometry})
		if err != nil {
			panic(err)
		}
		lines = append(lines, string(text))
	}
	for _, r := range data.Regions {
		properties := map[string]any{}
		if err := json.Unmarshal([]byte(r.Properties), &properties); err != nil {
			panic(err)
		}
		for i, p := range r.Places {
			properties[data.Layers[i]], properties[data.Layers[i]+"_name"] = p.ID, p.Name
		}
		var rings []json.RawMessage
		for _, ring := range slices.Concat(r.Polygons...) {
			rings = append(rings, positionsJSON(ring))
		}
		add("Polygon", rings, properties)
	}
	for _, b := range data.Barriers {
		add("LineString", positionsJSON(b.Points), map[string]any{"kind": b.Kind, "bridge": b.Bridge})
	}
	for _, b := range data.Buildings {
		add("Point", json.RawMessage(plane.AppendPoint(nil, b.Point)), map[string]any{"weight": b.Weight})
	}
	return strings.Join(lines, "\n")
}

// box returns a square ring, which is clockwise for a hole and counterclockwise otherwise.
func box(x, y, size int32, hole bool) []plane.Point {
	ring := []plane.Point{
		{X: x, Y: y}, {X: x + size, Y: y}, {X: x + size, Y: y + size}, {X: x, Y: y + size}, {X: x, Y: y},
	}
	if hole {
		slices.Reverse(ring)
	}
	return ring
}

// TestValidDataRoundTrips checks that data without defects is read back unchanged.
func TestValidDataRoundTrips(t *testing.T) {
	words := rapid.StringOfN(rapid.SampledFrom([]rune("가힣ab é\"\\/\n<한/1")), 0, 6, -1)
	rapid.Check(t, func(t *rapid.T) {
		data := &source.Data{Layers: []string{"block", "town"}}
		for i := range rapid.IntRange(0, 5).Draw(t, "regions") {
			x := rapid.Int32Range(plane.MinX, plane.MaxX-100).Draw(t, "x")
			y := rapid.Int32Range(plane.MinY, plane.MaxY-100).Draw(t, "y")
			rings := [][]plane.Point{box(x, y, 100, false)}
			if rapid.Bool().Draw(t, "hole") {
				rings = append(rings, box(x+10, y+10, rapid.Int32Range(1, 80).Draw(t, "size"), true))
			}
			name := "x" + strings.TrimSpace(words.Draw(t, "name"))
			properties, _ := json.Marshal(map[string]any{
				"note": words.Draw(t, "note"), "list": []any{nil, 1.5, map[string]any{"a": true}},
			})
			data.Regions = append(data.Regions, source.Region{
				Places:     []source.Place{{ID: strconv.Itoa(i), Name: name}, {ID: "t", Name: "town"}},
				Properties: string(properties),
				Polygons:   [][][]plane.Point{rings},
			})
		}
		for range rapid.IntRange(0, 3).Draw(t, "barriers") {
			x := rapid.Int32Range(plane.MinX, 0).Draw(t, "x")
			kind := rapid.SampledFrom([]string{"river", "road"}).Draw(t, "kind")
			bridge := rapid.Bool().Draw(t, "bridge")
			data.Barriers = append(data.Barriers, source.Barrier{
				Kind: kind, Bridge: bridge, Points: []plane.Point{{X: x, Y: 5}, {X: x + plane.MaxX, Y: 7}},
			})
			data.Buildings = append(data.Buildings, source.Building{
				Point: plane.Point{X: x, Y: 3}, Weight: float64(x) / -3,
			})
		}
		text := toGeoJSON(data)
		got, report, err := source.Read(strings.NewReader(text),
			source.Options{Layers: "block=block:block_name,town=town:town_name"})
		if text == "" {
			return
		}
		if err != nil || len(report.Findings) > 0 {
			t.Fatalf("Read: error %v, findings %v; want neither for\n%s", err, report.Findings, text)
		}
		sortByID(got)
		if diff := cmp.Diff(data, got); diff != "" {
			t.Fatalf("Read mismatch (-want +got):\n%s\n%s", diff, text)
		}
	})
}

// meets reports whether edges ab and cd share a point: an endpoint is on the other edge, or they
// cross.
func meets(a, b, c, d plane.Point) bool {
	on := func(p, a, b plane.Point) bool {
		return plane.Orient(a, b, p) == 0 && plane.EmptyBox.Add(a, b).Contains(p)
	}
	return on(a, c, d) || on(b, c, d) || on(c, a, b) || on(d, a, b) ||
		plane.Orient(a, b, c)*plane.Orient(a, b, d) < 0 && plane.Orient(c, d, a)*plane.Orient(c, d, b) < 0
}

// ringsIntersect reports whether any two non-adjacent edges of the rings share a point.
func ringsIntersect(rings [][]plane.Point) bool {
	for r, ring := range rings {
		for i := range len(ring) - 1 {
			for s := range r + 1 {
				other := rings[s]
				for k := range len(other) - 1 {
					// Within one ring, compare each pair of edges once, and skip adjacent edges.
					if n := len(ring) - 1; r == s && (k >= i || k == i-1 || i == n-1 && k == 0) {
						continue
					}
					if meets(ring[i], ring[i+1], other[k], other[k+1]) {
						return true
					}
				}
			}
		}
	}
	return false
}

// distinctRings removes duplicate rings, regardless of their direction.
func distinctRings(rings [][]plane.Point) (all [][]plane.Point) {
	seen := map[string]bool{}
	for _, r := range rings {
		if key := fmt.Sprint(slices.SortedFunc(slices.Values(r[1:]), plane.Point.Compare)); !seen[key] {
			seen[key] = true
			all = append(all, r)
		}
	}
	return all
}

// TestRepairedRingsCoverIntendedArea generates arbitrary rings on a small grid, where every kind of
// defect occurs. After the repair, the region must contain exactly these points:
//   - the points that are in a polygon's shell and in none of its holes
//   - the points in a hole that is outside its shell, because such a hole is an island
//
// If rings intersect, the intended area is unclear, so the test checks only the report.
func TestRepairedRingsCoverIntendedArea(t *testing.T) {
	corner := rapid.Custom(func(t *rapid.T) plane.Point {
		return plane.Point{
			X: 1000 * rapid.Int32Range(0, 12).Draw(t, "x"), Y: 1000 * rapid.Int32Range(0, 12).Draw(t, "y"),
		}
	})
	ring := rapid.Custom(func(t *rapid.T) []plane.Point {
		if rapid.Bool().Draw(t, "box") {
			x := rapid.Int32Range(0, 8).Draw(t, "x")
			y := rapid.Int32Range(0, 8).Draw(t, "y")
			size := rapid.Int32Range(1, 12).Draw(t, "size")
			return box(1000*x, 1000*y, 1000*size, rapid.Bool().Draw(t, "clockwise"))
		}
		points := rapid.SliceOfN(corner, 3, 6).Draw(t, "points")
		return append(points, points[0])
	})
	checked, total := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		polygons := rapid.SliceOfN(rapid.SliceOfN(ring, 1, 4), 1, 3).Draw(t, "polygons")
		coordinates := plane.AppendArray(nil, polygons, func(buf []byte, rings [][]plane.Point) []byte {
			return plane.AppendArray(buf, rings, plane.AppendLine)
		})
		text := fmt.Sprintf(`{"type":"MultiPolygon","coordinates":%s}`, coordinates)
		data, report, err := source.Read(strings.NewReader(text), source.Options{})
		testcheck.NoError(t, err)
		var land [][][]plane.Point
		if len(data.Regions) > 0 {
			land = data.Regions[0].Polygons
		}
		rings := slices.Concat(land...)
		reported := report.Counts["self-intersection"]+report.Counts["touching-hole"]+
			report.Counts["overlapping-parts"] > 0
		meet := ringsIntersect(rings)
		isFalseReport := reported && !meet
		isMissingReport := len(rings) == 1 && meet && !reported
		if isFalseReport || isMissingReport {
			t.Fatalf("findings %v do not match the intersections of the rings %v", report.Findings, rings)
		}
		for _, r := range rings {
			if len(r) < 4 || r[0] != r[len(r)-1] {
				t.Fatalf("%v is not closed", r)
			}
		}
		given := slices.Concat(polygons...)
		total++
		hasEmptyParts := report.Counts["hole-equals-shell"]+report.Counts["zero-area"] > 0
		if len(given) > 1 && (ringsIntersect(distinctRings(given)) || hasEmptyParts) {
			return
		}
		checked++
		// These offsets keep the sample points off every possible edge.
		for x := int32(371); x < 21_000; x += 1000 {
			for y := int32(137); y < 21_000; y += 1000 {
				p := plane.Point{X: x, Y: y}
				want := slices.ContainsFunc(polygons, func(rings [][]plane.Point) bool {
					inHole := slices.ContainsFunc(rings[1:], func(hole []plane.Point) bool {
						// A hole around its shell is ignored.
						return surrounds(hole, p) && !surrounds(hole, rings[0][0])
					})
					// A hole removes land inside the shell, and is an island outside of it.
					return inHole != surrounds(rings[0], p)
				})
				if got := covers(land, p); got != want {
					t.Fatalf("covers(%v) = %v, want %v\ninput: %v\nrepaired: %v\nfindings: %v",
						p, got, want, polygons, rings, report.Findings)
				}
			}
		}
	})
	if checked < total/20 {
		t.Errorf("only %d of %d inputs could be checked, want at least 5%%", checked, total)
	}
}

// TestTangledRingIsDroppedQuickly uses a ring whose edges nearly all intersect. It must be dropped
// and reported, because checking it completely would take an hour.
func TestTangledRingIsDroppedQuickly(t *testing.T) {
	r, ring := rand.New(rand.NewPCG(1, 2)), make([]plane.Point, 10_000)
	for i := range ring {
		ring[i] = plane.Point{X: r.Int32N(plane.MaxX), Y: r.Int32N(plane.MaxY)}
	}
	text := fmt.Sprintf(`{"type":"Polygon","coordinates":[%s]}`, positionsJSON(append(ring, ring[0])))
	data, report := read(t, text, source.Options{})
	if report.Counts["tangled"] != 1 || len(data.Regions) > 0 {
		t.Errorf("Read = %d regions, finding counts %v; want no region and one tangled finding",
			len(data.Regions), report.Counts)
	}
}
