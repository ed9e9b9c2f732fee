package serve

import (
	"bufio"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"runtime/debug"
	"time"
)

// An exchange holds the state of one request and its response, in a single allocation. It is the
// ResponseWriter that handlers write to, and it collects the data for the access log, the metrics
// and the trace.
type exchange struct {
	http.ResponseWriter
	server    *Server
	request   *http.Request
	route     *route    // server.unmatchedRoute until a route is selected
	slots     semaphore // the semaphore in which the exchange holds a slot, or nil
	body      requestBody
	deadlines deadlines
	trace     traceContext
	traceID   string
	start     time.Time

	caller        Identity        // zero until a handler authenticates the request
	allowedScopes []string        // Caller accepts a limited API key with one of these scopes
	lifetime      *streamLifetime // set by Draining and SessionOver if the caller has a token

	// pastMux is set once a route's handler or exchange.fail has taken over the response. Until
	// then, anything that is written comes from the http.ServeMux itself.
	pastMux bool
	// muxStatus is the status of a plain-text error that the mux tried to send, such as 404, or 0.
	// The server suppresses that error and sends a problem instead.
	muxStatus int

	status     int       // 0 until the header is written
	bytes      int64     // the size of the response body so far
	firstWrite time.Time // when the body started; set only if the caller has a token
	conn       net.Conn  // set by Hijack
	lingers    bool      // finish must discard the rest of the request body; see linger.go

	problem *Error // why the request failed, even if it was too late to tell the client
	stack   []byte // the stack trace, if the handler panicked
	aborted bool   // finish must abort the connection, because the response is incomplete
}

type exchangeKey struct{}

// exchangeFrom returns the exchange of a request's context, or nil for any other context.
func exchangeFrom(ctx context.Context) *exchange {
	x, _ := ctx.Value(exchangeKey{}).(*exchange)
	return x
}

// ServeHTTP checks a request against the server's limits, calls Service.Guard and the matching
// route, and logs the result.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	x := &exchange{ResponseWriter: w, server: s, request: r, route: s.unmatchedRoute, start: time.Now()}
	x.trace = newTrace(r.Header, rand.Uint64)
	x.traceID = hex.EncodeToString(x.trace.id[:])
	x.deadlines = deadlines{
		conn:         *http.NewResponseController(w),
		writeTimeout: writeTimeout,
		readAt:       x.start,
		wroteAt:      x.start,
	}
	inner := r.WithContext(context.WithValue(r.Context(), exchangeKey{}, x))
	if r.Body != nil && r.Body != http.NoBody {
		x.body.contentLength = r.ContentLength
		x.body.deadlines = &x.deadlines
		x.limitBody(maxBodyBytes)
		inner.Body = &x.body
	}
	w.Header().Set("X-Content-Type-Options", "nosniff")
	defer x.finish(inner)

	err := x.checkRequest(inner)
	if err == nil && s.service.Guard != nil {
		err = s.service.Guard(x, inner)
	}
	if err != nil {
		x.fail(inner, markNotApplied(r, err))
		return
	}
	if route := s.dynamicRoutes[inner.Pattern]; route != nil {
		x.serveRoute(route, inner)
	} else {
		s.mux.ServeHTTP(x, inner)
	}
	r.Pattern = inner.Pattern // as http.ServeMux does, for handlers that wrap the Server
	if !x.pastMux && x.muxStatus != 0 {
		x.fail(inner, markNotApplied(r, unmatchedProblem(x.muxStatus, r)))
	}
}

// checkRequest runs the checks that precede routing. It returns a problem if the URI or the header
// is too large, if the origin is not allowed, or if a demo gets a request that is not local.
func (x *exchange) checkRequest(r *http.Request) error {
	s := x.server
	if len(r.RequestURI) > maxURIBytes {
		return Problem(http.StatusRequestURITooLong, "uri-too-long",
			"the URI exceeds the limit of %d bytes", maxURIBytes)
	}
	if headerBytes(r.Header) > maxHeaderBytes {
		return Problem(http.StatusRequestHeaderFieldsTooLarge, "header-too-large",
			"the request headers exceed the limit of %d bytes", maxHeaderBytes)
	}
	if s.config.demo {
		if err := checkLocal(r); err != nil {
			return err
		}
	}
	if s.service.AnyOrigin {
		return nil
	}
	return CrossOrigin(r)
}

// CrossOrigin returns a 403 problem if a browser sent r from another origin, unless the method is
// GET, HEAD or OPTIONS. See http.CrossOriginProtection for details.
func CrossOrigin(r *http.Request) error {
	if err := new(http.CrossOriginProtection).Check(r); err != nil {
		return Problem(http.StatusForbidden, "cross-origin",
			"this request is not allowed from a page on another origin").Because(err)
	}
	return nil
}

