package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"math"
	"math/big"
	"math/rand/v2"
	"net/http"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"dongne/internal/journal"
)

const uploadRoute = "POST /datasets?id=id&name=name"

// West has a lake, East has an island, and Town is drawn on top of East.
const borders = `{"type":"FeatureCollection","features":[
{"type":"Feature","id":"w","properties":{"name":"West"},"geometry":{"type":"Polygon",
 "coordinates":[[[0,0],[4,0],[4,4],[0,4],[0,0]], [[1,1],[1,2],[2,2],[2,1],[1,1]]]}},
{"type":"Feature","id":"e","properties":{"name":"East"},"geometry":{"type":"MultiPolygon",
 "coordinates":[[[[4,0],[8,0],[8,4],[4,4],[4,0]]], [[[-180,89],[-179,90],[-180,90],[-180,89]]]]}},
{"type":"Feature","id":"t","properties":{"name":"Town"},"geometry":{"type":"Polygon",
 "coordinates":[[[5,1],[7,1],[7,3],[5,1]]]}}]}`

func TestMain(m *testing.M) {
	flag.Set("rapid.seed", "1")
	m.Run()
}

// TestAPI sends its requests in order, so later ones see what earlier ones stored.
func TestAPI(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t)
	s.check("GET /health", "", "", 200, "ok")
	s.check("GET /lookup?lon=0&lat=0", "", "", 404, "no-dataset")
	s.check(uploadRoute, "", borders, 401, "unauthenticated")
	s.check(uploadRoute, "minji", borders, 403, "scope-missing")
	s.check(uploadRoute, "Admin", borders, 403, "scope-missing")
	for _, query := range []string{"name=name", "id=id", "id=id&name=name&activate=false"} {
		s.check("POST /datasets?"+query, "admin", borders, 400, "query-invalid")
	}
	s.check("GET /regions/w", "", "", 404, "no-dataset")
	s.check(uploadRoute, "admin", "\uFEFF"+borders, 204)
	s.check("GET /regions/t", "", "", 200, "[[[5,1],[7,1],[7,3],[5,1]]]")
	s.check("GET /regions/w", "", "", 200, "application/geo+json", `"Feature"`, "West", "[[1,1],")
	s.check("GET /regions/e", "", "", 200, `"MultiPolygon"`, "[-179,90]")
	s.check("GET /regions/x", "", "", 404, "unknown")
	s.check("GET /lookup?lon=3&lat=3", "", "", 200, `"layer":"neighbourhood"`, `"id":"w"`)
	s.check("GET /lookup?lon=-0.12345675&lat=1.00000005", "", "", 200,
		`"lon":-0.1234568`, `"lat":1.0000001`, `"regions":[]`)
	for _, query := range []string{
		"lon=0&lat=90.0000001", "lon=0&lat=-90.0000001",
		"lon=180.0000001&lat=0", "lon=-180.0000001&lat=0",
		"lon=NaN&lat=0", "lon=1e30&lat=0", "lon=0x1ep0&lat=0",
		"lon=0", "lat=0", "lon=0&lat=0&at=2020-01-01",
	} {
		s.check("GET /lookup?"+query, "", "", 400, "query-invalid")
	}

	for query, want := range map[string]string{
		"lon=4&lat=2":          "East", // a shared border
		"lon=4&lat=0":          "East", // a shared corner
		"lon=3.99999994&lat=2": "West", // rounded down
		"lon=3.99999995&lat=2": "East", // rounded up
		"lon=8&lat=2":          "[]",   // the east coast
		"lon=0&lat=2":          "West", // the west coast
		"lon=3&lat=4":          "[]",   // the north coast
		"lon=3&lat=0":          "West", // the south coast
		"lon=3&lat=-0.0000001": "[]",   // just south of it
		"lon=-180&lat=-90":     "[]",   // the lowest coordinates
		"lon=1.5&lat=2":        "West", // the lake's north shore
		"lon=1&lat=1":          "[]",   // the lake's southwest corner
		"lon=2&lat=15e-1":      "West", // the lake's east shore
		"lon=6&lat=1.5":        "Town", // an overlap
		"lon=5.5&lat=2.5":      "East", // in Town's bounding box, but not in Town
		"lon=180&lat=90":       "East", // the island, across the antimeridian
	} {
		s.check("GET /lookup?"+query, "", "", 200, want)
	}
}

