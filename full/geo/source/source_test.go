package source_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"

	"dongne/full/geo/plane"
	"dongne/full/geo/source"
)

func read(t *testing.T, text string, o source.Options) (*source.Data, *source.Report) {
	t.Helper()
	data, report, err := source.Read(strings.NewReader(text), o)
	if err != nil {
		t.Fatalf("Read(%.300s) = %v, want no error", text, err)
	}
	return data, report
}

func sortByID(data *source.Data) {
	slices.SortFunc(data.Regions, func(a, b source.Region) int {
		return strings.Compare(a.Places[0].ID, b.Places[0].ID)
	})
}

// findingCounts returns the number of findings of each kind, as "kind:count". It omits the kind
// "guessed", which every file without options has.
func findingCounts(report *source.Report) (all []string) {
	for _, k := range report.Kinds() {
		if k != "guessed" {
			all = append(all, fmt.Sprintf("%s:%d", k, report.Counts[k]))
		}
	}
	return all
}

// formatRings formats rings in degrees, such as "0 0, 9 0, 9 9", and separates them with "|".
func formatRings(polygons [][][]plane.Point) string {
	var all []string
	for _, ring := range slices.Concat(polygons...) {
		var points []string
		for _, p := range ring {
			lon, lat := p.LonLat()
			points = append(points, fmt.Sprint(lon, " ", lat))
		}
		all = append(all, strings.Join(points, ", "))
	}
	return strings.Join(all, " | ")
}

