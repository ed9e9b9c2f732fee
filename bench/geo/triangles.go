package main

import (
	"context"
	"encoding/binary"
	"math"
	"os"
	"path/filepath"
	"time"

	"github.com/paulmach/orb"

	"dongne/bench/proc"
	"dongne/bench/report"
	"dongne/geo/delaunay"
	"dongne/geo/plane"
)

const (
	d3Name        = "d3-delaunay"
	trianglesGoal = 1.0 // maximum ratio to d3-delaunay's CPU time
)

// A triangulation is the result of one Delaunay triangulation.
type triangulation struct {
	Seconds   float64 // CPU time
	Triangles int
}

func (b *benchmark) runTrianglesPart(ctx context.Context) error {
	points := b.country.randomPoints(b.seed, b.trianglePoints)
	rows := []report.Row{{Name: dongneName}, {Name: d3Name, SkipReason: b.node.skipReason}}
	measure := func(ctx context.Context, i int, _ string) (_ report.Figures, err error) {
		var t triangulation
		if i == 0 { // dongne
			t, err = triangulate(points, b.Duration())
		} else {
			t, err = b.node.triangles(ctx, points)
		}
		return report.Figures{"CPU ms": t.Seconds * 1e3, "triangles": float64(t.Triangles)}, err
	}
	results := b.Compare(ctx, b.Rounds, rows, measure)
	results.Table("Delaunay triangulation of "+report.FormatCount(len(points))+" points",
		report.Number("CPU ms", "%.1f"), report.Integer("triangles"))
	b.Goal("CPU time of the triangulation ÷ "+d3Name, "≤", results.Ratio(dongneName, d3Name, "CPU ms"),
		trianglesGoal)
	return nil
}

func triangulate(points []orb.Point, d time.Duration) (t triangulation, err error) {
	planePoints := make([]plane.Point, len(points))
	for i, point := range points {
		planePoints[i] = plane.At(point[0], point[1])
	}
	t.Seconds, err = proc.CPUSecondsPerCall(proc.OwnCPU, d, func(int) error {
		// The triangulation's From field has one entry for each half-edge, and a triangle has three
		// half-edges.
		t.Triangles = len(delaunay.New(planePoints).From) / 3
		return nil
	})
	return t, err
}

// triangles triangulates the points with d3-delaunay. It passes the points to Node.js in a file of
// little-endian doubles.
func (n *nodePeers) triangles(ctx context.Context, points []orb.Point) (t triangulation, err error) {
	var data []byte
	for _, point := range points {
		for _, v := range point {
			data = binary.LittleEndian.AppendUint64(data, math.Float64bits(math.Round(v*plane.Unit)))
		}
	}
	file := filepath.Join(n.dir, "points")
	if err := os.WriteFile(file, data, 0o644); err != nil {
		return t, err
	}
	return t, n.runTask(ctx, &t, "triangles", file)
}