func TestListRegions(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t)
	s.check("GET /regions", "", "", 404, "no-dataset")
	var features []string
	for i := range defaultPageSize + 1 { // Neither the file's order nor the area's is the IDs'.
		features = append(features, box(fmt.Sprintf("r%03d", defaultPageSize-i), 0, 0, float64(i+1), 1))
	}
	s.check(uploadRoute, "admin", collection(features...), 204)
	s.beforeAndAfterRestart(func(s testServer) {
		s.check("GET /regions", "", "", 200, `[{"layer":"neighbourhood","id":"r000"`, `"next":"r100"`)
		s.check("GET /regions?cursor=r007&limit=2", "", "", 200, `"r007"`, `"r008"`, `"next":"r009"`)
		s.check("GET /regions?cursor=r0071&limit=1", "", "", 200, `"id":"r008"`)
		s.check("GET /regions?cursor=z", "", "", 200, `{"items":[]}`)
		s.check("GET /regions?cursor=r100&limit=1", "", "", 200, `"id":"r100"`, `}]}`)
		s.check("GET /regions?limit=1000", "", "", 200, `"id":"r100"`, `}]}`)
		s.check("GET /regions?limit=1001", "", "", 400, "query-invalid")
	})
}

func TestInvalidFileChangesNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t)
	const otherCRS = `"crs":{"properties":{"name":"EPSG:4162"}},`
	s.check(uploadRoute, "admin", collection(box("old", 0, 0, 9, 9)), 204)
	for _, test := range []struct{ name, old, new string }{
		{"no features", `"features"`, `"objects"`},
		{"empty features", `"features"`, `"features":[],"objects"`},
		{"features in an object", `"features"`, `"features":{"a":{}},"objects"`},
		{"wrong type", `"FeatureCollection"`, `"Topology"`},
		{"two collections", `}}]}`, `}}]}` + borders},
		{"CRS of the file", `"features"`, otherCRS + `"features"`},
		{"CRS of a feature", `"geometry"`, otherCRS + `"geometry"`},
		{"CRS of a geometry", `"coordinates"`, otherCRS + `"coordinates"`},
		{"swapped axes", `[7,3]`, `[37.5,127]`},
		{"longitude too large", `[7,3]`, `[180.0000001,3]`},
		{"no latitude", `[7,3]`, `[7]`},
		{"null latitude", `[7,3]`, `[7,null]`},
		{"null position", `[7,3]`, `null`},
		{"antimeridian", `[7,3]`, `[-173.0000001,3]`},
		{"horizontal across the antimeridian", `[7,3]`, `[-179,1],[0,3]`},
		{"from a pole across the antimeridian", `[7,3]`, `[0,3],[-179,90]`},
		{"open ring", `[5,1]]]`, `[5,2]]]`},
		{"open hole", `[2,1],[1,1]`, `[2,1]`},
		{"open mainland", `[4,4],[4,0]`, `[4,4]`},
		{"open island", `[-180,89]]`, `[-180,88]]`},
		{"three points", `[7,3],`, ``},
		{"hole outside", `[5,1]]]`, `[5,1]],[[0,0],[1,0],[1,1],[0,0]]]`},
		{"hole too large", `[1,2],[2,2],[2,1]`, `[1,9],[9,9],[9,1]`},
		{"no rings", `[[[5,1],[7,1],[7,3],[5,1]]]`, `[]`},
		{"not a polygon", `"MultiPolygon"`, `"Point"`},
		{"duplicate ID", `"id":"t"`, `"id":" w"`},
		{"null ID", `"id":"t"`, `"id":null`},
		{"fractional ID", `"id":"t"`, `"id":1.5`},
		{"no name", `"name":"Town"`, ``},
		{"blank name", "Town", " "},
		{"not UTF-8", `"Town"`, "\"Town\",\"note\":\"\xb5\xbf\""},
		{"wrong encoding", "Town", "\uFFFD"},
		{"control character", "Town", `Town\u0000`},
	} {
		t.Run(test.name, func(t *testing.T) {
			file := strings.Replace(borders, test.old, test.new, 1)
			testServer{t: t, url: s.url}.check(uploadRoute, "admin", file, 400, "dataset-invalid")
		})
	}
	unnamed := strings.Replace(borders, "East", "", 1)
	s.check(uploadRoute, "admin", unnamed, 400, "features[1]") // The error locates the defect.

	s.beforeAndAfterRestart(func(s testServer) {
		s.checkOwner(3, 3, "old")
		s.check("GET /regions/w", "", "", 404, "unknown")
	})
}

