package testsize

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"testing"
)

// Long skips the test under -short.
//
// Deprecated: Put a slow test in a file with the build tag system.
func Long(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow test")
	}
}

// Cases returns n, or an eighth of n under the race detector.
//
// Deprecated: Run every case, in a file with the build tag system if that is slow.
func Cases(n int) int {
	if Racing {
		return max(1, n/8)
	}
	return n
}

// Some iterates over the first Cases(len(m)) entries of m in key order.
//
// Deprecated: Range over the map.
func Some[K cmp.Ordered, V any](m map[K]V) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for _, k := range slices.Sorted(maps.Keys(m))[:Cases(len(m))] {
			if !yield(k, m[k]) {
				return
			}
		}
	}
}