func TestDefectiveRingsAreRepaired(t *testing.T) {
	const (
		square     = "0 0, 9 0, 9 9, 0 9, 0 0"
		hole       = square + " | 2 2, 2 4, 4 4, 4 2, 2 2"
		squareJSON = `[[0,0],[9,0],[9,9],[0,9],[0,0]]`
		holeJSON   = `[[2,2],[2,4],[4,4],[4,2],[2,2]]`
	)
	// In each case, want lists the repaired rings in the form "lon lat, lon lat | next ring". kinds
	// lists the expected findings in the form "kind:count".
	for _, test := range []struct{ name, coordinates, want, kinds string }{
		{"valid", `[` + squareJSON + `]`, square, ""},
		{"height", `[[[0,0,1],[9,0,1],[9,9,1,2],[0,9,1],[0,0,1]]]`, square, ""},
		{"self-intersection", `[[[0,0],[9,9],[9,0],[0,9],[0,0]]]`, "0 0, 9 9, 9 0, 0 9, 0 0",
			"self-intersection:1"},
		{"spike", `[[[0,0],[9,0],[9,5],[15,5],[9,5],[9,9],[0,9],[0,0]]]`,
			"0 0, 9 0, 9 5, 9 9, 0 9, 0 0", "spike:1"},
		{"spike at the ends", `[[[-5,0],[0,0],[9,0],[9,9],[0,9],[0,0],[-5,0]]]`, square, "spike:1"},
		{"long spike", `[[[0,0],[9,0],[9,9],[12,9],[12,15],[12,9],[10,9],[9,9],[0,9],[0,0]]]`, square, "spike:1"},
		{"duplicate vertices", `[[[0,0],[9,0],[9,0],[9,9],[0,9],[0,0],[0,0]]]`, square, "duplicate-vertex:1"},
		{"unclosed", `[[[0,0],[9,0],[9,9],[0,9]]]`, square, "unclosed-ring:1"},
		{"short", `[` + squareJSON + `,[[1,1],[2,2],[1,1]]]`, square, "short-ring:1"},
		{"zero area", `[` + squareJSON + `,[[1,1],[2,2],[3,3],[1,1]]]`, square, "zero-area:1"},
		{"winding", `[[[0,0],[0,9],[9,9],[9,0],[0,0]],[[2,2],[4,2],[4,4],[2,4],[2,2]]]`, hole, "winding:2"},
		{"island as a hole", `[` + squareJSON + `,[[12,2],[12,4],[14,4],[14,2],[12,2]]]`,
			square + " | 12 2, 12 4, 14 4, 14 2, 12 2", "hole-outside:1"},
		{"island twice, once as a hole",
			`[[` + squareJSON + `,[[12,2],[12,4],[14,4],[14,2],[12,2]]],[[[12,2],[14,2],[14,4],[12,4],[12,2]]]]`,
			square + " | 12 2, 12 4, 14 4, 14 2, 12 2 | 12 2, 14 2, 14 4, 12 4, 12 2", "hole-outside:1"},
		{"hole larger than its shell",
			`[` + squareJSON + `,[[-80,-80],[-80,80],[80,80],[80,-80],[-80,-80]]]`, square, "hole-outside:1"},
		{"hole equals shell", `[` + squareJSON + `,[[9,9],[9,0],[0,0],[0,9],[9,9]]]`, square,
			"hole-equals-shell:1"},
		{"hole twice", `[` + squareJSON + `,` + holeJSON + `,[[4,4],[4,2],[2,2],[2,4],[4,4]]]`, hole,
			"repeated-ring:1"},
		{"hole in hole", `[` + squareJSON + `,[[3,3],[3,3.5],[3.5,3.5],[3.5,3],[3,3]],` + holeJSON + `]`,
			hole, "hole-in-hole:1"},
		{"touching holes", `[` + squareJSON + `,` + holeJSON + `,[[4,4],[4,6],[6,6],[6,4],[4,4]]]`,
			hole + " | 4 4, 4 6, 6 6, 6 4, 4 4", "touching-hole:1"},
		{"shell without area, with a hole",
			`[[[[0,0],[9,0],[0,0],[0,0]],` + holeJSON + `],[` + squareJSON + `]]`,
			square, "duplicate-vertex:1 zero-area:1"},
		{"polygon twice", `[[` + squareJSON + `],[` + squareJSON + `]]`, square, "repeated-ring:1"},
		{"polygon in polygon", `[[[[2,2],[4,2],[4,4],[2,4],[2,2]]],[` + squareJSON + `]]`,
			"2 2, 4 2, 4 4, 2 4, 2 2 | " + square, "shell-in-shell:1"},
		{"polygon twice, once with a hole", `[[` + squareJSON + `,` + holeJSON + `],[` + squareJSON + `]]`,
			hole + " | " + square, ""},
		{"island in a hole", `[[` + squareJSON + `,` + holeJSON + `],[[[2.5,2.5],[3.5,2.5],[3,3],[2.5,2.5]]]]`,
			hole + " | 2.5 2.5, 3.5 2.5, 3 3, 2.5 2.5", ""},
		{"overlapping parts", `[[` + squareJSON + `],[[[8,8],[12,8],[12,12],[8,12],[8,8]]]]`,
			square + " | 8 8, 12 8, 12 12, 8 12, 8 8", "overlapping-parts:1"},
		{"invalid numbers", `[[[0,0],[NaN,0],[9,0],[1e400,5],[9,9],[null,1],["x",2],[7],[0,9],[0,0]]]`,
			square, "coordinate:1"},
		{"depth bomb", `[` + squareJSON + `,` + strings.Repeat("[", 100_000) +
			strings.Repeat("]", 100_000) + `]`, square, "coordinate:1 depth:1"},
		{"swapped", `[[[37,127],[37,128],[38,128],[37,127]]]`, "127 37, 128 37, 128 38, 127 37", "swapped:1"},
		{"one position out of range", `[[[0,0],[9,0],[9,9],[999,999],[0,9],[0,0]]]`, square, "outside:1"},
		{"antimeridian", `[[[170,0],[-170,0],[-170,10],[170,10],[170,0]]]`,
			"170 0, 180 0, 180 10, 170 10, 170 0 | -180 0, -170 0, -170 10, -180 10, -180 0", "antimeridian:1"},
		{"beyond 180", `[[[190,0],[200,0],[200,10],[190,10],[190,0]]]`,
			"-170 0, -160 0, -160 10, -170 10, -170 0", ""},
		{"cut at the pole", `[[[-180,-90],[180,-90],[180,-80],[0,-70],[-180,-80],[-180,-90]]]`,
			"-180 -90, 180 -90, 180 -80, 0 -70, -180 -80, -180 -90", ""},
		{"box around the globe", `[[[180,-60],[-180,-60],[-180,-90],[180,-90],[180,-60]]]`,
			"180 -60, -180 -60, -180 -90, 180 -90, 180 -60", ""},
		{"tiny ring around the pole",
			`[[[-180,-89.999],[170,-89.999],[0,-89.999],[-180,-89.999]],[[-180,-80],[90,-80],[0,-70],[-90,-80],[-180,-80]]]`,
			"180 -80, 90 -80, 0 -70, -90 -80, -180 -80, -180 -90, 180 -90, 180 -80", "pole:1"},
	} {
		t.Run(test.name, func(t *testing.T) {
			kind := "Polygon"
			if strings.HasPrefix(test.coordinates, "[[[[") {
				kind = "MultiPolygon"
			}
			feature := func(id, kind, coordinates string) string {
				return fmt.Sprintf(
					`{"type":"Feature","properties":{"id":%q},"geometry":{"type":%q,"coordinates":%s}}`, id, kind, coordinates)
			}
			const other = `[[[50,50],[51,50],[51,51],[50,50]]]`
			all := []string{
				feature("b", "Polygon", other), feature("a", kind, test.coordinates),
				feature("c", "Polygon", other),
			}
			data, report := read(t, strings.Join(all, "\n"), source.Options{})
			if len(data.Regions) != 3 {
				t.Fatalf("Read returned %d regions, want 3; findings: %v",
					len(data.Regions), report.Findings)
			}
			sortByID(data)
			if diff := cmp.Diff(test.want, formatRings(data.Regions[0].Polygons)); diff != "" {
				t.Errorf("rings (-want +got):\n%s", diff)
			}
			want, got := test.kinds, strings.Join(findingCounts(report), " ")
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("findings (-want +got):\n%s", diff)
			}
			for _, f := range report.Findings {
				if f.Kind != "guessed" && f.Feature != "a" {
					t.Errorf("got finding %+v, want findings only for feature a", f)
				}
			}
		})
	}
}

