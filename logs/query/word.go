package query

import (
	"encoding/binary"
	"math/bits"
	"strings"
	"unicode"
	"unicode/utf8"

	"dongne/logs/line"
)

// word is a word to find, which may have wildcards.
//
// To pass over a text at a few bytes a nanosecond, next looks for places where two bytes are right: the first and the last of a part
// of the pattern. (Wojciech Muła describes this search for vector instructions; here a vector is the eight bytes of a machine's
// word.) Only the words around such places are compared.
type word struct {
	pattern  string // small letters
	isPrefix bool   // it finds the words that begin with it, too
	probes   [2]byteProbe
	gap      int // from the first to the last byte of the part; -1: there is none
}

// byteProbe tells a byte from others, each eight times over: it is right when it equals want after the bits of fold are set.
type byteProbe struct{ fold, want uint64 }

func newByteProbe(c byte) byteProbe {
	if 'a' <= c && c <= 'z' {
		return byteProbe{0x20 * ones, uint64(c) * ones}
	}
	return byteProbe{0, uint64(c) * ones}
}

const (
	ones  = 0x0101010101010101
	highs = 0x8080808080808080
)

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
	return word{pattern, matchesAsPrefix(pattern), [2]byteProbe{newByteProbe(part[0]), newByteProbe(part[len(part)-1])}, len(part) - 1}
}

// hasOtherEncodings says whether a character of a pattern may have other bytes in a text, but for the case of an ASCII letter. İ and K (the
// sign of the Kelvin) have the small letters i and k.
func hasOtherEncodings(r rune) bool {
	return r == utf8.RuneError /* a wildcard */ || r == 'i' || r == 'k' || r >= utf8.RuneSelf && unicode.SimpleFold(r) != r
}

// next returns the place of the first word at or after at that is this one; start is len(text) when there is none.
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

// matches says whether a word of a text is this one.
func (w *word) matches(text []byte) bool {
	if !w.isPrefix {
		return matchWildcards(w.pattern, text)
	}
	for _, want := range w.pattern {
		r, n := utf8.DecodeRune(text)
		if n == 0 || unicode.ToLower(r) != want {
			return false
		}
		text = text[n:]
	}
	r, _ := utf8.DecodeRune(text)
	return !continuesSyllable(r)
}

// candidate returns the first place from at on where both bytes are right, or len(text).
func (w *word) candidate(text []byte, pos int) int {
	if pos+w.gap >= len(text) {
		return len(text)
	}
	first, last := w.probes[0], w.probes[1]
	a, b := text[pos:], text[pos+w.gap:]
	for ; len(a) >= 8 && len(b) >= 8; a, b = a[8:], b[8:] {
		x := (binary.LittleEndian.Uint64(a) | first.fold) ^ first.want
		x |= (binary.LittleEndian.Uint64(b) | last.fold) ^ last.want
		if zero := (x - ones) &^ x & highs; zero != 0 { // its lowest bit belongs to a byte of x that is 0; others may not
			return len(text) - len(a) + bits.TrailingZeros64(zero)/8
		}
	}
	for i, c := range b {
		if a[i]|byte(first.fold) == byte(first.want) && c|byte(last.fold) == byte(last.want) {
			return len(text) - len(a) + i
		}
	}
	return len(text)
}

// matchWildcards says whether a text is as the pattern says, whatever the case of its letters. On a mismatch the last * takes one character
// more.
func matchWildcards(pattern string, text []byte) bool {
	p, t, afterStar, resume := 0, 0, -1, 0
	for t < len(text) {
		r, n := rune(text[t]), 1
		if r >= utf8.RuneSelf {
			r, n = utf8.DecodeRune(text[t:])
			r = unicode.ToLower(r)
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
