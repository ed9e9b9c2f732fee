package record

import (
	"bytes"
	"iter"

	"dongne/full/logs/line"
)

// AppendString appends text, which must be valid UTF-8, as a JSON string.
func AppendString[T string | []byte](dst []byte, text T) []byte {
	const hex = "0123456789abcdef"
	dst = append(dst, '"')
	start := 0
	for i := range len(text) {
		c := text[i]
		if c >= ' ' && c != '"' && c != '\\' {
			continue
		}
		dst = append(dst, text[start:i]...)
		start = i + 1
		switch c {
		case '"', '\\':
			dst = append(dst, '\\', c)
		case '\n':
			dst = append(dst, '\\', 'n')
		case '\t':
			dst = append(dst, '\\', 't')
		default:
			dst = append(dst, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
		}
	}
	dst = append(dst, text[start:]...)
	return append(dst, '"')
}

// appendJSON appends valid JSON with spaces in place of its tabs and newlines. This does not change
// the JSON value, because those characters cannot occur unescaped inside a string.
func appendJSON(dst, value []byte) []byte {
	start := len(dst)
	dst = append(dst, value...)
	if bytes.IndexByte(value, '\t') < 0 && bytes.IndexByte(value, '\n') < 0 {
		return dst
	}
	for i := start; i < len(dst); i++ {
		if dst[i] == '\t' || dst[i] == '\n' {
			dst[i] = ' '
		}
	}
	return dst
}

// member is a key of an object with its value.
type member struct {
	key        []byte // with its escapes resolved
	value      []byte // as JSON
	afterSpace bool   // a space precedes the key
}

// members iterates over a valid JSON object, or over a section of one.
func members(object []byte) iter.Seq[member] {
	return func(yield func(member) bool) {
		rest := object
		for {
			start := bytes.IndexByte(rest, '"')
			if start < 0 {
				return
			}
			m := member{afterSpace: start > 0 && rest[start-1] == ' '}
			rest = rest[start:]
			n := stringLength(rest)
			m.key = line.Unescape(rest[1:n-1], nil)
			rest = bytes.TrimLeft(rest[n:], ": \t\r\n")
			n = valueLength(rest)
			if n == 0 {
				return
			}
			m.value, rest = rest[:n], rest[n:]
			if !yield(m) {
				return
			}
		}
	}
}

// stringLength returns the length of the valid JSON string that data starts with, including quotes.
func stringLength(data []byte) int {
	for end := 1; ; end++ {
		end += bytes.IndexByte(data[end:], '"')
		backslashes := 0
		for data[end-1-backslashes] == '\\' {
			backslashes++
		}
		if backslashes%2 == 0 {
			return end + 1
		}
	}
}

// valueLength returns the length of the valid JSON value that data starts with.
func valueLength(data []byte) int {
	if len(data) > 0 && data[0] == '"' {
		return stringLength(data)
	}
	depth := 0
	for i := 0; i < len(data); i++ {
		switch data[i] {
		case '"':
			i += stringLength(data[i:]) - 1
		case '{', '[':
			depth++
		case '}', ']':
			if depth == 0 {
				return i
			}
			depth--
		case ',', ' ', '\t', '\r', '\n':
			if depth == 0 {
				return i
			}
		}
	}
	return len(data)
}
