package gateway

import (
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/gateway/control"
	"dongne/full/internal/serve"
)

// stats holds a route's counters since the gateway started. The zero value is ready to use.
type stats struct {
	limited     atomic.Uint64 // requests rejected by a rate limit
	retried     atomic.Uint64
	circuitOpen atomic.Uint64 // requests rejected because all upstreams were unreachable

	mu               sync.Mutex // guards the fields below
	requests, errors uint64
	latency          control.Histogram
}

func (s *stats) add(status int, latency time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.requests++
	if status >= 500 {
		s.errors++
	}
	s.latency.Add(latency)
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
	s.mu.Lock()
	defer s.mu.Unlock()
	return Snapshot{
		Requests:    s.requests,
		Errors:      s.errors,
		Limited:     s.limited.Load(),
		Retried:     s.retried.Load(),
		CircuitOpen: s.circuitOpen.Load(),
		MedianMS:    float64(s.latency.Quantile(0.5).Microseconds()) / 1000,
		P99MS:       float64(s.latency.Quantile(0.99).Microseconds()) / 1000,
	}
}
