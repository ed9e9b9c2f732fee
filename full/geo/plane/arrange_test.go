package plane

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
)

// smallGrid is a grid size so small that random lines often overlap, touch and share points.
const smallGrid = 8

// randomLines usually returns a few polylines and polygons, most of which cross themselves.
// Sometimes it returns many triangles instead, most of which are disjoint. Each line's Area is
// between -1 (NoArea) and 2.
func randomLines(r *rand.Rand, size int32) []Line {
	if r.IntN(16) == 0 {
		return randomTriangles(r, size)
	}
	lines := make([]Line, 1+r.IntN(5))
	for i := range lines {
		l := Line{Area: int32(r.IntN(4)) - 1}
		for range 2 + r.IntN(6) {
			l.Points = append(l.Points, Point{r.Int32N(size + 1), r.Int32N(size + 1)})
		}
		if l.Area != NoArea {
			l.Points = append(l.Points, l.Points[0])
		}
		lines[i] = l
	}
	return lines
}

func randomTriangles(r *rand.Rand, size int32) (lines []Line) {
	for range 20 {
		x, y, width := r.Int32N(4*size), r.Int32N(4*size), 2+r.Int32N(2*size)
		corner := func() Point { return Point{x + r.Int32N(width), y + r.Int32N(width)} }
		a := corner()
		lines = append(lines, Line{[]Point{a, corner(), corner(), a}, int32(r.IntN(4)) - 1})
	}
	return lines
}

func mustArrange(t testing.TB, lines []Line) *Arrangement {
	t.Helper()
	a, err := Arrange(lines)
	testcheck.NoError(t, err)
	return a
}

// forRandomArrangements calls check for the given number of random arrangements, and prints the
// seed of a failure.
func forRandomArrangements(
	t *testing.T, count int, check func(t *testing.T, r *rand.Rand, lines []Line, a *Arrangement),
) {
	t.Helper()
	for seed := range uint64(count) {
		r := rand.New(rand.NewPCG(seed, 0))
		lines := randomLines(r, 2+int32(seed%(smallGrid-1)))
		check(t, r, lines, mustArrange(t, lines))
		if t.Failed() {
			t.Fatalf("failed for seed %d with lines %v", seed, lines)
		}
	}
}

// planarityViolation describes the first invariant that the points and edges violate, or returns
// "".
func planarityViolation(a *Arrangement) string {
	if !slices.IsSortedFunc(a.Points, Point.Compare) ||
		len(slices.Compact(slices.Clone(a.Points))) != len(a.Points) {
		return "points are not ascending"
	}
	order := func(e, f Edge) int { return cmp.Or(cmp.Compare(e.From, f.From), cmp.Compare(e.To, f.To)) }
	for i, e := range a.Edges {
		if e.From >= e.To || i > 0 && order(a.Edges[i-1], e) >= 0 {
			return "edges are not ascending"
		}
		s := segment{from: a.Points[e.From], to: a.Points[e.To]}
		for p, at := range a.Points {
			if int32(p) != e.From && int32(p) != e.To && Orient(s.from, s.to, at) == 0 && s.box().Contains(at) {
				return "a point lies on an edge"
			}
		}
		for _, f := range a.Edges[:i] {
			if s.crosses(&segment{from: a.Points[f.From], to: a.Points[f.To]}) {
				return "edges cross"
			}
		}
	}
	return ""
}

func TestArrangementIsPlanar(t *testing.T) {
	forRandomArrangements(t, testsize.Fewer(5000),
		func(t *testing.T, _ *rand.Rand, _ []Line, a *Arrangement) { checkPlanar(t, a) })
	checkPlanar(t, mustArrange(t, nil))
	// As a control, planarityViolation must find each kind of defect.
	square := []Point{{0, 0}, {0, 2}, {2, 0}, {2, 2}}
	for want, a := range map[string]*Arrangement{
		"edges cross":              {Points: square, Edges: []Edge{{From: 0, To: 3}, {From: 1, To: 2}}},
		"a point lies on an edge":  {Points: []Point{{0, 0}, {1, 1}, {2, 2}}, Edges: []Edge{{From: 0, To: 2}}},
		"edges are not ascending":  {Points: square, Edges: []Edge{{From: 1, To: 2}, {From: 1, To: 2}}},
		"points are not ascending": {Points: []Point{{0, 0}, {0, 0}}},
	} {
		if got := planarityViolation(a); got != want {
			t.Errorf("planarityViolation(%v) = %q, want %q", a, got, want)
		}
	}
}

