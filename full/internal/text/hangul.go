package text

import "slices"

// A Hangul syllable consists of one of 19 leading consonants, one of 21 vowels, and one of 27 final
// consonants or none. Its code point is firstSyllable + (lead*vowels + vowel)*finals + final.
const (
	firstSyllable = '가'
	lastSyllable  = '힣'
	leads         = 19
	vowels        = 21
	finals        = 28
)

// leadJamo and finalJamo map the index of a leading or final consonant to its standalone letter
// (jamo). The standalone vowels need no table, because they are consecutive from ㅏ.
var (
	leadJamo  = [leads]rune([]rune("ㄱㄲㄴㄷㄸㄹㅁㅂㅃㅅㅆㅇㅈㅉㅊㅋㅌㅍㅎ"))
	finalJamo = [finals]rune([]rune("\x00ㄱㄲㄳㄴㄵㄶㄷㄹㄺㄻㄼㄽㄾㄿㅀㅁㅂㅄㅅㅆㅇㅈㅊㅋㅌㅍㅎ"))
)

// consonantPairs maps each compound consonant to the two keys that type it.
var consonantPairs = map[rune][2]rune{'ㄳ': {'ㄱ', 'ㅅ'}, 'ㄵ': {'ㄴ', 'ㅈ'}, 'ㄶ': {'ㄴ', 'ㅎ'},
	'ㄺ': {'ㄹ', 'ㄱ'}, 'ㄻ': {'ㄹ', 'ㅁ'}, 'ㄼ': {'ㄹ', 'ㅂ'},
	'ㄽ': {'ㄹ', 'ㅅ'}, 'ㄾ': {'ㄹ', 'ㅌ'}, 'ㄿ': {'ㄹ', 'ㅍ'}, 'ㅀ': {'ㄹ', 'ㅎ'}, 'ㅄ': {'ㅂ', 'ㅅ'}}

// vowelExtensions is indexed by vowel, and finalExtensions by final consonant. Each element is the
// number of compound letters that one more keystroke can make from that letter. The compound
// letters directly follow the simple one in Unicode order. For example, the vowel ㅗ (index 8) has
// three: ㅘ, ㅙ and ㅚ.
var (
	vowelExtensions = [vowels]rune{8: 3, 13: 3, 18: 1}
	finalExtensions = [finals]rune{1: 2, 4: 2, 8: 7, 17: 1}
)

func isSyllable(r rune) bool { return r >= firstSyllable && r <= lastSyllable }

// initialConsonant returns the first consonant of a syllable. If r is a standalone consonant, it
// returns r, and for any other character it returns 0.
func initialConsonant(r rune) rune {
	switch {
	case isSyllable(r):
		return leadJamo[(r-firstSyllable)/(vowels*finals)]
	case r >= 'ㄱ' && r <= 'ㅎ':
		return r
	}
	return 0
}

// splitLastConsonant returns a syllable without its last consonant, and that consonant. For
// example, typing ㅏ after 닭 leaves 달 and moves ㄱ to the next syllable.
func splitLastConsonant(syllable rune) (rest, moved rune) {
	final := (syllable - firstSyllable) % finals
	if pair, isPair := consonantPairs[finalJamo[final]]; isPair {
		return syllable - final + rune(slices.Index(finalJamo[:], pair[0])), pair[1]
	}
	return syllable - final, finalJamo[final]
}

// appendLetters appends the letters of a folded word. It splits each Hangul syllable into its two
// or three jamo, and copies other characters.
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
