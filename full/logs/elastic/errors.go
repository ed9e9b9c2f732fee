package elastic

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"dongne/full/logs/store"
)

// A requestError is an error that the client receives in Elasticsearch's format.
type requestError struct {
	status       int
	kind, reason string
}

// Error returns the reason.
func (e *requestError) Error() string { return e.reason }

func badRequest(kind, format string, args ...any) error {
	return &requestError{http.StatusBadRequest, kind, fmt.Sprintf(format, args...)}
}

// parseError returns the error for a request that is malformed or uses an unsupported feature.
func parseError(format string, args ...any) error {
	return badRequest("parsing_exception", format, args...)
}

func illegalArgument(format string, args ...any) error {
	return badRequest("illegal_argument_exception", format, args...)
}

var errTimeout = &requestError{http.StatusServiceUnavailable, "timeout_exception",
	"the search exceeded its time limit; use a shorter time range or a more selective query"}

// toRequestError converts err to the error that the client receives. It returns nil if err is nil
// or is an internal error.
func toRequestError(err error) *requestError {
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return errTimeout
	case errors.Is(err, store.ErrLimitExceeded):
		return &requestError{http.StatusBadRequest, "too_many_buckets_exception", err.Error()}
	case errors.Is(err, store.ErrInvalidCursor):
		return &requestError{http.StatusBadRequest, "illegal_argument_exception", err.Error()}
	case errors.Is(err, store.ErrTooManyQueries):
		return &requestError{http.StatusTooManyRequests, "es_rejected_execution_exception", err.Error()}
	}
	e, _ := errors.AsType[*requestError](err)
	return e
}

type cause struct {
	Type   string `json:"type"`
	Reason string `json:"reason"`
}

type errorResponse struct {
	Error struct {
		RootCause []cause `json:"root_cause"`
		cause
	} `json:"error"`
	Status int `json:"status"`
}

func (e *requestError) response() errorResponse {
	r := errorResponse{Status: e.status}
	r.Error.cause = cause{e.kind, e.reason}
	r.Error.RootCause = []cause{r.Error.cause}
	return r
}
