// Package relay is a TCP proxy that injects network faults between two processes. A [Relay]
// forwards connections, and can close them, drop their bytes or delay them. Its address stays the
// same when the process behind it restarts.
package relay

import (
	"bytes"
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/wait"
)

// A Mode selects how a relay treats connections.
type Mode uint8

const (
	Open      Mode = iota // forward all bytes
	Cut                   // close existing connections, and close new ones as soon as they are accepted
	Blackhole             // keep and accept connections, but drop all bytes
	Mute                  // forward the client's bytes, but drop the server's
)

const (
	maxConns        = 1024     // for each relay; further connections are refused
	chunkBytes      = 16 << 10 // the size of one read
	maxQueuedChunks = 16       // in one direction of one connection
)

// Stats count the effects of faults. Several relays may share one Stats.
type Stats struct {
	Cut          atomic.Int64 // connections that a change of mode closed
	Refused      atomic.Int64 // connections that were closed immediately, or never forwarded
	DroppedBytes atomic.Int64
	DelayedBytes atomic.Int64
}

// A Relay forwards each incoming connection to a new connection from its dial function.
type Relay struct {
	dial     func(context.Context) (net.Conn, error)
	stats    *Stats
	listener net.Listener // nil unless the relay was created by Listen
	running  sync.WaitGroup

	mu     sync.Mutex
	mode   Mode           // guarded by mu
	delay  time.Duration  // guarded by mu
	pairs  map[*pair]bool // guarded by mu
	closed bool           // guarded by mu
}

// A pair is an incoming connection and the outgoing connection to which it is forwarded.
type pair struct {
	ctx    context.Context // canceled when the pair is closed
	cancel context.CancelFunc
	in     net.Conn
	out    net.Conn // guarded by Relay.mu; nil before it is connected
	// lostBytes is set once any bytes were dropped. All later bytes are then dropped too, because
	// the stream has a gap. It is guarded by Relay.mu after admit has returned.
	lostBytes bool
	// lostResponse is set once the mode Mute has dropped bytes from the server. All later bytes
	// from the server are then dropped too. It is guarded by Relay.mu.
	lostResponse bool
}

// New returns a relay without a listener. Pass connections to [Relay.Handle].
func New(dial func(context.Context) (net.Conn, error), stats *Stats) *Relay {
	return &Relay{dial: dial, stats: stats, pairs: map[*pair]bool{}}
}

// Listen returns a relay that accepts connections on a free loopback port.
func Listen(dial func(context.Context) (net.Conn, error), stats *Stats) (*Relay, error) {
	r := New(dial, stats)
	var err error
	if r.listener, err = accept(&r.running, r.Handle); err != nil {
		return nil, err
	}
	return r, nil
}

// accept listens on a free loopback port until the returned listener is closed. It handles each
// connection in a new goroutine, which it adds to the given WaitGroup.
func accept(running *sync.WaitGroup, handle func(net.Conn)) (net.Listener, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return // a loopback listener fails permanently only when it is closed
			}
			running.Go(func() { handle(conn) })
		}
	})
	return listener, nil
}

// Addr returns the address of a relay that was created by Listen.
func (r *Relay) Addr() string { return r.listener.Addr().String() }

// SetMode changes how the relay treats connections. Returning to Open closes every connection that
// has lost bytes, because its stream has a gap.
func (r *Relay) SetMode(mode Mode) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mode = mode
	for p := range r.pairs {
		hasGap := p.lostBytes || p.lostResponse
		if mode == Cut || (mode == Open && hasGap) {
			r.stats.Cut.Add(1)
			r.closePairLocked(p)
		}
	}
}

// SetDelay delays all bytes that arrive from now on by d, in both directions.
func (r *Relay) SetDelay(d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.delay = d
}

// Close closes the listener and all connections, and waits for the relay's goroutines.
func (r *Relay) Close() {
	if r.listener != nil {
		r.listener.Close()
	}
	r.mu.Lock()
	r.closed = true
	for p := range r.pairs {
		r.closePairLocked(p)
	}
	r.mu.Unlock()
	r.running.Wait()
}

