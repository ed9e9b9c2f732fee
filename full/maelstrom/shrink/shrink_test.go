package shrink

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/interpreter"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/node"
	"dongne/full/maelstrom/simulate"
	"dongne/full/maelstrom/workload"
)

func schedule(t testing.TB, name string, seed uint64, kinds ...string) simulate.Schedule {
	t.Helper()
	nodes := []string{"n0", "n1", "n2"}
	topology, err := workload.Topology("grid", nodes)
	if err != nil {
		t.Fatal(err)
	}
	return simulate.Schedule{Workload: name, Nodes: nodes,
		Options: workload.Options{Topology: topology, Nodes: 3, Concurrency: 6, Rate: 20}, Seed: seed,
		Concurrency: 6, Rate: 20, TimeLimit: 10 * time.Second, Timeout: 5 * time.Second,
		Recovery: 10 * time.Second, Kinds: kinds,
		Interval: time.Second, Latency: 10 * time.Millisecond, LatencyDistribution: network.Exponential,
		Disk: 500 * time.Microsecond}
}

// findFailure searches for a seed that fails with a reason that contains one of the words. It
// returns that run as a scripted schedule, and the class of the reason.
func findFailure(t testing.TB, s simulate.Schedule, spec node.Spec, words ...string) (simulate.Schedule, Class) {
	t.Helper()
	for s.Seed = 1; s.Seed <= 60; s.Seed++ {
		outcome, err := s.Play(spec)
		if err != nil {
			t.Fatal(err)
		}
		if outcome.Strict != check.False {
			continue
		}
		for _, reason := range outcome.Reasons {
			if slices.ContainsFunc(words, func(w string) bool { return strings.Contains(reason, w) }) {
				s.Script = outcome.Script
				return s, ClassOf(reason, s.Nodes)
			}
		}
	}
	t.Fatalf("no seed up to 60 failed with one of %q", words)
	return s, Class{}
}

// checkMinimal verifies that the schedule fails, and that removing any single fault or operation
// makes it pass.
func checkMinimal(t *testing.T, s simulate.Schedule, trial Trial) {
	t.Helper()
	checkWithout := func(item string, change func(*interpreter.Script)) {
		c, script := s, *s.Script
		script.Faults, script.Ops = slices.Clone(script.Faults), slices.Clone(script.Ops)
		change(&script)
		c.Script = &script
		if _, fails := trial(c); fails {
			t.Errorf("the schedule also fails without %s, want it to be minimal", item)
		}
	}
	if _, fails := trial(s); !fails {
		t.Error("the shrunk schedule passes, want it to fail")
	}
	for i, f := range s.Script.Faults {
		checkWithout(fmt.Sprintf("fault %d, %s", i, f.F), func(c *interpreter.Script) {
			c.Faults = slices.Delete(c.Faults, i, i+1)
		})
	}
	for i, d := range s.Script.Ops {
		checkWithout(fmt.Sprintf("operation %d, %s", i, d.F), func(c *interpreter.Script) {
			c.Ops = slices.Delete(c.Ops, i, i+1)
		})
	}
}

// A bug that needs zero to three faults shrinks to exactly those faults and one operation.
func TestSmallestKeepsOnlyRequiredFaults(t *testing.T) {
	kinds := []string{"kill", "duplicate", "clock", "slow", "loss", "partition"}
	for faultCount := range 4 {
		spec := plantedSpec(kinds[:faultCount]...)
		s, class := findFailure(t, schedule(t, "echo", 1, kinds...), spec, "nonsense")
		smallest, outcome := Smallest(s, Fails(spec, class))
		var found []string
		for _, f := range smallest.Script.Faults {
			found = append(found, f.Kind)
			if len(f.Nodes) > 1 {
				t.Errorf("%d required faults: the %s affects %v, want one node", faultCount, f.Kind, f.Nodes)
			}
		}
		slices.Sort(found)
		want := slices.Sorted(slices.Values(kinds[:faultCount]))
		if !slices.Equal(found, want) || len(smallest.Script.Ops) != 1 || outcome.Strict != check.False {
			t.Errorf("%d required faults: Smallest() reduced %d faults to %v with %d operations, "+
				"want %v and 1",
				faultCount, len(s.Script.Faults), found, len(smallest.Script.Ops), want)
		}
		checkMinimal(t, smallest, Fails(spec, class))
	}
}

