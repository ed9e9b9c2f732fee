package nodelog

import (
	"regexp"
	"slices"
	"strings"
)

// These patterns recognize stack traces. The directory testdata has examples from the real
// runtimes.
const pythonHeader = "Traceback (most recent call last):"

var (
	// pythonEnd matches the exception that follows the frames, or the end of an exception group.
	pythonEnd  = regexp.MustCompile(`^[\w.<>]+(: |$)|^    \+-+$`)
	rubyHeader = regexp.MustCompile("^\\S+:\\d+:in [`'].+: ")
	// atFrame matches a stack frame of Java or Node.js. The exception is on the line before the
	// first frame.
	atFrame = regexp.MustCompile(`^\tat |^    at .*:\d+`)
	// chained matches a line that adds another exception to a trace.
	chained = regexp.MustCompile(
		`^(Caused by: | +\[cause\]: |During handling of the above |The above exception was )`)
)

const maxFrameLines = 9 // per exception

// traces collects the first and the latest stack trace of Python, Node.js, Ruby or Java. The first
// exception is often the cause of the later ones, and the latest might have ended the process.
type traces struct {
	first, latest []string
	open          bool // more lines of the latest trace may follow
	python        bool // the latest trace is Python's, and its exception line has not arrived yet
	frameLines    int  // the number of frame lines kept for the current exception
}

// add reports whether a line belongs to a stack trace, and records it if so. It needs the previous
// line, because a Java or Node.js trace is recognized only at its second line.
func (t *traces) add(previous, line string) bool {
	indented := strings.TrimLeft(line, " \t") != line
	python := strings.HasSuffix(line, pythonHeader)
	switch {
	case python, rubyHeader.MatchString(line):
		if !t.open {
			t.start()
		}
		t.python = python
	case t.latest != nil && chained.MatchString(line):
		t.open = true
	case t.python && pythonEnd.MatchString(line):
		t.open, t.python = false, false
	case t.open && indented, t.latest != nil && strings.HasPrefix(line, "\tfrom "):
		t.addFrameLine(line)
		return true
	case atFrame.MatchString(line):
		t.start()
		t.latest = []string{previous}
	default:
		t.open = t.python // other threads can log between the lines of Python's traceback
		return false
	}
	t.frameLines = 0
	t.latest = append(lastLines(t.latest, maxTailLines), line)
	return true
}

func (t *traces) start() {
	if t.first == nil {
		t.first = t.latest
	}
	t.latest, t.open = nil, true
}

// addFrameLine adds a line of a stack frame to the latest trace. If there are too many lines, it
// keeps the innermost frames. Python prints those last, and the other runtimes print them first.
func (t *traces) addFrameLine(line string) {
	t.open = true
	if t.frameLines < maxFrameLines {
		t.frameLines++
		t.latest = append(t.latest, line)
	} else if t.python {
		oldest := len(t.latest) - maxFrameLines
		t.latest = append(slices.Delete(t.latest, oldest, oldest+1), line)
	}
}

// lines returns the lines of the first and the latest trace. If the two traces differ only in their
// digits, it returns only the latest.
func (t *traces) lines() []string {
	if withoutDigits(strings.Join(t.first, "")) == withoutDigits(strings.Join(t.latest, "")) {
		return t.latest
	}
	return slices.Concat(t.first, t.latest)
}

// HasTrace reports whether the lines of a Tail include a trace of Python, Node.js, Ruby or Java.
func HasTrace(lines []string) bool {
	var t traces
	return slices.ContainsFunc(lines, func(line string) bool {
		return t.add("", strings.TrimPrefix(line, Prefix))
	})
}

const maxExcerptLines = 8

// Excerpt returns the lines of a tail that best show why a program failed: its stack traces, the
// start of a panic in Go or Rust, or else the last lines.
func Excerpt(tail []string) []string {
	if HasTrace(tail) {
		return tail
	}
	first := slices.IndexFunc(tail, func(line string) bool {
		return strings.Contains(line, "panic") || strings.Contains(line, "fatal error: ")
	})
	if first < 0 {
		return lastLines(tail, maxExcerptLines)
	}
	return tail[first:min(len(tail), first+maxExcerptLines)]
}

func lastLines(lines []string, n int) []string { return lines[max(0, len(lines)-n):] }
