package cli

import (
	"bufio"
	"context"
	"flag"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/elle"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/report"
	"dongne/full/maelstrom/workload"
)

// analyzeCommand checks a stored run again with the current checkers, and rewrites its report. With
// --history, it checks a history file instead, which any program may have written. It then writes a
// new report into the directory that --store names.
func analyzeCommand(_ context.Context, inv invocation) (int, error) {
	o, err := parseAnalyzeOptions(inv)
	if err != nil {
		return 0, err
	}
	var loaded loadedRun
	if o.historyFile == "" {
		loaded, err = o.loadFromStore()
	} else {
		loaded, err = o.loadFromFile(inv.args)
	}
	if err != nil {
		return 0, err
	}
	loaded.rules.Compat = loaded.rules.Compat || o.compat
	if o.models != "" {
		loaded.rules.Models = strings.FieldsFunc(o.models, func(c rune) bool { return c == ',' || c == ' ' })
	}
	if _, err := elle.Forbidden(loaded.rules.Models...); err != nil {
		return 0, badArgument("--consistency-models: %w", err)
	}
	if loaded.dir == "" {
		if loaded.dir, err = report.Create(o.store, o.workload, time.Now()); err != nil {
			return 0, err
		}
	}
	// This console discards its log, so that it does not overwrite the log of the original run.
	console := &console{dir: loaded.dir, out: inv.stdout, buffered: bufio.NewWriter(io.Discard)}
	return reportRun(console, loaded.run, check.Check(loaded.run, loaded.rules), loaded.replay)
}

// analyzeOptions are the options of the analyze command.
type analyzeOptions struct {
	run         string // the directory or index of a stored run
	store       string // the directory for reports
	historyFile string // a history to check instead of a stored run
	workload    string
	models      string // comma-separated consistency models
	compat      bool
}

func parseAnalyzeOptions(inv invocation) (analyzeOptions, error) {
	o := analyzeOptions{run: "-1"}
	set := flag.NewFlagSet("analyze", flag.ContinueOnError)
	for _, name := range []string{"t", "test"} {
		set.StringVar(&o.run, name, o.run,
			"`RUN` to check: its directory or its index (0 is the oldest run, -1 the newest)")
	}
	set.StringVar(&o.store, "store", "store", "`DIRECTORY` for reports")
	set.StringVar(&o.historyFile, "history", "",
		"check the history in `FILE` (Jepsen's EDN or elle-cli's JSON); requires --workload")
	for _, name := range []string{"w", "workload"} {
		set.StringVar(&o.workload, name, "", "`NAME` of the workload that produced the history")
	}
	set.StringVar(&o.models, "consistency-models", "",
		"comma-separated consistency `MODELS` for transactions (default: the run's, or "+
			elle.DefaultModel+")")
	set.BoolVar(&o.compat, "compat", false, compatUsage)
	err := parseFlags(set, inv)
	return o, err
}

// A loadedRun is a finished run that was read from the store or from a history file.
type loadedRun struct {
	run    *history.Run
	rules  check.Options
	dir    string // the directory of its report, or "" if it has none yet
	replay string // the command line that repeats the run
}

// loadFromStore reads a run from the store.
func (o analyzeOptions) loadFromStore() (loadedRun, error) {
	dir, err := report.Find(o.store, o.run)
	if err != nil {
		return loadedRun{}, badArgument("--test: %w", err)
	}
	run, rules, reportOptions, err := report.Read(dir)
	if err != nil {
		// The directory may belong to the command "maelstrom check". That command writes only a
		// summary there, and puts each run in a subdirectory.
		if inner, _ := fs.Glob(os.DirFS(dir), "*/test.json"); len(inner) > 0 {
			return loadedRun{}, badArgument(
				"%s is not a single run; choose one of the runs in it, such as -t %s",
				dir, shellQuote(filepath.Join(dir, filepath.Dir(inner[0]))))
		}
		return loadedRun{}, err
	}
	if o.workload != "" && o.workload != run.Workload {
		return loadedRun{}, badArgument("--workload %s: the run in %s used the workload %s",
			o.workload, dir, run.Workload)
	}
	if !slices.Contains(workload.Names(), run.Workload) {
		return loadedRun{}, badArgument(
			"--test: %s is a run of the service %q, which cannot be checked again",
			dir, run.Workload)
	}
	return loadedRun{run: run, rules: rules, dir: dir, replay: reportOptions.Replay}, nil
}

// loadFromFile reads the history file that --history names. It builds the run's replay command from
// args, the arguments of the analyze command.
func (o analyzeOptions) loadFromFile(args []string) (loadedRun, error) {
	if !slices.Contains(workload.Names(), o.workload) {
		return loadedRun{}, badArgument("--history needs a valid --workload, not %q; available: %s",
			o.workload, strings.Join(workload.Names(), ", "))
	}
	text, err := os.ReadFile(o.historyFile)
	if err != nil {
		return loadedRun{}, badArgument("--history: %w", err)
	}
	run := &history.Run{
		Workload: o.workload,
		Started:  time.Now(),
		Settings: []history.Setting{{Name: "history", Value: o.historyFile}},
	}
	if run.Ops, err = history.Read(text); err != nil {
		return loadedRun{}, badArgument("--history %s: %w", o.historyFile, err)
	}
	for i := range run.Ops {
		op := &run.Ops[i]
		if op.F == "" && strings.HasPrefix(o.workload, "txn-") {
			op.F = "txn" // elle-cli's example histories omit the operation's name
		}
		run.Elapsed = max(run.Elapsed, op.Time)
		if op.Node != "" && !slices.Contains(run.Nodes, op.Node) {
			run.Nodes = append(run.Nodes, op.Node)
		}
	}
	slices.Sort(run.Nodes)
	return loadedRun{run: run, replay: selfCommand() + " analyze " + shellQuote(args...)}, nil
}
