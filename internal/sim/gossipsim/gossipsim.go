// Package gossipsim runs gossip nodes in a simulation with faults. Start with [Run]. It checks
// these invariants:
//
//   - No entry is lost, invented or delivered twice.
//   - Entries are delivered in causal order.
//   - No sequence number is used twice.
//   - A node does not send or advertise an entry before it is durable.
//   - All nodes converge soon after the last fault, and then send only digests.
package gossipsim

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"time"

	"dongne/internal/gossip"
	"dongne/internal/sim"
)

// A Core is the state machine of a simulated node. It is a gossip.Node, or a mutant that the checks
// must catch.
type Core interface {
	Append(now time.Duration, data []byte) gossip.Entry
	Receive(now time.Duration, from string, m gossip.Message) []gossip.Entry
	Persisted(now time.Duration, count int)
	Discard()
	Ready(now time.Duration) []gossip.Envelope
	Wake() time.Duration
	Have() gossip.Vector
	Stable() gossip.Vector
	Stats() gossip.Stats
}

// Options describe one run.
type Options struct {
	Seed    uint64
	Nodes   int // 1 to 64
	Profile gossip.Profile
	Latency sim.Latency
	Disk    time.Duration // duration of every disk write
	Faults  []sim.Fault

	// Rate is the number of client operations per second in the whole cluster. Half of the
	// operations are appends, and half are reads.
	Rate     float64
	Busy     time.Duration // how long clients send operations
	Converge time.Duration // time allowed for convergence after the last operation and fault
	Quiet    time.Duration // length of the final period, in which only digests may be sent

	Trace io.Writer                           // nil disables tracing
	Start func(gossip.Config) Core            // creates a node or a mutant; nil means gossip.New
	Store func(gossip.Storage) gossip.Storage // optionally wraps the storage, to inject bugs
}

// A Result is the outcome of a run.
type Result struct {
	Hash       uint64 // hash of the trace; equal options give equal hashes
	Violations []string
	Operations int
	Appends    int
	Messages   uint64 // sent before the quiet period
	Bytes      uint64
	QuietRate  float64 // messages per second in the quiet period
	// Latencies holds the sorted times from an append until all nodes had the entry. It ignores
	// nodes that are killed or paused during the run.
	Latencies []time.Duration
	Stable    []time.Duration // the sorted "stable latencies", as Jepsen's set-full checker computes them
	Stats     map[string]gossip.Stats
	Elapsed   time.Duration // virtual time at the end of the run
}

// Quantile returns the q-quantile of n sorted values, which is the value at index min(n-1, ⌊n·q⌋).
// It returns 0 if there are no values.
func Quantile(sorted []time.Duration, q float64) time.Duration {
	if len(sorted) == 0 {
		return 0
	}
	return sorted[min(len(sorted)-1, int(float64(len(sorted))*q))]
}

// cluster is the state of one run.
type cluster struct {
	Options
	world      *sim.World
	net        *sim.Network
	clientRand *rand.Rand
	diskRand   *rand.Rand
	names      []string
	hosts      []*host
	byName     map[string]*host
	checker
	operations int
}

// Run simulates a cluster with the given options, and checks the invariants.
func Run(o Options) Result {
	if o.Start == nil {
		o.Start = func(c gossip.Config) Core { return gossip.New(c) }
	}
	if o.Store == nil {
		o.Store = func(s gossip.Storage) gossip.Storage { return s }
	}
	w := sim.New(o.Seed, o.Trace)
	c := &cluster{
		Options:    o,
		world:      w,
		net:        sim.NewNetwork(w, o.Latency),
		clientRand: w.Rand("clients"),
		diskRand:   w.Rand("disks"),
		byName:     map[string]*host{},
		checker:    newChecker(),
	}
	for i := range o.Nodes {
		h := &host{cluster: c, name: fmt.Sprintf("n%d", i), number: i, diskDelay: o.Disk}
		c.names = append(c.names, h.name)
		c.hosts = append(c.hosts, h)
		c.byName[h.name] = h
		interruptsHost := func(f sim.Fault) bool {
			return (f.Kind == sim.Kill || f.Kind == sim.Pause) && slices.Contains(f.Nodes, h.name)
		}
		if !slices.ContainsFunc(o.Faults, interruptsHost) {
			c.steadyNodes |= 1 << i
		}
	}
	for _, h := range c.hosts {
		h.loadDisk(nil)
		h.start()
		c.net.Listen(h.name, h.deliver)
	}
	sim.Inject(w, c.net, c, o.Faults)
	if o.Rate > 0 {
		w.After(c.nextInterval(), c.runOperation)
	}
	return c.finish()
}

