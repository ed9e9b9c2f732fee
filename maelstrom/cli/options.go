package cli

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"dongne/maelstrom/elle"
	"dongne/maelstrom/history"
	"dongne/maelstrom/network"
	"dongne/maelstrom/workload"
)

var errHelp = errors.New("help was asked for")

// options are those of test; sim takes most of them too.
type options struct {
	bin         string
	workload    string
	nodes       []string
	concurrency int
	timeLimit   time.Duration
	rate        float64
	latency     time.Duration
	spread      network.Distribution
	nemesis     []string
	interval    time.Duration
	topology    string
	topologySet bool    // it was given
	available   float64 // 0: any
	recovery    time.Duration
	fresh       bool             // counters' reads must have what was acknowledged
	staleness   time.Duration    // so long before
	load        workload.Options // keys and transactions
	models      []string         // of consistency
	compat      bool
	seed        uint64
	nemesisSeed uint64
	store       string
	record      bool
	logStderr   bool
	logSend     bool
	logRecv     bool
	args        []string // of the nodes
	typed       []string // the options as they were given, for replay
	typedArgs   []string // "
	mutant      string   // sim: runs instead of the workload's program
}

// badArgument says which option is wrong, and how.
func badArgument(format string, args ...any) error {
	return fmt.Errorf("%w: %w", errArguments, fmt.Errorf(format, args...))
}

// inert are options of upstream that have nothing to act on here.
var inert = map[string]string{
	"no-ssh": "bool", "username": "", "password": "", "strict-host-key-checking": "bool", "ssh-private-key": "",
	"leave-db-running": "bool", "logging-json": "bool",
}

// flags are an options' raw values.
type flags struct {
	set                                                             *flag.FlagSet
	nodeCount, testCount                                            int
	nodeList, nodesFile, concurrency, availability, nemesis, spread string
	models                                                          string
	kinds                                                           []string // of faults that there are
	named                                                           []string
}

// declare adds the options that test and sim share.
func (o *options) declare(f *flags, set *flag.FlagSet, timeLimit time.Duration, kinds ...string) {
	f.set, f.kinds = set, kinds
	o.timeLimit, o.interval, o.recovery = timeLimit, 10*time.Second, 10*time.Second
	for _, name := range []string{"w", "workload"} {
		set.StringVar(&o.workload, name, "lin-kv", "`NAME` of the workload: "+strings.Join(workload.Names(), ", "))
	}
	set.IntVar(&f.nodeCount, "node-count", 0, "`N` nodes, n0 to n(N-1); instead of --node, --nodes and --nodes-file")
	named := func(name string) error { f.named = append(f.named, name); return nil }
	set.Func("n", "`NAME` of a node; may be repeated (default n1 n2 n3 n4 n5)", named)
	set.Func("node", "the same", named)
	set.StringVar(&f.nodeList, "nodes", "", "names of nodes, separated by commas")
	set.StringVar(&f.nodesFile, "nodes-file", "", "`FILE` with a name of a node a line")
	set.StringVar(&f.concurrency, "concurrency", "1n", "client workers; with an n behind it: times the nodes")
	spanVar(set, &o.timeLimit, time.Second, "time-limit", "`SECONDS` that operations are made")
	set.Float64Var(&o.rate, "rate", 5, "operations per second over all workers; 0: none")
	spanVar(set, &o.latency, time.Millisecond, "latency", "mean latency between nodes in `MS`")
	set.StringVar(&f.spread, "latency-dist", "constant", "constant, uniform or exponential")
	set.StringVar(&f.nemesis, "nemesis", "", "faults, separated by commas: "+strings.Join(kinds, ", "))
	spanVar(set, &o.interval, time.Second, "nemesis-interval", "mean `SECONDS` between two operations of the nemesis")
	set.StringVar(&o.topology, "topology", "grid", "what broadcast's nodes are told: "+strings.Join(workload.Topologies(), ", "))
	set.StringVar(&f.availability, "availability", "", "least part of the operations that must succeed: total, or 0 to 1")
	spanVar(set, &o.recovery, time.Second, "recovery", "`SECONDS` from the healing of all faults to the last reads")
	spanVar(set, &o.staleness, time.Second, "staleness", "counters' reads must have what was acknowledged `SECONDS` before; otherwise the last ones alone")
	set.StringVar(&f.models, "consistency-models", elle.DefaultModel,
		"what transactions must keep, separated by commas: read-committed, snapshot-isolation, serializable, …")
	set.IntVar(&o.load.Keys, "key-count", 0, "`N` keys in use at once, of transactions (default 10) and kafka")
	set.IntVar(&o.load.TxnLengthMax, "max-txn-length", 0, "most micro-operations of a transaction (default 4)")
	set.IntVar(&o.load.WritesMax, "max-writes-per-key", 0, "most writes to a key, of transactions (default 16) and kafka")
	set.BoolVar(&o.compat, "compat", false, "give the verdict that upstream would give, with what it overlooks")
	set.Uint64Var(&o.nemesisSeed, "nemesis-seed", 0, "draws the faults; 0: the seed does")
	set.StringVar(&o.store, "store", "store", "`FOLDER` of the reports")
	for name, kind := range inert {
		if kind == "bool" {
			set.Bool(name, false, "upstream's; without effect here")
		} else {
			set.String(name, "", "upstream's; without effect here")
		}
	}
}

