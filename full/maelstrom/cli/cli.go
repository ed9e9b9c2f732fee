// Package cli implements the commands of the maelstrom program. Run dispatches to them, and each
// command has a file of its own.
package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"dongne/full/internal/version"
	"dongne/full/maelstrom/nodelog"
)

// These are the program's exit codes. The first three report the verdict. The last two mean that
// the command line is invalid, and that the command itself failed.
const (
	exitValid     = 0
	exitInvalid   = 1
	exitUnknown   = 2
	exitArguments = 254
	exitFailed    = 255
)

const usage = `usage: maelstrom COMMAND [OPTIONS] [-- NODE ARGUMENTS]

  check      check chat's gossip and pay's log and ledger under partitions, in about 30 seconds
  test       run a workload against node processes and check the results
  sim        simulate a built-in node in virtual time, for one seed or many
  mutants    measure how reliably the checkers catch deliberately broken nodes
  services   test chat, pay or market as real processes under faults
  serve      browse and compare the reports of past runs
  analyze    check a stored run again, or a history from another program
  demo       run every workload with its built-in node
  doc        describe the protocol, workloads, services and error codes
  node       run a built-in node on stdin and stdout

Run maelstrom COMMAND -h for a command's options, and maelstrom -version for the version.
`

// An invocation has a command's arguments, standard streams and environment.
type invocation struct {
	stdin          io.Reader
	stdout, stderr io.Writer
	getenv         func(string) string
	args           []string // the arguments after the command's name
}

// errArguments is wrapped by every error about the command line.
var errArguments = errors.New("bad arguments")

// Run executes the command whose name is args[0], and returns the exit code. Canceling ctx
// interrupts the command.
func Run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer,
	getenv func(string) string) int {
	commands := map[string]func(context.Context, invocation) (int, error){
		"analyze":  analyzeCommand,
		"check":    checkCommand,
		"demo":     demoCommand,
		"doc":      docCommand,
		"mutants":  mutantsCommand,
		"node":     nodeCommand,
		"serve":    serveCommand,
		"services": servicesCommand,
		"sim":      simulateCommand,
		"test":     testCommand,
	}
	if len(args) == 0 {
		fmt.Fprint(stderr, usage)
		return exitArguments
	}
	if args[0] == "-h" || args[0] == "--help" || args[0] == "help" {
		fmt.Fprint(stdout, usage)
		return exitValid
	}
	if args[0] == "-version" || args[0] == "--version" {
		fmt.Fprintln(stdout, "maelstrom", version.Current())
		return exitValid
	}
	command := commands[args[0]]
	if command == nil {
		fmt.Fprintf(stderr, "maelstrom: %s\n\n%s",
			describeUnknownCommand(args[0], slices.Sorted(maps.Keys(commands))), usage)
		return exitArguments
	}
	inv := invocation{stdin: stdin, stdout: stdout, stderr: stderr, getenv: getenv, args: args[1:]}
	code, err := command(ctx, inv)
	if errors.Is(err, errHelp) {
		return exitValid
	}
	if err != nil {
		fmt.Fprintf(stderr, "maelstrom: %s\n", nodelog.Printable(err.Error()))
		if errors.Is(err, errArguments) {
			return exitArguments
		}
		return exitFailed
	}
	return code
}

func describeUnknownCommand(word string, names []string) string {
	if option := normalizeDashes(word); strings.HasPrefix(option, "-") {
		return fmt.Sprintf("put the command before its options: maelstrom test %s …",
			withDashes(strings.TrimLeft(option, "-")))
	}
	if suggestion := closestName(word, names); suggestion != "" {
		return fmt.Sprintf("unknown command %q: did you mean %s?", word, suggestion)
	}
	return fmt.Sprintf("unknown command %q", word)
}
