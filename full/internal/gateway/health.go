package gateway

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"dongne/full/internal/chatlayout"
	"dongne/full/internal/gateway/upstream"
)

const (
	// maxFailures is the number of consecutive failed attempts that make an upstream unhealthy.
	maxFailures = 5

	// checkInterval is the interval and the timeout of health checks, so an upstream that has
	// recovered is noticed within a second. It is also how long an unhealthy upstream is avoided.
	checkInterval = 500 * time.Millisecond
)

// A health value ranks an upstream as a target. Lower is better.
type health int

// The values are two apart, so that pickTarget can add one for a target that it has already tried.
const (
	healthy health = 2 * iota
	// An unhealthy upstream has failed repeatedly. It is still used if there is no better one,
	// because only one of its paths may be failing.
	unhealthy
	// An unreachable upstream accepts no connections, so it gets no requests.
	unreachable
)

// An endpoint is the circuit breaker for one upstream of a route. While the upstream is
// unreachable, it gets no client requests, and background health checks detect when it has
// recovered.
type endpoint struct {
	url *url.URL

	mu             sync.Mutex // guards the following fields
	failures       int        // consecutive failed attempts
	dialFailures   int        // consecutive attempts that could not connect
	unhealthyUntil time.Time
	lastSeen       time.Time // the time of the last successful attempt or check
	unreachable    bool      // the last check could not connect
	monitored      bool      // Proxy.monitor is running
	everUnhealthy  bool

	// These fields track the upstream's responses to requests that write to a shared log. An
	// upstream has stalled if it fails such a write or responds too slowly; see writer.go.
	stallsAt     time.Time     // when the process stalled, or when it will stall without a response
	writeLatency time.Duration // the highest recent latency; it decays with every faster write
}

// upstreamName returns the key of an upstream in Proxy.endpoints. The key includes the URL's path,
// because two versions of a service might run on the same host under different paths.
func upstreamName(base *url.URL) string { return base.Host + strings.TrimSuffix(base.Path, "/") }

// endpointFor returns the endpoint of an upstream, and creates it if necessary.
func (p *Proxy) endpointFor(base *url.URL) *endpoint {
	p.mu.Lock()
	defer p.mu.Unlock()
	name := upstreamName(base)
	e := p.endpoints[name]
	if e == nil {
		p.evictEndpoint()
		e = &endpoint{url: base}
		p.endpoints[name] = e
	}
	return e
}

// evictEndpoint removes one unmonitored endpoint if the route already has maxEndpoints endpoints.
// That can happen after many releases, each of which adds an upstream. evictEndpoint prefers a
// healthy endpoint, because an evicted endpoint that is still in use is recreated as healthy. The
// caller must hold p.mu.
func (p *Proxy) evictEndpoint() {
	if len(p.endpoints) < maxEndpoints {
		return
	}
	victim := ""
	for name, e := range p.endpoints {
		if e.isMonitored() {
			continue
		}
		victim = name
		if e.health(time.Now()) == healthy {
			break
		}
	}
	delete(p.endpoints, victim)
}

func (e *endpoint) isMonitored() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.monitored
}

// health returns the upstream's health at the given time.
func (e *endpoint) health(now time.Time) health {
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case e.unreachable:
		return unreachable
	case e.failures >= maxFailures && now.Before(e.unhealthyUntil):
		return unhealthy
	}
	return healthy
}

// breakerState returns "open" or "closed" for the status page, or "" if the breaker never opened.
func (e *endpoint) breakerState(now time.Time) string {
	if e.health(now) != healthy {
		return "open"
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.everUnhealthy {
		return "closed"
	}
	return ""
}

// isDown reports whether none of the route's configured upstreams is healthy.
func (p *Proxy) isDown(now time.Time) bool {
	targets, problem := p.defaultTargets()
	isHealthy := func(t target) bool { return t.health(now) == healthy }
	return problem != nil || !slices.ContainsFunc(targets, isHealthy)
}

// recordAttempt updates the upstream's health with the result of an attempt that ran from start to
// now. It returns true if the caller must start Proxy.monitor, because connections keep failing.
func (e *endpoint) recordAttempt(result attemptResult, start, now time.Time) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case result == resultResponded:
		e.failures = 0
		e.dialFailures = 0
		e.lastSeen = now
		e.unreachable = false
		return false
	case result == resultAborted:
		return false
	case start.Before(e.lastSeen):
		return false // the upstream has responded since this attempt started
	case result == resultNotSent:
		e.dialFailures++
	default:
		e.dialFailures = 0
	}
	e.failures++
	if e.failures >= maxFailures {
		e.unhealthyUntil = now.Add(checkInterval)
		e.everUnhealthy = true
	}
	if e.dialFailures < maxFailures || e.monitored {
		return false
	}
	e.monitored = true
	return true
}

// recordCheck updates the upstream's health with the result of a health check, and reports whether
// the checks must continue. They continue after a failure, and always for a replica.
func (e *endpoint) recordCheck(err error, isReplica bool, now time.Time) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.unreachable = errors.Is(err, upstream.ErrNotSent)
	if err == nil {
		e.dialFailures = 0
		e.lastSeen = now
		e.monitored = isReplica
		return isReplica
	}
	e.failures = max(e.failures, maxFailures)
	e.unhealthyUntil = now.Add(3 * checkInterval) // until after the next check
	e.everUnhealthy = true
	return true
}

// monitor checks an upstream every checkInterval. Normally it returns as soon as the upstream
// accepts a connection. If isReplica is set, it runs until the proxy is closed, and each check
// requests the route's HealthPath, if there is one.
func (p *Proxy) monitor(e *endpoint, isReplica bool) {
	path := ""
	if isReplica {
		path = p.HealthPath
		e.mu.Lock()
		e.monitored = true
		e.mu.Unlock()
	}
	ticker := time.NewTicker(checkInterval)
	defer ticker.Stop()
	for {
		err := p.checkHealth(e.url, path)
		again := e.recordCheck(err, isReplica, time.Now())
		if !again {
			return
		}
		select {
		case <-ticker.C:
		case <-p.ctx.Done():
			return
		}
	}
}

// checkHealth requests a path from an upstream, and fails if there is no response or its status is
// 400 or higher. If the path is empty, it only opens a connection. The chat service reports its
// number of shards in this response, and checkHealth records that number for selectLog.
func (p *Proxy) checkHealth(base *url.URL, path string) error {
	ctx, cancel := context.WithTimeout(p.ctx, checkInterval)
	defer cancel()
	if path == "" {
		return p.pool.CheckReachable(ctx, base)
	}
	response, _, err := fetch(ctx, p.pool, base.JoinPath(path), nil, maxDrainBytes)
	if response == nil {
		return err
	}
	if response.StatusCode >= http.StatusBadRequest {
		return errors.New(response.Status)
	}
	shardsHeader := response.Header.Get(chatlayout.ShardsHeader)
	if shards, err := strconv.Atoi(shardsHeader); err == nil {
		p.chatShards.Store(int64(shards))
	}
	return err
}
