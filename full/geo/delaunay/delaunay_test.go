package delaunay

import (
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"testing"

	"dongne/full/geo/plane"
	"dongne/full/internal/testsize"
)

// randomPoints returns random points in a box. In a small box, many points are equal, on one line,
// or on one circle.
func randomPoints(r *rand.Rand, n int, width, height uint32) []plane.Point {
	points := make([]plane.Point, n)
	for i := range points {
		points[i] = plane.Point{
			X: int32(int64(r.Uint32N(width+1)) - int64(width/2)),
			Y: int32(int64(r.Uint32N(height+1)) - int64(height/2)),
		}
	}
	return points
}

// inCircleSign returns the sign of the in-circle determinant (Guibas and Stolfi 1985), computed
// with arbitrary precision.
func inCircleSign(a, b, c, p plane.Point) int {
	row := func(q plane.Point) (x, y, s *big.Int) {
		x, y = big.NewInt(int64(q.X)-int64(p.X)), big.NewInt(int64(q.Y)-int64(p.Y))
		s = new(big.Int).Add(new(big.Int).Mul(x, x), new(big.Int).Mul(y, y))
		return x, y, s
	}
	ax, ay, as := row(a)
	bx, by, bs := row(b)
	cx, cy, cs := row(c)
	sum := new(big.Int)
	for _, f := range [][3]*big.Int{{ax, by, cs}, {ay, bs, cx}, {as, bx, cy}} {
		sum.Add(sum, new(big.Int).Mul(new(big.Int).Mul(f[0], f[1]), f[2]))
	}
	for _, f := range [][3]*big.Int{{as, by, cx}, {ax, bs, cy}, {ay, bx, cs}} {
		sum.Sub(sum, new(big.Int).Mul(new(big.Int).Mul(f[0], f[1]), f[2]))
	}
	return sum.Sign()
}

// findViolation checks that t is a Delaunay triangulation, using the given inCircle function. It
// returns a description of the first violation, or "" if there is none.
func findViolation(t *Triangulation, inCircle func(a, b, c, p plane.Point) bool) string {
	triangles, area, hull := len(t.From)/3, new(big.Int), 0
	for e := range int32(len(t.From)) {
		a, b, c := t.Points[t.From[e]], t.Points[t.From[Next(e)]], t.Points[t.From[previous(e)]]
		if plane.Orient(a, b, c) <= 0 {
			return fmt.Sprintf("triangle %d is not counterclockwise: %v %v %v", e/3, a, b, c)
		}
		f := t.Twin[e]
		if f == None {
			hull++
			area.Add(area, new(big.Int).Sub(new(big.Int).Mul(big.NewInt(int64(a.X)), big.NewInt(int64(b.Y))),
				new(big.Int).Mul(big.NewInt(int64(a.Y)), big.NewInt(int64(b.X)))))
			continue
		}
		if t.Twin[f] != e || t.From[f] != t.From[Next(e)] || t.From[Next(f)] != t.From[e] {
			return fmt.Sprintf("half-edge %d has the inconsistent twin %d", e, f)
		}
		if inCircle(a, b, c, t.Points[t.From[previous(f)]]) {
			return fmt.Sprintf("the circumcircle of triangle %d contains point %d", e/3, t.From[previous(f)])
		}
	}
	distinct, used := slices.Clone(t.Points), 0
	slices.SortFunc(distinct, plane.Point.Compare)
	distinct = slices.Compact(distinct)
	for p, e := range t.Out {
		if e != None {
			used++
			if t.From[e] != int32(p) {
				return fmt.Sprintf("half-edge %d does not begin at point %d", e, p)
			}
		}
	}
	for e := range int32(len(t.From)) { // the triangles' areas must add up to the hull's
		if e%3 == 0 {
			area.Sub(area, big.NewInt(cross(t.Points[t.From[e]], t.Points[t.From[e+1]], t.Points[t.From[e+2]])))
		}
	}
	switch {
	case area.Sign() != 0:
		return "the triangles do not fill the hull"
	case triangles > 0 && (used != len(distinct) || triangles != 2*len(distinct)-2-hull):
		return fmt.Sprintf("%d triangles, %d edges on the hull and %d of %d points used",
			triangles, hull, used, len(distinct))
	case triangles == 0 && !areCollinear(distinct):
		return "no triangles, although the points are not collinear"
	}
	return ""
}

