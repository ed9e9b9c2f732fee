// Command maelstrom tests a distributed program under faults, as Jepsen's Maelstrom does.
//
// A node is a process that reads and writes JSON messages, one per line. The harness is everything
// around the nodes: their network, their key-value stores and their clients. It therefore sees
// every message, and can lose the one that hurts most.
//
// The invariant is that every reply agrees with what the clients already know. An acknowledged
// request took effect once, a rejected one did not, and one without a reply may have. The harness
// checks each reply when it arrives, and stops at the first contradiction:
//
//	c1 -> n0      add 5
//	n0 -> seq-kv  cas from 0 to 5    the store writes 5, and the harness loses its reply
//	n0 -> seq-kv  cas from 5 to 10   n0 timed out, read the 5, and tried again
//	n0 -> c1      add_ok
//	n0 -> c1      read_ok 10         INVALID, because the only add was 5
//
// Start reading at harness.go, and continue with network.go, faults.go and stores.go. Each workload
// has its own file, such as counter.go, with its rules in a method named checkRead.
// The protocol is at https://github.com/jepsen-io/maelstrom/blob/main/doc/protocol.md.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

var usage = `The command "check [` + strings.Join(checkedServices(), "|") +
	`]" builds the nodes of all these services, or of one, and tests them.
The command "test OPTIONS [-- NODE ARGUMENTS]" tests any node, and "test -h" lists the options.
For anything else, use the full harness: go run ./maelstrom in dongne's directory full.`

func main() { os.Exit(run(os.Args[1:], os.Stdout)) }

// run executes a command, and returns the exit code.
func run(args []string, out io.Writer) int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	var err error
	line := strings.Join(args, " ")
	switch {
	case line == "check":
		err = check(ctx, checkedServices(), out)
	case len(args) == 2 && args[0] == "check" && slices.Contains(checkedServices(), args[1]):
		err = check(ctx, args[1:], out)
	case len(args) == 2 && args[0] == "check" && !strings.HasPrefix(args[1], "-"):
		err = usageError("the table checks in check.go has no row for %q", args[1])
	case len(args) > 0 && args[0] == "test":
		err = test(ctx, args[1:], out)
	case slices.Contains(args, "-h") || slices.Contains(args, "--help"):
		fmt.Fprintln(out, usage)
	default:
		err = usageError("unknown command %q", line)
	}
	if ctx.Err() != nil { // Ctrl-C also reaches the nodes, and their exit is not their fault.
		err = unknown("The run was interrupted.")
	}
	if err == nil || err == flag.ErrHelp {
		return 0
	}
	fmt.Fprintln(out, err)
	if f, ok := err.(*failure); ok {
		return f.exitCode
	}
	return exitFailed
}

// test makes one run, and returns nil if it is valid.
func test(ctx context.Context, args []string, out io.Writer) error {
	o, err := parseOptions(args, out)
	if err != nil {
		return err
	}
	h := newHarness(ctx, o)
	latest := filepath.Join(h.dir, "latest-"+h.workloadName)
	h.dir, err = filepath.Abs(fmt.Sprint(latest, "-", rand.Uint32())) // Runs may overlap.
	if err != nil {
		return fmt.Errorf("--store: %w", err)
	}
	if err := os.MkdirAll(h.dir, 0o755); err != nil {
		return fmt.Errorf("--store: %w", err)
	}
	h.log, err = os.Create(h.dir + "/messages.log")
	if err != nil {
		return fmt.Errorf("--store: %w", err)
	}

	reporting, stopReporting := context.WithCancel(ctx)
	defer stopReporting() // After a flood, even the search for evidence takes long.
	go h.reportProgress(reporting, os.Stderr)

	h.inTurn(func() {
		for _, node := range h.nodes {
			h.start(node)
		}
		h.run(workloads[h.workloadName])
	})
	verdict := context.Cause(h.ctx)
	h.stop(nil) // This kills the nodes.
	h.running.Wait()

	// The verdict stands even if these steps fail. The logs then stay in the numbered directory.
	h.log.Close()
	os.RemoveAll(latest)
	if err := os.Rename(h.dir, latest); err == nil {
		h.dir = latest
	}

	if f, ok := verdict.(*failure); ok {
		f.explain(h.dir)
	} else if verdict == nil {
		fmt.Fprintln(out, "VALID, with these replies and faults:", encode(h.counts))
	}
	return verdict
}

