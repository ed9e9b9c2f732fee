package split

import (
	"maps"
	"math"
	"slices"
)

// Numbers summarizes numbers by their minimum, maximum, sum and distribution. The distribution is a
// histogram whose bin bounds grow by the factor gamma, so a percentile has a relative error of at
// most 1% (DDSketch, Masson et al. 2019). The zero value is empty.
type Numbers struct {
	N             int64
	Min, Max, Sum float64
	bins          map[int32]int64 // counts by bin number
}

const gamma = 1.02 // (1+a)/(1-a) for a relative error a of 1 %

var logGamma = math.Log(gamma)

// binZero is added to a bin's exponent, so that the bin number k is positive for every positive
// float64. Bin k holds the values from gamma^(k-1-binZero) to gamma^(k-binZero). Bin -k holds the
// corresponding negative values, and bin 0 holds zero.
const binZero = 40_000

// binOf returns the number of the bin that contains v.
func binOf(v float64) int32 {
	if v == 0 {
		return 0
	}
	k := int32(math.Ceil(math.Log(math.Abs(v))/logGamma)) + binZero
	if v < 0 {
		return -k
	}
	return k
}

// valueOf returns the value that represents a bin. It has the same relative error for both of the
// bin's bounds.
func valueOf(bin int32) float64 {
	switch {
	case bin == 0:
		return 0
	case bin < 0:
		return -valueOf(-bin)
	}
	return math.Exp(float64(bin-binZero)*logGamma) * 2 / (1 + gamma)
}

// Bins returns the number of bins in use, which determines the size in memory.
func (n *Numbers) Bins() int { return len(n.bins) }

// Add adds a finite number.
func (n *Numbers) Add(v float64) {
	if n.N == 0 {
		n.Min, n.Max, n.bins = v, v, map[int32]int64{}
	}
	n.N++
	n.Min, n.Max, n.Sum = min(n.Min, v), max(n.Max, v), n.Sum+v
	n.bins[binOf(v)]++
}

// Merge adds the numbers of o.
func (n *Numbers) Merge(o *Numbers) {
	if o.N == 0 {
		return
	}
	if n.N == 0 {
		*n = *o
		n.bins = maps.Clone(o.bins)
		return
	}
	n.N += o.N
	n.Min, n.Max, n.Sum = min(n.Min, o.Min), max(n.Max, o.Max), n.Sum+o.Sum
	for bin, count := range o.bins {
		n.bins[bin] += count
	}
}

// Percentiles returns the given percentiles by nearest rank, or NaN if there are no numbers. Each
// has a relative error of at most 1%, and percentile 0 is the exact minimum.
func (n *Numbers) Percentiles(ps []float64) []float64 {
	out := slices.Repeat([]float64{math.NaN()}, len(ps))
	if n.N == 0 {
		return out
	}
	bins := slices.Sorted(maps.Keys(n.bins))
	for i, p := range ps {
		rank := max(1, int64(math.Ceil(p/100*float64(n.N))))
		for _, bin := range bins {
			rank -= n.bins[bin]
			if rank <= 0 {
				out[i] = min(max(valueOf(bin), n.Min), n.Max)
				break
			}
		}
		if p == 0 {
			out[i] = n.Min
		}
	}
	return out
}
