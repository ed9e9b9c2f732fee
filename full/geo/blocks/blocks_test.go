package blocks

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"dongne/full/geo/dataset"
	"dongne/full/geo/outline"
	"dongne/full/geo/plane"
	"dongne/full/geo/region"
	"dongne/full/geo/source"
	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
)

// A town is a square of land that is about a kilometer wide.
type town struct {
	*region.Coverage
	barriers  []source.Barrier
	buildings []source.Building
}

// side is the width and height of a town, in grid units.
const side = 100_000

// arrange returns the arrangement of lines, and a coverage in which face i+1 is region i.
func arrange(t *testing.T, lines []plane.Line) (*plane.Arrangement, *region.Coverage) {
	t.Helper()
	a, err := plane.Arrange(lines)
	testcheck.NoError(t, err)
	labels := make([]int32, len(a.Faces))
	for i := range labels {
		labels[i] = int32(i) - 1
	}
	c, err := outline.Coverage(a, labels, region.Layer{Regions: numberedRegions(len(labels) - 1)})
	testcheck.NoError(t, err)
	return a, c
}

func randomTown(t *testing.T, r *rand.Rand) town {
	t.Helper()
	point := func() plane.Point { return plane.Point{X: r.Int32N(side), Y: r.Int32N(side)} }
	corners := []plane.Point{{}, {X: side}, {X: side, Y: side}, {Y: side}, {}}
	lines := []plane.Line{{Points: corners}}
	for range r.IntN(3) {
		lines = append(lines, plane.Line{
			Points: []plane.Point{{Y: r.Int32N(side)}, point(), {X: side, Y: r.Int32N(side)}}, Area: plane.NoArea,
		})
	}
	var sample town
	_, sample.Coverage = arrange(t, lines)
	for range r.IntN(8) {
		line := []plane.Point{point(), point(), point(), point()}[:2+r.IntN(3)]
		if r.IntN(3) == 0 {
			line = append(line, line[0])
		}
		sample.barriers = append(sample.barriers, source.Barrier{Kind: "river", Points: line})
		if at := line[0]; r.IntN(2) == 0 { // add a bridge across the first segment
			x, y := (at.X+line[1].X)/2, (at.Y+line[1].Y)/2
			over := []plane.Point{{X: x - 500, Y: y - 900}, {X: x + 500, Y: y + 900}}
			sample.barriers = append(sample.barriers, source.Barrier{Kind: "road", Bridge: true, Points: over})
		}
	}
	for range r.IntN(150) {
		sample.buildings = append(sample.buildings, source.Building{Point: point(), Weight: float64(r.IntN(20))})
	}
	return sample
}

// findUnreachable looks for a building that a person cannot reach from the first building of the
// same block. It returns a description of that building, or "" if there is none. The person must
// stay in the block, and can cross barriers only by bridge. The search builds its own arrangement,
// so it is independent of Divide.
func (o town) findUnreachable(t *testing.T, divided *region.Coverage) string {
	t.Helper()
	var lines []plane.Line
	for _, b := range o.barriers {
		lines = append(lines, plane.Line{Points: b.Points, Area: plane.NoArea})
	}
	for i := range divided.Layers()[0].Regions {
		for _, ring := range divided.Rings(0, int32(i), region.MaxZoom) {
			lines = append(lines, plane.Line{Points: ring, Area: int32(i)})
		}
	}
	a, faces := arrange(t, lines)
	adjacent := o.walkableNeighbors(a)
	reached := map[int32][]bool{} // the faces reachable from each block's first building
	for _, b := range o.buildings {
		block, face := divided.Locate(b.Point), faces.Locate(b.Point)+1
		if b.Weight == 0 {
			continue
		}
		if !slices.Equal(a.Faces[face].Areas, []int32{block}) {
			return fmt.Sprintf("the building at %v is in block %d, but its face is in %v",
				b.Point, block, a.Faces[face].Areas)
		}
		if reached[block] == nil {
			reached[block] = make([]bool, len(a.Faces))
			for queue := []int32{face}; len(queue) > 0; queue = queue[1:] {
				if next := queue[0]; !reached[block][next] {
					reached[block][next] = true
					queue = append(queue, adjacent[next]...)
				}
			}
		}
		if !reached[block][face] {
			return fmt.Sprintf("the building at %v in block %s is unreachable",
				b.Point, divided.Layers()[0].Regions[block].ID)
		}
	}
	return ""
}

// walkableNeighbors returns, for each face, the faces of the same block that a person can reach in
// one step.
func (o town) walkableNeighbors(a *plane.Arrangement) [][]int32 {
	adjacent, onBridge := make([][]int32, len(a.Faces)), map[int32][]int32{}
	connect := func(f, g int32) {
		if slices.Equal(a.Faces[f].Areas, a.Faces[g].Areas) {
			adjacent[f], adjacent[g] = append(adjacent[f], g), append(adjacent[g], f)
		}
	}
	for _, e := range a.Edges {
		isBarrier := func(line int32) bool { return int(line) < len(o.barriers) && !o.barriers[line].Bridge }
		if slices.ContainsFunc(e.Lines, isBarrier) {
			continue
		}
		connect(e.Left, e.Right)
		for _, line := range e.Lines {
			if int(line) < len(o.barriers) {
				for _, f := range onBridge[line] {
					connect(f, e.Left)
					connect(f, e.Right)
				}
				onBridge[line] = append(onBridge[line], e.Left, e.Right)
			}
		}
	}
	return adjacent
}

