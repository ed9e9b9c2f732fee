package shadow

import (
	"context"
	"io"
	"mime"
	"net/http"
	"sync"
	"sync/atomic"
)

// A Call tracks one shadowed request. The methods of a nil Call do nothing. A Call is safe for
// concurrent use.
type Call struct {
	request   Request
	cancel    context.CancelFunc
	primary   chan *recordedResponse // receives at most one value
	once      sync.Once              // lets only the first of deliverPrimary and Abandon take effect
	abandoned atomic.Bool
}

// RecordPrimary records the primary's response, whose Body must not have been read. It wraps the
// Body in a reader that keeps a copy, up to maxBodyBytes, while the body is sent to the client. The
// bytes and errors that the client sees do not change. Streams and upgrades are not recorded.
func (c *Call) RecordPrimary(r *http.Response) {
	if c == nil {
		return
	}
	mediaType, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if r.StatusCode < 200 || mediaType == "text/event-stream" {
		c.Abandon()
		return
	}
	recorded := newRecordedResponse(c.request.Method, r)
	switch {
	case c.request.Method == http.MethodHead || r.Body == nil || r.Body == http.NoBody:
		c.deliverPrimary(recorded)
	case r.ContentLength > maxBodyBytes:
		recorded.tooLarge = true
		c.deliverPrimary(recorded)
	default:
		r.Body = &teeBody{ReadCloser: r.Body, call: c, recorded: recorded}
	}
}

// Abandon cancels the comparison, because the primary failed or the client disconnected. It does
// nothing once the primary's response has been recorded completely.
func (c *Call) Abandon() {
	if c == nil {
		return
	}
	c.once.Do(func() {
		c.abandoned.Store(true)
		c.cancel()
	})
}

// deliverPrimary passes the primary's response to the worker.
func (c *Call) deliverPrimary(recorded *recordedResponse) {
	c.once.Do(func() { c.primary <- recorded })
}

// waitForPrimary returns the primary's response, or nil if ctx is done first.
func (c *Call) waitForPrimary(ctx context.Context) *recordedResponse {
	select {
	case recorded := <-c.primary:
		return recorded
	case <-ctx.Done():
	}
	select { // prefer the response if both channels were ready
	case recorded := <-c.primary:
		return recorded
	default:
		return nil
	}
}

// A teeBody wraps the primary's response body, and copies the bytes that are read from it.
type teeBody struct {
	io.ReadCloser
	call     *Call
	recorded *recordedResponse // nil once it has been delivered or abandoned
}

// Read implements io.Reader. It delivers the recorded response at the end of the body, or when the
// body exceeds maxBodyBytes. A read error abandons the call.
func (t *teeBody) Read(p []byte) (int, error) {
	n, err := t.ReadCloser.Read(p)
	if t.recorded == nil {
		return n, err
	}
	if len(t.recorded.body)+n > maxBodyBytes {
		t.recorded.body, t.recorded.tooLarge = nil, true
	} else {
		t.recorded.body = append(t.recorded.body, p[:n]...)
	}
	if t.recorded.tooLarge || err == io.EOF {
		t.call.deliverPrimary(t.recorded)
		t.recorded = nil
	} else if err != nil {
		t.call.Abandon()
		t.recorded = nil
	}
	return n, err
}

// Close closes the body, and abandons the call unless the response has already been delivered.
func (t *teeBody) Close() error {
	t.call.Abandon()
	return t.ReadCloser.Close()
}
