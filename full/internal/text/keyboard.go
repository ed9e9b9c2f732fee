package text

import (
	"slices"
	"strings"
	"unicode"
)

// keyboardJamo and keyboardKeys describe the Korean two-set keyboard (KS X 5002, as in libhangul's
// table "2"). The QWERTY key at each index of keyboardKeys types the letter at the same index of
// keyboardJamo. An uppercase key is pressed with Shift.
var keyboardJamo = []rune("ㅂㅈㄷㄱㅅㅛㅕㅑㅐㅔㅁㄴㅇㄹㅎㅗㅓㅏㅣㅋㅌㅊㅍㅠㅜㅡㅃㅉㄸㄲㅆㅒㅖ")

const keyboardKeys = "qwertyuiopasdfghjklzxcvbnmQWERTOP"

// diphthongs maps each compound vowel to the two keys that type it.
var diphthongs = map[rune][2]rune{
	'ㅘ': {'ㅗ', 'ㅏ'},
	'ㅙ': {'ㅗ', 'ㅐ'},
	'ㅚ': {'ㅗ', 'ㅣ'},
	'ㅝ': {'ㅜ', 'ㅓ'},
	'ㅞ': {'ㅜ', 'ㅔ'},
	'ㅟ': {'ㅜ', 'ㅣ'},
	'ㅢ': {'ㅡ', 'ㅣ'},
}

// InLatin converts a folded word that was typed with the Korean keyboard layout. It returns the
// text that the same keys produce with the English layout, such as iphone for ㅑㅔㅙㅜㄷ. Characters
// other than Hangul are unchanged.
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

// InHangul converts a word that was typed with the English keyboard layout. It returns the text
// that the same keys produce with the Korean layout, such as 아이폰 for dkdlvhs. Characters other than
// Latin letters are unchanged.
func InHangul(word string) string {
	var jamo, written []rune
	for _, r := range word {
		i := strings.IndexRune(keyboardKeys, r)
		if i < 0 && r <= unicode.MaxASCII {
			i = strings.IndexRune(keyboardKeys, unicode.ToLower(r)) // in Korean, this key ignores Shift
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

// composeSyllable returns the syllable that the letters start with, and the number of letters that
// it uses. If they do not start with a syllable, it returns the first letter.
func composeSyllable(jamo []rune) (r rune, n int) {
	vowelAt := func(i int) bool { return i < len(jamo) && jamo[i] >= 'ㅏ' && jamo[i] <= 'ㅣ' }
	lead := slices.Index(leadJamo[:], jamo[0])
	if lead < 0 || !vowelAt(1) {
		return joinPair(diphthongs, jamo)
	}
	vowel, n := joinPair(diphthongs, jamo[1:])
	r = firstSyllable + (rune(lead)*vowels+vowel-'ㅏ')*finals
	n++                                 // for the leading consonant
	if n == len(jamo) || vowelAt(n+1) { // a consonant before a vowel begins the next syllable
		return r, n
	}
	// A compound consonant before a vowel is split, and its second half starts the next syllable.
	final, finalLength := joinPair(consonantPairs, jamo[n:])
	if vowelAt(n + finalLength) {
		final, finalLength = jamo[n], 1
	}
	if i := slices.Index(finalJamo[:], final); i > 0 {
		return r + rune(i), n + finalLength
	}
	return r, n
}

// joinPair returns the compound letter that the first two letters of jamo form, according to table.
// If they form none, it returns the first letter. n is the number of letters used.
func joinPair(table map[rune][2]rune, jamo []rune) (r rune, n int) {
	for letter, pair := range table {
		if len(jamo) > 1 && pair == [2]rune(jamo) {
			return letter, 2
		}
	}
	return jamo[0], 1
}
