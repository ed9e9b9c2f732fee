package stream

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/internal/wait"
)

// run is the flusher goroutine. It schedules flushes and heartbeats, and is the only user of
// h.window.
func (h *Hub) run() {
	period := max(h.cfg.Heartbeat/heartbeatGroups, 1)
	var heartbeatDue <-chan time.Time // nil while there are no streams
	var lastFlush time.Time           // start of the last flush
	for {
		select {
		case <-h.ctx.Done():
			h.drain()
			return
		case <-h.admitted:
			if heartbeatDue == nil {
				heartbeatDue = h.clock.At(h.clock.Now().Add(period))
			}
		case <-heartbeatDue:
			h.sendHeartbeats()
			heartbeatDue = nil
			if h.Stats().Streams > 0 {
				heartbeatDue = h.clock.At(h.clock.Now().Add(period))
			}
		case <-h.wake:
			h.waitForWindowEnd(lastFlush)
			lastFlush = h.clock.Now()
			h.flush()
		}
	}
}

// waitForWindowEnd waits until Config.Window has passed since the given start time. It returns
// early if the window fills up or the hub shuts down.
func (h *Hub) waitForWindowEnd(start time.Time) {
	end := start.Add(h.cfg.Window)
	if !h.clock.Now().Before(end) {
		return
	}
	select {
	case <-h.clock.At(end):
	case <-h.windowFull:
	case <-h.ctx.Done():
	}
}

// flush delivers the events of the current window to their subscribers.
func (h *Hub) flush() {
	h.mu.Lock()
	h.subs.takeWindow(&h.window)
	select {
	case <-h.windowFull: // the signal refers to the window that was just taken
	default:
	}
	h.hasSpace.Broadcast()
	h.mu.Unlock()

	h.window.planDeliveries()
	h.workers.deliver(h.window.deliveries)
	h.window.reset()
	h.count.flushes.Add(1)
}

var heartbeatFrame = []byte(":\n\n")

// sendHeartbeats writes an SSE comment to the next group of streams.
func (h *Hub) sendHeartbeats() {
	h.mu.Lock()
	from := len(h.slots) * h.nextGroup / heartbeatGroups
	to := len(h.slots) * (h.nextGroup + 1) / heartbeatGroups
	conns := slices.Clone(h.slots[from:to])
	h.nextGroup = (h.nextGroup + 1) % heartbeatGroups
	h.mu.Unlock()
	for _, c := range conns {
		if c != nil {
			c.sendHeartbeat()
		}
	}
}

// drain shuts the hub down. It sends Config.ShutdownFrame to every stream, waits up to Config.Drain
// for the streams to close, aborts the remaining ones, and stops the hub's goroutines.
func (h *Hub) drain() {
	deadline := h.clock.At(h.clock.Now().Add(h.cfg.Drain))
	h.mu.Lock()
	for _, c := range h.slots {
		if c != nil && !c.endPublished {
			h.subs.send(c, h.cfg.ShutdownFrame, true)
			c.endPublished = true
		}
	}
	h.closing = true
	h.signalIfEmpty()
	h.mu.Unlock()
	h.flush()

	select {
	case <-h.empty:
	case <-deadline:
		h.mu.Lock()
		conns := slices.Clone(h.slots)
		h.mu.Unlock()
		for _, c := range conns {
			if c != nil {
				c.abort()
			}
		}
		<-h.empty
	}
	close(h.closed.ready)
	h.workers.stop()
	if h.poll != nil {
		h.poll.stop()
	}
	<-h.closed.stopped
	close(h.done)
}

// flushWorkers is a fixed pool of goroutines that share the deliveries of a flush. The flusher does
// a share of the work too.
type flushWorkers struct {
	hub           *Hub
	flusherMerger merger
	jobs          chan struct{}
	workers       int // not counting the flusher
	running       sync.WaitGroup

	deliveries []delivery // the work of the current flush
	// next is the index of the first delivery that no worker has claimed.
	next atomic.Int64
}

func (w *flushWorkers) start(h *Hub, size int) {
	w.hub = h
	w.workers = size - 1
	w.jobs = make(chan struct{})
	for range w.workers {
		go func() {
			var m merger
			for range w.jobs {
				w.deliverChunks(&m)
				w.running.Done()
			}
		}()
	}
}

func (w *flushWorkers) stop() { close(w.jobs) }

// deliver performs the deliveries in parallel. It returns only when every delivery has been written
// or queued, so that the next flush cannot overtake this one on any stream.
func (w *flushWorkers) deliver(deliveries []delivery) {
	w.deliveries = deliveries
	w.next.Store(0)
	// The flusher takes one chunk itself, so start one worker for each additional chunk.
	helpers := min(w.workers, (len(deliveries)-1)/deliveriesPerChunk)
	for range max(helpers, 0) {
		w.running.Add(1)
		w.jobs <- struct{}{}
	}
	w.deliverChunks(&w.flusherMerger)
	w.running.Wait()
	w.deliveries = nil
}

// deliverChunks claims and delivers chunks of w.deliveries until none are left.
func (w *flushWorkers) deliverChunks(m *merger) {
	var stats localCounters
	for {
		to := int(w.next.Add(deliveriesPerChunk))
		from := to - deliveriesPerChunk
		if from >= len(w.deliveries) {
			break
		}
		chunk := w.deliveries[from:min(to, len(w.deliveries))]
		for i := range chunk {
			frames, events := m.render(&chunk[i])
			chunk[i].conn.deliver(frames, chunk[i].end, &stats)
			stats.deliveries += int64(events)
		}
	}
	m.reset()
	stats.addTo(&w.hub.count)
}

// localCounters accumulates statistics in one goroutine, to avoid contention on the hub's atomic
// counters.
type localCounters struct{ deliveries, writes, bytes int64 }

func (t *localCounters) addTo(c *counters) {
	c.deliveries.Add(t.deliveries)
	c.writes.Add(t.writes)
	c.bytes.Add(t.bytes)
}

// closedStreams holds the closed streams that reapClosed has not handled yet. It cannot have more
// entries than the hub has slots, because only reapClosed frees their slots.
type closedStreams struct {
	mu      sync.Mutex
	conns   []*Conn       // guarded by mu
	ready   chan struct{} // signals that conns is not empty; closed when the hub has no streams left
	stopped chan struct{} // closed when the last onClose has returned
}

func (r *closedStreams) add(c *Conn) {
	r.mu.Lock()
	// Signal r.ready before unlocking, because drain closes that channel once all slots are free.
	// While the lock is held, reapClosed cannot free c's slot, so the channel is still open.
	defer r.mu.Unlock()
	r.conns = append(r.conns, c)
	wait.Wake(r.ready)
}

// reapClosed frees the slot of each closed stream and calls its onClose, until the hub has shut
// down.
func (h *Hub) reapClosed() {
	r := &h.closed
	defer close(r.stopped)
	for range r.ready {
		r.mu.Lock()
		conns := r.conns
		r.conns = nil
		r.mu.Unlock()
		for _, c := range conns {
			h.releaseSlot(c)
			if c.onClose != nil {
				c.onClose(c)
			}
		}
	}
}
