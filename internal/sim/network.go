package sim

import (
	"math/rand/v2"
	"slices"
	"time"
)

// A Message is the Number-th that From sends to To, counted from 0.
type Message struct {
	From, To string
	Number   uint64
}

// A Latency says, or draws, how long one message takes.
type Latency func(*rand.Rand, Message) time.Duration

// Constant is always the mean.
func Constant(mean time.Duration) Latency {
	return func(*rand.Rand, Message) time.Duration { return mean }
}

// Uniform is between 0 and twice the mean.
func Uniform(mean time.Duration) Latency {
	return func(r *rand.Rand, _ Message) time.Duration { return time.Duration(r.Int64N(max(1, 2*int64(mean)))) }
}

// Exponential has a long tail.
func Exponential(mean time.Duration) Latency {
	return func(r *rand.Rand, _ Message) time.Duration { return time.Duration(r.ExpFloat64() * float64(mean)) }
}

// A Network carries bytes between named nodes. Messages overtake each other when their latencies differ. What happens to a
// message by chance depends on the seed, its link and its number there: other links do not disturb it, so that a run from
// which something is left out stays close to what it was.
type Network struct {
	world    *World
	latency  Latency
	source   *rand.PCG
	rand     *rand.Rand // of source
	handlers map[string]func(from string, data []byte)
	links    map[linkKey]*link
	faults   []*Fault // loss, duplication, reordering and delay that are going on

	Sent, Delivered, Dropped, Bytes uint64 // messages sent, delivered, lost by faults; bytes sent
}

type linkKey struct{ from, to string }

// link is one direction between two nodes.
type link struct {
	seed uint64
	sent uint64 // messages
	cuts int    // faults that cut it
}

// NewNetwork returns a network without nodes.
func NewNetwork(w *World, latency Latency) *Network {
	source := &rand.PCG{}
	return &Network{world: w, latency: latency, source: source, rand: rand.New(source), links: map[linkKey]*link{},
		handlers: map[string]func(string, []byte){}}
}

func (n *Network) link(from, to string) *link {
	l := n.links[linkKey{from, to}]
	if l == nil {
		l = &link{seed: n.world.Rand("network " + from + " " + to).Uint64()}
		n.links[linkKey{from, to}] = l
	}
	return l
}

// Listen gives the node's messages to handle.
func (n *Network) Listen(node string, handle func(from string, data []byte)) {
	n.handlers[node] = handle
}

// Send puts a message on its way. Whether the link is cut is decided when it arrives, as in Maelstrom: what is under
// way when a partition starts is lost, what is still under way when it ends is not. The data must not change afterwards.
func (n *Network) Send(from, to string, data []byte) {
	n.Sent++
	n.Bytes += uint64(len(data))
	n.world.Note("send", from, to, data)
	l := n.link(from, to)
	m := Message{from, to, l.sent}
	l.sent++
	n.source.Seed(l.seed, m.Number)
	copies, delay := 1, time.Duration(0)
	for _, f := range n.faults {
		if !f.affects(from, to) || f.Probability < 1 && n.rand.Float64() >= f.Probability {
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
	for range min(copies, 4) {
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
	n.Delivered++
	n.world.Note("deliver", from, to, data)
	handle(from, data)
}

// Begin lets a fault of the network begin: a partition or worse weather. Its times do not count.
func (n *Network) Begin(f *Fault) {
	if f.Kind == Partition {
		n.adjustCuts(f.Cut, 1)
	} else {
		n.faults = append(n.faults, f)
	}
}

// End lets a fault end that Begin was given.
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
