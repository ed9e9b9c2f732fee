package cli

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/full/maelstrom/elle"
	"dongne/full/maelstrom/history"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/simulate"
	"dongne/full/maelstrom/workload"
)

var errHelp = errors.New("help requested")

const compatUsage = "use upstream Maelstrom's verdict, which overlooks some violations"

// options are the settings of one run of the test command or the sim command.
type options struct {
	simulate.Schedule
	topology     string
	topologySet  bool // --topology is on the command line
	store        string
	givenOptions []string // the options on the command line, for the replay command
	givenArgs    []string // the nodes' arguments on the command line

	// Only the test command uses the following fields.
	bin                                 string
	record, logStderr, logSend, logRecv bool
}

// badArgument returns a formatted error that wraps errArguments.
func badArgument(format string, args ...any) error {
	return fmt.Errorf("%w: %w", errArguments, fmt.Errorf(format, args...))
}

// ignoredOptions lists the options of upstream Maelstrom that are accepted here but have no effect.
// It maps each option's name to the type of its value.
var ignoredOptions = map[string]string{
	"leave-db-running":         "bool",
	"logging-json":             "bool",
	"no-ssh":                   "bool",
	"password":                 "string",
	"ssh-private-key":          "string",
	"strict-host-key-checking": "bool",
	"username":                 "string",
}

// rawFlags are the raw values of the options that need parsing.
type rawFlags struct {
	set                       *flag.FlagSet
	faultKinds                []string // the faults that the command supports
	nodeCount                 int
	nodeNames                 []string // from -n and --node
	nodeList, nodesFile       string
	concurrency, availability string
	nemesis, spread, models   string
}

// isSet reports whether any of the named options is on the command line.
func isSet(set *flag.FlagSet, names ...string) (found bool) {
	set.Visit(func(f *flag.Flag) { found = found || slices.Contains(names, f.Name) })
	return found
}

