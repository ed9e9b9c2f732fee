package api

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	"dongne/full/internal/outbox"
	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/live"
	"dongne/full/pay/ledger"
	"dongne/full/pay/node"
)

// Problem describes why a request was rejected or failed. A batch response embeds it as JSON for
// each failed item. For a single request, it is converted to a *serve.Error.
type Problem struct {
	Code      string `json:"code"`
	Title     string `json:"title"`
	Detail    string `json:"detail,omitempty"`
	Status    int    `json:"status"`
	Retryable bool   `json:"retryable"`
	Outcome   string `json:"outcome"`

	cause error         // logged but not sent to the client; nil for a rejection
	wait  time.Duration // replaces retryAfter if it is longer
}

// retryAfter is how long a client should wait before it retries a request.
const retryAfter = time.Second

func newProblem(status int, code, detail string, outcome sharedlog.Outcome) *Problem {
	return &Problem{
		Code:    code,
		Title:   http.StatusText(status),
		Detail:  detail,
		Status:  status,
		Outcome: outcome.String(),
	}
}

// Error returns the code and the detail.
func (p *Problem) Error() string { return p.Code + ": " + p.Detail }

// Unwrap returns the cause, or nil.
func (p *Problem) Unwrap() error { return p.cause }

// serveError converts p to an error response. It omits the outcome, because only the response to a
// write has that field.
func (p *Problem) serveError() *serve.Error {
	e := serve.Problem(p.Status, p.Code, "%s", p.Detail)
	if p.Retryable {
		e = e.RetryAfter(max(retryAfter, p.wait))
	}
	return e.Because(p.cause)
}

// mapReadError converts the error from a read to an error response. If err is nil or not
// recognized, it is returned unchanged.
func mapReadError(err error) error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*serve.Error](err); ok {
		return e
	}
	p := asProblem(err)
	if p == nil {
		return err
	}
	// A problem with a cause comes from failureProblem, whose messages describe a failed write.
	// Replace such a problem with one that describes a read. The exception is "log-stopped", whose
	// message fits both.
	if p.cause != nil && p.Code != "log-stopped" {
		e := serve.Problem(http.StatusServiceUnavailable, "store-unreachable",
			"the ledger cannot be read because its store is unavailable; try again later")
		return e.RetryAfter(retryAfter).Because(err)
	}
	return p.serveError()
}

// mapWriteError converts the error from a write to an error response that states the outcome. It
// returns nil for nil.
func mapWriteError(err error) error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*serve.Error](err); ok {
		// Authentication or validation failed, so the request never reached a log.
		return e.Outcome(sharedlog.NotApplied.String())
	}
	if p := asProblem(err); p != nil {
		return p.serveError().Outcome(p.Outcome)
	}
	e := serve.Problem(http.StatusInternalServerError, "internal", "")
	return e.Outcome(sharedlog.Unknown.String()).Because(err)
}

// asProblem returns the problem for an error from the node, the outbox or the log. It returns nil
// for any other error.
func asProblem(err error) *Problem {
	if p, ok := errors.AsType[*Problem](err); ok {
		return p
	}
	for _, m := range errorMappings {
		if errors.Is(err, m.err) {
			return newProblem(m.status, m.code, m.detailFor(err), sharedlog.NotApplied)
		}
	}
	_, fromLog := errors.AsType[*sharedlog.Error](err)
	if fromLog || errors.Is(err, node.ErrInFlight) {
		return failureProblem(err)
	}
	return nil
}

// errorMapping maps a sentinel error to an HTTP status and a problem code.
type errorMapping struct {
	err    error
	status int
	code   string
	detail string // if empty, the error's own message is used
}

// detailFor returns the text that the client sees for err.
func (m *errorMapping) detailFor(err error) string {
	if invalid, ok := errors.AsType[*outbox.InvalidError](err); ok {
		return strconv.Quote(invalid.Field) + ": " + invalid.Detail
	}
	return cmp.Or(m.detail, err.Error())
}

