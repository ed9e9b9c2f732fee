package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// checks has the runs of the command "check". Add a row for each service of your own.
var checks = []checkEntry{
	{
		service: "chat",
		rule:    "Every message reaches every node once, after its causes, and stays there.",
		// These are six rounds of faults, so one of the five nodes restarts twice.
		options: "-w broadcast --causal --concurrency 2n --latency 10 --time-limit 6 " +
			"--rate 300 --nemesis partition,kill",
	},
	{
		service: "pay",
		rule: "A transfer happens exactly once, and only if the money is there, " +
			`so "error" includes rightly rejected transfers.`,
		options: "-w bank --node-count 3 --concurrency 4n --time-limit 5 " +
			"--nemesis store-partition,lost-reply,kill",
	},
	{
		service: "pay",
		rule:    "Every read includes all acknowledged deposits, once.",
		options: "-w g-counter --staleness 0 --recovery 0 --time-limit 5 " +
			"--nemesis store-partition,lost-reply",
	},
}

type checkEntry struct{ service, rule, options string }

// checkedServices returns the names of the services that have a row in checks.
func checkedServices() (names []string) {
	for _, c := range checks {
		if !slices.Contains(names, c.service) {
			names = append(names, c.service)
		}
	}
	return names
}

// check builds and tests the nodes of the given services.
func check(ctx context.Context, services []string, out io.Writer) error {
	for _, c := range checks {
		if !slices.Contains(services, c.service) {
			continue
		}
		fmt.Fprintf(out, "%s: %s\n", c.service, c.rule)
		bin := "bin/" + c.service + ".node" // Windows runs no file without an extension.
		if err := buildNode(ctx, "./"+c.service, bin); err != nil {
			return err
		}
		args := "--bin " + bin + " --nemesis-interval 0.5 --rate 200 " + c.options
		fmt.Fprintln(out, "$ go run ./maelstrom test", args)
		if err := test(ctx, strings.Fields(args), out); err != nil {
			return err
		}
	}
	return nil
}

// buildNode compiles a service with its adapter.
func buildNode(ctx context.Context, dir, bin string) error {
	if _, err := os.Stat(dir + "/maelstrom.go"); err != nil {
		return fmt.Errorf("%w\nRun check in the module's root directory", err)
	}
	cmd := exec.CommandContext(ctx, "go", "build", "-tags", "maelstrom", "-o", bin, dir)
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("cannot build the node with %v: %w\n%s", cmd, err, output)
	}
	return nil
}
