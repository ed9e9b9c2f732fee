// Package upstream is the gateway's HTTP client for nearby services. A [Pool] is an
// http.RoundTripper that reuses HTTP/1.1 connections. The calling goroutine writes the request and
// reads the response. This avoids the overhead of http.Transport, which hands that work to two more
// goroutines per connection. Start reading at [Pool.RoundTrip].
//
// A Pool does not support proxies, redirects or compression, and it delegates TLS and HTTP/2 to an
// http.Transport (transport.go). It sends a request only once, and leaves retries and timeouts to
// the caller. If a request has "Expect: 100-continue", its body is not read until the service asks
// for it.
//
// Before it reuses an idle connection, a Pool checks that the service has not closed it. If a
// reused connection breaks anyway, the Pool closes its other idle connections to that service, so
// that the next attempt uses a new one.
package upstream

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"
)

const (
	dialTimeout     = 2 * time.Second
	idleTimeout     = 30 * time.Second // shorter than in services, so the pool closes first
	maxIdlePerHost  = 256
	maxHeaderBytes  = 256 << 10
	max1xxResponses = 8        // the number of 1xx responses at which a request fails
	maxInlineBytes  = 64 << 10 // a larger request body is sent by its own goroutine
	maxDrainBytes   = 4 << 10  // how much of an unused body is read to reuse the connection
	drainTimeout    = 10 * time.Millisecond
)

// ErrNotSent is wrapped by the error of a request that failed before any byte was sent.
var ErrNotSent = errors.New("cannot connect to the upstream")

// Pool is an http.RoundTripper. Set Dial before you use it. It is safe for concurrent use.
type Pool struct {
	// Dial opens a connection. Its context expires after 2 seconds.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// HTTP2 sends all requests over HTTP/2, even without TLS (RFC 9113, section 3.3).
	HTTP2 bool

	transportOnce sync.Once
	transport     *http.Transport

	mu   sync.Mutex
	idle map[string][]*conn // by host:port, most recently used last; guarded by mu
}

// A conn is a connection to a service.
type conn struct {
	net.Conn
	pool      *Pool
	addr      string
	reused    bool
	idleSince time.Time
	readLimit int64 // the remaining bytes that the response header may use
	r         *bufio.Reader
	w         *bufio.Writer
}

// pastDeadline is a deadline that interrupts all reads and writes on a connection.
var pastDeadline = time.Unix(1, 0)

// Read reads from the connection. It fails if the response header is too large.
func (c *conn) Read(p []byte) (int, error) {
	if c.readLimit <= 0 {
		return 0, fmt.Errorf("upstream: the response header exceeds %d bytes", maxHeaderBytes)
	}
	n, err := c.Conn.Read(p)
	c.readLimit -= int64(n)
	return n, err
}

// RoundTrip implements http.RoundTripper. The caller must close the response body.
func (p *Pool) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Scheme == "https" || p.HTTP2 {
		return p.delegate(r)
	}
	c, err := p.get(r.Context(), dialAddress(r.URL))
	if err != nil {
		if r.Body != nil {
			r.Body.Close()
		}
		return nil, requestError(r.Context(), err)
	}
	response, noResponse, err := c.exchange(r)
	if err != nil {
		c.Close()
		if c.reused && noResponse && r.Context().Err() == nil {
			p.closeIdle(c.addr)
		}
		return nil, requestError(r.Context(), err)
	}
	return response, nil
}

// CheckReachable opens and closes a connection to u. It returns an error that wraps ErrNotSent if that fails.
func (p *Pool) CheckReachable(ctx context.Context, u *url.URL) error {
	c, err := p.open(ctx, "tcp", dialAddress(u))
	if err == nil {
		c.Close()
	}
	return err
}

// requestError returns the error for a failed request. If ctx was canceled, it returns the cause of
// the cancellation, because err would show only that the connection was interrupted.
func requestError(ctx context.Context, err error) error {
	switch {
	case ctx.Err() == nil:
		return err
	case errors.Is(err, ErrNotSent):
		return fmt.Errorf("%w: %w", ErrNotSent, context.Cause(ctx))
	}
	return context.Cause(ctx)
}

