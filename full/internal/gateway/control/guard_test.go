package control

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// newSample returns a sample with the given numbers of requests and failures. A fifth of the
// requests take slowLatency, which is therefore the p90, and the rest take fastLatency.
func newSample(requests, failed int, fastLatency, slowLatency time.Duration) *sample {
	s := &sample{errors: uint64(failed)}
	s.latency[latencyBucket(fastLatency)] += uint64(requests - requests/5)
	s.latency[latencyBucket(slowLatency)] += uint64(requests / 5)
	return s
}

// wrongDecisions runs an implementation of Guard.rollbackReason on many scenarios, and describes
// the scenarios in which its decision is wrong.
func wrongDecisions(judge func(g Guard, primary, candidate *sample) string) (wrong []string) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name               string
		guard              Guard
		primary, candidate *sample
		rollback           bool
	}{
		// The arguments of newSample are the requests, the failures, the usual latency and the p90
		// latency.
		{"similar sides", Guard{}, newSample(1000, 10, 5*ms, 30*ms), newSample(1000, 12, 5*ms, 30*ms), false},
		{"no requests", Guard{}, newSample(0, 0, 0, 0), newSample(0, 0, 0, 0), false},
		{"errors", Guard{}, newSample(1000, 0, ms, ms), newSample(1000, 60, ms, ms), true},
		{"candidate always fails", Guard{}, newSample(100, 0, ms, ms), newSample(100, 100, ms, ms), true},
		{"too few candidate requests", Guard{}, newSample(1000, 0, ms, ms), newSample(99, 99, ms, ms), false},
		{"too few primary requests", Guard{}, newSample(99, 0, ms, ms), newSample(1000, 1000, ms, ms), false},
		{"custom minimum of samples", Guard{MinSamples: 50}, newSample(50, 0, ms, ms),
			newSample(50, 50, ms, ms), true},
		{"both sides fail", Guard{}, newSample(1000, 400, ms, ms), newSample(1000, 400, ms, ms), false},
		{"the primary fails more", Guard{}, newSample(1000, 400, ms, ms), newSample(1000, 100, ms, ms), false},
		{"both sides are slow", Guard{}, newSample(1000, 0, ms, 900*ms), newSample(1000, 0, ms, 900*ms), false},
		{"the primary is slower", Guard{}, newSample(1000, 0, ms, 900*ms), newSample(1000, 0, ms, 90*ms), false},
		{"the primary fails fast", Guard{}, newSample(1000, 1000, 0, 0), newSample(1000, 0, 50*ms, 90*ms), false},
		{"the primary fails a little more", Guard{}, newSample(1000, 10, ms, ms),
			newSample(1000, 0, ms, 90*ms), true},
		{"errors below the threshold", Guard{}, newSample(100_000, 0, ms, ms),
			newSample(100_000, 1500, ms, ms), false},
		{"custom error threshold", Guard{ErrorPoints: 1}, newSample(100_000, 0, ms, ms),
			newSample(100_000, 1500, ms, ms), true},
		{"difference is not significant", Guard{}, newSample(100, 0, ms, ms), newSample(100, 4, ms, ms), false},
		{"slow", Guard{}, newSample(1000, 0, 5*ms, 30*ms), newSample(1000, 0, 5*ms, 90*ms), true},
		{"slower within the margin", Guard{}, newSample(1000, 0, ms, 2*ms), newSample(1000, 0, ms, 8*ms), false},
		{"slower within the factor", Guard{}, newSample(1000, 0, ms, 400*ms),
			newSample(1000, 0, ms, 500*ms), false},
		{"custom latency thresholds", Guard{LatencyFactor: 1.1, LatencyMargin: 1},
			newSample(1000, 0, ms, 2*ms), newSample(1000, 0, ms, 8*ms), true},
		{"off", Guard{Off: true}, newSample(1000, 0, ms, ms), newSample(1000, 1000, ms, ms), false},
	} {
		if got := judge(c.guard, c.primary, c.candidate); (got != "") != c.rollback {
			wrong = append(wrong, fmt.Sprintf("%s: reason = %q, want rollback = %v", c.name, got, c.rollback))
		}
	}
	return wrong
}

func TestRollbackReason(t *testing.T) {
	for _, wrong := range wrongDecisions(Guard.rollbackReason) {
		t.Error(wrong)
	}
}

func TestLatencyBuckets(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d := time.Duration(rapid.Int64Range(0, int64(200*time.Second)).Draw(t, "latency")).
			Truncate(time.Microsecond)
		b := latencyBucket(d)
		if d >= bucketUpperBound(b) || b > 0 && d < bucketUpperBound(b-1) {
			t.Errorf("latencyBucket(%v) = %d, which ends at %v, want the bucket that contains the latency",
				d, b, bucketUpperBound(b))
		}
		if width := bucketUpperBound(b) - d; width > max(time.Microsecond, d/4+1) {
			t.Errorf("the bucket of %v ends %v later, want at most a quarter of the latency", d, width)
		}
	})
	if b := latencyBucket(24 * time.Hour); b != latencyBuckets-1 {
		t.Errorf("a day is in bucket %d, want the last, %d", b, latencyBuckets-1)
	}
	s := newSample(100, 0, time.Millisecond, time.Second)
	if got := s.latency.Quantile(0.9); got < time.Second || got > 1250*time.Millisecond {
		t.Errorf("quantile(0.9) = %v, want about 1 s", got)
	}
	if got := s.latency.Quantile(0.5); got < time.Millisecond || got > 1250*time.Microsecond {
		t.Errorf("quantile(0.5) = %v, want about 1 ms", got)
	}
}

// The window drops old requests, but only once there are enough newer ones.
func TestOutcomeWindow(t *testing.T) {
	now := time.Unix(0, 0)
	o := newOutcomes(1, now)
	requestsAfter := func(after time.Duration) (primary, candidate uint64) {
		now = now.Add(after)
		w := o.window(now, 10)
		return w[primarySide].requests(), w[candidateSide].requests()
	}
	add := func(n, side int) {
		for i := range n {
			o.add(side, i%2 == 0, time.Millisecond)
		}
	}
	add(100, primarySide)
	add(3, candidateSide)
	if p, c := requestsAfter(10 * outcomeWindow); p != 100 || c != 3 {
		t.Errorf("the window has %d primary and %d candidate requests, want 100 and 3, because it cannot advance yet",
			p, c)
	}
	add(7, candidateSide)
	if p, c := requestsAfter(outcomeWindow); p != 100 || c != 10 {
		t.Errorf("the window has %d primary and %d candidate requests, want 100 and 10", p, c)
	}
	add(20, primarySide)
	add(20, candidateSide)
	if p, c := requestsAfter(outcomeWindow - 1); p != 120 || c != 30 {
		t.Errorf("the window has %d primary and %d candidate requests, want 120 and 30, because the checkpoint is recent",
			p, c)
	}
	requestsAfter(1)
	if p, c := requestsAfter(0); p != 20 || c != 20 {
		t.Errorf("the window has %d primary and %d candidate requests, want only the recent 20 and 20", p, c)
	}
	w := o.window(now, 10)
	got := w[candidateSide].counts()
	if got.Errors != 10 || got.Requests != 20 || got.P90Millis < 1 || got.P90Millis > 1.25 {
		t.Errorf("counts() = %+v, want 20 requests, 10 errors and a p90 of about 1 ms", got)
	}
}
