package stream

import (
	"fmt"
	"net"
	"syscall"
	"time"
)

// These socket options are missing from package syscall. The values come from linux/tcp.h.
const (
	tcpUserTimeout  = 18
	tcpNotSentLowat = 25
)

// epollET is EPOLLET as an unsigned number (syscall's constant is negative).
const epollET = 1 << 31

// maxUnsentBytes limits the unsent data that the kernel buffers for a stream (TCP_NOTSENT_LOWAT).
// The kernel's own limit of 4 MiB per connection would be much larger than Config.QueueBytes.
const maxUnsentBytes = 256 << 10

// peerTimeout is how long written data may stay unacknowledged, or the peer's receive window may
// stay closed, before the kernel drops the connection (TCP_USER_TIMEOUT). Without it, a phone that
// has lost its network stays connected for 15 minutes.
const peerTimeout = 45 * time.Second

// A poller waits for all sockets of a hub in one goroutine. It uses edge-triggered epoll, so each
// socket is registered only once, for all event types. The event that a socket has become writable
// again (EPOLLOUT) is reported only after a write has found the socket buffer full.
type poller struct {
	hub                    *Hub
	epoll                  int
	stopReader, stopWriter int // a pipe; closing stopWriter makes run return
	stopped                chan struct{}
}

// stopSlot identifies the stop pipe in epoll events. All other events carry the slot of a Conn,
// which is never negative.
const stopSlot = -1

// newPoller starts a poller. It returns nil if epoll is unavailable, in which case every stream
// uses its own goroutines.
func newPoller(h *Hub) *poller {
	epoll, err := syscall.EpollCreate1(syscall.EPOLL_CLOEXEC)
	if err != nil {
		return nil
	}
	var pipe [2]int
	if err := syscall.Pipe2(pipe[:], syscall.O_CLOEXEC|syscall.O_NONBLOCK); err != nil {
		syscall.Close(epoll)
		return nil
	}
	p := &poller{
		hub:        h,
		epoll:      epoll,
		stopReader: pipe[0],
		stopWriter: pipe[1],
		stopped:    make(chan struct{}),
	}
	event := syscall.EpollEvent{Events: syscall.EPOLLIN, Fd: stopSlot}
	if err := syscall.EpollCtl(epoll, syscall.EPOLL_CTL_ADD, p.stopReader, &event); err != nil {
		panic("stream: register wakeup pipe with epoll: " + err.Error())
	}
	go p.run()
	return p
}

// stop stops the poller's goroutine. All streams must be closed already.
func (p *poller) stop() {
	syscall.Close(p.stopWriter)
	<-p.stopped
	syscall.Close(p.stopReader)
	syscall.Close(p.epoll)
}

func (p *poller) run() {
	defer close(p.stopped)
	events := make([]syscall.EpollEvent, 256)
	buf := make([]byte, 4096)
	for {
		n, err := syscall.EpollWait(p.epoll, events, -1)
		if err != nil && err != syscall.EINTR {
			panic("stream: epoll_wait: " + err.Error())
		}
		for _, e := range events[:max(n, 0)] {
			if e.Fd == stopSlot {
				return
			}
			// Hub.attach stored the stream's slot in the Fd field, and its serial in Pad.
			if c := p.hub.lookup(uint32(e.Fd), uint32(e.Pad)); c != nil {
				c.handleEvents(e.Events, buf)
			}
		}
	}
}

// lookup returns the Conn with the given slot and serial, or nil if it has been removed.
func (h *Hub) lookup(slot, serial uint32) *Conn {
	h.mu.Lock()
	defer h.mu.Unlock()
	if int(slot) < len(h.slots) {
		if c := h.slots[slot]; c != nil && c.serial == serial {
			return c
		}
	}
	return nil
}

