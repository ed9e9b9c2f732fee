package text

import (
	"slices"
	"unicode/utf8"
)

// minTypoLetters is the minimum length of a word in which a typo is tolerated. It equals four Latin
// letters, or two Korean syllables without final consonants.
const minTypoLetters = 4

// appendTypoLetters appends the letters of a word in the form that is compared to find typos. It
// splits each Korean syllable into its two or three letters, and removes accents.
func appendTypoLetters(buf []rune, word []byte) []rune {
	all := appendLetters(buf, word)
	for i := len(buf); i < len(all); i++ {
		if r := all[i]; r >= utf8.RuneSelf && mayBeLatin(r) {
			plain := plainLetter(r)
			if letter, size := utf8.DecodeRuneInString(plain); size > 0 && size == len(plain) {
				all[i] = withoutUmlaut(letter)
			}
		}
	}
	return all
}

// withinOneEdit reports whether a and b differ by at most one wrong, missing or extra letter, or by
// a swap of two adjacent letters. Digits must not differ, because a different number means a
// different product.
func withinOneEdit(a, b []rune) bool {
	if len(b) < minTypoLetters || len(a)-len(b) > 1 || len(b)-len(a) > 1 {
		return false
	}
	for len(a) > 0 && len(b) > 0 && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for len(a) > 0 && len(b) > 0 && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	if slices.ContainsFunc(a, isDigit) || slices.ContainsFunc(b, isDigit) {
		return false
	}
	swapped := len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0]
	return len(a) <= 1 && len(b) <= 1 || swapped
}