// The land has a bay in the northeast. With many lakes, the file exceeds its budget of edges.
func TestIslandsAsHoles(t *testing.T) {
	const many = 3000
	var coast strings.Builder
	for i := range many {
		fmt.Fprintf(&coast, "[%g,0],", float64(i)/500)
	}
	land := "[" + coast.String() + "[8,0],[8,4],[4,4],[4,8],[0,8],[0,0]]"
	lake, inBay, offshore := rectangle(1, 1, 2, 2), rectangle(5, 5, 6, 6), rectangle(9, 1, 10, 2)
	const onCoast = "[[4,6],[3,5],[3,7],[4,6]]" // Its first point is outside.
	for _, test := range []struct {
		lakes     int
		last      string
		wantValid bool
	}{
		{1, onCoast, true}, {many, onCoast, true},
		{1, offshore, false}, {many, offshore, false},
		{1, inBay, false}, {100, inBay, false},
		{many, inBay, true}, // This is the cost of linear time.
		{many, rectangle(0, 0, 8, 8), false},
	} {
		file := collection(shape("land", land+strings.Repeat(","+lake, test.lakes)+","+test.last))
		_, err := upload{file, "id", "name"}.parse()
		want := "features[0]: a hole is outside its polygon; use a MultiPolygon for islands"
		if test.wantValid {
			want = "<nil>"
		}
		if fmt.Sprint(err) != want {
			t.Errorf("parse(%d lakes and %s) = %v, want %s", test.lakes, test.last, err, want)
		}
	}
}

func TestEmptyFeaturesNeedLittleMemory(t *testing.T) {
	file := collection(slices.Repeat([]string{"{}"}, 100_000)...)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := upload{file, "id", "name"}.parse()
	runtime.ReadMemStats(&after)
	ratio := (after.TotalAlloc - before.TotalAlloc) / uint64(len(file))
	if err == nil || ratio > 11 {
		t.Errorf("parse() = %v with %d times the file's size, want an error and at most 11", err, ratio)
	}
}

// TestValidFiles edits the borders, and then looks up a point in Town.
func TestValidFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t)
	for _, test := range []struct{ old, new, want string }{
		{`"id":"t"`, `"id":110.0`, `"id":"110"`},
		{`"id":"t"`, `"id":9007199254740993`, `"id":"9007199254740993"`}, // not a float64
		{`"id":"t"`, `"id":"007"`, `"id":"007"`},
		{`"id":"t"`, `"id":"W"`, `"id":"W"`},
		{`"Town"`, `"Town","id":"property"`, `"id":"property"`},
		{"Town", " 역삼 1동 ", `"name":"역삼 1동"`},
		{"Town", "West", "West"}, // Names need not be unique.
		{`"features"`, `"crs":null,"features"`, "Town"},
		{`"features"`, `"crs":{"properties":{"name":"EPSG:4326"}},"features"`, "Town"},
		{`"features"`, `"crs":{"properties":{"name":"OGC:1.3:CRS84"}},"features"`, "Town"},
		{`[7,3]`, `[7,3,250]`, "Town"},                        // an altitude
		{`[7,1],[7,3]`, `[7,3],[7,1]`, "Town"},                // clockwise
		{`[7,3]`, `[7,3],[5,1],[7,1],[7,3]`, "East"},          // enclosed twice
		{`[-179,90]`, `[0,89]`, "Town"},                       // an edge of exactly 180°
		{`[-179,90]`, `[0,89],[180,90]`, "Town"},              // along the North Pole
		{`[-179,90]`, `[-180,-90],[180,-90],[0,-89]`, "Town"}, // along the South Pole
	} {
		s.check(uploadRoute, "admin", strings.Replace(borders, test.old, test.new, 1), 204)
		s.check("GET /lookup?lon=6&lat=1.5", "", "", 200, test.want)
	}
}

