package api

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"dongne/full/internal/limit"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog"
	"dongne/full/pay/ledger"
	"dongne/full/pay/node"
)

// maxFailuresPerHour limits a user's failed attempts to settle a transfer while they are over the
// limit for writes. See doOverLimit.
const maxFailuresPerHour = 100

// writeLimiter limits the writes of each user without ScopeWrite, because the log keeps every
// request forever, even a rejected one. Each process counts separately.
type writeLimiter struct {
	perHour int
	unit    string // follows perHour in the error message

	mu    sync.Mutex
	users limit.Keyed
}

// newWriteLimiter returns a limiter with a burst of twice perHour, or nil if perHour is 0.
func newWriteLimiter(perHour int, unit string) *writeLimiter {
	if perHour == 0 {
		return nil
	}
	rate := limit.Rate{Interval: time.Hour / time.Duration(perHour), Burst: 2 * perHour}
	return &writeLimiter{perHour: perHour, unit: unit, users: limit.Keyed{Rate: rate}}
}

func (l *writeLimiter) appliesTo(caller serve.Identity) bool {
	return l != nil && !caller.May(ScopeWrite)
}

// take counts a user's writes, or returns a *Problem if the user has none left. A batch may exceed
// the number that is left, so that the largest batch works with any limit. The user then waits
// longer for the next write.
func (l *writeLimiter) take(user string, writes int) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	allowed := l.users.Take(user, now)
	if allowed {
		l.users.Charge(user, writes-1)
		return nil
	}
	detail := fmt.Sprintf("you have exceeded the limit of %d %s; "+
		"retry later with the same Idempotency-Key", l.perHour, l.unit)
	p := newProblem(http.StatusTooManyRequests, "rate-limited", detail, sharedlog.NotApplied)
	p.Retryable = true
	p.wait = l.users.Wait(user, now)
	return p
}

// giveBack undoes a successful take of one write.
func (l *writeLimiter) giveBack(user string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.users.Charge(user, -1)
}

// do is [node.Node.Do] within the caller's limit. A replay stores nothing, so it is neither counted
// nor rejected.
func (h handlers) do(
	ctx context.Context, caller serve.Identity, req ledger.Request, maxWait time.Duration,
) (node.Response, error) {
	if !h.limiter.appliesTo(caller) {
		return h.node.Do(ctx, req, maxWait)
	}
	limitErr := h.limiter.take(caller.User, 1)
	if limitErr != nil {
		return h.doOverLimit(ctx, req, maxWait, limitErr)
	}
	response, err := h.node.Do(ctx, req, maxWait)
	if response.Replayed {
		h.limiter.giveBack(caller.User)
	}
	return response, err
}

// doOverLimit performs a retry, or a request that concludes a transfer, so that held money can
// always be settled. It returns limitErr for any other request.
//
// A transfer can be concluded only once, so successes need no limit. A failure can be repeated and
// is stored too, so failures have a limit of their own.
func (h handlers) doOverLimit(
	ctx context.Context, req ledger.Request, maxWait time.Duration, limitErr error,
) (node.Response, error) {
	// Without the lock, concurrent requests would all find the transfer open.
	unlock, err := h.node.LockTransfer(ctx, &req)
	if err != nil {
		return node.Response{}, err
	}
	defer unlock()
	concludes, err := h.node.Concludes(ctx, &req)
	if err != nil {
		return node.Response{}, err
	}
	isRetry, err := h.node.KeyUsed(ctx, &req)
	if err != nil {
		return node.Response{}, err
	}
	if isRetry {
		return h.node.Do(ctx, req, maxWait)
	}
	if !concludes {
		return node.Response{}, limitErr
	}
	if err := h.failureLimiter.take(req.By, 1); err != nil {
		return node.Response{}, err
	}
	response, err := h.node.Do(ctx, req, maxWait)
	if err == nil && response.Rejection == 0 {
		h.failureLimiter.giveBack(req.By)
	}
	return response, err
}

// doBatch is [node.Node.Batch] within the caller's limit. If any item is new, all items count,
// because all of them are written to the log. Over the limit, only the new items fail. Items
// only create transfers, so none of them can conclude one.
func (h handlers) doBatch(
	ctx context.Context, caller serve.Identity, requests []ledger.Request,
) ([]node.Response, []error) {
	if !h.limiter.appliesTo(caller) {
		return h.node.Batch(ctx, requests)
	}
	responses, errs := h.node.Replay(ctx, requests)
	if !slices.Contains(errs, node.ErrNoResult) {
		return responses, errs
	}
	limitErr := h.limiter.take(caller.User, len(requests))
	if limitErr == nil {
		return h.node.Batch(ctx, requests)
	}
	for i, err := range errs {
		if err == node.ErrNoResult {
			errs[i] = limitErr
		}
	}
	return responses, errs
}
