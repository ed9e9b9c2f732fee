package serve

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"maps"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"
)

// A traceContext is a request's position in a distributed trace, as defined by W3C Trace Context
// (level 2).
type traceContext struct {
	id      [16]byte
	span    [8]byte // this service's span, which is the parent of its outgoing requests
	parent  [8]byte // the caller's span, or zero if this service started the trace
	sampled bool
	random  bool   // the caller has declared that the trace ID is random
	state   string // the tracestate header to forward; "" if it is absent or invalid
}

// The bits of the flags in traceparent. All other bits are forwarded as zero.
const (
	flagSampled = 1 << iota
	flagRandom
)

// newTrace continues the trace in h. It starts a new trace if the traceparent header is missing,
// invalid or repeated.
func newTrace(h http.Header, random func() uint64) traceContext {
	var t traceContext
	valid := false
	if values := h["Traceparent"]; len(values) == 1 {
		valid = t.parse(values[0])
	}
	if valid {
		t.state = cleanTracestate(h["Tracestate"])
	} else {
		// A new trace leaves the optional flagRandom unset, although its ID is random. If both
		// flagRandom and flagSampled were set, the flags would be 03, and older versions of
		// OpenTelemetry for Go discard a traceparent with those flags.
		t = traceContext{id: newTraceID(random), sampled: true}
	}
	t.span = newSpanID(random)
	return t
}

// newTraceID returns a random trace ID that is not all zeros.
func newTraceID(random func() uint64) (id [16]byte) {
	for id == ([16]byte{}) {
		binary.BigEndian.PutUint64(id[:8], random())
		binary.BigEndian.PutUint64(id[8:], random())
	}
	return id
}

// newSpanID returns a random span ID that is not all zeros.
func newSpanID(random func() uint64) (id [8]byte) {
	for id == ([8]byte{}) {
		binary.BigEndian.PutUint64(id[:], random())
	}
	return id
}

// parse sets t from a traceparent header, and reports whether the header is valid. The format is
// version-traceid-parentid-flags in lowercase hex. A version above 00 may add more fields after a
// dash. Version ff and all-zero IDs are invalid.
func (t *traceContext) parse(s string) bool {
	const length = 55 // 2, 32, 16 and 2 hex digits, with three dashes between them
	if len(s) < length || s[2] != '-' || s[35] != '-' || s[52] != '-' {
		return false
	}
	var version, flags [1]byte
	decoded := decodeLowerHex(version[:], s[:2]) &&
		decodeLowerHex(t.id[:], s[3:35]) &&
		decodeLowerHex(t.parent[:], s[36:52]) &&
		decodeLowerHex(flags[:], s[53:55])
	if !decoded || version[0] == 0xff {
		return false
	}
	if len(s) > length && (version[0] == 0 || s[length] != '-') {
		return false
	}
	t.sampled = flags[0]&flagSampled != 0
	t.random = flags[0]&flagRandom != 0
	return t.id != [16]byte{} && t.parent != [8]byte{}
}

// decodeLowerHex decodes src into dst, and reports whether src is valid. W3C Trace Context does not
// allow uppercase digits.
func decodeLowerHex(dst []byte, src string) bool {
	_, err := hex.Decode(dst, []byte(src))
	return err == nil && !strings.ContainsAny(src, "ABCDEF")
}

// traceparent returns the traceparent header for an outgoing request with the given client span.
func (t *traceContext) traceparent(span [8]byte) string {
	var flags byte
	if t.sampled {
		flags |= flagSampled
	}
	if t.random {
		flags |= flagRandom
	}
	b := make([]byte, 0, 55)
	b = append(b, "00-"...)
	b = hex.AppendEncode(b, t.id[:])
	b = append(b, '-')
	b = hex.AppendEncode(b, span[:])
	return string(append(b, '-', '0', '0'+flags)) // flags is at most 3, so it is one hex digit
}

// TraceID returns the request's trace ID as 32 hex digits, or "" if ctx does not belong to a request.
func TraceID(ctx context.Context) string {
	if x := exchangeFrom(ctx); x != nil {
		return x.traceID
	}
	return ""
}

// Transport returns a RoundTripper that propagates the trace in a request's context. It sets the
// traceparent and tracestate headers and records a client span. A request whose context has no trace
// is sent unchanged. If next is nil, Transport uses http.DefaultTransport.
func Transport(next http.RoundTripper) http.RoundTripper {
	if next == nil {
		next = http.DefaultTransport
	}
	return transport{next}
}

type transport struct{ next http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t transport) RoundTrip(r *http.Request) (*http.Response, error) {
	if exchangeFrom(r.Context()) == nil {
		return t.next.RoundTrip(r)
	}
	clone := *r // a RoundTripper must not modify its request
	clone.Header = maps.Clone(r.Header)
	if clone.Header == nil {
		clone.Header = http.Header{}
	}
	return SendTraced(t.next, &clone)
}

// SendTraced is like Transport(next).RoundTrip(r), but it modifies the headers of r instead of
// copying them. The span ends when the response header arrives, so it excludes reading the body.
func SendTraced(next http.RoundTripper, r *http.Request) (*http.Response, error) {
	x := exchangeFrom(r.Context())
	if x == nil {
		return next.RoundTrip(r)
	}
	s := x.server
	id, start := newSpanID(rand.Uint64), time.Now()
	r.Header["Traceparent"] = []string{x.trace.traceparent(id)}
	delete(r.Header, "Tracestate")
	if x.trace.state != "" {
		r.Header["Tracestate"] = []string{x.trace.state}
	}
	resp, err := next.RoundTrip(r)
	if s.spans != nil && x.trace.sampled {
		span := span{
			trace: x.trace.id, id: id, parent: x.trace.span, kind: spanClient,
			name: r.Method, method: r.Method, peer: r.URL.Host,
			start: start, end: time.Now(), failed: err != nil,
		}
		if resp != nil {
			span.status = resp.StatusCode
			span.failed = resp.StatusCode >= 400
		}
		s.spans.add(span)
	}
	return resp, err
}

// A span is a completed operation in a trace, as defined by OpenTelemetry.
type span struct {
	trace      [16]byte
	id, parent [8]byte // parent is zero for a root span
	kind       int     // spanServer or spanClient
	name       string
	method     string
	route      string // server spans only
	peer       string // client spans only: host:port
	status     int    // 0 if there is no HTTP status
	start, end time.Time
	failed     bool
}

// The span kinds of OpenTelemetry's protocol.
const (
	spanServer = 2
	spanClient = 3
)
