package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// A Kind is a type of fault.
type Kind uint8

// These are the kinds of faults. The comments refer to the fields of Fault. The network faults come
// first, up to and including Slowness.
const (
	Partition   Kind = iota // messages on the links in Cut are lost
	Loss                    // each message is lost with Probability
	Duplication             // each message is duplicated with Probability
	Reordering              // with Probability, a message is delayed by up to Delay
	Slowness                // with Probability, a message is delayed by exactly Delay
	Pause                   // Nodes are suspended, and their input waits
	Kill                    // Nodes are killed, and restart when the fault ends; see State
	SlowDisk                // every write on Nodes takes Delay
	FullDisk                // every write on Nodes fails
)

var kindNames = [...]string{
	"partition", "loss", "duplication", "reordering", "slowness", "pause", "kill", "slow disk", "full disk",
}

func (k Kind) String() string { return kindNames[k] }

// A State describes the disk of a killed node when it restarts.
type State uint8

const (
	Kept       State = iota // all durable data, and a prefix of the writes in progress
	Lost                    // empty
	RolledBack              // a prefix of the durable data, as if restored from an old backup
)

var stateNames = [...]string{"kept", "lost", "rolled back"}

func (s State) String() string { return stateNames[s] }

// A Fault is a failure that starts at the time At and lasts for the duration For.
type Fault struct {
	At, For time.Duration
	Kind    Kind
	// Nodes lists the affected nodes. A network fault affects the messages from or to them, or all
	// messages if Nodes is nil.
	Nodes       []string
	Cut         Cut
	State       State
	Probability float64
	Delay       time.Duration
}

// End returns the time at which the fault ends.
func (f Fault) End() time.Duration { return f.At + f.For }

// String describes the fault in one line.
func (f Fault) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%v for %v: %v", f.At, f.For, f.Kind)
	if f.Kind == Kill {
		fmt.Fprintf(&b, ", state %v", f.State)
	}
	if f.Kind == Partition {
		fmt.Fprintf(&b, " %v", map[string][]string(f.Cut))
	}
	if f.Nodes != nil {
		fmt.Fprintf(&b, " of %v", f.Nodes)
	}
	if f.Probability > 0 {
		fmt.Fprintf(&b, ", probability %.2f", f.Probability)
	}
	if f.Delay > 0 {
		fmt.Fprintf(&b, ", delay %v", f.Delay)
	}
	return b.String()
}

func (f Fault) affects(from, to string) bool {
	return f.Nodes == nil || slices.Contains(f.Nodes, from) || slices.Contains(f.Nodes, to)
}

// A Target applies the faults that affect nodes rather than the network. Faults may overlap, so a
// Target must count the kills and pauses of each node.
type Target interface {
	Kill(node string, state State)
	Start(node string)
	Pause(node string)
	Resume(node string)
	// Disk sets how long the node's writes take from now on, and whether they fail.
	Disk(node string, delay time.Duration, full bool)
}

// Inject schedules the start and the end of each fault.
func Inject(w *World, n *Network, t Target, faults []Fault) {
	for i := range faults {
		f := &faults[i]
		w.At(f.At, func() {
			w.Note("fault", f.Kind.String(), "", []byte(f.String()))
			startFault(n, t, f)
		})
		w.At(f.End(), func() {
			w.Note("heal", f.Kind.String(), "", nil)
			stopFault(n, t, f)
		})
	}
}

func startFault(n *Network, t Target, f *Fault) {
	if f.Kind <= Slowness {
		n.Begin(f)
		return
	}
	for _, node := range f.Nodes {
		switch f.Kind {
		case Pause:
			t.Pause(node)
		case Kill:
			t.Kill(node, f.State)
		case SlowDisk, FullDisk:
			t.Disk(node, f.Delay, f.Kind == FullDisk)
		}
	}
}

func stopFault(n *Network, t Target, f *Fault) {
	if f.Kind <= Slowness {
		n.End(f)
		return
	}
	for _, node := range f.Nodes {
		switch f.Kind {
		case Pause:
			t.Resume(node)
		case Kill:
			t.Start(node)
		case SlowDisk, FullDisk:
			t.Disk(node, 0, false)
		}
	}
}

