package sim

import (
	"math/rand/v2"
	"slices"
	"time"
)

// A Message identifies a message by its link and its sequence number on that link, starting at 0.
type Message struct {
	From, To string
	Number   uint64
}

// A Latency returns the transit time of a message, which may be random.
type Latency func(*rand.Rand, Message) time.Duration

// Constant returns a Latency that always equals mean.
func Constant(mean time.Duration) Latency {
	return func(*rand.Rand, Message) time.Duration { return mean }
}

// Uniform returns a Latency that is uniformly distributed between 0 and twice the mean.
func Uniform(mean time.Duration) Latency {
	return func(r *rand.Rand, _ Message) time.Duration {
		return time.Duration(r.Int64N(max(1, 2*int64(mean))))
	}
}

// Exponential returns an exponentially distributed Latency, which has a long tail.
func Exponential(mean time.Duration) Latency {
	return func(r *rand.Rand, _ Message) time.Duration {
		return time.Duration(r.ExpFloat64() * float64(mean))
	}
}

// A Network carries bytes between named nodes. Messages are reordered when their latencies differ.
// The random choices for a message depend only on the seed, its link and its sequence number on
// that link. Traffic on other links does not affect them, so removing part of a scenario changes
// the rest of the run as little as possible.
type Network struct {
	world    *World
	latency  Latency
	source   *rand.PCG
	rand     *rand.Rand // draws from source, which Send reseeds for each message
	handlers map[string]func(from string, data []byte)
	links    map[linkKey]*link
	faults   []*Fault // the active faults other than partitions

	Dropped uint64 // number of messages that were lost
}

type linkKey struct{ from, to string }

// link is one direction between two nodes.
type link struct {
	seed uint64
	sent uint64 // number of messages sent
	cuts int    // number of active partitions that cut this link
}

// NewNetwork returns a network without nodes.
func NewNetwork(w *World, latency Latency) *Network {
	source := &rand.PCG{}
	return &Network{
		world:    w,
		latency:  latency,
		source:   source,
		rand:     rand.New(source),
		links:    map[linkKey]*link{},
		handlers: map[string]func(string, []byte){},
	}
}

func (n *Network) link(from, to string) *link {
	l := n.links[linkKey{from, to}]
	if l == nil {
		l = &link{seed: n.world.Rand("network " + from + " " + to).Uint64()}
		n.links[linkKey{from, to}] = l
	}
	return l
}

// Listen sets the function that receives the node's messages.
func (n *Network) Listen(node string, handle func(from string, data []byte)) {
	n.handlers[node] = handle
}

// Send schedules the delivery of a message. As in Maelstrom, partitions are checked on arrival. A
// message is therefore lost if a partition starts while it is in flight, and delivered if the
// partition ends before it arrives. The caller must not modify data afterwards.
func (n *Network) Send(from, to string, data []byte) {
	n.world.Note("send", from, to, data)
	l := n.link(from, to)
	m := Message{From: from, To: to, Number: l.sent}
	l.sent++
	n.source.Seed(l.seed, m.Number)
	copies, delay := 1, time.Duration(0)
	for _, f := range n.faults {
		if f.Probability < 1 && n.rand.Float64() >= f.Probability {
			continue
		}
		switch f.Kind {
		case Loss:
			copies = 0
		case Duplication:
			copies *= 2
		case Reordering:
			delay += time.Duration(n.rand.Int64N(int64(f.Delay) + 1))
		case Slowness:
			delay += f.Delay
		}
	}
	if copies == 0 {
		n.Dropped++
	}
	const maxCopies = 4 // overlapping duplication faults multiply the copies
	for range min(copies, maxCopies) {
		n.world.After(delay+n.latency(n.rand, m), func() { n.deliver(from, to, data) })
	}
}

func (n *Network) deliver(from, to string, data []byte) {
	handle := n.handlers[to]
	if handle == nil || n.link(from, to).cuts > 0 {
		n.Dropped++
		n.world.Note("drop", from, to, nil)
		return
	}
	n.world.Note("deliver", from, to, data)
	handle(from, data)
}

// Begin activates a fault.
func (n *Network) Begin(f *Fault) {
	if f.Kind == Partition {
		n.adjustCuts(f.Cut, 1)
	} else {
		n.faults = append(n.faults, f)
	}
}

// End deactivates a fault that was passed to Begin.
func (n *Network) End(f *Fault) {
	if f.Kind == Partition {
		n.adjustCuts(f.Cut, -1)
	} else {
		n.faults = slices.DeleteFunc(n.faults, func(x *Fault) bool { return x == f })
	}
}

func (n *Network) adjustCuts(c Cut, delta int) {
	for to, senders := range c {
		for _, from := range senders {
			n.link(from, to).cuts += delta
		}
	}
}
