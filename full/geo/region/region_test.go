package region_test

import (
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"testing"

	"dongne/full/geo/plane"
	"dongne/full/geo/region"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
)

// A patchGrid is a grid of irregular quadrilaterals, each of which belongs to a random region or to
// none.
type patchGrid struct {
	columns, rows int
	owners        []int32 // the region of each patch
	corners       []plane.Point
	arcs          []region.Arc
	*region.Coverage
}

func (q *patchGrid) corner(x, y int) plane.Point { return q.corners[y*(q.columns+1)+x] }

func (q *patchGrid) owner(x, y int) int32 {
	if x < 0 || y < 0 || x >= q.columns || y >= q.rows {
		return region.None
	}
	return q.owners[y*q.columns+x]
}

// newPatchGrid returns a random patchGrid whose patches are about width units wide. Each corner is
// displaced by at most a quarter of that width, so no edges cross.
func newPatchGrid(t *testing.T, rng *rand.Rand, columns, rows, regions int, width int32) *patchGrid {
	t.Helper()
	q := &patchGrid{columns: columns, rows: rows}
	for y := range rows + 1 {
		for x := range columns + 1 {
			jitter := func() int32 { return rng.Int32N(width/2+1) - width/4 }
			q.corners = append(q.corners, plane.Point{
				X: int32(x-columns/2)*width + jitter(), Y: int32(y-rows/2)*width + jitter(),
			})
		}
	}
	for range columns * rows {
		q.owners = append(q.owners, rng.Int32N(int32(regions)+1)-1)
	}
	addBorder := func(a, b plane.Point, left, right int32) {
		if left == right {
			return
		}
		if rng.IntN(2) == 0 {
			a, b, left, right = b, a, right, left
		}
		q.arcs = append(q.arcs, region.Arc{
			Points: []plane.Point{a, b}, Zooms: []uint8{0, 0}, Left: left, Right: right,
		})
	}
	for y := range rows + 1 {
		for x := range columns + 1 {
			if x < columns {
				addBorder(q.corner(x, y), q.corner(x+1, y), q.owner(x, y), q.owner(x, y-1))
			}
			if y < rows {
				addBorder(q.corner(x, y), q.corner(x, y+1), q.owner(x-1, y), q.owner(x, y))
			}
		}
	}
	q.joinArcs(rng)
	rng.Shuffle(len(q.arcs), func(i, j int) { q.arcs[i], q.arcs[j] = q.arcs[j], q.arcs[i] })
	layers := []region.Layer{{Name: "patch"}, {Name: "half"}}
	// A third of the regions are in each of the two halves, and the last third has no parent.
	for i := range regions {
		layers[0].Regions = append(layers[0].Regions, region.Region{
			ID: fmt.Sprintf("p%03d", i), Parent: int32(i % 3),
		})
		if layers[0].Regions[i].Parent == 2 {
			layers[0].Regions[i].Parent = region.None
		}
	}
	for i := range 2 {
		layers[1].Regions = append(layers[1].Regions, region.Region{ID: fmt.Sprint(i), Parent: region.None})
	}
	var err error
	if q.Coverage, err = region.New(q.arcs, layers); err != nil {
		t.Fatal(err)
	}
	return q
}

// joinArcs concatenates most arcs that continue each other, and randomly leaves some separate.
func (q *patchGrid) joinArcs(rng *rand.Rand) {
	arcsAt := map[plane.Point][]int{}
	for i, a := range q.arcs {
		arcsAt[a.Points[0]] = append(arcsAt[a.Points[0]], i)
		arcsAt[a.Points[1]] = append(arcsAt[a.Points[1]], i)
	}
	merged := make([]bool, len(q.arcs))
	for i := range q.arcs {
		for a := &q.arcs[i]; !merged[i]; {
			end := a.Points[len(a.Points)-1]
			next := -1
			for _, j := range arcsAt[end] {
				b := q.arcs[j]
				if j != i && !merged[j] && len(b.Points) == 2 && b.Points[0] == end &&
					a.Left == b.Left && a.Right == b.Right && len(arcsAt[end]) == 2 {
					next = j
				}
			}
			if next < 0 || rng.IntN(10) == 0 || end == a.Points[0] {
				break
			}
			merged[next] = true
			a.Points, a.Zooms = append(a.Points, q.arcs[next].Points[1]), append(a.Zooms, 0)
		}
	}
	kept := q.arcs[:0]
	for i, a := range q.arcs {
		if !merged[i] {
			kept = append(kept, a)
		}
	}
	q.arcs = kept
}

