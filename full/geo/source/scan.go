package source

import (
	"bytes"
	"fmt"
	"io"
	"strconv"
	"unicode/utf8"
)

// Size limits. A value that is longer than maxValueBytes is an error.
const (
	bufferBytes    = 256 << 10
	maxValueBytes  = 16 << 20 // a feature's properties, or any string
	maxNumberBytes = 400      // a longer number is invalid
)

// A scanner is a lenient streaming JSON parser. It treats NaN as an invalid number rather than a
// syntax error, and checks only the brackets of values that it skips. After an error it behaves as
// if the input had ended, so callers can check err once at the end.
type scanner struct {
	r      io.Reader
	buf    []byte
	pos    int    // the index of the next byte in buf
	mark   int    // the start of a value that must stay in buf, or -1
	offset int64  // the number of bytes before buf
	lines  int    // the number of line breaks before buf
	name   []byte // the name of the current object member
	eof    bool
	err    error
}

// newScanner returns a scanner of UTF-8 text.
func newScanner(r io.Reader) *scanner {
	s := &scanner{r: r, buf: make([]byte, 0, bufferBytes), mark: -1}
	s.fill()
	return s
}

// newBytesScanner returns a scanner for text that is already in memory.
func newBytesScanner(text []byte) *scanner { return &scanner{buf: text, mark: -1, eof: true} }

// fail records the first error with its position, and ends the input.
func (s *scanner) fail(format string, args ...any) {
	if s.err == nil {
		line := s.lines + bytes.Count(s.buf[:s.pos], []byte("\n")) + 1
		s.err = fmt.Errorf("line %d, byte %d: %w", line, s.offset+int64(s.pos), fmt.Errorf(format, args...))
	}
	s.buf, s.pos, s.mark, s.eof = nil, 0, -1, true
}

// fill reads more input, and reports whether there was any. It discards the bytes before s.mark, or
// before s.pos if no mark is set.
func (s *scanner) fill() bool {
	if s.eof {
		return false
	}
	consumed := s.pos
	if s.mark >= 0 {
		consumed = s.mark
	}
	if len(s.buf)-consumed > maxValueBytes {
		s.fail("a value is longer than %d bytes", maxValueBytes)
		return false
	}
	s.lines += bytes.Count(s.buf[:consumed], []byte("\n"))
	s.offset += int64(consumed)
	if rest := s.buf[consumed:]; len(rest) > cap(s.buf)/2 {
		s.buf = append(make([]byte, 0, 2*cap(s.buf)), rest...)
	} else {
		s.buf = s.buf[:copy(s.buf, rest)]
	}
	s.pos -= consumed
	if s.mark >= 0 {
		s.mark = 0
	}
	n, err := io.ReadAtLeast(s.r, s.buf[len(s.buf):cap(s.buf)], 1)
	s.buf = s.buf[:len(s.buf)+n]
	if err != nil {
		s.eof = true
		if err != io.EOF {
			// Call fail only to end the input. Setting s.err first keeps fail from recording its
			// own error, which would include a position. That position would be wrong for input
			// that was converted from another format.
			if s.err == nil {
				s.err = fmt.Errorf("read: %w", err)
			}
			s.fail("")
		}
	}
	return n > 0
}

// peek skips white space and returns the next byte, or 0 at the end of the input.
func (s *scanner) peek() byte {
	for {
		for s.pos < len(s.buf) {
			if c := s.buf[s.pos]; c > ' ' {
				return c
			}
			s.pos++
		}
		if !s.fill() {
			return 0
		}
	}
}

// expect consumes the byte c, or sets the scanner's error.
func (s *scanner) expect(c byte) {
	if got := s.peek(); got == c {
		s.pos++
	} else {
		s.failUnexpected(strconv.QuoteRune(rune(c)))
	}
}

func (s *scanner) failUnexpected(wanted string) {
	if s.peek() == 0 {
		s.fail("unexpected end of file; want %s", wanted)
	} else {
		got, _ := utf8.DecodeRune(s.buf[s.pos:])
		s.fail("unexpected %q; want %s", got, wanted)
	}
}

