package source

import (
	"bytes"
	"fmt"
	"io"
	"strconv"
	"unicode/utf8"
)

// Limits of a file's text. What is longer is an error that names the line.
const (
	bufferBytes    = 256 << 10
	maxValueBytes  = 16 << 20 // of a feature's properties, and of any string
	maxNumberBytes = 400      // a longer one is none
)

// scanner reads JSON as it comes. It is lenient where that does no harm: NaN is a number that is none, and of values that nobody needs only the
// brackets are looked at. After an error it is at its end, so that callers need not ask for one.
type scanner struct {
	r      io.Reader
	buf    []byte
	pos    int    // the next byte
	mark   int    // what must stay in the buffer, or -1
	offset int64  // bytes before the buffer
	lines  int    // line breaks before it
	name   []byte // of the member that is read
	eof    bool
	err    error
}

// newScanner returns a scanner of UTF-8 text.
func newScanner(r io.Reader) *scanner {
	s := &scanner{r: r, buf: make([]byte, 0, bufferBytes), mark: -1}
	s.fill()
	return s
}

// newBytesScanner returns a scanner of a text that is there.
func newBytesScanner(text []byte) *scanner { return &scanner{buf: text, mark: -1, eof: true} }

// fail keeps the first error, with its place.
func (s *scanner) fail(format string, args ...any) {
	if s.err == nil {
		line := s.lines + bytes.Count(s.buf[:s.pos], []byte("\n")) + 1
		s.err = fmt.Errorf("line %d, byte %d: %w", line, s.offset+int64(s.pos), fmt.Errorf(format, args...))
	}
	s.buf, s.pos, s.mark, s.eof = nil, 0, -1, true
}

// fill reads more, and keeps what is from s.from or s.at on. It returns whether there is more.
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
			if s.err == nil { // without a place: that of a file that is converted on the way would be another one
				s.err = fmt.Errorf("read: %w", err)
			}
			s.fail("")
		}
	}
	return n > 0
}

// peek returns the next byte that is no space, or 0 at the end.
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

// expect passes one byte.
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

// nextElement passes what stands behind an element, and returns whether another one follows.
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

// forEachMember calls each for every member of an object, to read its value. The name is valid until then, and is to be looked at first.
func (s *scanner) forEachMember(visit func(name []byte)) {
	if s.expect('{'); s.peek() == '}' {
		s.pos++
		return
	}
	for again := true; again; again = s.nextElement('}') {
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

// forEachElement calls each for every element of an array, to read it. What is no array is passed.
func (s *scanner) forEachElement(visit func()) {
	if s.peek() != '[' {
		s.skipValue()
		return
	}
	if s.pos++; s.peek() == ']' {
		s.pos++
		return
	}
	for again := true; again; again = s.nextElement(']') {
		visit()
	}
}

// readValue returns the text of the next value, valid until more is read, and how deep it is.
func (s *scanner) readValue() (text []byte, depth int) {
	s.peek()
	s.mark = s.pos
	if depth = s.skipValue(); s.pos-s.mark > maxValueBytes {
		s.fail("a value is longer than %d bytes", maxValueBytes)
	}
	if s.err == nil {
		text = s.buf[s.mark:s.pos:s.pos]
	}
	s.mark = -1
	return text, depth
}

// skipValue passes a value, and returns how deep it is. It does not recurse.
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

// skipString passes a string.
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
			if s.pos++; s.pos == len(s.buf) && !s.fill() {
				s.fail("unexpected end of file in a string")
				return
			}
		}
	}
}

// fillForNumber makes sure that a number is in the buffer as a whole.
func (s *scanner) fillForNumber() {
	for len(s.buf)-s.pos <= maxNumberBytes && s.fill() {
	}
}

// readLiteral returns a number, or whatever else is neither a string nor brackets; nil if it is too long.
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
