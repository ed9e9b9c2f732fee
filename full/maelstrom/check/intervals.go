package check

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
)

// intervals is a set of integers, stored as sorted, disjoint, inclusive ranges.
type intervals []interval

type interval struct{ low, high int64 }

// maxIntervals limits the number of ranges in a set. Any further ranges are merged into the last
// one. The set then contains extra integers, which only makes a check more lenient. The workloads
// add numbers of a single digit, so their sets stay far below the limit.
const maxIntervals = 10_000

// unionShifted returns the union of v and v.shifted(delta). It merges adjacent ranges.
func (v intervals) unionShifted(delta int64) intervals {
	all := slices.Concat(v, v.shifted(delta))
	slices.SortFunc(all, func(a, b interval) int { return cmp.Compare(a.low, b.low) })
	merged := all[:1]
	for _, iv := range all[1:] {
		if last := &merged[len(merged)-1]; iv.low <= last.high+1 || len(merged) == maxIntervals {
			last.high = max(last.high, iv.high)
		} else {
			merged = append(merged, iv)
		}
	}
	return merged
}

func (v intervals) contains(n int64) bool {
	return slices.ContainsFunc(v, func(iv interval) bool { return iv.low <= n && n <= iv.high })
}

// nearest returns the member of the set that is closest to n.
func (v intervals) nearest(n int64) int64 {
	best := v[0].low
	for _, iv := range v {
		if clamped := min(max(n, iv.low), iv.high); max(clamped-n, n-clamped) < max(best-n, n-best) {
			best = clamped
		}
	}
	return best
}

func (v intervals) String() string {
	var texts []string
	for _, iv := range v {
		text := strconv.FormatInt(iv.low, 10)
		if iv.high > iv.low {
			text = fmt.Sprintf("%d to %d", iv.low, iv.high)
		}
		texts = append(texts, text)
	}
	return joinWith(texts, "or")
}

// shifted returns the set with delta added to each member.
func (v intervals) shifted(delta int64) intervals {
	result := slices.Clone(v)
	for i := range result {
		result[i].low, result[i].high = result[i].low+delta, result[i].high+delta
	}
	return result
}
