package stream

import (
	"net"
	"time"

	"dongne/full/internal/wait"
)

// netSock is the portable implementation of sock. It uses one reading and one writing goroutine per
// stream.
type netSock struct {
	net.Conn
	pending chan struct{} // signals that the queue is not empty; closed with the connection
}

// attachNet makes nc the socket of c.
func attachNet(c *Conn, nc net.Conn) {
	nc.SetDeadline(time.Time{}) // clear the deadlines that net/http set
	s := &netSock{Conn: nc, pending: make(chan struct{}, 1)}
	c.sock = s
	go s.readLoop(c)
	go s.writeLoop(c)
}

// write writes nothing and reports a full socket, so that the caller queues the data. It wakes
// writeLoop, which does the actual writing.
func (s *netSock) write([]byte) (int, error) {
	wait.Wake(s.pending)
	return 0, errWouldBlock
}

// close closes the connection, which stops both goroutines.
func (s *netSock) close(reset bool) {
	if tcp, ok := s.Conn.(*net.TCPConn); ok && reset {
		tcp.SetLinger(0)
	}
	close(s.pending)
	s.Conn.Close()
}

func (s *netSock) readLoop(c *Conn) {
	buf := make([]byte, 512)
	for {
		n, err := s.Read(buf)
		if !c.recordRead(n, err != nil) {
			return
		}
	}
}

// writeLoop writes c's queue to the connection. Bytes stay in the queue until the kernel has
// accepted them, so they count toward Config.QueueBytes until then.
func (s *netSock) writeLoop(c *Conn) {
	for range s.pending {
		buf := writeBuffers.Get().(*[writeBufferBytes]byte)
		for p := c.nextWrite(buf); len(p) > 0; p = c.nextWrite(buf) {
			c.recordWrite(s.Write(p))
		}
		writeBuffers.Put(buf)
	}
}

// recordRead records that the client sent n bytes, and reports whether to continue reading. It
// closes the stream if the read failed or the client has sent too much.
func (c *Conn) recordRead(n int, failed bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return false
	}
	c.received += int32(n)
	if failed || c.received > maxClientBytes {
		c.closeLocked(true)
		return false
	}
	return true
}

// nextWrite returns the front of the queue, or nil if there is nothing to write now.
func (c *Conn) nextWrite(buf *[writeBufferBytes]byte) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || c.corked || len(c.queue) == 0 {
		return nil
	}
	return c.peek(buf)
}

// recordWrite removes n written bytes from the queue, or closes the stream if the write failed.
func (c *Conn) recordWrite(n int, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	if err != nil {
		c.closeLocked(true)
		return
	}
	c.consume(n)
	c.hub.count.writes.Add(1)
	c.hub.count.bytes.Add(int64(n))
	c.closeIfDrained()
}
