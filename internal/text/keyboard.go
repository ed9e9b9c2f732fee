package text

import (
	"slices"
	"strings"
	"unicode"
)

// The Korean two-set keyboard (KS X 5002, as libhangul's table "2" has it): the letters, and at the same places the keys of a QWERTY keyboard
// that type them. A capital is a key with Shift.
var keyboardJamo = []rune("ㅂㅈㄷㄱㅅㅛㅕㅑㅐㅔㅁㄴㅇㄹㅎㅗㅓㅏㅣㅋㅌㅊㅍㅠㅜㅡㅃㅉㄸㄲㅆㅒㅖ")

const keyboardKeys = "qwertyuiopasdfghjklzxcvbnmQWERTOP"

// diphthongs are the vowels that are typed as two.
var diphthongs = map[rune][2]rune{'ㅘ': {'ㅗ', 'ㅏ'}, 'ㅙ': {'ㅗ', 'ㅐ'}, 'ㅚ': {'ㅗ', 'ㅣ'}, 'ㅝ': {'ㅜ', 'ㅓ'}, 'ㅞ': {'ㅜ', 'ㅔ'}, 'ㅟ': {'ㅜ', 'ㅣ'}, 'ㅢ': {'ㅡ', 'ㅣ'}}

// InLatin returns what the keys of a folded word write while the keyboard is set to English: iphone for ㅑㅔㅙㅜㄷ. What is no Hangul stays.
func InLatin(word string) string {
	var keys strings.Builder
	for _, letter := range appendLetters(nil, []byte(word)) {
		typed := []rune{letter}
		for _, table := range []map[rune][2]rune{consonantPairs, diphthongs} {
			if pair, ok := table[letter]; ok {
				typed = pair[:]
			}
		}
		for _, r := range typed {
			if i := slices.Index(keyboardJamo, r); i >= 0 {
				r = rune(keyboardKeys[i])
			}
			keys.WriteRune(r)
		}
	}
	return keys.String()
}

// InHangul returns what the keys of a word write while the keyboard is set to Korean: 아이폰 for dkdlvhs. What is no Latin letter stays.
func InHangul(word string) string {
	var jamo, written []rune
	for _, r := range word {
		i := strings.IndexRune(keyboardKeys, r)
		if i < 0 && r <= unicode.MaxASCII {
			i = strings.IndexRune(keyboardKeys, unicode.ToLower(r)) // Shift does nothing to this key
		}
		if i >= 0 {
			r = keyboardJamo[i]
		}
		jamo = append(jamo, r)
	}
	for len(jamo) > 0 {
		r, n := composeSyllable(jamo)
		written, jamo = append(written, r), jamo[n:]
	}
	return string(written)
}

// composeSyllable returns the syllable that some letters begin with, or else the first letter, and how many of them that takes.
func composeSyllable(jamo []rune) (r rune, n int) {
	vowelAt := func(i int) bool { return i < len(jamo) && jamo[i] >= 'ㅏ' && jamo[i] <= 'ㅣ' }
	lead := slices.Index(leadJamo[:], jamo[0])
	if lead < 0 || !vowelAt(1) {
		return joinPair(diphthongs, jamo)
	}
	vowel, n := joinPair(diphthongs, jamo[1:])
	r, n = firstSyllable+(rune(lead)*vowels+vowel-'ㅏ')*finals, n+1
	if n == len(jamo) || vowelAt(n+1) { // a consonant before a vowel begins the next syllable
		return r, n
	}
	final, finalLength := joinPair(consonantPairs, jamo[n:])
	if vowelAt(n + finalLength) {
		final, finalLength = jamo[n], 1
	}
	if i := slices.Index(finalJamo[:], final); i > 0 {
		return r + rune(i), n + finalLength
	}
	return r, n
}

// joinPair returns the letter of a table that is typed as the first two of some, or else the first one, and how many that are.
func joinPair(table map[rune][2]rune, jamo []rune) (r rune, n int) {
	for letter, pair := range table {
		if len(jamo) > 1 && pair == [2]rune(jamo) {
			return letter, 2
		}
	}
	return jamo[0], 1
}
