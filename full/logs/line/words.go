package line

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"unicode/utf8"

	"dongne/full/internal/unicode15"
)

// inWord is IsWordRune as a table for ASCII.
var inWord = func() (table [utf8.RuneSelf]bool) {
	for c := range table {
		table[c] = IsWordRune(rune(c))
	}
	return table
}()

// IsWordRune reports whether a character can be part of a word.
func IsWordRune(r rune) bool {
	return r == '_' || unicode15.IsWordRune(r)
}

// escapeCode starts a terminal control sequence, such as a color code.
const escapeCode = 0x1b

// controlSequenceLength returns the length of the control sequence at the start of text (CSI in
// ECMA-48, section 5.4). If the escape character at text[0] does not start a valid sequence, the
// result is 1.
func controlSequenceLength(text []byte) int {
	if len(text) > 1 && text[1] == '[' {
		for i, c := range text[2:] {
			if c < ' ' || c > '~' {
				break
			}
			if c >= '@' {
				return i + 3
			}
		}
	}
	return 1
}

// StripColors returns text without color codes and other terminal control sequences.
func StripColors(text []byte) []byte {
	i := bytes.IndexByte(text, escapeCode)
	if i < 0 {
		return text
	}
	plain := make([]byte, 0, len(text))
	for ; i >= 0; i = bytes.IndexByte(text, escapeCode) {
		plain, text = append(plain, text[:i]...), text[i:]
		text = text[controlSequenceLength(text):]
	}
	return append(plain, text...)
}

// NextWord returns the range of the first word at or after pos. A word is a run of letters, digits,
// marks and underscores. start is len(text) if there is none. Terminal control sequences are
// skipped, and are never part of a word.
func NextWord(text []byte, pos int) (start, end int) {
	for start = pos; start < len(text); {
		c := text[start]
		if c < utf8.RuneSelf {
			if inWord[c] {
				break
			}
			if c == escapeCode {
				start += controlSequenceLength(text[start:])
				continue
			}
			start++
			continue
		}
		r, n := utf8.DecodeRune(text[start:])
		if IsWordRune(r) {
			break
		}
		start += n
	}
	for end = start; end < len(text); {
		c := text[end]
		if c < utf8.RuneSelf {
			if !inWord[c] {
				break
			}
			end++
			continue
		}
		r, n := utf8.DecodeRune(text[end:])
		if !IsWordRune(r) {
			break
		}
		end += n
	}
	return start, end
}

// SkipTo lets a caller skip ahead to the word that contains offset i. It returns an offset in the
// range [from, i] at which NextWord can resume without missing or truncating that word. The offset
// from must not be inside a word or a color code.
func SkipTo(text []byte, from, i int) int {
	if bytes.IndexByte(text[from:i], escapeCode) >= 0 { // i may be inside a color code
		return from + bytes.LastIndexByte(text[from:i], escapeCode)
	}
	for i > from {
		r, n := utf8.DecodeLastRune(text[from:i])
		if r < utf8.RuneSelf && !inWord[r] || r >= utf8.RuneSelf && !IsWordRune(r) {
			break
		}
		i -= n
	}
	return i
}

// Hash returns a case-insensitive hash of a word. The files of package split store these hashes, so
// the function must never change.
func Hash(word []byte) uint32 {
	for _, c := range word {
		if c >= utf8.RuneSelf {
			return hashNonASCII(word)
		}
	}
	return hashBytes(word)
}

func hashNonASCII(word []byte) uint32 {
	var buf [64]byte
	folded := buf[:0]
	for len(word) > 0 {
		r, n := utf8.DecodeRune(word)
		folded, word = utf8.AppendRune(folded, unicode15.ToLower(r)), word[n:]
	}
	return hashBytes(folded)
}

// hashBytes hashes eight bytes at a time, with ASCII letters in lower case. Each step multiplies to
// 128 bits and combines the halves, as in wyhash (Wang Yi). The constants are the fractional parts
// of the square roots of 2 and 3.
func hashBytes(word []byte) uint32 {
	const k1, k2 = 0x6a09e667f3bcc909, 0xbb67ae8584caa73b
	h := uint64(len(word)) ^ k2
	for ; len(word) > 8; word = word[8:] {
		h = mix(h^lowerASCII(binary.LittleEndian.Uint64(word)), k1)
	}
	var last uint64
	for i, c := range word {
		last |= uint64(c) << (8 * i)
	}
	h = mix(h^lowerASCII(last), k1)
	return uint32(h ^ h>>32)
}

func mix(a, b uint64) uint64 {
	high, low := bits.Mul64(a, b)
	return high ^ low
}

// lowerASCII converts the uppercase ASCII letters among eight bytes to lower case.
func lowerASCII(x uint64) uint64 {
	low := x &^ highs
	// The first sum sets a byte's high bit if the byte is at least 'A'. The second sum sets that
	// bit if the byte is greater than 'Z'. The two therefore differ only for uppercase letters.
	capital := (low + (0x80-'A')*ones) ^ (low + (0x7f-'Z')*ones)
	// Shifting that bit by 2 gives 0x20, the bit for lower case.
	return x | capital&^x&highs>>2
}
