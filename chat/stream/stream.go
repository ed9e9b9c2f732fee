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
// Publish only queues the frames. A flush then sends each stream its new frames in a single write
// call. The first event after a pause is flushed immediately. While events keep arriving, flushes
// start at least Config.Window apart, unless Config.WindowBytes have accumulated. Streams that
// receive the same events share one buffer, so only the kernel copies data for each stream.
//
// # Slow readers
//
// Writes never block. Data that the socket does not accept is queued by reference. If a stream has
// more than Config.QueueBytes queued, the hub closes it, and the client reconnects with
// Last-Event-ID. The connection may close in the middle of an event. The client discards that
// partial event, because only a blank line dispatches an event.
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

	"dongne/internal/wait"
)

// Config sets the limits of a Hub; a zero field takes the default that its comment names.
type Config struct {
	// MaxStreams is how many streams may be open at a time; Accept answers ErrFull above it. Default 100,000.
	MaxStreams int
	// QueueBytes is how many bytes a stream may lag behind, not counting what the kernel has taken and what the caller
	// gave to Uncork. One MiB, the default, is some 3,000 messages: minutes of a busy room on a bad mobile link. The
	// frames are shared, so a thousand streams that lag alike do not cost a thousand MiB.
	QueueBytes int
	// Window is the least time between the starts of two flushes. Default 5 ms.
	Window time.Duration
	// WindowBytes is how many bytes of frames are gathered at most: that many are flushed before Window is over, and
	// publishers wait until the flush has begun. A flush never waits for a reader. Default 128 KiB.
	WindowBytes int
	// Heartbeat is the time between two comments to the same stream, which keep proxies from closing it. Default 15 s.
	Heartbeat time.Duration
	// Last is the frame that every stream gets when the hub ends. Default none.
	Last []byte
	// Drain is how long the streams have to take what is queued, Last included, when the hub ends. Default 2 s.
	Drain time.Duration

	clock    clock // nil: the real one
	portable bool  // never use the poller
}

const (
	// heartbeatGroups spreads the heartbeats: each part of the streams gets its own at another time.
	heartbeatGroups = 16
	// maxClientBytes is how much a client may send after its request: an SSE client sends nothing.
	maxClientBytes = 64 << 10
	// writeBufferBytes is the most that is gathered from a queue of small frames into one write.
	writeBufferBytes = 64 << 10
	// maxMergedBytes bounds the merges of one window that a flush worker keeps for further streams with the same topics.
	maxMergedBytes = 4 << 20
	// maxReusedMembers bounds the scratch memory that is kept from one flush to the next (16 bytes each).
	maxReusedMembers = 1 << 20
	// deliveriesPerChunk is how many streams a flush worker takes at a time.
	deliveriesPerChunk = 32
)

// What Accept may answer. After ErrPipelined and any error that is none of these the connection is gone already and
// nothing more can be said on it; after the others an ordinary response is possible.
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

	startPoll sync.Once // at the first TCP connection
	poll      *poller   // nil before that, and on a system that has none

	mu         sync.Mutex
	subs       subscriptions // guarded by mu
	hasSpace   *sync.Cond    // of mu: the window has room, or the hub is closing
	slots      []*Conn       // guarded by mu; a Conn keeps its index
	free       []uint32      // guarded by mu; empty slots
	lastSerial uint32        // guarded by mu
	closing    bool          // guarded by mu; no stream and no event is added any more
	emptied    bool          // guarded by mu; empty is closed
	nextGroup  int           // guarded by mu; the next part of the streams to get a heartbeat

	wake       chan struct{} // the window is no longer empty
	windowFull chan struct{} // the window is full
	admitted   chan struct{} // a stream was opened
	window     window        // of the flusher
	workers    flushWorkers

	closed closedStreams
	count  counters
	empty  chan struct{} // closed when the hub is closing and has no stream left
	done   chan struct{} // closed when everything is over
}

// clock is the time as the flusher sees it.
type clock interface {
	Now() time.Time
	At(time.Time) <-chan time.Time // receives once, at that time or when it is over already
}

type realClock struct{}

func (realClock) Now() time.Time                  { return time.Now() }
func (realClock) At(t time.Time) <-chan time.Time { return time.After(time.Until(t)) }

