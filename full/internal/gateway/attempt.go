package gateway

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"dongne/full/internal/gateway/control"
	"dongne/full/internal/gateway/shadow"
	"dongne/full/internal/gateway/upstream"
	"dongne/full/internal/serve"
)

// A proxyRequest holds the state of one client request across all of its attempts.
type proxyRequest struct {
	proxy         *Proxy
	w             http.ResponseWriter
	r             *http.Request // the client's request
	decision      control.Decision
	subject       string   // the caller's user ID, or "" for an anonymous caller
	targets       []target // in order of preference
	body          []byte   // the buffered body, which can be sent again
	upload        *upload  // the streamed body, or nil if the body is buffered
	forwardExpect bool     // the upstream gets the client's "Expect: 100-continue"
	shadowCall    *shadow.Call
	inFlight      *atomic.Int64 // the counter that addInFlight has incremented, or nil

	ctx      context.Context // the context of the upstream requests
	cancel   context.CancelCauseFunc
	timer    responseTimer
	start    time.Time // when the first attempt started, after the body was buffered
	sent     bool      // part of the request may have reached an upstream
	reported bool      // reportToCanary has been called
}

// A target is an upstream that a request may be sent to.
type target struct {
	*endpoint
	url        *url.URL
	anonymous  bool // the upstream must not receive the caller's identity or credentials
	isLogWrite bool // the request writes to a shared log; see orderWriters
	tried      bool
}

// run sends the request to the best target, retries if that is safe, and copies the last response
// to the client. All attempts share one timeout. If no attempt gets a response, run returns an
// error and writes nothing.
func (req *proxyRequest) run() error {
	req.proxy.router.retryBudget.Request(time.Now())
	to := req.pickTarget(time.Now())
	if to == nil {
		return req.rejectCircuitOpen()
	}
	for attempt := 1; ; attempt++ {
		start := time.Now()
		if to.isLogWrite {
			to.startWrite(start)
		}
		response, err := req.sendAttempt(to)
		if to.isLogWrite && err == nil {
			to.finishWrite(response.StatusCode, start, time.Now())
		}
		result := req.classify(response, err)
		needsMonitor := to.recordAttempt(result, start, time.Now())
		if needsMonitor {
			const isReplica = false // stop the checks as soon as the upstream accepts a connection
			go req.proxy.monitor(to.endpoint, isReplica)
		}
		next := req.reserveRetry(attempt, result)
		if next != nil {
			req.discardAttempt(response)
			to = next
			continue
		}
		if err != nil {
			return req.attemptError(err)
		}
		return req.respond(to, response)
	}
}

// pickTarget returns the target for the next attempt, or nil if all targets are unreachable. It
// picks the healthiest target. Among equally healthy targets, it picks the first one that has not
// been tried.
//
// If a canary release has routed the request to its candidate (the new version), the candidate is
// the first target. Picking any other target then counts as a failure of the candidate.
func (req *proxyRequest) pickTarget(now time.Time) *target {
	var best *target
	bestRank := unreachable
	for i := range req.targets {
		t := &req.targets[i]
		rank := t.health(now)
		if t.tried {
			rank++
		}
		if rank < bestRank {
			best, bestRank = t, rank
		}
	}
	if req.decision.Side == control.SideCandidate && best != &req.targets[0] {
		req.reportFailureToCanary(0)
	}
	return best
}

// sendAttempt sends the request to a target. If the target does not support Expect, it sends the
// request again without that header (RFC 9110, section 10.1.1), which does not count as a retry.
func (req *proxyRequest) sendAttempt(to *target) (*http.Response, error) {
	to.tried = true
	response, err := req.send(to)
	if err != nil || !req.forwardExpect || response.StatusCode != http.StatusExpectationFailed {
		return response, err
	}
	rewound := req.upload.rewind()
	if !rewound {
		return response, nil
	}
	response.Body.Close()
	req.forwardExpect = false
	return req.send(to)
}

// send sends the request to a target once.
func (req *proxyRequest) send(to *target) (*http.Response, error) {
	response, err := serve.SendTraced(req.proxy.pool, req.upstreamRequest(to))
	if err != nil && req.r.Context().Err() != nil {
		req.upload.awaitRead()
	}
	if !errors.Is(err, upstream.ErrNotSent) {
		req.sent = true
	}
	return response, err
}

// An attemptResult classifies an attempt for the retry policy and for the upstream's health.
type attemptResult uint8

const (
	resultResponded attemptResult = iota
	resultFailed                  // the connection broke, or the status was 502 or 503
	resultTimedOut                // the attempt timed out, or the status was 504
	resultNotSent                 // no connection could be opened
	resultAborted                 // the client disconnected or did not send its complete body
)

// classify returns the result of an attempt. A 503 with Retry-After counts as a normal response,
// because the upstream is running and may well accept other requests.
func (req *proxyRequest) classify(response *http.Response, err error) attemptResult {
	if err != nil {
		switch {
		case req.r.Context().Err() != nil, req.upload.readError() != nil:
			return resultAborted
		case errors.Is(err, upstream.ErrNotSent):
			return resultNotSent
		case isTimeout(err):
			return resultTimedOut
		}
		return resultFailed
	}
	switch response.StatusCode {
	case http.StatusGatewayTimeout:
		return resultTimedOut
	case http.StatusBadGateway:
		return resultFailed
	case http.StatusServiceUnavailable:
		if response.Header.Get("Retry-After") == "" {
			return resultFailed
		}
	}
	return resultResponded
}

