// Package stream serves many thousands of Server-Sent Events streams without a goroutine for each.
//
// A [Hub] owns hijacked HTTP/1.1 connections, each represented by a [Conn]. It keeps a subscription
// table that maps each [Topic] to its connections. Start reading at [Hub.Accept] and [Hub.Publish].
//
// On Linux, the hub keeps only the file descriptor of a connection, and releases the goroutine and
// buffers of net/http. One goroutine waits for all connections with epoll. An idle stream uses about
// 0.5 KiB of heap, plus about 50 bytes per additional subscription and the kernel's memory for the
// socket. On other systems, and for connections that are not plain TCP (such as TLS), a stream uses
// two goroutines and behaves the same.
//
// # Order
//
// A stream receives exactly the events that were published between its Subscribe and Unsubscribe
// calls. They arrive in the order of publication across all topics, and are never interleaved. An
// event ID can therefore be a position in that order, and a client that resumes from its last ID
// misses nothing.
//
// # Coalescing
//
// A frame is the encoded form of one event. Publish only queues the frames. One goroutine, the
// flusher, then sends each stream its new frames in a single write call. The frames that are
// published between two such flushes are called a window.
//
// The first event after a pause is flushed immediately. While events keep arriving, flushes start
// at least Config.Window apart, unless the window has grown to Config.WindowBytes. Streams that
// receive the same events share one buffer, so only the kernel copies data for each stream.
//
// # Slow readers
//
// Writes never block. Data that the socket does not accept is queued without being copied. If a
// stream has more than Config.QueueBytes queued, the hub closes it, and the client reconnects with
// Last-Event-ID. The connection might close in the middle of an event. The client discards that
// partial event, because an SSE event is complete only after a blank line.
package stream

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/wait"
)

// Config sets the limits of a Hub. Zero fields select the defaults.
type Config struct {
	// MaxStreams limits the number of open streams. Beyond it, Accept returns ErrFull. Default
	// 100,000.
	MaxStreams int
	// QueueBytes is how many bytes a stream may lag behind before the hub closes it. Data in the
	// kernel's buffers and the frames passed to Uncork do not count. The default of 1 MiB holds
	// about 3,000 messages, or several minutes of a busy room on a bad mobile link. Frames are
	// shared, so a thousand streams with the same backlog do not use 1,000 MiB.
	QueueBytes int
	// Window is the minimum time between the starts of two flushes. Default 5 ms.
	Window time.Duration
	// WindowBytes limits the total size of the frames that wait for a flush. When the limit is
	// reached, the flush starts early, and publishers block until the flush has started. A flush
	// never waits for a reader. Default 128 KiB.
	WindowBytes int
	// Heartbeat is the interval between the SSE comments that keep proxies from closing an idle
	// stream. Default 15 s.
	Heartbeat time.Duration
	// ShutdownFrame is an optional frame that every stream receives when the hub shuts down.
	ShutdownFrame []byte
	// Drain is how long the hub waits at shutdown for streams to receive their queued data,
	// including Last. Default 2 s.
	Drain time.Duration

	clock    clock // nil means the real clock
	portable bool  // never use the poller
}

const (
	// heartbeatGroups is the number of groups into which the streams are divided. Each group
	// receives its heartbeats at a different time, to spread the load.
	heartbeatGroups = 16
	// maxClientBytes is how much a client may send after its request. An SSE client sends nothing.
	maxClientBytes = 64 << 10
	// writeBufferBytes limits how many bytes of small queued frames are combined into one write.
	writeBufferBytes = 64 << 10
	// maxMergedBytes limits the size of a flush worker's cache of merged frames.
	maxMergedBytes = 4 << 20
	// maxReusedMembers is the largest capacity of window.members (16 bytes per element) that is
	// kept for the next flush. A larger slice is released.
	maxReusedMembers = 1 << 20
	// deliveriesPerChunk is the number of deliveries that a flush worker claims at a time. A
	// delivery is the data for one stream in one flush.
	deliveriesPerChunk = 32
)

// Errors that Accept returns. After ErrFull, ErrClosed and ErrMethod, the caller can still write an
// ordinary response. After ErrPipelined or any other error, it must assume that the connection is
// gone.
var (
	ErrFull      = errors.New("stream: too many streams")
	ErrClosed    = errors.New("stream: the hub is shutting down")
	ErrMethod    = errors.New("stream: a stream requires a GET request")
	ErrPipelined = errors.New("stream: the client sent data after its request")
)

