package gateway

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// maxReadWait limits how long awaitRead waits. awaitRead only needs to wait for a read that is
// already failing, and such a read returns almost immediately.
const maxReadWait = time.Second

// prepareBody buffers a small request body, so that a retry can send it again. If the body is
// larger or has an unknown length, prepareBody sets req.upload, which streams the body. prepareBody
// fails if the declared length exceeds the route's limit, or if a small body cannot be read.
//
// If the client waits for 100 Continue, net/http sends that response on the first read of the body.
// Such a body is streamed too, so that it is not read until the upstream asks for it.
func (req *proxyRequest) prepareBody() error {
	length := req.r.ContentLength
	if length > req.proxy.MaxBodyBytes {
		// Reading an oversized body fails with the server framework's 413 error. Trigger that error
		// now, because the upstream might respond without reading the body.
		_, err := req.r.Body.Read(make([]byte, 1))
		return err
	}
	isSmall := 0 <= length && length <= req.proxy.Retries.MaxBodyBytes
	req.forwardExpect = expectsContinue(req.r)
	if isSmall && !req.forwardExpect {
		req.body = make([]byte, length)
		_, err := io.ReadFull(req.r.Body, req.body)
		return err
	}
	req.upload = req.newUpload()
	if isSmall {
		req.upload.saved = make([]byte, 0, length)
	}
	return nil
}

// expectsContinue reports whether the client waits for 100 Continue before it sends its body. The
// expectation must be ignored in HTTP/1.0 (RFC 9110, section 10.1.1). In HTTP/2, net/http removes
// the header, so the result is false.
func expectsContinue(r *http.Request) bool {
	return hasToken(r.Header["Expect"], "100-continue") && r.ContentLength != 0 && r.ProtoAtLeast(1, 1)
}

// A responseTimer cancels a request if the upstream's response header does not arrive in time. It
// is paused while the gateway waits for the client's body, so a slow client causes no timeout.
type responseTimer struct {
	timeout time.Duration
	timer   *time.Timer

	mu      sync.Mutex
	paused  bool // guarded by mu
	stopped bool // guarded by mu
}

func (t *responseTimer) start(timeout time.Duration, onTimeout func()) {
	t.timeout = timeout
	t.timer = time.AfterFunc(timeout, onTimeout)
}

// setPaused pauses the timer, or restarts it with the full timeout. It does nothing after stop.
func (t *responseTimer) setPaused(paused bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stopped {
		return
	}
	t.paused = paused
	if paused {
		t.timer.Stop()
	} else {
		t.timer.Reset(t.timeout)
	}
}

// stop stops the timer permanently. It returns false if the timeout has already expired.
func (t *responseTimer) stop() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stopped = true
	wasRunning := t.timer.Stop()
	return wasRunning || t.paused
}

// An upload is a request body that is streamed to the upstream, possibly by another goroutine. It
// records any error in reading from the client, so that the gateway does not blame the upstream for
// that error. A nil *upload stands for a buffered body, and supports all methods except Read and
// newReader.
type upload struct {
	io.ReadCloser
	timer  *responseTimer
	cancel context.CancelCauseFunc // cancels the upstream request after a read error
	reader *uploadReader           // the reader of the latest attempt
	done   atomic.Bool             // set at the end of the body, after a read error, and by stop

	readErr  atomic.Pointer[error]
	readLock chan struct{} // held during Read; a channel, so that awaitRead can time out
	atEOF    atomic.Bool
	saved    []byte // a copy of a small body, or nil; guarded by readLock until atEOF is set
}

// newUpload returns the upload for the client's body. It enables full duplex on the connection,
// because net/http would otherwise consume the rest of the body before it writes the response.
func (req *proxyRequest) newUpload() *upload {
	http.NewResponseController(req.w).EnableFullDuplex()
	return &upload{
		ReadCloser: req.r.Body,
		timer:      &req.timer,
		cancel:     req.cancel,
		readLock:   make(chan struct{}, 1),
	}
}

// Read reads from the client. It returns http.ErrBodyReadAfterClose after stop or a read error.
func (u *upload) Read(p []byte) (int, error) {
	u.readLock <- struct{}{}
	defer func() { <-u.readLock }()
	if u.atEOF.Load() {
		return 0, io.EOF // Request.Write reads once more after Content-Length bytes
	}
	if u.done.Load() {
		return 0, http.ErrBodyReadAfterClose
	}
	u.timer.setPaused(true)
	n, err := u.ReadCloser.Read(p)
	u.timer.setPaused(false)
	if u.saved != nil {
		u.saved = append(u.saved, p[:n]...)
	}
	u.atEOF.Store(err == io.EOF)
	if err != nil {
		u.done.Store(true)
	}
	if err != nil && err != io.EOF {
		u.readErr.Store(&err)
		u.cancel(err)
	}
	return n, err
}

