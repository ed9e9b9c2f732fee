package text

import (
	"bytes"
	"unicode/utf8"
)

// Mode is how closely a word must match a pattern.
type Mode uint8

// The modes. Nodes exchange their numbers, so add new ones at the end.
const (
	// Whole matches only the word itself, in the same spelling.
	Whole Mode = iota
	// Parts also matches:
	//
	//   - other spellings, singulars and plurals
	//   - longer words that contain the word
	//   - the word with another Korean particle
	//   - words with the typed initial consonants, and partly typed syllables
	//
	// In this mode and the next two, a word with accents does not match a word with different
	// accents.
	Parts
	// Prefix matches words that start with the word, in any spelling.
	Prefix
	// Similar is like Parts, and also matches words with one wrong, missing or extra letter, or
	// with two adjacent letters swapped.
	Similar
	// AfterHangul is like Whole, but a Korean word may be attached in front: 12 matches 프로12.
	AfterHangul
	// BeforeHangul is like Whole, but a Korean word may be attached at the end: 9 matches 9인치.
	BeforeHangul
)

// Class is how well a word matches a pattern.
type Class uint8

// The classes, starting with the least similar.
const (
	None      Class = iota // no match
	Alike                  // one letter differs
	Compound               // the pattern is part of a Latin compound, or is inside the word in another spelling
	Part                   // the pattern is part of the word
	Plural                 // one is the plural of the other
	Respelled              // they differ only in accents, ae/oe/ue spellings or the kind of kana
	Inflected              // they differ by a particle or an attached word, or have the same initials
	Exact
)

// MaxWeakEighths is the highest weight (see Class.Eighths) of a weak match. A match is weak if it
// does not contain the word as it was typed, or contains it only inside a longer Latin word.
// Ranking places weak matches after exact ones.
const MaxWeakEighths = 4

// Eighths returns the weight of one occurrence of a word of this class, in eighths of the weight of
// an exact match.
func (c Class) Eighths() int {
	return [...]int{Alike: 2, Compound: 3, Plural: 4, Respelled: 4, Part: 5, Inflected: 7, Exact: 8}[c]
}

// A Pattern is a compiled query word. It is immutable.
type Pattern struct {
	Word string // folded
	Mode Mode

	query       []byte    // Word without its Korean particle
	accents     accents   // the accents in query
	variants    []variant // for a word with Latin letters or kana, and no Hangul
	forms       []form    // for any other word
	typoLetters []rune    // set only in the mode Similar, if the word is long enough
	keys        [][]uint32
}

// Compile returns the pattern for a folded word.
func Compile(word string, mode Mode) *Pattern {
	p := &Pattern{Word: word, Mode: mode}
	if mode == Whole {
		return p // a dictionary looks up the word itself, so it needs no keys
	}
	query := []byte(word)
	if mode >= AfterHangul {
		p.query = query
		p.keys = literalForm([]rune(word)).keys(mode == BeforeHangul)
		return p
	}
	if mode != Prefix {
		query = stem(query)
	}
	p.query = query
	p.accents = accentsOf(query)
	p.variants = compileVariants(query, mode)
	switch {
	case p.variants != nil:
		p.keys = [][]uint32{variantKeys(p.variants, mode == Prefix)}
	case mode == Prefix:
		p.forms = prefixForms([]rune(word))
	default:
		p.forms = partForms([]rune(string(query)))
	}
	for _, f := range p.forms {
		p.keys = append(p.keys, f.keys(mode == Prefix)...)
	}
	if mode == Similar && (p.variants != nil || len(p.forms) == 1 && p.forms[0].exact()) {
		if all := appendTypoLetters(nil, query); len(all) >= minTypoLetters {
			p.typoLetters = all
			p.keys = append(p.keys, typoKeys(all)...)
		}
	}
	return p
}

// Match returns how well a folded word matches the pattern. It does not allocate.
func (p *Pattern) Match(word []byte) Class {
	class, _, _ := p.find(word)
	return class
}

// Find is like Match, and also returns the byte range of the word that matches. For example, the
// patterns 자전거 and ㅈㅈㄱ both match 자전거 in 전기자전거를.
func (p *Pattern) Find(word []byte) (class Class, start, end int) {
	class, start, end = p.find(word)
	if p.variants != nil && class != None && class != Alike && class != Exact {
		start, end = byteRange(word, start, end)
	}
	return class, start, end
}

// find is like Find, but if a variant matches, the range counts characters of the word's plain
// spelling instead of bytes.
func (p *Pattern) find(word []byte) (class Class, start, end int) {
	if string(word) == p.Word {
		return Exact, 0, len(word)
	}
	if p.Mode >= AfterHangul && p.hasAttachedHangul(word) {
		return Inflected, 0, len(word)
	}
	if p.variants != nil {
		class, start, end = p.findVariant(word)
	}
	for _, f := range p.forms {
		if c, from, to := f.find(word, p.Mode == Prefix); c > class {
			class, start, end = c, from, to
		}
	}
	if class == None && p.typoLetters != nil && p.accents.accept(word) {
		var buf [3 * MaxWordRunes]rune
		if noun := stem(word); withinOneEdit(p.typoLetters, appendTypoLetters(buf[:0], noun)) {
			return Alike, 0, len(noun)
		}
	}
	return class, start, end
}

// hasAttachedHangul reports whether a word is p.Word with Hangul on the side that p.Mode allows.
func (p *Pattern) hasAttachedHangul(word []byte) bool {
	if p.Mode == BeforeHangul {
		return bytes.HasPrefix(word, p.query) && isSyllable(firstRune(word[len(p.query):]))
	}
	before, found := bytes.CutSuffix(word, p.query)
	last, _ := utf8.DecodeLastRune(before)
	return found && isSyllable(last)
}

// endsWithParticle reports whether rest is a Korean particle that can follow a match. matchLength
// is the number of characters in the match, and last is its final character. After a match of one
// syllable, only an unambiguous particle counts. Otherwise 사과 (apple) would be read as 사 with the
// particle 과.
func endsWithParticle(matchLength int, last rune, rest []byte) bool {
	flags := lookupParticle(rest)
	return flags&flagsAfter(last) != 0 && (matchLength > 1 || flags&unambiguous != 0)
}

// continuesWord reports whether the adjacent characters a and b belong to the same number or
// alphabetic word. A match normally cannot start or end between them: 14 is not part of 2014. East
// Asian scripts do not separate words, so a match can start or end at any of their characters.
func continuesWord(a, b rune) bool {
	const firstEastAsian = 0x2e80
	return a != 0 && b != 0 && a < firstEastAsian && b < firstEastAsian && isDigit(a) == isDigit(b)
}

func isDigit(r rune) bool { return r >= '0' && r <= '9' }
