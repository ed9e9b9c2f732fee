package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"dongne/full/internal/units"
	"dongne/full/internal/version"
	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/explain"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/interpreter"
	"dongne/full/maelstrom/report"
	"dongne/full/maelstrom/shrink"
	"dongne/full/maelstrom/simulate"
)

const (
	maxShrinkTime = 10 * time.Second
	// smallestDir is the subdirectory of a run's report that contains the shrunk run. That includes
	// a generated Go test, which fails. The name starts with an underscore, so that "go test ./..."
	// skips the directory.
	smallestDir  = "_smallest"
	scheduleFile = "schedule.json"
)

// shrinkRun reduces a failed run to the fewest faults and operations that still fail. It prints the
// result, and writes it to smallestDir under dir.
func (s *simulation) shrinkRun(
	printLine func(string), dir string, o options, outcome simulate.Outcome,
) error {
	if outcome.Strict != check.False {
		printLine("There is nothing to shrink, because the checkers found no violation.")
		return nil
	}
	o.Script = outcome.Script
	start, trials := time.Now(), 0
	fails := shrink.Fails(s.spec, shrink.ClassOf(outcome.Reasons[0], o.Nodes))
	smallest, shrunk := shrink.Smallest(o.Schedule, func(c simulate.Schedule) (simulate.Outcome, bool) {
		if time.Since(start) > maxShrinkTime {
			return simulate.Outcome{}, false
		}
		trials++
		return fails(c)
	})
	if shrunk.Run == nil {
		return errors.New("cannot shrink the run: it does not fail when its schedule is replayed")
	}
	elapsed := time.Since(start)
	var err error
	if shrunk.Journal.Events, err = shrink.Cone(smallest, shrunk.Journal.Events); err != nil {
		return err
	}
	description := describeRun(smallest, shrunk)
	printLine("")
	printLine(fmt.Sprintf("Smallest failing run, found after %s in %.1f s:",
		units.Count(trials, "trial"), elapsed.Seconds()))
	for _, line := range description {
		printLine("  " + line)
	}
	if elapsed > maxShrinkTime {
		printLine(fmt.Sprintf("  Shrinking stopped after %v, so a smaller run may exist.", maxShrinkTime))
	}
	shown := s.options
	shown.Kinds, shown.Interval = smallest.Kinds, smallest.Interval
	shrunk.Settings = shown.settings(s.spec.Name, o.Args)
	return writeShrunkRun(printLine, filepath.Join(dir, smallestDir), smallest, shrunk, description)
}

// scheduleCommand returns the command line that replays the schedule in a file or directory.
func scheduleCommand(path string) string {
	return selfCommand() + " sim --schedule " + shellQuote(path)
}

// writeShrunkRun creates dir and prints how to use its contents. It writes three things there:
//
//   - a report that shows only the relevant messages
//   - schedule.json, from which the run can be replayed
//   - found_test.go, a Go test that fails until the bug is fixed
func writeShrunkRun(
	printLine func(string), dir string, plan simulate.Schedule, outcome simulate.Outcome,
	description []string,
) error {
	schedule, err := shrink.Format(plan)
	if err != nil {
		return err
	}
	replay := scheduleCommand(dir)
	options := report.Options{Replay: replay, Causes: explain.Causes(outcome.Run, outcome.Results)}
	testSource := shrink.GoTest(schedule, description)
	err = errors.Join(
		os.Mkdir(dir, 0o755),
		os.WriteFile(filepath.Join(dir, scheduleFile), schedule, 0o644),
		os.WriteFile(filepath.Join(dir, "found_test.go"), testSource, 0o644),
		report.Write(dir, outcome.Run, outcome.Results, options),
	)
	if err != nil {
		return err
	}
	printLine("  replay: " + replay)
	if filepath.IsLocal(dir) {
		printLine("  test:   go test ./" + dir)
	} else {
		printLine("  test:   " + filepath.Join(dir, "found_test.go"))
	}
	printLine("  report: " + filepath.Join(dir, "index.html"))
	return nil
}

// describeRun returns lines that list a run's faults and requests in chronological order, followed
// by its violations.
func describeRun(s simulate.Schedule, outcome simulate.Outcome) (lines []string) {
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	faults, ops := s.Script.Faults, s.Script.Ops
	for len(faults)+len(ops) > 0 {
		faultIsNext := len(ops) == 0 || len(faults) > 0 && faults[0].At <= ops[0].At
		if faultIsNext {
			add("%6.3f s  %s", faults[0].At.Seconds(), describeScriptedFault(&faults[0], s.Nodes))
			faults = faults[1:]
			continue
		}
		op := ops[0]
		add("%6.3f s  request to %s: %s %s", op.At.Seconds(), s.Nodes[op.Worker%len(s.Nodes)], op.F, op.Value)
		ops = ops[1:]
	}
	for _, worker := range s.Script.FinalWorkers {
		add("finally   a client reads from %s", s.Nodes[worker%len(s.Nodes)])
	}
	for _, l := range s.LatencyOverrides {
		add("          message %d from %s to %s takes %v instead of %v",
			l.Number+1, l.From, l.To, l.Latency, s.Latency)
	}
	if lost := countLostMessages(outcome.Journal.Lost()); len(lost) > 0 {
		add("dropped   %s", strings.Join(lost, ", "))
	}
	for _, reason := range outcome.Reasons {
		add("=> %s", reason)
	}
	add("(seed %d, trace %016x, version %s)", s.Seed, outcome.Hash, version.Current())
	return lines
}

// countLostMessages counts the events for each pair of sender and receiver. It returns one phrase
// per pair, such as "3 × n1 → n2".
func countLostMessages(events []history.Event) (lost []string) {
	type link struct{ from, to string }
	count := map[link]int{}
	var links []link
	for _, e := range events {
		l := link{e.Src, e.Dest}
		if count[l] == 0 {
			links = append(links, l)
		}
		count[l]++
	}
	for _, l := range links {
		lost = append(lost, fmt.Sprintf("%d × %s → %s", count[l], l.from, l.to))
	}
	return lost
}

// describeScriptedFault returns the kind, targets, parameters and duration of a fault.
func describeScriptedFault(f *interpreter.ScriptedFault, nodes []string) string {
	text := f.Kind + ": " + report.Describe(f.Kind, f.Value, nodes)
	percent := 100 * f.Probability
	switch f.Kind {
	case "loss", "duplicate":
		text += fmt.Sprintf(", %.0f%% of messages", percent)
	case "reorder":
		text += fmt.Sprintf(", %.0f%% of messages are delayed by up to %v", percent, f.Delay)
	case "slow":
		text += fmt.Sprintf(", %.0f%% of messages are delayed by %v", percent, f.Delay)
	case "slow-disk":
		text += fmt.Sprintf(", each write takes %v", f.Delay)
	case "clock":
		text += fmt.Sprintf(", %v ahead and running fast", f.Delay)
	case "lost-reply":
		text += fmt.Sprintf(", %.0f%% of the services' replies", percent)
	}
	if f.For == 0 {
		return text + ", until recovery starts"
	}
	return fmt.Sprintf("%s, for %v", text, f.For)
}
