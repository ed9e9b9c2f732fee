package serve

import (
	"net/http"
	"sync"
	"time"
)

// deadlines extends a connection's deadlines while its request makes progress. The timeouts apply
// between two reads or two writes, like nginx's client_body_timeout and send_timeout, so they
// disconnect a stalled client but not a slow one.
//
// Errors from setting a deadline are ignored, because only test connections lack deadlines.
type deadlines struct {
	conn         http.ResponseController
	writeTimeout time.Duration // ExtendWriteTimeout can raise it

	mu       sync.Mutex // guards the fields below
	disabled bool       // the response is a stream
	readAt   time.Time  // when the read deadline was last set
	wroteAt  time.Time  // when the write deadline was last set
}

// beforeRead extends the deadlines before a read of the request body. The write deadline is later
// than the read deadline by d.writeTimeout, so that there is time to respond if the read times out.
// Any goroutine may call beforeRead.
func (d *deadlines) beforeRead() {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	if !d.disabled && shouldExtend(d.readAt, now, readTimeout) {
		d.readAt, d.wroteAt = now, now
		d.conn.SetReadDeadline(now.Add(readTimeout))
		d.conn.SetWriteDeadline(now.Add(readTimeout + d.writeTimeout))
	}
}

// beforeWrite extends the write deadline before a write of the response.
func (d *deadlines) beforeWrite() {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	if !d.disabled && shouldExtend(d.wroteAt, now, d.writeTimeout) {
		d.wroteAt = now
		d.conn.SetWriteDeadline(now.Add(d.writeTimeout))
	}
}

// shouldExtend reports whether a deadline should be set again. lastSet is the time when it was last
// set. Setting a deadline has a cost, so shouldExtend returns false until 1/32 of the timeout has
// passed.
func shouldExtend(lastSet, now time.Time, timeout time.Duration) bool {
	return now.Sub(lastSet) > timeout/32
}

// disable removes both deadlines for the rest of the request.
func (d *deadlines) disable() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.disabled = true
	d.conn.SetReadDeadline(time.Time{})
	d.conn.SetWriteDeadline(time.Time{})
}

// ExtendWriteTimeout raises the write timeout of r from the default of one minute to d. The timeout
// applies until the first write of the response, and between later writes. A d that is shorter than
// the current timeout has no effect.
func ExtendWriteTimeout(r *http.Request, d time.Duration) {
	x := exchangeFrom(r.Context())
	if x == nil || d <= x.deadlines.writeTimeout {
		return
	}
	x.deadlines.mu.Lock()
	x.deadlines.writeTimeout = d
	x.deadlines.wroteAt = time.Time{} // forces beforeWrite to set the deadline
	x.deadlines.mu.Unlock()
	x.deadlines.beforeWrite()
}
