package logql

import (
	"bytes"
	"errors"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

var (
	errNotJSONObject = errors.New("the line is not a JSON object")
	errInvalidJSON   = errors.New("the line is invalid or incomplete JSON")
)

// jsonScanner reads the members of a JSON object or array. Like Loki, and unlike encoding/json, it
// returns the members that precede an error, does not validate nested values, and ignores any text
// after the end.
type jsonScanner struct {
	text    []byte
	offset  int
	closing byte // } or ]
	err     error

	key   []byte // of the current member of an object; still escaped
	value []byte // the source text of the current member
}

// scanJSON returns a scanner for the object or array in text, depending on the opening bracket.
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

// next advances to the next member. It returns false at the end, and if it has set s.err.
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

// byteAt returns 0 after the end of text.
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

// endOfString returns the offset after the quote that closes the one at i, or -1.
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

// endOfBlock returns the offset after the bracket that closes the one at i, or -1.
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
	start := len(p.scratch)
	for {
		i := bytes.IndexByte(text, '\\')
		if i < 0 {
			p.scratch = append(p.scratch, text...)
			return p.scratchFrom(start), true
		}
		r, size := decodeEscape(text[i:])
		if size == 0 {
			return nil, false
		}
		p.scratch = append(p.scratch, text[:i]...)
		p.scratch = utf8.AppendRune(p.scratch, r)
		text = text[i+size:]
	}
}

// decodeEscape decodes the escape sequence at the start of text. Its size is 0 if it is invalid.
func decodeEscape(text []byte) (r rune, size int) {
	if i := strings.IndexByte(`"\/bfnrt`, byteAt(text, 1)); i >= 0 {
		return rune("\"\\/\b\f\n\r\t"[i]), 2
	}
	r, ok := decodeUTF16Escape(text)
	if !ok {
		return 0, 0
	}
	if utf16.IsSurrogate(r) {
		low, _ := decodeUTF16Escape(text[6:])
		if pair := utf16.DecodeRune(r, low); pair != utf8.RuneError {
			return pair, 12
		}
	}
	return r, 6
}

func decodeUTF16Escape(text []byte) (rune, bool) {
	if len(text) < 6 || text[0] != '\\' || text[1] != 'u' {
		return 0, false
	}
	n, err := strconv.ParseUint(string(text[2:6]), 16, 16)
	return rune(n), err == nil
}
