package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/mutant"
	"dongne/full/maelstrom/node"
)

const mutantsUsage = `usage: maelstrom mutants [NAME…] [OPTIONS]

Runs deliberately broken nodes (mutants) and their correct counterparts with the same seeds, and
reports how often the checkers catch each mutant. A NAME selects a mutant or a workload; the
default is all mutants. The options are the same as for sim:

  maelstrom mutants broadcast --seeds 1-200 --rate 50

The exit code is 1 if a correct node fails, or if a mutant is missed in more than 5% of the seeds.

To inspect one seed:

  maelstrom sim --mutant broadcast-once --swarm=false --concurrency 2n --time-limit 20 --seed 7

A few mutants get longer runs or more nodes; maelstrom/cli/mutants.go lists them.
`

// maxMissRate is the largest fraction of seeds in which the checkers are allowed to miss a mutant.
const maxMissRate = 0.05

// A mutantGroup is a set of mutants that need the same options and have the same twin. A mutant's
// twin is the correct node program that it was derived from.
type mutantGroup struct {
	options []string
	twin    node.Spec
	mutants []mutant.Mutant

	mu          sync.Mutex
	tallies     []tally  // tallies[i] belongs to mutants[i]
	falseAlarms []string // violations that the checkers reported for the twin
}

// A tally counts the seeds in which the checkers caught a mutant, and those in which they did not.
type tally struct {
	caught          int
	caughtByOwnRule int      // seeds in which the mutant broke the rule that it is designed to break
	undecided       int      // seeds with an unknown verdict, for example because the final reads timed out
	missed          []uint64 // the seeds in which the mutant was not caught
}

// add records the results of one seed. rule is the rule that the mutant is designed to break.
func (t *tally) add(seed uint64, r check.Results, rule string) {
	switch {
	// For some rules, a violation produces only a note and leaves the verdict unchanged. Such a
	// note also counts as catching the mutant.
	case r.Strict == check.False, r.Breaks(rule):
		t.caught++
	case isUndecided(r):
		t.undecided++
	default:
		t.missed = append(t.missed, seed)
	}
	if r.Breaks(rule) {
		t.caughtByOwnRule++
	}
}

// isUndecided reports whether a run tested something but has an unknown verdict.
func isUndecided(r check.Results) bool { return r.Strict == check.Unknown && r.Vacuous == "" }

// mutantsCommand measures how often the checkers catch each mutant.
func mutantsCommand(ctx context.Context, inv invocation) (int, error) {
	names, options := inv.args, []string(nil)
	isOption := func(arg string) bool { return strings.HasPrefix(normalizeDashes(arg), "-") }
	if first := slices.IndexFunc(names, isOption); first >= 0 {
		names, options = names[:first], names[first:]
	}
	if wantsHelp(options) {
		fmt.Fprint(inv.stdout, mutantsUsage)
		return exitValid, nil
	}
	all, err := groupMutants(names)
	if err != nil {
		return 0, err
	}
	code := exitValid
	for _, g := range all {
		inv.args = slices.Concat(g.options, options)
		s, err := parseSimulation(inv)
		if err == nil {
			g.tallies = make([]tally, len(g.mutants))
			err = s.forEachSeed(ctx, g.runSeed)
		}
		if err != nil {
			return 0, err
		}
		if !g.printTallies(inv.stdout, s) {
			code = exitInvalid
		}
	}
	return code, nil
}

// exposingOptions returns the options for the sim command that expose a mutant's bug in nearly
// every seed.
func exposingOptions(m mutant.Mutant) []string {
	options := []string{"-w", m.Workload, "--nemesis", m.Nemesis, "--swarm=false", "--concurrency", "2n",
		"--time-limit", "20", "--seeds", "1-20"}
	if m.Workload == "kafka" {
		// In a shorter run, clients list the committed offsets too rarely for the checker to judge
		// those offsets.
		return append(options, "--rate", "10", "--time-limit", "60")
	}
	switch m.Name {
	case "counter-stale", "g-set-stale":
		// Only final reads must be fresh. Each node gets one final read, so more nodes make a stale
		// final read more likely.
		return append(options, "--node-count", "10")
	case "ids-restart", "broadcast-early", "counter-retries", "g-set-once",
		"bank-debit-first", "bank-spends-holds", "bank-refunds-twice":
		// These mutants need a fault at the right moment, or a rare sequence of payments. A longer
		// run makes both more likely.
		return append(options, "--time-limit", "40")
	}
	return options
}

