package control

import (
	"math"
	"math/bits"
	"time"
)

// Latencies are counted in a histogram from 1 µs to about 5 hours. Each octave (a doubling of the
// latency) has four buckets.
const (
	bucketsPerOctave = 4
	latencyOctaves   = 33
	latencyBuckets   = bucketsPerOctave * latencyOctaves
)

// latencyBucket returns the index of the histogram bucket that contains d.
func latencyBucket(d time.Duration) int {
	us := uint64(max(d.Microseconds(), 0))
	if us < bucketsPerOctave {
		return int(us)
	}
	octave := bits.Len64(us) - 1 // at least 2
	// The two bits after the highest set bit select the bucket within the octave.
	part := us >> (octave - 2) & (bucketsPerOctave - 1)
	return min((octave-1)*bucketsPerOctave+int(part), latencyBuckets-1)
}

// bucketUpperBound returns the exclusive upper bound of a bucket's latencies.
func bucketUpperBound(bucket int) time.Duration {
	bucket++
	if bucket < bucketsPerOctave {
		return time.Duration(bucket) * time.Microsecond
	}
	octave, part := bucket/bucketsPerOctave+1, bucket%bucketsPerOctave
	return time.Duration(bucketsPerOctave+part) << (octave - 2) * time.Microsecond
}

// A Histogram counts latencies. It is not safe for concurrent use.
type Histogram [latencyBuckets]uint64

// Add counts one latency.
func (h *Histogram) Add(latency time.Duration) { h[latencyBucket(latency)]++ }

func (h *Histogram) count() (n uint64) {
	for _, count := range h {
		n += count
	}
	return n
}

// Quantile returns the upper bound of the bucket that contains the q-quantile of the latencies. The
// exact quantile can be up to a fifth lower. It returns 0 for an empty histogram.
func (h *Histogram) Quantile(q float64) time.Duration {
	remaining := uint64(math.Ceil(q * float64(h.count())))
	for bucket, count := range h {
		if remaining <= count && count > 0 {
			return bucketUpperBound(bucket)
		}
		remaining -= min(remaining, count)
	}
	return 0
}