// dialAddress returns the host:port of u, with the scheme's default port if u has none.
func dialAddress(u *url.URL) string {
	switch {
	case u.Port() != "":
		return u.Host
	case u.Scheme == "https":
		return net.JoinHostPort(u.Hostname(), "443")
	}
	return net.JoinHostPort(u.Hostname(), "80")
}

// get returns an idle connection that is still open, or else dials a new one.
func (p *Pool) get(ctx context.Context, addr string) (*conn, error) {
	for {
		p.mu.Lock()
		conns := p.idle[addr]
		if len(conns) == 0 {
			p.mu.Unlock()
			return p.dial(ctx, addr)
		}
		c := conns[len(conns)-1]
		conns[len(conns)-1] = nil
		p.idle[addr] = conns[:len(conns)-1]
		p.mu.Unlock()
		if time.Since(c.idleSince) < idleTimeout && isOpenAndIdle(c.Conn) {
			c.reused = true
			return c, nil
		}
		c.Close()
	}
}

func (p *Pool) dial(ctx context.Context, addr string) (*conn, error) {
	nc, err := p.open(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	c := &conn{Conn: nc, pool: p, addr: addr}
	c.r, c.w = bufio.NewReader(c), bufio.NewWriter(nc)
	return c, nil
}

// open calls Dial with a timeout. Its error wraps ErrNotSent.
func (p *Pool) open(ctx context.Context, network, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	c, err := p.Dial(ctx, network, addr)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNotSent, err)
	}
	return c, nil
}

// put adds a connection to the idle ones, or closes it if there are too many. Its last response must
// have been read completely.
func (p *Pool) put(c *conn) {
	c.idleSince = time.Now()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.idle == nil {
		p.idle = map[string][]*conn{}
	}
	conns := p.idle[c.addr]
	if len(conns) > 0 && c.idleSince.Sub(conns[0].idleSince) > idleTimeout { // the oldest has expired
		conns[0].Close()
		conns = append(conns[:0], conns[1:]...)
	}
	if len(conns) >= maxIdlePerHost {
		c.Close()
		p.idle[c.addr] = conns
		return
	}
	p.idle[c.addr] = append(conns, c)
}

// closeIdle closes the idle connections to one address.
func (p *Pool) closeIdle(addr string) {
	p.mu.Lock()
	conns := p.idle[addr]
	delete(p.idle, addr)
	p.mu.Unlock()
	for _, c := range conns {
		c.Close()
	}
}

// CloseIdleConnections closes all idle connections.
func (p *Pool) CloseIdleConnections() {
	p.mu.Lock()
	idle := p.idle
	p.idle = nil
	p.mu.Unlock()
	for _, conns := range idle {
		for _, c := range conns {
			c.Close()
		}
	}
	p.getTransport().CloseIdleConnections()
}

// exchange sends a request and reads the response header. If it fails, noResponse reports whether
// that happened before the first byte of a response arrived.
func (c *conn) exchange(r *http.Request) (response *http.Response, noResponse bool, err error) {
	// Until the response body is finished, canceling the request interrupts the connection.
	stop := context.AfterFunc(r.Context(), func() { c.SetDeadline(pastDeadline) })
	r, held := holdBody(r)
	defer held.setWanted(false)
	sent, err := c.send(r, held != nil)
	if err != nil && sent == nil {
		stop()
		return nil, true, err
	}
	response, noResponse, err = c.receive(r, held)
	if err != nil {
		stop()
		return nil, noResponse, err // RoundTrip closes the connection, which stops the upload
	}
	response.Body = c.wrapBody(r, response, stop, sent)
	return response, false, nil
}

// alreadySent is the closed channel that send returns if it has written the request without
// starting a goroutine.
var alreadySent = func() chan error {
	c := make(chan error)
	close(c)
	return c
}()

// send writes a request. It writes in the background if the body is large, or if isHeld is set,
// which means that the body waits for 100 Continue. The returned channel becomes ready when the
// body is no longer in use. The channel is nil if the write failed in a way that rules out a
// response.
func (c *conn) send(r *http.Request, isHeld bool) (<-chan error, error) {
	write := func() error {
		if err := r.Write(c.w); err != nil {
			return err
		}
		return c.w.Flush()
	}
	noBody := !hasBody(r)
	isSmall := 0 <= r.ContentLength && r.ContentLength <= maxInlineBytes
	if noBody || isSmall && !isHeld {
		err := write()
		if err != nil && noBody {
			return nil, err
		}
		return alreadySent, err // the service may have responded without reading the entire body
	}
	done := make(chan error, 1)
	go func() { done <- write() }()
	return done, nil
}