// New starts a hub. When ctx ends, new streams are refused, every stream gets what was published before and Config.Last,
// and is closed once that is written or Config.Drain is over.
func New(ctx context.Context, cfg Config) *Hub {
	h := newHub(ctx, cfg)
	h.workers.start(h, runtime.GOMAXPROCS(0))
	go h.reapClosed()
	go h.run()
	return h
}

// newHub returns a hub that nothing drives.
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

// Close ends the hub as the end of its context does, and waits until every stream is closed and every onClose has
// returned.
func (h *Hub) Close() {
	h.cancel()
	<-h.done
}

// Accept takes over the connection of r and makes it a stream. The response head, with the headers set on w before, is
// sent by Uncork. Between Accept and Uncork the stream is corked: it can subscribe, and what is published is kept for it.
//
// onClose, if not nil, is called exactly once, after the connection is closed for whatever reason, in a goroutine of the
// hub that holds no lock; it may call any method but Close, and must return for the next one to be called.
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

// reserveSlot gives c a slot, so that the limit holds before anything is taken over.
func (h *Hub) reserveSlot(c *Conn) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closing || h.ctx.Err() != nil {
		return ErrClosed
	}
	if len(h.slots)-len(h.free) >= h.cfg.MaxStreams {
		return ErrFull
	}
	wait.Wake(h.admitted)
	h.lastSerial++
	c.serial = h.lastSerial
	if n := len(h.free); n > 0 {
		c.slot = h.free[n-1]
		h.free = h.free[:n-1]
		h.slots[c.slot] = c
	} else {
		c.slot = uint32(len(h.slots))
		h.slots = append(h.slots, c)
	}
	return nil
}

// releaseSlot takes c out of everything that mu guards.
func (h *Hub) releaseSlot(c *Conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.subs.unsubscribeAll(c)
	h.slots[c.slot] = nil
	h.free = append(h.free, c.slot)
	h.signalIfEmpty()
}

// signalIfEmpty tells drain when the last stream is gone. The caller holds mu.
func (h *Hub) signalIfEmpty() {
	if h.closing && !h.emptied && len(h.free) == len(h.slots) {
		h.emptied = true
		close(h.empty)
	}
}

// Subscribe lets c get what is published to the topics after Subscribe has returned. Topics that c has already are left
// as they are.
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

// Unsubscribe ends subscriptions: nothing that is published to the topics after it has returned reaches c. What was
// published before does.
func (h *Hub) Unsubscribe(c *Conn, topics ...Topic) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, t := range topics {
		h.subs.unsubscribe(c, t)
	}
}

// HasSubscribers says whether the topic has a subscriber, so that no frame need be made for nobody.
func (h *Hub) HasSubscribers(t Topic) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	topic := h.subs.topics[t]
	return topic != nil && len(topic.subs) > 0
}

// Publish sends each event to the subscribers of its topic, in order. It waits for no reader, only, when
// Config.WindowBytes are gathered, for the next flush to begin. After the hub has ended it does nothing. Empty frames
// are left out.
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

// waitForSpace waits until the window takes more, and reports false when the hub has ended.
func (h *Hub) waitForSpace() bool {
	for h.subs.bytes >= h.cfg.WindowBytes && !h.closing {
		h.hasSpace.Wait()
	}
	return !h.closing
}

// wakeFlusher tells the flusher of a window that is not empty.
func (h *Hub) wakeFlusher() {
	if h.subs.empty() {
		return
	}
	wait.Wake(h.wake)
	if h.subs.bytes >= h.cfg.WindowBytes {
		wait.Wake(h.windowFull)
	}
}

// Stats is what the hub did so far, and holds now.
type Stats struct {
	Streams    int   // open now
	Topics     int   // with a subscriber now
	Slow       int64 // streams cut because their reader lagged
	Deliveries int64 // events times streams
	Writes     int64 // write calls that took something
	Bytes      int64 // taken by the kernel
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
		Streams:    len(h.slots) - len(h.free),
		Topics:     len(h.subs.topics),
		Slow:       h.count.slow.Load(),
		Deliveries: h.count.deliveries.Load(),
		Writes:     h.count.writes.Load(),
		Bytes:      h.count.bytes.Load(),
		Flushes:    h.count.flushes.Load(),
	}
}
