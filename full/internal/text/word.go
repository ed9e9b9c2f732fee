// Package text splits text into words and matches them against a word that a user typed.
//
// Fold normalizes text, and Next finds its words. Indexes store these words. Compile turns a typed
// word into a Pattern, and Pattern.Match reports how well a stored word matches it. Start reading
// at Pattern.
//
// A Korean pattern consists of forms (form.go), which handle particles, initial consonants and
// partly typed syllables. A pattern with Latin letters or kana consists of variants (variant.go),
// which handle other spellings, plurals and compound words. InLatin and InHangul convert text that
// was typed with the wrong keyboard layout.
package text

import (
	"slices"

	"dongne/full/internal/unicode15"
)

// MaxWordRunes is the maximum number of characters in a word. A longer word is split.
const MaxWordRunes = 63

// Next returns the byte range of the first word that starts at or after the given offset. The
// offset must be 0 or the end of a word. If there are no more words, start is len(text). A word is
// a sequence of letters, digits and marks, or one emoji. Folding does not change the number or the
// order of the words.
func Next[T string | []byte](text T, at int) (start, end int) {
	from := at
	for at < len(text) && text[at] < 0x80 && !isAlphanumeric(text[at]) {
		at++
	}
	// If the slow path is needed, it starts at the last separator, because the next character might
	// combine with that separator.
	from = max(from, at-1)
	// The fast path handles words of ASCII and common CJK characters.
	i, n := at, 0
	for ; i < len(text) && n < MaxWordRunes; n++ {
		if text[i] < 0x80 {
			if !isAlphanumeric(text[i]) {
				return at, i
			}
			i++
		} else if i+2 < len(text) && isCommonCJK(text[i], text[i+1], text[i+2]) {
			i += 3
		} else {
			return nextUnicode(text, from)
		}
	}
	if i < len(text) {
		return nextUnicode(text, from)
	}
	return at, i
}

// isAlphanumeric reports whether b is an ASCII letter or digit. Setting the bit 0x20 lowercases a
// letter, and a byte below a range wraps around to a large value.
func isAlphanumeric(b byte) bool { return b|0x20-'a' < 26 || b-'0' < 10 }

// nextUnicode is the slow path of Next, which handles all characters.
func nextUnicode[T string | []byte](text T, at int) (start, end int) {
	var c cluster
	for start, end = at, at; start < len(text); start = end {
		end = readCluster(&c, text, start)
		switch kindOf(c.runes[0]) {
		case letter:
			for n := c.n; end < len(text); {
				nextEnd := readCluster(&c, text, end)
				if kind := kindOf(c.runes[0]); kind != letter && kind != mark || n+c.n > MaxWordRunes {
					break
				}
				n += c.n
				end = nextEnd
			}
			return start, end
		case emoji:
			return start, emojiEnd(text, end, &c)
		}
	}
	return start, start
}

// emojiEnd returns the end offset of an emoji. c is the emoji's first cluster, and the argument end
// is the offset after that cluster. An emoji also includes a skin tone, the second half of a flag,
// the letters of a regional flag, and any emoji that are attached with a zero-width joiner.
func emojiEnd[T string | []byte](text T, end int, c *cluster) int {
	n := c.n
	flag := isRegionalIndicator(c.runes[0])
	for end < len(text) {
		nextEnd := readCluster(c, text, end)
		r, added := c.runes[0], c.n
		switch {
		case flag && isRegionalIndicator(r):
			return nextEnd
		case r == zeroWidthJoiner && nextEnd < len(text):
			nextEnd = readCluster(c, text, nextEnd)
			added += c.n
			if kindOf(c.runes[0]) != emoji {
				return end
			}
		case r >= 0x1f3fb && r <= 0x1f3ff, r >= 0xe0020 && r <= 0xe007f: // skin tones and flag tags
		default:
			return end
		}
		n += added
		if n > MaxWordRunes {
			return end
		}
		end = nextEnd
	}
	return end
}

const zeroWidthJoiner = 0x200d

func isRegionalIndicator(r rune) bool { return r >= 0x1f1e6 && r <= 0x1f1ff }

// kind is the role of a character in splitting words.
type kind uint8

const (
	separator kind = iota
	letter
	mark // continues a word, but cannot start one
	emoji
)

// emojiRanges has the first and last character of each range of emoji below U+1F000. It omits symbols
// that are commonly used as bullets and arrows.
var emojiRanges = []rune(
	"⌚⌛⌨⌨⏏⏏⏩⏳⏸⏺☀☄☎☎☔☕☘☘☝☝☠☠☢☣☦☦☪☪☮☯☸☺♈♓♠♠♣♣♥♦♨♨♻♻♾♿⚒⚗⚙⚙⚛⚜⚠⚡⚰⚱⚽⚾⛄⛅⛈⛈⛎⛏⛑⛑⛓⛔⛩⛪⛰⛵⛷⛺⛽⛽✂✂✅✅✈✍✏✏✒✒✨✨❄❄❣❤⭐⭐")

func kindOf(r rune) kind {
	switch {
	case isSyllable(r):
		return letter
	case r >= 0x1f000 && r <= 0x1faff && !unicode15.IsNumber(r):
		return emoji
	case r == 'ㆍ' || r == 0x3164: // Unicode calls these letters, but they serve as a dot and a space
		return separator
	case unicode15.IsMark(r):
		return mark
	case unicode15.IsWordRune(r):
		return letter
	}
	// An odd index means that r is inside a range.
	if i, found := slices.BinarySearch(emojiRanges, r); found || i%2 == 1 {
		return emoji
	}
	return separator
}