func TestRingAroundPoleCoversThePole(t *testing.T) {
	data, report := read(t,
		`{"type":"Polygon","coordinates":[[[-150,-70],[-60,-75],[30,-70],[120,-75],[-150,-70]]]}`, source.Options{})
	for _, p := range []plane.Point{
		plane.At(-179.9, -89), plane.At(179.9, -89), plane.At(0, -80), plane.At(100, -89.9),
	} {
		if !covers(data.Regions[0].Polygons, p) {
			t.Errorf("%v is not in the ring around the pole: %s", p, formatRings(data.Regions[0].Polygons))
		}
	}
	polygons := data.Regions[0].Polygons
	if covers(polygons, plane.At(0, 0)) || covers(polygons, plane.At(0, 89)) || len(polygons) != 1 ||
		len(polygons[0]) != 1 {
		t.Errorf("rings = %s, finding counts %v; want one ring that covers only the south",
			formatRings(polygons), report.Counts)
	}
}

// covers reports whether any of the polygons contains p. A polygon contains p if an odd number of
// its rings surround p.
func covers(polygons [][][]plane.Point, p plane.Point) bool {
	return slices.ContainsFunc(polygons, func(rings [][]plane.Point) (in bool) {
		for _, ring := range rings {
			in = in != surrounds(ring, p)
		}
		return in
	})
}

// surrounds reports whether a ring's winding number around a point is not zero.
func surrounds(ring []plane.Point, p plane.Point) bool {
	winding := 0
	for i, b := range ring[1:] {
		a := ring[i]
		switch up := b.Y > a.Y; {
		case (a.Y > p.Y) == (b.Y > p.Y) || (plane.Orient(a, b, p) > 0) != up: // no crossing
		case up:
			winding++
		default:
			winding--
		}
	}
	return winding != 0
}

const village = `{"type":"Feature","id":7,"properties":{"name":"새빛동","kind":"dong","n":1},` +
	`"geometry":{"type":"Polygon","coordinates":[[[0,0],[1,0],[1,1],[0,0]]]}}`

// A dataset's version is a hash that covers the properties as encoding/json writes them. The same
// file must get the same version with every version of Go.
func TestStoredFormOfProperties(t *testing.T) {
	const properties = "\"z\u2028\": [\"<&>\u2029\ufffd\", " + `"\u0041\/", 1.0E2], "\u0061":null`
	const want = `{"a":null,"kind":"dong","z\u2028":["\u003c\u0026\u003e\u2029` + "\ufffd" +
		`","\u0041\/",1.0E2]}`
	data, _ := read(t, strings.Replace(village, `"n":1`, properties, 1), source.Options{})
	if got := data.Regions[0].Properties; got != want {
		t.Errorf("Properties = %+q, want %+q", got, want)
	}
}

