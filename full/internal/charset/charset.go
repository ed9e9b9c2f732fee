// Package charset converts text to UTF-8 by one rule, which [Choose] implements: a byte order mark
// decides, otherwise the declared encoding, otherwise UTF-8. The text itself is no evidence, because
// a short text is valid in many encodings. For example, the CP949 bytes of 책 are å in UTF-8.
//
// [NewDecoder] decodes a file, and fails on invalid text. [Encoding.Decode] does the same for a
// value of a binary format. [DecodeLines] and [ConvertUTF16] are for logs, and never fail.
package charset

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"unicode/utf8"
)

// Encoding is a character encoding. The zero value means that none was declared.
type Encoding struct {
	name string // as iconv spells it
}

// UTF8 is the encoding of a text that declares none.
var UTF8 = Encoding{"utf-8"}

var (
	utf16LE  = Encoding{"utf-16le"}
	utf16BE  = Encoding{"utf-16be"}
	cp949    = Encoding{"cp949"}
	utf16Any = Encoding{"utf-16"} // little-endian, as in the WHATWG Encoding Standard
)

// byteOrderMarks lists UTF-32 first, because one of its marks starts with a mark of UTF-16.
var byteOrderMarks = []struct {
	mark     string
	encoding Encoding
}{
	{"\xff\xfe\x00\x00", Encoding{"utf-32"}},
	{"\x00\x00\xfe\xff", Encoding{"utf-32"}},
	{"\xff\xfe", utf16LE},
	{"\xfe\xff", utf16BE},
	{"\ufeff", UTF8},
}

// MaxMarkBytes is the length of the longest byte order mark.
const MaxMarkBytes = 4

// Choose returns the encoding of the text that starts with head, and the length of its byte order
// mark, which is 0 if there is none.
func Choose(head []byte, declared Encoding) (e Encoding, markBytes int) {
	for _, m := range byteOrderMarks {
		if bytes.HasPrefix(head, []byte(m.mark)) {
			return m.encoding, len(m.mark)
		}
	}
	if declared.IsDeclared() {
		return declared, 0
	}
	return UTF8, 0
}

// Label returns the encoding that metadata declares, such as the charset parameter of a
// Content-Type or the .cpg file of a shapefile. For an unknown name, it returns the zero value. An
// encoding that is known but not supported causes an error only when there is text to decode with
// it.
func Label(name string) Encoding { return Encoding{names[normalize(name)]} }

// Parse returns the encoding that a user named, or the zero value for "". It fails if the encoding
// is not supported.
func Parse(name string) (Encoding, error) {
	e := Label(name)
	switch {
	case name == "" || e.IsSupported():
		return e, nil
	case e.IsDeclared():
		return Encoding{}, fmt.Errorf("%.50s is not supported; convert the file: %s",
			name, iconvCommand(e.name))
	}
	return Encoding{}, fmt.Errorf("unknown encoding %.50q; use utf-8, utf-16, cp949, windows-874, "+
		"windows-1250 to windows-1258, iso-8859-1 to iso-8859-16, koi8-r, koi8-u, macintosh or "+
		"a DOS code page such as cp850, or convert the file: %s", name, iconvCommand("ENCODING"))
}

// Set calls [Parse] and stores the result. Set and String implement flag.Value.
func (e *Encoding) Set(name string) (err error) {
	*e, err = Parse(name)
	return err
}

// FlagUsage is the help text of the -encoding flag.
const FlagUsage = "`name` of the files' encoding, such as cp949 or windows-1252, " +
	"unless they have a byte order mark (default utf-8)"

// String returns the name of the encoding, or "" if none was declared.
func (e Encoding) String() string { return e.name }

// IsDeclared reports whether e is not the zero value.
func (e Encoding) IsDeclared() bool { return e.name != "" }

// IsUTF16 reports whether e is UTF-16, in either byte order.
func (e Encoding) IsUTF16() bool { return strings.HasPrefix(e.name, utf16Any.name) }

// IsSupported reports whether this package can decode e.
func (e Encoding) IsSupported() bool { return e.decoder() != nil }

// decoder returns a function that decodes the first character of a text. That function returns the
// character and its length in bytes, or the length 0 if the character is invalid or incomplete. If
// the encoding is not supported, decoder returns nil.
func (e Encoding) decoder() func(text []byte) (r rune, n int) {
	switch e {
	case UTF8:
		return decodeUTF8
	case cp949:
		return decodeCP949
	case utf16LE, utf16Any:
		return func(text []byte) (rune, int) { return decodeUTF16(text, binary.LittleEndian) }
	case utf16BE:
		return func(text []byte) (rune, int) { return decodeUTF16(text, binary.BigEndian) }
	}
	page := codePages[e.name]
	if page == nil {
		return nil
	}
	return func(text []byte) (rune, int) {
		if text[0] < utf8.RuneSelf {
			return rune(text[0]), 1
		}
		r := page[text[0]-utf8.RuneSelf]
		if r == '?' { // the code page has no character for this byte
			return 0, 0
		}
		return r, 1
	}
}

func decodeUTF8(text []byte) (rune, int) {
	r, n := utf8.DecodeRune(text)
	if r == utf8.RuneError && n == 1 {
		return 0, 0
	}
	return r, n
}

// Decode appends text to dst as UTF-8. It stops at the first invalid or incomplete character. The
// result rest is the remainder of text, starting at that character. With an unsupported encoding,
// Decode decodes only ASCII.
func (e Encoding) Decode(dst, text []byte) (out, rest []byte) {
	decode := e.decoder()
	switch {
	case decode == nil:
		n := asciiPrefix(text)
		return append(dst, text[:n]...), text[n:]
	case e == UTF8:
		n := ValidPrefix(text)
		return append(dst, text[:n]...), text[n:]
	}
	for len(text) > 0 {
		r, n := decode(text)
		if n == 0 {
			break
		}
		dst, text = utf8.AppendRune(dst, r), text[n:]
	}
	return dst, text
}

// IsIncomplete reports whether rest is the start of a character that was cut off. Pass the
// remainder that Decode returned.
func (e Encoding) IsIncomplete(rest []byte) bool {
	switch {
	case len(rest) == 0:
		return false
	case e == UTF8:
		return !utf8.FullRune(rest)
	case e == cp949:
		return len(rest) == 1 && rest[0] >= minLead && rest[0] != 0xff
	}
	return e.IsUTF16() && len(rest) < 4
}

// ValidPrefix returns the number of bytes before the first one that is not valid UTF-8.
func ValidPrefix(text []byte) int {
	// utf8.Valid is fast, but it would fail for a buffer that ends in the middle of a character,
	// which is common. So call it on all but the last few bytes. The loop below then checks those
	// bytes, or the entire text if utf8.Valid found an invalid byte.
	n := max(0, len(text)-utf8.UTFMax)
	for n > 0 && !utf8.RuneStart(text[n]) {
		n--
	}
	if !utf8.Valid(text[:n]) {
		n = 0
	}
	for n < len(text) {
		_, size := decodeUTF8(text[n:])
		if size == 0 {
			break
		}
		n += size
	}
	return n
}

// asciiPrefix returns the number of bytes before the first one that is not ASCII.
func asciiPrefix(text []byte) int {
	for i, c := range text {
		if c >= utf8.RuneSelf {
			return i
		}
	}
	return len(text)
}
