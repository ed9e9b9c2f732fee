// Package nodelog selects the useful lines of a node's output and makes them safe to print.
package nodelog

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"
)

const (
	maxTailLines   = 32
	maxLaterLines  = 4 // the lines that are shown after a stack trace
	maxLineBytes   = 400
	maxPrefixBytes = 100 // enough for a log line's time, prefix and first words
)

// IsRoutine reports whether the line is one that Maelstrom's official Go library logs in normal
// operation. The library logs one line for every message that it sends or receives, and one when
// the node is initialized (demo/go/node.go).
func IsRoutine(line []byte) bool {
	head := line[:min(len(line), maxPrefixBytes)]
	if bytes.Contains(head, []byte(`Sent {"src":`)) {
		return true
	}
	if bytes.Contains(head, []byte("Received {")) {
		return received.Match(head)
	}
	return bytes.Contains(head, []byte("Node ")) && initialized.Match(line)
}

var (
	received    = regexp.MustCompile(`Received \{\S+ \S+ \{`)
	initialized = regexp.MustCompile(`Node \S+ initialized\n?$`)
)

// A Tail keeps the stack traces and the last lines of an output. The zero value is empty, and it is
// safe for concurrent use.
type Tail struct {
	mu      sync.Mutex
	traces  traces
	lines   []tailLine // the lines since the latest stack trace
	crashed bool       // the lines start with a Go panic or fatal error
}

type tailLine struct {
	text    string
	repeats int
}

// Add appends a line, unless the line is blank or IsRoutine reports true for it. A line that
// differs from the previous line only in its digits replaces the previous line. When a Go program
// crashes, Tail keeps the first lines of the crash, because Go prints the cause before the stacks.
func (t *Tail) Add(line []byte) {
	if IsRoutine(line) || len(bytes.TrimSpace(line)) == 0 {
		return
	}
	text := strings.ToValidUTF8(string(line[:min(len(line), maxLineBytes)]), "\uFFFD")
	t.mu.Lock()
	defer t.mu.Unlock()
	if strings.HasPrefix(text, "panic: ") || strings.HasPrefix(text, "fatal error: ") {
		t.traces = traces{}
		t.lines = nil
		t.crashed = true
	}
	last := len(t.lines) - 1
	previous := ""
	if last >= 0 {
		previous = t.lines[last].text
	}
	if !t.crashed && t.traces.add(previous, text) {
		t.lines = nil
		return
	}
	switch {
	case t.crashed && len(t.lines) == maxTailLines: // keep the start of the crash
	case last >= 0 && withoutDigits(previous) == withoutDigits(text):
		t.lines[last] = tailLine{text, t.lines[last].repeats + 1}
	case len(t.lines) == maxTailLines:
		t.lines = append(slices.Delete(t.lines, 0, 1), tailLine{text: text})
	default:
		t.lines = append(t.lines, tailLine{text: text})
	}
}

func withoutDigits(s string) string {
	return strings.Map(func(r rune) rune {
		if '0' <= r && r <= '9' {
			return -1
		}
		return r
	}, s)
}

// Lines returns the stack traces and then the last lines, each prefixed with "stderr: ".
func (t *Tail) Lines() (lines []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, text := range t.traces.lines() {
		lines = append(lines, Prefix+text)
	}
	later := t.lines
	if len(lines) > 0 && len(later) > maxLaterLines {
		later = later[len(later)-maxLaterLines:]
		lines = append(lines, Prefix+"…")
	}
	for _, line := range later {
		if line.repeats > 0 {
			line.text = fmt.Sprintf("(%d similar lines) %s", line.repeats+1, line.text)
		}
		lines = append(lines, Prefix+line.text)
	}
	return lines
}

// Prefix marks the lines from stderr in the Tail of a history.Finding.
const Prefix = "stderr: "

// color matches the escape sequences that set a terminal's colors (ECMA-48, SGR).
var color = regexp.MustCompile("\x1b\\[[0-9;]*m")

// Indented returns Printable(s) with every line after the first indented, so that quoted text
// cannot imitate a line of the harness.
func Indented(s string) string { return strings.ReplaceAll(Printable(s), "\n", "\n    | ") }

// Printable removes color sequences from s. It replaces invalid UTF-8, and all other characters
// that control a terminal or the direction of text, with U+FFFD. Tabs and line feeds remain.
func Printable(s string) string {
	return strings.Map(func(r rune) rune {
		if r != '\t' && r != '\n' && unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp) {
			return unicode.ReplacementChar
		}
		return r
	}, color.ReplaceAllString(s, ""))
}