func checkPlanar(t *testing.T, a *Arrangement) {
	t.Helper()
	if violation := planarityViolation(a); violation != "" {
		t.Errorf("planarityViolation = %q, want none", violation)
	}
	if got, want := len(a.Points)-len(a.Edges)+len(a.Faces), 1+countComponents(a); got != want {
		t.Errorf("points - edges + faces = %d, want %d (Euler's formula)", got, want)
	}
}

// TestArrangeFarApart uses coordinates from the entire plane, where products can overflow.
func TestArrangeFarApart(t *testing.T) {
	for seed := range uint64(testsize.Fewer(300)) {
		r := rand.New(rand.NewPCG(seed, 1))
		var lines []Line
		for i := range int32(3) {
			l := Line{Area: i}
			for range 8 {
				mode := anywhere + r.IntN(2) // anywhere or nearCorner
				l.Points = append(l.Points, randomPoint(r, mode))
			}
			l.Points = append(l.Points, l.Points[0])
			lines = append(lines, l)
		}
		a := mustArrange(t, lines)
		checkPlanar(t, a)
		for _, f := range a.Faces[1:] {
			if f.Size <= 0 || f.Size > 2*MaxX*2*MaxY {
				t.Errorf("face size = %g, want it positive and at most the size of the plane", f.Size)
			}
		}
		if t.Failed() {
			t.Fatalf("failed for seed %d", seed)
		}
	}
}

// countComponents returns the number of connected groups of edges.
func countComponents(a *Arrangement) int {
	component := make([]int, len(a.Points))
	for i := range component {
		component[i] = i
	}
	count := len(component)
	for _, e := range a.Edges {
		if from, to := component[e.From], component[e.To]; from != to {
			count--
			for i := range component {
				if component[i] == from {
					component[i] = to
				}
			}
		}
	}
	return count
}

// A probe is a location right next to an edge. On a small grid, it is so close that no other edge
// or point can be between the probe and its edge.
type probe struct{ x, y float64 }

// probeBeside returns a probe to the left of the edge pq if side is 1, or to its right if side is
// -1.
func probeBeside(p, q Point, side float64) probe {
	const offset = 1e-4
	// The probe is not exactly halfway along the edge, so that no grid point is directly above or
	// below it.
	const middle = 0.5123
	dx, dy := float64(q.X-p.X), float64(q.Y-p.Y)
	return probe{float64(p.X) + dx*middle - side*offset*dy, float64(p.Y) + dy*middle + side*offset*dx}
}

// distanceAbove reports whether s is directly above the edge pq, and by how much.
func (s probe) distanceAbove(p, q Point) (distance float64, isAbove bool) {
	if q.X < p.X {
		p, q = q, p
	}
	if s.x <= float64(p.X) || s.x > float64(q.X) {
		return 0, false
	}
	y := float64(p.Y) + (s.x-float64(p.X))*float64(q.Y-p.Y)/float64(q.X-p.X)
	return s.y - y, y < s.y
}

// areasAt returns the areas that contain s. It computes each line's winding number from the edges
// below s.
func areasAt(lines []Line, s probe) (areas []int32) {
	odd := map[int32]bool{}
	for _, l := range lines {
		winding := 0
		for i := 1; i < len(l.Points) && l.Area != NoArea; i++ {
			if _, isAbove := s.distanceAbove(l.Points[i-1], l.Points[i]); isAbove {
				winding += cmp.Compare(l.Points[i].X, l.Points[i-1].X)
			}
		}
		if winding != 0 {
			odd[l.Area] = !odd[l.Area]
		}
	}
	for area := range int32(4) {
		if odd[area] {
			areas = append(areas, area)
		}
	}
	return areas
}