// finish runs the simulation to its end, and makes the final checks.
func (c *cluster) finish() Result {
	healedAt := c.Busy
	for _, f := range c.Faults {
		healedAt = max(healedAt, f.End())
	}
	c.world.Run(healedAt + c.Converge)
	r := Result{Messages: c.net.Sent, Bytes: c.net.Bytes, Operations: c.operations, Appends: len(c.ops)}
	c.checkConverged(c.hosts)
	c.checkRollbacks(c.hosts)
	c.quiet = true
	before := c.net.Sent
	c.world.Run(healedAt + c.Converge + c.Quiet)
	if c.Quiet > 0 {
		r.QuietRate = float64(c.net.Sent-before) / c.Quiet.Seconds()
		maxDigests := uint64(c.Nodes) * uint64(c.Quiet/c.Profile.Tick+2) // about one per node and tick
		c.checkQuiet(c.hosts, c.net.Sent-before, maxDigests)
	}
	r.Hash, r.Violations, r.Elapsed = c.world.Hash(), c.violations, c.world.Now()
	r.Latencies, r.Stable = c.latencies()
	r.Stats = map[string]gossip.Stats{}
	for _, h := range c.hosts {
		r.Stats[h.name] = h.core.Stats()
	}
	return r
}

// nextInterval returns the time until the next operation. As in Jepsen's generator "stagger", the
// time is uniformly distributed between 0 and twice the mean.
func (c *cluster) nextInterval() time.Duration {
	return time.Duration(c.clientRand.Float64() * 2 / c.Rate * float64(time.Second))
}

// runOperation performs an append or a read on a random node, and schedules the next operation.
func (c *cluster) runOperation() {
	now := c.world.Now()
	if now >= c.Busy {
		return
	}
	h := c.hosts[c.clientRand.IntN(len(c.hosts))]
	if h.up && !h.paused {
		c.operations++
		if c.operations%2 == 0 {
			c.recordRead(now, h.number)
		} else {
			h.append()
		}
	}
	c.world.After(c.nextInterval(), c.runOperation)
}

// Kill implements sim.Target.
func (c *cluster) Kill(node string, state sim.State) {
	h := c.byName[node]
	h.activeKills++
	if h.activeKills > 1 {
		return
	}
	h.kill(state)
}

// Start implements sim.Target.
func (c *cluster) Start(node string) {
	if h := c.byName[node]; h.activeKills > 0 {
		h.activeKills--
		if h.activeKills == 0 {
			h.start()
		}
	}
}

// Pause implements sim.Target.
func (c *cluster) Pause(node string) {
	h := c.byName[node]
	h.pauses++
	h.paused = true
}

// Resume implements sim.Target.
func (c *cluster) Resume(node string) {
	h := c.byName[node]
	h.pauses--
	if h.pauses == 0 {
		h.paused = false
		waiting := h.waiting
		h.waiting = nil
		for _, do := range waiting {
			do()
		}
	}
}

// Disk implements sim.Target.
func (c *cluster) Disk(node string, delay time.Duration, full bool) {
	h := c.byName[node]
	h.diskDelay, h.diskFull = max(delay, c.Options.Disk), full
}
