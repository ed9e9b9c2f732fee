package product

import (
	"errors"
	"io"
	"net"
	"sync"
	"testing"
)

// A Relay is a TCP proxy that gives a server a stable address, which a page needs after the server
// restarts. It can also cut the connections.
type Relay struct {
	listener net.Listener

	mu     sync.Mutex
	target string            // guarded by mu; if empty, every connection is closed
	open   map[net.Conn]bool // guarded by mu
}

// NewRelay returns a relay to the target address.
func NewRelay(t testing.TB, target string) *Relay {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	Must(t, err)
	r := &Relay{listener: l, target: target, open: make(map[net.Conn]bool)}
	t.Cleanup(func() {
		l.Close()
		r.ForwardTo("")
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

// URL returns the relay's own URL.
func (r *Relay) URL() string { return "http://" + r.listener.Addr().String() }

// ForwardTo closes all open connections and forwards new ones to target. If target is empty, new
// connections are closed too.
func (r *Relay) ForwardTo(target string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.target = target
	for conn := range r.open {
		conn.Close()
	}
	clear(r.open)
}

func (r *Relay) serve(client net.Conn) {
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

func (r *Relay) dial(client net.Conn) net.Conn {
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
