// Package suite implements maelstrom check, which tests the code behind chat and pay under network
// partitions. gossip.go, log.go and ledger.go define the three checks.
//
// Each check has simulated runs and one real run. The simulated runs (simulate.go) use fixed seeds
// and virtual time, so they do the same work on any machine. They find most of the bugs. The real
// run (processes.go) runs the same code in separate processes, with a few fixed partitions that are
// easy for a reader to follow. summary.go describes the results.
package suite

import (
	"math/rand/v2"
	"time"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/interpreter"
	"dongne/full/maelstrom/sim"
	"dongne/full/maelstrom/simulate"
)

// Seeds is the number of simulated runs of each check. They use the seeds 1 to Seeds.
const Seeds = 300

// store is the key-value service that holds pay's log in the real runs.
const store = "seq-kv"

// A Check tests one part of a service with a built-in node.
type Check struct {
	Service string // "chat" or "pay"
	Part    string // "gossip", "log" or "ledger"

	workload         string
	nodes            int
	args             []string // command-line arguments of each node
	rules            check.Options
	kinds            []string                    // kinds of faults
	realFaults       []interpreter.ScriptedFault // the faults of the real run
	source           string                      // the file under test that a reader should start with
	note             string
	describeVerified func(*history.Run) []string // lists the properties that a valid run has verified
	// vary changes the parts of a simulated run that are specific to this check, such as the
	// nodes' arguments.
	vary func(*rand.Rand, *simulate.Schedule)
}

// All returns the checks in the order in which they are reported.
func All() []Check { return []Check{gossipCheck(), logCheck(), ledgerCheck()} }

// cutAt returns a partition that starts at the given second and lasts for four seconds.
func cutAt(second time.Duration, kind string, cut sim.Cut) interpreter.ScriptedFault {
	fault := interpreter.Fault{F: "start-" + kind, Kind: kind, Begin: true, Cut: cut}
	fault.Describe()
	return interpreter.ScriptedFault{At: second * time.Second, For: 4 * time.Second, Fault: fault}
}

// bothWays returns the cut that drops all messages between two groups.
func bothWays(a, b []string) sim.Cut {
	cut := sim.Cut{}
	for _, name := range a {
		cut[name] = b
	}
	for _, name := range b {
		cut[name] = a
	}
	return cut
}

// Name returns a name such as "chat's gossip".
func (c Check) Name() string { return c.Service + "'s " + c.Part }
