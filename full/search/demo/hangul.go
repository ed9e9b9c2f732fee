package demo

import "unicode/utf8"

// The code point of a Hangul syllable is firstSyllable + (initial·21 + vowel)·28 + final. The three
// variables are the indexes of its initial consonant, its vowel and its final consonant. The last
// is 0 if the syllable has no final consonant (Unicode, section 3.12).
const (
	firstSyllable, lastSyllable = '가', '힣'
	vowels, finals              = 21, 28
)

var initials = []rune("ㄱㄲㄴㄷㄸㄹㅁㅂㅃㅅㅆㅇㅈㅉㅊㅋㅌㅍㅎ")

func isSyllable(r rune) bool { return firstSyllable <= r && r <= lastSyllable }

// initialConsonant returns the first consonant of a Hangul syllable, and any other character
// unchanged.
func initialConsonant(r rune) rune {
	if !isSyllable(r) {
		return r
	}
	return initials[(r-firstSyllable)/(vowels*finals)]
}

// objectParticle returns the Korean object particle to append to the text. The particle depends on
// whether the text ends in a consonant.
func objectParticle(text []byte) string {
	if r, _ := utf8.DecodeLastRune(text); isSyllable(r) && (r-firstSyllable)%finals != 0 {
		return "을"
	}
	return "를"
}

// typo changes the vowel of a random syllable of word.
func (g *generator) typo(word string) string {
	letters := []rune(word)
	i := g.rng.IntN(len(letters))
	if isSyllable(letters[i]) {
		s := letters[i] - firstSyllable
		vowel := s / finals % vowels
		otherVowel := (vowel + 1 + g.rng.Int32N(vowels-1)) % vowels
		letters[i] += (otherVowel - vowel) * finals
	}
	return string(letters)
}
