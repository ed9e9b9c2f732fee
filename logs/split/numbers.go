package split

import (
	"maps"
	"math"
	"slices"
)

// Numbers summarises numbers: their least, greatest, and sum, and how they are spread, in bins whose bounds grow by gamma, so that a
// percentile is off by at most 1 % of its value (DDSketch, Masson et al. 2019). The zero value is empty.
type Numbers struct {
	N             int64
	Min, Max, Sum float64
	bins          map[int32]int64 // number of the bin, by sign and magnitude → how many
}

const gamma = 1.02 // (1+a)/(1-a) for a relative error a of 1 %

var logGamma = math.Log(gamma)

// The bins: 0 for zero, k for gamma^(k-1-binZero) to gamma^(k-binZero), -k for the same below zero. binZero keeps k above 0 for every
// float64 that is not zero.
const binZero = 40_000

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

// valueOf returns the middle of a bin, which is off by the same share of every value in it.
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

func (n *Numbers) merge(o *Numbers) {
	if o.N == 0 {
		return
	}
	if n.N == 0 {
		*n = *o
		return
	}
	n.N += o.N
	n.Min, n.Max, n.Sum = min(n.Min, o.Min), max(n.Max, o.Max), n.Sum+o.Sum
	for bin, count := range o.bins {
		n.bins[bin] += count
	}
}

// Percentiles returns the numbers below which p percent of all are, by nearest rank; NaN when there are none. They are the least
// number for 0 and the greatest for 100, and between them off by 1 % at most.
func (n *Numbers) Percentiles(ps []float64) []float64 {
	out := slices.Repeat([]float64{math.NaN()}, len(ps))
	if n.N == 0 {
		return out
	}
	bins := slices.Sorted(maps.Keys(n.bins))
	for i, p := range ps {
		rank := max(1, int64(math.Ceil(p/100*float64(n.N))))
		for _, bin := range bins {
			if rank -= n.bins[bin]; rank <= 0 {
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