func TestSmallestRegionWins(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t)
	holes := rectangle(-3, -3, 0, -1.5) + "," + rectangle(-3, -1, 0, 0.75)
	features := []string{
		box("b", 0, 0, 4, 4),
		box("a", 3, 3, 7, 7),
		shape("frame", rectangle(-4, -4, 1, 1)+","+holes),
		shape("islands", rectangle(3, -2, 6, 1), rectangle(20, 0, 23, 3)),
		shape("atoll", rectangle(30, 0, 35, 5)+","+rectangle(31, 1, 34, 4), rectangle(32, 2, 33, 3)),
		box("world", -90, -90, 90, 90),
	}
	for range 2 {
		s.check(uploadRoute, "admin", collection(features...), 204)
		s = s.beforeAndAfterRestart(func(s testServer) {
			s.checkOwner(2, 2, "b")
			s.checkOwner(3, 3, "a")     // The areas are equal, so the lowest ID wins.
			s.checkOwner(0, 0, "frame") // Its holes do not count.
			s.checkOwner(3, 0, "b")     // Both islands count.
			s.checkOwner(22, 2, "islands")
			s.checkOwner(-2, -2, "world") // in the first hole
			s.checkOwner(-2, 0, "world")  // in the second hole
			s.checkOwner(32, 2, "atoll")  // on an island in its own lake
		})
		slices.Reverse(features) // The file's order does not matter.
	}
}

func TestUploadReplacesAllRegions(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t)
	s.check(uploadRoute, "admin", borders, 204)
	s.checkOwner(0, 0, "w") // A cache would now hold these responses.
	s.check("GET /lookup?lon=9&lat=9", "", "", 200, "[]")
	s.check("GET /regions/w", "", "", 200)
	s.check("GET /regions/e", "", "", 200)

	file := collection(box("w", 9, 9, 10, 10))
	s.check(uploadRoute, "admin", file, 204)
	s = s.beforeAndAfterRestart(func(s testServer) {
		s.checkOwner(9, 9, "w")
		s.check("GET /lookup?lon=0&lat=0", "", "", 200, "[]")
		s.check("GET /regions/w", "", "", 200, "[10,10]")
		s.check("GET /regions/e", "", "", 404, "unknown")
	})

	// An earlier file is a new upload, and so is the same file with other properties.
	s.check(uploadRoute, "admin", borders, 204)
	s.check("POST /datasets?id=name&name=id", "admin", borders, 204)
	s.beforeAndAfterRestart(func(s testServer) {
		s.check("GET /regions/West", "", "", 200, `"name":"w"`)
	})
}

func TestUploadKeepsRegionsInUse(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t)
	s.check(uploadRoute+"&keep=w,other", "admin", borders, 204)
	onlyWest := collection(box("w", 9, 9, 10, 10))
	s.check(uploadRoute+"&keep=w,e,other", "admin", onlyWest, 409, "regions-in-use", `[\"e\"] (1 in`)
	s = s.beforeAndAfterRestart(func(s testServer) { s.check("GET /regions/e", "", "", 200) })
	s.check(uploadRoute+"&keep=w,other", "admin", onlyWest, 204)
}

// TestConcurrentUploads checks that lookups never see a gap, and that a restart keeps the winner.
func TestConcurrentUploads(t *testing.T) {
	t.Chdir(t.TempDir())
	s := start(t)
	s.check(uploadRoute, "admin", borders, 204)
	var group sync.WaitGroup
	for i := range 9 {
		group.Go(func() {
			s.check(uploadRoute, "admin", collection(box(fmt.Sprint(i), 0, 0, 1, 1)), 204)
			s.check("GET /lookup?lon=0&lat=0", "", "", 200, "neighbourhood")
		})
	}
	group.Wait()
	winner := s.check("GET /lookup?lon=0&lat=0", "", "", 200)
	s.beforeAndAfterRestart(func(s testServer) { s.check("GET /lookup?lon=0&lat=0", "", "", 200, winner) })
}

