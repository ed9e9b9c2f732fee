package main

import (
	"flag"
	"fmt"
	"io"
	"maps"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// options has the options of the command "test". parseOptions describes them.
type options struct {
	workloadName     string
	bin              string
	args             []string // for bin
	dir              string   // for the logs and the nodes' data
	nodes            []string
	topology         string
	faults           []string
	clients          int
	causal           bool
	alwaysAvailable  bool
	logStderr        bool
	model            string // of consistency, for transactions
	rate             float64
	latency          time.Duration
	limitSeconds     float64
	intervalSeconds  float64
	recoverySeconds  float64
	stalenessSeconds float64
}

// parseOptions returns the options of the command "test", or flag.ErrHelp after printing them.
func parseOptions(args []string, out io.Writer) (options, error) {
	var o options
	names := strings.Join(slices.Sorted(maps.Keys(workloads)), ", ")
	topologyNames := strings.Join(slices.Sorted(maps.Keys(topologies)), ", ")
	const models = readUncommitted + " or " + readCommitted
	flags := flag.NewFlagSet("test", flag.ContinueOnError)
	flags.SetOutput(io.Discard) // The list of options would bury an error.
	flags.StringVar(&o.workloadName, "w", "", "the `workload`: "+names)
	flags.StringVar(&o.workloadName, "workload", "", "the `workload`, like -w")
	flags.StringVar(&o.topology, "topology", "grid", "the `neighbors` in broadcast: "+topologyNames)
	flags.BoolVar(&o.logStderr, "log-stderr", false, "also print the nodes' stderr")
	flags.StringVar(&o.bin, "bin", "", "the `path` of the node's program")
	flags.StringVar(&o.dir, "store", "store", "the `directory` for the logs of the latest runs")
	flags.BoolVar(&o.causal, "causal", false, "require broadcast to keep causal order and returned values")
	flags.Float64Var(&o.rate, "rate", 5, "the `number` of operations per second of all clients")
	flags.Float64Var(&o.limitSeconds, "time-limit", 60, "send requests for at least these `seconds`")
	flags.Float64Var(&o.intervalSeconds, "nemesis-interval", 10, "the `seconds` per partition")
	flags.Float64Var(&o.recoverySeconds, "recovery", 10, "the `seconds` in which nodes must converge")
	flags.Float64Var(&o.stalenessSeconds, "staleness", forever, "the `seconds` that a counter may lag")
	flags.StringVar(&o.model, "consistency-models", "", "the `model` for transactions: "+models)
	availability := flags.String("availability", "", "`total` requires every request to succeed")
	latencyMillis := flags.Float64("latency", 0, "the network's delay, in `milliseconds`")
	nodeCount := flags.String("node-count", "", "the `number` of nodes, which overrides --nodes")
	nodeNames := flags.String("nodes", "n0,n1,n2,n3,n4", "the `names` of the nodes")
	concurrency := flags.String("concurrency", "1n", "the `number` of clients; 2n is two per node")
	nemesis := flags.String("nemesis", "", "the `faults` to inject: "+strings.Join(allFaults, ","))
	err := flags.Parse(fixDashes(args))
	if err == flag.ErrHelp {
		flags.SetOutput(out)
		flags.PrintDefaults()
		return o, err
	}
	if err != nil {
		return o, unsupported(`%v; "test -h" lists the options`, err)
	}

	o.args = flags.Args()
	if len(o.args) > 0 && slices.Index(args, "--") != len(args)-len(o.args)-1 {
		return o, usageError("unexpected %q; put the node's arguments after --", o.args[0])
	}
	if o.workloadName == "" || o.bin == "" {
		return o, usageError("-w and --bin are required, as in: test -w echo --bin bin/1-echo")
	}
	if _, exists := workloads[o.workloadName]; !exists {
		return o, unsupported("-w %q: the only workloads are %s", o.workloadName, names)
	}
	if o.workloadName == "txn-rw-register" && o.model != readUncommitted && o.model != readCommitted {
		return o, unsupported("txn-rw-register needs --consistency-models %s, not %q", models, o.model)
	}
	if topologies[o.topology] == nil {
		return o, usageError("--topology %q: the only topologies are %s", o.topology, topologyNames)
	}
	o.alwaysAvailable = *availability == "total"
	if *availability != "" && !o.alwaysAvailable {
		return o, unsupported("--availability %q: the only value is total", *availability)
	}
	if o.causal && o.workloadName != "broadcast" {
		return o, usageError("--causal needs -w broadcast")
	}
	o.faults = splitList(*nemesis)
	for _, fault := range o.faults {
		if !slices.Contains(allFaults, fault) {
			return o, unsupported("--nemesis %q: the only faults are %v", *nemesis, allFaults)
		}
	}
	o.nodes, err = nameNodes(*nodeCount, *nodeNames)
	if err != nil {
		return o, err
	}
	o.clients = countClients(*concurrency, len(o.nodes))
	switch {
	case o.clients < 1 || o.clients > maxClients:
		return o, usageError("--concurrency must be from 1 to %d clients", maxClients)
	case !(min(o.rate, o.intervalSeconds) > 0 && o.limitSeconds >= 1): // This also rejects NaN.
		return o, usageError("use --rate > 0, --nemesis-interval > 0 and --time-limit >= 1")
	case !(min(*latencyMillis, o.recoverySeconds, o.stalenessSeconds) >= 0):
		return o, usageError("--latency, --recovery and --staleness must be at least 0")
	}
	o.latency = time.Duration(min(*latencyMillis, forever) * float64(time.Millisecond))
	o.bin, err = filepath.Abs(o.bin) // Otherwise "node" would mean Node.js in PATH.
	if err != nil {
		return o, usageError("--bin: %v", err)
	}
	if _, err := exec.LookPath(o.bin); err != nil {
		return o, usageError("--bin must be the path of an executable file (see chmod +x): %v", err)
	}
	return o, nil
}

var typographicDash = regexp.MustCompile(`^-?[–—]+-?`)

// fixDashes returns the arguments with plain hyphens before each option. Fly.io's command for
// challenge 6c has an en dash, and so does much text that is copied from a page.
func fixDashes(args []string) []string {
	fixed := slices.Clone(args)
	for i := 0; i < len(args) && args[i] != "--"; i++ {
		fixed[i] = typographicDash.ReplaceAllString(args[i], "--")
	}
	return fixed
}

func splitList(text string) []string { return strings.Fields(strings.ReplaceAll(text, ",", " ")) }

var nodeName = regexp.MustCompile("^" + anyNode + "$")

// nameNodes returns the nodes for the options --node-count and --nodes.
func nameNodes(countText, names string) (nodes []string, err error) {
	nodes = splitList(names)
	if countText != "" {
		count, _ := strconv.Atoi(countText) // Any other text gives 0.
		nodes = nil
		for i := range min(count, maxClients+1) {
			nodes = append(nodes, fmt.Sprint("n", i))
		}
	}
	if len(nodes) < 1 || len(nodes) > maxClients {
		return nil, usageError("--node-count or --nodes must specify 1 to %d nodes", maxClients)
	}
	for i, node := range nodes {
		if !nodeName.MatchString(node) || slices.Contains(nodes[:i], node) {
			return nil, usageError("--nodes %q: each name must be unique, have only letters, digits "+
				"and _, and not start with c, which marks a client", names)
		}
	}
	return nodes, nil
}

// countClients returns the number of clients for a text such as 10 or 2n, and 0 for any other text.
func countClients(concurrency string, nodeCount int) int {
	number, perNode := strings.CutSuffix(concurrency, "n")
	clients, err := strconv.Atoi(number)
	if err != nil {
		return 0
	}
	if perNode {
		return clients * nodeCount
	}
	return clients
}
