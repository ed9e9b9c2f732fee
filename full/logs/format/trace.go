package format

import (
	"bytes"
	"cmp"
	"regexp"

	"dongne/full/logs/line"
)

// trace is the kind of stack trace that an event ends with. It matters only in events without a
// timestamp, where the shape of a line is the only sign that it continues the event.
type trace int

const (
	noTrace         trace = iota
	pythonFrames          // in Python's frames; the exception line comes next
	pythonException       // after Python's exception line; a sentence may announce a chained traceback
	pythonChained         // after that sentence; the chained traceback comes next
	goTrace
	rustTrace
	nodeTrace // continues up to the line with the version of Node.js
)

var (
	framePrefixes = []string{"at ", "Caused by", "Stack trace:", "--- End of ", "Did you mean?"}
	goPrefixes    = []string{"goroutine ", "created by ", "[signal ", "runtime stack:", "exit status ", "..."}
	chainPrefixes = []string{
		"The above exception was the direct cause",
		"During handling of the above exception",
	}

	// postgresParts are the parts of a PostgreSQL message that follow its first line.
	postgresParts = []string{"DETAIL", "HINT", "QUERY", "CONTEXT", "LOCATION", "STATEMENT"}

	pythonExceptionLine = regexp.MustCompile(`^[A-Za-z_][\w.]*(:|\s*$)`)
	goFunctionLine      = regexp.MustCompile(`^\S+\(.*\)$`)

	// messageHeader matches a level or a time of day at the start of a line.
	messageHeader = regexp.MustCompile(`^(?:level=|[ \[]?(?:\d\d:\d\d:\d\d|` +
		`TRACE|DEBUG|INFO|NOTICE|WARN|WARNING|ERROR|SEVERE|FATAL|CRITICAL)\b)`)
)

// startsMessage reports whether a line without a timestamp is a new log message that is unrelated
// to the event e. Such a line comes from a logger that writes no dates, and starts with a level or
// a time of day.
func (e *pendingEvent) startsMessage(text []byte) bool {
	if isIndented(text) || !messageHeader.Match(line.StripColors(text)) {
		return false
	}
	// java.util.logging writes the time on one line, and "LEVEL: message" on the next. A line of
	// the second form therefore continues an event that so far has one line and no level.
	level, _, _ := bytes.Cut(text, []byte(": "))
	return e.lines > 1 || line.ParseLevel(string(level)) == "" || line.LevelInMessage(e.Text) != ""
}

// continuesTrace reports whether a line continues an event, in the case that neither the line nor
// the event has a timestamp.
func (s *splitter) continuesTrace(e *pendingEvent, text []byte) bool {
	switch {
	case e.trace == goTrace:
		return isIndented(text) || hasAnyPrefix(text, goPrefixes) || goFunctionLine.Match(text)
	case e.trace == rustTrace: // if the first line ends with a colon, the panic's message follows
		return bytes.HasSuffix(e.Text, []byte(":")) ||
			hasAnyPrefix(text, []string{" ", "note: ", "stack backtrace:"})
	case e.trace == nodeTrace:
		return !e.startsMessage(text)
	case e.trace == pythonException && hasAnyPrefix(text, chainPrefixes):
		return true
	case e.blanks > 0: // Ruby prints a blank line before the source code that failed
		return isIndented(text) && line.StartsCrash(e.Text)
	case isIndented(text) || hasAnyPrefix(text, framePrefixes):
		return true
	case e.trace == pythonFrames:
		return pythonExceptionLine.Match(text)
	}
	// Loggers print an exception on the line after the message that reports it.
	return e.lines == 1 && namesException(text) && s.reportsFailure(e)
}

// after returns the kind of trace that an event ends with once the given line is appended to it. t
// is the kind before that line.
func (t trace) after(text []byte) trace {
	switch {
	case hasAnyPrefix(text, []string{"Traceback", `  File "`}):
		return pythonFrames
	case hasAnyPrefix(text, chainPrefixes):
		return pythonChained
	case bytes.HasPrefix(text, []byte("Node.js v")):
		return noTrace
	// Only a Node.js crash report starts with a bare file path.
	case bytes.IndexByte(text, ' ') < 0 && line.StartsCrash(text):
		return nodeTrace
	case hasAnyPrefix(text, []string{"panic: ", "fatal error: "}):
		return goTrace
	case bytes.HasPrefix(text, []byte("goroutine ")) && bytes.HasSuffix(text, []byte("]:")):
		return goTrace
	case bytes.HasPrefix(text, []byte("thread '")) && line.StartsCrash(text):
		return rustTrace
	case t == pythonFrames && !isIndented(text):
		return pythonException
	}
	return t
}

// continuesPostgres reports whether text is a further part, such as DETAIL, of the PostgreSQL
// message in the given event. PostgreSQL repeats the line prefix, including its timestamp, before
// every part.
func continuesPostgres(event, text []byte) bool {
	prefix, _, found := bytes.Cut(text, []byte(":  "))
	if !found {
		return false
	}
	for _, part := range postgresParts {
		if shared, ok := bytes.CutSuffix(prefix, []byte(part)); ok {
			return bytes.HasPrefix(event, shared)
		}
	}
	return false
}

// namesException reports whether text starts like "java.io.IOException: ..." or "TypeError".
func namesException(text []byte) bool {
	name, _, _ := bytes.Cut(text, []byte(" "))
	return line.IsExceptionName(bytes.TrimSuffix(name, []byte(":")))
}

// reportsFailure reports whether an event has the level warn or a higher one.
func (s *splitter) reportsFailure(e *pendingEvent) bool {
	fields, _ := s.reader.Read(e.Text, s.now)
	return line.IsFailure(cmp.Or(Level(fields), line.LevelInMessage(e.Text)))
}

// ownsTraceback reports whether text starts a Python traceback that belongs to the event e. Python
// prints the same text for an exception that was logged and for one that ends the program. The
// traceback therefore belongs to e only if e reports a failure or if e announces a chained
// traceback.
func (s *splitter) ownsTraceback(e *pendingEvent, text []byte) bool {
	if e.trace == pythonFrames && isIndented(text) { // the last frame is a syntax error
		return true
	}
	return bytes.Contains(text, []byte("Traceback (most")) &&
		(e.trace == pythonChained || e.trace == noTrace && s.reportsFailure(e))
}

// isIndented reports whether text starts with whitespace. A space that pads a level to five
// characters, as in " INFO ", does not count.
func isIndented(text []byte) bool {
	if len(text) == 0 || text[0] != ' ' && text[0] != '\t' {
		return false
	}
	return !hasAnyPrefix(text, []string{" INFO ", " WARN "})
}

func hasAnyPrefix(text []byte, prefixes []string) bool {
	for _, prefix := range prefixes {
		if len(text) >= len(prefix) && text[0] == prefix[0] && string(text[:len(prefix)]) == prefix {
			return true
		}
	}
	return false
}
