package query

import (
	"strings"
	"unicode/utf8"

	"dongne/full/internal/nfc"
)

// A Hangul syllable can be written as one character (NFC), or as the two or three jamo that it
// consists of (NFD): 한 is also ᄒ, ᅡ and ᆫ. Both forms look the same. Keyboards produce NFC, and
// macOS uses NFD in file names.

func isSyllable(r rune) bool { return r >= '가' && r <= '힣' }
func isJamo(r rune) bool     { return r >= 0x1100 && r <= 0x11ff }
func isHangul(r rune) bool   { return isSyllable(r) || isJamo(r) || r >= 'ㄱ' && r <= 'ㆎ' }

// continuesSyllable reports whether r is a vowel or final consonant jamo, which belongs to the
// syllable before it.
func continuesSyllable(r rune) bool { return r >= 0x1160 && r <= 0x11ff }

// composeHangul replaces sequences of jamo with syllables.
func composeHangul(text string) string { return mapRuns(text, isJamo, nfc.String) }

// decomposeHangul replaces syllables with their jamo.
func decomposeHangul(text string) string { return mapRuns(text, isSyllable, nfc.Decompose) }

// mapRuns applies convert to each run of characters for which inRun is true.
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

// maxPrefixes is the maximum number of prefixes of one word that an index contains.
const maxPrefixes = 16

// Prefixes calls visit with some proper prefixes of a word, from the shortest to the longest. It
// selects the prefixes that end with a Hangul syllable, and stops after maxPrefixes of them. Korean
// attaches particles and endings to its words, as in 결제가 (결제 plus the particle 가), so a search for
// such a prefix should also find the word. An index contains the hashes of these prefixes.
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

// matchesAsPrefix reports whether a pattern also matches the words that start with it.
func matchesAsPrefix(pattern string) bool {
	r, _ := utf8.DecodeLastRuneInString(pattern)
	return isHangul(r) && !hasWildcard(pattern)
}

// indexedPrefix returns the text to look up in an index to find all words that start with a
// pattern. That is usually the pattern itself. An index has only maxPrefixes prefixes of each word,
// so a longer pattern is shortened to the last of those.
func indexedPrefix(pattern string) []byte {
	part, found := []byte(pattern), 0
	Prefixes(part, func(prefix []byte) {
		found++
		if found == maxPrefixes {
			part = prefix
		}
	})
	return part
}
