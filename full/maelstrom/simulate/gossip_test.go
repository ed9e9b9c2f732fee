package simulate

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"dongne/full/internal/gossip"
	"dongne/full/internal/testsize"
	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/node"
	"dongne/full/maelstrom/sim"
)

// A gossipRun is a run of the broadcast node that also watches disks and messages, to check the
// rules that no client can observe:
//
//   - A node stores an entry only after everything that the entry's writer had stored.
//   - A node does not send or advertise an entry before it is durable.
//   - A node detects that its disk is an old copy, and never reports that of an intact disk.
//   - Soon after the last fault, a node sends nothing but one digest per tick.
type gossipRun struct {
	Schedule
	profile gossip.Profile
	quietAt time.Duration // when the nodes must have converged
	// These nodes lose some or all of their records when they restart. Unlike Schedule.Restored,
	// they may lose a value's only copy.
	forgetful []string
	erase     bool // they always lose all records
	// startNode starts a mutant. If it is nil, the nodes are correct.
	startNode func(node.Start, gossip.Profile) (node.Program, error)

	values          map[string]*spread
	hubs            map[string]bool // the nodes that have sent a batch as the hub
	messages, bytes int             // sent before quietAt; the bytes are those of chat's binary encoding
}

// A spread describes how one value reached the nodes.
type spread struct {
	causes          gossip.Vector // what its writer had stored before
	firstAt, lastAt time.Duration // when it was stored; lastAt ignores the forgetful nodes
}

type gossipProgram interface {
	node.Program
	node.DiskWriter
	node.Auditor
	Rollbacks() uint64
}

// play returns the outcome of the run, or an error for the first rule that was broken.
func (r *gossipRun) play() (Outcome, error) {
	if r.startNode == nil {
		r.startNode = node.StartBroadcast
	}
	r.values = map[string]*spread{}
	r.hubs = map[string]bool{}
	w, err := newWorld(&r.Schedule, node.Spec{})
	if err != nil {
		return Outcome{}, err
	}
	w.spec.New = func(s node.Start) (node.Program, error) { return r.start(w.hosts[s.ID], s) }
	outcome, err := w.run()
	if err != nil {
		return outcome, err
	}
	// Nodes that took two values for the same entry have equal vectors, but different reads.
	if finals := slices.Compact(finalValues(outcome.Ops)); len(finals) != 1 {
		return outcome, fmt.Errorf("the final reads differ: %q", finals)
	}
	if r.forgetful == nil && outcome.Strict == check.False {
		return outcome, fmt.Errorf("the run is invalid: %q", outcome.Reasons)
	}
	return outcome, w.audit()
}

func (r *gossipRun) start(h *host, s node.Start) (node.Program, error) {
	n := &watchedNode{run: r, host: h, durable: gossip.Vector{}}
	n.forgetful = slices.Contains(r.forgetful, h.name)
	if n.forgetful {
		kept := 0
		if !r.erase && h.diskRand.IntN(4) > 0 {
			kept = h.diskRand.IntN(len(h.records) + 1)
		}
		h.records = h.records[:kept]
		s.Disk = h.records
	}
	for _, record := range h.records {
		if e, _ := n.store(record); e.Origin.Node == h.name {
			n.newestRestored = max(n.newestRestored, e.Origin.Incarnation)
		}
	}
	program, err := r.startNode(s, r.profile)
	if err != nil {
		return nil, err
	}
	n.gossipProgram = program.(gossipProgram)
	return n, nil
}

// A watchedNode checks one process of a gossipRun.
type watchedNode struct {
	gossipProgram
	run            *gossipRun
	host           *host
	forgetful      bool
	durable        gossip.Vector
	newestRestored uint64 // the node's newest incarnation on its disk at the start, or 0
	idleMessages   int
}

// fail ends the run with an error.
func (n *watchedNode) fail(format string, args ...any) {
	err := fmt.Errorf("at %v, %s %s", n.host.now(), n.host.name, fmt.Sprintf(format, args...))
	n.host.err = cmp.Or(n.host.err, err)
}

// store checks the next record on the disk. isNew is true if no disk has had its value before.
func (n *watchedNode) store(record []byte) (e gossip.Entry, isNew bool) {
	e, err := gossip.ParseEntry(record)
	if err != nil {
		n.fail("wrote an invalid record: %v", err)
	}
	now := n.host.now()
	v, known := n.run.values[string(e.Data)]
	if !known {
		v = &spread{causes: n.durable.Clone(), firstAt: now, lastAt: now}
		n.run.values[string(e.Data)] = v
	}
	if !n.durable.Covers(v.causes) {
		n.fail("stored %s before its causes: it has %q, want %q", e.Data, n.durable, v.causes)
	}
	if !n.forgetful {
		v.lastAt = now
	}
	n.durable[e.Origin] = e.Seq
	return e, !known
}

