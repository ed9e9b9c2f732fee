package cli

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/report"
	"dongne/full/maelstrom/suite"
)

const checkUsage = `usage: maelstrom check [chat|pay] [--seeds A-B] [--store DIRECTORY]

Checks the code behind chat and pay under network partitions, in about 30 seconds:

  chat   its gossip, with the broadcast workload
  pay    its log, with the g-counter workload, and its ledger, with the bank workload

Each check runs %d simulated seeds, and then real processes.

  --seeds A-B         run only the simulator, with these seeds; a single seed also writes its report
  --store DIRECTORY   where to write reports (default "store")

The exit code is 0 if all checks pass, 1 if one fails, and 2 if the result is unknown.
`

// storeNames are the storage backends that the services command can test.
var storeNames = []string{"file", "postgres", "etcd", "dynamodb"}

// checkOptions are the arguments of the check command.
type checkOptions struct {
	service             string // "chat", "pay", or "" for both
	firstSeed, lastSeed uint64
	simulatedOnly       bool
	store               string
}

// checkCommand runs the checks of package suite.
func checkCommand(ctx context.Context, inv invocation) (int, error) {
	o, err := parseCheckOptions(inv)
	if err != nil {
		return 0, err
	}
	dir, err := report.Create(o.store, "check", time.Now())
	if err != nil {
		return 0, err
	}
	command := selfCommand() + " check"
	var results []*suite.Result
	for _, c := range suite.All() {
		if o.service == "" || o.service == c.Service {
			results = append(results, &suite.Result{Check: c, Dir: dir, Command: command})
		}
	}
	progress := &checkProgress{out: inv.stdout, onTerminal: isTerminal(inv.stdout)}
	err = simulateChecks(ctx, o, results, progress)
	if err == nil && !o.simulatedOnly {
		err = runCheckProcesses(ctx, results, progress)
	}
	if ctx.Err() != nil {
		for _, r := range results {
			r.Abort("The check was interrupted.")
		}
	} else if err != nil {
		return 0, report.WriteAborted(dir, &history.Run{}, err)
	}

	summary := summarizeChecks(results)
	summary.Command = strings.TrimSpace(command + " " + shellQuote(inv.args...))
	printCheckSummary(inv.stdout, summary)
	if err := report.WriteSummary(dir, summary); err != nil {
		return 0, err
	}
	fmt.Fprintln(inv.stdout, "Report:", filepath.Join(dir, "index.html"))
	codes := map[check.Verdict]int{
		check.True:    exitValid,
		check.False:   exitInvalid,
		check.Unknown: exitUnknown,
	}
	return codes[summary.Verdict], nil
}

func parseCheckOptions(inv invocation) (checkOptions, error) {
	o := checkOptions{firstSeed: 1, lastSeed: suite.Seeds}
	set := flag.NewFlagSet("check", flag.ContinueOnError)
	seeds := set.String("seeds", "", "")
	set.StringVar(&o.store, "store", "store", "")
	withoutOutput := inv
	withoutOutput.stdout = io.Discard // checkUsage replaces the list of options
	args, err := parseInterspersed(set, withoutOutput)
	if errors.Is(err, errHelp) {
		fmt.Fprintf(inv.stdout, checkUsage, suite.Seeds)
	}
	if err != nil {
		return o, err
	}
	if len(args) > 1 || len(args) == 1 && !slices.Contains([]string{"chat", "pay"}, args[0]) {
		return o, badArgument("cannot check %q; use chat, pay, or no argument for both",
			strings.Join(args, " "))
	}
	if len(args) == 1 {
		o.service = args[0]
	}
	if _, err := os.Stat(o.store); err != nil && slices.Contains(storeNames, o.store) {
		return o, badArgument("--store is the directory for reports, so write ./%s. "+
			"To test that store, use maelstrom services", o.store)
	}
	o.simulatedOnly = isSet(set, "seeds")
	if !o.simulatedOnly {
		return o, nil
	}
	first, last, isRange := strings.Cut(normalizeDashes(*seeds), "-")
	if !isRange {
		last = first
	}
	var firstErr, lastErr error
	o.firstSeed, firstErr = strconv.ParseUint(first, 10, 63)
	o.lastSeed, lastErr = strconv.ParseUint(last, 10, 63)
	if firstErr != nil || lastErr != nil || o.lastSeed < o.firstSeed {
		return o, badArgument("invalid --seeds %q; use a seed such as 7, or a range such as 1-1000", *seeds)
	}
	return o, nil
}

func simulateChecks(ctx context.Context, o checkOptions, results []*suite.Result, p *checkProgress) error {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400) // a simulation has a small heap and creates much garbage
	}
	if o.firstSeed == o.lastSeed {
		p.println(fmt.Sprintf("Simulating seed %d of each check.", o.firstSeed))
	} else {
		p.println(fmt.Sprintf("Simulating seeds %d to %d of each check.", o.firstSeed, o.lastSeed))
	}
	var done atomic.Int64
	total := float64(len(results)) * float64(o.lastSeed-o.firstSeed+1)
	stopStatus := p.showStatus(func() string {
		return fmt.Sprintf("%3.0f%% simulated", 100*float64(done.Load())/total)
	})
	defer stopStatus()
	return runConcurrently(results, func(r *suite.Result) error {
		return r.Simulate(ctx, o.firstSeed, o.lastSeed, func() { done.Add(1) })
	})
}

func runCheckProcesses(ctx context.Context, results []*suite.Result, p *checkProgress) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	p.println(fmt.Sprintf("Running real processes for %.0f s.", suite.RealDuration.Seconds()))
	if p.onTerminal { // if the output is not a terminal, the lines about partitions show enough progress
		start := time.Now()
		stopStatus := p.showStatus(func() string {
			return fmt.Sprintf("%4.1f s", time.Since(start).Seconds())
		})
		defer stopStatus()
	}
	return runConcurrently(results, func(r *suite.Result) error {
		return r.RunProcesses(ctx, program, func(line string) { p.println("  " + line) })
	})
}

// runConcurrently calls run for all checks concurrently, and waits for them. If several calls fail,
// it returns the error of the check that is first in results.
func runConcurrently(results []*suite.Result, run func(*suite.Result) error) error {
	errs := make([]error, len(results))
	var running sync.WaitGroup
	for i, r := range results {
		running.Go(func() {
			if err := run(r); err != nil {
				errs[i] = fmt.Errorf("%s: %w", r.Name(), err)
			}
		})
	}
	running.Wait()
	return cmp.Or(errs...)
}