// TestLargeDataset finds bugs that start above some number of uploads, regions or vertices.
func TestLargeDataset(t *testing.T) {
	const uploads, side, teeth = 1100, 71, 1100
	t.Chdir(t.TempDir())
	old := upload{File: collection(box("old", 0, 0, 1, 1)), IDProperty: "id", NameProperty: "name"}
	data, err := json.Marshal(old)
	must(t, err)
	must(t, os.MkdirAll(defaultDir, 0o700))
	must(t, os.WriteFile(defaultDir+"/journal", slices.Repeat(journal.Line(data), uploads), 0o600))

	// A grid of squares is drawn on top of a large region, whose north coast is a zigzag.
	var coast strings.Builder
	for i := range teeth {
		fmt.Fprintf(&coast, "[%g,81],[%g,80],", float64(i)/8, (float64(i)+0.5)/8)
	}
	features := []string{shape("land", "[[0,0],"+coast.String()+"[170,0],[0,0]]")}
	corner := func(n int) (x, y float64) { return float64(n % side), float64(n / side) }
	for n := range side * side {
		x, y := corner(n)
		features = append(features, box(fmt.Sprint(n), x, y, x+1, y+1))
	}
	s := start(t)
	s.check(uploadRoute, "admin", collection(features...), 204)

	s.beforeAndAfterRestart(func(s testServer) {
		for n := 0; n < side*side; n += 63 { // This includes the last square.
			x, y := corner(n)
			s.checkOwner(x, y, fmt.Sprint(n))
			s.checkOwner(x+0.9999999, y+0.9999999, fmt.Sprint(n))
			s.check(fmt.Sprint("GET /regions/", n), "", "", 200, rectangle(x, y, x+1, y+1))
		}
		for i := teeth - 1; i > 0; i -= 99 {
			x := float64(i) / 8
			s.checkOwner(x, 80.9999999, "land")
			s.check(fmt.Sprintf("GET /lookup?lon=%g&lat=80.0000001", x-1.0/16), "", "", 200, "[]")
		}
		s.check("GET /regions/land", "", "", 200, coast.String())
	})
}

func TestSettings(t *testing.T) {
	t.Chdir(t.TempDir())
	s := startWith(t, func(name string) string { return map[string]string{"PORT": "0"}[name] })
	s.check(uploadRoute, "admin", borders, 401, "data/geo/access-key")

	env := map[string]string{"PORT": "0", "DATA_DIR": "other", "ADMIN": "bo", "USER_HEADER": "X-Name"}
	s = startWith(t, func(name string) string { return env[name] }).with("Host", "example.com")
	s.check(uploadRoute, "bo", borders, 401, "unauthenticated")
	s.with("X-Name", "admin").check(uploadRoute, "bo", borders, 403, "scope-missing")
	s.with("X-Name", "bo").check(uploadRoute, "", borders, 204)
	s.checkOwner(0, 0, "w")
}

// TestExactlyOneRegion cuts a square into random triangles. The grid is coarse, so that many of its
// points are on a border or a corner. It is also huge, so that the products are large.
func TestExactlyOneRegion(t *testing.T) {
	const steps, step = 16, 5*degree + 1
	const side = steps * step
	random := rand.New(rand.NewPCG(1, 2))
	triangles := []ring{
		{{0, 0}, {side, 0}, {side, side}, {0, 0}},
		{{0, 0}, {side, side}, {0, side}, {0, 0}},
	}
	for range 2000 {
		p := point{random.Int64N(steps) * step, random.Int64N(steps) * step}
		var owners []int
		for i, r := range triangles {
			if r.contains(p) != naiveContains(r, p) {
				t.Fatalf("%v.contains(%v) = %t, want the opposite", r, p, r.contains(p))
			}
			if r.contains(p) {
				owners = append(owners, i)
			}
		}
		if len(owners) != 1 {
			t.Fatalf("%v is in the triangles %v, want exactly one", p, owners)
		}

		if random.IntN(50) == 0 { // Split the owner at p.
			r := triangles[owners[0]]
			triangles[owners[0]] = ring{p, r[0], r[1], p}
			triangles = append(triangles, ring{p, r[1], r[2], p}, ring{p, r[2], r[0], p})
		}
	}
}

