package text

import (
	"strings"
	"unicode/utf8"

	"dongne/full/internal/nfc"
)

// The plain spelling of a folded word differs from the word in three ways:
//
//   - Latin letters have no accents. The exceptions are ä, ö and ü, because these can also be
//     written as ae, oe and ue.
//   - Letters such as ß and ł are replaced by letters from a to z.
//   - Katakana is replaced by hiragana.
//
// Other scripts do not change, because their marks distinguish letters: й is not и, and が is not か.

// maxPlainRunes is the size of the stack buffer for a plain spelling. A longer spelling causes an
// allocation.
const maxPlainRunes = MaxWordRunes + 1

// specialLetters has the plain spellings that do not result from removing an accent.
var specialLetters = map[rune]string{
	'ä': "ä", 'ö': "ö", 'ü': "ü", 'ø': "ö", 'æ': "ae", 'œ': "oe", 'ß': "ss", 'þ': "th", 'ĳ': "ij",
	'đ': "d", 'ð': "d", 'ħ': "h", 'ı': "i", 'ł': "l", 'ŀ': "l", 'ŋ': "n", 'ſ': "s", 'ŧ': "t",
	'ə': "e", 'ɛ': "e", 'ɔ': "o", 'ɓ': "b", 'ɗ': "d", 'ƒ': "f", 'ƙ': "k", 'ª': "a", 'º': "o",
	'ﬀ': "ff", 'ﬁ': "fi", 'ﬂ': "fl", 'ﬃ': "ffi", 'ﬄ': "ffl",
}

// plainLetter returns the plain spelling of a lowercase Latin letter, or "" for other characters.
func plainLetter(r rune) string {
	const alphabet = "abcdefghijklmnopqrstuvwxyz"
	for mayBeLatin(r) {
		if r >= 'a' && r <= 'z' {
			return alphabet[r-'a':][:1]
		}
		if special, ok := specialLetters[r]; ok {
			return special
		}
		r = nfc.Parts(r)[0]
	}
	return ""
}

// mayBeLatin reports whether r is in one of the Unicode blocks that contain Latin letters.
func mayBeLatin(r rune) bool {
	return r >= 'a' && r < 0x2b0 || r >= 0x1e00 && r < 0x1f00 || r >= 'ﬀ' && r <= 'ﬄ'
}

// isLatin reports whether a character of a plain spelling is a Latin letter.
func isLatin(r rune) bool { return r >= 'a' && r <= 'z' || isUmlaut(r) }

func isUmlaut(r rune) bool   { return r == 'ä' || r == 'ö' || r == 'ü' }
func isHiragana(r rune) bool { return r >= 'ぁ' && r <= 'ゞ' }
func isKatakana(r rune) bool { return r >= 'ァ' && r <= 'ヶ' || r == 'ヽ' || r == 'ヾ' }

// takesUmlaut reports whether r is a, o or u.
func takesUmlaut(r rune) bool { return r == 'a' || r == 'o' || r == 'u' }

// withoutUmlaut returns a, o and u for ä, ö and ü, and any other character unchanged.
func withoutUmlaut(r rune) rune {
	switch r {
	case 'ä':
		return 'a'
	case 'ö':
		return 'o'
	case 'ü':
		return 'u'
	}
	return r
}

// appendPlain appends the plain spelling of a folded word.
func appendPlain(plain []rune, word []byte) []rune {
	for _, r := range string(word) {
		if r < utf8.RuneSelf {
			plain = append(plain, r)
		} else {
			plain = appendPlainRune(plain, r)
		}
	}
	return plain
}

// appendPlainRune appends the plain spelling of the next character of a word.
func appendPlainRune(plain []rune, r rune) []rune {
	if isKatakana(r) {
		return append(plain, r-'ァ'+'ぁ')
	}
	if r >= 0x300 && r <= 0x36f && len(plain) > 0 && isLatin(plain[len(plain)-1]) {
		return plain // an accent that has no precomposed form with its letter
	}
	letters := plainLetter(r)
	if letters == "" {
		return append(plain, r)
	}
	for _, letter := range letters {
		plain = append(plain, letter)
	}
	return plain
}

// byteRange converts a range of characters in a folded word's plain spelling to the corresponding
// range of bytes in the word. The range of characters is [first, limit).
func byteRange(word []byte, first, limit int) (start, end int) {
	var buf [maxPlainRunes]rune
	plain := buf[:0]
	for at, r := range string(word) {
		previous := len(plain)
		plain = appendPlainRune(plain, r)
		if previous <= first {
			start = at
		}
		if previous >= limit && len(plain) > previous {
			return start, at
		}
	}
	return start, len(word)
}

// accents is a set of diacritics, with one bit for each combining mark. It does not record which
// letter has a mark, because Vietnamese writes the same word as hòa or hoà.
type accents uint64

// accentsOf returns the accents on the Latin letters of a folded word.
func accentsOf(word []byte) accents {
	var all accents
	for _, r := range string(word) {
		all |= runeAccents(r)
	}
	return all
}

func runeAccents(r rune) accents {
	switch {
	case r < utf8.RuneSelf:
		return 0
	case r == 'ø':
		return runeAccents('ö')
	case r == 0x326: // the comma of Romanian ș, which is often written as ş
		return runeAccents('ş')
	case strings.ContainsRune("đðħłŧ", r):
		return runeAccents(0x335) // a stroke
	case r >= 0x300 && r < 0x340:
		return 1 << (r - 0x300)
	case mayBeLatin(r):
		parts := nfc.Parts(r)
		return runeAccents(parts[0]) | runeAccents(parts[1])
	}
	return 0
}

// accept reports whether a typed word with these accents is allowed to match a folded word. That is
// the case if one of the two words has no accents, or if both have the same ones.
func (typed accents) accept(word []byte) bool {
	return typed == 0 || accentsOf(word) == 0 || accentsOf(word) == typed
}

// AccentsAgree reports whether two folded words have the same accents, or one of them has none.
func AccentsAgree(a, b string) bool { return accentsOf([]byte(a)).accept([]byte(b)) }

// skeleton reduces a plain spelling to a form that all spellings of a word share. It replaces ä, ö
// and ü with a, o and u, and removes every e that follows one of these vowels. It overwrites its
// argument.
func skeleton(plain []rune) []rune {
	reduced := plain[:0]
	for _, r := range plain {
		if r != 'e' || len(reduced) == 0 || !takesUmlaut(reduced[len(reduced)-1]) {
			reduced = append(reduced, withoutUmlaut(r))
		}
	}
	return reduced
}

// PlainKey returns a map key that is the same for all spellings of a folded name, such as
// schöneberg, schoeneberg and schoneberg. It is less precise than a Pattern: poet and pot also
// have the same key.
func PlainKey(folded string) string {
	return string(skeleton(appendPlain(nil, []byte(folded))))
}
