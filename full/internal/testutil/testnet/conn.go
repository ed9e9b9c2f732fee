package testnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// bufferBytes is how much a connection holds in each direction before Write blocks.
const bufferBytes = 256 << 10

// A conn is one end of a connection.
type conn struct {
	addr    net.Addr
	peer    *conn
	changed *sync.Cond // shared by both ends; its lock guards the fields below

	unread                      bytes.Buffer // written by the peer
	closed, writeClosed         bool
	readDeadline, writeDeadline deadline
}

type deadline struct {
	at    time.Time
	timer *time.Timer // wakes the blocked calls
}

func (d *deadline) passed() bool { return !d.at.IsZero() && !time.Now().Before(d.at) }

func newPair(clientAddr, serverAddr net.Addr) (client, server *conn) {
	changed := sync.NewCond(new(sync.Mutex))
	client = &conn{addr: clientAddr, changed: changed}
	server = &conn{addr: serverAddr, changed: changed, peer: client}
	client.peer = server
	return client, server
}

func (c *conn) LocalAddr() net.Addr  { return c.addr }
func (c *conn) RemoteAddr() net.Addr { return c.peer.addr }

func (c *conn) opError(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.addr, Addr: c.peer.addr, Err: err}
}

func (c *conn) Read(p []byte) (int, error) {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	for {
		switch {
		case c.closed:
			return 0, c.opError("read", net.ErrClosed)
		case c.readDeadline.passed():
			return 0, c.opError("read", os.ErrDeadlineExceeded)
		case c.unread.Len() > 0 || len(p) == 0:
			c.changed.Broadcast()
			return c.unread.Read(p)
		case c.peer.writeClosed:
			return 0, io.EOF
		}
		c.changed.Wait()
	}
}

func (c *conn) Write(p []byte) (written int, err error) {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	for {
		switch {
		case c.closed:
			return written, c.opError("write", net.ErrClosed)
		case c.writeDeadline.passed():
			return written, c.opError("write", os.ErrDeadlineExceeded)
		case c.writeClosed || c.peer.closed:
			return written, c.opError("write", syscall.EPIPE)
		}
		n := min(len(p)-written, bufferBytes-c.peer.unread.Len())
		if n > 0 {
			c.peer.unread.Write(p[written : written+n])
			written += n
			c.changed.Broadcast()
		}
		if written == len(p) {
			return written, nil
		}
		c.changed.Wait()
	}
}

// update runs change under the lock and wakes all blocked calls.
func (c *conn) update(change func()) error {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	change()
	c.changed.Broadcast()
	return nil
}

func (c *conn) Close() error {
	c.SetDeadline(time.Time{}) // stops the timers
	return c.update(func() { c.closed, c.writeClosed = true, true })
}

// CloseWrite sends EOF to the peer, as net.TCPConn's method does.
func (c *conn) CloseWrite() error { return c.update(func() { c.writeClosed = true }) }

func (c *conn) SetReadDeadline(at time.Time) error  { return c.setDeadline(&c.readDeadline, at) }
func (c *conn) SetWriteDeadline(at time.Time) error { return c.setDeadline(&c.writeDeadline, at) }

func (c *conn) SetDeadline(at time.Time) error {
	c.SetReadDeadline(at)
	return c.SetWriteDeadline(at)
}

func (c *conn) setDeadline(d *deadline, at time.Time) error {
	return c.update(func() {
		if d.timer != nil {
			d.timer.Stop()
		}
		d.at = at
		if time.Until(at) > 0 {
			wake := func() { c.update(func() {}) }
			d.timer = time.AfterFunc(time.Until(at), wake)
		}
	})
}
