package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"dongne/full/maelstrom/mutant"
	"dongne/full/maelstrom/node"
	"dongne/full/maelstrom/node/stdio"
	"dongne/full/maelstrom/sim"
)

const nodeUsage = `usage: maelstrom node NAME [ARGUMENTS]
       maelstrom node mutant NAME [ARGUMENTS]
       maelstrom node replay FILE…

Runs a built-in node, which reads messages from stdin and writes messages to stdout. It works with
this harness and with upstream Maelstrom:

  maelstrom test -w broadcast --bin maelstrom -- node broadcast --profile balanced

With --record DIRECTORY, a node records its inputs and outputs; maelstrom test --record does this
for every node. replay feeds the recorded inputs to the node again and compares the outputs.

`

// nodeCommand runs a built-in node or a mutant on stdin and stdout, or replays recordings.
func nodeCommand(_ context.Context, inv invocation) (int, error) {
	if len(inv.args) == 0 || wantsHelp(inv.args) {
		fmt.Fprint(inv.stdout, nodeUsage)
		listNodes(inv.stdout)
		return exitValid, nil
	}
	name, args := inv.args[0], inv.args[1:]
	if name == "replay" {
		return replayNodes(inv.stdout, args)
	}
	spec, ok := node.Find(name)
	known := []string{"mutant", "replay"}
	for _, s := range node.Programs() {
		known = append(known, s.Name)
	}
	if name == "mutant" && len(args) > 0 {
		var m mutant.Mutant
		m, ok = mutant.Find(args[0])
		spec = m.Spec
		name, args = args[0], args[1:]
		known = mutantNames()
	}
	if !ok {
		return 0, badArgument("unknown node program %q: %s", name, suggestProgram(name, known))
	}
	for _, arg := range args {
		if err := rejectTypographicDash(arg, nil); err != nil {
			return 0, err
		}
	}
	return exitValid, stdio.Run(spec, args, stdio.Env{
		Stdin:   inv.stdin,
		Stdout:  inv.stdout,
		Stderr:  inv.stderr,
		Getenv:  inv.getenv,
		Now:     time.Now,
		Rand:    sim.Stream(uint64(time.Now().UnixNano()), "node"),
		OwnsLog: true,
	})
}

// replayNodes replays each recording. It returns exitInvalid if a node's output differs from the
// recorded one.
func replayNodes(out io.Writer, files []string) (int, error) {
	code := exitValid
	for _, name := range files {
		f, err := os.Open(name)
		if err != nil {
			return 0, badArgument("replay: %w", err)
		}
		calls, err := node.Replay(f, findProgram)
		f.Close()
		if err == nil {
			fmt.Fprintf(out, "%s: replayed %d calls with the same outputs\n", name, calls)
			continue
		}
		fmt.Fprintf(out, "%s: %v\n", name, err)
		code = exitInvalid
	}
	return code, nil
}

func mutantNames() (names []string) {
	for _, m := range mutant.All() {
		names = append(names, m.Name)
	}
	return names
}

// suggestProgram returns a hint for the error about an unknown node program.
func suggestProgram(name string, known []string) string {
	if suggestion := closestName(name, known); suggestion != "" {
		return "did you mean " + suggestion + "?"
	}
	return "maelstrom node lists them"
}

func listNodes(out io.Writer) {
	for _, s := range node.Programs() {
		fmt.Fprintf(out, "  %-24s %s\n", s.Name, s.Help)
	}
	fmt.Fprintln(out, "\nMutants have deliberate bugs, which the checkers must catch:")
	for _, m := range mutant.All() {
		fmt.Fprintf(out, "  %-24s %s: %s\n", m.Name, m.Workload, m.Description)
	}
}

// findProgram returns the correct program or the mutant with the given name.
func findProgram(name string) (node.Spec, bool) {
	if m, ok := mutant.Find(name); ok {
		return m.Spec, true
	}
	return node.Find(name)
}
