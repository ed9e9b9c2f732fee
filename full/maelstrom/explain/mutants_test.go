//go:build system

package explain

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/testsize"
	"dongne/full/maelstrom/mutant"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/node"
	"dongne/full/maelstrom/simulate"
	"dongne/full/maelstrom/workload"
)

// trueCauses lists the causes that follow from each mutant's bug. Each listed cause must be
// reported for some seed, and no other cause may be reported for any seed.
var trueCauses = map[string][]ID{
	"bank-debit-first":         {BankOneLeg},
	"bank-keyless":             {BankAppliedTwice},
	"bank-old-reads":           {BankMissing, BankWrongRead},
	"bank-reads-and-writes":    {BankMissing},
	"broadcast-deaf-at-first":  {ValueNotReturned},
	"broadcast-early":          {ValueForgotten},
	"broadcast-forgetful":      {ValueDiscarded, ValueNotReturned},
	"broadcast-four-tries":     {ValueDropped},
	"broadcast-hasty":          {ValueForgotten},
	"broadcast-island":         {ValueNotSent},
	"broadcast-no-forward":     {ValueNotForwarded},
	"broadcast-no-repair":      {ValueDropped},
	"broadcast-once":           {ValueDropped},
	"broadcast-only-when-busy": {ValueDropped},
	"broadcast-quitter":        {NodeExited},
	"broadcast-skips":          {ValueNotSent},
	"counter-cached":           {CounterNotFetched},
	"counter-in-memory":        {CounterForgotten},
	"counter-island":           {CounterNotShared},
	"counter-naive":            {CounterOverwritten, CounterStaleRead},
	"counter-once":             {CounterDropped},
	"counter-partial":          {CounterPartialSum},
	"counter-read-then-write":  {CounterOverwritten},
	"counter-resends":          {CounterAppliedTwice},
	"counter-retries":          {CounterAppliedTwice},
	"counter-stale":            {CounterStaleRead},
	"g-set-cached":             {ValueNotFetched},
	"g-set-hasty":              {ValueForgotten},
	"g-set-once":               {ValueDropped},
	"g-set-read-then-write":    {ValueOverwritten},
	"g-set-replaces":           {ValueDiscarded, ValueNotReturned},
	"g-set-stale":              {ValueStaleRead},

	// No explanation covers these bugs.
	"append-aborts-late":    nil,
	"append-ahead":          nil,
	"append-blind":          nil,
	"append-dirty":          nil,
	"append-disorder":       nil,
	"append-forks":          nil,
	"append-in-parts":       nil,
	"append-no-ids":         nil,
	"append-old-reads":      nil,
	"append-other-answer":   nil,
	"append-phantom":        nil,
	"append-skewed-reads":   nil,
	"append-snapshots":      nil,
	"bank-captures-voided":  nil,
	"bank-refunds-twice":    nil,
	"bank-spends-holds":     nil,
	"broadcast-astray":      nil,
	"broadcast-babbler":     nil,
	"broadcast-impostor":    nil,
	"broadcast-phantom":     nil,
	"broadcast-twice":       nil,
	"counter-back":          nil,
	"counter-generous":      nil,
	"counter-hasty":         nil,
	"counter-narrow":        nil,
	"counter-no-ids":        nil,
	"counter-only-up":       nil,
	"counter-rejects-late":  nil,
	"echo-chatty":           nil,
	"echo-other":            nil,
	"echo-silent":           nil,
	"echo-unavailable":      nil,
	"g-set-refuses-late":    nil,
	"g-set-twice":           nil,
	"ids-clock":             nil,
	"ids-nameless":          nil,
	"ids-restart":           nil,
	"kafka-again":           nil,
	"kafka-behind":          nil,
	"kafka-commits-ahead":   nil,
	"kafka-crosses":         nil,
	"kafka-denies":          nil,
	"kafka-drops-commits":   nil,
	"kafka-forgets":         nil,
	"kafka-guesses":         nil,
	"kafka-holds-back":      nil,
	"kafka-islands":         nil,
	"kafka-keyless":         nil,
	"kafka-local-commits":   nil,
	"kafka-newest-first":    nil,
	"kafka-reticent":        nil,
	"kafka-stops":           nil,
	"kafka-thins-out":       nil,
	"linkv-blind-cas":       nil,
	"linkv-lww-kv":          nil,
	"linkv-null":            nil,
	"linkv-old-reads":       nil,
	"linkv-refuses-late":    nil,
	"linkv-seq-kv":          nil,
	"register-aborts-late":  nil,
	"register-available":    nil,
	"register-blind":        nil,
	"register-in-parts":     nil,
	"register-interleaves":  nil,
	"register-islands":      nil,
	"register-lost-updates": nil,
	"register-old-reads":    nil,
	"register-peeks":        nil,
	"register-phantom":      nil,
	"register-swaps":        nil,
}