func TestAllGeoJSONFormsAreEquivalent(t *testing.T) {
	river := `{"geometry":{"coordinates":[[0,0],[1,1]],"type":"LineString"},"properties":{"kind":"river"},"type":"Feature"}`
	bridge := `{"type":"Feature","properties":{"highway":"footway","bridge":true},"geometry":{"type":"LineString","coordinates":[[0,1],[1,0]]}}`
	building := `{"type":"Feature","properties":{"weight":2.5},"geometry":{"type":"Point","coordinates":[0.5,0.25]}}`
	park := `{"type":"Feature","properties":{"kind":"park","id":"p"},"geometry":{"type":"Polygon","coordinates":[[[0,0],[1,0],[1,1],[0,0]]]}}`
	all := []string{village, river, bridge, building, park}
	triangle := []plane.Point{{}, {X: 1e7}, {X: 1e7, Y: 1e7}, {}}
	want := &source.Data{
		Layers: []string{"neighbourhood"},
		Regions: []source.Region{
			{
				Places: []source.Place{{ID: "7", Name: "새빛동"}}, Properties: `{"kind":"dong","n":1}`,
				Polygons: [][][]plane.Point{{triangle}},
			},
		},
		Barriers: []source.Barrier{{Kind: "river", Points: []plane.Point{{}, {X: 1e7, Y: 1e7}}},
			{Kind: "road", Bridge: true, Points: []plane.Point{{Y: 1e7}, {X: 1e7}}},
			{Kind: "park", Points: triangle}},
		Buildings: []source.Building{{Point: plane.Point{X: 5e6, Y: 2.5e6}, Weight: 2.5}},
	}
	collection := func(features []string) string {
		return `{"type":"FeatureCollection","crs":{"type":"name"},"features":[` + strings.Join(features, ",") + `]}`
	}
	for name, text := range map[string]string{
		"collection": collection(all),
		"type last": "{ \"features\" : [\n" + strings.Join(all, " ,\r\n") +
			"]\t, \"type\":\"FeatureCollection\"}\n\n",
		"lines":       strings.Join(all, "\n"),
		"a comment":   "# borders\n" + collection(all),
		"separators":  "\x1e" + strings.Join(all, "\n\x1e") + "\n",
		"collections": collection(all[:2]) + "\n" + collection(all[2:]),
	} {
		got, _ := read(t, text, source.Options{})
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
		got, _, err := source.Read(iotest.OneByteReader(strings.NewReader(text)), source.Options{})
		if err != nil || !cmp.Equal(want, got) {
			t.Errorf("%s: Read one byte at a time = %v, %v; want the same data", name, got, err)
		}
	}
}

func TestKoreanSystemMustFitTheFile(t *testing.T) {
	triangle := func(x, y int) string {
		return fmt.Sprintf(`{"type":"Polygon","coordinates":[[[%d,%d],[%d,%[2]d],[%[1]d,%[4]d]]]}`, x, y, x+9, y+9)
	}
	gwangju5179, seoul5186 := triangle(940900, 1685300), triangle(198000, 552000)
	const prj5186 = `PROJCS["Central Belt",GEOGCS["",DATUM["",SPHEROID["GRS_1980",6378137,298.257222101]]],` +
		`PROJECTION["Transverse_Mercator"],PARAMETER["False_Easting",200000],PARAMETER["False_Northing",600000],` +
		`PARAMETER["Central_Meridian",127],PARAMETER["Latitude_Of_Origin",38]]`
	seoulMercator := triangle(14135000, 4518000)
	withLateCRS := func(geometry, name string) string { // GeoServer writes this order.
		const collection = `{"type":"FeatureCollection","features":[{"type":"Feature","geometry":%s}],` +
			`"crs":{"type":"name","properties":{"name":"urn:ogc:def:crs:EPSG::%s"}}}`
		return fmt.Sprintf(collection, geometry, name)
	}
	withCRS := func(geometry, name string) string { // PostGIS writes one in each geometry.
		return fmt.Sprintf(`{"crs":{"properties":{"name":%q}},%s`, name, geometry[1:])
	}
	seoul, busan5187 := withCRS(seoul5186, "EPSG:5186"), triangle(206800, 287100)
	degrees, utmSouth := triangle(120, 30), withCRS(triangle(500000, 7000000), "EPSG:32752")
	for _, c := range []struct{ text, crs, want string }{
		{seoul + withCRS(busan5187, "EPSG:5187"), "", "the crs changes to EPSG:5187"},
		{seoul + withLateCRS(busan5187, "5187"), "", "the crs changes to"},
		{seoul + withCRS(busan5187, "EPSG:5181"), "", "the crs changes to"},
		{withCRS(degrees, "EPSG:4326") + withCRS(seoulMercator, "EPSG:3857"), "", "the crs changes to"},
		{seoul + withCRS(busan5187, "EPSG:5187"), "EPSG:5186", ""},
		{seoul + withCRS(busan5187, "urn:ogc:def:crs:EPSG::5186"), "", ""},
		{seoul + withCRS(busan5187, prj5186), "", ""},
		{utmSouth + utmSouth, "", ""},
		{seoul + withCRS(degrees, "EPSG:4326"), "", ""},
		{withCRS(degrees, "EPSG:4326") + withCRS(triangle(130, 30), "EPSG:5179"), "", ""},
		{withLateCRS(seoul5186, "5181"), "", "-crs urn:ogc:def:crs:EPSG::5181"},
		{withLateCRS(seoul5186, "5181"), "urn:ogc:def:crs:EPSG::5181", ""},
		{withLateCRS(triangle(120, 30), "5181"), "", ""}, // These are degrees.
		{withLateCRS(triangle(120, 30), "4326"), "", ""},
		{seoulMercator, "", "ask the file's publisher"},
		{seoulMercator, "EPSG:5179", "ask the file's publisher"},
		{gwangju5179, "", "crs=EPSG:5179 in the URL; that code is a guess"},
		{seoul5186, "", "crs=EPSG:5186 in the URL; that code is a guess"},
		{gwangju5179, "EPSG:5186", "outside Korea"},
		{gwangju5179, prj5186, "crs=EPSG:5179"},
		{seoul5186, "EPSG:5179", "crs=EPSG:5186"},
		{gwangju5179, "EPSG:5179", ""},
		{seoul5186, prj5186, ""},
		{seoul5186 + gwangju5179, "EPSG:5186", ""}, // One stray feature is not the entire file.
		{triangle(2, 48), "EPSG:5186", ""},         // These are degrees.
		{gwangju5179, "EPSG:32631", ""},            // UTM is not a Korean system.
	} {
		_, _, err := source.Read(strings.NewReader(c.text), source.Options{CRS: c.crs})
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("Read(%s) in %.20q = %v, want the error %q", c.text, c.crs, err, c.want)
		}
	}
}

