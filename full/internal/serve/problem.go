package serve

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"strconv"
	"time"

	"dongne/full/internal/disk"
)

// An Error is an error that is sent to the client in the "problem details" format of RFC 9457. The
// comments in this package call an *Error a problem. Create one with Problem. A browser that is
// loading a page gets the error as HTML instead (see Navigates).
//
// An Error is immutable. Methods such as RetryAfter return a modified copy, so an Error in a package
// variable can be shared between requests.
type Error struct {
	status     int
	code       string
	detail     string
	retryable  bool
	outcome    string        // whether the request took effect; omitted if empty
	retryAfter time.Duration // the Retry-After header; omitted if 0
	header     [2]string     // the name and value of an extra header; omitted if empty
	logoutURL  string        // the target of a logout button on the page; omitted if empty
	cause      error         // logged, but never sent to the client
}

// Problem returns an error that is sent as an application/problem+json response with the given
// status. The code is a stable identifier that clients can branch on, such as "room-unknown". The
// formatted text becomes the human-readable detail.
//
// The statuses 408, 425, 429, 502, 503 and 504 are marked as retryable.
func Problem(status int, code, format string, args ...any) *Error {
	e := &Error{status: status, code: code, detail: fmt.Sprintf(format, args...)}
	switch status {
	case http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests,
		http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		e.retryable = true
	}
	return e
}

func badRequest(code, format string, args ...any) *Error {
	return Problem(http.StatusBadRequest, code, format, args...)
}

// unavailable returns a 503 problem with a Retry-After of one second.
func unavailable(code, format string, args ...any) *Error {
	return Problem(http.StatusServiceUnavailable, code, format, args...).RetryAfter(defaultRetryAfter)
}

// Retryable returns a copy of e that is marked as retryable. This tells the client that the same
// request might succeed if it is sent again.
func (e *Error) Retryable() *Error {
	c := *e
	c.retryable = true
	return &c
}

// Outcome returns a copy of e that reports whether the failed request took effect. The outcome is
// "not_applied", "applied" or "unknown".
func (e *Error) Outcome(outcome string) *Error {
	c := *e
	c.outcome = outcome
	return &c
}

// RetryAfter returns a retryable copy of e with a Retry-After header. The header is d, rounded up to
// seconds, and at least 1.
func (e *Error) RetryAfter(d time.Duration) *Error {
	c := *e.Retryable()
	c.retryAfter = max(d, time.Second)
	return &c
}

// Because returns a copy of e that wraps cause. The cause is logged, but never sent to the client.
func (e *Error) Because(cause error) *Error {
	c := *e
	c.cause = cause
	return &c
}

// WithLogout returns a copy of e whose HTML error page has a logout button. The button posts an
// empty form to url.
func (e *Error) WithLogout(url string) *Error {
	c := *e
	c.logoutURL = url
	return &c
}

// withHeader returns a copy of e that sets a response header. An Error holds only one such header,
// so a second call replaces the first.
func (e *Error) withHeader(name, value string) *Error {
	c := *e
	c.header = [2]string{name, value}
	return &c
}

// Error returns the status, code, detail and cause, for use in logs.
func (e *Error) Error() string {
	s := fmt.Sprintf("%d %s: %s", e.status, e.code, e.detail)
	if e.cause != nil {
		s += ": " + e.cause.Error()
	}
	return s
}

// Unwrap returns the cause, or nil.
func (e *Error) Unwrap() error { return e.cause }

// Status returns the HTTP status of the response.
func (e *Error) Status() int { return e.status }

// Code returns the stable identifier of the problem.
func (e *Error) Code() string { return e.code }

// Detail returns the explanation for people.
func (e *Error) Detail() string { return e.detail }

// Detail returns the human-readable detail if err is or wraps an *Error, and err.Error() otherwise.
func Detail(err error) string {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.detail
	}
	return err.Error()
}

// problemType returns the type URI for a code. It is a tag URI (RFC 4151), which RFC 9457, section
// 3.1.1, allows for types that cannot be fetched.
func problemType(code string) string { return "tag:dongne,2026:" + code }

