package simulate

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"dongne/full/internal/testsize"
	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/node"
	"dongne/full/maelstrom/rawjson"
	"dongne/full/maelstrom/workload"
)

// Without a disk, killing a node can lose the values that no other node has yet. All nodes must
// still agree at the end.
func TestBroadcastWithoutDisk(t *testing.T) {
	spec, _ := node.Find("broadcast")
	diskless := node.Spec{New: func(s node.Start) (node.Program, error) {
		s.Durable = false
		return spec.New(s)
	}}
	for _, seed := range testsize.Seeds(t, 1, 10) {
		finals := finalValues(playWith(t, schedule("broadcast", seed, "kill"), diskless).Ops)
		if len(slices.Compact(finals)) != 1 {
			t.Errorf("seed %d: final reads = %q, want them all equal", seed, finals)
		}
	}
}

// finalValues returns the sorted elements of each final read.
func finalValues(ops []history.Op) (all []string) {
	for _, op := range ops {
		if op.Final && op.Type == history.OK {
			values := rawjson.Unmarshal[[]int](op.Value)
			slices.Sort(values)
			all = append(all, fmt.Sprint(values))
		}
	}
	return all
}

// A counter needs about one internal message per client request. Internal messages are those
// between nodes, and those to or from the store.
func TestCounterCost(t *testing.T) {
	for name, maxPerOp := range map[string]float64{"g-counter": 1.1, "pn-counter": 1.5} {
		s := scheduleWithNodes(name, 3, 1)
		s.Rate, s.Latency, s.LatencyDistribution = 100, time.Millisecond, network.Constant
		outcome := play(t, s)
		perOp := float64(outcome.Journal.Servers.Sent) / float64(countOps(outcome.Ops, history.OK))
		if perOp > maxPerOp || perOp < 0.2 || outcome.Strict != check.True {
			t.Errorf("%s: %.2f messages per request, want at most %v; %q",
				name, perOp, maxPerOp, outcome.Reasons)
		}
	}
}

// With --profile available, a node replies as soon as it has written to its disk, even during a
// partition. The transactions are read-committed, and all nodes agree after the last fault.
func TestAvailableProfileIsReadCommittedAndConverges(t *testing.T) {
	spec, _ := node.Find("txn-rw-register")
	for _, seed := range testsize.Seeds(t, 1, 10) {
		s := schedule("txn-rw-register", seed, "partition", "kill", "loss")
		s.Args, s.Rules.Models = []string{"--profile", "available"}, []string{"read-committed"}
		s.Options.Keys, s.Options.MaxWritesPerKey = 3, 1000
		s.Timeout = 2*s.Disk + 1 // enough for the disk write in progress and the next one
		run := playModified(t, s, spec, func(w *world) {
			w.interpConfig.Workload.Final = workload.Invocation{
				F: "txn", Value: []byte(`[["r",0,null],["r",1,null],["r",2,null]]`),
			}
		})
		finals := map[string]bool{}
		for _, op := range run.Ops {
			if op.Final && op.Type == history.OK {
				finals[string(op.Value)] = true
			}
		}
		if run.Strict != check.True || len(finals) != 1 || len(run.Findings) > 0 { // a late reply is a finding
			t.Errorf("seed %d: got reasons %q, final reads %v, findings %+v; "+
				"want a valid run with equal final reads and no findings",
				seed, run.Reasons, finals, run.Findings)
		}
	}
}
