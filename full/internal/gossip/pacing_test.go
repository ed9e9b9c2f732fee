package gossip

import (
	"fmt"
	"testing"
	"time"
)

// A pipe models a link between two nodes of the chat service. One message is in flight at a time,
// and the rest wait in a bounded queue. A message takes the latency plus its transmission time, and
// is lost if that exceeds pipeTimeout.
type pipe struct {
	latency   time.Duration
	rate      int // bytes per second
	queue     []Message
	arrivesAt time.Duration // when the first queued message arrives; 0 if it is not in flight
	toDrop    int           // how many more answers or messages with entries to drop
	entries   int           // entries sent so far
	bytes     int
}

const (
	maxPipeQueue = 64
	pipeTimeout  = 5 * time.Second
)

func (p *pipe) send(m Message) {
	if last := len(p.queue) - 1; last > 0 { // the first message is already in flight
		if merged, ok := m.Coalesce(p.queue[last]); ok {
			p.queue[last] = merged
			return
		}
	}
	if len(p.queue) < maxPipeQueue {
		p.queue = append(p.queue, m)
	}
}

// receive returns the message that has arrived, if any, and starts sending the next one.
func (p *pipe) receive(now time.Duration) (m Message, ok bool) {
	if p.arrivesAt > 0 && now >= p.arrivesAt {
		m, ok = p.queue[0], true
		p.queue, p.arrivesAt = p.queue[1:], 0
		if p.toDrop > 0 && (len(m.Entries) > 0 || m.Answer) {
			p.toDrop--
			ok = false
		}
	}
	if p.arrivesAt == 0 && len(p.queue) > 0 {
		size := len(p.queue[0].AppendBinary(nil))
		p.entries += len(p.queue[0].Entries)
		p.bytes += size
		transit := p.latency + time.Duration(size)*time.Second/time.Duration(p.rate)
		if transit > pipeTimeout {
			// Lose the message by replacing it with an empty one, which the receiver rejects.
			p.queue = append([]Message{{}}, p.queue[1:]...)
			transit = pipeTimeout
		}
		p.arrivesAt = now + transit
	}
	return m, ok
}

// A laggingCluster is a cluster over pipes. Its last node starts empty, and all other nodes have
// the same entries of 100 bytes each.
type laggingCluster struct {
	*cluster
	lagging string
	pipes   map[string]map[string]*pipe // by sender and receiver
}

func newLaggingCluster(nodes, entries int, link pipe) *laggingCluster {
	c := &laggingCluster{cluster: newCluster(nodes, LAN), pipes: map[string]map[string]*pipe{}}
	c.lagging = c.names[nodes-1]
	for range entries {
		e := c.append("n0", fmt.Sprintf("%100d", 0))
		for _, name := range c.names[1 : nodes-1] {
			c.stores[name].Append(e)
		}
	}
	for _, from := range c.names {
		c.pipes[from] = map[string]*pipe{}
		for _, to := range c.names {
			c.pipes[from][to] = &pipe{latency: link.latency, rate: link.rate}
		}
		c.start(from, LAN, 2)
	}
	return c
}

// run advances the time until done returns true, and fails the test if that takes too long.
func (c *laggingCluster) run(t *testing.T, timeout time.Duration, done func() bool) {
	t.Helper()
	for end := c.now + timeout; !done(); c.now += time.Millisecond {
		if c.now >= end {
			t.Fatalf("timed out after %v: %s has %v, n0 has %v",
				timeout, c.lagging, c.nodes[c.lagging].Have(), c.nodes["n0"].Have())
		}
		for _, name := range c.names {
			for _, from := range c.names {
				if m, ok := c.pipes[from][name].receive(c.now); ok {
					c.persist(name, c.nodes[name].Receive(c.now, from, m)...)
				}
			}
			for _, e := range c.nodes[name].Ready(c.now) {
				c.pipes[name][e.To].send(e.Message)
			}
		}
	}
}

func (c *laggingCluster) caughtUp() bool {
	return c.nodes[c.lagging].Have().Covers(c.nodes["n0"].Have())
}

