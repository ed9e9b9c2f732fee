package ship

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"time"

	"dongne/internal/wait"
)

const (
	maxMessageBytes      = 256 << 10
	maxQueuedBytes       = 8 << 20 // of messages that are not kept yet, each of which counts for its overhead, too
	messageOverheadBytes = 128
	maxConnections       = 1000
	udpBufferBytes       = 4 << 20 // that the system is asked for, and gives as far as it may
	retryDelay           = time.Second
)

// Message is one, as it came.
type Message struct {
	Text []byte
	From string // the sender's address
}

// StoreFunc stores messages durably, or returns why it cannot now.
type StoreFunc func([]Message) error

// A Receiver receives syslog messages over UDP (RFC 5426) and TCP (RFC 6587) on the same port, until
// it is closed.
//
// The protocol has no acknowledgement. Messages are stored in batches; the next batch is collected
// while one is written. While the store accepts nothing, TCP senders wait, and datagrams are lost
// once the socket buffer is full. Unread messages are lost when the process exits, and after
// kill -9 so is the batch that was being written.
type Receiver struct {
	storeMessages StoreFunc
	logger        *slog.Logger
	tcp           net.Listener
	udp           net.PacketConn
	readers       sync.WaitGroup
	ctx           context.Context // done when no reader is left
	cancel        context.CancelFunc
	writerDone    chan struct{} // closed when all that they read is kept

	mu          sync.Mutex
	changed     sync.Cond // of what follows, all guarded by mu
	queue       []Message
	queuedBytes int
	connections map[net.Conn]bool
	closed      bool
}

func newReceiver(storeMessages StoreFunc, logger *slog.Logger) *Receiver {
	r := &Receiver{storeMessages: storeMessages, logger: logger, writerDone: make(chan struct{}), connections: map[net.Conn]bool{}}
	r.changed.L = &r.mu
	r.ctx, r.cancel = context.WithCancel(context.Background())
	return r
}

// ListenSyslog begins to receive at an address, such as 127.0.0.1:5514.
func ListenSyslog(address string, storeMessages StoreFunc, logger *slog.Logger) (*Receiver, error) {
	r := newReceiver(storeMessages, logger)
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	for range 10 { // a port that is free for TCP may be taken for UDP; where any will do there is another
		if r.tcp, err = net.Listen("tcp", address); err != nil {
			return nil, err
		}
		if r.udp, err = net.ListenPacket("udp", r.tcp.Addr().String()); err == nil {
			break
		}
		if r.tcp.Close(); port != "0" {
			return nil, err
		}
	}
	if err != nil {
		return nil, err
	}
	r.udp.(*net.UDPConn).SetReadBuffer(udpBufferBytes) // less is no error
	r.readers.Go(r.acceptLoop)
	r.readers.Go(r.readDatagrams)
	go r.writeLoop()
	return r, nil
}

// Address returns where it listens.
func (r *Receiver) Address() string { return r.tcp.Addr().String() }

// Close ends the receiving, and returns when all that was received is kept, or cannot be.
func (r *Receiver) Close() error {
	err := errors.Join(r.tcp.Close(), r.udp.Close())
	r.mu.Lock()
	r.closed = true
	for c := range r.connections {
		c.Close()
	}
	r.changed.Broadcast()
	r.mu.Unlock()
	r.readers.Wait()
	r.drain()
	return err
}

// drain returns when all that was read is kept, or cannot be. No reader is left.
func (r *Receiver) drain() {
	r.mu.Lock()
	r.cancel()
	r.changed.Broadcast()
	r.mu.Unlock()
	<-r.writerDone
}

func (r *Receiver) readDatagrams() {
	buf := make([]byte, 64<<10) // no datagram is larger
	for {
		n, from, err := r.udp.ReadFrom(buf)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err == nil {
			r.enqueue(append([]byte(nil), buf[:n]...), from)
		}
	}
}

func (r *Receiver) acceptLoop() {
	for {
		c, err := r.tcp.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // no file descriptor is left, for one
			r.logger.Warn("syslog: cannot accept a connection", "error", err)
			wait.Sleep(r.ctx, retryDelay)
			continue
		}
		r.mu.Lock()
		full := len(r.connections) == maxConnections
		if r.closed || full {
			c.Close()
		} else {
			r.connections[c] = true
			r.readers.Go(func() { r.readConnection(c) })
		}
		if r.mu.Unlock(); full {
			r.logger.Warn(
				"syslog: connection rejected because the connection limit is reached",
				"from", c.RemoteAddr().String(), "connections", maxConnections)
		}
	}
}

func (r *Receiver) readConnection(c net.Conn) {
	defer func() {
		c.Close()
		r.mu.Lock()
		delete(r.connections, c)
		r.mu.Unlock()
	}()
	for in := bufio.NewReaderSize(c, 64<<10); ; {
		text, err := readFrame(in)
		if len(text) > 0 {
			r.enqueue(text, c.RemoteAddr())
		}
		if err == errMessageTooLong {
			r.logger.Warn("syslog: message rejected", "from", c.RemoteAddr().String(), "error", err)
			continue
		}
		if err != nil {
			if err != io.EOF && !errors.Is(err, net.ErrClosed) {
				r.logger.Warn("syslog: connection closed with an error", "from", c.RemoteAddr().String(), "error", err)
			}
			return
		}
	}
}

// enqueue waits until there is room.
func (r *Receiver) enqueue(text []byte, from net.Addr) {
	host, _, _ := net.SplitHostPort(from.String())
	r.mu.Lock()
	defer r.mu.Unlock()
	for r.queuedBytes > maxQueuedBytes && !r.closed {
		r.changed.Wait()
	}
	r.queue = append(r.queue, Message{text, host})
	r.queuedBytes += len(text) + messageOverheadBytes
	r.changed.Broadcast()
}

// writeLoop keeps what waits, all of it at once.
func (r *Receiver) writeLoop() {
	defer close(r.writerDone)
	for {
		r.mu.Lock()
		for len(r.queue) == 0 && r.ctx.Err() == nil {
			r.changed.Wait()
		}
		batch := r.queue
		r.queue, r.queuedBytes = nil, 0
		r.changed.Broadcast()
		r.mu.Unlock()
		if len(batch) == 0 {
			return
		}
		for warned := false; ; warned = true {
			err := r.storeMessages(batch)
			if err == nil {
				break
			}
			if !warned {
				r.logger.Warn("syslog: cannot store messages; retrying", "messages", len(batch), "error", err)
			}
			if r.ctx.Err() != nil {
				r.logger.Error("syslog: messages lost", "messages", len(batch), "error", err)
				break
			}
			wait.Sleep(r.ctx, retryDelay)
		}
	}
}
