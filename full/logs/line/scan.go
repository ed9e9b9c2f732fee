// Package line parses log lines, and determines their words, time and level. A line is one JSON
// object. Its content is its scalar values, each with a dotted path:
// {"http":{"status":200},"tags":["a","b"]} has one value for http.status and two for tags.
//
// Start with [Scan], which only locates the scalars and returns a [Cell] for each. [Paths] returns
// their paths. Most lines have the same keys as an earlier line, so a caller can cache the result
// of Paths. [Clock] finds a line's time, and [Level] finds its level.
//
// Scan accepts any RFC 8259 object in valid UTF-8. If a key repeats, both values count. Numbers
// remain text, so they have no limit on size or precision. An escaped lone surrogate is preserved,
// and is read as U+FFFD.
package line

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"unicode/utf8"

	"dongne/full/internal/charset"
)

const (
	// MaxBytes is the maximum length of a line.
	MaxBytes = 1 << 20
	// MaxDepth is the maximum nesting depth of a line. The scanner uses one bit of a uint64 for
	// each level.
	MaxDepth = 64
)

// Kind is the JSON type of a scalar.
type Kind uint8

// These are the kinds of scalars. Empty is an empty object or array.
const (
	String Kind = 1 + iota
	Number
	True
	False
	Null
	Empty
)

// String returns the kind's name as users see it.
func (k Kind) String() string {
	return [...]string{"", "string", "number", "bool", "bool", "null", "empty"}[k]
}

// Cell is the byte range of a scalar in its line. For a String, it is the text between the quotes,
// with escapes unresolved.
type Cell struct {
	Start, End uint32
	Kind       Kind
}

// Error describes why a line is invalid.
type Error struct {
	Offset int // the offset of the invalid byte
	Text   string
}

// Error returns the position, counted from 1, and the message.
func (e *Error) Error() string { return fmt.Sprintf("byte %d: %s", e.Offset+1, e.Text) }

func syntaxError(offset int, format string, args ...any) error {
	return &Error{offset, fmt.Sprintf(format, args...)}
}

// Scan checks that raw is one JSON object with only whitespace around it, and appends its scalars
// to cells in order. Any error has the type *Error.
func Scan(raw []byte, cells []Cell) ([]Cell, error) {
	if len(raw) > MaxBytes {
		return cells, syntaxError(MaxBytes, "a line may have at most %d bytes, but this line has %d",
			MaxBytes, len(raw))
	}
	s := scanner{raw: raw, cells: cells}
	end, err := s.scanObject()
	if err != nil {
		return s.cells, err
	}
	end = s.skipSpace(end)
	if end != len(raw) {
		return s.cells, syntaxError(end, "unexpected data after the object")
	}
	// Validate UTF-8 only if a string has a non-ASCII byte.
	if s.stringBits&highs != 0 && !utf8.Valid(raw) {
		return s.cells, syntaxError(charset.ValidPrefix(raw), "invalid UTF-8")
	}
	return s.cells, nil
}

// ObjectLength returns the length of the JSON object at the start of raw, ignoring what follows. It
// returns 0 if there is no object that could be a line.
func ObjectLength(raw []byte) int {
	s := scanner{raw: raw[:min(len(raw), MaxBytes)]}
	end, err := s.scanObject()
	if err != nil {
		return 0
	}
	return end
}

type scanner struct {
	raw        []byte
	cells      []Cell
	stringBits uint64 // all bytes of all strings, ORed together, to detect non-ASCII text
}

// These are the states of scanObject. Each names the tokens that may come next in an object or
// array.
const (
	wantItemOrEnd = iota
	wantItem
	wantCommaOrEnd
)

// scanObject scans the top-level object without recursion, and returns its end.
func (s *scanner) scanObject() (int, error) {
	i := s.skipSpace(0)
	if i == len(s.raw) || s.raw[i] != '{' {
		return i, syntaxError(i, "want a JSON object")
	}
	isObject := uint64(1) // a stack with a bit for each open level: 1 for an object, 0 for an array
	depth := 1
	state := wantItemOrEnd
	openedAt := -1 // the start of the last nested object or array
	for i++; depth > 0; {
		i = s.skipSpace(i)
		if i == len(s.raw) {
			return i, syntaxError(i, "unterminated object")
		}
		c, inObject := s.raw[i], isObject&1 == 1
		switch {
		case state != wantItem && (c == '}' && inObject || c == ']' && !inObject):
			if state == wantItemOrEnd && openedAt >= 0 {
				s.cells = append(s.cells, Cell{uint32(openedAt), uint32(i + 1), Empty})
			}
			i++
			depth--
			isObject >>= 1
			state = wantCommaOrEnd
			continue
		case state == wantCommaOrEnd && c == ',':
			i++
			state = wantItem
			continue
		case state == wantCommaOrEnd && inObject:
			return i, syntaxError(i, "want a comma or }")
		case state == wantCommaOrEnd:
			return i, syntaxError(i, "want a comma or ]")
		}
		var err error
		if inObject {
			if i, err = s.scanKey(i); err != nil {
				return i, err
			}
		}
		if i == len(s.raw) {
			return i, syntaxError(i, "unterminated object")
		}
		c = s.raw[i]
		if c != '{' && c != '[' {
			if i, err = s.scanScalar(i); err != nil {
				return i, err
			}
			state = wantCommaOrEnd
			continue
		}
		if depth == MaxDepth {
			return i, syntaxError(i, "nested deeper than %d levels", MaxDepth)
		}
		openedAt = i
		isObject <<= 1
		depth++
		state = wantItemOrEnd
		if c == '{' {
			isObject |= 1
		}
		i++
	}
	return i, nil
}

