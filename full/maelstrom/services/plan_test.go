package services

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

var (
	basicFaults = []string{partition, kill, pause, delay} // faults that need no special build or store
	allKinds    = append(basicFaults[:4:4], clock, restore)
)

// Each kind of fault must start and end in turn, within the time limit. Every random choice must
// occur for some seed.
func TestPlanAlternatesAndCoversAllFaults(t *testing.T) {
	nodes := []string{"n1", "n2", "n3"}
	allLinked := func(from, to string) bool { return from != to }
	seen := map[string]bool{} // descriptions of the random choices that have occurred
	for seed := range uint64(40) {
		steps := planFaults(seed, allKinds, [][]string{nodes}, allLinked, time.Second, 20*time.Second)
		again := planFaults(seed, allKinds, [][]string{nodes}, allLinked, time.Second, 20*time.Second)
		if diff := cmp.Diff(steps, again, cmp.AllowUnexported(step{})); diff != "" {
			t.Fatalf("planFaults(%d) returned two different plans:\n%s", seed, diff)
		}
		active := map[string]bool{}
		last := time.Duration(0)
		for _, s := range steps {
			if s.at < last || s.at >= 20*time.Second {
				t.Errorf("planFaults(%d) has a step at %v after one at %v, "+
					"want ascending times below the limit",
					seed, s.at, last)
			}
			last = s.at
			for kind, ops := range faultOperations {
				repeatsStart := s.operation == ops[0] && active[kind]
				endsInactiveFault := s.operation == ops[1] && !active[kind]
				if repeatsStart || endsInactiveFault {
					t.Errorf("planFaults(%d) has %s at %v, want starts and ends to alternate",
						seed, s.operation, s.at)
				}
				if s.operation == ops[0] || s.operation == ops[1] {
					active[kind] = s.operation == ops[0]
				}
			}
			seen[s.operation] = true
			switch s.operation {
			case "start-partition":
				hasSenders := func(senders []string) bool { return len(senders) > 0 }
				if !slices.ContainsFunc(slices.Collect(maps.Values(s.cut)), hasSenders) {
					t.Errorf("planFaults(%d) has a partition that cuts no link", seed)
				}
				seen[fmt.Sprint("blackhole=", s.blackhole)] = true
			case "kill", "pause":
				seen[fmt.Sprint("killed or paused nodes=", len(s.nodes))] = true
			case "start-delay":
				if s.delay < minDelay || s.delay >= maxDelay || len(s.nodes) == 0 {
					t.Errorf("planFaults(%d) has a delay of %v on %v, "+
						"want one within the limits on at least one node",
						seed, s.delay, s.nodes)
				}
			}
		}
	}
	for _, want := range []string{
		"start-partition", "stop-partition", "kill", "start", "pause", "resume", "start-delay",
		"stop-delay", "set-clocks", "restore-folders",
		"blackhole=true", "blackhole=false",
		"killed or paused nodes=1", "killed or paused nodes=2", "killed or paused nodes=3",
	} {
		if !seen[want] {
			t.Errorf("no plan contains the choice %v", want)
		}
	}
	if cmp.Equal(planFaults(1, allKinds, [][]string{nodes}, allLinked, time.Second, 20*time.Second),
		planFaults(2, allKinds, [][]string{nodes}, allLinked, time.Second, 20*time.Second),
		cmp.AllowUnexported(step{})) {
		t.Error("planFaults returned the same plan for the seeds 1 and 2")
	}
}

// Some faults must affect only the service's nodes, some only the store's servers, and some both.
// Every partition must cut an existing link.
func TestPlanCoversServiceAndStore(t *testing.T) {
	groups := [][]string{{"n1", "n2"}, {"e1", "e2", "e3"}}
	// Only the etcd servers e1 to e3 accept connections.
	linked := func(from, to string) bool { return to[0] == 'e' && from != to }
	seen := map[string]bool{}
	for seed := range uint64(40) {
		for _, s := range planFaults(seed, []string{partition, kill}, groups, linked, time.Second, 20*time.Second) {
			affectedGroups := map[byte]bool{} // by the first letter of the nodes' names
			for _, name := range s.nodes {
				affectedGroups[name[0]] = true
			}
			seen[fmt.Sprint(affectedGroups)] = true
			if s.cut == nil {
				continue
			}
			cutsLink := false
			for to, senders := range s.cut {
				for _, from := range senders {
					cutsLink = cutsLink || linked(from, to) || linked(to, from)
				}
			}
			if !cutsLink {
				t.Errorf("planFaults(%d) has the partition %v, which cuts no existing link", seed, s.cut)
			}
		}
	}
	for _, want := range []map[byte]bool{{'n': true}, {'e': true}, {'n': true, 'e': true}} {
		if !seen[fmt.Sprint(want)] {
			t.Errorf("no step affects exactly the groups %v", want)
		}
	}
}
