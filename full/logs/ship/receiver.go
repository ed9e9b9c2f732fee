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

	"dongne/full/internal/wait"
)

const (
	maxMessageBytes      = 256 << 10
	maxQueuedBytes       = 8 << 20 // for messages that are not stored yet, including their overhead
	messageOverheadBytes = 128
	maxConnections       = 1000
	udpBufferBytes       = 4 << 20 // the requested socket buffer; the kernel may grant less
	retryDelay           = time.Second
)

// Message is a syslog message as it was received.
type Message struct {
	Text []byte
	From string // the sender's address
}

// StoreFunc stores messages durably. If it returns an error, the Receiver calls it again later.
type StoreFunc func([]Message) error

// A Receiver receives syslog messages over UDP (RFC 5426) and TCP (RFC 6587) on the same port, until
// it is closed.
//
// Syslog has no acknowledgments. Messages are stored in batches, and the next batch is collected
// while one is written. While the store rejects writes, TCP senders block, and datagrams are lost
// once the socket buffer is full. Unread messages are lost when the process exits. After kill -9,
// the batch that was being written is lost too.
type Receiver struct {
	storeMessages StoreFunc
	logger        *slog.Logger
	tcp           net.Listener
	udp           net.PacketConn
	readers       sync.WaitGroup
	ctx           context.Context // canceled when all readers have exited
	cancel        context.CancelFunc
	writerDone    chan struct{} // closed when writeLoop has returned

	mu          sync.Mutex
	changed     sync.Cond // signals a change to the fields below, which mu guards
	queue       []Message
	queuedBytes int
	connections map[net.Conn]bool
	closed      bool
}

func newReceiver(storeMessages StoreFunc, logger *slog.Logger) *Receiver {
	r := &Receiver{
		storeMessages: storeMessages,
		logger:        logger,
		writerDone:    make(chan struct{}),
		connections:   map[net.Conn]bool{},
	}
	r.changed.L = &r.mu
	r.ctx, r.cancel = context.WithCancel(context.Background())
	return r
}

// ListenSyslog starts receiving messages at an address, such as 127.0.0.1:5514, and passes them to
// storeMessages. It fails if it cannot listen on both TCP and UDP.
func ListenSyslog(address string, storeMessages StoreFunc, logger *slog.Logger) (*Receiver, error) {
	r := newReceiver(storeMessages, logger)
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	// A port that is free for TCP may be in use for UDP. If the address has port 0, so that the
	// system picks the port, try again with another one.
	for range 10 {
		r.tcp, err = net.Listen("tcp", address)
		if err != nil {
			return nil, err
		}
		r.udp, err = net.ListenPacket("udp", r.tcp.Addr().String())
		if err == nil {
			break
		}
		r.tcp.Close()
		if port != "0" {
			return nil, err
		}
	}
	if err != nil {
		return nil, err
	}
	r.udp.(*net.UDPConn).SetReadBuffer(udpBufferBytes) // a smaller buffer is acceptable
	r.readers.Go(r.acceptLoop)
	r.readers.Go(r.readDatagrams)
	go r.writeLoop()
	return r, nil
}

// Close stops receiving. It returns when every received message has been stored, or has been
// dropped because storing it failed.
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

// drain waits until writeLoop has stored or dropped all queued messages. All readers must have
// exited.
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
		if err != nil { // for example, the process has run out of file descriptors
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
		r.mu.Unlock()
		if full {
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
				r.logger.Warn("syslog: connection closed with an error",
					"from", c.RemoteAddr().String(), "error", err)
			}
			return
		}
	}
}

// enqueue adds a message to the queue. It blocks while the queue is full.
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

// writeLoop repeatedly stores all queued messages as one batch. It retries a failed batch until the
// Receiver is closed, and returns when the Receiver is closed and the queue is empty.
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
