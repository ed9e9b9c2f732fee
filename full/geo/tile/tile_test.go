package tile_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"dongne/full/geo/outline"
	"dongne/full/geo/outline/outlinetest"
	"dongne/full/geo/plane"
	"dongne/full/geo/region"
	"dongne/full/geo/tile"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"

	"github.com/google/go-cmp/cmp"
)

// testCountry returns a synthetic coverage with a layer of neighborhoods and a layer of districts.
//   - The neighborhoods form a square country. All lakes belong to the first neighborhood.
//   - One more neighborhood is the sea, which fills the rest of the plane.
//   - The last neighborhood has no land.
//   - Each 2×2 group in the country's grid is a district. The sea and the neighborhoods that fill
//     holes have no district.
func testCountry(side, points int) *region.Coverage {
	arcs, seaNumber := outlinetest.Country(rand.New(rand.NewPCG(1, 2)), side, points)
	simplified := make([]region.Arc, len(arcs))
	for i, zooms := range outline.Zooms(arcs) {
		a := region.Arc{Points: arcs[i].Points, Zooms: zooms, Left: arcs[i].Left, Right: arcs[i].Right}
		switch {
		case a.Left == region.None && a.Points[0] == a.Points[len(a.Points)-1]:
			a.Left = 0
		case a.Left == region.None:
			a.Left = int32(seaNumber)
		case a.Right == region.None:
			a.Right = int32(seaNumber)
		}
		simplified[i] = a
	}
	corner := func(x, y int32) plane.Point { return plane.Point{X: x * plane.MaxX, Y: y * plane.MaxY} }
	frame := []plane.Point{corner(-1, -1), corner(1, -1), corner(1, 1), corner(-1, 1), corner(-1, -1)}
	simplified = append(simplified, region.Arc{
		Points: frame, Zooms: make([]uint8, 5), Left: int32(seaNumber), Right: region.None,
	})
	layers := []region.Layer{{Name: "neighbourhood"}, {Name: "district"}}
	for i := range seaNumber + 2 {
		r := region.Region{ID: fmt.Sprintf("r%05d", i), Name: fmt.Sprint("동", i%100), Parent: region.None}
		if i < side*side {
			r.Parent = int32(i/side/2*((side+1)/2) + i%side/2)
		}
		layers[0].Regions = append(layers[0].Regions, r)
	}
	for i := range (side + 1) / 2 * ((side + 1) / 2) {
		layers[1].Regions = append(layers[1].Regions, region.Region{
			ID: fmt.Sprintf("d%05d", i), Name: "구", Parent: region.None,
		})
	}
	c, err := region.New(simplified, layers)
	if err != nil {
		panic(err)
	}
	return c
}

var sharedCountry = sync.OnceValue(func() *region.Coverage { return testCountry(20, testsize.Fewer(100)) })

// The range of coordinates in a tile, including its buffer.
const (
	bufferMin = -64
	bufferMax = 4096 + 64
)

// doubledArea returns twice a ring's area, which is positive if the ring is clockwise on screen.
func doubledArea(ring []point) (sum int) {
	for i, p := range ring {
		q := ring[(i+1)%len(ring)]
		sum += p.x*q.y - q.x*p.y
	}
	return sum
}

// tileAt returns the tile that contains a location, and the location's coordinates in that tile.
func tileAt(lon, lat float64, z int) (x, y int, inside point) {
	size := math.Exp2(float64(z))
	across := (lon + 180) / 360 * size
	down := (1 - math.Asinh(math.Tan(lat*math.Pi/180))/math.Pi) / 2 * size
	return int(across), int(down), point{
		int((across - math.Floor(across)) * 4096), int((down - math.Floor(down)) * 4096),
	}
}

func encode(t testing.TB, c *region.Coverage, layers []int, z, x, y int) []byte {
	t.Helper()
	data, err := tile.Encode(c, layers, z, x, y)
	testcheck.NoError(t, err)
	return data
}

