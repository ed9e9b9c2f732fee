package edn

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"dongne/full/maelstrom/rawjson"
)

// A Reader reads a sequence of EDN or JSON values, and returns each as JSON. Keywords and symbols
// become strings, lists and sets become arrays, and maps become objects. The tag of a tagged value
// is dropped.
type Reader struct {
	text                []byte
	pos                 int  // the offset of the next unread byte
	isJSON              bool // in JSON a colon is a separator, and in EDN it starts a keyword
	outerClosingBracket byte // the closing bracket of the vector or list around all values, or 0
	line                int  // the line number at linePos
	linePos             int  // the offset up to which line feeds have been counted
}

// NewReader returns a reader of the values in text. If text is a single vector or list, the reader
// returns its elements. The format is JSON if the first value starts with a brace and a double
// quote, ignoring white space between them. Otherwise the format is EDN.
func NewReader(text []byte) *Reader {
	r := &Reader{text: text, line: 1}
	r.skipSeparators()
	if r.pos < len(text) && (text[r.pos] == '[' || text[r.pos] == '(') {
		r.outerClosingBracket = closingBracket[text[r.pos]]
		r.pos++
		r.skipSeparators()
	}
	prefix := text[r.pos:min(len(text), r.pos+100)]
	withoutSpace := bytes.Join(bytes.Fields(prefix), nil)
	r.isJSON = bytes.HasPrefix(withoutSpace, []byte(`{"`))
	return r
}

var closingBracket = map[byte]byte{'[': ']', '(': ')', '{': '}'}

// Next returns the next value and the line on which it starts. After the last value, it returns
// io.EOF. Other errors include a line number.
func (r *Reader) Next() (value json.RawMessage, line int, err error) {
	r.skipSeparators()
	line = r.Line()
	if r.outerClosingBracket != 0 && r.pos < len(r.text) && r.text[r.pos] == r.outerClosingBracket {
		r.pos++
		r.outerClosingBracket = 0
		r.skipSeparators()
		if r.pos < len(r.text) {
			return nil, line, r.errorf(
				"unexpected text after the closing bracket of the top-level vector or list")
		}
	}
	if r.pos == len(r.text) && r.outerClosingBracket == 0 {
		return nil, line, io.EOF
	}
	value, err = r.appendValue(nil, 0)
	return value, line, err
}

// Line returns the line number of the reader's current position.
func (r *Reader) Line() int {
	r.line += bytes.Count(r.text[r.linePos:r.pos], []byte("\n"))
	r.linePos = r.pos
	return r.line
}

func (r *Reader) errorf(format string, args ...any) error {
	return fmt.Errorf("line %d: %s", r.Line(), fmt.Sprintf(format, args...))
}

// skipSeparators skips white space and commas. It also skips comments in EDN, and colons in JSON.
func (r *Reader) skipSeparators() {
	for ; r.pos < len(r.text); r.pos++ {
		switch c := r.text[r.pos]; {
		case c <= ' ' || c == ',' || c == ':' && r.isJSON:
		case c == ';' && !r.isJSON:
			if end := bytes.IndexByte(r.text[r.pos:], '\n'); end >= 0 {
				r.pos += end
			} else {
				r.pos = len(r.text) - 1
			}
		default:
			return
		}
	}
}

const maxDepth = 1000 // the maximum nesting of values

// appendValue reads the next value and appends it to b as JSON.
func (r *Reader) appendValue(b []byte, depth int) ([]byte, error) {
	r.skipSeparators()
	if r.pos == len(r.text) {
		return nil, r.errorf("unexpected end of input in the middle of a value")
	}
	if depth > maxDepth {
		return nil, r.errorf("values are nested more than %d levels deep", maxDepth)
	}
	switch c := r.text[r.pos]; c {
	case '[', '(', '{':
		r.pos++
		return r.appendCollection(b, closingBracket[c], c == '{', depth)
	case ']', ')', '}':
		return nil, r.errorf("unexpected %q; a bracket before it is missing or does not match", c)
	case '"':
		return r.appendString(b)
	case '#':
		return r.appendTagged(b, depth)
	}
	return r.appendAtom(b)
}