// An uploadReader is the reader through which one attempt reads an upload. The goroutine that sends
// the body might outlive its attempt. Before a retry, rewind therefore revokes the old reader, so
// that the goroutine cannot consume bytes that the next attempt needs.
type uploadReader struct {
	upload *upload
	state  atomic.Int32
}

// The states of an uploadReader.
const (
	readerUnused = iota
	readerStarted
	readerRevoked
)

// Read reads from the upload. It returns http.ErrBodyReadAfterClose if the reader is revoked.
func (r *uploadReader) Read(p []byte) (int, error) {
	r.state.CompareAndSwap(readerUnused, readerStarted)
	if r.state.Load() == readerRevoked {
		return 0, http.ErrBodyReadAfterClose
	}
	return r.upload.Read(p)
}

// newReader returns the body for an attempt. Call it again only after a successful rewind.
func (u *upload) newReader() io.Reader {
	if u.isSaved() {
		return bytes.NewReader(u.saved)
	}
	u.reader = &uploadReader{upload: u}
	return u.reader
}

// rewind prepares the body for another attempt, and reports whether it succeeded. It succeeds if
// the entire body is in memory, or if none of it has been read.
func (u *upload) rewind() bool {
	if u == nil || u.isSaved() {
		return true
	}
	return u.reader.state.CompareAndSwap(readerUnused, readerRevoked)
}

// isSaved reports whether the entire body has been read and is in u.saved.
func (u *upload) isSaved() bool { return u != nil && u.atEOF.Load() && u.saved != nil }

// isPending reports whether the client may still be sending the body.
func (u *upload) isPending() bool { return u != nil && !u.atEOF.Load() }

// closeIfUploadPending sets "Connection: close" on an HTTP/1 response if the upload is incomplete.
// The rest of the upload may never be read, and must not be parsed as the next request.
func (req *proxyRequest) closeIfUploadPending() {
	if req.upload.isPending() && req.r.ProtoMajor == 1 {
		req.w.Header().Set("Connection", "close")
	}
}

// awaitRead waits up to maxReadWait for a Read in progress. When a read fails, net/http cancels the
// request's context before Read returns. Without this wait, readError could miss the failure, and
// a client that was too slow would look like a client that disconnected.
func (u *upload) awaitRead() {
	if u == nil {
		return
	}
	select {
	case u.readLock <- struct{}{}:
		<-u.readLock
	case <-time.After(maxReadWait):
	}
}

// readError returns the error that reading the client's body has failed with, or nil.
func (u *upload) readError() error {
	if u == nil || u.readErr.Load() == nil {
		return nil
	}
	return *u.readErr.Load()
}

// stop interrupts a Read that is waiting for the client, and waits until it has returned. After
// that, no goroutine uses the client's body, so the handler can return.
func (u *upload) stop(w http.ResponseWriter) {
	if u == nil {
		return
	}
	wasDone := u.done.Swap(true)
	if !wasDone {
		http.NewResponseController(w).SetReadDeadline(time.Unix(1, 0)) // in the past
	}
	u.readLock <- struct{}{}
	<-u.readLock
}

// A responseBody is the body of a response that is not a stream. It reports the request's result to
// the canary release only at the end of the body, because a truncated response is a failure too.
type responseBody struct {
	io.ReadCloser
	request *proxyRequest
	failed  bool          // the status is 500 or higher
	latency time.Duration // the time until the response header arrived
}

// Read reads from the upstream. A read error counts as a failure of the upstream, unless the client
// has disconnected.
func (b *responseBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err != nil {
		truncated := err != io.EOF && b.request.r.Context().Err() == nil
		b.request.reportToCanary(b.failed || truncated, b.latency)
	}
	return n, err
}

// Close closes the body. An early Close is caused by the client, so it is not an upstream failure.
func (b *responseBody) Close() error {
	b.request.reportToCanary(b.failed, b.latency)
	return b.ReadCloser.Close()
}

// Buffered returns the number of bytes that can be read without waiting for the upstream.
func (b *responseBody) Buffered() int {
	if inner, ok := b.ReadCloser.(interface{ Buffered() int }); ok {
		return inner.Buffered()
	}
	return 0
}

// A streamBody is the body of an event stream. If the gateway closes the stream, the client sees a
// normal end and reconnects.
type streamBody struct {
	io.ReadCloser
	request *proxyRequest
}

// Read reads from the upstream. It returns io.EOF if the gateway has closed the stream.
func (b *streamBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err == nil {
		return n, nil
	}
	closedByGateway := b.request.ctx.Err() != nil && b.request.r.Context().Err() == nil
	if closedByGateway {
		return n, io.EOF
	}
	return n, err
}
