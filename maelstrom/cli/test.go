package cli

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"dongne/internal/sim"
	"dongne/maelstrom/check"
	"dongne/maelstrom/cluster"
	"dongne/maelstrom/explain"
	"dongne/maelstrom/history"
	"dongne/maelstrom/interpreter"
	"dongne/maelstrom/network"
	"dongne/maelstrom/report"
	"dongne/maelstrom/simulate"
	"dongne/maelstrom/workload"
)

const requestTimeout = 5 * time.Second

// test runs a workload against real processes.
func test(ctx context.Context, w world) (int, error) {
	var o options
	var f flags
	set := flag.NewFlagSet("test", flag.ContinueOnError)
	o.declare(&f, set, time.Minute, "partition", "kill", "pause")
	set.StringVar(&o.bin, "bin", "", "the node program; without it the built-in one of the workload runs")
	set.IntVar(&f.testCount, "test-count", 1, "`N` runs, until one is not valid")
	set.Uint64Var(&o.seed, "seed", 0, "draws operations and faults; 0: from the clock")
	set.BoolVar(&o.record, "record", false, "let each built-in node write down what it is told and what it wants; see maelstrom node")
	set.BoolVar(&o.logStderr, "log-stderr", false, "show what nodes print on stderr")
	set.BoolVar(&o.logSend, "log-net-send", false, "show each message when it is sent")
	set.BoolVar(&o.logRecv, "log-net-recv", false, "show each message when it is delivered")
	if err := o.parse(&f, w); err != nil {
		return 0, err
	}
	if err := possible(runtime.GOOS, o.nemesis); err != nil {
		return 0, err
	}
	program, args, err := o.program()
	if err != nil {
		return 0, err
	}
	if o.record && o.bin != "" {
		return 0, badArgument("--record: only built-in nodes can; without --bin they run")
	}
	if f.testCount < 1 {
		return 0, badArgument("--test-count %d: at least 1", f.testCount)
	}
	for n := range f.testCount {
		if f.testCount > 1 {
			fmt.Fprintf(w.stdout, "run %d of %d\n", n+1, f.testCount)
		}
		run := o
		if run.seed == 0 {
			run.seed = uint64(time.Now().UnixNano())
		} else {
			run.seed += uint64(n)
		}
		if code, err := run.once(ctx, w, program, args); err != nil || code != exitValid {
			return code, err
		}
	}
	return exitValid, nil
}

// possible says which fault a system does not let us make with real processes.
func possible(system string, kinds []string) error {
	if system == "windows" && slices.Contains(kinds, "pause") {
		return badArgument("--nemesis pause: Windows cannot halt a process and let it go on; maelstrom sim pauses built-in nodes everywhere")
	}
	return nil
}

// program returns what every node runs.
func (o *options) program() (path string, args []string, err error) {
	if o.bin != "" {
		if path, err = cluster.Program(o.bin); err != nil {
			return "", nil, badArgument("--bin: %w", err)
		}
		return path, o.args, nil
	}
	if path, err = os.Executable(); err != nil {
		return "", nil, err
	}
	args = []string{"node", o.workload}
	if o.workload == "broadcast" && o.topologySet { // whoever chooses a topology wants it used
		args = append(args, "--profile", "topology")
	}
	return path, append(args, o.args...), nil
}

// once is one run: its report is written, and its verdict printed.
func (o *options) once(ctx context.Context, w world, program string, args []string) (int, error) {
	began := time.Now()
	dir, err := report.Create(o.store, o.workload, began)
	if err != nil {
		return 0, err
	}
	console, err := newConsole(w.stdout, filepath.Join(dir, "jepsen.log"), o.logStderr || o.logSend || o.logRecv)
	if err != nil {
		return 0, err
	}
	defer console.close()
	console.line(fmt.Sprintf("%s: %s, %v operations/s for %v, %s; seed %d", o.workload, nodesInWords(len(o.nodes)), o.rate, o.timeLimit, faultsInWords(o.nemesis), o.seed))
	if o.record {
		folder, err := filepath.Abs(filepath.Join(dir, "recordings"))
		if err != nil {
			return 0, err
		}
		args = append(slices.Clone(args), "--record", folder)
	}
	config, err := o.cluster(program, args, dir, console)
	if err != nil {
		return 0, err
	}
	first, second, forget := interrupts(ctx)
	defer forget()
	config.Interrupt = first
	run, err := cluster.Run(second, config)
	console.clear()
	if run == nil {
		return 0, err
	}
	run.Workload, run.Settings = o.workload, o.settings(history.Setting{Name: "program", Value: strings.Join(append([]string{filepath.Base(program)}, args...), " ")})
	if err != nil {
		for _, line := range evidence(run.Findings) {
			console.line(line)
		}
		return 0, report.WriteAborted(dir, run, err)
	}
	rules := o.rules()
	rules.Wanted = int(o.rate * o.timeLimit.Seconds())
	return o.conclude(console, dir, run, check.Check(run, rules))
}

