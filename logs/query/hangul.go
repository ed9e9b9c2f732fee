package query

import (
	"strings"
	"unicode/utf8"

	"dongne/internal/nfc"
)

// A syllable of Hangul is one character, or the two or three letters that it is made of: 한 is also ᄒ, ᅡ and ᆫ (Unicode's forms NFC and
// NFD). People see no difference; keyboards write the first, and macOS names files by the second.

func isSyllable(r rune) bool { return r >= '가' && r <= '힣' }
func isJamo(r rune) bool     { return r >= 0x1100 && r <= 0x11ff }
func isHangul(r rune) bool   { return isSyllable(r) || isJamo(r) || r >= 'ㄱ' && r <= 'ㆎ' }

// continuesSyllable says whether a letter belongs to the syllable before it: a vowel or a final consonant.
func continuesSyllable(r rune) bool { return r >= 0x1160 && r <= 0x11ff }

// composeHangul returns a text with whole syllables in the place of their letters.
func composeHangul(text string) string { return mapRuns(text, isJamo, nfc.String) }

// decomposeHangul returns a text with the letters of its syllables.
func decomposeHangul(text string) string { return mapRuns(text, isSyllable, nfc.Divide) }

// mapRuns changes the parts of a text whose characters are such.
func mapRuns(text string, inRun func(rune) bool, convert func(string) string) string {
	var b strings.Builder
	for len(text) > 0 {
		rest := strings.TrimLeftFunc(text, inRun)
		b.WriteString(convert(text[:len(text)-len(rest)]))
		next := strings.IndexFunc(rest, inRun)
		if next < 0 {
			next = len(rest)
		}
		b.WriteString(rest[:next])
		text = rest[next:]
	}
	return b.String()
}

// maxPrefixes is how many beginnings of a word an index has.
const maxPrefixes = 16

// Prefixes calls do with the beginnings of a word that find it, but for itself: Korean puts particles and endings behind its words, as in
// 결제가, so those that end with a syllable of Hangul do. An index has the hashes of them, at most maxPrefixes.
func Prefixes(word []byte, visit func(prefix []byte)) {
	var last rune
	for i, found := 0, 0; i < len(word) && found < maxPrefixes; {
		r, n := utf8.DecodeRune(word[i:])
		if isHangul(last) && !continuesSyllable(r) {
			visit(word[:i])
			found++
		}
		last = r
		i += n
	}
}

// matchesAsPrefix says whether a pattern also finds the words that begin with it.
func matchesAsPrefix(pattern string) bool {
	r, _ := utf8.DecodeLastRuneInString(pattern)
	return isHangul(r) && !hasWildcard(pattern)
}

// indexedPrefix returns what of a pattern that finds longer words is in an index for each word that it finds.
func indexedPrefix(pattern string) []byte {
	part, found := []byte(pattern), 0
	Prefixes(part, func(prefix []byte) {
		if found++; found == maxPrefixes {
			part = prefix
		}
	})
	return part
}
