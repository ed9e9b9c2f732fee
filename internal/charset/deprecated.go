package charset

import (
	"bufio"
	"io"
	"unicode/utf8"
)

// FromCP949 appends text to dst as UTF-8. It also returns the remainder of text, starting at the
// first invalid character.
//
// Deprecated: Use Label("cp949").Decode.
func FromCP949(dst, text []byte) (out, rest []byte) { return cp949.Decode(dst, text) }

// IsCP949 reports whether text is valid CP949 and looks like Korean.
//
// Deprecated: Use Sample.
func IsCP949(text []byte) bool {
	_, rest := cp949.Decode(nil, text)
	return len(rest) == 0 && koreanScore(text) > 0
}

// FromWindows1252 converts text to UTF-8. An undefined byte becomes the control character with the
// same number.
//
// Deprecated: Use Label("windows-1252").Decode.
func FromWindows1252(text []byte) string {
	out, rest := windows1252.Decode(nil, text)
	for len(rest) > 0 {
		out, rest = windows1252.Decode(utf8.AppendRune(out, rune(rest[0])), rest[1:])
	}
	return string(out)
}

// FromUTF16 converts text to UTF-8 if it is UTF-16, and otherwise returns text itself.
//
// Deprecated: Use ConvertUTF16.
func FromUTF16(text *bufio.Reader) *bufio.Reader { return ConvertUTF16(text, Encoding{}) }

// NewReader converts UTF-16 and CP949 to UTF-8, and leaves any other text unchanged.
//
// Deprecated: Use NewDecoder, which reports text that it cannot decode.
func NewReader(source io.Reader) *bufio.Reader {
	text := bufio.NewReaderSize(source, windowBytes)
	if converted := ConvertUTF16(text, Encoding{}); converted != text {
		return converted
	}
	return bufio.NewReader(&lenientReader{source: text})
}

// A lenientReader passes ASCII through unchanged. At the first non-ASCII byte, it decides whether
// to decode the rest as CP949 or to leave it unchanged too.
type lenientReader struct {
	source *bufio.Reader
	rest   io.Reader
}

func (r *lenientReader) Read(p []byte) (int, error) {
	if r.rest != nil {
		return r.rest.Read(p)
	}
	if _, err := r.source.Peek(1); err != nil {
		return 0, err
	}
	buffered, _ := r.source.Peek(min(len(p), r.source.Buffered()))
	if n := asciiPrefix(buffered); n > 0 {
		return r.source.Read(p[:n])
	}
	window, err := r.source.Peek(windowBytes)
	if err != nil && err != io.EOF {
		return 0, err
	}
	var sample Sample
	sample.Add(window)
	r.rest = r.source
	if sample.Encoding() == cp949 {
		r.rest = NewDecoder(r.source, cp949)
	}
	return r.rest.Read(p)
}
