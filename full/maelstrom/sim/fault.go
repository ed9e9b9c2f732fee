package sim

import (
	"math/rand/v2"
	"slices"
	"time"
)

// A Kind is a type of fault.
type Kind uint8

// These are the kinds of faults. The comments refer to the fields of Fault.
const (
	Partition   Kind = iota // messages on the links in Cut are lost
	Loss                    // each message is lost with Probability
	Duplication             // each message is duplicated with Probability
	Reordering              // with Probability, a message is delayed by up to Delay
	Slowness                // with Probability, a message is delayed by exactly Delay
)

// A Fault is a failure of the network. It lasts from [Network.Begin] until [Network.End].
type Fault struct {
	Kind        Kind
	Cut         Cut
	Probability float64
	Delay       time.Duration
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
