package charset

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"unicode/utf16"
	"unicode/utf8"
)

const (
	byteOrderMark = "\ufeff"
	headBytes     = 1 << 10 // how many bytes are examined to detect UTF-16 without a byte order mark
)

// detectUnicode returns the encoding that the first bytes of a text reveal. If they reveal none, it
// returns the declared encoding.
//
// Without a byte order mark, it recognizes UTF-16 and UTF-32 by their zero bytes, which come from
// ASCII characters. If the first character is ASCII, its zero bytes decide (RFC 4627, section 3).
// Otherwise the function counts all zero bytes, such as those in spaces and line breaks.
func detectUnicode(text *bufio.Reader, declared Encoding) Encoding {
	text.Peek(4)
	head, _ := text.Peek(min(headBytes, text.Buffered())) // do not wait for more of a live stream
	starts := func(prefix string) bool { return bytes.HasPrefix(head, []byte(prefix)) }
	switch {
	case starts(byteOrderMark):
		return utf8Encoding
	case starts("\xff\xfe\x00\x00"), starts("\x00\x00\xfe\xff"):
		return Encoding{name: "utf-32"}
	case starts("\xff\xfe"):
		return utf16LE
	case starts("\xfe\xff"):
		return utf16BE
	case declared.isUTF16() && !bytes.Contains(head, []byte{0}) && bytes.Contains(head, []byte("\n")):
		return Encoding{} // the declaration is wrong: in UTF-16, a line break has a zero byte
	case declared == utf16LE, declared == utf16BE, len(head) < 2:
		return declared
	}
	if found := detectByZeros(head); found.IsDeclared() {
		return found
	}
	return declared
}

func detectByZeros(head []byte) Encoding {
	ascii := func(c byte) bool { return c > 0 && c < utf8.RuneSelf }
	switch {
	case len(head) >= 4 && ascii(head[0]) && string(head[1:4]) == "\x00\x00\x00":
		return Encoding{name: "utf-32le"}
	case len(head) >= 4 && string(head[:3]) == "\x00\x00\x00" && ascii(head[3]):
		return Encoding{name: "utf-32be"}
	case ascii(head[0]) && head[1] == 0:
		return utf16LE
	case head[0] == 0 && ascii(head[1]):
		return utf16BE
	// Valid UTF-8 is not examined further, unless it starts with a control byte. UTF-16 can be
	// valid UTF-8 by chance, but it then usually has such bytes: the high byte of a Cyrillic letter
	// is 0x04.
	case utf8.Valid(head) && head[0] >= '\t' && head[1] >= '\t':
		return Encoding{}
	}
	var zeros [2]int // at even and odd offsets
	for i, c := range head {
		if c == 0 {
			zeros[i%2]++
		}
	}
	// In UTF-16, most zeros are the high bytes of ASCII characters. A low byte is zero only in a
	// few characters, such as 가 (U+AC00).
	switch threshold := len(head) / 32; {
	case zeros[1] > threshold && zeros[1] > 4*zeros[0]:
		return utf16LE
	case zeros[0] > threshold && zeros[0] > 4*zeros[1]:
		return utf16BE
	}
	return Encoding{}
}

// decodeUTF16 returns the first character of text and its length in bytes. The length is 0 if the
// character is incomplete or is an unpaired surrogate.
func decodeUTF16(text []byte, order binary.ByteOrder) (r rune, n int) {
	if len(text) < 2 {
		return 0, 0
	}
	r = rune(order.Uint16(text))
	if !utf16.IsSurrogate(r) {
		return r, 2
	}
	if len(text) < 4 {
		return 0, 0
	}
	r = utf16.DecodeRune(r, rune(order.Uint16(text[2:])))
	if r == utf8.RuneError {
		return 0, 0
	}
	return r, 4
}

// ConvertUTF16 converts text to UTF-8 if it is UTF-16, and otherwise returns text itself. It is for
// logs, so it keeps a byte order mark and never fails on bad input. An unpaired surrogate becomes
// its three bytes in WTF-8, which are invalid in UTF-8, and a final odd byte becomes \xNN.
func ConvertUTF16(text *bufio.Reader, declared Encoding) *bufio.Reader {
	e := detectUnicode(text, declared)
	if !e.isUTF16() {
		return text
	}
	return bufio.NewReader(&Reader{source: text, encoding: e, started: true, lenient: true})
}

// keepInvalidUTF16 appends the invalid code unit at the start of text to dst, and returns the text
// after that unit. It encodes an unpaired surrogate as three bytes of WTF-8, and a final odd byte
// as \xNN.
func keepInvalidUTF16(dst, text []byte, e Encoding) (out, rest []byte) {
	if len(text) == 1 {
		return fmt.Appendf(dst, `\x%02x`, text[0]), nil
	}
	unit := binary.LittleEndian.Uint16(text)
	if e == utf16BE {
		unit = binary.BigEndian.Uint16(text)
	}
	return append(dst, 0xe0|byte(unit>>12), 0x80|byte(unit>>6)&0x3f, 0x80|byte(unit)&0x3f), text[2:]
}
