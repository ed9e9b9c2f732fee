// This file has the verdicts other than VALID, and adds their evidence from the logs.

package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const (
	exitInvalid   = 1 // A node broke a rule.
	exitUnknown   = 2 // The run proves nothing.
	exitArguments = 254
	exitFailed    = 255 // The harness could not do its job.
)

// A failure is any result other than VALID.
type failure struct {
	text     string
	exitCode int
	patterns []pattern // for the lines of the message log that concern it
	blamed   []pattern // for the message that has broken the rule
	nodes    []string  // those whose stderr concerns it

	isUnsupported bool // whether the command needs the full harness
}

func (f *failure) Error() string { return f.text }

func invalid(format string, args ...any) *failure {
	return &failure{text: fmt.Sprintf("INVALID: "+format, args...), exitCode: exitInvalid}
}

func unknown(format string, args ...any) *failure {
	return &failure{text: fmt.Sprintf("UNKNOWN: "+format, args...), exitCode: exitUnknown}
}

func usageError(format string, args ...any) *failure {
	return &failure{text: fmt.Sprintf(format, args...) + "\n" + usage, exitCode: exitArguments}
}

func unsupported(format string, args ...any) *failure {
	return &failure{text: fmt.Sprintf(format, args...), exitCode: exitArguments, isUnsupported: true}
}

// showStderr adds the end of a node's stderr to the explanation.
func (f *failure) showStderr(node string) *failure {
	f.nodes = slices.Compact(append(f.nodes, node))
	return f
}

// show adds the last few lines of the message log that match each pattern.
func (f *failure) show(patterns ...pattern) *failure {
	f.patterns = append(f.patterns, patterns...)
	return f
}

// blame shows the lines of a pattern, and highlights the last one in the diagram. Without it, the
// diagram highlights its last message.
func (f *failure) blame(p pattern) *failure {
	f.blamed = []pattern{p}
	return f
}

// explain adds the evidence from the logs to a failure, and draws it.
func (h *harness) explain(f *failure) {
	path := filepath.Join(h.dir, "messages.log")
	lines := readLines(path)
	shown := excerpt{}
	last := shown.add(lines, f.patterns...)
	failing := cmp.Or(shown.add(lines, f.blamed...), last)
	if failing == 0 {
		shown.add(lines, messages(anyClient, anyNode), messages(anyNode, anyClient))
	}
	if !strings.Contains(shown.format(path), " LOST ") { // Then any loss may be the cause.
		shown.add(lines, messages(anyNode, anyStore).with("LOST").last(1))
	}
	first := slices.Min(append(shown.numbers(), len(lines)))
	shown.add(lines, anyFault.between(0, first).last(2), anyFault.between(first, 0).last(100))

	diagram := h.saveDiagram(f.text, shown, failing)
	f.text += shown.format(path)
	for _, node := range f.nodes {
		stderr := excerpt{}
		stderr.add(readLines(h.stderrPath(node)), anyLine.last(15), goCrash)
		f.text += stderr.format(h.stderrPath(node))
	}
	f.text += "\n\n" + diagram
}

func readLines(path string) []string {
	data, _ := os.ReadFile(path) // The verdict stands without the evidence.
	return strings.Split(string(data), "\n")
}

// saveDiagram writes messages.svg, and returns a line for the user with its path, or with the error.
func (h *harness) saveDiagram(title string, lines excerpt, failing int) string {
	path := filepath.Join(h.dir, "messages.svg")
	if err := os.WriteFile(path, drawDiagram(title, h.nodes, lines, failing), 0o666); err != nil {
		return "No diagram: " + err.Error()
	}
	return "Diagram: " + path
}
