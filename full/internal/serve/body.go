package serve

import (
	"io"
	"net/http"
	"sync/atomic"
)

// A requestBody is a request body with a size limit and a read timeout. It records its first error,
// so that toProblem can distinguish a failed upload from a handler's other errors.
type requestBody struct {
	io.ReadCloser       // an http.MaxBytesReader
	contentLength int64 // -1 if it is unknown
	maxBytes      int64
	deadlines     *deadlines
	done          bool        // a read has returned an error or io.EOF
	atEOF         atomic.Bool // a read has returned io.EOF; another goroutine may be the reader
	err           error       // the first error other than io.EOF
}

// Read implements io.Reader. If the Content-Length exceeds the limit, it fails without reading.
func (b *requestBody) Read(p []byte) (int, error) {
	if b.err == nil && b.contentLength > b.maxBytes {
		b.err = &http.MaxBytesError{Limit: b.maxBytes}
	}
	if b.err != nil {
		return 0, b.err
	}
	// Once the body has been read, net/http keeps reading from the connection in the background to
	// detect a disconnect. A read deadline would also apply to that background read, so set the
	// deadline only until the body is done.
	if !b.done {
		b.deadlines.beforeRead()
	}
	n, err := b.ReadCloser.Read(p)
	b.done = err != nil
	if err == io.EOF {
		b.atEOF.Store(true)
	} else if err != nil {
		b.err = err
	}
	return n, err
}

// Close does nothing. Closing net/http's body would wait for the rest of the upload, and so delay
// the response. net/http closes the body after the handler has returned.
func (b *requestBody) Close() error { return nil }

// LimitBody sets the maximum size of the body of r. The default is 1 MiB. Call it before the first
// read of the body.
func LimitBody(r *http.Request, maxBytes int64) {
	if x := exchangeFrom(r.Context()); x != nil {
		x.limitBody(maxBytes)
	}
}

func (x *exchange) limitBody(maxBytes int64) {
	x.body.maxBytes = maxBytes
	// MaxBytesReader needs net/http's own ResponseWriter to close the connection after a body that
	// is too large.
	x.body.ReadCloser = http.MaxBytesReader(unwrapWriter(x.ResponseWriter), x.request.Body, maxBytes)
}

// unwrapWriter returns the innermost ResponseWriter that w wraps, or w itself.
func unwrapWriter(w http.ResponseWriter) http.ResponseWriter {
	for {
		wrapper, ok := w.(interface{ Unwrap() http.ResponseWriter })
		if !ok {
			return w
		}
		w = wrapper.Unwrap()
	}
}
