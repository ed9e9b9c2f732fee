package interpreter

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"time"

	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/rawjson"
	"dongne/full/maelstrom/sim"
)

// A Fault is an operation of the nemesis. It either starts one fault, or ends all faults of its
// kind.
type Fault struct {
	// F is the name of the operation in the history. A kill starts with "kill" and ends with
	// "start". A pause starts with "pause" and ends with "resume". Every other kind starts with
	// "start-KIND" and ends with "stop-KIND".
	F     string
	Kind  string // "partition", "kill", "pause", …
	Begin bool   // true if the operation starts a fault, and false if it ends faults
	// Cut is set for partitions. It maps each receiver to the senders that cannot reach it.
	Cut   sim.Cut         `json:",omitempty"`
	Nodes []string        `json:",omitempty"` // for kill, pause and clock: the affected nodes
	Value json.RawMessage // the value of the completion in the history

	// Probability and Delay set the severity of faults other than partitions, kills and pauses.
	// Probability is the chance that a message is affected. Delay is the extra latency of a message
	// or a disk write, or how far a clock jumps ahead.
	Probability float64       `json:",omitempty"`
	Delay       time.Duration `json:",omitempty"`
}

// A nemesis schedules faults. For each kind, it alternately starts and ends a fault, with gaps that
// are uniform in [0, 2·interval). The first fault of each kind starts immediately. If the nemesis
// has a script, it follows the script instead.
type nemesis struct {
	kindNames []string
	plans     []*faultPlan
	nodes     []string
	interval  time.Duration
	rng       *rand.Rand
	compat    bool
}

// A faultPlan schedules the next start or end for one kind of fault, or for one scripted fault.
type faultPlan struct {
	kind        string
	active      bool
	nextAt      time.Duration
	probability float64 // chosen once per run, so that some runs have mild faults and others severe ones
	maxDelay    time.Duration
	scripted    *ScriptedFault
}

// These constants limit the severity of faults.
const (
	minProbability, maxProbability = 0.05, 0.55
	maxMessageDelay                = 500 * time.Millisecond
	maxDiskDelay                   = 200 * time.Millisecond
	maxClockJump                   = 10 * time.Second
)

func (plan *faultPlan) randomDelay(rng *rand.Rand) time.Duration {
	return time.Millisecond + time.Duration(rng.Int64N(int64(plan.maxDelay))).Truncate(time.Millisecond)
}

func newNemesis(kinds, nodes []string, interval time.Duration, rng *rand.Rand, compat bool) *nemesis {
	n := &nemesis{kindNames: kinds, nodes: nodes, interval: interval, rng: rng, compat: compat}
	for _, name := range kinds {
		plan := &faultPlan{
			kind:        name,
			probability: minProbability + (maxProbability-minProbability)*rng.Float64(),
			maxDelay:    maxMessageDelay,
		}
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

// useScript replaces the random faults with the given ones.
func (n *nemesis) useScript(faults []ScriptedFault) {
	n.plans = nil
	for i := range faults {
		n.plans = append(n.plans, &faultPlan{
			kind:     faults[i].Kind,
			nextAt:   faults[i].At,
			scripted: &faults[i],
		})
	}
}

// earliestPlan returns the plan that is due next, or nil if there is none.
func (n *nemesis) earliestPlan() *faultPlan {
	if len(n.plans) == 0 {
		return nil
	}
	return slices.MinFunc(n.plans, func(a, b *faultPlan) int { return int(a.nextAt - b.nextAt) })
}

// nextFault returns the operation that starts or ends the plan's fault now, and schedules the
// plan's next change.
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

// stopAllFaults returns the operations that end every kind of fault.
func (n *nemesis) stopAllFaults() []Fault {
	var faults []Fault
	for _, name := range n.kindNames {
		faults = append(faults, n.stopFault(name))
	}
	return faults
}

// startFault returns an operation that starts a random fault of the plan's kind.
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

// Describe sets the Value of an operation that starts a fault. In the history, that value shows
// which nodes are affected.
func (f *Fault) Describe() {
	switch {
	case f.Cut != nil:
		cut := map[string][]string{} // omits the nodes that every sender can reach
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

// stopFault returns the operation that ends all faults of a kind.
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
	return rawjson.Marshal([]any{label, details})
}

// randomPartition picks one of Jepsen's four kinds of partition. In a small cluster, some kinds cut
// no link, and randomPartition then picks again. In compat mode it keeps such a partition, as
// upstream does.
func (n *nemesis) randomPartition() sim.Cut {
	for {
		c := sim.Partitions[n.rng.IntN(4)](n.rng, n.nodes)
		if n.compat || len(n.nodes) < 2 || !cutsNothing(c) {
			return c
		}
	}
}

// randomStorePartition separates some nodes from all services. For each of these nodes, the
// partition drops its requests, the replies to them, or both. A node that gets no reply cannot tell
// which message was dropped, so it does not know whether its write was applied.
func (n *nemesis) randomStorePartition() sim.Cut {
	// The third choice, 2, drops both.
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

// randomTargets picks the nodes that a fault affects. Like Jepsen's db package, it first picks one
// of six sizes: any number, one node, less than a third, a minority, a majority, or all nodes. It
// always returns at least one node.
func (n *nemesis) randomTargets() []string {
	shuffled := slices.Clone(n.nodes)
	n.rng.Shuffle(len(shuffled), func(i, j int) { shuffled[i], shuffled[j] = shuffled[j], shuffled[i] })
	count := len(shuffled)
	sizes := []int{1 + n.rng.IntN(count), 1, (count - 1) / 3, (count - 1) / 2, count/2 + 1, count}
	size := sizes[n.rng.IntN(len(sizes))]
	return slices.Sorted(slices.Values(shuffled[:max(1, size)]))
}