// declareFlags adds the options that the commands test and sim share. timeLimit is the default of
// --time-limit, and kinds are the faults that --nemesis accepts.
func (o *options) declareFlags(f *rawFlags, set *flag.FlagSet, timeLimit time.Duration, kinds ...string) {
	f.set, f.faultKinds = set, kinds
	o.TimeLimit, o.Interval, o.Recovery = timeLimit, 10*time.Second, 10*time.Second
	for _, name := range []string{"w", "workload"} {
		set.StringVar(&o.Workload, name, "lin-kv",
			"`NAME` of the workload: "+strings.Join(workload.Names(), ", "))
	}
	set.IntVar(&f.nodeCount, "node-count", 0,
		"run `N` nodes, named n0 to n(N-1); overrides --node, --nodes and --nodes-file")
	addNode := func(name string) error { f.nodeNames = append(f.nodeNames, name); return nil }
	set.Func("n", "`NAME` of a node; may be repeated (default n1 n2 n3 n4 n5)", addNode)
	set.Func("node", "same as -n", addNode)
	set.StringVar(&f.nodeList, "nodes", "", "comma-separated node `NAMES`")
	set.StringVar(&f.nodesFile, "nodes-file", "", "`FILE` with one node name per line")
	set.StringVar(&f.concurrency, "concurrency", "1n",
		"`NUMBER` of concurrent clients; 2n means two per node")
	durationVar(set, &o.TimeLimit, time.Second, "time-limit", "how long clients send requests, in `SECONDS`")
	set.Float64Var(&o.Rate, "rate", 5, "send `N` operations per second, across all clients")
	durationVar(set, &o.Latency, time.Millisecond, "latency", "mean latency between nodes, in `MILLISECONDS`")
	set.StringVar(&f.spread, "latency-dist", "constant",
		"latency `DISTRIBUTION`: constant, uniform or exponential")
	set.StringVar(&f.nemesis, "nemesis", "", "comma-separated `FAULTS` to inject: "+strings.Join(kinds, ", "))
	durationVar(set, &o.Interval, time.Second, "nemesis-interval",
		"mean duration of a fault, and of the gap before the next one, in `SECONDS`")
	set.StringVar(&o.topology, "topology", "grid",
		"`TOPOLOGY` that is sent to broadcast nodes: "+strings.Join(workload.Topologies(), ", "))
	set.StringVar(&f.availability, "availability", "",
		"minimum `FRACTION` of operations that must succeed: total, or a number from 0 to 1")
	durationVar(set, &o.Recovery, time.Second, "recovery",
		"`SECONDS` to wait between the end of all faults and the final reads")
	durationVar(set, &o.Rules.Staleness, time.Second, "staleness",
		"require every counter read to include the adds acknowledged `SECONDS` earlier (default: only final reads)")
	set.BoolVar(&o.Rules.Causal, "causal", false,
		"require broadcast reads to respect causal order")
	set.StringVar(&f.models, "consistency-models", elle.DefaultModel,
		"comma-separated consistency `MODELS` for transactions: read-committed, snapshot-isolation, serializable, …")
	set.IntVar(&o.Options.Keys, "key-count", 0,
		"use `N` keys at a time in transactions and kafka (default 10)")
	set.IntVar(&o.Options.MaxTxnLength, "max-txn-length", 0,
		"put at most `N` reads and writes in a transaction (default 4)")
	set.IntVar(&o.Options.MaxWritesPerKey, "max-writes-per-key", 0,
		"write each key at most `N` times in transactions and kafka (default 16)")
	set.BoolVar(&o.Compat, "compat", false, compatUsage)
	set.Uint64Var(&o.FaultSeed, "nemesis-seed", 0, "random `SEED` for faults (default: the value of --seed)")
	set.StringVar(&o.store, "store", "store", "`DIRECTORY` for reports")
	for name, kind := range ignoredOptions {
		if kind == "bool" {
			set.Bool(name, false, "accepted for compatibility with upstream, and ignored")
		} else {
			set.String(name, "", "accepted for compatibility with upstream, and ignored")
		}
	}
}

// parse reads the command line. Its errors name the invalid option.
func (o *options) parse(f *rawFlags, inv invocation) error {
	args, err := parseInterspersed(f.set, inv)
	if err != nil {
		return err
	}
	o.Args = args
	o.givenOptions = f.givenOptions()
	o.givenArgs = args
	o.topologySet = isSet(f.set, "topology")
	o.Rules.Fresh = isSet(f.set, "staleness")
	for _, name := range slices.Sorted(maps.Keys(ignoredOptions)) {
		if isSet(f.set, name) {
			fmt.Fprintf(inv.stderr, "maelstrom: --%s has no effect here\n", name)
		}
	}
	workloadIsSet := isSet(f.set, "w", "workload", "mutant")
	if !workloadIsSet && len(args) > 0 && slices.Contains(workload.Names(), args[0]) {
		return badArgument(
			"%q would be passed to the nodes as an argument; to choose the workload, use -w %s",
			args[0], args[0])
	}
	if err := errors.Join(f.parseNodes(o), f.parseNumbers(o), f.parseNames(o)); err != nil {
		return err
	}
	o.Disk = defaultDiskLatency
	o.Timeout = workload.Timeout(o.Workload, o.Latency)
	o.Rules.Compat = o.Compat
	o.Rules.FaultsRequested = len(o.Kinds) > 0
	o.Options.Nodes = len(o.Nodes)
	o.Options.Concurrency = o.Concurrency
	o.Options.Rate = o.Rate
	o.Options.Topology, err = workload.Topology(o.topology, o.Nodes)
	return err
}

