package main

import (
	"context"

	"dongne/bench/proc"
	"dongne/bench/report"
	"dongne/geo/delaunay"
	"dongne/geo/plane"
)

func (b *benchmark) runTrianglesPart(ctx context.Context) error {
	var points []plane.Point
	for _, point := range b.country.randomPoints(b.seed, b.trianglePoints) {
		points = append(points, plane.At(point[0], point[1]))
	}
	measure := func(context.Context, int, string) (report.Figures, error) {
		var triangles int
		seconds, err := proc.CPUSecondsPerCall(proc.OwnCPU, b.Duration(), func(int) error {
			// From has one entry for each half-edge, and a triangle has three half-edges.
			triangles = len(delaunay.New(points).From) / 3
			return nil
		})
		return report.Figures{"CPU ms": seconds * 1e3, "triangles": float64(triangles)}, err
	}
	results := b.Compare(ctx, b.Rounds, []report.Row{{Name: dongneName}}, measure)
	results.Table("Delaunay triangulation of "+report.FormatCount(len(points))+" points",
		report.Number("CPU ms", "%.1f"), report.Integer("triangles"))
	return nil
}
