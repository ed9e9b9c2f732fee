package gossip

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

// cluster is a minimal driver. It runs nodes over a reliable network with a constant latency.
type cluster struct {
	now           time.Duration
	latency       time.Duration
	names         []string
	nodes         map[string]*Node
	stores        map[string]*MemoryStorage
	delivered     map[string][]Entry
	inFlight      []packet
	sent          int
	dropsMessages func(from, to string) bool
}

type packet struct {
	at       time.Duration
	from, to string
	data     []byte
}

func newCluster(size int, profile Profile) *cluster {
	c := &cluster{
		latency:       10 * time.Millisecond,
		nodes:         map[string]*Node{},
		stores:        map[string]*MemoryStorage{},
		delivered:     map[string][]Entry{},
		dropsMessages: func(string, string) bool { return false },
	}
	for i := range size {
		c.names = append(c.names, fmt.Sprintf("n%d", i))
	}
	for _, name := range c.names {
		c.stores[name] = &MemoryStorage{}
		c.start(name, profile, 1)
	}
	return c
}

// start starts or restarts a node, which keeps its storage.
func (c *cluster) start(name string, profile Profile, incarnation uint64) {
	c.nodes[name] = New(Config{
		Self:        name,
		Peers:       c.names,
		Incarnation: incarnation,
		Restored:    c.stores[name].Vector(),
		Storage:     c.stores[name],
		Profile:     profile,
		Rand:        rand.New(rand.NewPCG(incarnation, uint64(len(name)))),
	})
}

func (c *cluster) append(name, data string) Entry {
	e := c.nodes[name].Append(c.now, []byte(data))
	c.persist(name, e)
	return e
}

func (c *cluster) persist(name string, entries ...Entry) {
	c.stores[name].Append(entries...)
	c.delivered[name] = append(c.delivered[name], entries...)
	c.nodes[name].Persisted(c.now, len(entries))
}

// run advances the time by d, in steps of a millisecond.
func (c *cluster) run(d time.Duration) {
	for end := c.now + d; c.now < end; c.now += time.Millisecond {
		for len(c.inFlight) > 0 && c.inFlight[0].at <= c.now {
			p := c.inFlight[0]
			c.inFlight = c.inFlight[1:]
			m, err := ParseMessage(p.data)
			if err != nil {
				panic(err)
			}
			c.persist(p.to, c.nodes[p.to].Receive(c.now, p.from, m)...)
		}
		for _, name := range c.names {
			if c.nodes[name].Wake() > c.now {
				continue
			}
			for _, e := range c.nodes[name].Ready(c.now) {
				c.sent++
				if !c.dropsMessages(name, e.To) {
					c.inFlight = append(c.inFlight, packet{
						at: c.now + c.latency, from: name, to: e.To, data: e.Message.AppendBinary(nil),
					})
				}
			}
		}
	}
}

func (c *cluster) checkConverged() error {
	want := c.nodes[c.names[0]].Have()
	for _, name := range c.names {
		if have := c.nodes[name].Have(); !have.Equal(want) {
			return fmt.Errorf("%s has %q, %s has %q", name, have, c.names[0], want)
		}
	}
	return nil
}

// profiles returns the presets and a Tree profile, by name.
func profiles() map[string]Profile {
	tree := Profile{Topology: Tree, Tick: time.Second, Settle: time.Second, Pull: time.Second}
	return map[string]Profile{"fast": Fast, "balanced": Balanced, "frugal": Frugal, "lan": LAN, "tree": tree}
}

func TestEntriesReachAllNodes(t *testing.T) {
	for name, profile := range profiles() {
		t.Run(name, func(t *testing.T) {
			c := newCluster(7, profile)
			c.run(time.Second)
			for i := range 3 {
				for _, n := range c.names {
					c.append(n, fmt.Sprint(n, i))
				}
				c.run(40 * time.Millisecond)
			}
			c.run(20 * time.Second)
			if err := c.checkConverged(); err != nil {
				t.Fatal(err)
			}
			for _, n := range c.names {
				if got := len(c.delivered[n]); got != 21 {
					t.Errorf("%s got %d entries, want 21", n, got)
				}
				if have, stable := c.nodes[n].Have(), c.nodes[n].Stable(); !stable.Equal(have) {
					t.Errorf("%s has %q, but Stable() = %q, want the same", n, have, stable)
				}
			}
			sent := c.sent
			c.run(20 * time.Second)
			if got, limit := c.sent-sent, 7*(1+int(20*time.Second/profile.Tick)); got > limit {
				t.Errorf("%d messages in 20 idle seconds, want at most %d digests", got, limit)
			}
		})
	}
}