func decodedTile(t *testing.T, c *region.Coverage, z, x, y int) []mvtLayer {
	t.Helper()
	layers, err := decode(encode(t, c, []int{0, 1}, z, x, y))
	if err != nil {
		t.Fatalf("tile %d/%d/%d: %v", z, x, y, err)
	}
	return layers
}

type edge struct{ from, to point }

// countEdges counts each directed edge of a layer, except those along the buffer's boundary. If one
// feature has the same edge in both directions, the two cancel each other. That happens where the
// feature is narrower than one tile unit. countEdges also validates each ring.
func countEdges(t *testing.T, l *mvtLayer) map[edge]int {
	t.Helper()
	all := map[edge]int{}
	for _, f := range l.features {
		counts := map[edge]int{}
		for i, ring := range f.rings {
			if size := doubledArea(ring); size == 0 || i == 0 && size < 0 {
				t.Fatalf("%s %d: ring %d has the area %d, "+
					"want it nonzero, and positive for the first ring",
					l.name, f.id, i, size)
			}
			for j, p := range ring {
				q := ring[(j+1)%len(ring)]
				if p == q || min(p.x, p.y, q.x, q.y) < bufferMin || max(p.x, p.y, q.x, q.y) > bufferMax {
					t.Fatalf("%s %d: ring %d has the empty or out-of-range edge %v to %v",
						l.name, f.id, i, p, q)
				}
				if p.x == q.x && (p.x == bufferMin || p.x == bufferMax) ||
					p.y == q.y && (p.y == bufferMin || p.y == bufferMax) {
					continue
				}
				if counts[edge{q, p}] > 0 {
					counts[edge{q, p}]--
				} else {
					counts[edge{p, q}]++
				}
			}
		}
		for e, n := range counts {
			if n > 0 {
				all[e] += n
			}
		}
	}
	return all
}

// TestNeighborsMatch checks that every edge of a region is also an edge of an adjacent region, in
// the opposite direction. The sea's outer border has no adjacent region, but it is outside the
// tested tiles.
func TestNeighborsMatch(t *testing.T) {
	c := sharedCountry()
	r := rand.New(rand.NewPCG(3, 4))
	for z := 3; z < 20; z++ {
		for range testsize.Fewer(5) {
			x, y, _ := tileAt(127.5+5*r.Float64(), 35+5*r.Float64(), z)
			layers := decodedTile(t, c, z, x, y)
			found := countEdges(t, &layers[0])
			for e, n := range found {
				if n != 1 || found[edge{e.to, e.from}] != 1 {
					t.Fatalf("tile %d/%d/%d: edge %v occurs %d times and its reverse %d times, "+
						"want once each",
						z, x, y, e, n, found[edge{e.to, e.from}])
				}
			}
		}
	}
}

// TestTilesMatch checks that two tiles have the same edges where their buffers overlap.
func TestTilesMatch(t *testing.T) {
	c := sharedCountry()
	r := rand.New(rand.NewPCG(5, 6))
	compared := 0
	for z := range 20 {
		for range testsize.Fewer(5) {
			x, y, _ := tileAt(127.5+5*r.Float64(), 35+5*r.Float64(), z)
			here := decodedTile(t, c, z, x, y)
			for _, offset := range []point{{1, 0}, {0, 1}, {1, 1}} {
				next := decodedTile(t, c, z, (x+offset.x)%(1<<z), y+offset.y)
				for i := range min(len(here), len(next)) {
					want := edgesInOverlap(countEdges(t, &here[i]), offset, point{})
					got := edgesInOverlap(countEdges(t, &next[i]), offset, offset)
					if diff := cmp.Diff(want, got); diff != "" {
						t.Fatalf("tile %d/%d/%d and its neighbor at offset %v have different edges:\n%s",
							z, x, y, offset, diff)
					}
					compared += len(want)
				}
			}
		}
	}
	if compared < testsize.Fewer(1000) {
		t.Errorf("only %d edges were compared, too few for a meaningful test", compared)
	}
}

