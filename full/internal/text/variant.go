package text

import (
	"bytes"
	"slices"
	"strings"
)

// A variant is a plain spelling that a pattern with Latin letters or kana looks for: the typed
// word, or a singular or plural of it.
type variant struct {
	letters     []rune
	class       Class       // the class of a match in which the variant is the whole word
	positions   positionSet // where it may be part of a compound
	needsUmlaut bool        // the last umlaut marks a plural, so a vowel without one does not match
}

// minLooseLetters is the minimum word length at which a plain vowel matches ae, oe or ue. As a
// result, "kuhlschrank" matches "kuehlschrank", but "pot" does not match "poet".
const minLooseLetters = 5

// compileVariants returns the variants of a folded word, with the word itself first. It returns nil
// if the word contains Hangul, or contains neither Latin letters nor kana.
func compileVariants(word []byte, mode Mode) []variant {
	plain := appendPlain(nil, word)
	hasVariants := slices.ContainsFunc(plain, isLatin) || slices.ContainsFunc(plain, isHiragana)
	if !hasVariants || slices.ContainsFunc(plain, func(r rune) bool { return initialConsonant(r) != 0 }) {
		return nil
	}
	all := []variant{{letters: plain, class: Respelled}}
	if mode == Prefix || slices.ContainsFunc(plain, func(r rune) bool { return !isLatin(r) }) {
		return all
	}
	typed := string(plain)
	all[0].positions = partPositions(typed)
	// The last part of a compound decides whether it is singular or plural, so these variants match
	// only at the end.
	for _, plural := range plurals(typed) {
		plural.class = Plural
		plural.positions = all[0].positions & atEnd
		all = append(all, plural)
	}
	for _, singular := range singulars(typed) {
		v := variant{letters: []rune(singular), class: Plural}
		// If the singular comes from removing -e, -en or -er, it is only a guess, because many
		// singulars have those endings too. A short guess must not match inside compounds.
		// Otherwise "Kette" would become "Kett" and match "Parkett".
		isGuess := strings.HasPrefix(typed, singular) && !strings.HasSuffix(typed, "s")
		if !isGuess || len(v.letters) >= longPartLetters || slices.Contains(shortHeads, singular) {
			v.positions = partPositions(singular) & atEnd
		}
		all = append(all, v)
	}
	return all
}

// findVariant returns the best match of the pattern's variants in a folded word. The range refers
// to the word's plain spelling.
func (p *Pattern) findVariant(word []byte) (class Class, first, limit int) {
	var buf [maxPlainRunes]rune
	plain := appendPlain(buf[:0], word)
	firstLetter := withoutUmlaut(p.variants[0].letters[0]) // all variants start with the same letter
	for start, r := range plain {
		if start > 0 && p.Mode == Prefix {
			break
		}
		if withoutUmlaut(r) != firstLetter {
			continue
		}
		for i := range p.variants {
			c, end := p.matchVariant(&p.variants[i], word, plain, start)
			if c > class {
				class, first, limit = c, start, end
			}
		}
	}
	return class, first, limit
}

// matchVariant matches a variant at plain[start]. It returns the class of the match and its end in
// plain, or None if the variant does not match there.
func (p *Pattern) matchVariant(v *variant, word []byte, plain []rune, start int) (Class, int) {
	typedLetters := len(p.variants[0].letters)
	n, lostUmlaut := v.matchLetters(plain[start:], typedLetters)
	end := start + n
	if n == 0 {
		return None, 0
	}
	if p.accents != 0 {
		from, to := byteRange(word, start, end)
		if !p.accents.accept(word[from:to]) {
			return None, 0
		}
	}
	switch {
	case n == len(plain):
		return p.wholeClass(v, word), end
	case start == 0 && isSyllable(plain[end]):
		_, at := byteRange(word, start, end)
		if endsWithParticle(n, plain[end-1], word[at:]) {
			return p.wholeClass(v, word[:at]), end
		}
	}
	joinsLeft := start > 0 && continuesWord(plain[start-1], plain[start])
	joinsRight := end < len(plain) && continuesWord(plain[end-1], plain[end])
	if p.Mode == Prefix || !joinsLeft && !joinsRight {
		if bytes.Contains(word, p.query) {
			return Part, end
		}
		return Compound, end
	}
	left, right := latinAround(plain, start, end)
	switch {
	case joinsLeft && len(left) == 0, joinsRight && len(right) == 0:
		return None, 0 // the word continues in another alphabet
	case lostUmlaut && typedLetters <= longPartLetters:
		return None, 0 // Tür is not part of Tastatur
	case isCompound(left, plain[start:end], right, v.positions):
		return Compound, end
	}
	return None, 0
}

// wholeClass returns the class of a match in which the variant is the entire word. noun is that
// word without its Korean particle.
func (p *Pattern) wholeClass(v *variant, noun []byte) Class {
	if bytes.Equal(noun, p.query) {
		return Inflected
	}
	return v.class
}

// latinAround returns the Latin letters immediately before and after plain[start:end].
func latinAround(plain []rune, start, end int) (left, right []rune) {
	from, to := start, end
	for from > 0 && isLatin(plain[from-1]) {
		from--
	}
	for to < len(plain) && isLatin(plain[to]) {
		to++
	}
	return plain[from:start], plain[end:to]
}

// matchLetters returns how many characters at the start of a plain spelling match the variant, or 0
// if the spelling does not start with the variant. The result lostUmlaut is true if an umlaut of
// the variant matched a vowel without an umlaut.
func (v *variant) matchLetters(plain []rune, typedLetters int) (n int, lostUmlaut bool) {
	lostLastUmlaut := false
	for i := 0; i < len(v.letters); i++ {
		want := v.letters[i]
		if n == len(plain) || withoutUmlaut(want) != withoutUmlaut(plain[n]) {
			return 0, false
		}
		got := plain[n]
		if takesUmlaut(withoutUmlaut(want)) {
			wantE, gotE := precedesE(v.letters, i), precedesE(plain, n)
			if isUmlaut(want) {
				lostLastUmlaut = !isUmlaut(got) && !gotE
				lostUmlaut = lostUmlaut || lostLastUmlaut
			}
			// Skip the e of ae, oe or ue on one side if the other side spells the umlaut with one
			// letter.
			switch {
			case wantE && !gotE && (isUmlaut(got) || mayBeUmlaut(v.letters, i, typedLetters-1)):
				i++
			case gotE && !wantE && (isUmlaut(want) || mayBeUmlaut(plain, n, typedLetters)):
				n++
			}
		}
		n++
	}
	if v.needsUmlaut && lostLastUmlaut {
		return 0, false
	}
	return n, lostUmlaut
}

func precedesE(letters []rune, i int) bool { return i+1 < len(letters) && letters[i+1] == 'e' }

// mayBeUmlaut reports whether the ae, oe or ue at letters[i] probably stands for an umlaut, in a
// word of the given length. It returns false if the word is short, if the pair is near the end of
// the word ("statues"), or if the pair follows q or a vowel ("Bauer").
func mayBeUmlaut(letters []rune, i, length int) bool {
	if length < minLooseLetters || i+4 > len(letters) {
		return false
	}
	return i == 0 || letters[i-1] != 'q' && !isVowel(letters[i-1])
}
