//go:build unix

package cli

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"dongne/full/maelstrom/check"
	"dongne/full/maelstrom/cluster"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/report"
	"dongne/full/maelstrom/services"
)

// servicesOptions are the options of the services command.
type servicesOptions struct {
	services.Options
	reportDir  string   // the directory for reports
	replayArgs []string // the arguments that repeat the run
}

// servicesCommand tests real processes of chat, pay or market under faults.
func servicesCommand(ctx context.Context, inv invocation) (int, error) {
	o, err := parseServicesOptions(inv)
	if err != nil {
		return 0, err
	}
	console, err := newConsole(inv.stdout, o.reportDir, o.Workload)
	if err != nil {
		return 0, err
	}
	defer console.close()
	console.printf("Testing %s with the %s store at %v operations/s; %s; seed %d",
		o.Workload, o.Store, o.Rate, describeFaultKinds(o.Nemesis), o.Seed)
	o.Dir, o.Log = console.dir, console.printf
	outcome, err := services.Run(ctx, o.Options)
	if err != nil {
		console.println("Logs: " + o.Dir)
		return 0, report.WriteAborted(o.Dir, &history.Run{Workload: o.Workload}, err)
	}
	replay := selfCommand() + " " + shellQuote(o.replayArgs...)
	reportOptions := report.Options{Replay: replay}
	if err := report.Write(o.Dir, outcome.History, outcome.Results, reportOptions); err != nil {
		return 0, err
	}
	if outcome.Results.Valid == check.True { // the data of a failed run is kept for debugging
		if err := os.RemoveAll(filepath.Join(o.Dir, "data")); err != nil {
			return 0, err
		}
	}
	for _, line := range servicesConclusion(o, outcome) {
		console.println(line)
	}
	return printFooter(console, outcome.History, outcome.Results, replay), nil
}

// servicesConclusion returns the lines that describe a finished run and its verdict.
func servicesConclusion(o *servicesOptions, outcome services.Outcome) []string {
	checksLabel := "expected"
	if outcome.Results.Valid == check.True {
		checksLabel = "verified"
	}
	verdict := fmt.Sprintf("  %s (%s with the %s store)",
		describeVerdict(outcome.Results), o.Workload, o.Store)
	lines := slices.Concat(
		[]string{""},
		labeled("operations", outcome.Summary.Operations...),
		labeled("faults", outcome.Summary.Faults...),
		labeled(checksLabel, outcome.Summary.Checks...),
		[]string{"", verdict},
	)
	// An unknown verdict has one reason, which the verdict line already shows.
	if outcome.Results.Valid == check.False {
		for _, reason := range outcome.Results.Reasons {
			lines = append(lines, "  - "+reason)
		}
	}
	return append(lines, report.Evidence(o.Dir, outcome.History)...)
}

// flagSet returns the command's flags. Parsing them sets the fields of o. The exception is
// --nemesis, whose unparsed value is stored in *nemesis.
func (o *servicesOptions) flagSet(nemesis *string) *flag.FlagSet {
	o.TimeLimit, o.Interval = time.Minute, 5*time.Second
	o.Recovery, o.MinWriteTimeout = 30*time.Second, 100*time.Millisecond
	set := flag.NewFlagSet("services", flag.ContinueOnError)
	for _, name := range []string{"w", "workload"} {
		set.StringVar(&o.Workload, name, "chat", "`NAME` of the service to test: chat, pay or market")
	}
	set.IntVar(&o.NodeCount, "node-count", 3,
		"run `N` processes of the service; market always runs one of each of its six services")
	set.IntVar(&o.Shards, "shards", 1, "spread pay's accounts over `N` shards, at most 16")
	set.IntVar(&o.Concurrency, "concurrency", 0, "run `N` clients that write (default twice the node count)")
	set.IntVar(&o.Readers, "readers", 0,
		"run `N` clients that follow chat's streams or pay's events (default twice the node count)")
	durationVar(set, &o.TimeLimit, time.Second, "time-limit", "let the clients write for this many `SECONDS`")
	set.Float64Var(&o.Rate, "rate", 50, "send `N` operations per second, across all writers")
	set.StringVar(nemesis, "nemesis", "",
		"comma-separated `LIST` of faults: partition, kill, pause, delay, clock, store-full, store-restart,\n"+
			"restore; the first four also affect the servers of the store")
	durationVar(set, &o.Interval, time.Second, "nemesis-interval",
		"mean duration in `SECONDS` of each fault, and of the time until the next one of its kind")
	durationVar(set, &o.Recovery, time.Second, "recovery",
		"wait at most this many `SECONDS` for the nodes to agree after the last fault")
	durationVar(set, &o.MinWriteTimeout, time.Second, "patience",
		"each write gets a random timeout between this many `SECONDS` and 2 seconds;\n"+
			"after a timeout, the writer tries another node")
	set.Uint64Var(&o.Seed, "seed", 0, "`SEED` for the operations and the faults (default the current time)")
	set.StringVar(&o.Binary, "bin", "",
		"`PATH` of the service's binary, or for market a directory with all six binaries\n"+
			"(default: build them from the repository in the current directory)")
	set.Var(&storeFlag{options: o}, "store",
		"`NAME` of the service's store: file, postgres, etcd or dynamodb\n"+
			"(default etcd for pay, and file for the other services).\n"+
			`Any other value is the directory for reports (default "store").`+"\n"+
			"To set both, give the option twice, as in --store etcd --store reports")
	return set
}

