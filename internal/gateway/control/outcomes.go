package control

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	outcomeShards = 8 // reduces contention for cache lines
	// outcomeWindow is the minimum length of the window of recent requests that the guard compares.
	// With enough requests, the window is between one and two times this long.
	outcomeWindow = 30 * time.Second
)

// Indexes for the sides of a release.
const (
	primarySide = iota
	candidateSide
	numSides
)

// outcomes counts the errors and latencies of one release's requests. The counters never decrease,
// so recording a request costs at most two atomic additions. Readers get recent counts by
// subtracting a checkpoint.
type outcomes struct {
	release uint64 // the value of Canary.Release
	shards  [outcomeShards]outcomeShard

	mu sync.Mutex
	// checkpoints are two earlier copies of the counters, oldest first. The window starts at the
	// older one.
	checkpoints [2]checkpoint
}

type outcomeShard struct {
	sides [numSides]struct {
		errors  atomic.Uint64
		latency [latencyBuckets]atomic.Uint64
	}
	// This padding keeps shards in separate cache lines.
	_ [64]byte
}

type checkpoint struct {
	at    time.Time
	sides [numSides]sample
}

func newOutcomes(release uint64, now time.Time) *outcomes {
	return &outcomes{release: release, checkpoints: [2]checkpoint{{at: now}, {at: now}}}
}

// add records one request. The hash of the caller selects the shard.
func (o *outcomes) add(hash uint64, side int, failed bool, latency time.Duration) {
	counts := &o.shards[hash%outcomeShards].sides[side]
	counts.latency[latencyBucket(latency)].Add(1)
	if failed {
		counts.errors.Add(1)
	}
}

func (o *outcomes) total() (t [numSides]sample) {
	for i := range o.shards {
		for side := range t {
			counts := &o.shards[i].sides[side]
			t[side].errors += counts.errors.Load()
			for b := range counts.latency {
				t[side].latency[b] += counts.latency[b].Load()
			}
		}
	}
	return t
}

// requests returns the number of requests that each side has had.
func (o *outcomes) requests() [numSides]uint64 {
	total := o.total()
	return [numSides]uint64{total[primarySide].requests(), total[candidateSide].requests()}
}

// window returns the recent samples of the primary and the candidate, which cover the time since
// the older checkpoint. It takes a new checkpoint and drops the older one only if outcomeWindow has
// passed since the newer checkpoint, and both sides have had minSamples requests in that time.
func (o *outcomes) window(now time.Time, minSamples uint64) [numSides]sample {
	total := o.total()
	o.mu.Lock()
	defer o.mu.Unlock()
	newer := &o.checkpoints[1]
	enough := true
	for side := range total {
		enough = enough && total[side].requests()-newer.sides[side].requests() >= minSamples
	}
	if enough && now.Sub(newer.at) >= outcomeWindow {
		o.checkpoints[0] = *newer
		*newer = checkpoint{now, total}
	}
	w := total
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
		P90Millis: float64(s.quantile(guardQuantile)) / float64(time.Millisecond),
	}
}