// parse reads the command line. What it finds wrong it says with the option's name.
func (o *options) parse(f *flags, w world) error {
	args, err := parseAll(f.set, w)
	if err != nil {
		return err
	}
	o.args, o.typed, o.typedArgs = args, f.typed(), args
	chosen := false
	f.set.Visit(func(given *flag.Flag) {
		chosen = chosen || given.Name == "w" || given.Name == "workload" || given.Name == "mutant"
		o.topologySet = o.topologySet || given.Name == "topology"
		o.fresh = o.fresh || given.Name == "staleness"
		if _, without := inert[given.Name]; without {
			fmt.Fprintf(w.stderr, "maelstrom: --%s has no effect here\n", given.Name)
		}
	})
	if !chosen && len(args) > 0 && slices.Contains(workload.Names(), args[0]) {
		return badArgument("%q would go to the nodes, as an argument; a workload is chosen with -w %s", args[0], args[0])
	}
	return errors.Join(f.readNodes(o), f.readNumbers(o), f.readNames(o))
}

// parseAll reads the options and returns the arguments. As upstream has it, options may stand behind arguments, until "--".
func parseAll(set *flag.FlagSet, w world) (args []string, err error) {
	words, behind := w.args, []string(nil)
	if i := slices.Index(words, "--"); i >= 0 {
		words, behind = words[:i], words[i+1:]
	}
	for {
		if err := parseSome(set, w, words); err != nil {
			return nil, err
		}
		if set.NArg() == 0 {
			return append(args, behind...), nil
		}
		arg := set.Arg(0)
		if before := len(words) - set.NArg(); before > 0 && torn(words[before-1], arg) {
			return nil, badArgument("%q would go to the nodes, as an argument; without the blank it is %s", arg, words[before-1]+arg)
		}
		args, words = append(args, arg), set.Args()[1:]
	}
}

// torn says whether a blank parted an option's value, as that of --time-limit 10 s, or of --nemesis partition, kill.
func torn(value, rest string) bool {
	_, err := strconv.ParseFloat(value, 64)
	return err == nil && slices.Contains([]string{"ms", "s", "m", "h"}, rest) || strings.HasSuffix(value, ",")
}

func (f *flags) readNodes(o *options) error {
	o.nodes = f.named
	if f.nodeList != "" {
		o.nodes = strings.Split(f.nodeList, ",")
	}
	if f.nodesFile != "" {
		text, err := os.ReadFile(f.nodesFile)
		if err != nil {
			return badArgument("--nodes-file: %w", err)
		}
		o.nodes = strings.Fields(string(text))
	}
	if len(o.nodes) == 0 {
		o.nodes = []string{"n1", "n2", "n3", "n4", "n5"}
	}
	given := false
	f.set.Visit(func(g *flag.Flag) { given = given || g.Name == "node-count" })
	if given {
		if f.nodeCount < 1 {
			return badArgument("--node-count %d: at least 1", f.nodeCount)
		}
		o.nodes = nil
		for i := range f.nodeCount {
			o.nodes = append(o.nodes, fmt.Sprintf("n%d", i))
		}
	}
	for i, name := range o.nodes {
		if err := network.ValidName(name); err != nil {
			return badArgument("--nodes: %w", err)
		}
		if slices.Contains(o.nodes[:i], name) {
			return badArgument("--nodes: %q stands twice", name)
		}
		if history.IsClient(name) {
			return badArgument("--nodes: %q begins with c, as clients do", name)
		}
	}
	return nil
}

