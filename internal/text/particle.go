package text

import (
	"strings"
	"unicode/utf8"
)

// particleFlags says behind which syllables a particle stands, and whether a noun hardly ever ends like it.
type particleFlags uint8

const (
	afterVowel particleFlags = 1 << iota
	afterConsonant
	unambiguous
	afterAny = afterVowel | afterConsonant
)

// lookupParticle says when s is a particle, or several, or the end of a sentence: what follows a noun without a space.
// 0: it is none.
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

// flagsAfter says after what r is: a syllable that ends with a vowel or with a consonant; of anything else nobody knows how it is read.
func flagsAfter(r rune) particleFlags {
	switch {
	case r < firstSyllable || r > lastSyllable:
		return afterAny
	case (r-firstSyllable)%finals == 0:
		return afterVowel
	}
	return afterConsonant
}

// stem returns a folded word without a particle that nouns hardly ever end like, if two characters or more are left.
func stem(word []byte) []byte { return trimParticle(word, unambiguous) }

// Bare returns a folded word without the particle with which a Pattern takes it, if two characters or more are left. Nouns end like that, too:
// 고양이 is a cat, and not a town with a particle. What ends a sentence stays: hardly anybody asks so, but for an electric blanket, 전기요.
func Bare(word string) string {
	whole := []byte(word)
	if len(stem(whole)) < len(whole) || strings.HasSuffix(word, "요") || strings.HasSuffix(word, "다") {
		return word
	}
	return string(trimParticle(whole, afterAny))
}

// trimParticle leaves out the longest particle that is one of some.
func trimParticle(word []byte, allowed particleFlags) []byte {
	end := len(word)
	for at := len(word) - syllableBytes; at > 0 && len(word)-at <= maxParticleBytes; at -= syllableBytes {
		if flags := lookupParticle(word[at:]); flags&allowed != 0 {
			if previous, n := utf8.DecodeLastRune(word[:at]); flags&flagsAfter(previous) != 0 && n < at {
				end = at
			}
		}
	}
	return word[:end]
}
