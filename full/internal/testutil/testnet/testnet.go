// Package testnet is a TCP-like network in memory. A goroutine that waits on this network is
// "durably blocked", as package testing/synctest defines it. Real servers and clients can therefore
// run on the virtual clock of a synctest bubble. Create the Network inside the bubble.
package testnet

import (
	"context"
	"net"
	"strconv"
	"sync"
	"syscall"
)

const (
	firstPort = 10000
	backlog   = 1024 // the most connections that can wait for Accept; more are refused
)

// A Network connects its listeners and dialers. All addresses are on 127.0.0.1, and no port is
// used twice. The zero value is ready to use.
type Network struct {
	mu        sync.Mutex
	ports     int                  // the number of ports assigned so far
	listeners map[string]*listener // the open ones, by port
}

// newAddr returns an unused address. The caller holds n.mu.
func (n *Network) newAddr() *net.TCPAddr {
	n.ports++
	return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: firstPort + n.ports}
}

// Listen returns a listener on a new port.
func (n *Network) Listen() net.Listener {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := &listener{network: n, addr: n.newAddr(), waiting: make(chan net.Conn, backlog)}
	if n.listeners == nil {
		n.listeners = map[string]*listener{}
	}
	n.listeners[strconv.Itoa(l.addr.Port)] = l
	return l
}

// Dial connects to the listener on the port of addr, and ignores the host. It fails with
// ECONNREFUSED if there is no such listener. It has the signature of http.Transport.DialContext.
func (n *Network) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	_, port, err := net.SplitHostPort(addr)
	if err == nil {
		err = ctx.Err()
	}
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	l := n.listeners[port]
	if l == nil || len(l.waiting) == backlog {
		return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
	}
	client, server := newPair(n.newAddr(), l.addr)
	l.waiting <- server
	return client, nil
}

type listener struct {
	network *Network
	addr    *net.TCPAddr
	waiting chan net.Conn // closed by Close
}

func (l *listener) Addr() net.Addr { return l.addr }

func (l *listener) Accept() (net.Conn, error) {
	c, open := <-l.waiting
	if !open {
		return nil, &net.OpError{Op: "accept", Net: "tcp", Addr: l.addr, Err: net.ErrClosed}
	}
	return c, nil
}

func (l *listener) Close() error {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	port := strconv.Itoa(l.addr.Port)
	if l.network.listeners[port] == nil {
		return net.ErrClosed
	}
	delete(l.network.listeners, port)
	close(l.waiting)
	for c := range l.waiting {
		c.Close()
	}
	return nil
}