// TestLookupMatchesScan draws triangles that overlap and share borders, on a coarse grid.
func TestLookupMatchesScan(t *testing.T) {
	anyPoint := rapid.Custom(func(t *rapid.T) point {
		coordinate := rapid.Int64Range(-4, 4)
		return point{coordinate.Draw(t, "x") * degree, coordinate.Draw(t, "y") * degree}
	})
	twiceArea := func(r ring) int64 { // It is positive for a counterclockwise triangle.
		return (r[1].x-r[0].x)*(r[2].y-r[0].y) - (r[2].x-r[0].x)*(r[1].y-r[0].y)
	}
	anyTriangle := rapid.Map(rapid.SliceOfN(anyPoint, 3, 3), func(corners []point) ring {
		if twiceArea(corners) < 0 {
			slices.Reverse(corners)
		}
		return append(corners, corners[0])
	}).Filter(func(r ring) bool { return twiceArea(r) > 0 })

	rapid.Check(t, func(t *rapid.T) {
		triangles := rapid.SliceOfN(anyTriangle, 1, 9).Draw(t, "triangles")
		var features []string
		for i, r := range triangles {
			var positions []string
			for _, p := range r {
				positions = append(positions, fmt.Sprintf("[%d,%d]", p.x/degree, p.y/degree))
			}
			features = append(features, shape(fmt.Sprint(i), "["+strings.Join(positions, ",")+"]"))
		}
		d, err := upload{collection(features...), "id", "name"}.parse()
		must(t, err)

		for _, p := range rapid.SliceOfN(anyPoint, 20, 20).Draw(t, "points") {
			var got, want string
			smallest := int64(math.MaxInt64)
			for i, r := range triangles {
				if naiveContains(r, p) && twiceArea(r) < smallest {
					want, smallest = fmt.Sprint(i), twiceArea(r)
				}
			}
			if found := d.locate(p); found != nil {
				got = found.ID
			}
			if got != want {
				t.Fatalf("locate(%v) = %q, want %q", p, got, want)
			}
		}
	})
}

// naiveContains moves p a little east, and far less north, so that it is on no border. It is then
// in a counterclockwise triangle if it is left of all three edges.
func naiveContains(triangle ring, p point) bool {
	for i, a := range triangle[:3] {
		b := triangle[i+1]
		x, y := big.NewRat(p.x-a.x, 1), big.NewRat(p.y-a.y, 1)
		x.Add(x, big.NewRat(1, 1e3))
		y.Add(y, big.NewRat(1, 1e6))
		x.Mul(x, big.NewRat(b.y-a.y, 1))
		y.Mul(y, big.NewRat(b.x-a.x, 1))
		if y.Cmp(x) <= 0 {
			return false
		}
	}
	return true
}

func TestRestart(t *testing.T) {
	const path = defaultDir + "/journal"
	t.Chdir(t.TempDir())
	s := start(t)
	s.check(uploadRoute, "admin", borders, 204)
	s.check(uploadRoute, "admin", strings.Replace(borders, "Town", "City", 1), 204)
	s.stop()

	s = start(t)
	s.check("GET /lookup?lon=6&lat=1.5", "", "", 200, "City")
	s.stop()

	data, err := os.ReadFile(path)
	must(t, err)
	must(t, os.WriteFile(path, data[:len(data)-10], 0o600)) // a torn last record
	s = start(t)
	s.check("GET /lookup?lon=6&lat=1.5", "", "", 200, "Town")
	s.check(uploadRoute, "admin", borders, 204)
	s.stop()

	s = start(t)
	s.checkOwner(0, 0, "w")
	s.stop()

	must(t, os.WriteFile(path, journal.Line([]byte(`{"File":"{}"}`)), 0o600))
	checkStartFails(t, "cannot load the last upload")
}

func collection(features ...string) string {
	return `{"type":"FeatureCollection","features":[` + strings.Join(features, ",") + `]}`
}

