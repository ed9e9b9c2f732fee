package outline_test

import (
	"errors"
	"math"
	"math/rand/v2"
	"reflect"
	"testing"

	"dongne/full/geo/outline"
	"dongne/full/geo/outline/outlinetest"
	"dongne/full/geo/plane"
	"dongne/full/geo/region"
	"dongne/full/internal/testsize"

	"github.com/google/go-cmp/cmp"
)

// arcsAtZoom returns the arcs with only the points that are shown at a zoom level.
func arcsAtZoom(arcs []plane.Arc, zooms [][]uint8, zoom int) []plane.Arc {
	var simplified []plane.Arc
	for i, a := range arcs {
		var points []plane.Point
		for j, p := range a.Points {
			if int(zooms[i][j]) <= zoom {
				points = append(points, p)
			}
		}
		simplified = append(simplified, plane.Arc{Points: points})
	}
	return simplified
}

// checkTopology returns an error if simplified arcs intersect, or no longer form the given faces.
func checkTopology(faces []face, arcs []plane.Arc) error {
	if err := checkPlanar(arcs); err != nil {
		return err
	}
	if got := facesOf(arcs); !reflect.DeepEqual(faces, got) {
		return errors.New("faces changed (-want +got):\n" + cmp.Diff(faces, got))
	}
	return nil
}

func TestSimplificationPreservesTopology(t *testing.T) {
	cases := testsize.Fewer(100)
	removed, controlFailures := 0, 0
	for seed := range uint64(cases) {
		arcs := randomArcs(rand.New(rand.NewPCG(seed, 1)))
		zooms, faces := outline.Zooms(arcs), facesOf(arcs)
		for zoom := range region.MaxZoom + 1 {
			if err := checkTopology(faces, arcsAtZoom(arcs, zooms, zoom)); err != nil {
				t.Fatalf("seed %d, zoom %d: %v", seed, zoom, err)
			}
		}
		for i := range zooms {
			last := len(zooms[i]) - 1
			if zooms[i][0] != 0 || zooms[i][last] != 0 {
				t.Fatalf("seed %d: an endpoint has a zoom level above 0", seed)
			}
			for j := 1; j < last; j++ {
				if zooms[i][j] > 0 {
					removed++
				}
				zooms[i][j] = 1 // hide every interior point at zoom 0, for the control below
			}
		}
		// As a control, check that checkTopology can fail. Removing all interior points must
		// usually break the topology.
		if checkTopology(faces, arcsAtZoom(arcs, zooms, 0)) != nil {
			controlFailures++
		}
	}
	if removed < 10*cases || controlFailures < cases/2 {
		t.Errorf("removed %d points, and the control failed in %d of %d cases; "+
			"want at least 10 points per case and half of the cases",
			removed, controlFailures, cases)
	}
}

func TestZoomOf(t *testing.T) {
	for _, c := range []struct {
		meters float64
		want   int
	}{
		{0, region.MaxZoom}, {-1, region.MaxZoom}, {1, region.MaxZoom}, {2.5, 14}, {100, 9},
		{30_000, 1}, {40_000, 0}, {1e9, 0},
	} {
		if got := outline.ZoomOf(c.meters); got != c.want {
			t.Errorf("ZoomOf(%v) = %d, want %d", c.meters, got, c.want)
		}
	}
}

// TestSimplifiedBordersStayClose checks three things across all zoom levels:
//   - Nearly all original points are within half a pixel of the simplified border.
//   - All original points are within two pixels of it.
//   - Many points are removed.
func TestSimplifiedBordersStayClose(t *testing.T) {
	arcs, _ := outlinetest.Country(rand.New(rand.NewPCG(1, 2)), max(2, testsize.Fewer(4)), 200)
	zooms := outline.Zooms(arcs)
	points, overHalfPixel := 0, 0
	for zoom := range region.MaxZoom + 1 {
		pixel := 360 * plane.Unit / 512 / math.Exp2(float64(zoom))
		for i, a := range arcsAtZoom(arcs, zooms, zoom) {
			points += len(a.Points)
			for _, p := range arcs[i].Points {
				offPixels := distance(p, a.Points) / pixel
				if offPixels >= 2 {
					t.Fatalf("zoom %d: %v is %.2f pixels from the simplified border, want less than 2",
						zoom, p, offPixels)
				}
				if offPixels > 0.5 {
					overHalfPixel++
				}
			}
		}
	}
	total := len(arcs) * 200 * (region.MaxZoom + 1)
	if points > total*2/3 || overHalfPixel > total/200 {
		t.Errorf("of %d points, %d are shown and %d are over half a pixel away; "+
			"want at most 2/3 and 1/200",
			total, points, overHalfPixel)
	}
}

// distance returns the distance from p to a polyline in the Mercator projection.
func distance(p plane.Point, line []plane.Point) float64 {
	lonScale := math.Cos(float64(p.Y) / plane.Unit * math.Pi / 180)
	nearest := math.Inf(1)
	for i, b := range line[1:] {
		ax, ay := float64(line[i].X-p.X), float64(line[i].Y-p.Y)/lonScale
		dx, dy := float64(b.X-p.X)-ax, float64(b.Y-p.Y)/lonScale-ay
		along := max(0, min(1, -(ax*dx+ay*dy)/(dx*dx+dy*dy)))
		nearest = min(nearest, math.Hypot(ax+along*dx, ay+along*dy))
	}
	return nearest
}

func TestClosedArcKeepsFourPoints(t *testing.T) {
	square := []plane.Arc{{
		Points: []plane.Point{{X: 0, Y: 0}, {X: 9, Y: 0}, {X: 9, Y: 9}, {X: 0, Y: 9}, {X: 0, Y: 0}},
	}}
	simplified := arcsAtZoom(square, outline.Zooms(square), 0)
	if got := len(simplified[0].Points); got != 4 {
		t.Errorf("a small island has %d points at zoom 0, want 4", got)
	}
	if got := outline.Zooms(nil); len(got) != 0 {
		t.Errorf("Zooms(nil) = %v, want no arcs", got)
	}
}
