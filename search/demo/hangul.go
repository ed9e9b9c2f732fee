package demo

import "unicode/utf8"

// A Hangul syllable is firstSyllable + (initial·21 + vowel)·28 + final; final 0 is none (Unicode, section 3.12).
const (
	firstSyllable, lastSyllable = '가', '힣'
	vowels, finals              = 21, 28
)

var initials = []rune("ㄱㄲㄴㄷㄸㄹㅁㅂㅃㅅㅆㅇㅈㅉㅊㅋㅌㅍㅎ")

func isSyllable(r rune) bool { return firstSyllable <= r && r <= lastSyllable }

// initialConsonant returns the first consonant of a syllable, and everything else as it is.
func initialConsonant(r rune) rune {
	if !isSyllable(r) {
		return r
	}
	return initials[(r-firstSyllable)/(vowels*finals)]
}

// objectParticle returns the particle of an object that ends with a text.
func objectParticle(text []byte) string {
	if r, _ := utf8.DecodeLastRune(text); isSyllable(r) && (r-firstSyllable)%finals != 0 {
		return "을"
	}
	return "를"
}

// typo returns a word with another vowel in one of its syllables.
func (w *generator) typo(word string) string {
	letters := []rune(word)
	i := w.rng.IntN(len(letters))
	if isSyllable(letters[i]) {
		s := letters[i] - firstSyllable
		vowel := s / finals % vowels
		letters[i] += ((vowel+1+w.rng.Int32N(vowels-1))%vowels - vowel) * finals
	}
	return string(letters)
}