// TestAntimeridian uses an island that spans the antimeridian. The tiles on both sides must have
// the same edges in their buffers. That also applies at zoom 0, where one tile is on both sides.
func TestAntimeridian(t *testing.T) {
	west, east := int32(plane.MaxX), int32(plane.MinX)
	part := func(a, b, c plane.Point) region.Arc {
		return region.Arc{Points: []plane.Point{a, b, c, a}, Zooms: make([]uint8, 4), Right: region.None}
	}
	c, err := region.New([]region.Arc{
		part(plane.Point{X: west - 4e7, Y: 1e7}, plane.Point{X: west, Y: 2e7}, plane.Point{X: west, Y: 5e7}),
		part(plane.Point{X: east, Y: 5e7}, plane.Point{X: east, Y: 2e7}, plane.Point{X: east + 3e7, Y: 4e7}),
	}, []region.Layer{{Name: "island", Regions: []region.Region{{ID: "a", Parent: region.None}}}})
	testcheck.NoError(t, err)
	for z := range 23 {
		_, y, _ := tileAt(180, 5, z)
		var found [2]map[edge]int
		for i, x := range []int{1<<z - 1, 0} {
			layers, err := decode(encode(t, c, []int{0}, z, x, y))
			if err != nil || len(layers) != 1 || len(layers[0].features) != 1 {
				t.Fatalf("tile %d/%d/%d = %v, %v; want one layer with one feature", z, x, y, layers, err)
			}
			found[i] = edgesInOverlap(countEdges(t, &layers[0]), point{1, 0}, point{i, 0})
		}
		if diff := cmp.Diff(found[0], found[1]); diff != "" || len(found[0]) < 2 {
			t.Errorf("zoom %d: got %d edges, want at least 2 and no difference between the tiles:\n%s",
				z, len(found[0]), diff)
		}
	}
}

// edgesInOverlap returns the edges in the area where the buffers of two adjacent tiles overlap. It
// omits edges along a buffer's boundary. neighborOffset is the position of the second tile relative
// to the first, in tiles. ownerOffset selects the tile that the given edges come from: zero for the
// first, or neighborOffset for the second. The result is in the first tile's coordinates.
func edgesInOverlap(edges map[edge]int, neighborOffset, ownerOffset point) map[edge]int {
	found := map[edge]int{}
	west, north := bufferMin+4096*neighborOffset.x, bufferMin+4096*neighborOffset.y
	for e, n := range edges {
		for _, p := range []*point{&e.from, &e.to} {
			p.x, p.y = p.x+4096*ownerOffset.x, p.y+4096*ownerOffset.y
		}
		minX, maxX := min(e.from.x, e.to.x), max(e.from.x, e.to.x)
		minY, maxY := min(e.from.y, e.to.y), max(e.from.y, e.to.y)
		onVerticalSide := minX == maxX && (minX == west || minX == bufferMax)
		onHorizontalSide := minY == maxY && (minY == north || minY == bufferMax)
		inside := minX >= west && minY >= north && maxX <= bufferMax && maxY <= bufferMax
		if inside && !onVerticalSide && !onHorizontalSide {
			found[e] = n
		}
	}
	return found
}

