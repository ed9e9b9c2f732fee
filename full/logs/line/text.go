package line

import (
	"bytes"
	"encoding/hex"
	"slices"
	"unicode/utf16"
	"unicode/utf8"
)

// escapedBytes maps the second byte of a two-byte escape to the byte that the escape stands for.
var escapedBytes = [256]byte{
	'"': '"', '\\': '\\', '/': '/', 'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t',
}

// Unescape returns the content of a String cell with its escapes resolved. It uses buf if text
// fits into it. If text has no escapes, it returns text itself.
func Unescape(text, buf []byte) []byte {
	i := bytes.IndexByte(text, '\\')
	if i < 0 {
		return text
	}
	out := slices.Grow(buf[:0], len(text))
	for ; i >= 0; i = bytes.IndexByte(text, '\\') {
		out = append(out, text[:i]...)
		text = text[i:]
		if text[1] == 'u' {
			r, n := decodeUnicodeEscape(text)
			out, text = utf8.AppendRune(out, r), text[n:]
		} else {
			out, text = append(out, escapedBytes[text[1]]), text[2:]
		}
	}
	return append(out, text...)
}

// decodeUnicodeEscape decodes \uXXXX, or a surrogate pair of two such escapes. It returns the
// character and the number of bytes that it read. A lone surrogate is decoded as U+FFFD.
func decodeUnicodeEscape(text []byte) (r rune, n int) {
	r, _ = hex4(text)
	if !utf16.IsSurrogate(r) {
		return r, 6
	}
	if low, ok := hex4(text[6:]); ok {
		if pair := utf16.DecodeRune(r, low); pair != utf8.RuneError {
			return pair, 12
		}
	}
	return utf8.RuneError, 6
}

// hex4 parses the four hexadecimal digits of the \uXXXX at the start of text.
func hex4(text []byte) (r rune, ok bool) {
	if len(text) < 6 || text[0] != '\\' || text[1] != 'u' {
		return 0, false
	}
	var code [2]byte
	_, err := hex.Decode(code[:], text[2:6])
	return rune(code[0])<<8 | rune(code[1]), err == nil
}

// Paths returns the dotted path of each scalar of a line that Scan accepted, in the order of its
// cells. The elements of an array have the array's path. A dot within a key is not escaped, so
// {"a.b":1} and {"a":{"b":1}} both have the path a.b.
func Paths(raw []byte, cells []Cell) []string {
	w := pathWalker{scanner: scanner{raw: raw}, paths: make([]string, 0, len(cells))}
	w.walk(w.skipSpace(0), "")
	return w.paths
}

// AppendSkeleton appends a line up to its last scalar, with a zero byte in place of each scalar.
// Lines with the same skeleton have the same [Paths].
func AppendSkeleton(dst, raw []byte, cells []Cell) []byte {
	end := uint32(0)
	for _, cell := range cells {
		dst = append(append(dst, raw[end:cell.Start]...), 0)
		end = cell.End
	}
	return dst
}

// pathWalker collects the paths of a line that is known to be valid.
type pathWalker struct {
	scanner
	paths []string
}

// walk collects the paths in the object or array at i, and returns its end.
func (w *pathWalker) walk(i int, path string) int {
	inObject, start := w.raw[i] == '{', i
	for i = w.skipSpace(i + 1); w.raw[i] != '}' && w.raw[i] != ']'; i = w.skipSpace(i) {
		if w.raw[i] == ',' {
			i = w.skipSpace(i + 1)
		}
		childPath := path
		if inObject {
			end, _ := w.scanString(i + 1)
			childPath = string(Unescape(w.raw[i+1:end], nil))
			if path != "" {
				childPath = path + "." + childPath
			}
			i = w.skipSpace(w.skipSpace(end+1) + 1) // skip the closing quote and the colon
		}
		if w.raw[i] == '{' || w.raw[i] == '[' {
			i = w.walk(i, childPath)
			continue
		}
		i, _ = w.scanScalar(i)
		w.paths = append(w.paths, childPath)
	}
	// An empty object or array is a scalar, unless it is the line itself.
	if start > w.skipSpace(0) && w.skipSpace(start+1) == i {
		w.paths = append(w.paths, path)
	}
	return i + 1
}
