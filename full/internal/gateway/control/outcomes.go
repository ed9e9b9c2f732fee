package control

import (
	"sync"
	"time"
)

// outcomeWindow is the minimum length of the window of recent requests that the guard compares.
// With enough requests, the window is between one and two times this long.
const outcomeWindow = 30 * time.Second

// Indexes for the sides of a release.
const (
	primarySide = iota
	candidateSide
	numSides
)

// outcomes counts the errors and latencies of one release's requests. The counters never decrease.
// Readers get recent counts by subtracting a checkpoint.
type outcomes struct {
	release uint64 // the value of Canary.Release

	mu    sync.Mutex // guards the fields below
	total [numSides]sample
	// checkpoints are two earlier copies of the counters, oldest first. The window starts at the
	// older one.
	checkpoints [2]checkpoint
}

type checkpoint struct {
	at    time.Time
	sides [numSides]sample
}

func newOutcomes(release uint64, now time.Time) *outcomes {
	return &outcomes{release: release, checkpoints: [2]checkpoint{{at: now}, {at: now}}}
}

// add records one request.
func (o *outcomes) add(side int, failed bool, latency time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.total[side].latency.Add(latency)
	if failed {
		o.total[side].errors++
	}
}

// requests returns the number of requests that each side has had.
func (o *outcomes) requests() [numSides]uint64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	return [numSides]uint64{o.total[primarySide].requests(), o.total[candidateSide].requests()}
}

// window returns the recent samples of the primary and the candidate, which cover the time since
// the older checkpoint. It takes a new checkpoint and drops the older one only if outcomeWindow has
// passed since the newer checkpoint, and both sides have had minSamples requests in that time.
func (o *outcomes) window(now time.Time, minSamples uint64) [numSides]sample {
	o.mu.Lock()
	defer o.mu.Unlock()
	newer := &o.checkpoints[1]
	enough := true
	for side := range o.total {
		enough = enough && o.total[side].requests()-newer.sides[side].requests() >= minSamples
	}
	if enough && now.Sub(newer.at) >= outcomeWindow {
		o.checkpoints[0] = *newer
		*newer = checkpoint{now, o.total}
	}
	w := o.total
	for side := range w {
		w[side].subtract(&o.checkpoints[0].sides[side])
	}
	return w
}

// Counts summarizes the recent requests to one side of a release.
type Counts struct {
	Requests  uint64  `json:"requests"`
	Errors    uint64  `json:"errors"`
	P90Millis float64 `json:"slow_ms"` // rounded up to the end of a histogram bucket
}

func (s *sample) counts() Counts {
	return Counts{
		Requests:  s.requests(),
		Errors:    s.errors,
		P90Millis: float64(s.latency.Quantile(guardQuantile)) / float64(time.Millisecond),
	}
}
