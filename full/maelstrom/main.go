// Maelstrom tests distributed programs. It reimplements Jepsen's Maelstrom
// (github.com/jepsen-io/maelstrom, called "upstream") as a single Go binary.
//
// A node is any program that reads JSON messages from stdin and writes them to stdout, one per
// line. The harness starts several nodes, delivers their messages, partitions the network between
// them, and checks the replies that clients received.
//
// These commands check chat and pay under partitions, test your node as real processes, simulate a
// built-in node in virtual time, and test the complete pay service under faults:
//
//	maelstrom check
//	maelstrom test -w broadcast --bin ./node
//	maelstrom sim -w broadcast --seeds 1-1000
//	maelstrom services -w pay --nemesis partition
//
// These let you browse the reports of past runs, and show a workload's requests and replies:
//
//	maelstrom serve
//	maelstrom doc kafka
//
// Run maelstrom -h to list all commands. Package cli implements them, and
// docs/maelstrom-internals.md describes the other packages.
//
// The exit codes are the same as upstream's: 0 if the run is valid, 1 if it is invalid, 2 if the
// verdict is unknown, 254 for bad arguments, and 255 if the run itself failed.
package main

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"dongne/full/maelstrom/cli"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	code := cli.Run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr, os.Getenv)
	stop()
	os.Exit(code)
}
