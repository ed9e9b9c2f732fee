package relay

import (
	"bytes"
	"io"
	"net"
	"sync"
	"time"
)

const (
	maxHeadBytes = 8 << 10         // the most that is read to choose a relay
	headTimeout  = 5 * time.Second // for reading those bytes
)

// A Router lets several relays share one address. It chooses the relay for each connection by
// reading the head of the first HTTP request, which is the request line and the headers.
type Router struct {
	listener net.Listener
	choose   func(head []byte) *Relay
	running  sync.WaitGroup

	mu      sync.Mutex
	waiting map[net.Conn]bool // guarded by mu; connections whose head is still being read
	relays  map[*Relay]bool   // guarded by mu; all relays that were ever chosen
	closed  bool              // guarded by mu
}

// NewRouter returns a router that accepts connections on a free loopback port. It calls choose with
// each connection's request line and headers, or with the bytes that arrived before a timeout. If
// choose returns nil, the router closes the connection.
func NewRouter(choose func(head []byte) *Relay) (*Router, error) {
	rt := &Router{choose: choose, waiting: map[net.Conn]bool{}, relays: map[*Relay]bool{}}
	var err error
	rt.listener, err = accept(&rt.running, rt.handle)
	return rt, err
}

// Addr returns the address on which the router listens.
func (rt *Router) Addr() string { return rt.listener.Addr().String() }

// Close closes the listener, all connections and all relays that were chosen, and waits for their
// goroutines.
func (rt *Router) Close() {
	rt.listener.Close()
	rt.mu.Lock()
	rt.closed = true
	for conn := range rt.waiting {
		conn.Close()
	}
	relays := rt.relays
	rt.mu.Unlock()
	for r := range relays { // the map no longer changes, because closed is set
		r.Close()
	}
	rt.running.Wait()
}

func (rt *Router) handle(conn net.Conn) {
	if !rt.addWaiting(conn) {
		conn.Close()
		return
	}
	// SetReadDeadline fails only if conn is closed, and then the read fails too.
	conn.SetReadDeadline(time.Now().Add(headTimeout))
	head := readHead(conn)
	conn.SetReadDeadline(time.Time{})
	r := rt.chooseRelay(conn, head)
	if r == nil {
		conn.Close()
		return
	}
	r.Handle(&prefixedConn{Conn: conn, reader: io.MultiReader(bytes.NewReader(head), conn)})
}

// addWaiting registers a connection. It returns false if too many are waiting, or if the router is
// closed.
func (rt *Router) addWaiting(conn net.Conn) bool {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	if rt.closed || len(rt.waiting) >= maxConns {
		return false
	}
	rt.waiting[conn] = true
	return true
}

func (rt *Router) chooseRelay(conn net.Conn, head []byte) *Relay {
	rt.mu.Lock()
	defer rt.mu.Unlock()
	delete(rt.waiting, conn)
	if rt.closed {
		return nil
	}
	r := rt.choose(head)
	if r != nil {
		rt.relays[r] = true
	}
	return r
}

// readHead reads until it has an empty line or maxHeadBytes bytes, or until a read fails. It
// returns all bytes that it read.
func readHead(conn net.Conn) []byte {
	head := make([]byte, 0, maxHeadBytes)
	for len(head) < maxHeadBytes {
		n, err := conn.Read(head[len(head):maxHeadBytes])
		head = head[:len(head)+n]
		if err != nil || bytes.Contains(head, []byte("\r\n\r\n")) {
			break
		}
	}
	return head
}

// A prefixedConn is a connection whose reads first return the bytes that were already consumed.
type prefixedConn struct {
	net.Conn
	reader io.Reader
}

func (c *prefixedConn) Read(p []byte) (int, error) { return c.reader.Read(p) }
