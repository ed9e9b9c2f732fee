package interpreter

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"time"

	"dongne/internal/sim"
	"dongne/maelstrom/network"
	"dongne/maelstrom/raw"
)

// A Fault is what the nemesis wants done: one thing begins, or all of its kind end.
type Fault struct {
	F     string // "start-partition", "stop-partition", "kill", "start", "pause", "resume", or start- and stop- of another kind
	Kind  string // "partition", "kill", "pause", …
	Begin bool
	Cut   sim.Cut         `json:",omitempty"` // partition, store-partition, one-way: receiver → senders that it does not hear
	Nodes []string        `json:",omitempty"` // kill, pause, clock: whom it hits
	Value json.RawMessage // what the history says when it is done

	// How bad the others are: how likely it is that a message is hit, and how late it is, a disk how slow, a clock how far ahead.
	Probability float64       `json:",omitempty"`
	Delay       time.Duration `json:",omitempty"`
}

// A nemesis plans faults: of each kind one begins and ends in turn, at gaps that are uniform in [0, 2·interval). The
// first begins at once. With a script it does what that says. It is pure.
type nemesis struct {
	kindNames []string // of all kinds
	plans     []*faultPlan
	nodes     []string
	interval  time.Duration
	rng       *rand.Rand
	compat    bool
}

// faultPlan is what comes next of a kind, or of a single fault of the script.
type faultPlan struct {
	kind        string
	active      bool
	nextAt      time.Duration
	probability float64 // of all its faults in a run, so that some runs have a little of it and some a lot
	maxDelay    time.Duration
	scripted    *ScriptedFault
}

// The worst that a fault does.
const (
	minProbability, maxProbability = 0.05, 0.55
	maxMessageDelay                = 500 * time.Millisecond // of messages
	maxDiskDelay                   = 200 * time.Millisecond
	maxClockJump                   = 10 * time.Second
)

func (plan *faultPlan) randomDelay(rng *rand.Rand) time.Duration {
	return time.Millisecond + time.Duration(rng.Int64N(int64(plan.maxDelay))).Truncate(time.Millisecond)
}

func newNemesis(kinds, nodes []string, interval time.Duration, rng *rand.Rand, compat bool) *nemesis {
	n := &nemesis{kindNames: kinds, nodes: nodes, interval: interval, rng: rng, compat: compat}
	for _, name := range kinds {
		plan := &faultPlan{kind: name, probability: minProbability + (maxProbability-minProbability)*rng.Float64(), maxDelay: maxMessageDelay}
		switch name {
		case "slow-disk":
			plan.maxDelay = maxDiskDelay
		case "clock":
			plan.maxDelay = maxClockJump
		}
		n.plans = append(n.plans, plan)
	}
	return n
}

// useScript makes the nemesis do what the strikes say, and nothing else.
func (n *nemesis) useScript(faults []ScriptedFault) {
	n.plans = nil
	for i := range faults {
		n.plans = append(n.plans, &faultPlan{kind: faults[i].Kind, nextAt: faults[i].At, scripted: &faults[i]})
	}
}

// earliestPlan returns the kind whose turn comes next; nil if there is none.
func (n *nemesis) earliestPlan() *faultPlan {
	if len(n.plans) == 0 {
		return nil
	}
	return slices.MinFunc(n.plans, func(a, b *faultPlan) int { return int(a.nextAt - b.nextAt) })
}

// nextFault returns the fault of the kind whose turn it is, and plans the one after it.
func (n *nemesis) nextFault(plan *faultPlan) Fault {
	plan.active = !plan.active
	if s := plan.scripted; s != nil {
		if plan.active && s.For > 0 {
			plan.nextAt += s.For
			return s.Fault
		}
		plan.nextAt = network.Never
		if plan.active {
			return s.Fault
		}
		return n.stopFault(plan.kind)
	}
	plan.nextAt += time.Duration(n.rng.Int64N(max(1, 2*int64(n.interval))))
	if plan.active {
		return n.startFault(plan)
	}
	return n.stopFault(plan.kind)
}