func TestNothingIsSentBeforePersisted(t *testing.T) {
	c := newCluster(2, LAN)
	c.run(time.Second)
	n := c.nodes["n0"]
	e := n.Append(c.now, []byte("a"))
	for _, out := range n.Ready(c.now + time.Hour) {
		if len(out.Message.Entries) > 0 || out.Message.Vector[e.Origin] > 0 {
			t.Errorf("Ready before Persisted returned %+v, want a message that neither contains nor lists the entry",
				out)
		}
	}
	c.now += 2 * time.Hour
	c.persist("n0", e)
	out := n.Ready(c.now)
	if len(out) != 1 || len(out[0].Message.Entries) != 1 {
		t.Errorf("Ready after Persisted returned %+v, want one message with the entry", out)
	}
}

func TestDiscardReusesSequenceNumbersAndRefetches(t *testing.T) {
	c := newCluster(2, LAN)
	kept := c.append("n0", "kept")
	c.run(time.Second)
	n0, n1 := c.nodes["n0"], c.nodes["n1"]
	n0.Append(c.now, []byte("own, lost"))
	remote := c.append("n1", "theirs")
	for _, out := range n1.Ready(c.now) {
		if got := n0.Receive(c.now, "n1", out.Message); len(got) != 1 {
			t.Fatalf("Receive = %v, want one entry", got)
		}
	}
	n0.Discard()
	if e := n0.Append(c.now, []byte("own, again")); e.Seq != kept.Seq+1 || e.Origin != kept.Origin {
		t.Errorf("after Discard Append = %s:%d, want %s:%d", e.Origin, e.Seq, kept.Origin, kept.Seq+1)
	} else {
		c.persist("n0", e)
	}
	c.run(2 * time.Second)
	if err := c.checkConverged(); err != nil || !n0.Have().Covers(Vector{remote.Origin: remote.Seq}) {
		t.Errorf("n0 has %q (convergence error %v), want it to have refetched n1's entry", n0.Have(), err)
	}
}

func TestRestoredLogIsContinuedOnceConfirmed(t *testing.T) {
	c := newCluster(3, LAN)
	first := c.append("n0", "1")
	c.run(time.Second)
	c.start("n0", LAN, 2)
	c.run(time.Second)
	if e := c.append("n0", "2"); e.Origin != first.Origin || e.Seq != 2 {
		t.Errorf("after all peers confirmed, Append = %s:%d, want %s:2", e.Origin, e.Seq, first.Origin)
	}
	c.run(time.Second)
	c.start("n0", LAN, 3)
	c.dropsMessages = func(from, to string) bool { return from == "n2" && to == "n0" }
	c.run(time.Second)
	if e := c.append("n0", "3"); e.Origin == first.Origin || e.Seq != 1 {
		t.Errorf("without n2's confirmation, Append = %s:%d, want a new incarnation", e.Origin, e.Seq)
	}
	c.dropsMessages = func(string, string) bool { return false }
	c.run(2 * time.Second)
	if err := c.checkConverged(); err != nil {
		t.Error(err)
	}
	if got := c.nodes["n0"].Stats().Rollbacks; got != 0 {
		t.Errorf("%d rollbacks, want 0", got)
	}
	single := newCluster(1, LAN)
	single.append("n0", "1")
	single.start("n0", LAN, 2)
	if e := single.append("n0", "2"); e.Seq != 2 {
		t.Errorf("without peers, Append = %s:%d, want sequence number 2", e.Origin, e.Seq)
	}
}

// A peer may have received more of the log since it sent a message to the previous process.
func TestMessageFromBeforeRestartConfirmsNothing(t *testing.T) {
	for heard, want := range map[uint64]bool{0: true, 1: true, 2: false} {
		c := newCluster(2, LAN)
		c.append("n0", "1")
		c.run(time.Second)
		c.start("n0", LAN, 2)
		n := c.nodes["n0"]
		n.Receive(c.now, "n1", Message{Sender: 1, Heard: heard, HasHash: true, Hash: n.Have().Hash()})
		if got := n.AwaitingConfirmation(); got != want {
			t.Errorf("after Heard = %d, AwaitingConfirmation() = %v, want %v", heard, got, want)
		}
	}
}