func (f *flags) readNumbers(o *options) error {
	if o.workload == "lin-kv" && f.concurrency == "1n" {
		f.concurrency = "2n" // the least that it takes
	}
	number, each := strings.CutSuffix(f.concurrency, "n")
	c, err := strconv.Atoi(number)
	if each {
		c *= len(o.nodes)
	}
	if o.concurrency = c; err != nil || c < 1 {
		return badArgument("--concurrency %q: a positive number, perhaps with an n behind it", f.concurrency)
	}
	if o.timeLimit < time.Second {
		return badArgument("--time-limit %v: at least 1 second", o.timeLimit)
	}
	if o.latency < 0 {
		return badArgument("--latency %v: not negative", o.latency)
	}
	if !(o.rate >= 0) {
		return badArgument("--rate %v: not negative", o.rate)
	}
	if min(o.load.Keys, o.load.TxnLengthMax, o.load.WritesMax) < 0 {
		return badArgument("--key-count, --max-txn-length, --max-writes-per-key: not negative")
	}
	if o.interval <= 0 {
		return badArgument("--nemesis-interval %v: above 0", o.interval)
	}
	if o.recovery < 0 {
		return badArgument("--recovery %v: not negative", o.recovery)
	}
	if o.staleness < 0 {
		return badArgument("--staleness %v: not negative", o.staleness)
	}
	switch a := f.availability; a {
	case "":
	case "total":
		o.available = 1
	default:
		if o.available, err = strconv.ParseFloat(a, 64); err != nil || !(o.available >= 0 && o.available <= 1) {
			return badArgument("--availability %q: total, or a number from 0 to 1", a)
		}
	}
	return nil
}

func (f *flags) readNames(o *options) error {
	o.spread = network.Distribution(f.spread)
	if !slices.Contains([]network.Distribution{network.Constant, network.Uniform, network.Exponential}, o.spread) {
		return unknown("--latency-dist", f.spread, []string{"constant", "uniform", "exponential"})
	}
	if !slices.Contains(workload.Names(), o.workload) {
		return unknown("--workload", o.workload, workload.Names())
	}
	if _, err := workload.New(o.workload, workload.Options{Nodes: len(o.nodes), Concurrency: o.concurrency}); err != nil {
		return badArgument("--concurrency: %w", err)
	}
	for model := range strings.SplitSeq(f.models, ",") {
		if model = strings.TrimSpace(model); !slices.Contains(elle.Models(), model) {
			return unknown("--consistency-models", model, elle.Models())
		}
		o.models = append(o.models, model)
	}
	if !slices.Contains(workload.Topologies(), o.topology) {
		return unknown("--topology", o.topology, workload.Topologies())
	}
	for kind := range strings.SplitSeq(f.nemesis, ",") {
		switch kind = strings.TrimSpace(kind); {
		case kind == "" || slices.Contains(o.nemesis, kind):
		case !slices.Contains(f.kinds, kind):
			return unknown("--nemesis", kind, f.kinds)
		default:
			o.nemesis = append(o.nemesis, kind)
		}
	}
	return nil
}

// timeout of a request: lin-kv's is short, as a client that waits does nothing else.
func (o *options) timeout() time.Duration {
	if o.workload == "lin-kv" {
		return max(10*o.latency, time.Second)
	}
	return requestTimeout
}

func (o *options) isCounter() bool { return o.workload == "g-counter" || o.workload == "pn-counter" }

// settings are what the report shows.
func (o *options) settings(more ...history.Setting) []history.Setting {
	all := []history.Setting{
		{Name: "workload", Value: o.workload},
		{Name: "nodes", Value: fmt.Sprintf("%d: %s", len(o.nodes), strings.Join(o.nodes, " "))},
		{Name: "concurrency", Value: strconv.Itoa(o.concurrency)},
		{Name: "rate", Value: fmt.Sprintf("%v operations/s", o.rate)},
		{Name: "time limit", Value: o.timeLimit.String()},
		{Name: "latency", Value: fmt.Sprintf("%v, %s", o.latency, o.spread)},
		{Name: "nemesis", Value: cmp.Or(strings.Join(o.nemesis, ", "), "none")},
	}
	if len(o.nemesis) > 0 {
		all = append(all, history.Setting{Name: "nemesis interval", Value: o.interval.Round(time.Millisecond).String()})
	}
	if o.workload == "broadcast" {
		all = append(all, history.Setting{Name: "topology", Value: o.topology})
	}
	if strings.HasPrefix(o.workload, "txn-") {
		all = append(all, history.Setting{Name: "consistency", Value: strings.Join(o.models, ", ")})
	}
	if o.workload == "broadcast" || o.isCounter() {
		all = append(all, history.Setting{Name: "recovery", Value: o.recovery.String()})
	}
	if o.isCounter() && o.fresh {
		all = append(all, history.Setting{Name: "staleness", Value: "at most " + o.staleness.String()})
	}
	return append(append(all, history.Setting{Name: "seed", Value: fmt.Sprint(o.seed)}), more...)
}
