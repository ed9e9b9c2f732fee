// Package sim runs a distributed program in virtual time. Start with [World].
//
// A simulation uses one goroutine and one heap of events, ordered by time and sequence number.
// Every random choice derives from one seed, and faults are plain data (see [Fault]). The same seed
// therefore gives the same events, which you can verify by comparing the hashes of two traces.
//
// The package is independent of any protocol. Its driver, maelstrom/simulate, provides each
// node's state machine with messages, timers and a disk. The driver also performs the effects that
// the state machine returns. The design follows TigerBeetle's VOPR and FoundationDB's simulator.
package sim

import (
	"container/heap"
	"hash/fnv"
	"io"
	"math/rand/v2"
	"time"

	"dongne/full/internal/wire"
)

// A World holds the virtual clock and the scheduled events.
type World struct {
	seed   uint64
	now    time.Duration
	events eventHeap
	next   uint64 // sequence number of the next event
	hash   uint64
}

type event struct {
	at     time.Duration
	seq    uint64
	action func()
}

// New returns a world at time 0.
func New(seed uint64) *World {
	return &World{seed: seed, hash: fnvOffset}
}

// Now returns the virtual time since the start.
func (w *World) Now() time.Duration { return w.now }

// At schedules a call of action for the given time, or for now if that time has passed. Events with
// the same time run in the order in which they were scheduled.
func (w *World) At(at time.Duration, action func()) {
	heap.Push(&w.events, &event{at: max(at, w.now), seq: w.next, action: action})
	w.next++
}

// After schedules a call of action once d has passed.
func (w *World) After(d time.Duration, action func()) { w.At(w.now+d, action) }

// Run executes the events that are scheduled up to and including the given time, and advances the
// clock to that time.
func (w *World) Run(until time.Duration) {
	for len(w.events) > 0 && w.events[0].at <= until {
		e := heap.Pop(&w.events).(*event)
		w.now = e.at
		e.action()
	}
	w.now = max(w.now, until)
}

// Rand returns a new random number generator for the label. Generators with different labels are
// independent, so an extra draw in one place changes nothing elsewhere.
func (w *World) Rand(label string) *rand.Rand { return Stream(w.seed, label) }

// Stream returns a random number generator that is determined by the seed and the label.
func Stream(seed uint64, label string) *rand.Rand {
	h := fnv.New64a()
	io.WriteString(h, label)
	return rand.New(rand.NewPCG(seed, h.Sum64()))
}

// These are the offset basis and the prime of the 64-bit FNV hash.
const (
	fnvOffset = 14695981039346656037
	fnvPrime  = 1099511628211
)

// Note adds an event to the hash of the trace.
func (w *World) Note(kind, from, to string, content []byte) {
	w.mix(uint64(w.now))
	w.mixString(kind)
	w.mixString(from)
	w.mixString(to)
	w.mix(uint64(wire.Checksum(content))<<32 | uint64(len(content)))
}

// Hash returns a hash of all calls of Note so far.
func (w *World) Hash() uint64 { return w.hash }

func (w *World) mix(x uint64) { w.hash = (w.hash ^ x ^ x>>32) * fnvPrime }

func (w *World) mixString(s string) {
	for i := range len(s) {
		w.mix(uint64(s[i]))
	}
	w.mix(0xff) // marks the end of the string
}

// eventHeap is a container/heap of events.
type eventHeap []*event

func (h eventHeap) Len() int      { return len(h) }
func (h eventHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *eventHeap) Push(e any)   { *h = append(*h, e.(*event)) }

func (h eventHeap) Less(i, j int) bool {
	a, b := h[i], h[j]
	return a.at < b.at || (a.at == b.at && a.seq < b.seq)
}

func (h *eventHeap) Pop() any {
	last := len(*h) - 1
	e := (*h)[last]
	*h = (*h)[:last]
	return e
}
