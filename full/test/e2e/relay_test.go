package e2e

import (
	"errors"
	"io"
	"net"
	"net/http/httputil"
	"net/url"
	"sync"
	"testing"
)

// A relay is a TCP proxy that gives a process a stable address. Nodes need each other's addresses
// before they start, and a page needs the same address after its node restarts. Each process
// listens on a free port (PORT=0), and the relay forwards to it. Tests therefore never guess a
// port, and can cut the link between two nodes.
type relay struct {
	listener net.Listener

	mu     sync.Mutex
	target string            // guarded by mu; if empty, every connection is closed
	open   map[net.Conn]bool // guarded by mu
}

func newRelay(t *testing.T) *relay {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r := &relay{listener: l, open: make(map[net.Conn]bool)}
	t.Cleanup(func() {
		l.Close()
		r.forwardTo("")
	})
	go func() {
		for {
			conn, err := l.Accept()
			if errors.Is(err, net.ErrClosed) {
				return
			}
			if err == nil {
				go r.serve(conn)
			}
		}
	}()
	return r
}

func (r *relay) url() string { return "http://" + r.listener.Addr().String() }

// forwardTo closes all open connections and forwards new ones to target. If target is empty, new
// connections are closed too.
func (r *relay) forwardTo(target string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.target = target
	for conn := range r.open {
		conn.Close()
	}
	clear(r.open)
}

func (r *relay) serve(client net.Conn) {
	defer client.Close()
	server := r.dial(client)
	if server == nil {
		return
	}
	defer server.Close()
	done := make(chan struct{}, 2)
	pipe := func(to, from net.Conn) {
		io.Copy(to, from)
		to.(*net.TCPConn).CloseWrite()
		done <- struct{}{}
	}
	go pipe(server, client)
	go pipe(client, server)
	<-done
	<-done
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.open, client)
	delete(r.open, server)
}

func (r *relay) dial(client net.Conn) net.Conn {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.target == "" {
		return nil
	}
	server, err := net.Dial("tcp", r.target)
	if err != nil {
		return nil
	}
	r.open[client], r.open[server] = true, true
	return server
}

// newTransparentProxy returns an HTTP proxy that keeps the Host header and adds no forwarding
// header. A demo would reject a request that has one.
func newTransparentProxy(target *url.URL) *httputil.ReverseProxy {
	return &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		r.Out.Host = r.In.Host
	}}
}