// TestTilesAgreeWithLocate checks that a point away from the borders is in its region's polygon,
// and in no other.
func TestTilesAgreeWithLocate(t *testing.T) {
	c := sharedCountry()
	r := rand.New(rand.NewPCG(7, 8))
	checked := 0
	for i := range 100 {
		z := i % 20
		lon, lat, width := 127+6*r.Float64(), 34.5+6*r.Float64(), 360/math.Exp2(float64(z))
		x, y, _ := tileAt(lon, lat, z)
		layers := decodedTile(t, c, z, x, y)
		for range 50 {
			lon, lat := lon+width*(r.Float64()-0.5), max(-80, min(80, lat+width*(r.Float64()-0.5)))
			px, py, inside := tileAt(lon, lat, z)
			place, pixel := plane.At(lon, lat), 40075017/512/math.Exp2(float64(z))
			if px != x || py != y || c.ToBorder(place) < 2*pixel {
				continue
			}
			checked++
			for number, l := range c.Layers() {
				want := []uint64(nil)
				if region := c.Ancestor(number, c.Locate(place)); region >= 0 {
					want = []uint64{uint64(region) + 1}
				}
				if got := featuresAt(layers, l.Name, inside); !slices.Equal(got, want) {
					t.Fatalf("tile %d/%d/%d: %v is in %s %v, want %v", z, x, y, inside, l.Name, got, want)
				}
			}
		}
	}
	if checked < 500 {
		t.Errorf("only %d points were checked, want at least 500", checked)
	}
}

// featuresAt returns the IDs of the features of a layer that contain p.
func featuresAt(layers []mvtLayer, name string, p point) (ids []uint64) {
	for _, l := range layers {
		for _, f := range l.features {
			in := false
			for _, ring := range f.rings {
				for i, a := range ring {
					b := ring[(i+1)%len(ring)]
					// Even-odd rule: count the edges that cross the ray from p to the east.
					if (a.y <= p.y) != (b.y <= p.y) &&
						(p.x-a.x)*(b.y-a.y)*(b.y-a.y) < (b.x-a.x)*(p.y-a.y)*(b.y-a.y) {
						in = !in
					}
				}
			}
			if in && l.name == name {
				ids = append(ids, f.id)
			}
		}
	}
	return ids
}

func TestAttributes(t *testing.T) {
	c := sharedCountry()
	// The tile 5/27/12 shows the country.
	for i, l := range decodedTile(t, c, 5, 27, 12) {
		want := c.Layers()[i]
		if l.name != want.Name {
			t.Errorf("layer %d is %q, want %q", i, l.name, want.Name)
		}
		for _, f := range l.features {
			r := want.Regions[f.id-1]
			attributes := map[string]string{"id": r.ID, "name": r.Name}
			if r.Parent != region.None {
				attributes["parent"] = c.Layers()[i+1].Regions[r.Parent].ID
			}
			if diff := cmp.Diff(attributes, f.attributes); diff != "" {
				t.Errorf("%s %d mismatch (-want +got)\n%s", l.name, f.id, diff)
			}
		}
	}
	// The tile 5/3/3 is far from the country, so it has no district.
	if got := encode(t, c, []int{1}, 5, 3, 3); len(got) > 0 {
		t.Errorf("a tile without land has %d bytes, want 0", len(got))
	}
}

// TestDecoderRejectsInvalidTiles checks the test decoder that the other tests rely on.
func TestDecoderRejectsInvalidTiles(t *testing.T) {
	good := encode(t, sharedCountry(), []int{1}, 10, 880, 400)
	if len(good) < 100 {
		t.Fatalf("the sample tile has %d bytes, want at least 100", len(good))
	}
	for size := 1; size < len(good); size++ {
		if _, err := decode(good[:size]); err == nil {
			t.Fatalf("decode accepted the first %d of %d bytes, want an error", size, len(good))
		}
	}
	for _, commands := range []string{
		"\x09\x00\x00\x0f",                 // no LineTo
		"\x09\x00\x00\x0a\x02\x02\x0f",     // only two points
		"\x09\x00\x00\x12\x02\x00\x00\x02", // no ClosePath
		"\x12\x02\x00\x00\x02\x0f",         // no MoveTo
	} {
		if rings, err := decodeRings([]byte(commands)); err == nil {
			t.Errorf("decodeRings(%q) = %v, want an error", commands, rings)
		}
	}
}
