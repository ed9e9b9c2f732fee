package relay

import (
	"bytes"
	"io"
	"net"
	"sync"
	"time"
)

const (
	maxHeadBytes = 8 << 10         // bytes of a connection that are looked at
	headTimeout  = 5 * time.Second // until they must have come
)

// A Router is the one address of several relays: what comes first through a connection says which of them it goes by.
type Router struct {
	listener net.Listener
	choose   func(head []byte) *Relay
	running  sync.WaitGroup

	mu      sync.Mutex
	waiting map[net.Conn]bool // guarded by mu: connections that have said nothing yet
	relays  map[*Relay]bool   // guarded by mu: that were chosen, ever
	closed  bool              // guarded by mu
}

// NewRouter takes connections on a free port of the loopback interface. choose is shown the head of what an HTTP client says
// through one, up to the empty line; if a whole head does not come in time, what came. Of a connection chosen by nobody
// (nil) nothing becomes.
func NewRouter(choose func(head []byte) *Relay) (*Router, error) {
	rt := &Router{choose: choose, waiting: map[net.Conn]bool{}, relays: map[*Relay]bool{}}
	var err error
	rt.listener, err = accept(&rt.running, rt.handle)
	return rt, err
}

// Addr is where it takes connections.
func (rt *Router) Addr() string { return rt.listener.Addr().String() }

// Close ends everything, also the relays that were chosen, and returns when it has ended.
func (rt *Router) Close() {
	rt.listener.Close()
	rt.mu.Lock()
	rt.closed = true
	for conn := range rt.waiting {
		conn.Close()
	}
	relays := rt.relays
	rt.mu.Unlock()
	for r := range relays { // no more are chosen
		r.Close()
	}
	rt.running.Wait()
}

func (rt *Router) handle(conn net.Conn) {
	if !rt.addWaiting(conn) {
		conn.Close()
		return
	}
	conn.SetReadDeadline(time.Now().Add(headTimeout)) // it fails only of a closed one, which reading tells
	head := readHead(conn)
	conn.SetReadDeadline(time.Time{})
	r := rt.chooseRelay(conn, head)
	if r == nil {
		conn.Close()
		return
	}
	r.Handle(&prefixedConn{Conn: conn, reader: io.MultiReader(bytes.NewReader(head), conn)})
}

// addWaiting notes a connection; false if there are too many, or the sorter is closed.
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

// readHead reads up to an empty line, or what comes until the connection ends or its deadline.
func readHead(conn net.Conn) []byte {
	head := make([]byte, 0, maxHeadBytes)
	for len(head) < maxHeadBytes {
		n, err := conn.Read(head[len(head):maxHeadBytes])
		if head = head[:len(head)+n]; err != nil || bytes.Contains(head, []byte("\r\n\r\n")) {
			break
		}
	}
	return head
}

// prefixedConn is a connection of which something was read already.
type prefixedConn struct {
	net.Conn
	reader io.Reader
}

func (c *prefixedConn) Read(p []byte) (int, error) { return c.reader.Read(p) }
