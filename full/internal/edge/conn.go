package edge

import (
	"bufio"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	readBufferBytes = 4 << 10 // the size of net/http's reads
	maxLingering    = 256     // the most connections per listener that can linger; see Conn.Close
	lingerTime      = 10 * time.Second
)

// A listenerState holds the state that a listener's connections share.
type listenerState struct {
	buffers sync.Pool // of *[readBufferBytes]byte
	// lingering is a semaphore for the connections that linger in Close.
	lingering chan struct{}
}

func newListenerState() *listenerState {
	return &listenerState{
		buffers:   sync.Pool{New: func() any { return new([readBufferBytes]byte) }},
		lingering: make(chan struct{}, maxLingering),
	}
}

// Listener wraps inner so that it accepts connections of type *Conn.
func Listener(inner net.Listener) net.Listener { return listener{inner, newListenerState()} }

type listener struct {
	net.Listener
	shared *listenerState
}

func (l listener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &Conn{Conn: conn, shared: l.shared, scanner: scanner{state: atPreface}}, nil
}

// A secureConn is a Conn over TLS. net/http calls its ConnectionState method to set Request.TLS.
type secureConn struct {
	*Conn
	tls *tls.Conn
}

func (c *secureConn) ConnectionState() tls.ConnectionState { return c.tls.ConnectionState() }

// A Conn is a connection whose Read returns only the bytes that the scanner has accepted. Its
// methods are safe for concurrent use, except for Read, which net/http never calls concurrently.
type Conn struct {
	net.Conn
	shared  *listenerState
	scanner scanner

	// held contains bytes that were read from the network, but not yet returned by Read.
	// held[consumed:validated] is ready for Read, and held[validated:] has not been validated yet.
	// held is stored in the pooled buffer until it becomes too large for that buffer.
	held                []byte
	consumed, validated int
	buffer              *[readBufferBytes]byte
	readErr             error // the error of the last network read; Read returns it after the held bytes
	scanningStopped     bool

	refused atomic.Bool // the scanner has rejected a request; read by Close
	inBody  atomic.Bool // the client has not finished sending a request body; read by Close
	closed  atomic.Bool
}

// Read implements io.Reader. It blocks until the scanner has accepted some bytes.
func (c *Conn) Read(p []byte) (int, error) {
	if c.scanningStopped || len(p) == 0 {
		return c.Conn.Read(p)
	}
	for {
		if c.consumed < c.validated {
			return c.copyValidated(p), nil
		}
		if c.readErr != nil {
			err := c.readErr
			c.readErr = nil
			return 0, err
		}
		if c.scanner.refused != nil {
			return c.discard(p)
		}
		if len(c.held) > 0 {
			if err := c.readIntoHeld(); err != nil {
				return 0, err
			}
			continue
		}
		// Fast path: nothing is held, so read directly into p. Hold only those bytes that the
		// scanner does not accept yet.
		n, err := c.Conn.Read(p)
		if n == 0 {
			return 0, err
		}
		passed := c.validate(p[:n])
		if passed == n && c.scanner.refused == nil {
			return n, err
		}
		c.readErr = err
		c.hold(p[passed:n])
		if passed > 0 {
			return passed, nil
		}
	}
}

// validate scans b, and returns the number of bytes that may be passed on.
func (c *Conn) validate(b []byte) int {
	n := c.scanner.scan(b)
	// All states from inBody on are positions within a request's body.
	c.inBody.Store(c.scanner.state >= inBody)
	return n
}

// copyValidated moves validated bytes from held to p, and returns their number.
func (c *Conn) copyValidated(p []byte) int {
	n := copy(p, c.held[c.consumed:c.validated])
	c.consumed += n
	if c.consumed == len(c.held) {
		c.held, c.consumed, c.validated = nil, 0, 0
		if c.buffer != nil {
			c.shared.buffers.Put(c.buffer)
			c.buffer = nil
		}
	}
	return n
}

