package simulate

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/internal/testsize"
	"dongne/maelstrom/check"
	"dongne/maelstrom/history"
	"dongne/maelstrom/network"
	"dongne/maelstrom/node"
	"dongne/maelstrom/raw"
	"dongne/maelstrom/workload"
)

// The built-in programs keep their promises with other arguments and on other networks too.
func TestProfiles(t *testing.T) {
	faults := []string{"partition", "kill", "loss"}
	for _, c := range []struct {
		workload, args string
		nodes          int
	}{
		{"broadcast", "--profile auto", 5}, {"broadcast", "--profile topology", 5}, {"broadcast", "--profile balanced", 5},
		{"broadcast", "--profile auto", 25}, {"broadcast", "--profile topology", 25},
		{"g-counter", "--store lin-kv", 5}, {"g-counter", "--staleness 0s --delay 0s", 5},
		{"pn-counter", "--store lin-kv", 5}, {"pn-counter", "--staleness 0s --delay 0s", 5},
		{"txn-list-append", "--store lin-kv", 5}, {"txn-list-append", "--delay 0s", 5},
	} {
		for seed := range uint64(testsize.Fewer(10)) {
			s := scheduleOf(c.workload, c.nodes, seed, faults...)
			s.Args = strings.Fields(c.args)
			if c.workload == "broadcast" { // all nodes agree within 5 s of the last fault
				s.Latency, s.Spread, s.Recovery = 100*time.Millisecond, network.Constant, 5*time.Second
			}
			if outcome := play(t, s); outcome.Ours != check.True {
				t.Errorf("%+v, seed %d: %q", c, seed, outcome.Reasons)
			}
		}
	}
}

// Without a disk, a kill may lose values that only its node had, but the nodes still agree.
func TestBroadcastWithoutDisk(t *testing.T) {
	spec, _ := node.Find("broadcast")
	diskless := node.Spec{New: func(s node.Start) (node.Program, error) {
		s.Durable = false
		return spec.New(s)
	}}
	for seed := range uint64(testsize.Fewer(10)) {
		s := schedule("broadcast", seed, "kill")
		outcome, err := s.Play(diskless)
		if err != nil || len(slices.Compact(finalValues(outcome.Ops))) != 1 {
			t.Errorf("seed %d: %v, final reads %q", seed, err, finalValues(outcome.Ops))
		}
	}
}

// finalValues returns the sorted elements of each final read.
func finalValues(ops []history.Op) (all []string) {
	for _, op := range ops {
		if op.Final && op.Type == history.OK {
			values := raw.Unmarshal[[]int](op.Value)
			slices.Sort(values)
			all = append(all, fmt.Sprint(values))
		}
	}
	return all
}

// A counter needs about one message between nodes and store for each request.
func TestCounterCost(t *testing.T) {
	for name, most := range map[string]float64{"g-counter": 1.1, "pn-counter": 1.5} {
		s := scheduleOf(name, 3, 1)
		s.Rate, s.Latency, s.Spread = 100, time.Millisecond, network.Constant
		outcome := play(t, s)
		perOp := float64(outcome.Journal.Servers.Sent) / float64(count(outcome.Ops, history.OK))
		if perOp > most || perOp < 0.2 || outcome.Ours != check.True {
			t.Errorf("%s: %.2f messages per request, want at most %v; %q", name, perOp, most, outcome.Reasons)
		}
	}
}

// The available profile replies as soon as its disk has written, even during a partition. It is
// read-committed, and all nodes agree after the last fault.
func TestAvailable(t *testing.T) {
	for seed := range uint64(testsize.Fewer(16)) {
		s := schedule("txn-rw-register", seed, "partition", "kill", "loss")
		s.Args, s.Rules.Models = []string{"--profile", "available"}, []string{"read-committed"}
		s.Options.Keys, s.Options.WritesMax, s.Timeout = 3, 1000, 2*s.Disk+1
		spec, _ := s.Spec()
		config, _ := s.config(spec)
		config.Interpreter.Workload.Final = workload.Invocation{F: "txn",
			Value: []byte(`[["r",0,null],["r",1,null],["r",2,null]]`)}
		run, results := judgeBy(t, config, s.Workload, s.Rules)
		finals := map[string]bool{}
		for _, op := range run.Ops {
			if op.Final && op.Type == history.OK {
				finals[string(op.Value)] = true
			}
		}
		if results.Ours != check.True || len(finals) != 1 || len(run.Findings) > 0 { // a late reply is a finding
			t.Errorf("seed %d: %q, final reads %v, findings %+v", seed, results.Reasons, finals, run.Findings)
		}
	}
}