// A Cut describes a partition. It maps each receiver to the senders whose messages do not reach it.
type Cut map[string][]string

// cutBetween cuts every link between the two sides, in both directions.
func cutBetween(a, b []string) Cut {
	c := Cut{}
	for _, node := range a {
		c[node] = slices.Clone(b)
	}
	for _, node := range b {
		c[node] = slices.Clone(a)
	}
	return c
}

func shuffled(r *rand.Rand, nodes []string) []string {
	s := slices.Clone(nodes)
	r.Shuffle(len(s), func(i, j int) { s[i], s[j] = s[j], s[i] })
	return s
}

// Partitions lists the functions that generate a partition. The first four are the partitions of
// Jepsen's nemesis (jepsen/nemesis/combined.clj), and the last one cuts a link in one direction.
var Partitions = []func(*rand.Rand, []string) Cut{
	CutOne, CutMinorityThird, CutMajority, CutMajoritiesRing, CutOneWay,
}

// CutOne separates one node from all others.
func CutOne(r *rand.Rand, nodes []string) Cut {
	s := shuffled(r, nodes)
	return cutBetween(s[:min(1, len(s))], s[min(1, len(s)):])
}

// CutMinorityThird separates ⌊(n-1)/3⌋ nodes from the others. With three or fewer nodes, it cuts
// nothing.
func CutMinorityThird(r *rand.Rand, nodes []string) Cut {
	s := shuffled(r, nodes)
	k := max(0, len(s)-1) / 3
	return cutBetween(s[:k], s[k:])
}

// CutMajority separates ⌊n/2⌋ nodes from the others.
func CutMajority(r *rand.Rand, nodes []string) Cut {
	s := shuffled(r, nodes)
	return cutBetween(s[:len(s)/2], s[len(s)/2:])
}

// CutOneWay cuts one direction of the link between two random nodes.
func CutOneWay(r *rand.Rand, nodes []string) Cut {
	if len(nodes) < 2 {
		return Cut{}
	}
	s := shuffled(r, nodes)
	return Cut{s[0]: {s[1]}}
}

// CutMajoritiesRing lets every node receive from a majority, and from a different majority where
// possible.
//
// If there are at most five nodes, they are arranged in a ring, and each node receives only from
// the ⌊n/2⌋+1 consecutive nodes around it, counting itself. With three nodes, each node therefore
// receives from only one neighbor. If there are more than five nodes, links are added at random,
// least connected nodes first, until each node reaches a majority.
func CutMajoritiesRing(r *rand.Rand, nodes []string) Cut {
	n := len(nodes)
	majority := n/2 + 1
	// reachable maps each node to the nodes that it receives from, including itself.
	reachable := map[string][]string{}
	s := shuffled(r, nodes)
	if n <= 5 {
		for i := range s {
			window := make([]string, 0, majority)
			for k := range majority {
				window = append(window, s[(i+k)%n])
			}
			reachable[window[majority/2]] = window
		}
	} else {
		for _, node := range s {
			reachable[node] = []string{node}
		}
		for {
			a := leastConnected(r, s, reachable, nil)
			if len(reachable[a]) >= majority {
				break
			}
			b := leastConnected(r, s, reachable, reachable[a])
			reachable[a] = append(reachable[a], b)
			reachable[b] = append(reachable[b], a)
		}
	}
	c := Cut{}
	for _, node := range nodes {
		for _, other := range nodes {
			if !slices.Contains(reachable[node], other) {
				c[node] = append(c[node], other)
			}
		}
	}
	return c
}

// leastConnected returns a random node among those that have the fewest links and are not excluded.
// It returns "" if there is none.
func leastConnected(
	r *rand.Rand, nodes []string, reachable map[string][]string, excluded []string,
) string {
	var best []string
	for _, node := range nodes {
		if slices.Contains(excluded, node) {
			continue
		}
		if len(best) > 0 && len(reachable[node]) < len(reachable[best[0]]) {
			best = best[:0]
		}
		if len(best) == 0 || len(reachable[node]) == len(reachable[best[0]]) {
			best = append(best, node)
		}
	}
	if len(best) == 0 {
		return ""
	}
	return best[r.IntN(len(best))]
}
