package live

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"dongne/internal/serve"
	"dongne/internal/sharedlog"
)

// Failure maps an error of a log to an HTTP response.
type Failure struct {
	Err    error // nil matches every *sharedlog.Error
	Status int
	Code   string
	Detail string // for the client; the error's own text names files and servers, so it is only logged
}

var failures = []Failure{
	{sharedlog.ErrFull, http.StatusInsufficientStorage, "disk-full", "there is no space left to write this down"},
	{sharedlog.ErrTooLarge, http.StatusRequestEntityTooLarge, "too-large", "this does not fit into one entry of the log"},
	{sharedlog.ErrStopped, http.StatusServiceUnavailable, "log-stopped", "the log takes no writes until the service is started again"},
	{sharedlog.ErrClosed, http.StatusServiceUnavailable, "closing", "the service is shutting down"},
	{sharedlog.ErrBusy, http.StatusServiceUnavailable, "busy", "too many requests wait for the log"},
}

// Problem returns the response for an error of a log, or false if it knows none. It uses the first
// failure that matches: a service's own come first, then disk-full, too-large, log-stopped, closing
// and busy. The problem carries the outcome of err, and a 429 or 503 has a Retry-After of a second.
func Problem(err error, own ...Failure) (*serve.Error, bool) {
	if err == nil {
		return nil, false
	}
	_, fromLog := errors.AsType[*sharedlog.Error](err)
	for _, f := range slices.Concat(own, failures) {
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