// headerBytes returns the size of h in HTTP/1.1, without the request line.
func headerBytes(h http.Header) int {
	n := 0
	for name, values := range h {
		for _, v := range values {
			n += len(name) + len(v) + len(": \r\n")
		}
	}
	return n
}

// unmatchedProblem returns the problem that replaces the mux's plain-text error. For a 405, the mux
// has already set the Allow header.
func unmatchedProblem(status int, r *http.Request) *Error {
	switch status {
	case http.StatusNotFound:
		return Problem(status, "not-found", "no route matches this path")
	case http.StatusMethodNotAllowed:
		return Problem(status, "method-not-allowed",
			"the method %s is not allowed for this path; see the Allow header", r.Method)
	}
	return Problem(status, "bad-request", "") // the request target is "*"
}

// serveRoute calls the handler of the selected route, unless the server has to reject the request.
func (x *exchange) serveRoute(route *route, r *http.Request) {
	x.route = route
	x.pastMux = true
	err := x.acquireSlot()
	if err == nil && route.checkRevocations {
		err = x.server.checkRevocationsAge()
	}
	if err != nil {
		x.fail(r, markNotApplied(r, err))
		return
	}
	if err := route.handler(x, r); err != nil {
		x.fail(r, applyErrorMappings(err, route.errorMappings))
	}
}

// acquireSlot counts the request against its route's concurrency limit. It returns a 503 problem if
// the limit has been reached.
func (x *exchange) acquireSlot() error {
	if x.route.stream {
		return x.acquireStreamSlot()
	}
	if !x.route.slots.tryAcquire() {
		return unavailable("overloaded",
			"the limit of %d concurrent requests has been reached; try again later", cap(x.route.slots))
	}
	x.slots = x.route.slots
	return nil
}

// checkRevocationsAge returns a 503 problem if the list of revoked tokens is out of date.
func (s *Server) checkRevocationsAge() error {
	if s.verifier == nil {
		return nil
	}
	age := s.verifier.Age()
	if age <= maxRevocationsAge {
		return nil
	}
	return unavailable("revocations-unknown",
		"this route requires a current list of revoked tokens, but the last update from the auth "+
			"service was %v ago; try again later", age.Round(time.Second))
}

// markNotApplied returns a copy of the problem in err with the outcome "not_applied", which tells
// the client that nothing was changed. Use it for a request that was rejected before it reached a
// handler. It returns err unchanged if the method is read-only or err is not an *Error.
func markNotApplied(r *http.Request, err error) error {
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace:
		return err
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Outcome("not_applied")
	}
	return err
}

// fail sends err as a problem response. If a response has already started, it marks the exchange as
// aborted instead, so that the client cannot mistake a partial response for a complete one. A
// gRPC client gets a status in both cases.
func (x *exchange) fail(r *http.Request, err error) {
	x.pastMux = true
	x.problem = x.toProblem(r, err)
	switch {
	case x.conn != nil: // the handler has hijacked the connection
	case isGRPC(r):
		x.writeGRPCStatus()
	case x.status != 0:
		x.aborted = true
	case x.problem.retryAfter > 0 && IsEventSource(r):
		x.writeRetryEvent(x.problem.retryAfter)
	default:
		x.problem.write(x, r, x.traceID)
	}
}

// finish is deferred for every request. It recovers from a panic, records the request, and releases
// its resources. If the response was sent before the request body was read, it then discards the
// rest of the body (see linger.go). If the response is incomplete, it aborts the connection.
func (x *exchange) finish(r *http.Request) {
	if p := recover(); p != nil {
		x.handlePanic(r, p)
	}
	x.deadlines.beforeWrite() // net/http is about to flush its buffer
	x.record(r)
	if x.lifetime != nil {
		x.lifetime.release()
	}
	if x.slots != nil {
		x.slots.release()
	}
	if x.lingers && !x.aborted {
		x.aborted = !x.linger()
	}
	if x.aborted {
		panic(http.ErrAbortHandler) // net/http aborts the connection without logging
	}
}

// handlePanic turns a handler's panic into a 500 response or an aborted connection.
func (x *exchange) handlePanic(r *http.Request, p any) {
	if p == http.ErrAbortHandler {
		x.aborted = true
	} else {
		x.stack = debug.Stack()
		x.fail(r, fmt.Errorf("panic: %v", p))
	}
	if x.conn != nil {
		x.conn.Close() // net/http does not close a hijacked connection
	}
}

