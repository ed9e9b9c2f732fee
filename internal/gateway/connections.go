// This file limits the open connections and requests, which cost memory and files before any login.
//
// A connection is busy while it has an admitted request, and is otherwise idle, even if it is
// sending a header. An idle connection is closed to make room for a newer one, so a client gains
// nothing by holding many. A request over a limit is rejected, because waiting would cost as much.

package gateway

import (
	"container/list"
	"context"
	"math"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"syscall"

	"dongne/internal/serve"
)

const (
	maxIdleConns = 1000

	// These apply with IsGuarded. Otherwise all clients may have the address of a proxy.
	maxOpenPerAddress     = 300 // requests; an open page needs up to five
	maxGuardedHeaderBytes = 8 << 10
	maxGuardedHeaderLines = 100
)

// readFileShare returns a fifth of the process's limit on open files. Idle and busy connections get
// a fifth each, both from clients and to services. The rest is for the journals and the backup.
func readFileShare() (int, error) {
	var limit syscall.Rlimit
	err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit)
	return int(min(limit.Cur, math.MaxInt32)) / 5, err
}

// connections counts a server's connections. It is safe for concurrent use.
type connections struct {
	maxIdle, maxRequests, maxPerNetwork int

	mu        sync.Mutex
	idle      list.List                  // of net.Conn, the oldest first
	elements  map[net.Conn]*list.Element // of that list
	byNetwork map[netip.Prefix]int       // the number of open requests
	requests  int                        // the sum of those
}

type connKey struct{}

// limitConnections makes the server obey the limits, which depend on its share of the files.
func (g *Gateway) limitConnections(server *http.Server) {
	c := &connections{
		maxIdle:       min(maxIdleConns, g.fileShare),
		maxRequests:   g.fileShare,
		maxPerNetwork: g.fileShare,
		elements:      map[net.Conn]*list.Element{},
		byNetwork:     map[netip.Prefix]int{},
	}
	if g.IsGuarded {
		server.MaxHeaderBytes, server.MaxHeaderValueCount = maxGuardedHeaderBytes, maxGuardedHeaderLines
		c.maxPerNetwork = min(maxOpenPerAddress, g.fileShare/2)
	}
	server.ConnState = c.track
	server.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		return context.WithValue(ctx, connKey{}, conn)
	}
	next := server.Handler
	server.Handler = serve.HandlerFunc(func(w http.ResponseWriter, r *http.Request) error {
		conn, network := r.Context().Value(connKey{}).(net.Conn), g.proxies.ClientNetwork(r)
		if err := c.startRequest(conn, network); err != nil {
			clear(r.Header) // net/http keeps the request for a while, outside all limits.
			w.Header().Set("Retry-After", "1")
			w.Header().Set("Connection", "close") // Otherwise net/http would wait for the body first.
			return err
		}
		defer c.finishRequest(conn, network)
		next.ServeHTTP(w, r)
		return nil
	})
}

// track notices when the server gets or loses a connection.
func (c *connections) track(conn net.Conn, state http.ConnState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch state {
	case http.StateNew:
		c.addIdle(conn)
	case http.StateClosed:
		c.removeIdle(conn)
	}
}

// addIdle closes the connection that has been idle longest, if there are too many. The caller
// holds mu.
func (c *connections) addIdle(conn net.Conn) {
	c.elements[conn] = c.idle.PushBack(conn)
	if c.idle.Len() > c.maxIdle {
		oldest := c.idle.Front().Value.(net.Conn)
		c.removeIdle(oldest)
		oldest.Close()
	}
}

func (c *connections) removeIdle(conn net.Conn) {
	if element := c.elements[conn]; element != nil {
		c.idle.Remove(element)
		delete(c.elements, conn)
	}
}

func (c *connections) startRequest(conn net.Conn, network netip.Prefix) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byNetwork[network] >= c.maxPerNetwork {
		return serve.Errorf(429, "throttled", "too many requests from %s are open", network)
	}
	if c.requests >= c.maxRequests {
		return serve.Errorf(503, "busy", "%d requests are open; see ulimit -Hn", c.requests)
	}
	c.requests++
	c.byNetwork[network]++
	c.removeIdle(conn)
	return nil
}

func (c *connections) finishRequest(conn net.Conn, network netip.Prefix) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.requests--
	c.byNetwork[network]--
	if c.byNetwork[network] == 0 {
		delete(c.byNetwork, network)
	}
	c.addIdle(conn)
}
