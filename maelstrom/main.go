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
// has its own file, such as echo.go or counter.go, with its rules in methods whose names start with
// check. After a failure, causes.go chooses the evidence, and diagram.go draws it. The directory
// examples has nodes that solve the Gossip Glomers challenges.
// The protocol is at https://github.com/jepsen-io/maelstrom/blob/main/doc/protocol.md.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"
)

var usage = `The command "check [` + strings.Join(checkedServices(), "|") +
	`]" builds the nodes of all these services, or of one, and tests them.
The command "test OPTIONS [-- NODE ARGUMENTS]" tests any node, and "test -h" lists the options.
The command "serve" prints where the results of the last run are.`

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
	case len(args) > 0 && args[0] == "serve": // Maelstrom's starts a web server for the results.
		fmt.Fprintln(out, serveHint)
	case len(args) == 0:
		err = usageError("the command is missing")
	case slices.Contains(args, "-h") || slices.Contains(args, "--help"):
		fmt.Fprintln(out, usage)
	default:
		err = unsupported("unknown command %q", line)
	}
	if ctx.Err() != nil { // Ctrl-C also reaches the nodes, and their exit is not their fault.
		err = unknown("The run was interrupted.")
	}
	if err == nil || err == flag.ErrHelp {
		return 0
	}
	fmt.Fprintln(out, err)
	f, ok := err.(*failure)
	if !ok {
		return exitFailed
	}
	if f.isUnsupported && !slices.Contains(args, "bank") { // The other bank also needs holds.
		fmt.Fprintf(out, fullHarnessHint, shellQuote(fixDashes(args)))
	}
	return f.exitCode
}

const serveHint = `You need no server. The last run's results are in these files, unless it had another --store:
  store/latest/messages.svg   a diagram, which you can open in a browser
  store/latest/messages.log   all messages and faults
  store/latest/node-logs      each node's stderr`

const fullHarnessHint = `If that is not a typo, use the full harness. Run this in the root of dongne's repository:
go -C full build -o ../bin/full-maelstrom ./maelstrom && bin/full-maelstrom %s
`

var plainWord = regexp.MustCompile(`^[\w./,-]+$`)

// shellQuote joins arguments into a command line.
func shellQuote(args []string) string {
	words := slices.Clone(args)
	for i, word := range words {
		if !plainWord.MatchString(word) {
			words[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return strings.Join(words, " ")
}

// test makes one run, and returns nil if it is valid.
func test(ctx context.Context, args []string, out io.Writer) error {
	o, err := parseOptions(args, out)
	if err != nil {
		return err
	}
	h := newHarness(ctx, o, out)
	latest := filepath.Join(h.dir, "latest-"+h.workloadName)
	h.dir, err = filepath.Abs(fmt.Sprint(latest, "-", rand.Uint32())) // Runs may overlap.
	if err != nil {
		return fmt.Errorf("--store: %w", err)
	}
	if err := os.MkdirAll(h.dir+"/node-logs", 0o755); err != nil {
		return fmt.Errorf("--store: %w", err)
	}
	h.log, err = os.Create(h.dir + "/messages.log")
	if err != nil {
		return fmt.Errorf("--store: %w", err)
	}

	reporting, stopReporting := context.WithCancel(ctx)
	defer stopReporting() // After a flood, even the search for evidence takes long.
	go h.reportProgress(reporting, os.Stderr)

	start := time.Now()
	h.inTurn(func() {
		for _, node := range h.nodes {
			h.start(node)
		}
		h.run(workloads[h.workloadName])
	})
	elapsed := time.Since(start)
	verdict := context.Cause(h.ctx)
	h.stop(nil) // This kills the nodes.
	h.running.Wait()

	// The verdict stands even if these steps fail. The logs then stay in the numbered directory.
	h.log.Close()
	os.RemoveAll(latest)
	if err := os.Rename(h.dir, latest); err == nil {
		h.dir = latest
	}
	link := filepath.Join(o.dir, "latest")
	if _, err := os.Readlink(link); err == nil { // Anything else there is not the harness's.
		os.Remove(link)
	}
	os.Symlink(filepath.Base(h.dir), link)

	if f, ok := verdict.(*failure); ok {
		h.explain(f)
		return f
	}
	if verdict == nil {
		h.inTurn(func() { h.printFigures(out, elapsed) })
	}
	fmt.Fprintln(out, h.saveDiagram("The beginning of the run", h.beginning, 0))
	return verdict
}