// receive reads the header of the final response, and skips 1xx responses other than 101. If the
// service asks for a held request body, receive allows that body to be sent. The bool result is
// true if receive failed before the first byte of a response arrived.
func (c *conn) receive(r *http.Request, held *heldBody) (*http.Response, bool, error) {
	c.readLimit = maxHeaderBytes
	if _, err := c.r.Peek(1); err != nil {
		return nil, true, err
	}
	for range max1xxResponses {
		response, err := http.ReadResponse(c.r, r)
		if err != nil {
			return nil, false, err
		}
		if wantsBody(response) {
			held.setWanted(true)
		}
		if response.StatusCode >= 200 || response.StatusCode == http.StatusSwitchingProtocols {
			c.readLimit = math.MaxInt64
			return response, false, nil
		}
	}
	return nil, false, fmt.Errorf("upstream: no final response after %d 1xx responses", max1xxResponses)
}

// wrapBody returns a response body that releases the connection when it is finished.
func (c *conn) wrapBody(r *http.Request, response *http.Response, stop func() bool,
	sent <-chan error) io.ReadCloser {
	if response.StatusCode == http.StatusSwitchingProtocols {
		return &tunnel{conn: c, stop: stop}
	}
	b := &body{
		conn:      c,
		inner:     response.Body,
		stop:      stop,
		sent:      sent,
		keepAlive: !response.Close && !r.Close,
	}
	if response.Body == http.NoBody {
		const complete = true
		b.finish(complete)
	}
	return b
}

// A body is a response body. It is not safe for concurrent use.
type body struct {
	conn      *conn
	inner     io.ReadCloser
	stop      func() bool  // stops watching the request's context
	sent      <-chan error // the channel from conn.send
	keepAlive bool         // neither side has asked to close the connection
	finished  bool
	err       error
}

// Read implements io.Reader. It releases the connection at the end of the body or after an error.
func (b *body) Read(p []byte) (int, error) {
	if b.finished {
		return 0, cmp.Or(b.err, io.EOF)
	}
	n, err := b.inner.Read(p)
	if err != nil {
		b.err = err
		b.finish(err == io.EOF)
	}
	return n, err
}

// Buffered returns the number of bytes that can be read without waiting for the service. The result
// is meaningful only if the response has a Content-Length.
func (b *body) Buffered() int {
	if b.finished {
		return 0
	}
	return b.conn.r.Buffered()
}

// Close returns the connection to the pool if little of the body is left, and closes it otherwise.
func (b *body) Close() error {
	if !b.finished {
		b.conn.SetReadDeadline(time.Now().Add(drainTimeout)) // the rest may never arrive
		n, err := io.CopyN(io.Discard, b.inner, maxDrainBytes)
		b.finish(err == io.EOF && n < maxDrainBytes)
		b.err = http.ErrBodyReadAfterClose
	}
	return nil
}

// finish returns the connection to the pool if it can be reused, and closes it otherwise. It is
// called once, and complete is true if the entire body was read.
func (b *body) finish(complete bool) {
	b.finished = true
	reusable := b.stop() // false if the request was canceled, which has interrupted the connection
	select {
	case err := <-b.sent:
		reusable = reusable && err == nil
	default:
		reusable = false // the service did not wait for the rest of the request
	}
	if complete && reusable && b.keepAlive && b.conn.r.Buffered() == 0 {
		b.conn.SetReadDeadline(time.Time{}) // removes the deadline that Close has set
		b.conn.pool.put(b.conn)
		return
	}
	b.conn.Close()
}

// A tunnel is the body of a 101 response. It reads from and writes to the connection directly.
type tunnel struct {
	*conn
	stop func() bool
}

// Read reads from the connection, starting with the bytes that are already buffered.
func (t *tunnel) Read(p []byte) (int, error) { return t.r.Read(p) }

// Close closes the connection.
func (t *tunnel) Close() error {
	t.stop()
	return t.conn.Close()
}