// explainedWorkloads are the workloads that have explanations other than NodeExited.
var explainedWorkloads = []string{"broadcast", "g-set", "g-counter", "pn-counter", "bank"}

// maxSeeds limits how many seeds the test tries until each true cause of a mutant has been
// reported.
const maxSeeds = 20

// rareCauses are further true causes of a mutant's failures. They are allowed but not required,
// because only a few seeds produce them.
var rareCauses = map[string][]ID{
	"counter-in-memory":   {CounterDropped}, // a killed node stops resending its adds
	"broadcast-forgetful": {ValueForgotten}, // no read comes between forgetting a value and a kill
	// The nodes fall idle before a value has reached any of the others, or all of them. A node
	// then holds back the later values that depend on it.
	"broadcast-only-when-busy": {ValueNotSent, ValueNotForwarded, ValueNotReturned},
	// An add fills the cache from a read of seq-kv, which can be stale.
	"g-set-cached":   {ValueStaleRead},
	"counter-cached": {CounterStaleRead},
	// Several requests go wrong before the next read, or several fit.
	"bank-debit-first":      {BankWrongRead},
	"bank-keyless":          {BankWrongRead, BankRejected}, // a rejected request can succeed when it is repeated
	"bank-reads-and-writes": {BankWrongRead},
	// The capture times out, so only a read shows that it ignored the void.
	"bank-captures-voided": {BankWrongRead},
	// The node pays the second refund, and then rejects its own retry of it.
	"bank-refunds-twice": {BankWrongRead},
}

// lookalikeCauses are not true, but fit the balances, and the report warns of that. For example, if
// a capture and its refund are both lost, their hold seems to be applied twice.
var lookalikeCauses = map[string][]ID{
	"bank-reads-and-writes": {BankAppliedTwice},
	"bank-keyless":          {BankMissing}, // paid twice and refunded once looks like a lost refund
}

// In this run, capture 75 times out, and is paid after void 89 has released its hold.
func TestUnacknowledgedCaptureIsTracedToTheIgnoredVoid(t *testing.T) {
	m, _ := mutant.Find("bank-captures-voided")
	causes := causesOf(t, m.Workload, m.Spec, 304264268, "pause")
	if len(causes) != 1 || !strings.Contains(causes[0].Text, "All balances fit if void 89") {
		t.Errorf("Causes() = %+v, want one cause that names void 89", causes)
	}
}

// In the run with seed 12, the last write repeats an old value, and seq-kv applies that write to a
// past state, so it does not change the current value. The final reads return the value from before
// the write, but they are not stale.
func TestWriteWithoutEffectIsNotBlamedOnStaleRead(t *testing.T) {
	m, _ := mutant.Find("counter-read-then-write")
	for _, cause := range causesOf(t, m.Workload, m.Spec, 12, "pause") {
		if cause.ID == CounterStaleRead {
			t.Errorf("Causes() has %q, want no stale read", cause.Text)
		}
	}
}