// shape returns a feature. Each polygon is a list of rings, separated by commas.
func shape(id string, polygons ...string) string {
	return fmt.Sprintf(`{"type":"Feature","id":%q,"properties":{"name":"Place"},
"geometry":{"type":"MultiPolygon","coordinates":[[%s]]}}`, id, strings.Join(polygons, "],["))
}

// box returns a rectangular feature.
func box(id string, west, south, east, north float64) string {
	return shape(id, rectangle(west, south, east, north))
}

// rectangle returns a ring.
func rectangle(west, south, east, north float64) string {
	return fmt.Sprintf("[[%g,%g],[%g,%g],[%g,%g],[%g,%g],[%g,%g]]",
		west, south, east, south, east, north, west, north, west, south)
}

type testServer struct {
	t       *testing.T
	url     string
	stop    func()
	headers [][2]string // names and values for each request
}

func testEnv(name string) string {
	return map[string]string{"PORT": "0", "USER_HEADER": "X-User"}[name]
}

func start(t *testing.T) testServer {
	t.Helper()
	return startWith(t, testEnv)
}

// startWith runs the service in the current directory, and reads its address from its log.
func startWith(t *testing.T, getenv func(string) string) testServer {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	reader, writer := io.Pipe()
	var running sync.WaitGroup
	running.Go(func() {
		log := slog.New(slog.NewJSONHandler(io.MultiWriter(t.Output(), writer), nil))
		writer.CloseWithError(run(ctx, getenv, log))
	})
	stop := func() {
		http.DefaultClient.CloseIdleConnections()
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)

	defer reader.Close() // The rest of the log goes only to the test's output.
	var line struct{ Addr string }
	for lines := json.NewDecoder(reader); line.Addr == ""; {
		must(t, lines.Decode(&line))
	}
	return testServer{t: t, url: "http://" + line.Addr, stop: stop}
}

func checkStartFails(t *testing.T, want string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err := run(ctx, testEnv, testLog(t))
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("run() = %v, want an error with %q", err, want)
	}
}

// beforeAndAfterRestart calls check twice, and returns the restarted server.
func (s testServer) beforeAndAfterRestart(check func(testServer)) testServer {
	s.t.Helper()
	check(s)
	s.stop()
	s.t.Log("restarting")
	s = start(s.t)
	check(s)
	return s
}

// with returns a copy of s that adds a header to each request.
func (s testServer) with(name, value string) testServer {
	s.headers = append(slices.Clone(s.headers), [2]string{name, value})
	return s
}

// checkOwner checks the ID of the region that contains a point.
func (s testServer) checkOwner(lon, lat float64, want string) {
	s.t.Helper()
	text := s.check(fmt.Sprintf("GET /lookup?lon=%.7f&lat=%.7f", lon, lat), "", "", 200)
	var got struct{ Regions []struct{ ID string } }
	must(s.t, json.Unmarshal([]byte(text), &got))
	if len(got.Regions) != 1 || got.Regions[0].ID != want {
		s.t.Fatalf("lookup(%g, %g) = %s, want only the region %q", lon, lat, text, want)
	}
}

// check sends a request, and returns the response's body. It checks the status, and that each of
// wantParts is in the body or the Content-Type.
func (s testServer) check(route, user, body string, wantStatus int, wantParts ...string) string {
	s.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	request, err := http.NewRequest(method, s.url+path, strings.NewReader(body))
	must(s.t, err)
	request.Header.Set("X-User", user)
	for _, header := range s.headers {
		request.Header.Set(header[0], header[1])
	}
	request.Host = request.Header.Get("Host")
	response, err := http.DefaultClient.Do(request)
	must(s.t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	must(s.t, err)
	got := response.Header.Get("Content-Type") + " " + string(text)
	isMissing := func(part string) bool { return !strings.Contains(got, part) }
	if response.StatusCode != wantStatus || slices.ContainsFunc(wantParts, isMissing) {
		s.t.Errorf("%s = %s %.500s, want %d with %.500s",
			route, response.Status, got, wantStatus, wantParts)
	}
	return string(text)
}

func testLog(t *testing.T) *slog.Logger { return slog.New(slog.NewJSONHandler(t.Output(), nil)) }

func must(t rapid.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
