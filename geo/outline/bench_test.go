package outline_test

import (
	"math/rand/v2"
	"testing"

	"dongne/geo/outline"
	"dongne/geo/outline/outlinetest"
	"dongne/internal/testsize"
)

func BenchmarkZooms(b *testing.B) {
	arcs, _ := outlinetest.Country(rand.New(rand.NewPCG(1, 2)), 59, 100)
	points := 0
	for _, a := range arcs {
		points += len(a.Points)
	}
	defer testsize.ReportCPU(b, testsize.CPUTime(b))
	for b.Loop() {
		outline.Zooms(arcs)
	}
	b.ReportMetric(float64(points), "points")
}
