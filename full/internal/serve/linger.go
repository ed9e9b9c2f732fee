package serve

import (
	"io"
	"net/http"
	"time"
)

// This file handles early responses, which reject or redirect an HTTP/1 request before its body has
// been read. Such a response is sent immediately. The server then lingers: it reads and discards
// what the client still sends. Closing the connection with unread data would reset it. A client
// that finishes its upload before it reads the response would then lose the response (RFC 9112,
// section 9.6).
//
// HTTP/2 needs none of this, because it can stop an upload without closing the connection.

const (
	// lingerTimeout limits how long the server keeps reading and discarding the rest of a body.
	lingerTimeout = 10 * time.Second

	// maxKeepAliveBodyBytes limits the reuse of a connection after an early response. If the
	// request body is larger, the connection is closed.
	maxKeepAliveBodyBytes = 64 << 10
)

// isEarly reports whether a response with the given status would be an early response. A 408
// is not, because its client has stopped sending.
func (x *exchange) isEarly(status int) bool {
	if status < 300 || status == http.StatusRequestTimeout {
		return false
	}
	hasBody := x.body.ReadCloser != nil
	return hasBody && !x.body.atEOF.Load() && x.request.ProtoMajor == 1
}

// prepareEarlyResponse must be called before the header of an early response is written. Unless the
// connection can be reused, it sets "Connection: close", which tells the client to stop uploading.
func (x *exchange) prepareEarlyResponse() {
	x.deadlines.conn.EnableFullDuplex() // otherwise net/http waits for the body before it responds

	// Linger only if the response has a Content-Length. Any other response is complete only after
	// the handler returns, so lingering would delay its end. Without lingering, net/http itself
	// waits for half a second before it closes the connection.
	x.lingers = x.Header().Get("Content-Length") != ""
	isSmall := 0 <= x.body.contentLength && x.body.contentLength <= maxKeepAliveBodyBytes

	// After a failed read, net/http cancels the context of every request on the connection.
	isBroken := x.request.Context().Err() != nil
	if !isSmall || !x.lingers || isBroken {
		x.Header().Set("Connection", "close")
	}
}

// linger flushes an early response and discards the rest of the request body. It returns false if
// the caller must abort the connection, because unread bytes of the body would otherwise be parsed
// as the next request.
func (x *exchange) linger() bool {
	x.deadlines.conn.Flush()
	if x.body.atEOF.Load() {
		return true
	}
	x.deadlines.conn.SetReadDeadline(time.Now().Add(lingerTimeout))
	_, err := io.Copy(io.Discard, x.request.Body)
	return err == nil || x.Header().Get("Connection") == "close"
}