// nextElement consumes the comma or closing bracket after an element, and reports whether another
// element follows.
func (s *scanner) nextElement(end byte) bool {
	switch s.peek() {
	case ',':
		s.pos++
		return true
	case end:
		s.pos++
	default:
		s.failUnexpected("a comma or " + strconv.QuoteRune(rune(end)))
	}
	return false
}

// forEachMember calls visit for each member of an object. visit must consume the member's value.
// The name is valid only until visit starts to read the value, because a nested object overwrites
// the name.
func (s *scanner) forEachMember(visit func(name []byte)) {
	s.expect('{')
	if s.peek() == '}' {
		s.pos++
		return
	}
	for more := true; more; more = s.nextElement('}') {
		if s.peek() != '"' {
			s.failUnexpected("a name")
			return
		}
		text, _ := s.readValue()
		s.name = append(s.name[:0], unquote(text)...)
		s.expect(':')
		visit(s.name)
	}
}

// forEachElement calls visit for each element of an array. visit must consume the element. A value
// that is not an array is skipped.
func (s *scanner) forEachElement(visit func()) {
	if s.peek() != '[' {
		s.skipValue()
		return
	}
	s.pos++
	if s.peek() == ']' {
		s.pos++
		return
	}
	for more := true; more; more = s.nextElement(']') {
		visit()
	}
}

// readValue returns the text and the nesting depth of the next value. The text is valid until the
// next read.
func (s *scanner) readValue() (text []byte, depth int) {
	s.peek()
	s.mark = s.pos
	depth = s.skipValue()
	if s.pos-s.mark > maxValueBytes {
		s.fail("a value is longer than %d bytes", maxValueBytes)
	}
	if s.err == nil {
		text = s.buf[s.mark:s.pos:s.pos]
	}
	s.mark = -1
	return text, depth
}

// skipValue skips a value and returns its nesting depth. It does not recurse, so deep nesting
// cannot overflow the stack.
func (s *scanner) skipValue() (deepest int) {
	for depth := 0; ; {
		switch c := s.peek(); {
		case c == '"':
			s.skipString()
		case c == '[' || c == '{':
			s.pos++
			depth++
			deepest = max(deepest, depth)
		case c == 0 || depth == 0 && (c == ']' || c == '}' || c == ',' || c == ':'):
			s.failUnexpected("a value")
			return deepest
		case c == ']' || c == '}':
			s.pos++
			depth--
		case c == ',' || c == ':':
			s.pos++
			continue
		default:
			s.readLiteral()
		}
		if depth == 0 {
			return deepest
		}
	}
}

func (s *scanner) skipString() {
	for s.pos++; ; s.pos++ {
		if s.pos == len(s.buf) && !s.fill() {
			s.fail("unexpected end of file in a string")
			return
		}
		switch s.buf[s.pos] {
		case '"':
			s.pos++
			return
		case '\\':
			s.pos++
			if s.pos == len(s.buf) && !s.fill() {
				s.fail("unexpected end of file in a string")
				return
			}
		}
	}
}

// fillForNumber reads until the buffer has enough input for the longest valid number, or the input
// ends.
func (s *scanner) fillForNumber() {
	for len(s.buf)-s.pos <= maxNumberBytes && s.fill() {
	}
}

// readLiteral returns a number or another unquoted token, or nil if it is longer than
// maxNumberBytes.
func (s *scanner) readLiteral() []byte {
	s.fillForNumber()
	n := 0
	for ; (s.pos < len(s.buf) || s.fill()) && !isDelimiter(s.buf[s.pos]); s.pos++ {
		n++
	}
	if n > maxNumberBytes {
		return nil
	}
	return s.buf[s.pos-n : s.pos]
}

func isDelimiter(c byte) bool {
	return c <= ' ' || c == ',' || c == ']' || c == '}' || c == '[' || c == '{' || c == ':' || c == '"'
}