// problemJSON is the body of an error response.
type problemJSON struct {
	Type      string `json:"type"`
	Title     string `json:"title"`
	Status    int    `json:"status"`
	Detail    string `json:"detail,omitempty"`
	Code      string `json:"code"`
	TraceID   string `json:"trace_id,omitempty"`
	Retryable bool   `json:"retryable"`
	Outcome   string `json:"outcome,omitempty"`
}

// statusClientGone is nginx's status for a client that disconnected before the response. It appears
// only in logs and metrics.
const statusClientGone = 499

// write sends e as the response to r: as HTML if a browser is loading a page, and otherwise as
// JSON. The caller must check that no other response has started.
func (e *Error) write(w http.ResponseWriter, r *http.Request, traceID string) {
	problem := problemJSON{
		Type:      problemType(e.code),
		Title:     cmp.Or(http.StatusText(e.status), e.code),
		Status:    e.status,
		Detail:    e.detail,
		Code:      e.code,
		TraceID:   traceID,
		Retryable: e.retryable,
		Outcome:   e.outcome,
	}
	h := w.Header()
	// The handler may have set these for the body that it was about to send.
	for _, name := range []string{"Content-Disposition", "Content-Encoding", "Etag", "Last-Modified"} {
		h.Del(name)
	}
	var body []byte
	if Navigates(r.Header) {
		var policy string
		body, policy = problem.renderPage(r.Header.Get("Accept-Language"), e.logoutURL)
		h.Set("Content-Type", "text/html; charset=utf-8")
		h.Set("Content-Security-Policy", policy)
	} else {
		body, _ = json.Marshal(problem) // strings and numbers always encode
		h.Set("Content-Type", "application/problem+json")
	}
	h.Add("Vary", "Accept, Sec-Fetch-Mode")
	h.Set("Content-Length", strconv.Itoa(len(body)))
	h.Set("Cache-Control", "no-store")
	if e.retryAfter > 0 {
		h.Set("Retry-After", strconv.Itoa(int(math.Ceil(e.retryAfter.Seconds()))))
	}
	if e.header[0] != "" {
		h.Set(e.header[0], e.header[1])
	}
	w.WriteHeader(e.status)
	w.Write(body) // fails only if the client has disconnected
}

// errInternal is the response to an unexpected error. It has no detail, so that it leaks nothing.
var errInternal = &Error{status: http.StatusInternalServerError, code: "internal"}

// toProblem converts a handler's error to the problem that the client receives. It recognizes errors
// from reading the request body even if they are wrapped, so handlers can simply return them.
func (x *exchange) toProblem(r *http.Request, err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	if x.body.err != nil && errors.Is(err, x.body.err) {
		return bodyProblem(x.body.err)
	}
	if errors.Is(err, context.Canceled) && r.Context().Err() != nil {
		// Shutdown cancels requestCtx when requests do not finish in time.
		if x.server.requestCtx.Err() != nil {
			return Problem(http.StatusServiceUnavailable, "cut",
				"the request was canceled because the service is shutting down").Because(err)
		}
		return Problem(statusClientGone, "client-gone", "the client closed the connection").Because(err)
	}
	if disk.IsFull(err) {
		return Problem(http.StatusInsufficientStorage, "disk-full", "the disk is full").Because(err)
	}
	return errInternal.Because(err)
}

// bodyProblem returns the 413, 408 or 400 problem for an error from reading a request body.
func bodyProblem(err error) *Error {
	var tooLarge *http.MaxBytesError
	var netErr net.Error
	switch {
	case errors.As(err, &tooLarge):
		return Problem(http.StatusRequestEntityTooLarge, "body-too-large",
			"the request body exceeds the limit of %d bytes", tooLarge.Limit).Because(err)
	case errors.As(err, &netErr) && netErr.Timeout():
		return Problem(http.StatusRequestTimeout, "body-timeout", "timed out reading the request body").
			withHeader("Connection", "close").Because(err)
	case errors.Is(err, io.ErrUnexpectedEOF):
		return badRequest("body-incomplete",
			"the request body is shorter than its declared length").Because(err)
	}
	return badRequest("body-unreadable", "cannot read the request body").Because(err)
}