// stopAllFaults returns what ends everything that may still be going on.
func (n *nemesis) stopAllFaults() []Fault {
	var faults []Fault
	for _, name := range n.kindNames {
		faults = append(faults, n.stopFault(name))
	}
	return faults
}

func (n *nemesis) startFault(plan *faultPlan) Fault {
	f := Fault{Kind: plan.kind, Begin: true, F: "start-" + plan.kind}
	switch plan.kind {
	case "partition":
		f.Cut = n.randomPartition()
	case "store-partition":
		f.Cut = n.randomStorePartition()
	case "one-way":
		f.Cut = sim.CutOneWay(n.rng, n.nodes)
	case "kill", "pause":
		f.F, f.Nodes = plan.kind, n.randomTargets()
	case "clock":
		f.Nodes, f.Delay = n.randomTargets(), plan.randomDelay(n.rng)
	default:
		f.Probability, f.Delay = plan.probability, plan.randomDelay(n.rng)
	}
	f.Describe()
	return f
}

// Describe sets what the history says of a fault that begins, by whom it hits.
func (f *Fault) Describe() {
	switch {
	case f.Cut != nil:
		cut := map[string][]string{} // of those that are cut off from anybody
		for node, from := range f.Cut {
			if len(from) > 0 {
				cut[node] = slices.Sorted(slices.Values(from))
			}
		}
		f.Value = historyValue("isolated", cut)
	case f.Kind == "kill":
		f.Value = historyValue("killed", f.Nodes)
	case f.Kind == "pause":
		f.Value = historyValue("paused", f.Nodes)
	case f.Nodes != nil:
		f.Value = historyValue("started", f.Nodes)
	default:
		f.Value = historyValue("started", f.Kind)
	}
}

func (n *nemesis) stopFault(kind string) Fault {
	f := Fault{Kind: kind, F: "stop-" + kind}
	switch kind {
	case "partition":
		f.Value = json.RawMessage(`"network-healed"`)
	case "kill":
		f.F, f.Value = "start", historyValue("started", n.nodes)
	case "pause":
		f.F, f.Value = "resume", historyValue("resumed", n.nodes)
	default:
		f.Value = historyValue("stopped", kind)
	}
	return f
}

func historyValue(label string, details any) json.RawMessage {
	return raw.Marshal([]any{label, details})
}

// randomPartition draws one of Jepsen's four partitions. Upstream also draws those that cut nothing in so small a cluster.
func (n *nemesis) randomPartition() sim.Cut {
	for {
		c := sim.Partitions[n.rng.IntN(4)](n.rng, n.nodes)
		if n.compat || len(n.nodes) < 2 || !cutsNothing(c) {
			return c
		}
	}
}

// randomStorePartition separates some nodes from all services. Each of these nodes loses its requests, the
// replies to them, or both. A node that gets no reply cannot tell which, so it does not know whether
// its write was applied.
func (n *nemesis) randomStorePartition() sim.Cut {
	const requestsOnly, repliesOnly, choices = 0, 1, 3
	c := sim.Cut{}
	for _, node := range n.randomTargets() {
		lost := n.rng.IntN(choices)
		for _, service := range network.ServiceNames() {
			if lost != repliesOnly {
				c[service] = append(c[service], node)
			}
			if lost != requestsOnly {
				c[node] = append(c[node], service)
			}
		}
	}
	return c
}

func cutsNothing(c sim.Cut) bool {
	for _, from := range c {
		if len(from) > 0 {
			return false
		}
	}
	return true
}

// randomTargets draws whom a kill or a pause hits: as Jepsen's db package, a random set, one, a third, a minority, a majority,
// or all, but never nobody.
func (n *nemesis) randomTargets() []string {
	shuffled := slices.Clone(n.nodes)
	n.rng.Shuffle(len(shuffled), func(i, j int) { shuffled[i], shuffled[j] = shuffled[j], shuffled[i] })
	count := len(shuffled)
	size := []int{1 + n.rng.IntN(count), 1, (count - 1) / 3, (count - 1) / 2, count/2 + 1, count}[n.rng.IntN(6)]
	return slices.Sorted(slices.Values(shuffled[:max(1, size)]))
}
