// Package suite implements maelstrom check, which tests the code behind chat and pay under network
// partitions. This file defines the three checks.
//
// Each check has two parts. The simulated part (simulate.go) runs fixed seeds in virtual time. It
// finds the bugs, and does the same work on any machine. The real part (processes.go) runs the same
// code as processes, under partitions that are easy to follow. summary.go describes the results.
package suite

import (
	"fmt"
	"time"

	"dongne/internal/sim"
	"dongne/maelstrom/check"
	"dongne/maelstrom/history"
	"dongne/maelstrom/interpreter"
	"dongne/maelstrom/network"
	"dongne/maelstrom/simulate"
	"dongne/maelstrom/workload"
)

// Seeds is the number of simulated runs of each check. They use the seeds 1 to Seeds.
const Seeds = 100

const store = "seq-kv"

// A Check tests one part of a service with a built-in node.
type Check struct {
	Service string // "chat" or "pay"
	Part    string // "gossip", "log" or "ledger"

	workload string
	nodes    int
	args     []string // of each node
	rules    check.Options
	kinds    []string             // of faults
	strikes  []interpreter.Strike // the faults of the real run
	source   string               // the file to read first
	note     string
	verified func(*history.Run) []string // describes a valid run
}

// All returns the checks in the order in which they are reported.
func All() []Check {
	payKinds := []string{"partition", "store-partition"}
	payStrikes := []interpreter.Strike{
		cutAt(1, "partition", bothWays([]string{"n2"}, []string{"n0", "n1"})),
		cutAt(6, "store-partition", sim.Cut{"n0": {store}}), // writes are applied, but replies are lost
		cutAt(11, "store-partition", bothWays([]string{"n0", "n1"}, []string{store})),
	}
	return []Check{{
		Service: "chat", Part: "gossip",
		workload: "broadcast",
		nodes:    5,
		args:     []string{"--profile", "lan"}, // as in chat
		rules:    check.Options{Causal: true},
		kinds:    []string{"partition"},
		strikes: []interpreter.Strike{
			cutAt(1, "partition", bothWays([]string{"n4"}, []string{"n0", "n1", "n2", "n3"})),
			cutAt(6, "partition", bothWays([]string{"n0", "n1"}, []string{"n2", "n3", "n4"})),
			cutAt(11, "partition", bothWays([]string{"n0"}, []string{"n3", "n4"})), // n1 and n2 reach all
		},
		source:   "internal/gossip/antientropy.go",
		verified: verifiedBroadcast,
	}, {
		Service: "pay", Part: "log",
		workload: "g-counter",
		nodes:    3,
		args:     []string{"--staleness", "0s"},
		rules:    check.Options{Fresh: true, LoggedOnce: true},
		kinds:    payKinds,
		strikes:  payStrikes,
		source:   "internal/sharedlog/replica.go",
		note:     "Here the log is stored in seq-kv. Pay itself stores it in files or a database.",
		verified: verifiedCounter,
	}, {
		Service: "pay", Part: "ledger",
		workload: "bank",
		nodes:    3,
		kinds:    payKinds,
		strikes:  payStrikes,
		source:   "pay/ledger/move.go",
		verified: verifiedBank,
	}}
}

// cutAt returns a partition that starts at the given second and lasts for four seconds.
func cutAt(second time.Duration, kind string, cut sim.Cut) interpreter.Strike {
	fault := interpreter.Fault{F: "start-" + kind, Kind: kind, Begin: true, Cut: cut}
	fault.Describe()
	return interpreter.Strike{At: second * time.Second, For: 4 * time.Second, Fault: fault}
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

// schedule returns the settings of a simulated run. The real run starts from them too.
func (c Check) schedule(seed uint64) (simulate.Schedule, error) {
	const rate, clientsPerNode = 50, 2
	var nodes []string
	for i := range c.nodes {
		nodes = append(nodes, fmt.Sprint("n", i))
	}
	clients := clientsPerNode * c.nodes
	topology, err := workload.Topology("total", nodes)
	return simulate.Schedule{
		Workload:    c.workload,
		Args:        c.args,
		Nodes:       nodes,
		Options:     workload.Options{Nodes: c.nodes, Concurrency: clients, Rate: rate, Topology: topology},
		Rules:       c.rules,
		Seed:        seed,
		Concurrency: clients,
		Rate:        rate,
		TimeLimit:   10 * time.Second,
		Timeout:     5 * time.Second,
		Recovery:    3 * time.Second,
		Kinds:       c.kinds,
		Interval:    time.Second,
		Latency:     10 * time.Millisecond,
		Spread:      network.Exponential,
		Disk:        500 * time.Microsecond,
	}, err
}