// parseInterspersed parses the options and returns the positional arguments. As in upstream
// Maelstrom, options may follow positional arguments. Everything after "--" is a positional
// argument.
func parseInterspersed(set *flag.FlagSet, inv invocation) (args []string, err error) {
	words, afterDashes := inv.args, []string(nil)
	if i := slices.Index(words, "--"); i >= 0 {
		words, afterDashes = words[:i], words[i+1:]
	}
	for {
		if err := parseLeadingFlags(set, inv, words); err != nil {
			return nil, err
		}
		if set.NArg() == 0 {
			return append(args, afterDashes...), nil
		}
		arg := set.Arg(0)
		if consumed := len(words) - set.NArg(); consumed > 0 && isSplitValue(words[consumed-1], arg) {
			return nil, badArgument("%q would be passed to the nodes as an argument; remove the space: %s",
				arg, words[consumed-1]+arg)
		}
		args = append(args, arg)
		words = set.Args()[1:]
	}
}

// isSplitValue reports whether value and rest, two consecutive arguments, look like one option
// value that was typed with a space in it. Examples are "--time-limit 10 s" and "--nemesis
// partition, kill".
func isSplitValue(value, rest string) bool {
	_, err := strconv.ParseFloat(value, 64)
	isNumberAndUnit := err == nil && slices.Contains([]string{"ms", "s", "m", "h"}, rest)
	return isNumberAndUnit || strings.HasSuffix(value, ",")
}

func (f *rawFlags) parseNodes(o *options) error {
	o.Nodes = f.nodeNames
	if f.nodeList != "" {
		o.Nodes = strings.Split(f.nodeList, ",")
	}
	if f.nodesFile != "" {
		text, err := os.ReadFile(f.nodesFile)
		if err != nil {
			return badArgument("--nodes-file: %w", err)
		}
		o.Nodes = strings.Fields(string(text))
	}
	if len(o.Nodes) == 0 {
		o.Nodes = []string{"n1", "n2", "n3", "n4", "n5"}
	}
	if isSet(f.set, "node-count") {
		if f.nodeCount < 1 {
			return badArgument("--node-count %d: must be at least 1", f.nodeCount)
		}
		o.Nodes = nil
		for i := range f.nodeCount {
			o.Nodes = append(o.Nodes, fmt.Sprintf("n%d", i))
		}
	}
	for i, name := range o.Nodes {
		if err := network.ValidName(name); err != nil {
			return badArgument("--nodes: %w", err)
		}
		if slices.Contains(o.Nodes[:i], name) {
			return badArgument("--nodes: %q is listed twice", name)
		}
		if history.IsClient(name) {
			return badArgument("--nodes: %q starts with c, which is reserved for clients", name)
		}
	}
	return nil
}

func (f *rawFlags) parseNumbers(o *options) error {
	if o.Workload == "lin-kv" && f.concurrency == "1n" {
		f.concurrency = "2n" // the minimum for lin-kv
	}
	number, perNode := strings.CutSuffix(f.concurrency, "n")
	c, err := strconv.Atoi(number)
	if perNode {
		c *= len(o.Nodes)
	}
	o.Concurrency = c
	if err != nil || c < 1 {
		return badArgument("--concurrency %q: must be a positive integer, optionally followed by n",
			f.concurrency)
	}
	if o.TimeLimit < time.Second {
		return badArgument("--time-limit %v: must be at least 1 second", o.TimeLimit)
	}
	if o.Latency < 0 {
		return badArgument("--latency %v: must not be negative", o.Latency)
	}
	// The negated comparison also rejects NaN.
	if !(o.Rate >= 0) {
		return badArgument("--rate %v: must not be negative", o.Rate)
	}
	if min(o.Options.Keys, o.Options.MaxTxnLength, o.Options.MaxWritesPerKey) < 0 {
		return badArgument("--key-count, --max-txn-length and --max-writes-per-key must not be negative")
	}
	if o.Interval <= 0 {
		return badArgument("--nemesis-interval %v: must be greater than 0", o.Interval)
	}
	if o.Recovery < 0 {
		return badArgument("--recovery %v: must not be negative", o.Recovery)
	}
	if o.Rules.Staleness < 0 {
		return badArgument("--staleness %v: must not be negative", o.Rules.Staleness)
	}
	switch a := f.availability; a {
	case "":
	case "total":
		o.Rules.Availability = 1
	default:
		o.Rules.Availability, err = strconv.ParseFloat(a, 64)
		if err != nil || !(o.Rules.Availability >= 0 && o.Rules.Availability <= 1) {
			return badArgument("--availability %q: must be total or a number from 0 to 1", a)
		}
	}
	return nil
}