// attach registers a duplicate of nc's file descriptor with the poller, and closes nc. If nc cannot
// be polled, it falls back to attachNet. The caller holds c.mu, so the poller cannot handle an
// event before c.sock is set.
func (h *Hub) attach(c *Conn, nc net.Conn) error {
	tcp, ok := nc.(*net.TCPConn)
	pollable := ok && !h.cfg.portable
	if pollable {
		h.startPoll.Do(func() { h.poll = newPoller(h) })
	}
	if !pollable || h.poll == nil {
		attachNet(c, nc)
		return nil
	}
	defer tcp.Close()
	raw, err := tcp.SyscallConn()
	if err != nil {
		return fmt.Errorf("stream: take over connection: %w", err)
	}
	var fd uintptr
	var errno syscall.Errno
	// The duplicate descriptor shares the open file description. It is therefore non-blocking too,
	// and stays valid after tcp is closed.
	err = raw.Control(func(original uintptr) {
		fd, _, errno = syscall.Syscall(syscall.SYS_FCNTL, original, syscall.F_DUPFD_CLOEXEC, 0)
	})
	if err == nil && errno != 0 {
		err = errno
	}
	if err != nil {
		return fmt.Errorf("stream: duplicate descriptor: %w", err)
	}
	s := &fdSock{fd: int(fd)}
	// Errors are ignored, because the stream also works if the kernel lacks these options.
	syscall.SetsockoptInt(s.fd, syscall.IPPROTO_TCP, tcpUserTimeout, int(peerTimeout.Milliseconds()))
	syscall.SetsockoptInt(s.fd, syscall.IPPROTO_TCP, tcpNotSentLowat, maxUnsentBytes)
	// The kernel returns Fd and Pad unchanged with each event, so they can identify the stream.
	event := syscall.EpollEvent{
		Events: syscall.EPOLLIN | syscall.EPOLLOUT | syscall.EPOLLRDHUP | epollET,
		Fd:     int32(c.slot),
		Pad:    int32(c.serial),
	}
	if err := syscall.EpollCtl(h.poll.epoll, syscall.EPOLL_CTL_ADD, s.fd, &event); err != nil {
		s.close(true)
		return fmt.Errorf("stream: register with epoll: %w", err)
	}
	c.sock = s
	return nil
}

// handleEvents handles the events that epoll reported for c. It uses buf as scratch space.
func (c *Conn) handleEvents(events uint32, buf []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	if events&(syscall.EPOLLERR|syscall.EPOLLHUP) != 0 {
		c.closeLocked(true)
		return
	}
	if events&(syscall.EPOLLIN|syscall.EPOLLRDHUP) != 0 {
		keepOpen := c.discardInput(buf)
		if !keepOpen {
			c.closeLocked(true)
			return
		}
	}
	if events&syscall.EPOLLOUT != 0 && !c.corked {
		c.writeQueued()
	}
}

// discardInput reads and discards data from the client, and reports whether the stream should stay
// open. It returns false if the client has sent too much or has closed its side. A half-close
// counts as a disconnect, because SSE clients do not half-close.
func (c *Conn) discardInput(buf []byte) bool {
	for c.received <= maxClientBytes {
		n, err := syscall.Read(c.sock.(*fdSock).fd, buf)
		switch {
		case err == syscall.EINTR:
		case err == syscall.EAGAIN:
			return true
		case err != nil || n <= 0:
			return false
		default:
			c.received += int32(n)
		}
	}
	return false
}

// fdSock is a non-blocking socket, guarded by its Conn's mu.
type fdSock struct{ fd int }

func (s *fdSock) write(p []byte) (int, error) {
	for {
		n, err := syscall.Write(s.fd, p)
		switch err {
		case nil:
			return n, nil
		case syscall.EINTR:
		case syscall.EAGAIN:
			return 0, errWouldBlock
		default:
			return 0, err
		}
	}
}

func (s *fdSock) close(reset bool) {
	if reset {
		// With a linger time of zero, Close discards unsent data and resets the connection.
		syscall.SetsockoptLinger(s.fd, syscall.SOL_SOCKET, syscall.SO_LINGER, &syscall.Linger{Onoff: 1})
	}
	syscall.Close(s.fd)
}
