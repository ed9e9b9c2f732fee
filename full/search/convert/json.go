package convert

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
)

var (
	// jsonLinePattern matches the start of a line that is a JSON object, or an array of them. It
	// does not match JSON inside a multiline CSV cell, because CSV doubles the quotes there.
	jsonLinePattern = regexp.MustCompile(`\n(\[\s*\{\s*"[^",\r\n]|\{ *("[^",\r\n]|\}\r?\n))`)

	// carriageReturnPattern matches two objects with only a carriage return between them.
	carriageReturnPattern = regexp.MustCompile(`\}[ \t]*\r[ \t\r]*\{`)
)

// lineReader reads JSON lines, and skips empty lines.
type lineReader struct {
	text      *bufio.Reader
	delimiter byte
	number    int64
	overflow  []byte // holds a line that does not fit in the bufio.Reader's buffer
	ended     bool
}

// newLineReader returns a reader for lines that end with LF, CRLF, or only CR.
func newLineReader(text *bufio.Reader) *lineReader {
	sample, _ := text.Peek(bufferBytes)
	firstLine, _, _ := bytes.Cut(sample, []byte("\n"))
	if carriageReturnPattern.Match(firstLine) {
		return &lineReader{text: text, delimiter: '\r'}
	}
	return &lineReader{text: text, delimiter: '\n'}
}

func (l *lineReader) next() (Line, error) {
	for !l.ended {
		text, tooLong, err := l.read()
		if err != nil && err != io.EOF {
			return Line{}, err
		}
		l.number++
		l.ended = err == io.EOF
		if tooLong {
			return Line{Number: l.number, Err: errLineTooLong}, nil
		}
		text = bytes.TrimSpace(text)
		if len(text) > 0 {
			return Line{Number: l.number, JSON: text}, nil
		}
	}
	return Line{}, io.EOF
}

// read returns the next line, and reports whether it exceeds MaxLineBytes. If it does, the returned
// text is incomplete.
func (l *lineReader) read() (text []byte, tooLong bool, err error) {
	text, err = l.text.ReadSlice(l.delimiter)
	if err == bufio.ErrBufferFull {
		l.overflow = append(l.overflow[:0], text...)
		for err == bufio.ErrBufferFull {
			text, err = l.text.ReadSlice(l.delimiter)
			if len(l.overflow) <= MaxLineBytes { // the rest of a line that is too long is discarded
				l.overflow = append(l.overflow, text...)
			}
		}
		text = l.overflow
	}
	return text, len(bytes.TrimRight(text, "\r\n")) > MaxLineBytes, err
}

// arrayReader splits a JSON array into its elements. It does not validate them, so that an invalid
// element does not affect the rest.
type arrayReader struct {
	text       *bufio.Reader
	line       int64 // the line number of the next byte
	hasElement bool
	ended      bool
	json       []byte
}

// newArrayReader consumes text up to and including the opening bracket.
func newArrayReader(text *bufio.Reader) *arrayReader {
	before, _ := text.ReadBytes('[')
	return &arrayReader{text: text, line: 1 + int64(bytes.Count(before, []byte("\n")))}
}

func (a *arrayReader) next() (Line, error) {
	if a.ended {
		return Line{}, a.checkEnd()
	}
	a.json = a.json[:0]
	startLine, nested := int64(0), nesting{}
	for {
		c, err := a.text.ReadByte()
		if err == io.EOF {
			return Line{}, fmt.Errorf(
				"line %d: the JSON that starts here is not closed; the file may be truncated",
				cmp.Or(startLine, a.line))
		} else if err != nil {
			return Line{}, err
		}
		if c == '\n' {
			a.line++
		}
		// Collapse white space outside of strings to single spaces.
		if space := c == ' ' || c == '\t' || c == '\r' || c == '\n'; !space {
			startLine = cmp.Or(startLine, a.line)
		} else if !nested.inString {
			c = ' '
			if len(a.json) == 0 || a.json[len(a.json)-1] == c {
				continue
			}
		} else if c == '\n' || c == '\r' {
			c = '\t' // keeps the element on one line; the string is invalid either way
		}
		if nested == (nesting{}) && (c == ',' || c == ']') {
			a.ended = c == ']'
			return a.element(startLine)
		}
		nested.step(c)
		if len(a.json) <= MaxLineBytes+1 { // allows for a trailing space
			a.json = append(a.json, c)
		}
	}
}

// nesting tracks the brackets and strings that are open in a JSON value.
type nesting struct {
	depth             int
	inString, escaped bool
}

func (n *nesting) step(c byte) {
	switch {
	case n.escaped:
		n.escaped = false
	case n.inString && c == '\\':
		n.escaped = true
	case c == '"':
		n.inString = !n.inString
	case n.inString:
	case c == '{' || c == '[':
		n.depth++
	case c == '}' || c == ']':
		n.depth = max(0, n.depth-1)
	}
}

// element returns the element that has been read, which starts on the given line.
func (a *arrayReader) element(startLine int64) (Line, error) {
	text := bytes.TrimSpace(a.json)
	if len(text) == 0 && a.ended && !a.hasElement {
		return Line{}, a.checkEnd()
	}
	a.hasElement = true
	switch {
	case len(text) == 0:
		return Line{Number: startLine, Err: errors.New("the array has an extra comma")}, nil
	case len(text) > MaxLineBytes:
		return Line{Number: startLine, Err: errLineTooLong}, nil
	}
	return Line{Number: startLine, JSON: text}, nil
}

// checkEnd returns io.EOF if only white space follows the array, and an error otherwise.
func (a *arrayReader) checkEnd() error {
	for {
		c, err := a.text.ReadByte()
		switch {
		case err != nil:
			return err
		case c == '\n':
			a.line++
		case c != ' ' && c != '\t' && c != '\r':
			return fmt.Errorf("line %d: unexpected data after the end of the array", a.line)
		}
	}
}
