package shard

import (
	"math"
	"testing"

	"pgregory.net/rapid"
)

func TestMaxAssignmentIsOptimal(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.IntRange(1, 6).Draw(t, "n")
		row := rapid.SliceOfN(rapid.Float64Range(0, 10), n, n)
		values := rapid.SliceOfN(row, n, n).Draw(t, "values")
		sum, taken := 0.0, make([]bool, n)
		for r, col := range maxAssignment(values) {
			if taken[col] {
				t.Fatalf("maxAssignment used column %d twice", col)
			}
			taken[col] = true
			sum += values[r][col]
		}
		if best := bruteForceMax(values, make([]bool, n)); math.Abs(sum-best) > 1e-9 {
			t.Errorf("maxAssignment(%v) has the sum %v, want %v", values, sum, best)
		}
	})
}

// bruteForceMax returns the largest sum of any assignment, by trying all of them.
func bruteForceMax(values [][]float64, taken []bool) (best float64) {
	for col := range taken {
		if len(values) > 0 && !taken[col] {
			taken[col] = true
			best = max(best, values[0][col]+bruteForceMax(values[1:], taken))
			taken[col] = false
		}
	}
	return best
}
