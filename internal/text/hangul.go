package text

import "slices"

// A Hangul syllable is one of 19 leading consonants, one of 21 vowels and one of 27 final consonants or none.
const (
	firstSyllable = '가'
	lastSyllable  = '힣'
	leads         = 19
	vowels        = 21
	finals        = 28
)

// The consonants as they stand alone, in the order of leads and of finals; so do the vowels from ㅏ on.
var (
	leadJamo  = [leads]rune([]rune("ㄱㄲㄴㄷㄸㄹㅁㅂㅃㅅㅆㅇㅈㅉㅊㅋㅌㅍㅎ"))
	finalJamo = [finals]rune([]rune("\x00ㄱㄲㄳㄴㄵㄶㄷㄹㄺㄻㄼㄽㄾㄿㅀㅁㅂㅄㅅㅆㅇㅈㅊㅋㅌㅍㅎ"))
)

// consonantPairs are the consonants that are typed as two.
var consonantPairs = map[rune][2]rune{'ㄳ': {'ㄱ', 'ㅅ'}, 'ㄵ': {'ㄴ', 'ㅈ'}, 'ㄶ': {'ㄴ', 'ㅎ'}, 'ㄺ': {'ㄹ', 'ㄱ'}, 'ㄻ': {'ㄹ', 'ㅁ'}, 'ㄼ': {'ㄹ', 'ㅂ'},
	'ㄽ': {'ㄹ', 'ㅅ'}, 'ㄾ': {'ㄹ', 'ㅌ'}, 'ㄿ': {'ㄹ', 'ㅍ'}, 'ㅀ': {'ㄹ', 'ㅎ'}, 'ㅄ': {'ㅂ', 'ㅅ'}}

// vowelExtensions and finalExtensions are how many vowels and finals follow on one, in their order, that begin with it on a keyboard: ㅗ, ㅘ, ㅙ, ㅚ.
var (
	vowelExtensions = [vowels]rune{8: 3, 13: 3, 18: 1}
	finalExtensions = [finals]rune{1: 2, 4: 2, 8: 7, 17: 1}
)

func isSyllable(r rune) bool { return r >= firstSyllable && r <= lastSyllable }

// initialConsonant returns the consonant with which a syllable begins, a consonant itself, and 0 for anything else.
func initialConsonant(r rune) rune {
	switch {
	case isSyllable(r):
		return leadJamo[(r-firstSyllable)/(vowels*finals)]
	case r >= 'ㄱ' && r <= 'ㅎ':
		return r
	}
	return 0
}

// splitLastConsonant returns a syllable without its last consonant, and that: what becomes of 닭 when ㅏ is typed.
func splitLastConsonant(syllable rune) (rest, moved rune) {
	final := (syllable - firstSyllable) % finals
	if pair, isPair := consonantPairs[finalJamo[final]]; isPair {
		return syllable - final + rune(slices.Index(finalJamo[:], pair[0])), pair[1]
	}
	return syllable - final, finalJamo[final]
}

// appendLetters appends the letters of a folded word: of a syllable its two or three, of anything else the characters.
func appendLetters(buf []rune, word []byte) []rune {
	for _, r := range string(word) {
		if !isSyllable(r) {
			buf = append(buf, r)
			continue
		}
		i := r - firstSyllable
		buf = append(buf, initialConsonant(r), 'ㅏ'+i/finals%vowels)
		if i%finals > 0 {
			buf = append(buf, finalJamo[i%finals])
		}
	}
	return buf
}