// Handle forwards one connection, and returns when either side or the relay has closed it.
func (r *Relay) Handle(in net.Conn) {
	p := &pair{in: in}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	if !r.admit(p) {
		r.stats.Refused.Add(1)
		p.cancel()
		in.Close()
		return
	}
	defer r.closePair(p)
	if p.lostBytes {
		r.stats.Refused.Add(1)
		r.discardInput(p)
		return
	}
	out, err := r.dial(p.ctx)
	if err != nil || !r.setOutgoing(p, out) {
		return
	}
	var responses sync.WaitGroup
	// The first pump carries the server's responses, and the second carries the client's requests.
	responses.Go(func() { r.pump(p, in, out, true) })
	r.pump(p, out, in, false)
	responses.Wait()
}

// admit registers a new pair. It returns false if the relay must refuse the connection.
func (r *Relay) admit(p *pair) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed || r.mode == Cut || len(r.pairs) >= maxConns {
		return false
	}
	r.pairs[p] = true
	p.lostBytes = r.mode == Blackhole // such a pair never gets an outgoing connection
	return true
}

func (r *Relay) discardInput(p *pair) {
	b := make([]byte, chunkBytes)
	for {
		n, err := p.in.Read(b)
		r.stats.DroppedBytes.Add(int64(n))
		if err != nil {
			return
		}
	}
}

// setOutgoing stores the outgoing connection of a pair. If the pair was closed in the meantime, it
// closes out and returns false.
func (r *Relay) setOutgoing(p *pair, out net.Conn) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.pairs[p] {
		out.Close()
		return false
	}
	p.out = out
	return true
}

func (r *Relay) closePair(p *pair) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closePairLocked(p)
}

// closePairLocked closes both connections, unless they are already closed. The caller holds mu.
func (r *Relay) closePairLocked(p *pair) {
	if !r.pairs[p] {
		return
	}
	delete(r.pairs, p)
	p.cancel()
	p.in.Close()
	if p.out != nil {
		p.out.Close()
	}
}

// A chunk holds the bytes of one read, and the earliest time at which they may be forwarded.
type chunk struct {
	bytes []byte
	due   time.Time
}

// pump copies the bytes of one direction and applies the relay's current faults to them. It closes
// the pair when the copying ends. isResponse is true for the direction from the server to the
// client.
func (r *Relay) pump(p *pair, to, from net.Conn, isResponse bool) {
	var reading sync.WaitGroup
	defer reading.Wait()
	defer r.closePair(p)
	chunks := make(chan chunk, maxQueuedChunks)
	reading.Go(func() {
		defer close(chunks)
		b := make([]byte, chunkBytes)
		for {
			n, err := from.Read(b)
			if due, forward := r.applyFaults(p, n, isResponse); forward {
				select {
				case chunks <- chunk{bytes: bytes.Clone(b[:n]), due: due}:
				case <-p.ctx.Done():
					return
				}
			}
			if err != nil {
				return
			}
		}
	})
	for c := range chunks {
		if delay := time.Until(c.due); delay > 0 && wait.Sleep(p.ctx, delay) != nil {
			return
		}
		if _, err := to.Write(c.bytes); err != nil {
			return
		}
	}
}

// applyFaults decides whether to forward n bytes that were just read, and when. It updates the
// statistics.
func (r *Relay) applyFaults(p *pair, n int, isResponse bool) (due time.Time, forward bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case n == 0:
		return due, false
	case isResponse && (r.mode == Mute || p.lostResponse):
		p.lostResponse = true
		r.stats.DroppedBytes.Add(int64(n))
		return due, false
	case r.mode == Blackhole || p.lostBytes:
		p.lostBytes = true
		r.stats.DroppedBytes.Add(int64(n))
		return due, false
	case r.delay > 0:
		r.stats.DelayedBytes.Add(int64(n))
	}
	return time.Now().Add(r.delay), true
}
