//go:build linux

// Package bench has the benchmarks of the shop. Their results and their command are in
// docs/measurements.md. They read CPU time and memory from /proc, so they need Linux.
//
// With -short, they use little data, which shows only that they work. If DONGNE_OLD_PROGRAMS names a
// directory with the programs of another release, whose gateway is named dongne, BenchmarkPocketBase
// and BenchmarkShopYear measure that shop too.
package bench

import (
	"slices"
	"testing"

	"dongne/test/checks/internal/product"
)

func TestMain(m *testing.M) { product.Main(m) }

// scaled returns a size of the benchmarks, which is smaller with -short.
func scaled[T any](normal, short T) T {
	if testing.Short() {
		return short
	}
	return normal
}

// must panics if err is not nil. Unlike b.Fatal, that also works in a client's goroutine.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
