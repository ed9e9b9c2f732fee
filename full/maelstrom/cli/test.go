package cli

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"dongne/full/internal/units"
	"dongne/full/maelstrom/cluster"
	"dongne/full/maelstrom/interpreter"
	"dongne/full/maelstrom/network"
	"dongne/full/maelstrom/report"
	"dongne/full/maelstrom/sim"
)

// testCommand runs a workload against real processes.
func testCommand(ctx context.Context, inv invocation) (int, error) {
	var o options
	var f rawFlags
	var count int
	set := flag.NewFlagSet("test", flag.ContinueOnError)
	o.declareFlags(&f, set, time.Minute,
		"partition", "kill", "pause", "store-partition", "lost-reply")
	set.StringVar(&o.bin, "bin", "", "`PATH` of the node program (default: the workload's built-in node)")
	set.IntVar(&count, "test-count", 1, "run the test `N` times, and stop at the first run that is not valid")
	set.Uint64Var(&o.Seed, "seed", 0, "random `SEED` for operations and faults (default: based on the clock)")
	set.BoolVar(&o.record, "record", false,
		"record the inputs and outputs of each built-in node, for maelstrom node replay")
	set.BoolVar(&o.logStderr, "log-stderr", false, "print the nodes' stderr")
	set.BoolVar(&o.logSend, "log-net-send", false, "print each message when it is sent")
	set.BoolVar(&o.logRecv, "log-net-recv", false, "print each message when it is delivered")
	if err := o.parse(&f, inv); err != nil {
		return 0, err
	}
	if err := checkFaultsSupported(runtime.GOOS, o.Kinds); err != nil {
		return 0, err
	}
	program, args, err := o.nodeProgram()
	if err != nil {
		return 0, err
	}
	if o.record && o.bin != "" {
		return 0, badArgument("--record works only with the built-in nodes; remove --bin")
	}
	if count < 1 {
		return 0, badArgument("--test-count %d: must be at least 1", count)
	}
	for n := range count {
		if count > 1 {
			fmt.Fprintf(inv.stdout, "run %d of %d\n", n+1, count)
		}
		run := o
		if run.Seed == 0 {
			run.Seed = uint64(time.Now().UnixNano())
		} else {
			run.Seed += uint64(n)
		}
		if code, err := run.runOnce(ctx, inv, program, args); err != nil || code != exitValid {
			return code, err
		}
	}
	return exitValid, nil
}

// checkFaultsSupported fails if one of the faults cannot be applied to real processes on the
// operating system.
func checkFaultsSupported(goos string, kinds []string) error {
	if goos == "windows" && slices.Contains(kinds, "pause") {
		return badArgument(
			"--nemesis pause is not supported on Windows; use maelstrom sim to pause built-in nodes")
	}
	return nil
}

// nodeProgram returns the executable that runs each node, and its arguments. The executable is the
// value of --bin. Without --bin it is this program, which then runs a built-in node.
func (o *options) nodeProgram() (path string, args []string, err error) {
	if o.bin != "" {
		if path, err = cluster.Program(o.bin); err != nil {
			return "", nil, badArgument("--bin: %w", err)
		}
		return path, o.Args, nil
	}
	if path, err = os.Executable(); err != nil {
		return "", nil, err
	}
	args = []string{"node", o.Workload}
	if o.Workload == "broadcast" && o.topologySet { // the default profile would ignore --topology
		args = append(args, "--profile", "topology")
	}
	return path, append(args, o.Args...), nil
}

// runOnce runs the test once, writes its report and prints its verdict.
func (o *options) runOnce(ctx context.Context, inv invocation, program string, args []string) (int, error) {
	console, err := newConsole(inv.stdout, o.store, o.Workload)
	if err != nil {
		return 0, err
	}
	defer console.close()
	console.printf("%s: %s, %v operations/s for %v, %s; seed %d",
		o.Workload, describeNodeCount(len(o.Nodes)), o.Rate, o.TimeLimit, describeFaultKinds(o.Kinds), o.Seed)
	if o.record {
		dir, err := filepath.Abs(filepath.Join(console.dir, "recordings"))
		if err != nil {
			return 0, err
		}
		args = append(slices.Clone(args), "--record", dir)
	}
	config, err := o.clusterConfig(program, args, console)
	if err != nil {
		return 0, err
	}
	interrupted, abortCtx, stopWatching := watchInterrupts(ctx)
	defer stopWatching()
	config.Interrupt = interrupted
	run, err := cluster.Run(abortCtx, config)
	console.eraseStatus()
	if run == nil {
		return 0, err
	}
	run.Workload = o.Workload
	run.Settings = o.settings(filepath.Base(program), args)
	if err != nil {
		for _, line := range report.Evidence(console.dir, run) {
			console.println(line)
		}
		return 0, report.WriteAborted(console.dir, run, err)
	}
	return o.finishRun(console, run, o.Judge(run))
}

// watchInterrupts lets the first interrupt signal end a run gracefully, and lets a second signal
// abort the run. It expects the first signal to cancel ctx, and then closes firstInterrupt. A
// second signal cancels abortCtx. Call stopWatching when the run has ended.
func watchInterrupts(
	ctx context.Context,
) (firstInterrupt <-chan struct{}, abortCtx context.Context, stopWatching func()) {
	interrupted := make(chan struct{})
	abortCtx, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	context.AfterFunc(ctx, func() {
		secondSignal, stop := signal.NotifyContext(abortCtx, os.Interrupt, syscall.SIGTERM)
		defer stop()
		close(interrupted)
		<-secondSignal.Done()
		cancel(errors.New("interrupted twice"))
	})
	return interrupted, abortCtx, func() { cancel(nil) }
}

func describeNodeCount(n int) string { return units.Count(n, "node") }

func describeFaultKinds(kinds []string) string {
	if len(kinds) == 0 {
		return "no faults"
	}
	return "faults: " + strings.Join(kinds, ", ")
}

// clusterConfig returns the configuration of a run. All its randomness derives from the seed.
func (o *options) clusterConfig(program string, args []string, console *console) (cluster.Config, error) {
	c := cluster.Config{
		Program:  program,
		Args:     args,
		Nodes:    o.Nodes,
		Dir:      console.dir,
		Compat:   o.Compat,
		Log:      console.println,
		Services: network.Services(sim.Stream(o.Seed, "services"), o.Compat),
		Network:  network.New(o.Latency, o.LatencyDistribution, sim.Stream(o.Seed, "network")),
	}
	c.Progress = console.logProgress
	if isTerminal(console.out) && !o.logStderr && !o.logSend && !o.logRecv {
		c.Progress = console.updateStatus
	}
	c.Fault = func(at time.Duration, f *interpreter.Fault) {
		console.printf("%6.1f s %s", at.Seconds(), describeFault(f, o.Nodes))
	}
	if o.logStderr {
		c.Stderr = console.printVerbatim
	}
	messageLogger := func(prefix string) func(*network.Message) {
		return func(m *network.Message) {
			console.printf("%s %s", prefix, strings.TrimSpace(string(m.AppendLine(nil))))
		}
	}
	if o.logSend {
		c.Sent = messageLogger("send")
	}
	if o.logRecv {
		c.Taken = messageLogger("recv")
	}
	var err error
	c.Interpreter, err = o.Interpreter()
	return c, err
}