// A bug that needs one late message shrinks to that message.
func TestSmallestIsolatesOneLateMessage(t *testing.T) {
	spec := plantedSpec("overtaking")
	s := schedule(t, "echo", 1, "kill")
	s.Latency = 50 * time.Millisecond
	s, class := findFailure(t, s, spec, "nonsense")
	smallest, _ := Smallest(s, Fails(spec, class))
	if len(smallest.LatencyOverrides) != 1 || smallest.LatencyDistribution != network.Constant ||
		len(smallest.Script.Faults) > 0 || len(smallest.Script.Ops) != 1 {
		t.Errorf("Smallest() has %d late messages, %s latency, %d faults and %d operations; "+
			"want 1, constant, 0 and 1",
			len(smallest.LatencyOverrides), smallest.LatencyDistribution,
			len(smallest.Script.Faults), len(smallest.Script.Ops))
	}
	checkMinimal(t, smallest, Fails(spec, class))
}

func TestMinimize(t *testing.T) {
	// The items are the numbers from 0 to size-1. Each key lists the items that the failure needs,
	// which must be all that remains.
	for want, size := range map[string]int{"[3]": 4, "[3 17]": 40, "[0 3 17 39]": 40, "[]": 5} {
		items := make([]int, size)
		for i := range items {
			items[i] = i
		}
		var needed []int
		for _, field := range strings.Fields(strings.Trim(want, "[]")) {
			var n int
			fmt.Sscan(field, &n)
			needed = append(needed, n)
		}
		best, tries := items, 0
		minimize(items, func(subset []int) bool {
			tries++
			for _, n := range needed {
				if !slices.Contains(subset, n) {
					return false
				}
			}
			best = subset
			return true
		})
		if got := fmt.Sprint(best); got != want || tries > 60 {
			t.Errorf("after %d tries, minimize() left %s; want %s within 60 tries", tries, got, want)
		}
	}
}

func TestClassOfAndMatches(t *testing.T) {
	nodes := []string{"n0", "n1"}
	for _, c := range []struct {
		want    Class
		reasons []string
	}{
		{Class{"final read lacks", ""}, []string{"n1's final read at 20.1 s lacks 17 (acknowledged by n0 at 3 s)",
			"n0's final read at 3 s lacks 1 (n1's read had it at 2 s), 2 (acknowledged by n0 at 3 s) and 7 more"}},
		{Class{"was lost", ""}, []string{
			"17 was lost: n1's read, begun at 3 s, lacks it, and no later one has it",
		}},
		{Class{"echo_ok has a member", ""}, []string{"at 3 s, n1: echo_ok has a member"}},
		{Class{"key is not linearizable", "key 3"}, []string{
			"key 3 is not linearizable: x", "key 3 is not linearizable: y 4",
		}},
		{Class{"key is not linearizable", "key 4"}, []string{"key 4 is not linearizable: x"}},
		{Class{"G1a", "key 19"}, []string{"G1a: T1 (n1 at 1 s) read key 19 as [6]"}},
		{Class{"G2-item", "key 1"}, []string{
			"G2-item (write skew): T1 (n1 at 0 s) read key 1 as []; T2 read key 2 as []",
		}},
	} {
		for _, reason := range c.reasons {
			if got := ClassOf(reason, nodes); got != c.want {
				t.Errorf("ClassOf(%q) = %q, want %q", reason, got, c.want)
			}
		}
	}
	skew := "G2-item (write skew): T1 read key 1 as []; T2 read key 2 as []"
	// The reason mentions keys 1 and 2. A class with an empty key matches any key.
	for key, want := range map[string]bool{"key 1": true, "key 2": true, "key 3": false, "": true} {
		if got := (Class{"G2-item", key}).matches(skew, nodes); got != want {
			t.Errorf("the class with key %q: matches(%q) = %v, want %v", key, skew, got, want)
		}
	}
}

func TestFormatAndParseRoundTrip(t *testing.T) {
	s := schedule(t, "echo", 7, "kill")
	s.Script = &interpreter.Script{
		Ops: []interpreter.ScriptedOp{{At: 5, Worker: 1, F: "echo",
			Value: []byte(`{"a":["<` + "`" + `>"]}`)}}, FinalWorkers: []int{},
	}
	text, err := Format(s)
	if err != nil {
		t.Fatal(err)
	}
	again, err := Parse(text)
	if diff := cmp.Diff(s, again); err != nil || diff != "" {
		t.Errorf("Parse(Format(s)) returned %v, mismatch (-want +got):\n%s", err, diff)
	}
	for _, bad := range []string{"", "{", `{"Colour":1}`} {
		if _, err := Parse([]byte(bad)); err == nil {
			t.Errorf("Parse(%q) succeeded, want an error", bad)
		}
	}
}
