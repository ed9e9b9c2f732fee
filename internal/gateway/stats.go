package gateway

import (
	"math/bits"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"dongne/internal/serve"
)

// stats holds a route's counters since the gateway started. The zero value is ready to use.
type stats struct {
	requests    [6]atomic.Uint64 // by the first digit of the status
	limited     atomic.Uint64    // requests rejected by a rate limit
	retried     atomic.Uint64
	circuitOpen atomic.Uint64 // requests rejected because all upstreams were unreachable
	latency     [latencyBuckets]atomic.Uint64
}

// latencyBuckets is the size of the latency histogram. Each doubling of the latency, measured in
// microseconds, spans four buckets. A quantile is therefore accurate to within a fifth of its
// reported value.
const latencyBuckets = 4 * 32

// latencyBucket returns the index of the histogram bucket for a latency.
func latencyBucket(latency time.Duration) int {
	micros := uint64(max(latency.Microseconds(), 4))
	exponent := bits.Len64(micros) - 1
	quarter := int((micros >> (exponent - 2)) & 3) // the two bits after the highest one
	return min(4*(exponent-2)+quarter, latencyBuckets-1)
}

func (s *stats) add(status int, latency time.Duration) {
	class := min(max(status/100, 0), 5)
	s.requests[class].Add(1)
	s.latency[latencyBucket(latency)].Add(1)
}

const (
	maxTroubles = 5           // per route
	slowRequest = time.Second // the latency at which a successful request counts as slow
)

// A TroubledRequest is a request that failed or was slow. Search the logs for its trace ID to
// investigate it.
type TroubledRequest struct {
	TraceID string    `json:"trace_id"`
	At      time.Time `json:"at"`
	Status  int       `json:"status"`
	TookMS  float64   `json:"took_ms"`
}

// recordResponse counts a response, and records the request if it failed or was slow.
func (p *Proxy) recordResponse(r *http.Request, status int, latency time.Duration) {
	p.stats.add(status, latency)
	slow := latency >= slowRequest && !(p.Name == authName && hashesPassword(r.URL.Path))
	if status < 500 && !slow {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	trouble := TroubledRequest{
		TraceID: serve.TraceID(r.Context()),
		At:      time.Now().UTC(),
		Status:  status,
		TookMS:  float64(latency.Microseconds()) / 1000,
	}
	older := p.troubles[:min(len(p.troubles), maxTroubles-1)]
	p.troubles = append([]TroubledRequest{trouble}, older...)
}

// hashesPassword reports whether auth hashes a password for a path. Such requests are slow by
// design, and concurrent ones wait for each other.
func hashesPassword(path string) bool {
	switch strings.TrimPrefix(path, "/"+authName) {
	case "/login", "/signup", "/password", "/password/reset", "/second-factor", "/account",
		"/invitations/accept":
		return true
	}
	return false
}

// A Snapshot is a route's statistics since the gateway started, as /status returns them.
type Snapshot struct {
	Requests    uint64  `json:"requests"`
	Errors      uint64  `json:"errors"` // responses with a status of 500 or higher
	Limited     uint64  `json:"limited"`
	Retried     uint64  `json:"retried"`
	CircuitOpen uint64  `json:"broken"` // requests rejected by an open circuit breaker
	MedianMS    float64 `json:"median_ms"`
	P99MS       float64 `json:"p99_ms"`
}

func (s *stats) snapshot() Snapshot {
	var requests uint64
	for class := range s.requests {
		requests += s.requests[class].Load()
	}
	return Snapshot{
		Requests:    requests,
		Errors:      s.requests[5].Load(),
		Limited:     s.limited.Load(),
		Retried:     s.retried.Load(),
		CircuitOpen: s.circuitOpen.Load(),
		MedianMS:    s.quantile(0.5),
		P99MS:       s.quantile(0.99),
	}
}

// quantile returns the upper bound, in milliseconds, of the bucket that contains the q-quantile of
// the latencies. It returns 0 if there were no requests.
func (s *stats) quantile(q float64) float64 {
	var counts [latencyBuckets]uint64
	total := uint64(0)
	for i := range counts {
		counts[i] = s.latency[i].Load()
		total += counts[i]
	}
	rank := uint64(q*float64(total)) + 1
	for i, count := range counts {
		if rank <= count {
			// This reverses latencyBucket. The bucket starts at (4+quarter) << (exponent-2).
			exponent, quarter := i/4+2, i%4
			upperMicros := uint64(4+quarter+1) << (exponent - 2)
			return float64(upperMicros) / 1000
		}
		rank -= count
	}
	return 0
}