// locateExactly finds the region of p by ray casting with rational numbers. A point on a border is
// treated as if it were moved slightly east, and then north by a much smaller distance. The test
// fails if two regions contain p.
func (q *patchGrid) locateExactly(t *testing.T, p plane.Point) int32 {
	t.Helper()
	odd := map[int32]bool{}
	for _, a := range q.arcs {
		for i, b := range a.Points[1:] {
			a0 := a.Points[i]
			if a0.Y > b.Y {
				a0, b = b, a0
			}
			if p.Y < a0.Y || p.Y >= b.Y {
				continue
			}
			x := big.NewRat(int64(p.Y)-int64(a0.Y), int64(b.Y)-int64(a0.Y))
			x.Mul(x, new(big.Rat).SetInt64(int64(b.X)-int64(a0.X)))
			x.Add(x, new(big.Rat).SetInt64(int64(a0.X)))
			if x.Cmp(new(big.Rat).SetInt64(int64(p.X))) <= 0 {
				odd[a.Left], odd[a.Right] = !odd[a.Left], !odd[a.Right]
			}
		}
	}
	found := int32(region.None)
	for r, isOdd := range odd {
		if r != region.None && isOdd {
			if found != region.None {
				t.Fatalf("%v belongs to regions %d and %d", p, r, found)
			}
			found = r
		}
	}
	return found
}

// forRandomGrids runs test on random grids of many sizes.
func forRandomGrids(t *testing.T, test func(t *testing.T, rng *rand.Rand, q *patchGrid)) {
	for _, seed := range testsize.Seeds(t, 5, 500) {
		rng := rand.New(rand.NewPCG(seed, 0))
		width := []int32{4, 8, 100, 1e4, 1e6, 5e7}[rng.IntN(6)]
		q := newPatchGrid(t, rng, 1+rng.IntN(12), 1+rng.IntN(12), 1+rng.IntN(9), width)
		test(t, rng, q)
		if t.Failed() {
			t.Fatalf("replay with DONGNE_SEED=%d", seed)
		}
	}
}

// TestLocateMatchesRayCasting locates the vertices, the midpoints of the edges, points right next
// to both of those, and some arbitrary points. DONGNE_SEEDS sets the number of grids.
func TestLocateMatchesRayCasting(t *testing.T) {
	forRandomGrids(t, func(t *testing.T, rng *rand.Rand, q *patchGrid) {
		var points []plane.Point
		for _, a := range q.arcs {
			for i, b := range a.Points[1:] {
				a := a.Points[i]
				points = append(points, a, b, plane.Midpoint(a, b))
			}
		}
		for _, p := range points {
			points = append(points, plane.Point{X: p.X + rng.Int32N(3) - 1, Y: p.Y + rng.Int32N(3) - 1})
		}
		for _, c := range q.corners {
			points = append(points, plane.Point{X: c.X/2 + rng.Int32N(9), Y: c.Y/3 + rng.Int32N(9)})
		}
		points = append(points, plane.Point{X: math.MinInt32, Y: 0},
			plane.Point{X: math.MaxInt32, Y: math.MaxInt32})
		rng.Shuffle(len(points), func(i, j int) { points[i], points[j] = points[j], points[i] })
		for _, p := range points[:min(len(points), 500)] {
			if got, want := q.Locate(p), q.locateExactly(t, p); got != want {
				t.Fatalf("Locate(%v) = %d, want %d", p, got, want)
			}
		}
	})
}

