package text

import (
	"slices"
	"strings"
)

// A positionSet is a set of the positions that a part can have in a compound word.
type positionSet uint8

const (
	atStart  positionSet = 1 << iota // Fahrrad in Fahrradhelm
	inMiddle                         // Fahrrad in Kinderfahrradhelm
	atEnd                            // Fahrrad in Kinderfahrrad
)

// A Pattern has no dictionary of real words, so it uses lengths to decide whether a word is part of
// a compound. The "part" is the word that was searched for, and a "remainder" is the text before or
// after the part. If either is too short, the match is usually an accident, such as "art" in
// "smart" or "ring" in "spring".
const (
	minPartLetters      = 4
	longPartLetters     = 5 // a part of this length is rarely an accident
	minRemainderLetters = 3
)

// shortHeads are short nouns that often end a compound. They are allowed to match there even if
// they are shorter than minPartLetters. (The last part of a compound is called its head.)
var shortHeads = strings.Fields("bag bed box cup hut öl oel pad pot rad ring set tür tuer uhr")

// suffixes lists endings that derive one word from another. They are not parts of compounds:
// "portable" is not a kind of "port".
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

// endsLikeSuffix reports whether the word usually appears at the end of a longer word only by
// accident, because the longer word has a suffix such as -able or -ing. Examples are "table" in
// "portable" and "king" in "cooking". The word "ring" is an exception, which canPrecede handles.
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

// canPrecede reports whether the letters in left could be a word that precedes part in a compound.
func canPrecede(left, part []rune) bool {
	if len(left) < minRemainderLetters || !slices.ContainsFunc(left, isVowel) {
		return false
	}
	// "ring" is a real part in "Goldring", but not in "steering" or "drawstring".
	if spells(part[:min(len(part), len("ring"))], "ring") {
		last := left[len(left)-2:]
		return !strings.ContainsRune("aeiou", last[1]) && !spells(last, "st") && !spells(last, "sp")
	}
	return true
}

// canFollow reports whether the letters in right could be a word that follows part in a compound.
// After a part that is shorter than longPartLetters, right needs one letter more than
// minRemainderLetters.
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

// spells reports whether the given letters are exactly the given ASCII word.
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