// parseServicesOptions parses and validates the command line.
func parseServicesOptions(inv invocation) (*servicesOptions, error) {
	o := &servicesOptions{reportDir: "store"}
	var nemesis string
	set := o.flagSet(&nemesis)
	if err := parseFlags(set, inv); err != nil {
		return nil, err
	}
	if err := set.Lookup("store").Value.(*storeFlag).rejectTypos(); err != nil {
		return nil, err
	}
	// Record the options as they were typed, before the code below fills in defaults and makes
	// paths absolute.
	givenOptions := (&rawFlags{set: set}).givenOptions()
	for kind := range strings.SplitSeq(nemesis, ",") {
		kind = strings.TrimSpace(kind)
		if kind != "" {
			o.Nemesis = append(o.Nemesis, kind)
		}
	}
	for _, name := range []string{"time-limit", "nemesis-interval", "recovery", "patience"} {
		if value := *set.Lookup(name).Value.(durationFlag).target; value <= 0 {
			return nil, badArgument("--%s must be greater than 0, not %v", name, value)
		}
	}
	if o.Seed == 0 {
		o.Seed = uint64(time.Now().UnixNano())
	}
	if err := o.resolveBinary(); err != nil {
		return nil, badArgument("--bin: %w", err)
	}
	if err := o.Check(); err != nil {
		return nil, badArgument("%w", err)
	}
	o.replayArgs = append([]string{"services", "-w", o.Workload}, givenOptions...)
	o.replayArgs = append(o.replayArgs, "--seed", fmt.Sprint(o.Seed))
	return o, nil
}

// resolveBinary makes the value of --bin an absolute path. The path must be a directory if the
// workload is market, and an executable otherwise.
func (o *servicesOptions) resolveBinary() error {
	if o.Binary == "" {
		return nil
	}
	resolve := cluster.Program
	if o.Workload == "market" {
		if info, err := os.Stat(o.Binary); err != nil || !info.IsDir() {
			return fmt.Errorf("%q is not a directory; market needs one with the binaries "+
				"auth, chat, geo, market, pay and search", o.Binary)
		}
		resolve = filepath.Abs
	}
	path, err := resolve(o.Binary)
	o.Binary = path
	return err
}

// A storeFlag is the value of --store. A value from storeNames selects the service's storage
// backend, and any other value sets the directory for reports. The option can be given twice to set
// both.
type storeFlag struct {
	options *servicesOptions
	given   []string
}

// String implements flag.Value.
func (s *storeFlag) String() string { return strings.Join(s.given, ",") }

// Set implements flag.Value.
func (s *storeFlag) Set(value string) error {
	s.given = append(s.given, value)
	if slices.Contains(storeNames, value) {
		s.options.Store = value
	} else {
		s.options.reportDir = value
	}
	return nil
}

// values returns every value that was given, so that givenOptions can repeat the option.
func (s *storeFlag) values() []string { return s.given }

// rejectTypos fails if no store was chosen and a value resembles a store's name. It accepts a value
// that contains a slash or is an existing path, because that is meant as a directory.
func (s *storeFlag) rejectTypos() error {
	for _, value := range s.given {
		suggestion := closestName(value, storeNames)
		_, err := os.Stat(value)
		meansDirectory := err == nil || strings.Contains(value, "/")
		if s.options.Store == "" && suggestion != "" && !meansDirectory {
			return badArgument("--store %q: did you mean %s? To write reports to that directory, use ./%[1]s",
				value, suggestion)
		}
	}
	return nil
}
