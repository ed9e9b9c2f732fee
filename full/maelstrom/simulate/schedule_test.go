package simulate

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
	"dongne/full/maelstrom/workload"
)

// schedule returns a run with five nodes, a mean latency of 10 ms and two clients per node. It has
// about 200 operations in 10 s.
func schedule(name string, seed uint64, kinds ...string) Schedule {
	return scheduleWithNodes(name, 5, seed, kinds...)
}

func scheduleWithNodes(name string, count int, seed uint64, kinds ...string) Schedule {
	var nodes []string
	for i := range count {
		nodes = append(nodes, fmt.Sprint("n", i))
	}
	topology, _ := workload.Topology("grid", nodes)
	return Schedule{Workload: name, Nodes: nodes, Seed: seed, Kinds: kinds, Concurrency: 2 * count, Rate: 20,
		Options:   workload.Options{Topology: topology, Nodes: count, Concurrency: 2 * count, Rate: 20},
		TimeLimit: 10 * time.Second, Timeout: 5 * time.Second, Recovery: 10 * time.Second,
		Interval: 2 * time.Second,
		Latency:  10 * time.Millisecond, LatencyDistribution: network.Exponential, Disk: 500 * time.Microsecond}
}

// play runs and judges a schedule with the program that it names.
func play(t testing.TB, s Schedule) Outcome {
	t.Helper()
	spec, err := s.Spec()
	if err != nil {
		t.Fatal(err)
	}
	return playWith(t, s, spec)
}

func playWith(t testing.TB, s Schedule, spec node.Spec) Outcome {
	t.Helper()
	return playModified(t, s, spec, func(*world) {})
}

// playModified calls change on the schedule's world, and then runs it.
func playModified(t testing.TB, s Schedule, spec node.Spec, change func(*world)) Outcome {
	t.Helper()
	w, err := newWorld(&s, spec)
	if err != nil {
		t.Fatal(err)
	}
	change(w)
	outcome, err := w.run()
	if err != nil {
		t.Fatalf("seed %d: %v", s.Seed, err)
	}
	return outcome
}

func TestInvalidScheduleIsRejected(t *testing.T) {
	// Each key is part of the expected error.
	for want, change := range map[string]func(*Schedule){
		"no built-in node":    func(s *Schedule) { s.Workload = "chess" },
		"not a mutant of":     func(s *Schedule) { s.Mutant = "echo-other" },
		"at least one node":   func(s *Schedule) { s.Nodes = nil },
		"worker 10, but the ": func(s *Schedule) { s.Script.Ops[0].Worker = 10 },
	} {
		s := schedule("broadcast", 1)
		s.Script = &interpreter.Script{Ops: []interpreter.ScriptedOp{{F: "read"}}}
		change(&s)
		spec, err := s.Spec()
		if err == nil {
			_, err = s.Play(spec)
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Spec() or Play() returned %v, want an error with %q", err, want)
		}
	}
}

// Swarm always keeps at least one kind of fault, and keeps each kind for about half of the seeds.
func TestSwarmPicksSubsetOfFaults(t *testing.T) {
	count := map[string]int{}
	for seed := range uint64(1000) {
		s := schedule("echo", seed, Kinds()...)
		swarm := s.Swarm()
		if len(swarm.Kinds) == 0 || swarm.Interval < s.Interval/3 || swarm.Interval > s.Interval*3 {
			t.Fatalf("seed %d: Swarm() has the kinds %v and the interval %v, "+
				"want some kinds and an interval within a factor of 3",
				seed, swarm.Kinds, swarm.Interval)
		}
		for _, kind := range swarm.Kinds {
			count[kind]++
		}
		if diff := cmp.Diff(swarm, s.Swarm()); diff != "" {
			t.Fatalf("seed %d: two calls of Swarm() differ (-first +second):\n%s", seed, diff)
		}
	}
	for _, kind := range Kinds() {
		if count[kind] < 420 || count[kind] > 580 {
			t.Errorf("Swarm() kept %s for %d of 1000 seeds, want about half", kind, count[kind])
		}
	}
	if s := schedule("echo", 1).Swarm(); s.Kinds != nil {
		t.Errorf("Swarm() of a schedule without faults has the kinds %v, want none", s.Kinds)
	}
}

func TestClockConvertsToAndFromVirtualTime(t *testing.T) {
	c := clock{baseTime: 10, baseReading: 100, speed: 2}
	got := []time.Duration{c.readingAt(10), c.readingAt(13), c.timeOf(100), c.timeOf(105), c.timeOf(106)}
	if want := []time.Duration{100, 106, 10, 13, 13}; !slices.Equal(got, want) {
		t.Errorf("readingAt(10, 13) and timeOf(100, 105, 106) = %d, want %d", got, want)
	}
	var zero clock
	if zero.readingAt(7) != 7 || zero.timeOf(7) != 7 {
		t.Error("the zero clock differs from virtual time, want them equal")
	}
}

// The mutant ids-clock returns its clock's reading as the ID, in hundredths of a second. A
// four-digit ID means at least 10 s. If it appears before 9 s of virtual time, the node's clock was
// ahead.
func TestClockFaultReachesPrograms(t *testing.T) {
	s := schedule("unique-ids", 1, "clock")
	s.Mutant = "ids-clock"
	outcome := play(t, s)
	ahead := 0
	for _, op := range outcome.Ops {
		if op.F == "generate" && op.Value != nil && len(op.Value) >= len("1000") && op.Time < 9*time.Second {
			ahead++
		}
	}
	if ahead == 0 || outcome.Strict == check.Unknown {
		t.Errorf("%d IDs are ahead of virtual time, with the reasons %v; "+
			"want some, and a definite verdict",
			ahead, outcome.Reasons)
	}
}