func TestBlocksAreWalkable(t *testing.T) {
	controlFailures := 0
	for seed := range uint64(testsize.Fewer(150)) {
		sample := randomTown(t, rand.New(rand.NewPCG(seed, 1)))
		divided, _, err := Divide(sample.Coverage, sample.barriers, sample.buildings, Options{People: 100})
		if err != nil {
			t.Fatalf("seed %d: Divide = %v, want no error", seed, err)
		}
		if problem := sample.findUnreachable(t, divided); problem != "" {
			t.Errorf("seed %d: %s", seed, problem)
		}
		// As a control, build blocks that ignore the barriers. Such blocks must often fail the
		// check.
		unrestricted, _, err := Divide(sample.Coverage, nil, sample.buildings, Options{People: 100})
		if err != nil || sample.findUnreachable(t, unrestricted) != "" {
			controlFailures++
		}
	}
	if controlFailures < testsize.Fewer(50) {
		t.Errorf("the control failed for only %d towns, want at least a third of them", controlFailures)
	}
}

// TestNoGapAndNoOverlap checks that the blocks of a region cover exactly that region.
func TestNoGapAndNoOverlap(t *testing.T) {
	for seed := range uint64(testsize.Fewer(60)) {
		r := rand.New(rand.NewPCG(seed, 2))
		sample := randomTown(t, r)
		divided, _, err := Divide(sample.Coverage, sample.barriers, sample.buildings, Options{People: 100})
		if err != nil {
			t.Fatalf("seed %d: Divide = %v, want no error", seed, err)
		}
		for range 300 {
			p := plane.Point{X: r.Int32N(side+200) - 100, Y: r.Int32N(side+200) - 100}
			got, want := divided.Ancestor(1, divided.Locate(p)), sample.Locate(p)
			// Snapping to the grid can move a border by a few centimeters.
			if got != want && sample.ToBorder(p) > 0.03 {
				t.Errorf("seed %d: %v is in a block of region %d, want %d", seed, p, got, want)
			}
		}
		areas := make([]float64, len(sample.Layers()[0].Regions))
		for i, block := range divided.Layers()[0].Regions {
			areas[block.Parent] += divided.Measurements(0, int32(i)).Area
		}
		for i, area := range areas {
			if want := sample.Measurements(0, int32(i)).Area; math.Abs(area-want) > 1e-3*want+1 {
				t.Errorf("seed %d: the blocks of region %d have %f m², want %f", seed, i, area, want)
			}
		}
	}
}

func TestDivideIsDeterministic(t *testing.T) {
	for seed := range uint64(testsize.Fewer(64)) {
		sample := randomTown(t, rand.New(rand.NewPCG(seed, 3)))
		encode := func() []byte {
			divided, pictures, err := Divide(sample.Coverage, sample.barriers, sample.buildings,
				Options{People: 100})
			if err != nil {
				t.Fatalf("seed %d: Divide = %v, want no error", seed, err)
			}
			return dataset.Encode(&dataset.Dataset{Coverage: divided, Pictures: pictures})
		}
		if first := encode(); !bytes.Equal(first, encode()) {
			t.Errorf("seed %d: two calls of Divide returned different datasets", seed)
		}
	}
}

func TestPicturesEscapeRegionNames(t *testing.T) {
	sample := randomTown(t, rand.New(rand.NewPCG(7, 4)))
	sample.Layers()[0].Regions[0].Name = "<script>&\x01"
	_, pictures, err := Divide(sample.Coverage, sample.barriers, sample.buildings, Options{})
	testcheck.NoError(t, err)
	for _, p := range pictures {
		for d := xml.NewDecoder(strings.NewReader(p.SVG)); ; {
			token, err := d.Token()
			if errors.Is(err, io.EOF) {
				break
			}
			if start, ok := token.(xml.StartElement); err != nil || ok && start.Name.Local == "script" {
				t.Fatalf("picture %s: got element %v and error %v, want valid XML without a script",
					p.Name, start, err)
			}
		}
	}
}

func TestDivideValidatesWeights(t *testing.T) {
	sample := randomTown(t, rand.New(rand.NewPCG(1, 5)))
	if _, _, err := Divide(sample.Coverage, []source.Barrier{{}}, nil, Options{}); err != nil {
		t.Errorf("Divide without buildings = %v, want no error", err)
	}
	for _, weight := range []float64{-1, math.NaN(), math.Inf(1)} {
		if _, _, err := Divide(sample.Coverage, nil, []source.Building{{Weight: weight}}, Options{}); err == nil {
			t.Errorf("Divide with the weight %v succeeded, want an error", weight)
		}
	}
}
