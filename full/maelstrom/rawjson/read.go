// Package rawjson reads and writes the JSON bodies of messages quickly. Speed matters, because a
// simulation spends most of its time on these bodies.
//
// The read functions do not copy or validate their input. For invalid JSON, they return an
// unspecified result and no error. The write functions produce the same output as encoding/json.
package rawjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"iter"
	"strconv"
	"unicode/utf8"
)

// A Member is a name and a value in a JSON object. Value is a slice of the object's text, without
// surrounding white space.
type Member struct {
	Name  []byte
	Value json.RawMessage
	At    int // the offset of Value in the object's text
}

// Members yields the members of an object in order. It yields nothing for other values.
func Members(object []byte) iter.Seq[Member] {
	return func(yield func(Member) bool) {
		for i, more := nextValue(object, 0, '{'); more; i, more = nextValue(object, i, ',') {
			end := SkipValue(object, i)
			if object[i] != '"' || end < i+2 {
				return
			}
			name := object[i+1 : end-1]
			if bytes.IndexByte(name, '\\') >= 0 {
				text, _ := Text(object[i:end])
				name = []byte(text)
			}
			i, more = nextValue(object, end, ':')
			if !more {
				return
			}
			end = SkipValue(object, i)
			if !yield(Member{name, object[i:end:end], i}) {
				return
			}
			i = end
		}
	}
}

// Get returns the value of the object's member with the given name, or nil if there is none. If the
// name is repeated, the last member counts, as in encoding/json.
func Get(object []byte, name string) (value json.RawMessage) {
	for m := range Members(object) {
		if string(m.Name) == name {
			value = m.Value
		}
	}
	return value
}

// Elements yields the elements of an array as slices of its text. It yields nothing for other
// values.
func Elements(array []byte) iter.Seq[json.RawMessage] {
	return func(yield func(json.RawMessage) bool) {
		for i, more := nextValue(array, 0, '['); more; i, more = nextValue(array, i, ',') {
			// This loop is a fast path for long arrays of integers, such as the reads of a set.
			for {
				end := i
				for end < len(array) && isDigit(array[end]) {
					end++
				}
				if end == i || end+1 >= len(array) || array[end] != ',' || !isDigit(array[end+1]) {
					break
				}
				if !yield(array[i:end:end]) {
					return
				}
				i = end + 1
			}
			end := SkipValue(array, i)
			if !yield(array[i:end:end]) {
				return
			}
			i = end
		}
	}
}

// nextValue skips the delimiter at i and the white space around it, and returns the offset of the
// following value. It returns false if the delimiter is missing, or if the array or object ends.
func nextValue(b []byte, i int, delimiter byte) (start int, more bool) {
	i = skipSpace(b, i)
	if i == len(b) || b[i] != delimiter {
		return i, false
	}
	i = skipSpace(b, i+1)
	return i, i < len(b) && b[i] != '}' && b[i] != ']'
}

// Text decodes a JSON string. It returns false if the value is not a string.
func Text(value []byte) (text string, ok bool) {
	if len(value) < 2 || value[0] != '"' {
		return "", false
	}
	for _, c := range value {
		if c == '\\' || c >= utf8.RuneSelf {
			return text, json.Unmarshal(value, &text) == nil
		}
	}
	return string(value[1 : len(value)-1]), true
}

// Integer parses a JSON number without a fraction or an exponent, and returns false for any other
// value. Like strconv.ParseInt, it returns the nearest int64 if the number is out of range.
func Integer(value []byte) (n int64, ok bool) {
	const maxSafeDigits = 18 // this many digits always fit in an int64
	if len(value) == 0 || len(value) > maxSafeDigits || value[0] == '-' {
		n, err := strconv.ParseInt(string(value), 10, 64)
		// ParseInt can report an overflow before it sees a fraction or an exponent, so check for
		// those separately.
		return n, err == nil || errors.Is(err, strconv.ErrRange) && !bytes.ContainsAny(value, ".eE")
	}
	for _, c := range value {
		if !isDigit(c) {
			return 0, false
		}
		n = 10*n + int64(c-'0')
	}
	return n, true
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func skipSpace(b []byte, i int) int {
	for i < len(b) && (b[i] == ' ' || b[i] == '\t' || b[i] == '\n' || b[i] == '\r') {
		i++
	}
	return i
}

// SkipValue returns the index after the value that starts at i.
func SkipValue(b []byte, i int) int {
	for depth := 0; i < len(b); {
		switch c := b[i]; {
		case c == '"':
			for i++; i < len(b) && b[i] != '"'; i++ {
				if b[i] == '\\' {
					i++
				}
			}
			i++
		case c == '{' || c == '[':
			depth++
			i++
		case c == '}' || c == ']':
			depth--
			i++
		case isDelimiter(c):
			i++
			continue // inside an object or array
		default: // a number, true, false or null
			for i < len(b) && !isDelimiter(b[i]) {
				i++
			}
		}
		if depth == 0 {
			break
		}
	}
	return min(i, len(b))
}

// isDelimiter reports whether c ends a number or a literal such as true.
func isDelimiter(c byte) bool { return c == ',' || c == ']' || c == '}' || c == ':' || c <= ' ' }
