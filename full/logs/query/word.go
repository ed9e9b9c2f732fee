package query

import (
	"encoding/binary"
	"math/bits"
	"strings"
	"unicode"
	"unicode/utf8"

	"dongne/full/internal/unicode15"
	"dongne/full/logs/line"
)

// word is a word to find, which may have wildcards.
//
// [word.next] scans several bytes per nanosecond. To do so, it takes a literal part of the pattern,
// and looks for positions in the text where both the first and the last byte of that part match. It
// then compares only the words at these positions. Wojciech Muła describes this search for vector
// instructions. Here, a vector is the eight bytes of a uint64.
type word struct {
	pattern  string // in lower case
	isPrefix bool   // the pattern also matches longer words that start with it
	probes   [2]byteProbe
	gap      int // the distance from the first to the last byte of the literal part; -1 if there is none
}

// byteProbe tests eight bytes at a time. A byte b matches if b|fold == want. To find a letter, fold
// has the bit that converts ASCII letters to lower case. Both fields repeat one byte eight times.
type byteProbe struct{ fold, want uint64 }

func newByteProbe(c byte) byteProbe {
	if 'a' <= c && c <= 'z' {
		return byteProbe{0x20 * lowBits, uint64(c) * lowBits}
	}
	return byteProbe{0, uint64(c) * lowBits}
}

// These masks have the lowest and the highest bit of each byte set, respectively.
const (
	lowBits  = 0x0101010101010101
	highBits = 0x8080808080808080
)

// newWord returns the word for a pattern. Its literal part is the longest part of the pattern that
// has no wildcards, and no characters with other encodings. The probes test the first and the last
// byte of that part.
func newWord(pattern string) word {
	part := ""
	for _, s := range strings.FieldsFunc(pattern, hasOtherEncodings) {
		if len(s) > len(part) {
			part = s
		}
	}
	if part == "" {
		return word{pattern: pattern, isPrefix: matchesAsPrefix(pattern), gap: -1}
	}
	return word{
		pattern:  pattern,
		isPrefix: matchesAsPrefix(pattern),
		probes:   [2]byteProbe{newByteProbe(part[0]), newByteProbe(part[len(part)-1])},
		gap:      len(part) - 1,
	}
}

// hasOtherEncodings reports whether a character of a pattern can match different bytes in a text.
// The upper case of an ASCII letter does not count, because a probe handles it. The result is true
// for wildcards, which decode as utf8.RuneError, and for non-ASCII letters that have another case.
// It is also true for i and k, which are the lower case of İ and of the Kelvin sign. A later version
// of Unicode can only add cases, which shortens the literal part but changes no result.
func hasOtherEncodings(r rune) bool {
	return r == utf8.RuneError || r == 'i' || r == 'k' ||
		r >= utf8.RuneSelf && unicode.SimpleFold(r) != r
}

// next returns the range of the first matching word at or after pos. start is len(text) if there is
// none.
func (w *word) next(text []byte, pos int) (start, end int) {
	for {
		if w.gap >= 0 {
			candidate := w.candidate(text, pos)
			if candidate == len(text) {
				return len(text), len(text)
			}
			pos = line.SkipTo(text, pos, candidate)
		}
		start, end = line.NextWord(text, pos)
		if start == len(text) || w.matches(text[start:end]) {
			return start, end
		}
		pos = end
	}
}

// matches reports whether a word of a text matches w.
func (w *word) matches(text []byte) bool {
	if !w.isPrefix {
		return matchWildcards(w.pattern, text)
	}
	for _, want := range w.pattern {
		r, n := utf8.DecodeRune(text)
		if n == 0 || unicode15.ToLower(r) != want {
			return false
		}
		text = text[n:]
	}
	r, _ := utf8.DecodeRune(text)
	return !continuesSyllable(r)
}

// candidate returns the first position at or after pos where both probes match, or len(text).
func (w *word) candidate(text []byte, pos int) int {
	if pos+w.gap >= len(text) {
		return len(text)
	}
	first, last := w.probes[0], w.probes[1]
	a, b := text[pos:], text[pos+w.gap:]
	for ; len(a) >= 8 && len(b) >= 8; a, b = a[8:], b[8:] {
		x := (binary.LittleEndian.Uint64(a) | first.fold) ^ first.want
		x |= (binary.LittleEndian.Uint64(b) | last.fold) ^ last.want
		// A byte of x is 0 where both probes match. The expression below marks the first such byte.
		// It may also mark later bytes wrongly, so only its lowest set bit is used.
		if zeroBytes := (x - lowBits) &^ x & highBits; zeroBytes != 0 {
			return len(text) - len(a) + bits.TrailingZeros64(zeroBytes)/8
		}
	}
	for i, c := range b {
		if a[i]|byte(first.fold) == byte(first.want) && c|byte(last.fold) == byte(last.want) {
			return len(text) - len(a) + i
		}
	}
	return len(text)
}

// matchWildcards reports whether the entire text matches a pattern, ignoring case. After a
// mismatch, it backtracks so that the last * consumes one more character.
func matchWildcards(pattern string, text []byte) bool {
	// p is a position in the pattern, and t is a position in the text. After a mismatch, they are
	// reset from afterStar and resume. afterStar is -1 until the first * is reached.
	p, t, afterStar, resume := 0, 0, -1, 0
	for t < len(text) {
		r, n := rune(text[t]), 1
		if r >= utf8.RuneSelf {
			r, n = utf8.DecodeRune(text[t:])
			r = unicode15.ToLower(r)
		} else if 'A' <= r && r <= 'Z' {
			r += 'a' - 'A'
		}
		if p < len(pattern) {
			switch c := pattern[p]; {
			case c == anyRun:
				p++
				afterStar, resume = p, t
				continue
			case c == anyOne, c < utf8.RuneSelf && rune(c) == r:
				p, t = p+1, t+n
				continue
			case c >= utf8.RuneSelf:
				if want, m := utf8.DecodeRuneInString(pattern[p:]); want == r {
					p, t = p+m, t+n
					continue
				}
			}
		}
		if afterStar < 0 {
			return false
		}
		_, n = utf8.DecodeRune(text[resume:])
		resume += n
		p, t = afterStar, resume
	}
	for p < len(pattern) && pattern[p] == anyRun {
		p++
	}
	return p == len(pattern)
}
