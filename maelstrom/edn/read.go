package edn

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"dongne/maelstrom/raw"
)

// A Reader reads values one after the other, and returns each as JSON: a keyword or a symbol as a string, a list or a set as an array, a
// map as an object, of a tagged value the value. What it reads may be JSON, too.
type Reader struct {
	text        []byte
	pos         int  // how much is read
	isJSON      bool // colons stand between names and values; in EDN they begin keywords
	outerCloser byte // of the vector or list that the values are in; 0 if there is none
	line        int  // of counted
	linePos     int  // so much is counted
}

// NewReader returns a reader of all values in the text, or if that is one vector or list of those in it. It is JSON if its first map
// begins as an object does.
func NewReader(text []byte) *Reader {
	r := &Reader{text: text, line: 1}
	r.skipSeparators()
	if r.pos < len(text) && (text[r.pos] == '[' || text[r.pos] == '(') {
		r.outerCloser = closingBracket[text[r.pos]]
		r.pos++
		r.skipSeparators()
	}
	r.isJSON = bytes.HasPrefix(bytes.Join(bytes.Fields(text[r.pos:min(len(text), r.pos+100)]), nil), []byte(`{"`))
	return r
}

var closingBracket = map[byte]byte{'[': ']', '(': ')', '{': '}'}

// Next returns the next value, and the line in which it begins. At the end the error is io.EOF; others name a line.
func (r *Reader) Next() (value json.RawMessage, line int, err error) {
	r.skipSeparators()
	line = r.Line()
	if r.outerCloser != 0 && r.pos < len(r.text) && r.text[r.pos] == r.outerCloser {
		r.pos++
		r.outerCloser = 0
		if r.skipSeparators(); r.pos < len(r.text) {
			return nil, line, r.errorf("something stands behind the end of the vector")
		}
	}
	if r.pos == len(r.text) && r.outerCloser == 0 {
		return nil, line, io.EOF
	}
	value, err = r.appendValue(nil, 0)
	return value, line, err
}

// Line returns the line up to which the text is read.
func (r *Reader) Line() int {
	r.line += bytes.Count(r.text[r.linePos:r.pos], []byte("\n"))
	r.linePos = r.pos
	return r.line
}

func (r *Reader) errorf(format string, args ...any) error {
	return fmt.Errorf("line %d: %s", r.Line(), fmt.Sprintf(format, args...))
}

// skipSeparators skips what means nothing: commas, comments, and in JSON colons.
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

const maxDepth = 1000 // of values within each other

// appendValue appends the next value.
func (r *Reader) appendValue(b []byte, depth int) ([]byte, error) {
	r.skipSeparators()
	if r.pos == len(r.text) {
		return nil, r.errorf("the text ends in the middle of a value")
	}
	if depth > maxDepth {
		return nil, r.errorf("more than %d values are within each other", maxDepth)
	}
	switch c := r.text[r.pos]; c {
	case '[', '(', '{':
		r.pos++
		return r.appendCollection(b, closingBracket[c], c == '{', depth)
	case ']', ')', '}':
		return nil, r.errorf("%q ends what has not begun", c)
	case '"':
		return r.appendString(b)
	case '#':
		return r.appendTagged(b, depth)
	}
	return r.appendAtom(b)
}

// appendCollection appends what is in a vector, list, set or map, which has begun.
func (r *Reader) appendCollection(b []byte, closer byte, isMap bool, depth int) ([]byte, error) {
	brackets, separators := "[]", ",,"
	if isMap {
		brackets, separators = "{}", ",:"
	}
	b = append(b, brackets[0])
	for n := 0; ; n++ {
		if r.skipSeparators(); r.pos < len(r.text) && r.text[r.pos] == closer {
			r.pos++
			if isMap && n%2 == 1 {
				return nil, r.errorf("a map ends with a key that has no value")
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
			b = raw.Append(b[:start], string(b[start:])) // names are strings
		}
	}
}

// appendTagged appends a set, a symbolic value as ##NaN, or what stands behind a tag.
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

// appendString appends a string. Clojure writes most control characters as they are.
func (r *Reader) appendString(b []byte) ([]byte, error) {
	start, text := r.pos, []byte{'"'}
	for r.pos++; r.pos < len(r.text) && r.text[r.pos] != '"'; r.pos++ {
		c := r.text[r.pos]
		if c < ' ' {
			text = fmt.Appendf(text, `\u%04x`, c)
			continue
		}
		if text = append(text, c); c == '\\' && r.pos+1 < len(r.text) {
			r.pos++
			text = append(text, r.text[r.pos])
		}
	}
	if r.pos == len(r.text) {
		r.pos = start
		return nil, r.errorf("a string begins that has no end")
	}
	r.pos++
	var s string
	if json.Unmarshal(append(text, '"'), &s) != nil {
		return nil, r.errorf("%.40s is no string", r.text[start:r.pos])
	}
	return raw.Append(b, s), nil
}

// appendAtom appends a number, a keyword or a symbol.
func (r *Reader) appendAtom(b []byte) ([]byte, error) {
	start := r.pos
	for r.pos < len(r.text) && (r.text[r.pos] > ' ' && !bytes.ContainsRune([]byte(`,()[]{}"`), rune(r.text[r.pos])) && !(r.isJSON && r.text[r.pos] == ':')) {
		r.pos++
	}
	word := string(r.text[start:r.pos])
	switch number := strings.TrimRight(strings.TrimPrefix(word, "+"), "NM"); {
	case word == "":
		return nil, r.errorf("a value is missing")
	case word == "nil" || word == "null":
		return append(b, "null"...), nil
	case word == "true" || word == "false" || word[0] <= '9' && json.Valid([]byte(number)):
		return append(b, number...), nil
	case r.isJSON:
		return nil, r.errorf("%.40q is no JSON", word)
	}
	return raw.Append(b, strings.TrimLeft(word, ":")), nil
}
