package gateway

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"dongne/full/internal/chatlayout"
)

// Processes that write to one shared log compete for its next position, so several writers are
// slower than a single one. The gateway therefore sends all writes for a log to one process. This
// only affects speed, because any process can still write. It is therefore harmless if gateways
// prefer different processes, and they need not coordinate when they change their choice.

const (
	// stallTimeout is the minimum time that a process gets to respond to a write. If it responds to
	// none of its writes in time, it counts as stalled, and writes go to another process. Readiness
	// checks are not enough, because they need up to a second to notice a hang, and might never
	// notice that the process has lost its store.
	stallTimeout = 250 * time.Millisecond

	// stallDuration is how long a process counts as stalled, unless it completes a write earlier.
	stallDuration = 5 * time.Second
)

const chatName = "chat"

// selectLog returns the number of the shared log that a request writes to. For chat, that is the
// number of the room's shard. For all other services, it is 0. ok is false if the request should be
// balanced round-robin instead.
func (p *Proxy) selectLog(r *http.Request) (log int, ok bool) {
	if p.Backend == nil || isReadOnly(r.Method) {
		return 0, false
	}
	op, path := p.findOperation(r)
	if p.Name != chatName {
		return 0, op.needsWriter
	}
	shards := int(p.chatShards.Load())
	if shards < 1 {
		return 0, false
	}
	return chatlayout.PathShard(path, shards), op.needsWriter
}

// orderWriters returns a service's processes in order of preference for the writes to a log. Log 0
// prefers the first process, log 1 the second, and so on, and stalled processes are last. The
// processes are sorted by URL first, so gateways agree even if their configurations list them in
// different orders.
func orderWriters(targets []target, log int, now time.Time) []target {
	slices.SortFunc(targets, func(a, b target) int {
		return strings.Compare(upstreamName(a.url), upstreamName(b.url))
	})
	var working, stalled []target
	for i := range targets {
		t := targets[(log+i)%len(targets)]
		t.isLogWrite = true
		if t.isStalled(now) {
			stalled = append(stalled, t)
		} else {
			working = append(working, t)
		}
	}
	return append(working, stalled...)
}

// isStalled reports whether the process has recently failed a write or left its writes unanswered.
func (e *endpoint) isStalled(now time.Time) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return !now.Before(e.stallsAt) && now.Sub(e.stallsAt) < stallDuration
}

// startWrite sets the deadline by which the process must respond to avoid a stall, unless an
// earlier write has already set one. If the process's recent writes were slow, it gets more time,
// because moving writes to a second process would slow it down further.
func (e *endpoint) startWrite(now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if now.Sub(e.stallsAt) >= stallDuration {
		e.stallsAt = now.Add(max(stallTimeout, 2*e.writeLatency))
	}
}

// finishWrite records the response to a write. A 5xx status marks the process as stalled
// immediately, and any other status ends a stall.
func (e *endpoint) finishWrite(status int, start, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if status >= 500 {
		e.stallsAt = now
		return
	}
	e.stallsAt = time.Time{}
	e.writeLatency = max(now.Sub(start), e.writeLatency*15/16)
}
