package suite

import (
	"math/rand/v2"
	"time"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/interpreter"
	"dongne/full/maelstrom/simulate"
)

func gossipCheck() Check {
	return Check{
		Service: "chat", Part: "gossip",
		workload: "broadcast",
		nodes:    5,
		args:     []string{"--profile", "lan"}, // as in chat
		rules:    check.Options{Causal: true},
		kinds:    []string{"partition"},
		realFaults: []interpreter.ScriptedFault{
			cutAt(1, "partition", bothWays([]string{"n4"}, []string{"n0", "n1", "n2", "n3"})),
			cutAt(6, "partition", bothWays([]string{"n0", "n1"}, []string{"n2", "n3", "n4"})),
			cutAt(11, "partition", bothWays([]string{"n0"}, []string{"n3", "n4"})), // n1 and n2 reach all
		},
		source:           "internal/gossip/antientropy.go",
		describeVerified: verifiedBroadcast,
		vary:             varyGossip,
	}
}

// varyGossip randomly adds small message limits, more kinds of faults, and restarts from old
// backups to a simulated run.
func varyGossip(rng *rand.Rand, s *simulate.Schedule) {
	// When a peer receives a new value, it notices that it has missed earlier ones and fetches
	// them. That can hide a bug in the periodic repair (anti-entropy), so only half of the runs end
	// with writes.
	s.FinalWrites = rng.IntN(2) == 0
	s.Timeout = 100 * time.Millisecond // clients soon return to a node that was killed
	s.Recovery = 5 * time.Second
	s.Disk = pick(rng, s.Disk, 20*time.Millisecond)
	if rng.IntN(3) == 0 {
		// Restart one node from old backups. Frequent faults and a high rate make it likely that
		// the node gets new writes while it is still fetching its own lost entries from its peers.
		s.Restored = s.Nodes[0]
		s.Rules.Causal = false // a restored node can forget values that it has already returned
		s.Kinds = []string{"kill", pick(rng, "loss", "partition")}
		s.Interval = pick(rng, 200*time.Millisecond, 500*time.Millisecond)
		s.Rate = pick(rng, 3.0, 10, 20) * float64(len(s.Nodes))
	}
	if s.Restored != "" || rng.IntN(3) == 0 { // small messages make a repair take many steps
		s.Args = append(s.Args, "--message-bytes", pick(rng, "100", "500"))
		s.Recovery = 15 * time.Second
	}
	for _, kind := range []string{"one-way", "duplicate", "reorder", "slow-disk", "full-disk"} {
		if rng.IntN(4) == 0 {
			s.Kinds = append(s.Kinds, kind)
		}
	}
}

func verifiedBroadcast(run *history.Run) []string {
	ok := countOK(run)
	return []string{
		"every node ended with all " + units.Count(ok["broadcast"], "acknowledged value"),
		"none of " + units.Count(ok["read"], "read") + " had a value without its predecessors (causal order)",
	}
}