// TestPolygonsCoverTheirPatches checks the area of each region, the direction of each ring, and
// that no ring touches itself.
func TestPolygonsCoverTheirPatches(t *testing.T) {
	forRandomGrids(t, func(t *testing.T, _ *rand.Rand, q *patchGrid) {
		for layer, l := range q.Layers() {
			for r := range int32(len(l.Regions)) {
				size, want := 0.0, 0.0
				for _, p := range q.Polygons(layer, r) {
					for i, ring := range p {
						points := q.AppendRing(nil, ring, region.MaxZoom)
						ringArea := doubledRingArea(points)
						size += ringArea
						if (ringArea > 0) != (i == 0) {
							t.Errorf("ring %d has the signed area %v, want it positive only for the shell",
								i, ringArea)
						}
						slices.SortFunc(points, plane.Point.Compare)
						if len(slices.Compact(slices.Clone(points))) != len(points)-1 {
							t.Errorf("ring visits a point twice: %v", points)
						}
					}
				}
				for i, owner := range q.owners {
					if x, y := i%q.columns, i/q.columns; owner != region.None && q.Ancestor(layer, owner) == r {
						want += doubledRingArea([]plane.Point{
							q.corner(x, y), q.corner(x+1, y), q.corner(x+1, y+1), q.corner(x, y+1), q.corner(x, y),
						})
					}
				}
				if !nearlyEqual(size, want) {
					t.Errorf("region %d of layer %d has the area %v, want %v", r, layer, size, want)
				}
				if f := q.Measurements(layer, r); want > 0 && f.Area <= 0 {
					t.Errorf("Measurements.Area = %v, want a positive area", f.Area)
				}
			}
		}
	})
}

func doubledRingArea(ring []plane.Point) (size float64) {
	for i, b := range ring[1:] {
		size += float64(int64(ring[i].X)*int64(b.Y) - int64(b.X)*int64(ring[i].Y))
	}
	return size
}

// TestNearMatchesBruteForce compares ToBorder and Near with the distances to all edges.
func TestNearMatchesBruteForce(t *testing.T) {
	forRandomGrids(t, func(t *testing.T, rng *rand.Rand, q *patchGrid) {
		for range 20 {
			p := q.corners[rng.IntN(len(q.corners))]
			if rng.IntN(4) > 0 {
				p = plane.Point{X: p.X/2 + rng.Int32N(5), Y: p.Y/2 + rng.Int32N(5)}
			}
			distances := map[int32]float64{} // by region
			border, onBorder := math.Inf(1), false
			for _, a := range q.arcs {
				for i, b := range a.Points[1:] {
					a0 := a.Points[i]
					onBorder = onBorder || plane.Orient(a0, b, p) == 0 && plane.EmptyBox.Add(a0, b).Contains(p)
					d := metersToEdge(p, a0, b)
					border = min(border, d)
					for _, r := range []int32{a.Left, a.Right} {
						if known, ok := distances[r]; r != region.None && (!ok || d < known) {
							distances[r] = d
						}
					}
				}
			}
			if got := q.ToBorder(p); (got == 0) != onBorder || !nearlyEqual(got, border) {
				t.Fatalf("ToBorder(%v) = %v, want %v (on a border: %v)", p, got, border, onBorder)
			}
			if r := q.Locate(p); r != region.None {
				distances[r] = 0
			}
			radius := border * 3
			got := q.Near(0, p, radius)
			for i, n := range got {
				if !nearlyEqual(n.Meters, distances[n.Region]) || i > 0 && n.Meters < got[i-1].Meters {
					t.Fatalf("Near(%v) = %+v, want these distances in ascending order: %v",
						p, got, distances)
				}
				delete(distances, n.Region)
			}
			for r, d := range distances {
				if d < radius*0.999 {
					t.Fatalf("Near(%v, %v) omits region %d, which is %v m away", p, radius, r, d)
				}
			}
		}
	})
}

func nearlyEqual(a, b float64) bool { return a == b || math.Abs(a-b) <= 1e-6+1e-6*max(a, b) }

