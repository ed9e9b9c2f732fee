package blocks

import (
	"math/rand/v2"
	"testing"

	"dongne/full/geo/plane"
	"dongne/full/geo/source"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
)

// TestFacesAt compares facesAt with a naive search on a small grid, where many edges start and end
// at the same x.
func TestFacesAt(t *testing.T) {
	for seed := range uint64(testsize.Fewer(2000)) {
		r, size := rand.New(rand.NewPCG(seed, 6)), 1+int32(seed%8)
		point := func() plane.Point { return plane.Point{X: r.Int32N(size + 1), Y: r.Int32N(size + 1)} }
		var lines []plane.Line
		for range r.IntN(8) {
			lines = append(lines, plane.Line{Points: []plane.Point{point(), point(), point()}, Area: plane.NoArea})
		}
		a, err := plane.Arrange(lines)
		testcheck.NoError(t, err)
		buildings := make([]source.Building, 20)
		for i := range buildings {
			buildings[i].Point = plane.Point{X: r.Int32N(size+3) - 1, Y: r.Int32N(size+3) - 1}
		}
		for i, got := range facesAt(a, buildings) {
			if want := naiveFaceAt(a, buildings[i].Point); got != want {
				t.Fatalf("seed %d: %v is in face %d, want %d", seed, buildings[i].Point, got, want)
			}
		}
	}
}

// naiveFaceAt returns the face that contains p. To resolve points on an edge, it moves p slightly
// east, and a much smaller distance north. It then finds the nearest edge below p, and returns the
// face above that edge.
func naiveFaceAt(a *plane.Arrangement, p plane.Point) (face int32) {
	const right, above = 1e-4, 1e-6
	x, y, highest := float64(p.X)+right, float64(p.Y)+above, -1e9
	for _, e := range a.Edges {
		from, to := a.Points[e.From], a.Points[e.To]
		if float64(from.X) < x && x < float64(to.X) {
			edgeY := float64(from.Y) + (x-float64(from.X))*float64(to.Y-from.Y)/float64(to.X-from.X)
			if edgeY < y && edgeY > highest {
				highest, face = edgeY, e.Left
			}
		}
	}
	return face
}
