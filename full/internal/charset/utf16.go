package charset

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"unicode/utf16"
	"unicode/utf8"
)

// SwappedLineFeed is a line feed in UTF-16 that was read in the wrong byte order. Unicode has no
// such character.
const SwappedLineFeed = '\u0a00'

// decodeUTF16 returns the first character of text and its length in bytes. The length is 0 if the
// character is incomplete, an unpaired surrogate, or SwappedLineFeed.
func decodeUTF16(text []byte, order binary.ByteOrder) (r rune, n int) {
	if len(text) < 2 {
		return 0, 0
	}
	r = rune(order.Uint16(text))
	if r == SwappedLineFeed {
		return 0, 0
	}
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
	head, _ := text.Peek(MaxMarkBytes)
	e, _ := Choose(head, declared)
	if !e.IsUTF16() {
		return text
	}
	return bufio.NewReader(&reader{source: text, encoding: e, lenient: true})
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
