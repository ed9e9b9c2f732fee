package text

import (
	"slices"
	"unicode/utf8"
)

// A form is a sequence of characters that a matching word contains.
type form []element

// An element matches any character from first to last. It also matches the character other.
type element struct{ first, last, extra rune }

func (e element) exact() bool         { return e.first == e.last && e.extra == e.first }
func (e element) matches(r rune) bool { return r >= e.first && r <= e.last || r == e.extra }

// exact reports whether the form matches only one sequence of characters.
func (f form) exact() bool {
	return !slices.ContainsFunc(f, func(e element) bool { return !e.exact() })
}

// partForms returns the forms that match the characters anywhere in a word. A single consonant
// matches only itself, because too many syllables start with it.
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
// keyboard, the last syllable may still get another vowel (고, 과) or more consonants (다, 달, 닭).
// These syllables are adjacent in Unicode. Its last consonant may also become the first consonant
// of the next syllable (갑, 가방).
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
	if index%finals == 0 {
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
		f[i] = element{r, r, r}
	}
	return f
}

// initialsForm is like literalForm, but a consonant also matches the syllables that start with it.
func initialsForm(runes []rune) form {
	f := literalForm(runes)
	for i, r := range runes {
		if lead := slices.Index(leadJamo[:], r); lead >= 0 {
			first := firstSyllable + rune(lead)*vowels*finals
			f[i] = element{first, first + vowels*finals - 1, r}
		}
	}
	return f
}

// splitConsonantPairs splits consonant pairs into two characters, because a keyboard joins ㄱ and ㅅ into ㄳ.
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

// find returns the first match of the form in a word. If prefix is true, the match must be at the
// start.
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