func (n *watchedNode) Persisted(now time.Duration, count int) {
	for _, record := range n.host.records[len(n.host.records)-count:] {
		e, isNew := n.store(record)
		recovered := !isNew && e.Origin.Node == n.host.name
		detectable := n.newestRestored > 0 && e.Origin.Incarnation >= n.newestRestored
		if recovered && detectable && n.Rollbacks() == 0 {
			n.fail("got its own value %s back, but did not detect the rollback", e.Data)
		}
	}
	n.gossipProgram.Persisted(now, count)
}

func (n *watchedNode) Ready(now time.Duration) node.Output {
	if !n.forgetful && n.Rollbacks() > 0 {
		n.fail("detected a rollback that did not happen")
	}
	out := n.gossipProgram.Ready(now)
	for _, m := range out.Send {
		if body, isGossip := m.Body.(interface{ AppendBinary([]byte) []byte }); isGossip {
			n.checkMessage(now, body.AppendBinary(nil))
		}
	}
	return out
}

func (n *watchedNode) checkMessage(now time.Duration, data []byte) {
	m, err := gossip.ParseMessage(data)
	if err != nil {
		n.fail("sent an invalid message: %v", err)
	}
	isEarly := func(e gossip.Entry) bool { return e.Seq > n.durable[e.Origin] }
	if !n.durable.Covers(m.Vector) || slices.ContainsFunc(m.Entries, isEarly) {
		n.fail("sent %+v, but only %q is durable", m, n.durable)
	}
	if m.Hub {
		n.run.hubs[n.host.name] = true
	}
	idle := now - n.run.quietAt
	if idle < 0 {
		n.run.messages++
		n.run.bytes += len(data)
		return
	}
	if len(m.Entries) > 0 {
		n.fail("still sends entries")
	}
	n.idleMessages++
	if n.idleMessages > int(idle/n.run.profile.Tick)+2 {
		n.fail("has sent %d messages in %v, want one digest per tick", n.idleMessages, idle)
	}
}

// randomGossipRun derives the cluster, the topology and the faults of a short run from its seed.
func randomGossipRun(seed uint64) *gossipRun {
	rng := sim.Stream(seed, "scenario")
	nodes := 2 + rng.IntN(4)
	if rng.IntN(50) == 0 {
		nodes = 25
	}
	r := &gossipRun{Schedule: scheduleWithNodes("broadcast", nodes, seed), profile: gossip.LAN}
	switch rng.IntN(8) {
	case 0:
		r.profile.Topology = gossip.Tree
	case 1, 2:
		r.profile.Topology = gossip.Hub
		r.profile.HubInterval = 20 * time.Millisecond
		r.profile.Suspicion = 120 * time.Millisecond
		r.profile.Delay = time.Duration(rng.IntN(2)) * 15 * time.Millisecond
	case 3:
		r.profile.MessageBytes = 400 // a repair takes many messages
	}
	for _, kind := range []string{
		"partition", "one-way", "pause", "loss", "duplicate", "reorder", "slow", "slow-disk", "full-disk",
	} {
		if rng.IntN(5) == 0 {
			r.Kinds = append(r.Kinds, kind)
		}
	}
	if rng.IntN(2) == 0 {
		r.Kinds = append(r.Kinds, "kill")
		if rng.IntN(3) > 0 {
			r.forgetful = []string{r.Nodes[rng.IntN(nodes)]}
		}
	}
	distributions := []network.Distribution{network.Constant, network.Uniform, network.Exponential}
	r.LatencyDistribution = distributions[rng.IntN(3)]
	r.Latency = time.Duration(1+rng.IntN(12)) * time.Millisecond
	r.Disk = time.Duration(rng.IntN(4000)) * time.Microsecond
	r.Rate = 10 + 60*rng.Float64()
	r.TimeLimit = 2 * time.Second
	r.Timeout = 100 * time.Millisecond
	r.Interval = 400 * time.Millisecond
	// A message can arrive a second after the faults end. If it is from a killed process, the
	// receiver may ignore that node's new process for a while (see isRetired in package gossip).
	// After that, each node needs a round of digests.
	round := time.Duration(nodes+1) * r.profile.Tick
	converge := 2*time.Second + 16*r.profile.Tick + round
	r.quietAt = r.TimeLimit + converge
	r.Recovery = converge + time.Second + round
	return r
}

func TestGossipInvariants(t *testing.T) {
	for _, seed := range testsize.Seeds(t, 4, math.MaxInt) {
		for i := range uint64(5) {
			r := randomGossipRun(5*seed + i)
			first, err := r.play()
			if err != nil {
				t.Fatalf("DONGNE_SEED=%d: %v\n%d nodes, faults %q, forgetful %q, profile %+v",
					seed, err, len(r.Nodes), r.Kinds, r.forgetful, r.profile)
			}
			if again, _ := r.play(); again.Hash != first.Hash {
				t.Fatalf("DONGNE_SEED=%d: two runs have different traces, want the same", seed)
			}
		}
	}
}