func areCollinear(distinct []plane.Point) bool {
	return len(distinct) < 3 || !slices.ContainsFunc(distinct, func(p plane.Point) bool {
		return plane.Orient(distinct[0], distinct[1], p) != 0
	})
}

func exactInCircle(a, b, c, p plane.Point) bool { return inCircleSign(a, b, c, p) > 0 }

func TestCirclesAreEmpty(t *testing.T) {
	for _, box := range [][2]uint32{
		{1, 1}, {2, 3}, {8, 8}, {40, 0}, {40, 1}, {1000, 1000}, {1 << 20, 1 << 20}, {3_600_000_000, 1_800_000_000},
	} {
		for seed := range uint64(testsize.Fewer(300)) {
			r := rand.New(rand.NewPCG(seed, 1))
			points := randomPoints(r, r.IntN(60), box[0], box[1])
			if problem := findViolation(New(points), exactInCircle); problem != "" {
				t.Fatalf("seed %d, box %d: %s", seed, box, problem)
			}
		}
	}
	points := randomPoints(rand.New(rand.NewPCG(1, 1)), 20_000, 5_000_000, 200)
	if problem := findViolation(New(points), inCircle); problem != "" {
		t.Errorf("New with 20,000 points in a thin box: %s", problem)
	}
	if findViolation(New(points), func(a, b, c, p plane.Point) bool { return !exactInCircle(a, b, c, p) }) == "" {
		t.Error("findViolation with an inverted predicate found nothing, want a violation")
	}
}

// TestInCircleIsExact uses huge coordinates and nearly cocircular points, where rounding errors
// would change the result.
func TestInCircleIsExact(t *testing.T) {
	for seed := range uint64(testsize.Fewer(20_000)) {
		r := rand.New(rand.NewPCG(seed, 2))
		width := uint32(1) << (1 + r.IntN(31))
		p := randomPoints(r, 4, min(width, 3_600_000_000), min(width, 1_800_000_000))
		// For even seeds, use the corners of a rotated square, which are on one circle. Move the
		// last corner by -1, 0 or 1 unit along the x axis.
		if seed%2 == 0 {
			x, y := p[0].X/4, p[0].Y/4
			p = []plane.Point{{X: x, Y: y}, {X: -y, Y: x}, {X: -x, Y: -y}, {X: y + int32(seed/2%3) - 1, Y: -x}}
		}
		if plane.Orient(p[0], p[1], p[2]) < 0 {
			p[0], p[1] = p[1], p[0]
		}
		if got, want := inCircle(p[0], p[1], p[2], p[3]), exactInCircle(p[0], p[1], p[2], p[3]); got != want {
			t.Fatalf("seed %d: inCircle(%v) = %v, want %v", seed, p, got, want)
		}
	}
}

// TestCellsFillTheBox checks that the Voronoi cells cover a box, and that no corner of a cell is
// closer to another point than to the cell's own point.
func TestCellsFillTheBox(t *testing.T) {
	for seed := range uint64(100) {
		r := rand.New(rand.NewPCG(seed, 3))
		points := randomPoints(r, 3+r.IntN(60), 1000, 1000)
		box := plane.Box{Min: plane.Point{X: -3000, Y: -700}, Max: plane.Point{X: 300, Y: 2000}}
		triangles, area := New(points), int64(0)
		for p := range points {
			cell := triangles.Cell(int32(p), box)
			for i, corner := range cell {
				area += cross(cell[0], cell[i], cell[(i+1)%len(cell)])
				for _, q := range points {
					toOwn := math.Sqrt(float64(squaredDistance(corner, points[p])))
					toOther := math.Sqrt(float64(squaredDistance(corner, q)))
					if toOwn > toOther+2 { // corners are rounded to the grid
						t.Fatalf("seed %d: %v is a corner of the cell of %v, but is closer to %v",
							seed, corner, points[p], q)
					}
				}
			}
		}
		want := int64(2 * 3300 * 2700) // twice the area of the box, because cross doubles areas
		if len(triangles.From) > 0 && math.Abs(float64(area-want)) > 0.005*float64(want) {
			t.Errorf("seed %d: the cells have an area of %d, want %d", seed, area/2, want/2)
		}
	}
}