// received returns how many entries and bytes were sent to the last node.
func (c *laggingCluster) received() (entries, bytes int) {
	for _, outgoing := range c.pipes {
		entries += outgoing[c.lagging].entries
		bytes += outgoing[c.lagging].bytes
	}
	return entries, bytes
}

// A lost message or a restart delays a repair, and costs at most two extra messages.
func TestRepairResumes(t *testing.T) {
	for name, injectFault := range map[string]func(*laggingCluster){
		"lost entries":       func(c *laggingCluster) { c.pipes["n0"][c.lagging].toDrop = 2 },
		"lost answers":       func(c *laggingCluster) { c.pipes[c.lagging]["n0"].toDrop = 2 },
		"restarted receiver": func(c *laggingCluster) { c.start(c.lagging, LAN, 3) },
		"restarted sender":   func(c *laggingCluster) { c.start("n0", LAN, 3) },
	} {
		t.Run(name, func(t *testing.T) {
			c := newLaggingCluster(2, 20_000, pipe{latency: time.Millisecond, rate: 1_000_000})
			halfDone := func() bool { return len(c.delivered[c.lagging]) > 10_000 }
			c.run(t, 3*time.Second, halfDone)
			injectFault(c)
			c.run(t, 6*time.Second, c.caughtUp)
			entries, _ := c.received()
			t.Logf("%v, %d entries", c.now, entries)
			if entries > 28_000 { // two extra messages hold 8,000 entries
				t.Errorf("%d entries were sent to repair 20,000, want at most 28,000", entries)
			}
		})
	}
}

// Older versions of this package send more entries whenever they see a vector with a gap. A node
// must therefore not send its vector again if it receives the same part of a repair twice. It sends
// only hashes until it gets new entries.
func TestRepairIsAnsweredOnce(t *testing.T) {
	c := newCluster(2, LAN)
	c.run(time.Second)
	n := c.nodes["n1"]
	part := Message{
		Sender: 1, Ask: true, Vector: Vector{{"n0", 1}: 9},
		Entries: []Entry{{Origin: Origin{"n0", 1}, Seq: 1, Deps: Vector{}}},
	}
	c.persist("n1", n.Receive(c.now, "n0", part)...)
	if out := n.Ready(c.now); len(out) != 1 || !out[0].Message.Answer || out[0].Message.Vector == nil {
		t.Fatalf("Ready = %+v, want an answer with the vector", out)
	}
	n.Receive(c.now, "n0", part)
	for _, out := range append(n.Ready(c.now), n.Ready(c.now+LAN.Tick)...) {
		if out.Message.Vector != nil || !out.Message.HasHash {
			t.Errorf("Ready = %+v, want only a hash", out)
		}
	}
	part.Ask, part.Entries[0].Seq = false, 2
	c.now += 2 * LAN.Tick
	c.persist("n1", n.Receive(c.now, "n0", part)...)
	if out := n.Ready(c.now); len(out) != 1 || out[0].Message.Vector == nil {
		t.Errorf("after the last entries Ready = %+v, want the vector", out)
	}
}

// A node that is catching up sends only hashes. Two such nodes must not reply to each other's hashes,
// or they would exchange messages as fast as the network allows.
func TestCatchingUpNodeIgnoresDifferentHash(t *testing.T) {
	c := newCluster(3, LAN)
	n := c.nodes["n0"]
	n.Ready(0)
	entry := Entry{Origin: Origin{"n2", 1}, Seq: 1, Data: []byte("first of many")}
	repair := Message{Sender: 1, Ask: true, Vector: Vector{entry.Origin: 100}, Entries: []Entry{entry}}
	c.persist("n0", n.Receive(0, "n2", repair)...)
	n.Ready(0)

	n.Receive(0, "n1", Message{Sender: 1, Heard: 1, HasHash: true, Hash: n.Have().Hash() + 1})
	if sent := n.Ready(0); len(sent) > 0 {
		t.Errorf("Ready() = %+v after a different hash, want no message", sent)
	}
	if _, confirmed := n.PeerVector("n1"); confirmed {
		t.Error(`PeerVector("n1") is known after a different hash, want unknown`)
	}
}