func TestRollbackIsDetected(t *testing.T) {
	for name, appendsFirst := range map[string]bool{"before it appends": false, "after it appended": true} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(3, LAN)
			first := c.append("n0", "1")
			c.append("n0", "2")
			c.append("n0", "3")
			c.run(time.Second)
			backup := &MemoryStorage{}
			backup.Append(first)
			c.stores["n0"] = backup
			c.start("n0", LAN, 2)
			if appendsFirst {
				c.append("n0", "new")
			}
			c.run(2 * time.Second)
			if got := c.nodes["n0"].Stats().Rollbacks; got != 1 {
				t.Errorf("%d rollbacks, want 1", got)
			}
			if got := c.nodes["n0"].Have()[first.Origin]; got != 3 {
				t.Errorf("n0 has %d entries of its old log, want 3", got)
			}
			if e := c.append("n0", "newer"); e.Origin == first.Origin {
				t.Errorf("Append = %s:%d in the rolled-back log, want a new incarnation", e.Origin, e.Seq)
			}
			c.run(2 * time.Second)
			if err := c.checkConverged(); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestRejectsUnknownAndRetiredSenders(t *testing.T) {
	c := newCluster(2, LAN)
	n := c.nodes["n0"]
	entry := func(seq uint64) []Entry {
		return []Entry{{Origin: Origin{"n1", 1}, Seq: seq, Deps: Vector{}, Data: []byte("x")}}
	}
	if got := n.Receive(0, "stranger", Message{Sender: 1, Entries: entry(1)}); got != nil {
		t.Errorf("Receive from an unknown node = %v, want no entries", got)
	}
	n.Receive(0, "n1", Message{Sender: 1, Entries: entry(3)}) // waits for 1 and 2
	// A message from a new process retires process 1 and drops its held entry.
	n.Receive(0, "n1", Message{Sender: 2, Vector: Vector{}})
	if got := n.Receive(0, "n1", Message{Sender: 1, Entries: entry(1)}); got != nil {
		t.Errorf("Receive from a retired process = %v, want no entries", got)
	}
	if held := len(n.held.entries); held != 0 {
		t.Errorf("%d entries are held, want 0", held)
	}
}

func TestEarlyEntriesAreHeldInBoundedBuffer(t *testing.T) {
	n := newCluster(3, LAN).nodes["n0"]
	a, b := Origin{"n1", 1}, Origin{"n2", 1}
	dependent := Entry{Origin: b, Seq: 1, Deps: Vector{a: 2}, Data: []byte("effect")}
	if got := n.Receive(0, "n2", Message{Sender: 1, Entries: []Entry{dependent, dependent}}); got != nil {
		t.Errorf("Receive of an entry before its dependencies = %v, want no entries", got)
	}
	if held := len(n.held.entries); held != 1 {
		t.Errorf("%d copies of the entry are held, want 1", held)
	}
	n.Receive(0, "n1", Message{Sender: 1, Entries: []Entry{{Origin: a, Seq: 2, Deps: Vector{}}}})
	got := n.Receive(0, "n1", Message{Sender: 1, Entries: []Entry{{Origin: a, Seq: 1, Deps: Vector{}}}})
	if len(got) != 3 || got[0].Seq != 1 || got[1].Seq != 2 || got[2].Origin != b {
		t.Errorf("Receive = %v, want entries 1 and 2 of n1, and then the entry of n2 that depends on them", got)
	}
	for seq := uint64(10); seq < 10+2*maxHeldEntries; seq++ {
		n.Receive(0, "n1", Message{
			Sender: 1, Entries: []Entry{{Origin: a, Seq: seq, Deps: Vector{}, Data: make([]byte, 100)}},
		})
	}
	if held := len(n.held.entries); held != maxHeldEntries {
		t.Errorf("%d entries are held, want %d", held, maxHeldEntries)
	}
	n.Receive(0, "n1", Message{
		Sender: 1, Entries: []Entry{{Origin: a, Seq: 5000, Deps: Vector{}, Data: make([]byte, maxHeldBytes)}},
	})
	if held := len(n.held.entries); held != 1 {
		t.Errorf("%d entries are held after one that fills the buffer, want 1", held)
	}
}

// A node lacks many entries that depend on each other across origins, and gets them in small
// messages. It must be able to make progress with each message.
func TestRepairInSmallMessages(t *testing.T) {
	profile := LAN
	profile.MessageBytes = 600
	c := newCluster(3, profile)
	c.dropsMessages = func(from, to string) bool { return from == "n2" || to == "n2" }
	for i := range 400 {
		c.append(c.names[i%2], "a payload of some bytes")
		c.run(15 * time.Millisecond)
	}
	c.dropsMessages = func(string, string) bool { return false }
	c.run(5 * time.Second)
	if err := c.checkConverged(); err != nil {
		t.Fatal(err)
	}
	if held := len(c.nodes["n2"].held.entries); held != 0 {
		t.Errorf("n2 holds %d entries, want 0", held)
	}
}

// n0 can send but not receive. The other nodes switch to n1 as their hub, and keep it for a while.
func TestDeafHubIsReplaced(t *testing.T) {
	c := newCluster(5, Balanced)
	c.dropsMessages = func(from, to string) bool { return to == "n0" }
	c.run(time.Second)
	for range 20 {
		c.append("n3", "x")
		c.append("n0", "y")
		c.run(400 * time.Millisecond)
	}
	c.run(time.Second)
	if hub := c.nodes["n3"].Hub(); hub != "n1" {
		t.Errorf("Hub() on n3 = %s, want n1", hub)
	}
	if a, b := len(c.delivered["n4"]), len(c.delivered["n3"]); a != 40 || b != 40 {
		t.Errorf("n4 got %d entries, n3 %d, want 40", a, b)
	}
	c.dropsMessages = func(string, string) bool { return false }
	c.run(15 * time.Second)
	if hub := c.nodes["n3"].Hub(); hub != "n0" {
		t.Errorf("after the link healed, Hub() on n3 = %s, want n0", hub)
	}
	if err := c.checkConverged(); err != nil {
		t.Error(err)
	}
}

func TestPersistedTooMuchPanics(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("Persisted(1) without an entry did not panic")
		}
	}()
	newCluster(2, LAN).nodes["n0"].Persisted(0, 1)
}