func TestMutants(t *testing.T) {
	for _, m := range mutant.All() {
		t.Run(m.Name, func(t *testing.T) {
			want, listed := trueCauses[m.Name]
			if !listed {
				t.Fatalf("add %q to trueCauses, with nil if no explanation applies", m.Name)
			}
			allowed := slices.Concat(want, rareCauses[m.Name], lookalikeCauses[m.Name])
			unseen := slices.Clone(want)
			play := func(seed uint64, faults string) {
				for _, cause := range causesOf(t, m.Workload, m.Spec, seed, faults) {
					if !slices.Contains(allowed, cause.ID) {
						t.Errorf("seed %d, faults %q: wrong cause %s: %s",
							seed, faults, cause.ID, cause.Text)
					}
					if slices.Contains(unseen, cause.ID) {
						t.Logf("%s: %s %s To do: %s", cause.ID, cause.Text, cause.More, cause.Advice)
					}
					unseen = slices.DeleteFunc(unseen, func(id ID) bool { return id == cause.ID })
				}
			}
			for _, seed := range testsize.Seeds(t, 1, 100) {
				play(seed, m.Nemesis)
				// A mutant's twin is the same node without the bug.
				if twin := causesOf(t, m.Workload, m.Twin, seed, m.Nemesis); len(twin) > 0 {
					t.Errorf("seed %d: the correct twin has causes: %+v", seed, twin)
				}
				// Faults that have nothing to do with the bug must not be blamed for it.
				if slices.Contains(explainedWorkloads, m.Workload) {
					play(seed, m.Nemesis+" pause")
					if m.Nemesis == "" {
						play(seed, "partition")
					}
					// Kill nodes only if the mutant is derived from the workload's built-in node,
					// because only that node stores its state on disk.
					if m.Nemesis == "" && m.Twin.Name == m.Workload {
						play(seed, "kill")
					}
				}
			}
			for seed := uint64(1); seed <= maxSeeds && len(unseen) > 0; seed++ {
				play(seed, m.Nemesis)
			}
			if len(unseen) > 0 {
				t.Errorf("%d seeds never reported %q", maxSeeds, unseen)
			}
		})
	}
}

// Together with TestMutants, this shows that some mutant produces every explanation.
func TestEveryCauseHasAMutant(t *testing.T) {
	// No mutant reliably produces these, so TestWrongType and TestBank cover them.
	covered := []ID{ValueWrongType, BankRejected}
	for _, m := range mutant.All() {
		covered = append(covered, trueCauses[m.Name]...)
	}
	for _, id := range declaredIDs(t) {
		if !slices.Contains(covered, id) {
			t.Errorf("no mutant has the cause %s", id)
		}
	}
}

// declaredIDs returns the values of the ID constants in explain.go.
func declaredIDs(t *testing.T) []ID {
	source, err := os.ReadFile("explain.go")
	if err != nil {
		t.Fatal(err)
	}
	var ids []ID
	for _, match := range regexp.MustCompile(` ID = "(.+)"`).FindAllSubmatch(source, -1) {
		ids = append(ids, ID(match[1]))
	}
	if len(ids) == 0 {
		t.Fatal("explain.go declares no ID")
	}
	return ids
}

// causesOf simulates five nodes and explains the result.
func causesOf(t *testing.T, workloadName string, spec node.Spec, seed uint64, faults string) []Cause {
	t.Helper()
	nodes := []string{"n0", "n1", "n2", "n3", "n4"}
	topology, err := workload.Topology("grid", nodes)
	if err != nil {
		t.Fatal(err)
	}
	s := simulate.Schedule{
		Workload: workloadName, Nodes: nodes, Seed: seed, Kinds: strings.Fields(faults),
		Options:     workload.Options{Topology: topology, Nodes: len(nodes), Concurrency: 10, Rate: 20},
		Concurrency: 10, Rate: 20, TimeLimit: 10 * time.Second, Timeout: 5 * time.Second,
		Recovery: 10 * time.Second, Interval: 2 * time.Second,
		Latency: 10 * time.Millisecond, LatencyDistribution: network.Exponential, Disk: 500 * time.Microsecond,
	}
	outcome, err := s.Play(spec)
	if err != nil && spec.Name == "bank-reads-and-writes" && strings.Contains(err.Error(), "open_ok") {
		return nil // This mutant can damage its log during the setup, which leaves no history.
	}
	if err != nil {
		t.Fatal(err)
	}
	return Causes(outcome.Run, outcome.Results)
}
