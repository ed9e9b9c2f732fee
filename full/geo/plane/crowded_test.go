//go:build system

package plane

import (
	"errors"
	"math/rand/v2"
	"testing"

	"dongne/full/internal/testsize"
)

// TestArrangeCrowded checks that Arrange rejects two inputs: a line of random points (a scribble),
// and too many nested areas. The first error must identify the scribble's line.
func TestArrangeCrowded(t *testing.T) {
	r := rand.New(rand.NewPCG(4, 0))
	lines := gridCountry(10, 10, 0)
	scribble, scribbleIndex := Line{Area: int32(len(lines))}, int32(len(lines))
	for range 3000 {
		scribble.Points = append(scribble.Points, Point{r.Int32N(10_000_000), r.Int32N(10_000_000)})
	}
	scribble.Points = append(scribble.Points, scribble.Points[0])
	var crowded *CrowdedError
	if _, err := Arrange(append(lines, scribble)); !errors.As(err, &crowded) || crowded.Line != scribbleIndex {
		t.Errorf("Arrange with a scribble = %v, want a CrowdedError for line %d", err, scribbleIndex)
	}
	var squares []Line
	for i := range int32(2000) {
		squares = append(squares, Line{[]Point{{-i, -i}, {i + 1, -i}, {i + 1, i + 1}, {-i, i + 1}, {-i, -i}}, i})
	}
	if _, err := Arrange(squares); !errors.As(err, &crowded) {
		t.Errorf("Arrange with 2000 nested areas = %v, want a CrowdedError", err)
	}
	if _, err := Arrange(squares[:testsize.Fewer(1000)]); err != nil {
		t.Errorf("Arrange with at most 1000 nested areas = %v, want no error", err)
	}
}