func TestReadErrors(t *testing.T) {
	for text, want := range map[string]string{
		"":                                "line 1, byte 0: the file has no GeoJSON or TopoJSON features",
		"[1]":                             "the file has no GeoJSON or TopoJSON features",
		`{"type":"FeatureCollection"}`:    "the file has no GeoJSON or TopoJSON features",
		"{\n\"type\":\n}":                 "line 3, byte 10: unexpected '}'; want a value",
		`{"type":"Polygon","coordinates"`: "unexpected end of file; want ':'",
		`{"type":"Polygon","coordinates":[[[0,0],[1,0 2]]]}`: `unexpected '2'; want a comma or ']'`,
		village + village[:90]:                               "unexpected end of file",
		// These coordinates are meters in EPSG:5179.
		`{"type":"Polygon","coordinates":[[[953233,1952110],[953240,1952110],[953240,1952119]]]}`: "1 of 1 features " +
			"have coordinates out of range, such as 953240, 1952119",
		`{"type":"` + strings.Repeat("x", 16<<20+1) + `"}`:        "a value is longer than 16777216 bytes",
		strings.ReplaceAll(village, "새빛동", "\ufffdV\ufffd\ufffd"): "an earlier conversion lost their characters",
		"\n<!DOCTYPE html>": "XML or HTML",
		"name,code\n가동,1\n": "unknown file format; want GeoJSON, TopoJSON, a shapefile, or CSV with a column of geometries",
	} {
		_, _, err := source.Read(strings.NewReader(text), source.Options{})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Read(%.90s) = %v, want %s", text, err, want)
		}
	}
	_, _, err := source.Read(iotest.ErrReader(iotest.ErrTimeout), source.Options{})
	if !errors.Is(err, iotest.ErrTimeout) {
		t.Errorf("Read from a failing reader = %v, want it to wrap ErrTimeout", err)
	}
	for i := range village { // every truncation
		if _, _, err := source.Read(strings.NewReader(village[:i]), source.Options{}); err == nil {
			t.Errorf("Read(%s) succeeded, want an error", village[:i])
		}
	}
	for _, layers := range []string{"a", "a=", "=b", "a=b:", "a=b,a=c", ","} {
		if _, _, err := source.Read(strings.NewReader(village), source.Options{Layers: layers}); err == nil {
			t.Errorf("Read with Layers %q succeeded, want an error", layers)
		}
	}
	for _, o := range []source.Options{
		{ID: "nmae"}, {Name: "nmae"}, {Layers: "a=nmae"}, {Layers: "a=id:nmae"}, {Layers: "a=id,b=nmae"},
	} {
		_, _, err := source.Read(strings.NewReader(village), o)
		const want = `no region has the property "nmae"; the first region has name, kind, n, id`
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Read with %+v = %v, want an error that lists the properties", o, err)
		}
	}
}
