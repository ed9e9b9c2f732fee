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

	"dongne/internal/wait"
)

// A Mode says what becomes of connections.
type Mode uint8

const (
	Open      Mode = iota // they are passed on
	Cut                   // they are closed, and new ones as soon as they come
	Blackhole             // they stay, new ones are taken, and every byte is swallowed
	Mute                  // they are passed on, but every byte that comes back is swallowed: questions get through, no answers
)

const (
	maxConns        = 1024     // connections of one relay; more are refused
	chunkBytes      = 16 << 10 // read at once
	maxQueuedChunks = 16       // on their way in one direction of one connection
)

// Stats count what was done to connections. Relays may share them.
type Stats struct {
	Cut          atomic.Int64 // connections that were closed
	Refused      atomic.Int64 // connections that were not taken, or never passed on
	DroppedBytes atomic.Int64 // bytes
	DelayedBytes atomic.Int64 // bytes that were delayed
}

// A Relay passes connections on to what dial connects to.
type Relay struct {
	dial     func(context.Context) (net.Conn, error)
	stats    *Stats
	listener net.Listener // nil for New
	running  sync.WaitGroup

	mu     sync.Mutex
	mode   Mode           // guarded by mu
	delay  time.Duration  // guarded by mu
	pairs  map[*pair]bool // guarded by mu
	closed bool           // guarded by mu
}

// A pair is a connection that came in and the one it is passed on by.
type pair struct {
	ctx          context.Context // ends with the pair
	cancel       context.CancelFunc
	in           net.Conn
	out          net.Conn // guarded by Relay.mu; nil before it is connected
	lostBytes    bool     // guarded by Relay.mu once admitted: bytes were swallowed, nothing sensible can follow
	lostResponse bool     // guarded by Relay.mu: and so were bytes that came back, alone
}

// New returns a relay for connections that Handle is given.
func New(dial func(context.Context) (net.Conn, error), stats *Stats) *Relay {
	return &Relay{dial: dial, stats: stats, pairs: map[*pair]bool{}}
}

// Listen returns a relay that takes connections on a free port of the loopback interface.
func Listen(dial func(context.Context) (net.Conn, error), stats *Stats) (*Relay, error) {
	r := New(dial, stats)
	var err error
	if r.listener, err = accept(&r.running, r.Handle); err != nil {
		return nil, err
	}
	return r, nil
}

// accept listens on a free loopback port, and handles each connection in a goroutine of the group
// until the listener is closed.
func accept(running *sync.WaitGroup, handle func(net.Conn)) (net.Listener, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return // closed: nothing else ends a loopback listener for good
			}
			running.Go(func() { handle(conn) })
		}
	})
	return listener, nil
}

// Addr is where a relay of Listen takes connections.
func (r *Relay) Addr() string { return r.listener.Addr().String() }

// SetMode changes what becomes of connections. A connection of which a byte was swallowed is closed when the blackhole ends.
func (r *Relay) SetMode(mode Mode) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mode = mode
	for p := range r.pairs {
		if mode == Cut || mode == Open && (p.lostBytes || p.lostResponse) {
			r.stats.Cut.Add(1)
			r.closePairLocked(p)
		}
	}
}

// SetDelay holds every byte that comes from now on for so long, in both directions.
func (r *Relay) SetDelay(d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.delay = d
}

// Close ends everything, and returns when it has ended.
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

// Handle passes one connection on, until either side or the relay ends it.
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
	responses.Go(func() { r.pump(p, in, out, true) })
	r.pump(p, out, in, false)
	responses.Wait()
}

func (r *Relay) admit(p *pair) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed || r.mode == Cut || len(r.pairs) >= maxConns {
		return false
	}
	r.pairs[p] = true
	p.lostBytes = r.mode == Blackhole // it is never connected to anything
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

// setOutgoing notes the second connection; false if the pair has ended meanwhile.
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

// closePairLocked closes both connections, once. mu is held.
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

// A chunk is some bytes on their way.
type chunk struct {
	bytes []byte
	due   time.Time
}

// pump passes on what comes from one connection, each byte when it is due; back is towards who opened the pair. When there
// is no more it ends the pair.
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
				case chunks <- chunk{bytes.Clone(b[:n]), due}:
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

// applyFaults says when n bytes that came are due, or that they are not passed on.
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
