package serve

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"dongne/full/internal/sse"
)

// SetEventStream sets the response headers for Server-Sent Events. Two of them stop proxies from
// buffering the stream:
//
//   - "Cache-Control: no-transform" (RFC 9111, section 5.2.2.6) is for Express's compression
//     middleware, which webpack's development server uses.
//   - "X-Accel-Buffering: no" is for nginx.
func SetEventStream(h http.Header) {
	h.Set("Content-Type", "text/event-stream")
	h.Set("Cache-Control", "no-store, no-transform")
	h.Set("X-Accel-Buffering", "no")
}

// IsEventSource reports whether r looks like a request from a browser's EventSource. An EventSource
// always sends the two header values below. The HTML standard requires the first, and the Fetch
// standard requires the second.
func IsEventSource(r *http.Request) bool {
	return r.Method == http.MethodGet &&
		slices.Equal(r.Header["Accept"], []string{"text/event-stream"}) &&
		slices.Equal(r.Header["Cache-Control"], []string{"no-cache"})
}

// writeRetryEvent responds to an EventSource with an empty stream that sets its reconnection time.
// The time is random, between delay and 2*delay, so that clients do not all reconnect together.
//
// The server sends this stream instead of an error status such as 503, because an EventSource never
// reconnects after an error status
// (https://html.spec.whatwg.org/multipage/server-sent-events.html#sse-processing-model).
func (x *exchange) writeRetryEvent(delay time.Duration) {
	SetEventStream(x.Header())
	x.Write(sse.AppendRetry(nil, delay+rand.N(delay)))
}