// Hub delivers published events to streams. All methods may be called from any goroutine.
type Hub struct {
	cfg    Config
	clock  clock
	ctx    context.Context
	cancel context.CancelFunc

	startPoll sync.Once // starts the poller for the first TCP connection
	poll      *poller   // nil before that, and on systems without epoll

	mu            sync.Mutex // guards the fields in this group
	subs          subscriptions
	hasSpace      *sync.Cond // signals that the window has space or the hub is closing
	slots         []*Conn    // the open streams, or nil; a Conn keeps its index while it is open
	freeSlots     []uint32
	lastSerial    uint32
	closing       bool // new streams and events are rejected
	emptySignaled bool // the channel Hub.empty has been closed
	nextGroup     int  // the group of streams whose heartbeat is next

	// These channels notify the flusher.
	wake       chan struct{} // the window is no longer empty
	windowFull chan struct{} // the window is full
	admitted   chan struct{} // a stream was opened

	window  window // used only by the flusher
	workers flushWorkers

	closed closedStreams
	count  counters
	empty  chan struct{} // closed when the hub is closing and has no stream left
	done   chan struct{} // closed when the shutdown is complete
}

// clock is the flusher's source of time. Tests replace it.
type clock interface {
	Now() time.Time
	At(time.Time) <-chan time.Time // like time.After, but with an absolute time
}

type realClock struct{}

func (realClock) Now() time.Time                  { return time.Now() }
func (realClock) At(t time.Time) <-chan time.Time { return time.After(time.Until(t)) }

// New starts a hub, which shuts down when ctx is canceled. It then rejects new streams, and sends
// every open stream its pending events and Config.ShutdownFrame. Each stream is closed once that is
// written, or after Config.Drain.
func New(ctx context.Context, cfg Config) *Hub {
	h := newHub(ctx, cfg)
	h.workers.start(h, runtime.GOMAXPROCS(0))
	go h.reapClosed()
	go h.run()
	return h
}

// newHub returns a hub without starting its goroutines.
func newHub(ctx context.Context, cfg Config) *Hub {
	cfg.MaxStreams = cmp.Or(cfg.MaxStreams, 100_000)
	cfg.QueueBytes = cmp.Or(cfg.QueueBytes, 1<<20)
	cfg.Window = cmp.Or(cfg.Window, 5*time.Millisecond)
	cfg.WindowBytes = cmp.Or(cfg.WindowBytes, 128<<10)
	cfg.Heartbeat = cmp.Or(cfg.Heartbeat, 15*time.Second)
	cfg.Drain = cmp.Or(cfg.Drain, 2*time.Second)
	h := &Hub{
		cfg:        cfg,
		clock:      cfg.clock,
		subs:       newSubscriptions(),
		wake:       make(chan struct{}, 1),
		windowFull: make(chan struct{}, 1),
		admitted:   make(chan struct{}, 1),
		empty:      make(chan struct{}),
		done:       make(chan struct{}),
	}
	if h.clock == nil {
		h.clock = realClock{}
	}
	h.hasSpace = sync.NewCond(&h.mu)
	h.closed.stopped = make(chan struct{})
	h.closed.ready = make(chan struct{}, 1)
	h.ctx, h.cancel = context.WithCancel(ctx)
	return h
}

// Close shuts the hub down, like canceling its context. It waits until every stream is closed and
// every onClose has returned.
func (h *Hub) Close() {
	h.cancel()
	<-h.done
}

// Accept hijacks the connection of r and turns it into a stream. The stream starts corked, which
// means that it can subscribe to topics but its events are only queued. [Conn.Uncork] then sends
// the response head, with the headers that were set on w before Accept.
//
// If onClose is not nil, it is called exactly once after the connection has closed for any reason.
// It runs in one of the hub's goroutines with no lock held, and may call any method except Close.
// Callbacks run one at a time, so it should not block.
func (h *Hub) Accept(w http.ResponseWriter, r *http.Request, onClose func(*Conn)) (*Conn, error) {
	if r.Method != http.MethodGet {
		return nil, ErrMethod
	}
	c := &Conn{hub: h, onClose: onClose, corked: true}
	c.enqueue(responseHead(w.Header()))
	c.exemptBytes = c.queuedBytes
	if err := h.reserveSlot(c); err != nil {
		return nil, err
	}
	nc, buffered, err := http.NewResponseController(w).Hijack()
	if err != nil {
		h.releaseSlot(c)
		return nil, err
	}
	if buffered.Reader.Buffered() > 0 {
		h.releaseSlot(c)
		nc.Close()
		return nil, ErrPipelined
	}
	if err := c.open(nc); err != nil {
		h.releaseSlot(c)
		return nil, err
	}
	return c, nil
}