// parseNames validates the options whose values are names from a fixed list, and stores them in o.
func (f *rawFlags) parseNames(o *options) error {
	o.LatencyDistribution = network.Distribution(f.spread)
	distributions := []network.Distribution{network.Constant, network.Uniform, network.Exponential}
	if !slices.Contains(distributions, o.LatencyDistribution) {
		return unknownValueError("--latency-dist", f.spread, []string{"constant", "uniform", "exponential"})
	}
	if !slices.Contains(workload.Names(), o.Workload) {
		return unknownValueError("--workload", o.Workload, workload.Names())
	}
	if o.Rules.Causal && o.Workload != "broadcast" {
		return badArgument("--causal needs the workload broadcast, not %s", o.Workload)
	}
	sizes := workload.Options{Nodes: len(o.Nodes), Concurrency: o.Concurrency}
	if _, err := workload.New(o.Workload, sizes); err != nil {
		return badArgument("--concurrency: %w", err)
	}
	for model := range strings.SplitSeq(f.models, ",") {
		model = strings.TrimSpace(model)
		if !slices.Contains(elle.Models(), model) {
			return unknownValueError("--consistency-models", model, elle.Models())
		}
		o.Rules.Models = append(o.Rules.Models, model)
	}
	if !slices.Contains(workload.Topologies(), o.topology) {
		return unknownValueError("--topology", o.topology, workload.Topologies())
	}
	for kind := range strings.SplitSeq(f.nemesis, ",") {
		kind = strings.TrimSpace(kind)
		switch {
		case kind == "" || slices.Contains(o.Kinds, kind):
		case !slices.Contains(f.faultKinds, kind):
			return unknownValueError("--nemesis", kind, f.faultKinds)
		default:
			o.Kinds = append(o.Kinds, kind)
		}
	}
	return nil
}

// settings returns the settings that the report lists for a run of the given program.
func (o *options) settings(program string, args []string) (all []history.Setting) {
	add := func(name string, value any) {
		all = append(all, history.Setting{Name: name, Value: fmt.Sprint(value)})
	}
	add("workload", o.Workload)
	add("nodes", fmt.Sprintf("%d: %s", len(o.Nodes), strings.Join(o.Nodes, " ")))
	add("concurrency", o.Concurrency)
	add("rate", fmt.Sprintf("%v operations/s", o.Rate))
	add("time limit", o.TimeLimit)
	add("latency", fmt.Sprintf("%v, %s", o.Latency, o.LatencyDistribution))
	add("nemesis", cmp.Or(strings.Join(o.Kinds, ", "), "none"))
	if len(o.Kinds) > 0 {
		add("nemesis interval", o.Interval.Round(time.Millisecond))
	}
	switch o.Workload {
	case "broadcast":
		add("topology", o.topology)
		add("recovery", o.Recovery)
		if o.Rules.Causal {
			add("consistency", "causal")
		}
	case "txn-list-append", "txn-rw-register":
		add("consistency", strings.Join(o.Rules.Models, ", "))
	case "g-counter", "pn-counter":
		add("recovery", o.Recovery)
		if o.Rules.Fresh {
			add("staleness", "at most "+o.Rules.Staleness.String())
		}
	}
	add("seed", o.Seed)
	add("program", strings.Join(append([]string{program}, args...), " "))
	return all
}
