package text

import (
	"slices"
	"unicode/utf8"
)

// A form is a sequence of characters that a matching word contains. Each of its elements matches
// one character of the word.
type form []element

// An element matches any character in the range from first to last, and also the character extra.
// For example, the element for ㄱ matches the syllables 가 to 깋, and ㄱ itself.
type element struct{ first, last, extra rune }

func (e element) exact() bool         { return e.first == e.last && e.extra == e.first }
func (e element) matches(r rune) bool { return r >= e.first && r <= e.last || r == e.extra }

// exact reports whether the form matches only one sequence of characters.
func (f form) exact() bool {
	return !slices.ContainsFunc(f, func(e element) bool { return !e.exact() })
}

// partForms returns the forms that find the given characters anywhere in a word. A consonant
// normally also matches the syllables that start with it. However, a query that is a single
// consonant matches only that consonant, because it would otherwise match too many words.
func partForms(runes []rune) []form {
	typed := splitConsonantPairs(runes)
	switch {
	case len(typed) == 1:
		return []form{literalForm(runes)}
	case len(typed) > len(runes):
		return []form{initialsForm(typed), literalForm(runes)}
	}
	return []form{initialsForm(typed)}
}

// prefixForms returns the forms that match a word that the user is still typing. On a Korean
// keyboard, the next keystroke can still change the last syllable in two ways:
//
//   - It can add a vowel (고 becomes 과) or a consonant (다 becomes 달, and then 닭). All such syllables
//     follow the typed one in Unicode, so one range covers them.
//   - It can move the syllable's last consonant to a new syllable (갑 becomes 가방).
func prefixForms(runes []rune) []form {
	typed := splitConsonantPairs(runes)
	all := []form{initialsForm(typed)}
	if len(typed) > len(runes) {
		all = append(all, literalForm(runes))
	}
	n := len(runes) - 1
	if n < 0 || !isSyllable(runes[n]) {
		return all
	}
	// Extend the range of the last element to all syllables that more keystrokes can produce.
	last := &all[0][len(typed)-1].last
	index := *last - firstSyllable
	if index%finals == 0 { // the syllable has no final consonant yet
		*last += (vowelExtensions[index/finals%vowels]+1)*finals - 1
		return all
	}
	*last += finalExtensions[index%finals]
	rest, moved := splitLastConsonant(runes[n])
	return append(all, initialsForm(append(splitConsonantPairs(runes[:n]), rest, moved)))
}

// literalForm returns the form that matches exactly these characters.
func literalForm(runes []rune) form {
	f := make(form, len(runes))
	for i, r := range runes {
		f[i] = element{first: r, last: r, extra: r}
	}
	return f
}

// initialsForm is like literalForm, but a consonant also matches the syllables that start with it.
func initialsForm(runes []rune) form {
	f := literalForm(runes)
	for i, r := range runes {
		if lead := slices.Index(leadJamo[:], r); lead >= 0 {
			first := firstSyllable + rune(lead)*vowels*finals
			f[i] = element{first: first, last: first + vowels*finals - 1, extra: r}
		}
	}
	return f
}

// splitConsonantPairs replaces each compound consonant with its two keys. A user who types the
// initials ㄱ and ㅅ gets ㄳ, because the keyboard joins them.
func splitConsonantPairs(runes []rune) []rune {
	typed := make([]rune, 0, len(runes))
	for _, r := range runes {
		if pair, isPair := consonantPairs[r]; isPair {
			typed = append(typed, pair[:]...)
		} else {
			typed = append(typed, r)
		}
	}
	return typed
}

// find returns the class and the byte range of the form's first match in a word. If prefix is true,
// the match must be at the start of the word.
func (f form) find(word []byte, prefix bool) (class Class, start, end int) {
	previous := rune(0)
	for at := 0; at < len(word); {
		r, n := utf8.DecodeRune(word[at:])
		if f[0].matches(r) {
			end, last := f.matchAt(word, at)
			splitsWord := end > 0 &&
				(continuesWord(previous, r) || continuesWord(last, firstRune(word[end:])))
			if end > 0 && (prefix || !splitsWord) {
				if at == 0 && (end == len(word) || endsWithParticle(len(f), last, word[end:])) {
					return Inflected, at, end
				}
				return Part, at, end
			}
		}
		if prefix {
			break
		}
		previous = r
		at += n
	}
	return None, 0, 0
}

// matchAt returns the end and the last character of a match that starts at word[at]. It returns
// zeros if the form does not match there.
func (f form) matchAt(word []byte, at int) (end int, last rune) {
	for _, e := range f {
		r, n := utf8.DecodeRune(word[at:])
		if n == 0 || !e.matches(r) {
			return 0, 0
		}
		at += n
		last = r
	}
	return at, last
}

// firstRune returns the first character of s, or 0 if s is empty.
func firstRune(s []byte) rune {
	if len(s) == 0 {
		return 0
	}
	r, _ := utf8.DecodeRune(s)
	return r
}