// reserveSlot assigns a slot to c. Accept calls it before hijacking, so that a request over the
// limit can still get an ordinary response.
func (h *Hub) reserveSlot(c *Conn) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closing || h.ctx.Err() != nil {
		return ErrClosed
	}
	if len(h.slots)-len(h.freeSlots) >= h.cfg.MaxStreams {
		return ErrFull
	}
	wait.Wake(h.admitted)
	h.lastSerial++
	c.serial = h.lastSerial
	if n := len(h.freeSlots); n > 0 {
		c.slot = h.freeSlots[n-1]
		h.freeSlots = h.freeSlots[:n-1]
		h.slots[c.slot] = c
	} else {
		c.slot = uint32(len(h.slots))
		h.slots = append(h.slots, c)
	}
	return nil
}

// releaseSlot removes the subscriptions of c and frees its slot.
func (h *Hub) releaseSlot(c *Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.subs.unsubscribeAll(c)
	h.slots[c.slot] = nil
	h.freeSlots = append(h.freeSlots, c.slot)
	h.signalIfEmpty()
}

// signalIfEmpty closes h.empty, which drain waits for, if the hub is closing and its last stream
// has been removed. The caller holds mu.
func (h *Hub) signalIfEmpty() {
	if h.closing && !h.emptySignaled && len(h.freeSlots) == len(h.slots) {
		h.emptySignaled = true
		close(h.empty)
	}
}

// Subscribe adds subscriptions for c, which then receives all later events of these topics. It
// ignores topics that c already subscribes to.
func (h *Hub) Subscribe(c *Conn, topics ...Topic) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.slots[c.slot] != c || c.endPublished {
		return
	}
	for _, t := range topics {
		h.subs.subscribe(c, t)
	}
}

// Unsubscribe removes subscriptions of c. The stream still receives the events that were published
// before the call, but no later ones.
func (h *Hub) Unsubscribe(c *Conn, topics ...Topic) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, t := range topics {
		h.subs.unsubscribe(c, t)
	}
}

// HasSubscribers reports whether any stream subscribes to t. Callers use it to avoid encoding
// frames that no stream would receive.
func (h *Hub) HasSubscribers(t Topic) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	topic := h.subs.topics[t]
	return topic != nil && len(topic.subs) > 0
}

// Publish sends each event to the subscribers of its topic, in order, and skips empty frames. It
// never waits for a reader, but if Config.WindowBytes are already pending, it blocks until the next
// flush starts. After the hub has shut down, it does nothing.
func (h *Hub) Publish(events []Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.waitForSpace() {
		return
	}
	for _, e := range events {
		h.subs.publish(e.Topic, e.Frame)
	}
	h.wakeFlusher()
}

// Send sends a frame to one stream, in publish order with the events of its topics.
func (h *Hub) Send(c *Conn, frame []byte) { h.send(c, frame, false) }

// send queues a frame for c. If end is set, the stream is closed after that frame.
func (h *Hub) send(c *Conn, frame []byte, end bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.waitForSpace() || h.slots[c.slot] != c || c.endPublished {
		return
	}
	h.subs.send(c, frame, end)
	if end {
		h.subs.unsubscribeAll(c)
		c.endPublished = true
	}
	h.wakeFlusher()
}

// waitForSpace waits until the window has space. It returns false if the hub is shutting down. The
// caller holds mu.
func (h *Hub) waitForSpace() bool {
	for h.subs.bytes >= h.cfg.WindowBytes && !h.closing {
		h.hasSpace.Wait()
	}
	return !h.closing
}

// wakeFlusher signals h.wake if any frames are waiting for a flush. If they have reached
// Config.WindowBytes, it also signals h.windowFull. The caller holds mu.
func (h *Hub) wakeFlusher() {
	if h.subs.empty() {
		return
	}
	wait.Wake(h.wake)
	if h.subs.bytes >= h.cfg.WindowBytes {
		wait.Wake(h.windowFull)
	}
}

// Stats contains a hub's current size and its cumulative counters.
type Stats struct {
	Streams    int   // streams that are open now
	Topics     int   // topics that have a subscriber now
	Slow       int64 // streams that were closed because their reader lagged
	Deliveries int64 // events, counted once for each receiving stream
	Writes     int64 // write calls that wrote at least one byte
	Bytes      int64 // bytes accepted by the kernel
	Flushes    int64
}

type counters struct {
	slow, deliveries, writes, bytes, flushes atomic.Int64
}

// Stats returns the counters.
func (h *Hub) Stats() Stats {
	h.mu.Lock()
	defer h.mu.Unlock()
	return Stats{
		Streams:    len(h.slots) - len(h.freeSlots),
		Topics:     len(h.subs.topics),
		Slow:       h.count.slow.Load(),
		Deliveries: h.count.deliveries.Load(),
		Writes:     h.count.writes.Load(),
		Bytes:      h.count.bytes.Load(),
		Flushes:    h.count.flushes.Load(),
	}
}