// hold stores b, which the scanner has not accepted yet. If the scanner has rejected b, hold stores
// the scanner's substitute instead.
func (c *Conn) hold(b []byte) {
	c.buffer = c.shared.buffers.Get().(*[readBufferBytes]byte)
	c.held = append(c.buffer[:0], b...)
	c.substituteIfRefused()
}

// substituteIfRefused does nothing unless the scanner has rejected the request. It then replaces
// the unvalidated part of held with the scanner's substitute.
func (c *Conn) substituteIfRefused() {
	if c.scanner.refused == nil {
		return
	}
	c.held = c.scanner.substitute(c.held[:c.validated])
	c.validated = len(c.held)
	c.refused.Store(true)
}

// readIntoHeld reads from the network once, appends the bytes to held, and validates them. held
// cannot grow without bound, because the scanner rejects a head or a line that is too long.
func (c *Conn) readIntoHeld() error {
	if c.consumed > 0 {
		c.held = append(c.held[:0], c.held[c.consumed:]...)
		c.consumed, c.validated = 0, 0
	}
	c.held = slices.Grow(c.held, 1)
	n, err := c.Conn.Read(c.held[len(c.held):cap(c.held)])
	if n == 0 {
		return err
	}
	c.readErr = err
	c.held = c.held[:len(c.held)+n]
	c.validated = c.validate(c.held)
	c.substituteIfRefused()
	return nil
}

// discard reads and drops data after a rejection. Read must not return 0 bytes without an error, so
// discard puts one NUL byte into p in place of the data. That byte cannot start a request, and
// net/http closes the connection before it parses the byte anyway.
func (c *Conn) discard(p []byte) (int, error) {
	var b [512]byte
	n, err := c.Conn.Read(b[:])
	if n == 0 {
		return 0, err
	}
	p[0] = 0
	return 1, nil
}

// CloseWrite closes the sending side. net/http calls it if the client might still be sending.
func (c *Conn) CloseWrite() error {
	if half, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// Close closes the connection. If the last request was rejected or its body is incomplete, the
// client might still be sending. Closing immediately would then reset the connection before the
// client has read the response. In that case, Close lingers: in the background, it discards
// incoming data for up to lingerTime, and only then closes the connection.
func (c *Conn) Close() error {
	wasClosed := c.closed.Swap(true)
	mightStillSend := c.refused.Load() || c.inBody.Load()
	if wasClosed || !mightStillSend {
		return c.Conn.Close()
	}
	select {
	case c.shared.lingering <- struct{}{}:
	default:
		return c.Conn.Close()
	}
	go func() {
		defer func() { <-c.shared.lingering }()
		defer c.Conn.Close()
		c.Conn.SetReadDeadline(time.Now().Add(lingerTime))
		if c.CloseWrite() == nil {
			io.Copy(io.Discard, c.Conn)
		}
	}()
	return nil
}

var errEarlyData = errors.New("edge: the client sent data before the protocol upgrade finished")

// Opaque stops the scanning, because the following bytes are not HTTP. Call it when no Read is in
// progress, such as after Hijack. It fails if data has already arrived, because that data could
// belong to either protocol. The caller must then close the connection.
func (c *Conn) Opaque() error {
	if len(c.held) > 0 || c.scanner.refused != nil || c.scanner.state != atStart {
		return errEarlyData
	}
	c.scanningStopped = true
	return nil
}

// Upgradable wraps w so that Hijack calls [Conn.Opaque] if the connection is a *Conn. Use it in a
// reverse proxy that forwards upgrades. Hijack fails and closes the connection if the client has
// sent data before the 101 response.
func Upgradable(w http.ResponseWriter) http.ResponseWriter { return upgradable{w} }

type upgradable struct{ http.ResponseWriter }

func (u upgradable) Unwrap() http.ResponseWriter { return u.ResponseWriter }

func (u upgradable) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, rw, err := http.NewResponseController(u.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	if rw.Reader.Buffered() > 0 {
		err = errEarlyData
	} else if scanned, ok := conn.(interface{ Opaque() error }); ok {
		err = scanned.Opaque()
	}
	if err != nil {
		conn.Close()
		return nil, nil, err
	}
	return conn, rw, nil
}