// faceAt returns the face that contains s, which is the face above the nearest edge below s.
func faceAt(a *Arrangement, s probe) (face int32) {
	nearest := 1e9
	for _, e := range a.Edges {
		if distance, isAbove := s.distanceAbove(a.Points[e.From], a.Points[e.To]); isAbove && distance < nearest {
			nearest, face = distance, e.Left
		}
	}
	return face
}

func TestFacesMatchRayCasting(t *testing.T) {
	unmoved := 0
	forRandomArrangements(t, testsize.Fewer(5000), func(t *testing.T, _ *rand.Rand, lines []Line, a *Arrangement) {
		isUnmoved := !slices.ContainsFunc(lines, func(l Line) bool { return isMovedBySnapping(l, a.Points) })
		if isUnmoved {
			unmoved++
		}
		for _, e := range a.Edges {
			for side, face := range map[float64]int32{1: e.Left, -1: e.Right} {
				s := probeBeside(a.Points[e.From], a.Points[e.To], side)
				if got := faceAt(a, s); got != face {
					t.Errorf("beside the edge %v: faceAt = %d, want the edge's face %d", e, got, face)
				}
				if want := areasAt(lines, s); isUnmoved && !slices.Equal(a.Faces[face].Areas, want) {
					t.Errorf("beside the edge %v: the face has the areas %v, want %v",
						e, a.Faces[face].Areas, want)
				}
			}
		}
	})
	if unmoved < testsize.Fewer(400) {
		t.Errorf("only %d inputs were unchanged by snapping, too few to check the areas", unmoved)
	}
}

// TestFacesWithinLoops checks that an area also contains the points that its line winds around
// twice, and that a second line still cuts a hole there.
func TestFacesWithinLoops(t *testing.T) {
	loops := []Point{{0, 0}, {9, 0}, {9, 9}, {0, 9}, {0, 2}, {6, 2}, {6, 6}, {2, 6}, {2, 0}, {0, 0}}
	hole := []Point{{3, 3}, {4, 3}, {4, 4}, {3, 4}, {3, 3}}
	a := mustArrange(t, []Line{{Points: loops, Area: 0}, {Points: hole, Area: 0}})
	for s, want := range map[probe][]int32{
		{7.5, 7.5}: {0}, // the line winds around it once
		{5.5, 5.5}: {0}, // the line winds around it twice
		{1.5, 1.5}: nil, // outside the line
		{3.5, 3.5}: nil, // in the hole
		{9.5, 9.5}: nil, // outside the line
	} {
		if got := a.Faces[faceAt(a, s)].Areas; !slices.Equal(got, want) {
			t.Errorf("at %v: areas %v, want %v", s, got, want)
		}
	}
}

// isMovedBySnapping reports whether a line passes through the pixel of one of the points without
// passing exactly through that point.
func isMovedBySnapping(l Line, points []Point) bool {
	for i := 1; i < len(l.Points); i++ {
		s := newSegment(l.Points[i-1], l.Points[i], 0)
		isMovedTo := func(p Point) bool { return s.intersectsPixel(p) && Orient(s.from, s.to, p) != 0 }
		if slices.ContainsFunc(points, isMovedTo) {
			return true
		}
	}
	return false
}

// TestArrangeSameInAnyOrder checks that neither the order nor the direction of the lines matters.
func TestArrangeSameInAnyOrder(t *testing.T) {
	forRandomArrangements(t, testsize.Fewer(2000), func(t *testing.T, r *rand.Rand, lines []Line, a *Arrangement) {
		other := slices.Clone(lines)
		r.Shuffle(len(other), func(i, j int) { other[i], other[j] = other[j], other[i] })
		for i, l := range other {
			other[i].Points = slices.Clone(l.Points)
			slices.Reverse(other[i].Points)
		}
		b := mustArrange(t, other)
		for _, edges := range [][]Edge{a.Edges, b.Edges} {
			for i := range edges {
				edges[i].Lines = nil
			}
		}
		if diff := gocmp.Diff(a, b); diff != "" {
			t.Errorf("mismatch (-first +shuffled):\n%s", diff)
		}
	})
}