// metersToEdge returns the distance from p to the edge ab, in the tangent plane at p.
func metersToEdge(p, a, b plane.Point) float64 {
	const unit = 6371008.8 * math.Pi / 180 / plane.Unit
	lonScale := math.Cos(float64(p.Y) / plane.Unit * math.Pi / 180)
	ax, ay := (float64(a.X)-float64(p.X))*lonScale, float64(a.Y)-float64(p.Y)
	bx, by := (float64(b.X)-float64(p.X))*lonScale, float64(b.Y)-float64(p.Y)
	along := -(ax*(bx-ax) + ay*(by-ay)) / ((bx-ax)*(bx-ax) + (by-ay)*(by-ay))
	along = max(0, min(1, along))
	return math.Hypot(ax+along*(bx-ax), ay+along*(by-ay)) * unit
}

// TestNeighborsAreSymmetric checks that two regions with a shared border list each other, with the
// same length.
func TestNeighborsAreSymmetric(t *testing.T) {
	forRandomGrids(t, func(t *testing.T, _ *rand.Rand, q *patchGrid) {
		for layer, l := range q.Layers() {
			want := map[[2]int32]bool{}
			for _, a := range q.arcs {
				left, right := q.Ancestor(layer, a.Left), q.Ancestor(layer, a.Right)
				if left != right && left != region.None && right != region.None {
					want[[2]int32{left, right}], want[[2]int32{right, left}] = true, true
				}
			}
			shared := map[[2]int32]float64{}
			for r := range int32(len(l.Regions)) {
				for _, n := range q.Neighbors(layer, r) {
					shared[[2]int32{r, n.Region}] = n.Meters
				}
			}
			for pair, length := range shared {
				if !want[pair] || !nearlyEqual(length, shared[[2]int32{pair[1], pair[0]}]) || length <= 0 {
					t.Errorf("Neighbors: regions %v share %v m, "+
						"want adjacent regions with the same positive length both ways",
						pair, length)
				}
			}
			if len(shared) != len(want) {
				t.Errorf("layer %d has %d pairs of neighbors, want %d", layer, len(shared), len(want))
			}
		}
	})
}

func TestUnclosedBorderIsRejected(t *testing.T) {
	arcs := []region.Arc{
		{
			Points: []plane.Point{{X: 0, Y: 0}, {X: 9, Y: 0}, {X: 9, Y: 9}}, Zooms: []uint8{0, 0, 0},
			Left: 0, Right: region.None,
		},
		{Points: []plane.Point{{X: 9, Y: 9}, {X: 0, Y: 1}}, Zooms: []uint8{0, 0}, Left: 0, Right: region.None},
	}
	layers := []region.Layer{{Name: "town", Regions: []region.Region{{ID: "a", Parent: region.None}}}}
	for _, arcs := range [][]region.Arc{arcs, arcs[:1], arcs[1:]} {
		_, err := region.New(arcs, layers)
		if err == nil || err.Error() != `region: the border of town "a" does not close` {
			t.Errorf("New(%v) = %v, want an error that the border does not close", arcs, err)
		}
	}
}

// TestCentroidAcrossAntimeridian checks that the centroid of islands on both sides of the
// antimeridian is between them, and not on the other side of the Earth.
func TestCentroidAcrossAntimeridian(t *testing.T) {
	squareArc := func(west, east int32) region.Arc {
		corners := []plane.Point{{X: west}, {X: east}, {X: east, Y: 1e7}, {X: west, Y: 1e7}, {X: west}}
		return region.Arc{Points: corners, Zooms: make([]uint8, 5), Left: 0, Right: region.None}
	}
	arcs := []region.Arc{squareArc(plane.MaxX-3e7, plane.MaxX), squareArc(plane.MinX, plane.MinX+1e7)}
	layer := region.Layer{Name: "island", Regions: []region.Region{{ID: "a", Parent: region.None}}}
	c, err := region.New(arcs, []region.Layer{layer})
	testcheck.NoError(t, err)
	if lon, lat := c.Measurements(0, 0).Centroid.LonLat(); lon != 179 || lat != 0.5 {
		t.Errorf("Centroid = %v, %v; want 179, 0.5", lon, lat)
	}
}