// While n1 has accepted entries from n0 but not persisted them, its vector omits them. That vector
// must not confirm n0's restored log, so n1 must send 0 in Message.Heard.
func TestNoConfirmationWhileEntriesArePending(t *testing.T) {
	c := newCluster(2, LAN)
	c.run(time.Second)
	n1 := c.nodes["n1"]
	pending := n1.Receive(c.now, "n0", Message{
		Sender: 1, Entries: []Entry{{Origin: Origin{"n0", 1}, Seq: 1, Deps: Vector{}}},
	})
	n1.Receive(c.now, "n0", Message{Sender: 2, Vector: Vector{}})
	heard := func() uint64 {
		t.Helper()
		c.now += time.Second
		out := n1.Ready(c.now)
		if len(out) != 1 {
			t.Fatalf("Ready = %+v, want the digest", out)
		}
		return out[0].Message.Heard
	}
	if got := heard(); got != 0 {
		t.Errorf("Heard = %d before Persisted, want 0", got)
	}
	c.persist("n1", pending...)
	if got := heard(); got != 2 {
		t.Errorf("Heard = %d after Persisted, want 2", got)
	}
}

// A Tree forwards new entries to the neighbors from the last SetNeighbors.
func TestSetNeighbors(t *testing.T) {
	c := newCluster(4, Profile{Topology: Tree, Tick: time.Hour, Settle: time.Second, Pull: time.Second})
	for name, neighbors := range map[string][]string{
		"n0": {"n3"}, "n3": {"n0", "n1", "stranger"}, "n1": {"n3"}, "n2": nil,
	} {
		c.nodes[name].SetNeighbors(neighbors)
	}
	c.run(100 * time.Millisecond) // past the first digests
	e := c.append("n0", "x")
	c.run(100 * time.Millisecond)
	for name, want := range map[string]uint64{"n1": 1, "n2": 0, "n3": 1} {
		if got := c.nodes[name].Have()[e.Origin]; got != want {
			t.Errorf("%s has %d entries of n0, want %d", name, got, want)
		}
	}
}

// If the first message of a peer's old process arrives after one from its new process, the node
// mistakes the old process for the current one. It must not reject the new process forever.
func TestDelayedMessageOfUnknownProcess(t *testing.T) {
	c := newCluster(2, LAN)
	c.start("n1", LAN, 2)
	c.run(time.Second)
	c.nodes["n0"].Receive(c.now, "n1", Message{Sender: 1, Vector: Vector{}})
	c.append("n1", "hello")
	c.run(5 * time.Second)
	if got := len(c.delivered["n0"]); got != 1 {
		t.Errorf("n0 has %d entries after 5 s, want 1", got)
	}
}
