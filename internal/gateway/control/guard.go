package control

import (
	"cmp"
	"fmt"
	"math"
	"math/bits"
	"time"
)

// Defaults of a Guard.
const (
	defaultMinSamples          = 100
	defaultErrorPoints         = 2
	defaultLatencyFactor       = 1.5
	defaultLatencyMarginMillis = 20 // milliseconds
)

const (
	maxGuardValue = 1_000_000
	// guardDeviations is how unlikely a difference of error rates must be before it counts: three standard deviations
	// of what chance makes. It is looked at every second, so chance gets many tries.
	guardDeviations = 3
	guardQuantile   = 0.9 // of the latencies that are compared
)

// A Guard says when a candidate is so much worse than the primary that the release is rolled back. Zero fields take the
// defaults.
type Guard struct {
	Off        bool `json:"off,omitempty"`         // never
	MinSamples int  `json:"samples_min,omitempty"` // answers of either side before anything is said; 100
	// ErrorPoints is how many percentage points more of the candidate's requests may fail than of the primary's; 2.
	ErrorPoints float64 `json:"error_points,omitempty"`
	// The candidate's slowest tenth may take LatencyFactor times (1.5) as long as the primary's, and LatencyMargin
	// milliseconds (20) longer, whichever is more.
	LatencyFactor float64 `json:"latency_factor,omitempty"`
	LatencyMargin float64 `json:"latency_more_ms,omitempty"`
}

func (g Guard) validate() error {
	for name, v := range map[string]float64{"samples_min": float64(g.MinSamples), "error_points": g.ErrorPoints,
		"latency_factor": g.LatencyFactor, "latency_more_ms": g.LatencyMargin} {
		if !(v >= 0 && v <= maxGuardValue) { // also of NaN
			return fmt.Errorf("%w: guard.%s is %v, want 0 to %d", ErrInvalid, name, v, maxGuardValue)
		}
	}
	return nil
}

func (g Guard) withDefaults() Guard {
	g.MinSamples = cmp.Or(g.MinSamples, defaultMinSamples)
	g.ErrorPoints = cmp.Or(g.ErrorPoints, defaultErrorPoints)
	g.LatencyFactor = cmp.Or(g.LatencyFactor, defaultLatencyFactor)
	g.LatencyMargin = cmp.Or(g.LatencyMargin, defaultLatencyMarginMillis)
	return g
}

// A Verdict is the guard's opinion of a candidate, based on the recent requests.
type Verdict string

// The verdicts.
const (
	Pending Verdict = "pending" // one side has had too few requests at the current weight
	Pass    Verdict = "pass"    // the candidate is not worse than the primary, or the guard is off
	Fail    Verdict = "fail"    // the gateway is about to roll back
)

// verdict judges the recent requests. fresh is the number of requests that the less busy side has
// had at the current weight.
func (g Guard) verdict(primary, candidate *sample, requestsAtWeight uint64) Verdict {
	switch {
	case g.rollbackReason(primary, candidate) != "":
		return Fail
	case !g.Off && requestsAtWeight < uint64(g.withDefaults().MinSamples):
		return Pending
	}
	return Pass
}

// rollbackReason returns the reason to roll the candidate back, or "" if there is none.
func (g Guard) rollbackReason(primary, candidate *sample) string {
	g = g.withDefaults()
	primaryCount, candidateCount := primary.requests(), candidate.requests()
	if g.Off || min(primaryCount, candidateCount) < uint64(g.MinSamples) {
		return ""
	}
	np, nc := float64(primaryCount), float64(candidateCount)
	primaryRate, candidateRate := float64(primary.errors)/np, float64(candidate.errors)/nc
	pooled := float64(primary.errors+candidate.errors) / (np + nc)
	standardError := math.Sqrt(pooled * (1 - pooled) * (1/np + 1/nc)) // standard deviation of the difference, were both alike
	excess, threshold := candidateRate-primaryRate, max(g.ErrorPoints/100, guardDeviations*standardError)
	if excess > threshold {
		return fmt.Sprintf("%.1f %% of the candidate's %d requests failed, "+
			"compared with %.1f %% of the primary's %d requests",
			100*candidateRate, candidateCount, 100*primaryRate, primaryCount)
	}
	if -excess > threshold {
		return "" // a primary that fails is quick: it is nothing to go back to
	}
	primaryP90, candidateP90 := primary.quantile(guardQuantile), candidate.quantile(guardQuantile)
	limit := max(float64(primaryP90)*g.LatencyFactor, float64(primaryP90)+g.LatencyMargin*float64(time.Millisecond))
	if float64(candidateP90) > limit {
		return fmt.Sprintf("the p90 latency of the candidate's %d requests was %v, "+
			"compared with %v for the primary's %d requests", candidateCount, candidateP90, primaryP90, primaryCount)
	}
	return ""
}

// Latencies are counted in buckets: four to each doubling of microseconds, from 1 µs to some 4 minutes.
const (
	bucketsPerOctave = 4
	latencyOctaves   = 27
	latencyBuckets   = bucketsPerOctave * latencyOctaves
)

// latencyBucket returns the bucket of a latency.
func latencyBucket(d time.Duration) int {
	us := uint64(max(d.Microseconds(), 0))
	if us < bucketsPerOctave {
		return int(us)
	}
	octave := bits.Len64(us) - 1 // at least 2
	part := us >> (octave - 2) & (bucketsPerOctave - 1)
	return min((octave-1)*bucketsPerOctave+int(part), latencyBuckets-1)
}

// bucketUpperBound returns the least latency above a bucket.
func bucketUpperBound(bucket int) time.Duration {
	bucket++
	if bucket < bucketsPerOctave {
		return time.Duration(bucket) * time.Microsecond
	}
	octave, part := bucket/bucketsPerOctave+1, bucket%bucketsPerOctave
	return time.Duration(bucketsPerOctave+part) << (octave - 2) * time.Microsecond
}

// A sample is what one side did in some time.
type sample struct {
	errors  uint64
	latency [latencyBuckets]uint64
}

func (s *sample) requests() (n uint64) {
	for _, count := range s.latency {
		n += count
	}
	return n
}

// quantile returns a latency that so much of the sample stayed below, to a fifth of it.
func (s *sample) quantile(req float64) time.Duration {
	remaining := uint64(math.Ceil(req * float64(s.requests())))
	for bucket, count := range s.latency {
		if remaining <= count && count > 0 {
			return bucketUpperBound(bucket)
		}
		remaining -= min(remaining, count)
	}
	return 0
}

// subtract takes away what was counted before.
func (s *sample) subtract(before *sample) {
	s.errors -= before.errors
	for i := range s.latency {
		s.latency[i] -= before.latency[i]
	}
}