func isTimeout(err error) bool {
	netErr, ok := errors.AsType[net.Error](err)
	return ok && netErr.Timeout()
}

// reserveRetry returns the target for another attempt, and charges the retry to the budget that all
// routes share. It returns nil if the request must not be retried, part of its body is no longer
// available, or the budget is used up.
func (req *proxyRequest) reserveRetry(attempts int, result attemptResult) *target {
	if attempts >= req.proxy.Retries.Attempts || !req.mayRetry(result) {
		return nil
	}
	next := req.pickTarget(time.Now())
	if next == nil || !req.mayRetryAt(next) {
		return nil
	}
	rewound := req.upload.rewind()
	if !rewound {
		return nil
	}
	granted := req.proxy.router.retryBudget.Retry(time.Now())
	if !granted {
		return nil
	}
	return next
}

// mayRetry reports whether the request may be sent again. That is safe if nothing was sent, its
// method is idempotent, or the service recognizes a duplicate by its Idempotency-Key. A request is
// never retried after a timeout or a cancellation.
func (req *proxyRequest) mayRetry(result attemptResult) bool {
	if req.ctx.Err() != nil {
		return false
	}
	if result == resultNotSent {
		return true
	}
	return result == resultFailed && (isIdempotent(req.r.Method) || req.proxy.deduplicates(req.r))
}

// mayRetryAt reports whether the retry may go to the given target. A request that is not idempotent
// must not go to a fallback once an upstream may have received it. The fallback is a different
// system, so it cannot recognize the duplicate by its Idempotency-Key.
func (req *proxyRequest) mayRetryAt(next *target) bool {
	isFallback := next.url == req.proxy.Fallback || req.decision.Mode == control.Over
	return !isFallback || !req.sent || isIdempotent(req.r.Method)
}

// isIdempotent reports whether a method is idempotent according to RFC 9110, section 9.2.2.
func isIdempotent(method string) bool {
	switch method {
	case http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodPut, http.MethodDelete:
		return true
	}
	return false
}

// discardAttempt records a failed attempt that will be retried, and closes its response, if any.
func (req *proxyRequest) discardAttempt(response *http.Response) {
	req.reportFailureToCanary(time.Since(req.start))
	req.proxy.stats.retried.Add(1)
	if response != nil {
		response.Body.Close()
	}
}

// reportToCanary adds the request's result to the statistics of the canary release that routed it.
// Only the first call counts, so that a successful retry does not hide a failing candidate.
func (req *proxyRequest) reportToCanary(failed bool, latency time.Duration) {
	if !req.reported {
		req.reported = true
		req.decision.Done(failed, latency)
	}
}

// reportFailureToCanary reports a failed request. The latency is 0 if the request was not sent.
func (req *proxyRequest) reportFailureToCanary(latency time.Duration) {
	req.reportToCanary(true, latency)
}

// rejectCircuitOpen records that all targets are unreachable, and returns a 503 problem.
func (req *proxyRequest) rejectCircuitOpen() error {
	req.reportFailureToCanary(0)
	req.proxy.stats.circuitOpen.Add(1)
	problem := serve.Problem(http.StatusServiceUnavailable, "circuit-open",
		"%s is not accepting connections", req.proxy.Name)
	return req.withOutcome(problem.RetryAfter(retryAfter))
}

// attemptError records the failure of the last attempt, and returns the error for the client.
// Unless the client caused the failure, that is a 504 problem after a timeout and otherwise a 502.
func (req *proxyRequest) attemptError(err error) error {
	latency := time.Since(req.start)
	// Check for a read error before checking the context, because net/http also cancels the context
	// when reading the body fails.
	if readErr := req.upload.readError(); readErr != nil {
		return readErr // the body was too large, too slow or incomplete
	}
	if req.r.Context().Err() != nil {
		// The client disconnected or lost access, which is not the upstream's fault. The latency is
		// still reported to the canary release. If the new version hangs until its clients give up,
		// a high latency is the only sign of that.
		const failed = false
		req.reportToCanary(failed, latency)
		return err
	}
	problem := serviceDown(http.StatusBadGateway, "%s did not respond", req.proxy.Name)
	if isTimeout(err) {
		problem = serviceDown(http.StatusGatewayTimeout, "%s did not respond in time", req.proxy.Name)
	}
	req.proxy.recordResponse(req.r, problem.Status(), latency)
	req.reportFailureToCanary(latency)
	return req.withOutcome(problem.Because(err))
}

// withOutcome sets a problem's outcome, which tells the client whether its write might have taken
// effect. The outcome is "unknown" if the request might have reached an upstream, and otherwise
// "not_applied".
func (req *proxyRequest) withOutcome(problem *serve.Error) error {
	if req.sent {
		return withOutcome(req.r, "unknown", problem)
	}
	return withOutcome(req.r, "not_applied", problem)
}

// withOutcome sets the outcome of a problem, unless the request's method is read-only.
func withOutcome(r *http.Request, outcome string, problem *serve.Error) error {
	if isReadOnly(r.Method) {
		return problem
	}
	return problem.Outcome(outcome)
}

// isReadOnly reports whether a method is safe according to RFC 9110, section 9.2.1.
func isReadOnly(method string) bool {
	switch method {
	case http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace:
		return true
	}
	return false
}

// serviceDown returns a retryable problem with the code "service-down".
func serviceDown(status int, format string, args ...any) *serve.Error {
	return serve.Problem(status, "service-down", format, args...).RetryAfter(retryAfter)
}
