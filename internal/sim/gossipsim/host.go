package gossipsim

import (
	"fmt"
	"time"

	"dongne/internal/gossip"
	"dongne/internal/sim"
)

// A host is the simulated machine of one node. It has a process, a disk, and an application that
// sees the durable entries.
type host struct {
	*cluster
	name   string
	number int

	core        Core
	generation  uint64 // processes started so far
	up          bool
	activeKills int // kills not yet followed by a start
	paused      bool
	pauses      int
	// waiting holds the events that arrived while the process was paused.
	waiting []func()

	log     []gossip.Entry // durable entries in the order of acceptance, as the application saw them
	store   *gossip.MemoryStorage
	durable gossip.Vector // the vector of the entries in log
	seen    gossip.Vector // the vector of the entries in log and queue

	queue     []gossip.Entry // accepted, but not durable yet
	writing   int            // number of entries at the front of queue that are being written
	diskDelay time.Duration
	diskFull  bool

	wakeAt time.Duration // time of the earliest scheduled wakeup

	mayHaveLost         bool           // the disk was lost or rolled back at some time
	lost                []gossip.Entry // the entries that the last kill rolled back
	restoredIncarnation uint64         // the node's newest incarnation on disk at startup, or 0
}

// loadDisk replaces the contents of the disk with log.
func (h *host) loadDisk(log []gossip.Entry) {
	h.log, h.store, h.durable = nil, &gossip.MemoryStorage{}, gossip.Vector{}
	for _, e := range log {
		h.write(e)
	}
}

func (h *host) write(e gossip.Entry) {
	if !h.checkWrite(h, e) {
		return // the violation is reported, and the storage would reject the entry
	}
	h.log = append(h.log, e)
	h.store.Append(e)
	h.durable[e.Origin] = e.Seq
}

func (h *host) start() {
	h.up = true
	h.generation++
	h.seen, h.restoredIncarnation = h.durable.Clone(), 0
	for o := range h.durable {
		if o.Node == h.name {
			h.restoredIncarnation = max(h.restoredIncarnation, o.Incarnation)
		}
	}
	h.world.Note("start", h.name, "", nil)
	h.core = h.Options.Start(gossip.Config{
		Self:  h.name,
		Peers: h.names,
		// A running process counts up from this number whenever it starts a new incarnation. Leave
		// a gap, so that the next process does not reuse one of those numbers.
		Incarnation: h.generation * 16,
		Restored:    h.durable,
		Storage:     h.Store(h.store),
		Profile:     h.Profile,
		Rand:        h.world.Rand(fmt.Sprint(h.name, " ", h.generation)),
	})
	h.sendReady()
}

func (h *host) kill(state sim.State) {
	h.world.Note("kill", h.name, state.String(), nil)
	survived := h.queue[:h.writing]
	if len(survived) > 0 {
		survived = survived[:h.diskRand.IntN(len(survived)+1)]
	}
	h.up = false
	h.queue, h.writing = nil, 0
	h.waiting, h.lost = nil, nil
	switch state {
	case sim.Kept:
		for _, e := range survived {
			h.write(e)
		}
	case sim.Lost:
		log := h.log
		h.mayHaveLost = true
		h.loadDisk(nil)
		h.releaseLost(h.hosts, log)
	case sim.RolledBack:
		h.mayHaveLost = true
		surviving := h.diskRand.IntN(len(h.log) + 1)
		h.lost = h.log[surviving:]
		h.loadDisk(h.log[:surviving])
		h.releaseLost(h.hosts, h.lost)
	}
}

// whenUp calls action immediately, or when the process resumes if it is paused. It never calls
// action if the process is down or is killed first.
func (h *host) whenUp(action func()) {
	switch generation := h.generation; {
	case !h.up:
	case h.paused:
		h.waiting = append(h.waiting, func() {
			if h.up && h.generation == generation {
				action()
			}
		})
	default:
		action()
	}
}

func (h *host) append() {
	id := h.newOperation(h.world.Now())
	e := h.core.Append(h.world.Now(), payload(id))
	h.world.Note("append", h.name, "", e.Data)
	h.recordAppend(id, e, h.seen)
	h.accept(e)
	h.sendReady()
}

func (h *host) deliver(from string, data []byte) {
	h.whenUp(func() {
		m, err := gossip.ParseMessage(data)
		if err != nil {
			h.reportViolation("%s cannot read %s: %v", h.name, from, err)
			return
		}
		h.accept(h.core.Receive(h.world.Now(), from, m)...)
		h.sendReady()
	})
}

func (h *host) accept(entries ...gossip.Entry) {
	for _, e := range entries {
		h.seen[e.Origin] = max(h.seen[e.Origin], e.Seq)
		h.recordAccept(h.world.Now(), h.number, e)
	}
	h.queue = append(h.queue, entries...)
	h.startWrite()
}

// startWrite starts writing all queued entries as one batch, unless a write is in progress.
func (h *host) startWrite() {
	if h.writing > 0 || len(h.queue) == 0 {
		return
	}
	h.writing = len(h.queue)
	if h.diskDelay == 0 && !h.diskFull {
		h.finishWrite()
		return
	}
	generation := h.generation
	h.world.After(h.diskDelay, func() {
		if h.generation == generation {
			h.whenUp(func() { h.finishWrite(); h.sendReady() })
		}
	})
}

func (h *host) finishWrite() {
	if h.diskFull {
		h.world.Note("full", h.name, "", nil)
		h.queue, h.writing = nil, 0
		h.seen = h.durable.Clone()
		h.core.Discard()
		return
	}
	count := h.writing
	for _, e := range h.queue[:count] {
		h.write(e)
	}
	h.queue, h.writing = h.queue[count:], 0
	h.core.Persisted(h.world.Now(), count)
	h.startWrite()
}

// sendReady sends the node's outgoing messages, and schedules its next wakeup. It is called after
// every input to the node.
func (h *host) sendReady() {
	now := h.world.Now()
	for _, e := range h.core.Ready(now) {
		h.checkSend(h, e)
		h.net.Send(h.name, e.To, e.Message.AppendBinary(nil))
	}
	h.checkBounds(h)
	wake := max(h.core.Wake(), now+time.Microsecond)
	if h.wakeAt > now && h.wakeAt <= wake {
		return
	}
	h.wakeAt = wake
	generation := h.generation
	h.world.At(wake, func() {
		if h.generation == generation && h.wakeAt == wake {
			h.wakeAt = 0
			h.whenUp(h.sendReady)
		}
	})
}
