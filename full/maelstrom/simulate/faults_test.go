//go:build system

package simulate

import (
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/testsize"
	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/network"
)

// The built-in programs are also correct with other arguments, cluster sizes and latencies.
func TestProgramsPassWithOtherArguments(t *testing.T) {
	t.Parallel()
	faults := []string{"partition", "kill", "loss"}
	for _, c := range []struct {
		workload, args string
		nodes          int
	}{
		{"broadcast", "--profile auto", 5}, {"broadcast", "--profile topology", 5},
		{"broadcast", "--profile balanced", 5},
		{"broadcast", "--profile auto", 25}, {"broadcast", "--profile topology", 25},
		{"g-counter", "--store lin-kv", 5}, {"g-counter", "--staleness 0s --delay 0s", 5},
		{"pn-counter", "--store lin-kv", 5}, {"pn-counter", "--staleness 0s --delay 0s", 5},
		{"txn-list-append", "--store lin-kv", 5}, {"txn-list-append", "--delay 0s", 5},
	} {
		for _, seed := range testsize.Seeds(t, 1, 10) {
			s := scheduleWithNodes(c.workload, c.nodes, seed, faults...)
			s.Args = strings.Fields(c.args)
			if c.workload == "broadcast" { // all nodes agree within 5 s of the last fault
				s.Latency, s.LatencyDistribution = 100*time.Millisecond, network.Constant
				s.Recovery = 5 * time.Second
			}
			if outcome := play(t, s); outcome.Strict != check.True {
				t.Errorf("%+v, seed %d: the run failed with %q, want it to pass", c, seed, outcome.Reasons)
			}
		}
	}
}

// The built-in programs are correct without faults, and under each kind alone.
func TestProgramsPassUnderEachFault(t *testing.T) {
	t.Parallel()
	checkPrograms(t, testsize.Seeds(t, 1, 100))
	for _, kind := range Kinds() {
		checkPrograms(t, testsize.Seeds(t, 1, 10), kind)
	}
}

// A counter's reads are never staler than its option --staleness allows. That also holds on lin-kv,
// and on upstream Maelstrom's seq-kv (compat), which can return older values than it did before. In
// the last two cases the checker demands fresher reads than --staleness promises, so it must find
// stale ones.
func TestCountersAreFresh(t *testing.T) {
	t.Parallel()
	fresh := check.Options{Fresh: true}
	for _, c := range []struct {
		workload, args    string
		rules             check.Options
		wantFresh, compat bool
	}{
		{workload: "g-counter", args: "--staleness 0s", rules: fresh, wantFresh: true},
		{workload: "g-counter", args: "--staleness 0s", rules: fresh, wantFresh: true, compat: true},
		{workload: "pn-counter", args: "--staleness 0s --store lin-kv", rules: fresh, wantFresh: true},
		{workload: "pn-counter", args: "--store=lin-kv", rules: counterFreshness, wantFresh: true},
		{workload: "pn-counter", rules: counterFreshness, wantFresh: true, compat: true},
		{workload: "g-counter", rules: fresh, wantFresh: false},
		{workload: "g-counter", args: "--staleness 9s", rules: counterFreshness, wantFresh: false},
	} {
		stale := slices.ContainsFunc([]uint64{1, 2, 3, 4, 5, 6, 7, 8, 9, 10}, func(seed uint64) bool {
			s := schedule(c.workload, seed, "partition", "kill", "pause", "loss", "stall")
			s.Args, s.Rules, s.Compat = strings.Fields(c.args), c.rules, c.compat
			return play(t, s).Strict == check.False
		})
		if stale == c.wantFresh {
			t.Errorf("%+v: found stale reads: %v, want %v", c, stale, !c.wantFresh)
		}
	}
}
