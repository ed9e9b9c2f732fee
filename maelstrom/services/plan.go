package services

import (
	"math/rand/v2"
	"slices"
	"time"

	"dongne/internal/sim"
)

// minDelay and maxDelay bound for how long bytes are held, one way. Requests give up after requestTimeout.
const (
	minDelay = 50 * time.Millisecond
	maxDelay = 800 * time.Millisecond
)

// Kinds of faults. Each has an operation that begins it and one that ends it, everywhere.
const (
	partition    = "partition"
	kill         = "kill"
	pause        = "pause"
	delay        = "delay"
	clock        = "clock"
	storeFull    = "store-full"
	storeRestart = "store-restart"
	restore      = "restore"
)

var faultOperations = map[string][2]string{
	partition:    {"start-partition", "stop-partition"},
	kill:         {"kill", "start"},
	pause:        {"pause", "resume"},
	delay:        {"start-delay", "stop-delay"},
	clock:        {"set-clocks", "reset-clocks"},
	storeFull:    {"fill-store", "free-store"},
	storeRestart: {"start-store-restart", "stop-store-restart"},
	restore:      {"copy-folders", "restore-folders"},
}

// A step is one operation of the nemesis.
type step struct {
	at          time.Duration // since the start of the run
	operation   string
	cut         sim.Cut       // of a partition
	blackhole   bool          // whether its links swallow bytes; otherwise connections are closed and refused
	nodes       []string      // whom it hits, sorted
	delay       time.Duration // of every byte to and from them
	clockOffset time.Duration // by which theirs are ahead
}

// clockOffsets are how wrong a clock is set: by a time zone, either way. Beyond a day chat may take a retry for a new request.
var clockOffsets = []time.Duration{9 * time.Hour, -9 * time.Hour}

// planFaults draws what the nemesis does before limit. Every kind begins and ends in turn, a time between 0 and twice the
// interval apart; the first time within one interval. The nodes are those of the service and, as a group of their own, those
// of its storage; a partition cuts one of the links that there are at least. The same seed makes the same plan.
func planFaults(seed uint64, kinds []string, groups [][]string, linked func(from, to string) bool, interval, limit time.Duration) []step {
	var steps []step
	for _, kind := range kinds {
		rng := sim.Stream(seed, "nemesis "+kind)
		gap := func(max time.Duration) time.Duration { return time.Duration(rng.Float64() * float64(max)) }
		begin := true
		for at := gap(interval); at < limit; at += gap(2 * interval) {
			s := step{at: at, operation: faultOperations[kind][1]}
			if begin {
				s = randomFault(rng, kind, groups, linked)
				s.at = at
			}
			steps = append(steps, s)
			begin = !begin
		}
	}
	slices.SortStableFunc(steps, func(a, b step) int { return int(a.at - b.at) })
	return steps
}

func randomFault(rng *rand.Rand, kind string, groups [][]string, linked func(from, to string) bool) step {
	s := step{operation: faultOperations[kind][0]}
	switch kind {
	case partition:
		for !cutsAnyLink(s.cut, linked) { // of three nodes there is no minority third; CutOne always cuts
			s.cut = sim.Partitions[rng.IntN(len(sim.Partitions))](rng, slices.Concat(groups...))
		}
		s.blackhole = rng.IntN(2) == 0
	case delay:
		s.nodes = randomNodes(rng, groups)
		s.delay = minDelay + time.Duration(rng.Int64N(int64(maxDelay-minDelay)))
	case storeFull, storeRestart:
	case clock:
		s.nodes, s.clockOffset = []string{groups[0][rng.IntN(len(groups[0]))]}, clockOffsets[rng.IntN(len(clockOffsets))]
	case restore:
		s.nodes = randomNodes(rng, groups[:1])
	default:
		s.nodes = randomNodes(rng, groups)
	}
	return s
}

// cutsAnyLink says whether any link is cut, in one of its directions.
func cutsAnyLink(c sim.Cut, linked func(from, to string) bool) bool {
	for to, senders := range c {
		if slices.ContainsFunc(senders, func(from string) bool { return linked(from, to) || linked(to, from) }) {
			return true
		}
	}
	return false
}

// randomNodes gives one node, a minority, a majority or all; of one group, or of each of several.
func randomNodes(rng *rand.Rand, groups [][]string) []string {
	if len(groups) > 1 {
		if group := rng.IntN(len(groups) + 1); group < len(groups) {
			groups = groups[group : group+1]
		}
	}
	var chosen []string
	for _, nodes := range groups {
		n := len(nodes)
		count := []int{1, max(1, (n-1)/2), n/2 + 1, n}[rng.IntN(4)]
		for _, i := range rng.Perm(n)[:count] {
			chosen = append(chosen, nodes[i])
		}
	}
	slices.Sort(chosen)
	return chosen
}
