package text

import (
	"slices"
	"strings"
)

// A positionSet is a set of positions in a compound word.
type positionSet uint8

const (
	atStart  positionSet = 1 << iota // Fahrrad in Fahrradhelm
	inMiddle                         // Fahrrad in Kinderfahrradhelm
	atEnd                            // Fahrrad in Kinderfahrrad
)

// A Pattern has no vocabulary, so lengths decide whether a word is part of a compound. Shorter
// parts and remainders are mostly accidents, such as art in smart and ring in spring.
const (
	minPartLetters      = 4
	longPartLetters     = 5 // a part of this length is rarely an accident
	minRemainderLetters = 3
)

// shortHeads are nouns that often end a compound, although they are too short for the general rule.
var shortHeads = strings.Fields("bag bed box cup hut öl oel pad pot rad ring set tür tuer uhr")

// suffixes derive one word from another, so they are not parts of compounds: portable is not a
// kind of port.
var suffixes = strings.Fields(`able ably ables ability age ages ally ance ant ants ard ary ate
	ated ation ations ative ator ent ers ery ful ial ian ible ical ier ies ine ing ings ion ions ique
	ise ish ism ist ity ive ize less ment ments ness ning ory ous ship tion tions ure
	bar bare chen ern haft heit ige iger iges isch ische keit lich liche ung ungen`)

// partPositions returns the places at which a word may be part of a compound.
func partPositions(word string) positionSet {
	letters := []rune(word)
	switch {
	case len(letters) < minPartLetters && slices.Contains(shortHeads, word):
		return atEnd
	case len(letters) < minPartLetters:
		return 0
	case endsLikeSuffix(word):
		return atStart
	case len(letters) < longPartLetters:
		return atStart | atEnd
	}
	return atStart | inMiddle | atEnd
}

// endsLikeSuffix reports whether a word at the end of another is usually just a suffix, as with
// table in portable and king in cooking. isCompound handles ring.
func endsLikeSuffix(word string) bool {
	singular := strings.TrimSuffix(word, "s")
	if slices.Contains(shortHeads, singular) {
		return false
	}
	return slices.Contains(suffixes, word) || singular[1:] == "ing" || singular[1:] == "able"
}

// isCompound reports whether left, part and right plausibly form a compound word in which the part
// is at one of the allowed positions. Either left or right may be empty.
func isCompound(left, part, right []rune, allowed positionSet) bool {
	switch {
	case len(left) == 0:
		return allowed&atStart != 0 && canFollow(part, right)
	case len(right) == 0:
		return allowed&atEnd != 0 && canPrecede(left, part)
	}
	return allowed&inMiddle != 0 && canPrecede(left, part) && canFollow(part, right)
}

// canPrecede reports whether left may be a word that precedes part in a compound.
func canPrecede(left, part []rune) bool {
	if len(left) < minRemainderLetters || !slices.ContainsFunc(left, isVowel) {
		return false
	}
	if spells(part[:min(len(part), len("ring"))], "ring") { // Goldring, but not steering or drawstring
		last := left[len(left)-2:]
		return !strings.ContainsRune("aeiou", last[1]) && !spells(last, "st") && !spells(last, "sp")
	}
	return true
}

// canFollow reports whether right may be a word that follows part in a compound.
func canFollow(part, right []rune) bool {
	shortest := minRemainderLetters
	if len(part) < longPartLetters {
		shortest++
	}
	if len(right) < shortest || !slices.ContainsFunc(right, isVowel) {
		return false
	}
	return !slices.ContainsFunc(suffixes, func(suffix string) bool { return spells(right, suffix) })
}

func isVowel(r rune) bool { return strings.ContainsRune("aeiouyäöü", r) }

// spells reports whether letters spell an ASCII word.
func spells(letters []rune, word string) bool {
	if len(letters) != len(word) {
		return false
	}
	for i, r := range letters {
		if r != rune(word[i]) {
			return false
		}
	}
	return true
}
