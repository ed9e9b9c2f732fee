package text

import (
	"unicode/utf8"

	"dongne/full/internal/nfc"
	"dongne/full/internal/unicode15"
)

// Fold appends the searchable form of s to buf. That form is valid UTF-8 in NFC, in lowercase and
// normal width, without variation selectors. Fold is idempotent.
func Fold(buf []byte, s string) []byte {
	var c cluster
	for at := 0; at < len(s); {
		n, hasUpper := simplePrefix(s[at:])
		buf = append(buf, s[at:at+n]...)
		if hasUpper {
			for i, b := range buf[len(buf)-n:] {
				if isASCIIUpper(b) {
					buf[len(buf)-n+i] = b + 'a' - 'A'
				}
			}
		}
		at += n
		if at < len(s) {
			at = readCluster(&c, s, at)
			for _, r := range c.runes[:c.n] {
				buf = utf8.AppendRune(buf, r)
			}
		}
	}
	return buf
}

// simplePrefix returns the length of the longest prefix of s that needs no folding except for ASCII
// case, and whether that prefix has uppercase letters. If the prefix ends at a character that needs
// full folding, it also excludes the preceding character, because the two might combine.
func simplePrefix(s string) (n int, hasUpper bool) {
	lastStart := 0
	for n < len(s) {
		switch {
		case s[n] < utf8.RuneSelf:
			hasUpper = hasUpper || isASCIIUpper(s[n])
			lastStart, n = n, n+1
		case n+2 < len(s) && isCommonCJK(s[n], s[n+1], s[n+2]):
			lastStart, n = n, n+3
		default:
			return lastStart, hasUpper
		}
	}
	return n, hasUpper
}

func isASCIIUpper(b byte) bool { return b-'A' < 26 }

// isCommonCJK reports whether three bytes are the UTF-8 encoding of a letter that folding never
// changes: a Hangul syllable, ㄱ to ㅣ, or U+4E00 to U+9FFF.
func isCommonCJK(a, b, c byte) bool {
	// Decode the three bytes. The subtraction removes the marker bits of the lead byte.
	r := (uint32(a)<<12 | uint32(b&0x3f)<<6 | uint32(c&0x3f)) - 0xe0000
	areContinuationBytes := ((b ^ 0x80) | (c ^ 0x80)) < 0x40
	// Each test checks a range with one comparison, because a value below the range wraps around.
	return areContinuationBytes &&
		(r-firstSyllable <= lastSyllable-firstSyllable || r-0x4e00 <= 0x9fff-0x4e00 || r-'ㄱ' <= 'ㅣ'-'ㄱ')
}

// readCluster folds the cluster that starts at text[at] into c, and returns the offset of its end.
func readCluster[T string | []byte](c *cluster, text T, at int) int {
	r, n := decodeRune(text, at)
	at += n
	next := rune(0)
	if at < len(text) {
		next, n = decodeRune(text, at)
	}
	if !nfc.Combines(next) && needsOnlyLowercasing(r) {
		c.runes[0], c.n = unicode15.ToLower(r), 1
		return at
	}
	c.runes[0], c.n = 0, 0
	c.add(r)
	for nfc.Combines(next) {
		c.add(next)
		at += n
		if at == len(text) {
			break
		}
		next, n = decodeRune(text, at)
	}
	c.compose()
	return at
}

func decodeRune[T string | []byte](text T, at int) (rune, int) {
	if b := text[at]; b < utf8.RuneSelf {
		return rune(b), 1
	}
	return utf8.DecodeRuneInString(string(text[at:min(at+utf8.UTFMax, len(text))]))
}