func (s *scanner) skipSpace(i int) int {
	for i < len(s.raw) && (s.raw[i] == ' ' || s.raw[i] == '\t' || s.raw[i] == '\r' || s.raw[i] == '\n') {
		i++
	}
	return i
}

// scanKey scans a key and its colon, and returns the start of the value.
func (s *scanner) scanKey(i int) (int, error) {
	if s.raw[i] != '"' {
		return i, syntaxError(i, "want a quoted key")
	}
	i, err := s.scanString(i + 1)
	if err != nil {
		return i, err
	}
	i = s.skipSpace(i + 1)
	if i == len(s.raw) || s.raw[i] != ':' {
		return i, syntaxError(i, "want a colon")
	}
	return s.skipSpace(i + 1), nil
}

// scanScalar appends the cell of the scalar at i, and returns its end.
func (s *scanner) scanScalar(i int) (int, error) {
	start, kind := i, Number
	switch s.raw[i] {
	case '"':
		end, err := s.scanString(i + 1)
		s.cells = append(s.cells, Cell{uint32(i + 1), uint32(end), String})
		return end + 1, err
	case 't':
		kind, i = True, s.scanLiteral(i, "true")
	case 'f':
		kind, i = False, s.scanLiteral(i, "false")
	case 'n':
		kind, i = Null, s.scanLiteral(i, "null")
	default:
		i = s.scanNumber(i)
	}
	// scanLiteral and scanNumber return the negated offset of an error.
	if i <= start {
		return -i, syntaxError(-i, "want a JSON value")
	}
	s.cells = append(s.cells, Cell{uint32(start), uint32(i), kind})
	return i, nil
}

// scanLiteral returns the end of the given literal at offset i, or -i if the text there differs.
func (s *scanner) scanLiteral(i int, want string) int {
	if end := i + len(want); end <= len(s.raw) && string(s.raw[i:end]) == want {
		return end
	}
	return -i
}

// scanNumber returns the end of the number at i, or the negated offset of an invalid byte.
func (s *scanner) scanNumber(i int) int {
	if s.raw[i] == '-' {
		i++
	}
	skipDigits := func() bool {
		start := i
		for i < len(s.raw) && s.raw[i]-'0' < 10 {
			i++
		}
		return i > start
	}
	if i < len(s.raw) && s.raw[i] == '0' {
		i++
	} else if !skipDigits() {
		return -i
	}
	if i < len(s.raw) && s.raw[i] == '.' {
		i++
		if !skipDigits() {
			return -i
		}
	}
	if i < len(s.raw) && s.raw[i]|0x20 == 'e' {
		i++
		if i < len(s.raw) && (s.raw[i] == '+' || s.raw[i] == '-') {
			i++
		}
		if !skipDigits() {
			return -i
		}
	}
	return i
}

// ones has the lowest bit of each byte set, and highs has the highest bit of each byte set. They
// are used to test eight bytes at a time.
const (
	ones  = 0x0101010101010101
	highs = 0x8080808080808080
)

// scanString returns the offset of the closing quote of the string whose content starts at i. It
// tests eight bytes at a time for a quote, a backslash or a control character.
func (s *scanner) scanString(i int) (int, error) {
	for {
		for ; i+8 <= len(s.raw); i += 8 {
			x := binary.LittleEndian.Uint64(s.raw[i:])
			s.stringBits |= x
			// The XORs turn each quote, and each backslash, into a zero byte. For any value v,
			// (v-ones)&^v sets the high bit of v's first zero byte. The last term similarly marks
			// the first control character in x.
			quote, backslash := x^'"'*ones, x^'\\'*ones
			stop := ((quote-ones)&^quote | (backslash-ones)&^backslash | (x-' '*ones)&^x) & highs
			if stop != 0 {
				i += bits.TrailingZeros64(stop) / 8
				break
			}
		}
		for i < len(s.raw) && s.raw[i] != '"' && s.raw[i] != '\\' && s.raw[i] >= ' ' {
			s.stringBits |= uint64(s.raw[i])
			i++
		}
		switch {
		case i == len(s.raw):
			return i, syntaxError(i, "unterminated string")
		case s.raw[i] == '"':
			return i, nil
		case s.raw[i] < ' ':
			return i, syntaxError(i, "unescaped control character (%#02x) in a string", s.raw[i])
		}
		n := escapeLength(s.raw[i:])
		if n == 0 {
			return i, syntaxError(i, "invalid escape sequence")
		}
		i += n
	}
}

// escapeLength returns the length of the escape sequence at the start of text, or 0 if it is
// invalid.
func escapeLength(text []byte) int {
	if len(text) >= 2 && escapedBytes[text[1]] != 0 {
		return 2
	}
	if _, ok := hex4(text); ok {
		return 6
	}
	return 0
}