// options has a subset of the full harness's options, with the same defaults. parseOptions
// describes them.
type options struct {
	workloadName     string
	bin              string
	args             []string // for bin
	dir              string   // for the logs and the nodes' data
	nodes            []string
	faults           []string
	clients          int
	causal           bool
	rate             float64
	latencyMillis    float64
	limitSeconds     float64
	intervalSeconds  float64
	recoverySeconds  float64
	stalenessSeconds float64
}

// parseOptions returns the options of the command "test", or flag.ErrHelp after printing them.
func parseOptions(args []string, out io.Writer) (options, error) {
	var o options
	names := strings.Join(slices.Sorted(maps.Keys(workloads)), ", ")
	flags := flag.NewFlagSet("test", flag.ContinueOnError)
	flags.SetOutput(out)
	flags.StringVar(&o.workloadName, "w", "", "the `workload`: "+names)
	flags.StringVar(&o.bin, "bin", "", "the `path` of the node's program")
	flags.StringVar(&o.dir, "store", "store", "the `directory` for the logs of the latest runs")
	flags.BoolVar(&o.causal, "causal", false, "require broadcast to keep causal order and returned values")
	flags.Float64Var(&o.rate, "rate", 5, "the `number` of operations per second of all clients")
	flags.Float64Var(&o.latencyMillis, "latency", 0, "the network's delay, in `milliseconds`")
	flags.Float64Var(&o.limitSeconds, "time-limit", 60, "send requests for at least these `seconds`")
	flags.Float64Var(&o.intervalSeconds, "nemesis-interval", 10, "the `seconds` per partition")
	flags.Float64Var(&o.recoverySeconds, "recovery", 10, "the `seconds` in which nodes must converge")
	flags.Float64Var(&o.stalenessSeconds, "staleness", forever, "the `seconds` that a counter may lag")
	nodeCount := flags.Int("node-count", 5, "the `number` of nodes")
	concurrency := flags.String("concurrency", "1n", "the `number` of clients; 2n is two per node")
	nemesis := flags.String("nemesis", "", "the `faults` to inject: "+strings.Join(allFaults, ","))
	err := flags.Parse(args)
	if err == flag.ErrHelp {
		return o, err
	}
	if err != nil {
		return o, usageError("%v", err)
	}

	o.args = flags.Args()
	if len(o.args) > 0 && slices.Index(args, "--") != len(args)-len(o.args)-1 {
		return o, usageError("unexpected %q; put the node's arguments after --", o.args[0])
	}
	if _, exists := workloads[o.workloadName]; !exists {
		return o, usageError("-w %q: the only workloads are %s", o.workloadName, names)
	}
	if o.causal && o.workloadName != "broadcast" {
		return o, usageError("--causal needs -w broadcast")
	}
	o.faults = strings.Fields(strings.ReplaceAll(*nemesis, ",", " "))
	for _, fault := range o.faults {
		if !slices.Contains(allFaults, fault) {
			return o, usageError("--nemesis %q: the only faults are %v", *nemesis, allFaults)
		}
	}
	o.clients = countClients(*concurrency, *nodeCount)
	switch {
	case min(*nodeCount, o.clients) < 1 || max(*nodeCount, o.clients) > maxClients:
		return o, usageError("--node-count and --concurrency must be from 1 to %d", maxClients)
	case !(min(o.rate, o.intervalSeconds) > 0 && o.limitSeconds >= 1): // This also rejects NaN.
		return o, usageError("use --rate > 0, --nemesis-interval > 0 and --time-limit >= 1")
	case !(min(o.latencyMillis, o.recoverySeconds, o.stalenessSeconds) >= 0):
		return o, usageError("--latency, --recovery and --staleness must be at least 0")
	}
	for i := range *nodeCount {
		o.nodes = append(o.nodes, fmt.Sprint("n", i))
	}
	o.bin, err = filepath.Abs(o.bin) // Otherwise "node" would mean Node.js in PATH.
	if err != nil {
		return o, usageError("--bin: %v", err)
	}
	if _, err := exec.LookPath(o.bin); err != nil {
		return o, usageError("--bin must be the path of the node's program: %v", err)
	}
	return o, nil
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