// groupMutants returns the mutants that the names select, grouped by options and twin.
func groupMutants(names []string) (all []*mutantGroup, err error) {
	var known []string
	for _, m := range mutant.All() {
		known = append(known, m.Name, m.Workload)
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, badArgument("unknown mutant or workload %q: %s", name, suggestProgram(name, known))
		}
	}
	for _, m := range mutant.All() {
		if len(names) > 0 && !slices.Contains(names, m.Name) && !slices.Contains(names, m.Workload) {
			continue
		}
		options := exposingOptions(m)
		i := slices.IndexFunc(all, func(g *mutantGroup) bool {
			return slices.Equal(g.options, options) && g.twin.Name == m.Twin.Name
		})
		if i < 0 {
			i = len(all)
			all = append(all, &mutantGroup{options: options, twin: m.Twin})
		}
		all[i].mutants = append(all[i].mutants, m)
	}
	return all, nil
}

// runSeed runs the twin and every mutant with one seed.
func (g *mutantGroup) runSeed(plan *options) error {
	twinOutcome, err := plan.Play(g.twin)
	if err != nil {
		return err
	}
	mutantResults := make([]check.Results, len(g.mutants))
	for i, m := range g.mutants {
		outcome, err := plan.Play(m.Spec)
		if err != nil {
			return err
		}
		mutantResults[i] = outcome.Results
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if alarm := falseAlarm(twinOutcome.Results); alarm != "" {
		g.falseAlarms = append(g.falseAlarms, fmt.Sprintf("seed %d: %s", plan.Seed, alarm))
	}
	for i, m := range g.mutants {
		g.tallies[i].add(plan.Seed, mutantResults[i], m.Rule)
	}
	return nil
}

// falseAlarm returns the violations that the checkers reported for a correct node, or "" if there
// are none. A note about a broken rule is a false alarm too, because the same note would count as
// catching a mutant.
func falseAlarm(r check.Results) string {
	switch {
	case r.Strict == check.False, isUndecided(r):
		return strings.Join(r.Reasons, "; ")
	case len(r.Broken) > 0:
		return "a note reports " + strings.Join(r.Broken, " and ")
	}
	return ""
}

// printTallies prints the tallies. It returns false if there was a false alarm, or if a mutant was missed
// too often.
func (g *mutantGroup) printTallies(out io.Writer, s *simulation) (passed bool) {
	seeds := int(s.lastSeed - s.firstSeed + 1)
	fmt.Fprintf(out, "%s, %s: the correct node passes %d of %d seeds\n",
		s.Workload, describeFaultKinds(s.Kinds), seeds-len(g.falseAlarms), seeds)
	for _, alarm := range g.falseAlarms[:min(len(g.falseAlarms), maxFailuresShown)] {
		fmt.Fprintln(out, "  FALSE ALARM:", alarm)
	}
	passed = len(g.falseAlarms) == 0
	for i, m := range g.mutants {
		t := &g.tallies[i]
		fmt.Fprintf(out, "  %-24s found in %3d of %d  %s", m.Name, t.caught, seeds, m.Description)
		if t.caughtByOwnRule < t.caught {
			fmt.Fprintf(out, "; %d of them by the rule %q", t.caughtByOwnRule, m.Rule)
		}
		if t.undecided > 0 {
			fmt.Fprintf(out, "; undecided in %d", t.undecided)
		}
		if len(t.missed) > 0 {
			slices.Sort(t.missed)
			fmt.Fprintf(out, "; missed in seeds %s", formatSeeds(t.missed))
		}
		fmt.Fprintln(out)
		passed = passed && float64(len(t.missed)) <= maxMissRate*float64(seeds)
	}
	return passed
}

// formatSeeds formats the first few of a list of seeds.
func formatSeeds(seeds []uint64) string {
	var text []string
	for _, n := range seeds[:min(len(seeds), maxFailuresShown)] {
		text = append(text, fmt.Sprint(n))
	}
	if len(seeds) > maxFailuresShown {
		text = append(text, "…")
	}
	return strings.Join(text, ", ")
}
