package shadow

import (
	"context"
	"io"
	"mime"
	"net/http"
	"sync"
	"sync/atomic"
)

// A Call is one request that the shadow was asked too. A nil Call does nothing.
// Its methods may be called from any goroutine.
type Call struct {
	request   Request
	cancel    context.CancelFunc
	primary   chan *recordedResponse // gets at most one
	once      sync.Once              // of what settles the primary's part
	abandoned atomic.Bool
}

// RecordPrimary records the primary's response, whose Body must not have been read. It wraps the Body in a
// reader that keeps a copy, up to maxBodyBytes, while the client's goroutine reads. The bytes and
// errors that the client sees do not change. Streams and upgrades are not recorded.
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

// Abandon says that the primary has given no answer that could be compared: it
// failed, or the client went away. After a whole answer it does nothing.
func (c *Call) Abandon() {
	if c == nil {
		return
	}
	c.once.Do(func() {
		c.abandoned.Store(true)
		c.cancel()
	})
}

// deliverPrimary hands the primary's answer to the worker.
func (c *Call) deliverPrimary(recorded *recordedResponse) {
	c.once.Do(func() { c.primary <- recorded })
}

// waitForPrimary returns the primary's answer, or nil if it does not come before ctx ends.
func (c *Call) waitForPrimary(ctx context.Context) *recordedResponse {
	select {
	case recorded := <-c.primary:
		return recorded
	case <-ctx.Done():
	}
	select { // both may have been there
	case recorded := <-c.primary:
		return recorded
	default:
		return nil
	}
}

// A teeBody copies what is read of the primary's body.
type teeBody struct {
	io.ReadCloser
	call     *Call
	recorded *recordedResponse // nil once it is settled
}

// Read reads on, and settles the answer at the end or at the limit.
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

// Close before the end abandons the call.
func (t *teeBody) Close() error {
	t.call.Abandon()
	return t.ReadCloser.Close()
}
