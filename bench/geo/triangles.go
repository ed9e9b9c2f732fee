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
	trianglesGoal = 1.0 // times the CPU of d3-delaunay
)

// triangulated is how many triangles there are, and what they cost.
type triangulated struct {
	Seconds   float64 // of the CPU
	Triangles int
}

func (b *benchmark) triangles(ctx context.Context) error {
	places := b.country.places(b.seed, b.seeds)
	rows := []report.Row{{Name: oursName}, {Name: d3Name, SkipReason: b.node.absent}}
	results := b.Compare(ctx, b.Rounds, rows, func(ctx context.Context, i int, _ string) (_ report.Figures, err error) {
		var t triangulated
		if i == 0 {
			t, err = triangulate(places, b.Duration())
		} else {
			t, err = b.node.triangles(ctx, places)
		}
		return report.Figures{"CPU ms": t.Seconds * 1e3, "triangles": float64(t.Triangles)}, err
	})
	results.Table("Delaunay triangulation of "+report.FormatCount(len(places))+" points",
		report.Number("CPU ms", "%.1f"), report.Integer("triangles"))
	b.Goal("CPU time of the triangulation ÷ "+d3Name, "≤", results.Ratio(oursName, d3Name, "CPU ms"),
		trianglesGoal)
	return nil
}

func triangulate(places []orb.Point, d time.Duration) (t triangulated, err error) {
	points := make([]plane.Point, len(places))
	for i, at := range places {
		points[i] = plane.At(at[0], at[1])
	}
	t.Seconds, err = proc.CPUSecondsPerCall(proc.OwnCPU, d, func(int) error {
		t.Triangles = len(delaunay.New(points).From) / 3
		return nil
	})
	return t, err
}

func (n *node) triangles(ctx context.Context, places []orb.Point) (t triangulated, err error) {
	var bytes []byte
	for _, at := range places {
		for _, v := range at {
			bytes = binary.LittleEndian.AppendUint64(bytes, math.Float64bits(math.Round(v*plane.Unit)))
		}
	}
	file := filepath.Join(n.dir, "points")
	if err := os.WriteFile(file, bytes, 0o644); err != nil {
		return t, err
	}
	return t, n.do(ctx, &t, "triangles", file)
}
