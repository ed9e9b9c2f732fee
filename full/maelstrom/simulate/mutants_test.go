//go:build system

package simulate

import (
	"slices"
	"strings"
	"testing"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/mutant"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/workload"
)

// Each mutant must break its checker rule for some seed. Its twin, which is the same program
// without the bug, must pass with the same seeds. Every rule must have a mutant.
func TestMutantsAreCaught(t *testing.T) {
	t.Parallel()
	rules := map[string]bool{}
	for _, m := range mutant.All() {
		rules[m.Rule] = true
		t.Run(m.Name, func(t *testing.T) {
			for seed := uint64(1); seed <= 40; seed++ {
				s := schedule(m.Workload, seed, strings.Fields(m.Nemesis)...)
				if twin := playWith(t, s, m.Twin); twin.Strict == check.False || twin.Breaks(m.Rule) {
					t.Fatalf("seed %d: the correct twin failed with %q, want it to pass", seed, twin.Reasons)
				}
				if playWith(t, s, m.Spec).Breaks(m.Rule) {
					return
				}
			}
			t.Errorf("no seed broke the rule %q, although the mutant %s", m.Rule, m.Description)
		})
	}
	for _, rule := range check.Rules() {
		if !rules[rule] {
			t.Errorf("no mutant breaks the rule %q", rule)
		}
	}
}

// alsoWithoutFault lists the mutants that can fail even without their fault. The fault only makes
// the failure more likely.
var alsoWithoutFault = []string{"broadcast-deaf-at-first", "bank-debit-first", "register-available"}

// Each mutant has a unique name and a description. A mutant that names a fault passes without that
// fault.
func TestMutantsAreDescribed(t *testing.T) {
	names := workload.Names()
	for _, m := range mutant.All() {
		if slices.Contains(names, m.Name) || m.Description == "" {
			t.Errorf("mutant %+v has a duplicate name or no description", m)
		}
		names = append(names, m.Name)
		if m.Nemesis == "" || slices.Contains(alsoWithoutFault, m.Name) {
			continue
		}
		s := schedule(m.Workload, 1)
		s.LatencyDistribution = network.Constant
		if outcome := playWith(t, s, m.Spec); outcome.Strict != check.True {
			t.Errorf("%s failed without the fault %s, want it to pass: %q", m.Name, m.Nemesis, outcome.Reasons)
		}
	}
}
