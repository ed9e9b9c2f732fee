// Package charset converts text to UTF-8. It is the only place that decides which encoding a text
// has. The rules follow, and most of them are in Sample.Encoding:
//
//  1. A byte order mark sets the encoding. UTF-16 without one is recognized by its zero bytes.
//  2. A declared encoding is trusted, unless the text is provably UTF-8.
//  3. Otherwise the text is UTF-8 if it is valid UTF-8, or CP949 if it looks like Korean.
//  4. Anything else is uncertain, and is never guessed.
//
// Reader decodes a file and fails on uncertain or invalid text. Sample and Encoding.Decode do the
// same for the values of a binary format. DecodeLines is for logs, which must never fail: it
// leaves the lines that it cannot decode unchanged.
package charset

import (
	"encoding/binary"
	"fmt"
	"strings"
	"unicode/utf8"
)

// Encoding is a character encoding. The zero value means that none was declared.
type Encoding struct {
	name string // as iconv spells it; empty if undeclared

	// isDefault is true if the name comes from a label that software writes by default, without
	// looking at the text (see Label). Such an encoding is used only if detection finds no other.
	isDefault bool
}

var (
	utf8Encoding = Encoding{name: "utf-8"}
	utf16Any     = Encoding{name: "utf-16"}
	utf16LE      = Encoding{name: "utf-16le"}
	utf16BE      = Encoding{name: "utf-16be"}
	cp949        = Encoding{name: "cp949"}
	windows1252  = Encoding{name: "windows-1252"}
)

// Label returns the encoding that metadata declares, such as the charset parameter of a
// Content-Type or the .cpg file of a shapefile. For an unknown name, it returns the zero value. An
// encoding that is known but not supported causes an error only when there is text to decode with
// it.
//
// Libraries write utf-8, us-ascii and iso-8859-1 by default, regardless of the text, so these three
// labels do not turn off detection. For example, Apache HttpCore 4 declares ISO-8859-1 in
// ContentType.TEXT_PLAIN, and GDAL does so in the language driver field of its .dbf files.
func Label(name string) Encoding {
	switch normalize(name) {
	case "utf8", "ascii", "usascii":
		return Encoding{}
	// The name iso-8859-1 is normalized to 88591.
	case "88591":
		return Encoding{name: windows1252.name, isDefault: true}
	}
	return Encoding{name: lookup(name)}
}

// Set selects the encoding that a user named, and fails if that encoding is not supported. Set and
// String implement flag.Value.
func (e *Encoding) Set(name string) error {
	named := Encoding{name: lookup(name)}
	switch {
	case named.name == "":
		return fmt.Errorf("unknown encoding %.50q; use utf-8, utf-16, cp949, windows-874, "+
			"windows-1250 to windows-1258, iso-8859-1 to iso-8859-16, koi8-r, koi8-u, macintosh or "+
			"a DOS code page such as cp850, or convert the file: %s", name, iconvCommand("ENCODING"))
	case !named.isSupported():
		return fmt.Errorf("%.50s is not supported; convert the file: %s", name, iconvCommand(named.name))
	}
	*e = named
	return nil
}

// FlagUsage is the help text of the -encoding flag.
const FlagUsage = "`name` of the files' encoding, such as windows-1252 or cp1251 " +
	"(default: detect UTF-8, UTF-16 and Korean CP949)"

// String returns the name of the encoding, or "" if none was declared.
func (e Encoding) String() string { return e.name }

// IsDeclared reports whether the encoding was chosen on purpose, and so turns off detection.
func (e Encoding) IsDeclared() bool { return e.name != "" && !e.isDefault }

func (e Encoding) isUTF16() bool { return strings.HasPrefix(e.name, utf16Any.name) }

func (e Encoding) isUTF32() bool { return strings.HasPrefix(e.name, "utf-32") }

func (e Encoding) isSupported() bool { return e.decoder() != nil }

// decoder returns a function that decodes the first character of a text. That function returns the
// character and its length in bytes, or the length 0 if the character is invalid or incomplete. If
// the encoding is not supported, decoder returns nil.
func (e Encoding) decoder() func(text []byte) (r rune, n int) {
	switch e {
	case utf8Encoding:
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
	case e == utf8Encoding:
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
	case e == utf8Encoding:
		return !utf8.FullRune(rest)
	case e == cp949:
		return len(rest) == 1 && rest[0] >= minLead && rest[0] != 0xff
	}
	return e.isUTF16() && len(rest) < 4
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