// appendCollection reads the rest of a vector, list, set or map, after its opening bracket, and
// appends it as JSON.
func (r *Reader) appendCollection(b []byte, closer byte, isMap bool, depth int) ([]byte, error) {
	// Items are numbered from 0, and the separator before item n is separators[n%2]. In a map, the
	// odd items are the values, so a colon precedes them.
	brackets, separators := "[]", ",,"
	if isMap {
		brackets, separators = "{}", ",:"
	}
	b = append(b, brackets[0])
	for n := 0; ; n++ {
		r.skipSeparators()
		if r.pos < len(r.text) && r.text[r.pos] == closer {
			r.pos++
			if isMap && n%2 == 1 {
				return nil, r.errorf("the last key of a map has no value")
			}
			return append(b, brackets[1]), nil
		}
		if n > 0 {
			b = append(b, separators[n%2])
		}
		start := len(b)
		var err error
		if b, err = r.appendValue(b, depth+1); err != nil {
			return nil, err
		}
		if isMap && n%2 == 0 && b[start] != '"' {
			b = rawjson.Append(b[:start], string(b[start:])) // JSON keys must be strings
		}
	}
}

// appendTagged reads and appends a value that starts with #. Such a value is a set, a symbolic
// value such as ##NaN, or a tagged value. The tag of a tagged value is dropped.
func (r *Reader) appendTagged(b []byte, depth int) ([]byte, error) {
	r.pos++
	switch rest := r.text[r.pos:]; {
	case bytes.HasPrefix(rest, []byte("{")):
		r.pos++
		return r.appendCollection(b, '}', false, depth)
	case bytes.HasPrefix(rest, []byte("#")):
		r.pos++
		return r.appendAtom(b)
	}
	if _, err := r.appendAtom(nil); err != nil {
		return nil, err
	}
	return r.appendValue(b, depth+1)
}

// appendString reads a string and appends it as JSON. Clojure writes most control characters
// unescaped, which JSON forbids, so appendString escapes them.
func (r *Reader) appendString(b []byte) ([]byte, error) {
	start, text := r.pos, []byte{'"'}
	for r.pos++; r.pos < len(r.text) && r.text[r.pos] != '"'; r.pos++ {
		c := r.text[r.pos]
		if c < ' ' {
			text = fmt.Appendf(text, `\u%04x`, c)
			continue
		}
		text = append(text, c)
		if c == '\\' && r.pos+1 < len(r.text) {
			r.pos++
			text = append(text, r.text[r.pos])
		}
	}
	if r.pos == len(r.text) {
		r.pos = start
		return nil, r.errorf("unterminated string: the closing quote is missing")
	}
	r.pos++
	var s string
	if json.Unmarshal(append(text, '"'), &s) != nil {
		return nil, r.errorf("invalid escape sequence in the string %.40s", r.text[start:r.pos])
	}
	return rawjson.Append(b, s), nil
}

// appendAtom reads a number, a boolean, nil, a keyword or a symbol, and appends it as JSON.
func (r *Reader) appendAtom(b []byte) ([]byte, error) {
	start := r.pos
	for ; r.pos < len(r.text); r.pos++ {
		c := r.text[r.pos]
		if c <= ' ' || strings.IndexByte(`,()[]{}"`, c) >= 0 || r.isJSON && c == ':' {
			break
		}
	}
	word := string(r.text[start:r.pos])
	// Unlike JSON, EDN allows a plus sign and the suffixes N and M for arbitrary precision.
	number := strings.TrimRight(strings.TrimPrefix(word, "+"), "NM")
	switch {
	case word == "":
		return nil, r.errorf("expected a value")
	case word == "nil" || word == "null":
		return append(b, "null"...), nil
	case word == "true" || word == "false" || word[0] <= '9' && json.Valid([]byte(number)):
		return append(b, number...), nil
	case r.isJSON:
		return nil, r.errorf("%.40q is not a valid JSON value", word)
	}
	return rawjson.Append(b, strings.TrimLeft(word, ":")), nil
}
