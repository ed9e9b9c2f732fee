package stream

import (
	"bytes"
	"errors"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"dongne/full/internal/serve"
)

// A Conn is one client's stream.
type Conn struct {
	hub     *Hub
	sock    sock
	onClose func(*Conn)

	// hub.mu guards these fields.
	links        []link // the stream's subscriptions, sorted by topic name
	endPublished bool   // the end of the stream is queued

	// These fields never change.
	slot   uint32 // index in hub.slots
	serial uint32 // distinguishes successive streams in the same slot

	// deliveryNumber locates this stream's entry in window.deliveries during a flush. It is the
	// entry's index plus 1, or 0 if the stream has no entry. Only the flusher uses it.
	deliveryNumber uint32

	mu          sync.Mutex // guards the fields below
	corked      bool       // nothing is written until Uncork
	ending      bool       // close the stream when the queue is empty
	closed      bool
	received    int32    // bytes from the client after its request
	queue       [][]byte // data that the socket has not accepted yet
	queuedBytes int      // total size of queue
	// exemptBytes is the number of bytes at the front of the queue that do not count toward
	// Config.QueueBytes. They are the unwritten part of the response head and of the frames that
	// were passed to Uncork.
	exemptBytes int
}

// A sock is a connection whose writes never block.
type sock interface {
	// write writes as much of p as the socket accepts. It returns errWouldBlock if the socket is
	// full. In that case, the caller queues the rest in its Conn, and the sock writes that queue as
	// soon as the socket has space.
	write(p []byte) (int, error)
	// close closes the connection. If reset is set, it also discards unsent data.
	close(reset bool)
}

var errWouldBlock = errors.New("stream: the socket buffer is full")

// responseHead returns the status line and headers of the response, followed by a blank line.
func responseHead(headers http.Header) []byte {
	headers = headers.Clone()
	for _, name := range []string{"Content-Length", "Transfer-Encoding", "Trailer"} {
		headers.Del(name)
	}
	serve.SetEventStream(headers)
	headers.Set("Connection", "close") // the body ends when the connection closes
	if headers.Get("Date") == "" {
		headers.Set("Date", time.Now().UTC().Format(http.TimeFormat))
	}
	var b bytes.Buffer
	b.WriteString("HTTP/1.1 200 OK\r\n")
	headers.Write(&b) // replaces newlines in values; writing to a Buffer cannot fail
	b.WriteString("\r\n")
	return bytes.Clone(b.Bytes())
}

// open attaches the hijacked connection nc to c. From then on, another goroutine can close c at any
// time.
func (c *Conn) open(nc net.Conn) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed { // the hub shut down during Accept, and Config.Drain has passed
		nc.Close()
		return ErrClosed
	}
	err := c.hub.attach(c, nc)
	c.closed = err != nil
	return err
}

// Uncork starts the stream. It writes the response head, then the initial frames (such as a retry
// field and missed events), and then everything that was published since Accept. The initial frames
// do not count toward Config.QueueBytes, so the caller must limit their size. The same frames may
// be passed to several streams, and must not be modified afterwards. A second call does nothing.
func (c *Conn) Uncork(initial ...[]byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || !c.corked {
		return
	}
	c.corked = false
	initial = slices.DeleteFunc(initial, func(b []byte) bool { return len(b) == 0 })
	c.queue = slices.Insert(c.queue, 1, initial...) // after the response head
	for _, b := range initial {
		c.queuedBytes += len(b)
		c.exemptBytes += len(b)
	}
	c.writeQueued()
}

// End closes the stream after writing its pending events and then lastFrame, which may be nil.
func (c *Conn) End(lastFrame []byte) { c.hub.send(c, lastFrame, true) }

