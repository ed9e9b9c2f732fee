package edge

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	maxHandshakes    = 1024 // concurrent handshakes; further connections wait to be accepted
	handshakeTimeout = 5 * time.Second
)

// TLSListener wraps inner with TLS. Handshakes run concurrently, and finish before Accept returns
// the connection. HTTP/2 connections are returned as *tls.Conn, because net/http recognizes HTTP/2
// only on that type. All other connections are scanned. An http.Server can serve both kinds if its
// TLSConfig is nil. Closing the listener aborts the running handshakes.
func TLSListener(inner net.Listener, config *tls.Config) net.Listener {
	l := &tlsListener{
		Listener:       inner,
		config:         config,
		shared:         newListenerState(),
		handshakeSlots: make(chan struct{}, maxHandshakes),
		ready:          make(chan acceptResult),
	}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	go l.acceptLoop()
	return l
}

type tlsListener struct {
	net.Listener
	config         *tls.Config
	shared         *listenerState
	handshakeSlots chan struct{} // a semaphore for the running handshakes
	ready          chan acceptResult
	ctx            context.Context // canceled by Close
	cancel         context.CancelFunc
}

type acceptResult struct {
	conn net.Conn
	err  error
}

func (l *tlsListener) Accept() (net.Conn, error) {
	select {
	case a := <-l.ready:
		return a.conn, a.err
	case <-l.ctx.Done():
		return nil, net.ErrClosed
	}
}

func (l *tlsListener) Close() error {
	l.cancel()
	return l.Listener.Close()
}

// acceptLoop starts a handshake for each connection until the listener is closed. If the inner
// listener fails, acceptLoop blocks until a call of Accept has received the error. The caller of
// Accept thus controls the delay before the next attempt.
func (l *tlsListener) acceptLoop() {
	for {
		select {
		case l.handshakeSlots <- struct{}{}:
		case <-l.ctx.Done():
			return
		}
		conn, err := l.Listener.Accept()
		if err != nil {
			<-l.handshakeSlots
			if !l.deliver(acceptResult{err: err}) {
				return
			}
			continue
		}
		go func() {
			defer func() { <-l.handshakeSlots }()
			l.handshake(conn)
		}()
	}
}

// deliver blocks until Accept receives the result. It returns false if the listener is closed
// first.
func (l *tlsListener) deliver(result acceptResult) bool {
	select {
	case l.ready <- result:
		return true
	case <-l.ctx.Done():
		return false
	}
}

// handshake performs the TLS handshake and delivers the connection to Accept. It closes the
// connection on failure.
func (l *tlsListener) handshake(conn net.Conn) {
	ctx, cancel := context.WithTimeout(l.ctx, handshakeTimeout)
	defer cancel()
	secure := tls.Server(conn, l.config)
	if err := secure.HandshakeContext(ctx); err != nil {
		l.rejectPlainHTTP(err)
		conn.Close()
		return
	}
	a := acceptResult{conn: secure}
	if secure.ConnectionState().NegotiatedProtocol != "h2" {
		a.conn = &secureConn{&Conn{Conn: secure, shared: l.shared}, secure}
	}
	if !l.deliver(a) {
		conn.Close()
	}
}

// rejectPlainHTTP sends a 400 response if the handshake failed because the client sent plain HTTP.
func (l *tlsListener) rejectPlainHTTP(err error) {
	var record tls.RecordHeaderError
	if !errors.As(err, &record) || record.Conn == nil {
		return
	}
	// record.RecordHeader holds the first five bytes that the client sent.
	httpPrefixes := []string{"GET /", "HEAD ", "POST ", "PUT /", "DELET", "PATCH", "OPTIO"}
	if slices.Contains(httpPrefixes, string(record.RecordHeader[:])) {
		record.Conn.SetWriteDeadline(time.Now().Add(time.Second))
		io.WriteString(record.Conn, "HTTP/1.0 400 Bad Request\r\n"+
			"Content-Type: text/plain; charset=utf-8\r\n\r\nThis port accepts only HTTPS.\n")
	}
}

// reloadInterval is the minimum time between checks for changed certificate files.
const reloadInterval = time.Second

// A Certificate is a TLS certificate and its key, loaded from PEM files. You can replace the files
// while the Certificate is in use.
type Certificate struct {
	certFile, keyFile string

	current atomic.Pointer[tls.Certificate]

	mu        sync.Mutex // guards the following fields
	lastCheck time.Time
	fileInfos [2]os.FileInfo
}

// LoadCertificate reads a certificate and its key. It fails if they are unreadable or do not match.
func LoadCertificate(certFile, keyFile string) (*Certificate, error) {
	c := &Certificate{certFile: certFile, keyFile: keyFile, lastCheck: time.Now()}
	c.fileInfos = c.stat()
	if err := c.load(); err != nil {
		return nil, err
	}
	return c, nil
}

// Config returns a server configuration for HTTP/2 and HTTP/1.1 that reloads the files when they
// change. If the new files are broken or missing, the old certificate stays in use, and report is
// called once per change.
func (c *Certificate) Config(report func(error)) *tls.Config {
	get := func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		if err := c.reload(); err != nil {
			report(fmt.Errorf("still using the previous certificate: %w", err))
		}
		return c.current.Load(), nil
	}
	return &tls.Config{
		GetCertificate: get,
		MinVersion:     tls.VersionTLS12,
		NextProtos:     []string{"h2", "http/1.1"},
	}
}

// reload loads the files if they have changed. It checks at most once per reloadInterval, and never
// waits for another handshake's check. It calls stat before it reads the files, so that the next
// check notices a write that happens during the read.
func (c *Certificate) reload() error {
	if !c.mu.TryLock() {
		return nil
	}
	defer c.mu.Unlock()
	if time.Since(c.lastCheck) < reloadInterval {
		return nil
	}
	old := c.fileInfos
	c.fileInfos, c.lastCheck = c.stat(), time.Now()
	if sameFile(old[0], c.fileInfos[0]) && sameFile(old[1], c.fileInfos[1]) {
		return nil
	}
	return c.load()
}

func (c *Certificate) load() error {
	pair, err := tls.LoadX509KeyPair(c.certFile, c.keyFile)
	if err != nil {
		return fmt.Errorf("certificate %s with key %s: %w", c.certFile, c.keyFile, err)
	}
	c.current.Store(&pair)
	return nil
}

// stat returns the FileInfo of the certificate and of the key. An entry is nil if Stat fails.
func (c *Certificate) stat() (infos [2]os.FileInfo) {
	for i, name := range []string{c.certFile, c.keyFile} {
		infos[i], _ = os.Stat(name)
	}
	return infos
}

func sameFile(a, b os.FileInfo) bool {
	if a == nil || b == nil {
		return a == nil && b == nil
	}
	return os.SameFile(a, b) && a.Size() == b.Size() && a.ModTime().Equal(b.ModTime())
}
