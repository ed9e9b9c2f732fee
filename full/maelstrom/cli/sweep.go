package cli

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"sync"
	"time"

	"dongne/full/internal/wait"
	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/explain"
	"dongne/full/maelstrom/nodelog"
	"dongne/full/maelstrom/report"
	"dongne/full/maelstrom/simulate"
)

const (
	maxFailuresShown = 5 // the most failed seeds that are listed or get a report
	statusInterval   = 200 * time.Millisecond
)

// A sweep runs a range of seeds, and adds up their results.
type sweep struct {
	*simulation
	out        io.Writer
	onTerminal bool
	start      time.Time

	mu                   sync.Mutex // guards out and all fields below
	runs                 map[check.Verdict]int
	vacuous              int // runs that have an unknown verdict because they tested nothing
	operations, messages int
	dropped              int
	simulatedTime        time.Duration
	// hash is the sum of the runs' trace hashes. A sum does not depend on the order of the runs.
	hash   uint64
	failed int
}

// runSweep runs the range of seeds concurrently, and returns the exit code.
func (s *simulation) runSweep(ctx context.Context, inv invocation) (int, error) {
	sw := &sweep{
		simulation: s,
		out:        inv.stdout,
		onTerminal: isTerminal(inv.stdout),
		start:      time.Now(),
		runs:       map[check.Verdict]int{},
	}
	interval := logProgressInterval
	if sw.onTerminal {
		interval = statusInterval
	}
	progressCtx, stop := context.WithCancel(ctx)
	var progress sync.WaitGroup
	progress.Go(func() { wait.Every(progressCtx, interval, sw.showProgress) })
	err := s.forEachSeed(ctx, sw.runSeed)
	stop()
	progress.Wait()
	if err != nil {
		return 0, err
	}
	return sw.printTotals(), nil
}

// showProgress prints the sweep's progress. On a terminal it replaces the previous line.
func (sw *sweep) showProgress(context.Context) {
	sw.mu.Lock()
	defer sw.mu.Unlock()
	elapsed := time.Since(sw.start).Seconds()
	line := fmt.Sprintf("%d of %d seeds, %d failed; %.0f seeds/s, %.0f simulated s/s",
		sw.total(), sw.lastSeed-sw.firstSeed+1,
		sw.runs[check.False], float64(sw.total())/elapsed, sw.simulatedTime.Seconds()/elapsed)
	if sw.onTerminal {
		fmt.Fprint(sw.out, eraseLine, line)
	} else {
		fmt.Fprintln(sw.out, line)
	}
}

func (sw *sweep) total() int {
	return sw.runs[check.True] + sw.runs[check.False] + sw.runs[check.Unknown]
}

// runSeed runs one seed. If the run is one of the sweep's first maxFailuresShown failures, runSeed
// writes a report and prints the replay command.
func (sw *sweep) runSeed(o *options) error {
	outcome, err := sw.play(o)
	if err != nil {
		return fmt.Errorf("seed %d: %w; replay: %s", o.Seed, err, o.replayCommand(true))
	}
	if !sw.addOutcome(outcome) {
		return nil
	}
	lines, err := sw.reportFailure(o, outcome)
	sw.mu.Lock()
	defer sw.mu.Unlock()
	if sw.onTerminal {
		io.WriteString(sw.out, eraseLine)
	}
	for _, line := range lines {
		fmt.Fprintln(sw.out, nodelog.Indented(line))
	}
	return err
}

// addOutcome adds a run to the totals. It returns true if the run is one of the first few failures.
func (sw *sweep) addOutcome(outcome simulate.Outcome) (shouldReport bool) {
	sw.mu.Lock()
	defer sw.mu.Unlock()
	sw.runs[outcome.Valid]++
	sw.operations += len(outcome.Ops) / 2 // each operation has an invocation and a completion
	sw.messages += outcome.Journal.Servers.Sent
	sw.dropped += outcome.Journal.Dropped
	sw.simulatedTime += outcome.Elapsed
	sw.hash += outcome.Hash
	switch {
	case outcome.Valid == check.True:
		return false
	case outcome.Valid == check.Unknown && outcome.Vacuous != "":
		sw.vacuous++ // for example, all nodes were down most of the time
		return false
	}
	sw.failed++
	return sw.failed <= maxFailuresShown
}

// reportFailure writes the report of a failed seed, and returns the lines to print about it.
func (sw *sweep) reportFailure(o *options, outcome simulate.Outcome) (lines []string, err error) {
	addLine := func(text string) { lines = append(lines, text) }
	replay := o.replayCommand(true)
	causes := explain.Causes(outcome.Run, outcome.Results)
	dir, err := report.Create(sw.store, sw.Workload, time.Now())
	if err == nil {
		err = report.Write(dir, outcome.Run, outcome.Results, report.Options{Replay: replay, Causes: causes})
	}
	addLine(fmt.Sprintf("seed %d: %s", o.Seed, describeVerdict(outcome.Results)))
	for _, group := range report.ErrorReplies(outcome.Run) {
		addLine("  " + group)
	}
	lines = append(lines, describeCauses(causes)...)
	for _, reason := range outcome.Reasons {
		addLine("  - " + reason)
	}
	addLine("  replay: " + replay)
	addLine("  report: " + filepath.Join(dir, "index.html"))
	if err == nil && sw.shrink {
		err = sw.shrinkRun(addLine, dir, *o, outcome)
	} else if err == nil {
		addLine("  shrink: " + replay + " --shrink")
	}
	return lines, err
}

// printTotals prints the results of all seeds, and returns the exit code.
func (sw *sweep) printTotals() int {
	if sw.onTerminal {
		io.WriteString(sw.out, eraseLine)
	}
	elapsed := time.Since(sw.start)
	fmt.Fprintf(sw.out, "%s, %s: %d seeds: %d valid, %d invalid, %d unknown, %d that tested nothing; "+
		"%d operations, %d messages between nodes, %d dropped\n",
		sw.Workload, describeFaultKinds(sw.Kinds), sw.total(),
		sw.runs[check.True], sw.runs[check.False], sw.runs[check.Unknown]-sw.vacuous, sw.vacuous,
		sw.operations, sw.messages, sw.dropped)
	fmt.Fprintf(sw.out, "Simulated %.0f s in %.1f s (%.0f seeds per minute); combined trace %016x\n",
		sw.simulatedTime.Seconds(), elapsed.Seconds(), float64(sw.total())/elapsed.Minutes(), sw.hash)
	switch {
	case sw.runs[check.False] > 0:
		return exitInvalid
	case sw.runs[check.Unknown] > sw.vacuous || sw.runs[check.True] == 0:
		return exitUnknown
	}
	return exitValid
}