// deliver writes frames to the socket, and queues any remainder without copying it. If the queue
// grows beyond Config.QueueBytes, it closes the stream. If end is set, the stream is closed once
// its queue is empty.
func (c *Conn) deliver(frames []byte, end bool, stats *localCounters) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	c.ending = c.ending || end
	if !c.corked && len(c.queue) == 0 {
		rest, err := c.write(frames, stats)
		if err != nil {
			c.closeLocked(true)
			return
		}
		frames = rest
	}
	if len(frames) > 0 {
		c.enqueue(frames)
		if c.queuedBytes-c.exemptBytes > c.hub.cfg.QueueBytes {
			c.hub.count.slow.Add(1)
			c.closeLocked(true)
			return
		}
	}
	c.closeIfDrained()
}

func (c *Conn) enqueue(frames []byte) {
	c.queue = append(c.queue, frames)
	c.queuedBytes += len(frames)
}

// write writes p until it is complete or the socket is full, and returns the unwritten remainder.
func (c *Conn) write(p []byte, stats *localCounters) ([]byte, error) {
	for len(p) > 0 {
		n, err := c.sock.write(p)
		if n > 0 {
			stats.writes++
			stats.bytes += int64(n)
		}
		p = p[n:]
		if err == errWouldBlock {
			break
		}
		if err != nil {
			return p, err
		}
	}
	return p, nil
}

func (c *Conn) closeIfDrained() {
	if c.ending && !c.corked && len(c.queue) == 0 {
		c.closeLocked(false)
	}
}

var writeBuffers = sync.Pool{New: func() any { return new([writeBufferBytes]byte) }}

// writeQueued writes as much of the queue as the socket accepts. The caller holds mu.
func (c *Conn) writeQueued() {
	if len(c.queue) > 0 {
		var stats localCounters
		buf := writeBuffers.Get().(*[writeBufferBytes]byte)
		for len(c.queue) > 0 {
			p := c.peek(buf)
			rest, err := c.write(p, &stats)
			if err != nil {
				c.closeLocked(true)
				break
			}
			c.consume(len(p) - len(rest))
			if len(rest) > 0 {
				break
			}
		}
		writeBuffers.Put(buf)
		stats.addTo(&c.hub.count)
	}
	if !c.closed {
		c.closeIfDrained()
	}
}

// peek returns the next bytes to write, without removing them from the queue. If the first queued
// item is large or is the only one, peek returns that item. Otherwise it copies as many queued
// bytes as fit into buf.
func (c *Conn) peek(buf *[writeBufferBytes]byte) []byte {
	if len(c.queue) == 1 || len(c.queue[0]) >= len(buf)/2 {
		return c.queue[0]
	}
	n := 0
	for _, frames := range c.queue {
		n += copy(buf[n:], frames)
		if n == len(buf) {
			break
		}
	}
	return buf[:n]
}

// consume drops n bytes from the front of the queue.
func (c *Conn) consume(n int) {
	c.queuedBytes -= n
	c.exemptBytes = max(0, c.exemptBytes-n)
	for n > 0 && n >= len(c.queue[0]) {
		n -= len(c.queue[0])
		c.queue[0] = nil
		c.queue = c.queue[1:]
	}
	if len(c.queue) == 0 {
		c.queue = nil
	} else {
		c.queue[0] = c.queue[0][n:]
	}
}

// sendHeartbeat writes a heartbeat, unless the stream is corked or has queued data.
func (c *Conn) sendHeartbeat() {
	c.mu.Lock()
	idle := !c.closed && !c.corked && len(c.queue) == 0
	c.mu.Unlock()
	if idle {
		var stats localCounters
		c.deliver(heartbeatFrame, false, &stats)
		stats.addTo(&c.hub.count)
	}
}

// abort closes the stream immediately, and discards its queue.
func (c *Conn) abort() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.closeLocked(true)
	}
}

// closeLocked closes the connection, and schedules the onClose callback. If reset is true, it
// discards unsent data. The caller holds mu, and has checked that c is not closed yet.
func (c *Conn) closeLocked(reset bool) {
	c.closed = true
	c.queue = nil
	if c.sock == nil {
		return // Accept has not called open yet; open will see that c is closed
	}
	c.sock.close(reset)
	c.hub.closed.add(c)
}
