package logql

import (
	"bytes"
	"errors"
	"strings"

	"dongne/full/logs/line"
)

const hexDigits = "0123456789abcdefABCDEF"

var (
	errNotJSONObject = errors.New("the line is not a JSON object")
	errInvalidJSON   = errors.New("the line is invalid or incomplete JSON")
)

// jsonScanner reads the members of a JSON object or array. It is as lenient as Loki's parser:
//
//   - It returns the members that precede a syntax error.
//   - It does not validate nested values.
//   - It ignores any text after the closing bracket.
type jsonScanner struct {
	text    []byte
	offset  int
	closing byte // } or ]
	err     error

	key   []byte // the key of the current member of an object, still escaped
	value []byte // the source text of the current member
}

// scanJSON returns a scanner for the object or array in text. The argument opening is the expected
// first byte, '{' or '['.
func scanJSON(text []byte, opening byte) jsonScanner {
	i := skipSpace(text, 0)
	s := jsonScanner{text: text, offset: i + 1, closing: '}'}
	if opening == '[' {
		s.closing = ']'
	}
	if byteAt(text, i) != opening {
		s.err = errNotJSONObject
	}
	return s
}

// next advances to the next member. It returns false after the last member, or after an error,
// which it stores in s.err.
func (s *jsonScanner) next() bool {
	if s.err != nil {
		return false
	}
	text := s.text
	i := skipSpace(text, s.offset)
	if s.value != nil && byteAt(text, i) != s.closing {
		if byteAt(text, i) != ',' {
			return s.fail()
		}
		i = skipSpace(text, i+1)
	}
	if byteAt(text, i) == s.closing {
		return false
	}
	if s.closing == '}' {
		if byteAt(text, i) != '"' {
			return s.fail()
		}
		end := endOfString(text, i)
		if end < 0 {
			return s.fail()
		}
		s.key = text[i+1 : end-1]
		i = skipSpace(text, end)
		if byteAt(text, i) != ':' {
			return s.fail()
		}
		i = skipSpace(text, i+1)
	}
	end := endOfValue(text, i)
	if end < 0 {
		return s.fail()
	}
	s.value, s.offset = text[i:end], end
	return true
}

func (s *jsonScanner) fail() bool {
	s.err = errInvalidJSON
	return false
}

// byteAt returns text[i], or 0 if i is past the end of text.
func byteAt(text []byte, i int) byte {
	if i < len(text) {
		return text[i]
	}
	return 0
}

func skipSpace(text []byte, i int) int {
	for i < len(text) && isJSONSpace(text[i]) {
		i++
	}
	return i
}

func isJSONSpace(c byte) bool { return c <= ' ' && (c == ' ' || c == '\t' || c == '\n' || c == '\r') }

// endOfValue returns the offset after the value that starts at i, or -1 if it is invalid.
func endOfValue(text []byte, i int) int {
	first := byteAt(text, i)
	switch first {
	case '"':
		return endOfString(text, i)
	case '{', '[':
		return endOfBlock(text, i)
	}
	end := i
	for end < len(text) && text[end] > ' ' && text[end] != ',' && text[end] != '}' && text[end] != ']' {
		end++
	}
	word := text[i:end]
	if isDigit(first) || first == '-' ||
		string(word) == "true" || string(word) == "false" || string(word) == "null" {
		return end
	}
	return -1
}

// endOfString returns the offset just after the string whose opening quote is at i. It returns -1
// if the string is not closed.
func endOfString(text []byte, i int) int {
	for {
		n := bytes.IndexByte(text[i+1:], '"')
		if n < 0 {
			return -1
		}
		i += 1 + n
		backslashes := 0
		for text[i-1-backslashes] == '\\' {
			backslashes++
		}
		if backslashes%2 == 0 {
			return i + 1
		}
	}
}

// endOfBlock returns the offset just after the object or array whose opening bracket is at i. It
// returns -1 if the bracket is not closed.
func endOfBlock(text []byte, i int) int {
	depth := 0
	for i >= 0 && i < len(text) {
		switch text[i] {
		case '"':
			i = endOfString(text, i)
			continue
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		}
		i++
		if depth == 0 {
			return i
		}
	}
	return -1
}

// unescape decodes the escape sequences in the content of a JSON string (RFC 8259, section 7). It
// returns nil and false if one is invalid.
func (p *Pipeline) unescape(text []byte) ([]byte, bool) {
	if bytes.IndexByte(text, '\\') < 0 {
		return text, true
	}
	if !hasValidEscapes(text) {
		return nil, false
	}
	start := len(p.scratch)
	p.scratch = append(p.scratch, line.Unescape(text, p.scratch[start:])...)
	return p.scratchFrom(start), true
}

func hasValidEscapes(text []byte) bool {
	for {
		_, rest, found := bytes.Cut(text, []byte(`\`))
		if !found {
			return true
		}
		isSimple := strings.IndexByte(`"\/bfnrt`, byteAt(rest, 0)) >= 0
		isUTF16 := len(rest) >= 5 && rest[0] == 'u' && len(bytes.Trim(rest[1:5], hexDigits)) == 0
		if !isSimple && !isUTF16 {
			return false
		}
		text = rest[1:]
	}
}