// errorMappings covers the errors from reads and from the webhook registry. Each row has an error,
// an HTTP status, a problem code and a detail. If the detail is "", the client sees the error's own
// message.
var errorMappings = []errorMapping{
	{node.ErrAccountUnknown, http.StatusNotFound, "account-unknown", ""},
	{node.ErrTransferUnknown, http.StatusNotFound, "transfer-unknown", ""},
	{node.ErrTooManyAccounts, http.StatusBadRequest, "query-invalid", ""},
	{node.ErrInvalidCursor, http.StatusBadRequest, "cursor-invalid", ""},
	{outbox.ErrInvalid, http.StatusBadRequest, "request-invalid", ""},
	{outbox.ErrUnknown, http.StatusNotFound, "webhook-unknown", "webhook not found"},
	{outbox.ErrNotFailing, http.StatusConflict, "event-not-failing",
		"only the event in the webhook's failing_event_id can be skipped"},
	{outbox.ErrNoEvent, http.StatusNotFound, "event-unknown", "event not found"},
	{outbox.ErrLimit, http.StatusConflict, "limit-reached",
		"there are too many webhooks, or too many webhook changes in the last 24 hours"},
	{outbox.ErrKeyReused, http.StatusUnprocessableEntity, "idempotency-key-reused",
		"this Idempotency-Key was already used for a different request; use a new key"},
}

// rejectionStatuses maps the ledger's rejections to HTTP statuses. The default is 409 Conflict.
var rejectionStatuses = map[ledger.Code]int{
	ledger.AccountUnknown:     http.StatusNotFound,
	ledger.TransferUnknown:    http.StatusNotFound,
	ledger.CurrencyMismatch:   http.StatusBadRequest,
	ledger.LegsInvalid:        http.StatusBadRequest,
	ledger.Forbidden:          http.StatusForbidden,
	ledger.LinkedAcross:       http.StatusUnprocessableEntity,
	ledger.KeyReused:          http.StatusUnprocessableEntity,
	ledger.PreconditionFailed: http.StatusPreconditionFailed,
}

// rejectionProblem returns the problem for a request that the ledger rejected.
func rejectionProblem(code ledger.Code, detail string) *Problem {
	status := cmp.Or(rejectionStatuses[code], http.StatusConflict)
	return newProblem(status, code.String(), detail, sharedlog.NotApplied)
}

// failureProblem returns the problem for a request that got no result from the ledger, for example
// because the log was unavailable.
func failureProblem(err error) *Problem {
	if p, ok := errors.AsType[*Problem](err); ok {
		return p
	}
	p := classifyFailure(err)
	p.cause = err
	p.Retryable = p.Status == http.StatusServiceUnavailable || p.Status == http.StatusConflict
	return p
}

// classifyFailure chooses the status, code, detail and outcome for failureProblem.
func classifyFailure(err error) *Problem {
	if errors.Is(err, node.ErrInFlight) {
		return newProblem(http.StatusConflict, "idempotency-key-in-flight",
			"an earlier request with this Idempotency-Key is still in progress; "+
				"retry later, or add ?wait=10s to wait for it", sharedlog.Unknown)
	}
	switch sharedlog.OutcomeOf(err) {
	case sharedlog.Unknown:
		return newProblem(http.StatusServiceUnavailable, "outcome-unknown",
			"the request may or may not have taken effect; "+
				"retry it with the same Idempotency-Key", sharedlog.Unknown)
	case sharedlog.Applied:
		return newProblem(http.StatusServiceUnavailable, "answer-lost",
			"the request was processed, but its result was lost; "+
				"retry it with the same Idempotency-Key to get the result", sharedlog.Applied)
	}
	if p, ok := live.Problem(err); ok {
		return newProblem(p.Status(), p.Code(), serve.Detail(p), sharedlog.NotApplied)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return newProblem(http.StatusServiceUnavailable, "busy",
			"the request timed out before it was written; try again later", sharedlog.NotApplied)
	}
	return newProblem(http.StatusServiceUnavailable, "store-unreachable",
		"the ledger's store is unavailable; try again later", sharedlog.NotApplied)
}
