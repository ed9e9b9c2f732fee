//go:build system

package shrink

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/testsize"
	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/mutant"
	"dongne/full/maelstrom/simulate"
)

// defaultMutants are shrunk in every test run. The list has one or two mutants for each workload,
// and also the mutants whose failure needs more than one message.
var defaultMutants = []string{"ids-restart", "broadcast-four-tries", "broadcast-hasty",
	"counter-retries", "counter-read-then-write", "g-set-once",
	"bank-debit-first", "kafka-crosses", "linkv-seq-kv", "append-no-ids", "register-lost-updates"}

const (
	// For each mutant, the test shrinks DONGNE_SEEDS/seedsPerFailure failures, but at least one.
	// The divisor is large because shrinking one failure takes 0.2 s, and there are 80 mutants.
	seedsPerFailure = 300
	maxSeeds        = 100 // how many seeds are searched for failures
	maxMedianFaults = 3
	maxMedianOps    = 10
)

// A shrinkStats has the size of a shrunk failure, and the cost of shrinking it.
type shrinkStats struct {
	faults, ops, trials int
	elapsed             time.Duration
}

// A mutant's shrunk failure must be small, must still fail with the mutant, and must be replayable
// from its file. It must pass with the mutant's twin, which is the same program without the bug.
//
// If DONGNE_SEEDS is set, the test covers every mutant, first under the fault that exposes it and
// then under all faults. Every 300 seeds add another failure per mutant. Use -v to print the
// statistics.
func TestMutants(t *testing.T) {
	count := max(1, testsize.Number(t, "DONGNE_SEEDS", 1)/seedsPerFailure)
	allMutants := os.Getenv("DONGNE_SEEDS") != ""
	var withOwnFault, withAllFaults []shrinkStats
	for _, m := range mutant.All() {
		if !allMutants && !slices.Contains(defaultMutants, m.Name) {
			continue
		}
		t.Run(m.Name, func(t *testing.T) {
			withOwnFault = append(withOwnFault, shrinkFailures(t, m, count, strings.Fields(m.Nemesis))...)
			if allMutants && m.Workload != "echo" { // the echo workload allows no lost requests
				withAllFaults = append(withAllFaults, shrinkFailures(t, m, count, simulate.Kinds())...)
			}
		})
	}
	checkMedians(t, "one kind of fault", withOwnFault)
	checkMedians(t, "all kinds of faults", withAllFaults)
}

// shrinkFailures shrinks the first count failures of a mutant.
func shrinkFailures(t *testing.T, m mutant.Mutant, count int, kinds []string) (stats []shrinkStats) {
	for seed := uint64(1); seed <= maxSeeds && len(stats) < count; seed++ {
		s := schedule(t, m.Workload, seed, kinds...)
		s.Mutant = m.Name
		outcome, err := s.Play(m.Spec)
		if err != nil {
			t.Fatal(err)
		}
		if outcome.Strict == check.False {
			s.Script = outcome.Script
			stats = append(stats, shrinkAndCheck(t, m, s, outcome.Reasons[0]))
		}
	}
	return stats
}

// shrinkAndCheck shrinks one failure, and checks the result.
func shrinkAndCheck(t *testing.T, m mutant.Mutant, s simulate.Schedule, reason string) shrinkStats {
	var r shrinkStats
	start := time.Now()
	fails := Fails(m.Spec, ClassOf(reason, s.Nodes))
	smallest, outcome := Smallest(s, func(c simulate.Schedule) (simulate.Outcome, bool) {
		r.trials++
		return fails(c)
	})
	r.elapsed = time.Since(start)
	r.faults = len(smallest.Script.Faults)
	r.ops = len(smallest.Script.Ops) + len(smallest.Script.FinalWorkers)
	if outcome.Strict != check.False {
		t.Errorf("seed %d: the replayed script passes, want the failure: %s", s.Seed, reason)
		return r
	}
	t.Logf("seed %2d: %2d faults and %3d operations become %d and %2d in %3d runs: %s",
		s.Seed, len(s.Script.Faults), len(s.Script.Ops),
		r.faults, r.ops, r.trials, outcome.Reasons[0])
	checkMinimal(t, smallest, fails)
	// Some twins tolerate only the fault that exposes their mutant. So a twin is allowed to fail if
	// the run has several kinds of faults.
	twin, err := smallest.Play(m.Twin)
	if err != nil || (twin.Strict == check.False && len(s.Kinds) < 2) {
		t.Errorf("seed %d: Play() of the correct twin = %v, %q; want it to pass", s.Seed, err, twin.Reasons)
	}
	text, err := Format(smallest)
	if err != nil {
		t.Fatal(err)
	}
	if reasons, err := Replay(string(text)); err != nil || !slices.Equal(reasons, outcome.Reasons) {
		t.Errorf("seed %d: Replay() = %q, %v; want %q", s.Seed, reasons, err, outcome.Reasons)
	}
	return r
}

func checkMedians(t *testing.T, label string, stats []shrinkStats) {
	if len(stats) == 0 {
		return
	}
	sorted := func(field func(shrinkStats) int) []int {
		var values []int
		for _, r := range stats {
			values = append(values, field(r))
		}
		slices.Sort(values)
		return values
	}
	faults := sorted(func(r shrinkStats) int { return r.faults })
	ops := sorted(func(r shrinkStats) int { return r.ops })
	runs := sorted(func(r shrinkStats) int { return r.trials })
	millis := sorted(func(r shrinkStats) int { return int(r.elapsed.Milliseconds()) })
	middle, last := len(stats)/2, len(stats)-1
	t.Logf("%s, %d failures: median (and most) %d (%d) faults, %d (%d) operations, %d (%d) runs, "+
		"%d (%d) ms",
		label, len(stats),
		faults[middle], faults[last], ops[middle], ops[last], runs[middle], runs[last],
		millis[middle], millis[last])
	if faults[middle] > maxMedianFaults || ops[middle] > maxMedianOps {
		t.Errorf("%s: the median is %d faults and %d operations, want at most %d and %d",
			label, faults[middle], ops[middle], maxMedianFaults, maxMedianOps)
	}
}
