package control

import (
	"cmp"
	"fmt"
	"math"
	"time"
)

// Defaults of a Guard.
const (
	defaultMinSamples          = 100
	defaultErrorPoints         = 2
	defaultLatencyFactor       = 1.5
	defaultLatencyMarginMillis = 20
)

const (
	maxGuardValue = 1_000_000
	// guardDeviations is the number of standard deviations by which the error rates must differ. It
	// is high because the test is repeated every second, which multiplies the chance of a false
	// alarm.
	guardDeviations = 3
	guardQuantile   = 0.9 // the latency quantile that is compared
)

// A Guard holds the thresholds for rolling back a candidate automatically. Zero fields select the
// defaults.
type Guard struct {
	Off bool `json:"off,omitempty"` // never roll back
	// MinSamples is the number of requests that the primary and the candidate each need before they
	// are compared. The default is 100.
	MinSamples int `json:"samples_min,omitempty"`
	// ErrorPoints is the number of percentage points by which the candidate's error rate may exceed
	// the primary's. The default is 2.
	ErrorPoints float64 `json:"error_points,omitempty"`
	// The candidate's p90 latency may be LatencyFactor times the primary's (default 1.5), or
	// LatencyMargin milliseconds higher (default 20), whichever allows more.
	LatencyFactor float64 `json:"latency_factor,omitempty"`
	LatencyMargin float64 `json:"latency_more_ms,omitempty"`
}

func (g Guard) validate() error {
	fields := map[string]float64{
		"samples_min":     float64(g.MinSamples),
		"error_points":    g.ErrorPoints,
		"latency_factor":  g.LatencyFactor,
		"latency_more_ms": g.LatencyMargin,
	}
	for name, v := range fields {
		if !(v >= 0 && v <= maxGuardValue) { // also rejects NaN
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

// A Verdict is the guard's assessment of a candidate, based on the recent requests.
type Verdict string

// The verdicts.
const (
	Pending Verdict = "pending" // one side has had too few requests at the current weight
	Pass    Verdict = "pass"    // the candidate is not worse than the primary, or the guard is off
	Fail    Verdict = "fail"    // the gateway is about to roll back
)

// verdict assesses the recent requests. requestsAtWeight counts the requests since the current
// weight was set. It is the primary's or the candidate's count, whichever is lower.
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
	// Compare the error rates with a two-proportion z-test.
	np, nc := float64(primaryCount), float64(candidateCount)
	primaryRate, candidateRate := float64(primary.errors)/np, float64(candidate.errors)/nc
	pooled := float64(primary.errors+candidate.errors) / (np + nc)
	standardError := math.Sqrt(pooled * (1 - pooled) * (1/np + 1/nc))
	excess := candidateRate - primaryRate
	threshold := max(g.ErrorPoints/100, guardDeviations*standardError)
	if excess > threshold {
		return fmt.Sprintf("%.1f %% of the candidate's %d requests failed, "+
			"compared with %.1f %% of the primary's %d requests",
			100*candidateRate, candidateCount, 100*primaryRate, primaryCount)
	}
	if -excess > threshold {
		return "" // errors are often fast, so a failing primary's latency is not a fair baseline
	}
	primaryP90 := primary.latency.Quantile(guardQuantile)
	candidateP90 := candidate.latency.Quantile(guardQuantile)
	limit := max(float64(primaryP90)*g.LatencyFactor,
		float64(primaryP90)+g.LatencyMargin*float64(time.Millisecond))
	if float64(candidateP90) > limit {
		return fmt.Sprintf("the p90 latency of the candidate's %d requests was %v, "+
			"compared with %v for the primary's %d requests",
			candidateCount, candidateP90, primaryP90, primaryCount)
	}
	return ""
}

// A sample holds the error count and the latency histogram of one side of a release.
type sample struct {
	errors  uint64
	latency Histogram
}

func (s *sample) requests() uint64 { return s.latency.count() }

// subtract removes the counts of an earlier sample from s.
func (s *sample) subtract(before *sample) {
	s.errors -= before.errors
	for i := range s.latency {
		s.latency[i] -= before.latency[i]
	}
}
