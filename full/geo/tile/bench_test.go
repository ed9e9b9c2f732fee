package tile_test

import (
	"fmt"
	"testing"

	"dongne/full/internal/testsize"
)

// BenchmarkEncode uses a country with 3,481 regions, 580 more in holes, and 820,000 points.
func BenchmarkEncode(b *testing.B) {
	c := testCountry(59, 100)
	for _, z := range []int{5, 8, 10, 14} {
		x, y, _ := tileAt(130, 37.5, z)
		b.Run(fmt.Sprint("z", z), func(b *testing.B) {
			size := 0
			defer testsize.ReportCPU(b, testsize.CPUTime(b))
			for b.Loop() {
				size = len(encode(b, c, []int{0}, z, x, y))
			}
			b.ReportMetric(float64(size), "B/tile")
		})
	}
}
