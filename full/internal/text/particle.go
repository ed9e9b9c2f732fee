package text

import (
	"strings"
	"unicode/utf8"
)

// particleFlags specifies which syllables a Korean particle can follow, and whether it is
// unambiguous.
type particleFlags uint8

const (
	afterVowel particleFlags = 1 << iota
	afterConsonant
	// An unambiguous particle is hardly ever the end of a noun.
	unambiguous
	afterAny = afterVowel | afterConsonant
)

// lookupParticle returns the flags of s if it is a particle, a sequence of particles or a sentence
// ending, and 0 otherwise. Korean attaches all of these to a noun without a space.
func lookupParticle(s []byte) particleFlags {
	switch string(s) {
	case "를", "에서", "에서는", "에서도", "에게", "에게는", "에게서", "한테", "께서", "까지", "부터", "처럼", "에는":
		return afterAny | unambiguous
	case "는":
		return afterVowel | unambiguous
	case "을", "은", "으로", "으로는", "으로도":
		return afterConsonant | unambiguous
	case "에", "의", "도", "만", "로", "로는", "로도", "보다", "마다", "마저", "조차", "밖에", "하고", "에도", "에만", "까지도", "부터는",
		"들", "들이", "들은", "들을", "들의", "들도", "만의", "이다", "입니다", "이에요", "인데":
		return afterAny
	case "가", "와", "나", "랑", "라도", "라고", "예요", "요", "와의", "다":
		return afterVowel
	case "이", "과", "이나", "이랑", "이라도", "이라고", "과의":
		return afterConsonant
	}
	return 0
}

const (
	syllableBytes    = len("가")
	maxParticleBytes = 3 * syllableBytes
)

// flagsAfter returns the flag that a particle must have in order to follow r. For a Hangul
// syllable, the flag depends on whether the syllable ends in a vowel or a consonant. If r is any
// other character, its pronunciation is unknown, so every particle is allowed.
func flagsAfter(r rune) particleFlags {
	switch {
	case r < firstSyllable || r > lastSyllable:
		return afterAny
	case (r-firstSyllable)%finals == 0:
		return afterVowel
	}
	return afterConsonant
}

// stem removes an unambiguous particle from a folded word, if at least two characters remain.
func stem(word []byte) []byte { return trimParticle(word, unambiguous) }

// Bare removes an ambiguous particle from a folded word, if at least two characters remain. The
// result is only a guess, because a noun can have the same ending: 고양이 means "cat", and is not the
// town 고양 with the particle 이.
//
// Bare does not remove the sentence endings 요 and 다. They are rare in queries, whereas nouns such
// as 전기요 (electric blanket) end with them. Bare also leaves a word unchanged if it ends in an
// unambiguous particle, which Stem removes.
func Bare(word string) string {
	whole := []byte(word)
	if len(stem(whole)) < len(whole) || strings.HasSuffix(word, "요") || strings.HasSuffix(word, "다") {
		return word
	}
	return string(trimParticle(whole, afterAny))
}

// trimParticle removes the longest particle that has one of the allowed flags and can follow the
// preceding syllable. At least two characters must remain.
func trimParticle(word []byte, allowed particleFlags) []byte {
	end := len(word)
	for at := len(word) - syllableBytes; at > 0 && len(word)-at <= maxParticleBytes; at -= syllableBytes {
		flags := lookupParticle(word[at:])
		if flags&allowed == 0 {
			continue
		}
		previous, n := utf8.DecodeLastRune(word[:at])
		leavesTwoCharacters := n < at
		if flags&flagsAfter(previous) != 0 && leavesTwoCharacters {
			end = at
		}
	}
	return word[:end]
}
