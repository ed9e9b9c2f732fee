//go:build system

package shrink

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/internal/testsize"
	"dongne/maelstrom/check"
	"dongne/maelstrom/mutant"
	"dongne/maelstrom/simulate"
)

// usual are the mutants that are reduced in every test run: one or two a workload, and those that need more than one message.
var usual = []string{"ids-restart", "broadcast-four-tries", "broadcast-hasty", "counter-retries", "counter-read-then-write", "g-set-once",
	"bank-debit-first", "kafka-crosses", "linkv-seq-kv", "append-no-ids", "register-lost-updates"}

const (
	seedsEach = 300 // of DONGNE_SEEDS for a failure: with its checks one takes 0.2 s, for each of 80 mutants
	triedMax  = 100 // seeds, for one that fails
	faultsMax = 3   // in the median
	opsMax    = 10  // "
)

// A reduced is what is left of a failure.
type reduced struct {
	faults, ops, trials int
	took                time.Duration
}

// What is left of a mutant's failure is small, shows the mutant still and nothing of its twin, and survives its file. With
// DONGNE_SEEDS it is every mutant, first under the fault that brings it out and then under all, and more failures if it is over 300; -v
// prints the figures.
func TestMutants(t *testing.T) {
	count, all := max(1, testsize.Number(t, "DONGNE_SEEDS", 1)/seedsEach), os.Getenv("DONGNE_SEEDS") != ""
	var own, every []reduced
	for _, m := range mutant.All() {
		if !all && !slices.Contains(usual, m.Name) {
			continue
		}
		t.Run(m.Name, func(t *testing.T) {
			own = append(own, reduceSome(t, m, count, strings.Fields(m.Nemesis))...)
			if all && m.Workload != "echo" { // whose requests no fault may lose
				every = append(every, reduceSome(t, m, count, simulate.Kinds())...)
			}
		})
	}
	checkMedians(t, "one kind of fault", own)
	checkMedians(t, "all kinds of faults", every)
}

// reduceSome reduces the first failures of a mutant.
func reduceSome(t *testing.T, m mutant.Mutant, count int, kinds []string) (all []reduced) {
	for seed := uint64(1); seed <= triedMax && len(all) < count; seed++ {
		s := schedule(t, m.Workload, seed, kinds...)
		s.Mutant = m.Name
		outcome, err := s.Play(m.Spec)
		if err != nil {
			t.Fatal(err)
		}
		if outcome.Ours == check.False {
			s.Script = outcome.Script
			all = append(all, reduce(t, m, s, outcome.Reasons[0]))
		}
	}
	return all
}

// reduce reduces a failure, and checks what is left.
func reduce(t *testing.T, m mutant.Mutant, s simulate.Schedule, reason string) reduced {
	var r reduced
	began, fails := time.Now(), Fails(m.Spec, ClassOf(reason, s.Nodes))
	smallest, outcome := Smallest(s, func(c simulate.Schedule) (simulate.Outcome, bool) {
		r.trials++
		return fails(c)
	})
	r.took, r.faults, r.ops = time.Since(began), len(smallest.Script.Faults), len(smallest.Script.Ops)+len(smallest.Script.Last)
	if outcome.Ours != check.False {
		t.Errorf("seed %d: it does not fail as a schedule: %s", s.Seed, reason)
		return r
	}
	t.Logf("seed %2d: %2d faults and %3d operations become %d and %2d in %3d runs: %s", s.Seed, len(s.Script.Faults), len(s.Script.Ops),
		r.faults, r.ops, r.trials, outcome.Reasons[0])
	checkMinimal(t, smallest, fails)
	if twin, err := smallest.Play(m.Twin); err != nil || twin.Ours == check.False && len(s.Kinds) < 2 { // some are right under that fault alone
		t.Errorf("seed %d: its twin fails too: %v, %q", s.Seed, err, twin.Reasons)
	}
	text, err := Format(smallest)
	if err != nil {
		t.Fatal(err)
	}
	if reasons, err := Replay(string(text)); err != nil || !slices.Equal(reasons, outcome.Reasons) {
		t.Errorf("seed %d: from its file it says %q, %v; want %q", s.Seed, reasons, err, outcome.Reasons)
	}
	return r
}

func checkMedians(t *testing.T, what string, all []reduced) {
	if len(all) == 0 {
		return
	}
	column := func(of func(reduced) int) []int {
		var values []int
		for _, r := range all {
			values = append(values, of(r))
		}
		slices.Sort(values)
		return values
	}
	faults, ops := column(func(r reduced) int { return r.faults }), column(func(r reduced) int { return r.ops })
	runs, took := column(func(r reduced) int { return r.trials }), column(func(r reduced) int { return int(r.took.Milliseconds()) })
	middle, last := len(all)/2, len(all)-1
	t.Logf("%s, %d failures: median (and most) %d (%d) faults, %d (%d) operations, %d (%d) runs, %d (%d) ms", what, len(all),
		faults[middle], faults[last], ops[middle], ops[last], runs[middle], runs[last], took[middle], took[last])
	if faults[middle] > faultsMax || ops[middle] > opsMax {
		t.Errorf("%s: in the median %d faults and %d operations are left", what, faults[middle], ops[middle])
	}
}
