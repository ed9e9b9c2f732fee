package live

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/sharedlog"
)

// A Failure maps an error that a Log returns to an HTTP response.
type Failure struct {
	Err    error // nil matches every *sharedlog.Error
	Status int
	Code   string
	// Detail is the text for the client. The error's own text names files and servers, so it is
	// only logged.
	Detail string
}

var defaultFailures = []Failure{
	{sharedlog.ErrFull, http.StatusInsufficientStorage, "disk-full",
		"there is no space left to store this change"},
	{sharedlog.ErrTooLarge, http.StatusRequestEntityTooLarge, "too-large",
		"the request is too large for one entry of the log"},
	{sharedlog.ErrStopped, http.StatusServiceUnavailable, "log-stopped",
		"the log has stopped; the service has logged the cause"},
	{sharedlog.ErrClosed, http.StatusServiceUnavailable, "closing",
		"the service is shutting down"},
	{sharedlog.ErrBusy, http.StatusServiceUnavailable, "busy",
		"too many requests are waiting for the log; try again later"},
}

// Problem returns the HTTP response for an error that a Log has returned, or false if no Failure
// matches it. It tries serviceFailures first, and then the defaults: disk-full, too-large,
// log-stopped, closing and busy. The response includes the outcome of err. A 429 or 503 has a
// Retry-After of one second.
func Problem(err error, serviceFailures ...Failure) (*serve.Error, bool) {
	if err == nil {
		return nil, false
	}
	_, fromLog := errors.AsType[*sharedlog.Error](err)
	for _, f := range slices.Concat(serviceFailures, defaultFailures) {
		matches := errors.Is(err, f.Err) || f.Err == nil && fromLog
		if !matches {
			continue
		}
		p := serve.Problem(f.Status, f.Code, "%s", f.Detail)
		if f.Status == http.StatusTooManyRequests || f.Status == http.StatusServiceUnavailable {
			p = p.RetryAfter(time.Second)
		}
		return p.Outcome(sharedlog.OutcomeOf(err).String()).Because(err), true
	}
	return nil, false
}