// interrupts returns a channel that is closed when the program is interrupted, as ctx is, and a context that ends the next time.
func interrupts(ctx context.Context) (first <-chan struct{}, second context.Context, forget func()) {
	interrupted := make(chan struct{})
	second, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	context.AfterFunc(ctx, func() {
		again, stop := signal.NotifyContext(second, os.Interrupt, syscall.SIGTERM)
		defer stop()
		close(interrupted)
		<-again.Done()
		cancel(errors.New("interrupted twice"))
	})
	return interrupted, second, func() { cancel(nil) }
}

func nodesInWords(n int) string {
	if n == 1 {
		return "1 node"
	}
	return fmt.Sprintf("%d nodes", n)
}

func faultsInWords(kinds []string) string {
	if len(kinds) == 0 {
		return "no faults"
	}
	return "faults: " + strings.Join(kinds, ", ")
}

// cluster puts together what the run needs. Everything random comes from the seed.
func (o *options) cluster(program string, args []string, dir string, console *console) (cluster.Config, error) {
	c := cluster.Config{Program: program, Args: args, Nodes: o.nodes, Dir: dir, Compat: o.compat, Log: console.line,
		Services: network.Services(o.rand("services"), o.compat), Network: network.New(o.latency, o.spread, o.rand("network"))}
	if console.terminal {
		c.Progress = console.progress
	} else {
		c.Progress = console.sometimes
	}
	c.Fault = func(at time.Duration, f *interpreter.Fault) {
		console.line(fmt.Sprintf("%6.1f s %s", at.Seconds(), faultInWords(f, o.nodes)))
	}
	if o.logStderr {
		c.Stderr = console.line
	}
	show := func(word string) func(*network.Message) {
		return func(m *network.Message) {
			console.line(fmt.Sprintf("%s %s", word, strings.TrimSpace(string(m.AppendLine(nil)))))
		}
	}
	if o.logSend {
		c.Sent = show("send")
	}
	if o.logRecv {
		c.Taken = show("recv")
	}
	var err error
	c.Interpreter, err = o.interpreter()
	return c, err
}

func (o *options) interpreter() (interpreter.Config, error) {
	s, err := o.schedule()
	if err != nil {
		return interpreter.Config{}, err
	}
	return s.Interpreter()
}

// schedule is the run that the options describe.
func (o *options) schedule() (simulate.Schedule, error) {
	topology, err := workload.Topology(o.topology, o.nodes)
	return simulate.Schedule{Workload: o.workload, Mutant: o.mutant, Args: o.args, Nodes: o.nodes, Rules: o.rules(), Compat: o.compat,
		Options: workload.Options{Topology: topology, Nodes: len(o.nodes), Concurrency: o.concurrency, Rate: o.rate,
			Keys: o.load.Keys, TxnLengthMax: o.load.TxnLengthMax, WritesMax: o.load.WritesMax},
		Seed: o.seed, FaultSeed: o.nemesisSeed, Concurrency: o.concurrency, Rate: o.rate, TimeLimit: o.timeLimit, Timeout: o.timeout(),
		Recovery: o.recovery, Kinds: o.nemesis, Interval: o.interval, Latency: o.latency, Spread: o.spread, Disk: diskDefault}, err
}

// rand is the stream of random numbers of the run that belongs to the label.
func (o *options) rand(label string) *rand.Rand { return sim.Stream(o.seed, label) }

// conclude writes the report of a run that was judged, and says what came of it.
func (o *options) conclude(console *console, dir string, run *history.Run, results check.Results) (int, error) {
	if o.compat && aborted(run) { // as upstream, which judges no run whose node has ended
		return 0, report.WriteAborted(dir, run, errors.New(results.Reasons[0]))
	}
	return conclude(console, dir, run, results, o.replay(run.Simulated))
}

func conclude(console *console, dir string, run *history.Run, results check.Results, replay string) (int, error) {
	why := explain.Missing(run, results.Missing)
	if err := report.Write(dir, run, results, report.Options{Replay: replay, Why: why}); err != nil {
		return 0, err
	}
	for _, line := range conclusion(run, results, why) {
		console.line(line)
	}
	return lastLines(console, dir, run, results, replay), nil
}

// rules are what the run is judged by.
func (o *options) rules() check.Options {
	return check.Options{Compat: o.compat, Availability: o.available, NemesisAsked: len(o.nemesis) > 0, Fresh: o.fresh, Staleness: o.staleness,
		Models: o.models}
}

func aborted(run *history.Run) bool {
	for _, f := range run.Findings {
		if f.Kind == history.Exited || f.Kind == history.NotAnswering {
			return true
		}
	}
	return false
}

// serveStore is the command serve.
func serveStore(ctx context.Context, w world) (int, error) {
	set := flag.NewFlagSet("serve", flag.ContinueOnError)
	host, port, store := "127.0.0.1", 8080, "store"
	for _, name := range []string{"b", "host"} {
		set.StringVar(&host, name, host, "address to listen on")
	}
	for _, name := range []string{"p", "port"} {
		set.IntVar(&port, name, port, "port to listen on; 0: any")
	}
	set.StringVar(&store, "store", store, "`FOLDER` of the reports")
	if err := parseFlags(set, w, w.args); err != nil {
		return 0, err
	}
	return exitValid, listen(ctx, w.stdout, host, port, report.Handler(store))
}
