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
	maxHandshakes    = 1024 // at a time; further connections wait to be accepted
	handshakeTimeout = 5 * time.Second
)

// TLSListener returns inner with TLS. Handshakes run beside each other, before Accept returns a connection. Those that
// chose HTTP/2 come as *tls.Conn, from which net/http recognises them; all others are scanned. An
// http.Server without a TLSConfig of its own serves both kinds. Close ends the handshakes under way.
func TLSListener(inner net.Listener, config *tls.Config) net.Listener {
	l := &tlsListener{
		Listener: inner,
		config:   config,
		watch:    newListenerState(),
		slots:    make(chan struct{}, maxHandshakes),
		ready:    make(chan acceptResult),
	}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	go l.acceptLoop()
	return l
}

type tlsListener struct {
	net.Listener
	config *tls.Config
	watch  *listenerState
	slots  chan struct{} // one for each handshake under way
	ready  chan acceptResult
	ctx    context.Context // ends with Close
	cancel context.CancelFunc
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

// acceptLoop starts a handshake for each connection, until the listener is closed. An error of Accept goes to the
// caller of ours, who decides how long to wait; the next one comes when that has been taken.
func (l *tlsListener) acceptLoop() {
	for {
		select {
		case l.slots <- struct{}{}:
		case <-l.ctx.Done():
			return
		}
		conn, err := l.Listener.Accept()
		if err != nil {
			<-l.slots
			if !l.deliver(acceptResult{err: err}) {
				return
			}
			continue
		}
		go func() {
			defer func() { <-l.slots }()
			l.handshake(conn)
		}()
	}
}

// deliver waits until Accept takes a; false: the listener was closed.
func (l *tlsListener) deliver(a acceptResult) bool {
	select {
	case l.ready <- a:
		return true
	case <-l.ctx.Done():
		return false
	}
}

// handshake makes a connection ready or closes it.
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
		a.conn = &secureConn{&Conn{Conn: secure, shared: l.watch}, secure}
	}
	if !l.deliver(a) {
		conn.Close()
	}
}

// rejectPlainHTTP tells a client that speaks HTTP without TLS what is wrong.
func (l *tlsListener) rejectPlainHTTP(err error) {
	var record tls.RecordHeaderError
	if !errors.As(err, &record) || record.Conn == nil {
		return
	}
	httpPrefixes := []string{"GET /", "HEAD ", "POST ", "PUT /", "DELET", "PATCH", "OPTIO"}
	if slices.Contains(httpPrefixes, string(record.RecordHeader[:])) {
		record.Conn.SetWriteDeadline(time.Now().Add(time.Second))
		io.WriteString(record.Conn, "HTTP/1.0 400 Bad Request\r\n"+
			"Content-Type: text/plain; charset=utf-8\r\n\r\nThis port accepts only HTTPS.\n")
	}
}

// reloadInterval is how often a handshake looks whether the certificate's files have changed, at most.
const reloadInterval = time.Second

// A Certificate is a TLS certificate and its key in PEM files that may be replaced while it is in use.
type Certificate struct {
	certFile, keyFile string

	current atomic.Pointer[tls.Certificate]

	mu        sync.Mutex // guards what follows
	checked   time.Time
	fileInfos [2]os.FileInfo
}

// LoadCertificate reads a certificate and its key. It fails if they are unreadable or do not match.
func LoadCertificate(certFile, keyFile string) (*Certificate, error) {
	c := &Certificate{certFile: certFile, keyFile: keyFile, checked: time.Now()}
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
// waits for another handshake's check. It takes the stamps first, so that it cannot miss a write.
func (c *Certificate) reload() error {
	if !c.mu.TryLock() {
		return nil
	}
	defer c.mu.Unlock()
	if time.Since(c.checked) < reloadInterval {
		return nil
	}
	old := c.fileInfos
	c.fileInfos, c.checked = c.stat(), time.Now()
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

// stat looks at both files; nil for one that cannot be looked at.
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