// record adds the finished request to the metrics, the trace and the access log.
func (x *exchange) record(r *http.Request) {
	if x.status == 0 && x.conn == nil && !x.aborted {
		x.status = http.StatusOK // net/http sends 200 if the handler wrote nothing
	}
	s := x.server
	end := time.Now()
	// Streams and hijacked connections stay open for a long time, and would distort the duration
	// histogram.
	recordDuration := x.slots != s.streamSlots && x.conn == nil
	x.route.metrics.add(x.status, end.Sub(x.start), recordDuration)
	if s.spans != nil && x.trace.sampled {
		s.spans.add(span{
			trace: x.trace.id, id: x.trace.span, parent: x.trace.parent, kind: spanServer,
			name: x.route.pattern, method: shortMethod(r), route: x.route.pattern,
			status: x.status, start: x.start, end: end, failed: x.status >= 500 || x.aborted,
		})
	}
	level := x.logLevel(r)
	if s.log.Enabled(r.Context(), level) {
		// Call the Handler directly. The Logger's methods would first walk the stack to find the
		// source line, which is slow.
		s.log.Handler().Handle(r.Context(), x.logRecord(r, level, end))
	}
}

// shortMethod returns the method for logs and traces. A client can send one of many kilobytes.
func shortMethod(r *http.Request) string {
	const maxMethodBytes = 20
	return r.Method[:min(len(r.Method), maxMethodBytes)]
}

// logLevel returns the level of the request's line in the access log.
func (x *exchange) logLevel(r *http.Request) slog.Level {
	switch {
	case x.status == http.StatusServiceUnavailable && x.route.slots == x.server.builtinSlots:
		return slog.LevelInfo // 503 is a normal response of /ready
	case x.status >= 500 || x.stack != nil:
		return slog.LevelError
	case x.aborted && r.Context().Err() == nil:
		// The response was aborted although the client was still connected. A disconnect is not
		// worth a warning, because it happens whenever a user closes a page with an open stream.
		return slog.LevelWarn
	case x.route.debugLog && x.problem == nil:
		return slog.LevelDebug
	}
	return slog.LevelInfo
}

// logRecord returns the request's line in the access log.
func (x *exchange) logRecord(r *http.Request, level slog.Level, end time.Time) slog.Record {
	attrs := make([]slog.Attr, 0, 12)
	attrs = append(attrs, slog.String("method", shortMethod(r)), slog.String("route", x.route.pattern))
	if x.conn != nil {
		attrs = append(attrs, slog.Bool("hijacked", true))
	} else {
		attrs = append(attrs, slog.Int("status", x.status), slog.Int64("bytes", x.bytes))
	}
	attrs = append(attrs,
		slog.Float64("duration_ms", float64(end.Sub(x.start).Microseconds())/1000),
		slog.String("trace_id", x.traceID))
	if x.caller.User != "" {
		attrs = append(attrs, slog.String("user", x.caller.User))
	}
	if x.aborted {
		attrs = append(attrs, slog.Bool("aborted", true))
	}
	if x.problem != nil {
		attrs = append(attrs, slog.String("code", x.problem.code))
		if x.problem.cause != nil {
			attrs = append(attrs, slog.String("error", x.problem.cause.Error()))
		}
	}
	if x.stack != nil {
		attrs = append(attrs, slog.String("stack", string(x.stack)))
	}
	record := slog.NewRecord(end, level, "request", 0)
	record.AddAttrs(attrs...)
	return record
}

// Unwrap lets http.ResponseController reach the connection.
func (x *exchange) Unwrap() http.ResponseWriter { return x.ResponseWriter }

// WriteHeader sends and records the status. It suppresses the mux's own plain-text errors, such as
// 404 and 405, which ServeHTTP replaces with problem responses.
func (x *exchange) WriteHeader(status int) {
	if !x.pastMux && status >= 400 {
		x.muxStatus = status
		return
	}
	if x.status == 0 && x.isEarly(status) {
		x.prepareEarlyResponse()
	}
	x.ResponseWriter.WriteHeader(status) // must come first: it panics if the status is invalid
	isFinal := status >= 200 || status == http.StatusSwitchingProtocols
	if x.status == 0 && isFinal {
		x.status = status
	}
}

// Write sends and counts a part of the response body. It fails if the caller's token was revoked
// during a long response.
func (x *exchange) Write(p []byte) (int, error) {
	if !x.pastMux && x.muxStatus != 0 {
		// Discard the body of the mux's plain-text error, which WriteHeader has suppressed.
		return len(p), nil
	}
	if err := x.abortIfRevoked(); err != nil {
		return 0, err
	}
	if x.status == 0 {
		x.status = http.StatusOK
	}
	x.deadlines.beforeWrite()
	n, err := x.ResponseWriter.Write(p)
	x.bytes += int64(n)
	return n, err
}

// FlushError sends the header and any buffered data to the client.
func (x *exchange) FlushError() error {
	if x.status == 0 {
		x.status = http.StatusOK
	}
	x.deadlines.beforeWrite()
	return http.NewResponseController(x.ResponseWriter).Flush()
}

// Hijack gives the connection to the handler, and the server writes nothing more to it. The handler
// must close the connection, including at shutdown (see Draining).
func (x *exchange) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, rw, err := http.NewResponseController(x.ResponseWriter).Hijack()
	if err == nil {
		x.conn = conn
	}
	return conn, rw, err
}
