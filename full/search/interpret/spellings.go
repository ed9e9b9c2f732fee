package interpret

import (
	"math"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"dongne/full/internal/text"
	"dongne/full/search/query"
)

const (
	maxSpellings = 6 // the number of other spellings that are searched for one word
	maxCompounds = 8 // the number of words that are examined for one short spelling
	minLongRunes = 5 // in a shorter word, another syllable changes the meaning: 스마트폰, 스마트키
)

// equivalents returns queries for the synonyms of a word and for its other spellings.
func (r *rewriter) equivalents(word string) []string {
	all := slices.Clone(r.Synonyms[word])
	for _, other := range r.spellings(word) {
		if !slices.Contains(all, other) {
			all = append(all, other)
		}
	}
	return all
}

// notOneWord matches a phrase that means something else as one word: 2-3 is not 23.
var notOneWord = regexp.MustCompile(`\d\pP\d|[.,/:+&~]`)

// respellJoined adds alternatives for each phrase in the subtree n whose words are joined by
// punctuation, such as t-shirts. It also handles negated phrases. The alternatives are:
//
//   - the phrase as one word (tshirts)
//   - the phrase with another spelling, the singular or the plural of its last word ("t shirt")
func (r *rewriter) respellJoined(n *query.Node) {
	if n == nil {
		return
	}
	for _, child := range n.Children {
		r.respellJoined(child)
	}
	if n.Op != query.Match || n.Leaf.Joined == "" || notOneWord.MatchString(n.Leaf.Joined) {
		return
	}
	typed, words := n.String(), n.Leaf.Words()
	alternatives := []string{strings.Join(words, "")}
	if strings.HasSuffix(typed, "*") {
		alternatives = append(alternatives, alternatives[0]+"*")
	}
	last := text.Compile(words[len(words)-1], text.Parts)
	for _, other := range r.Words.Suggest(last, math.MaxInt) {
		class := last.Match([]byte(other.Value))
		if class >= text.Plural && class != text.Exact && len(alternatives) < maxSpellings {
			words[len(words)-1] = other.Value
			alternatives = append(alternatives, `"`+strings.Join(words, " ")+`"`)
		}
	}
	r.joined[n.Leaf.First] = anyOf(typed, alternatives)
}

// spellings returns queries for the other spellings of a loanword that occur in listings.
func (r *rewriter) spellings(word string) []string {
	var queries []string
	for _, other := range possibleSpellings(text.Stem(word)) {
		switch {
		case len(queries) >= maxSpellings:
			return queries
		case r.frequency(other, text.Parts) == 0:
		case utf8.RuneCountInString(other) > minLoanwordSyllables:
			queries = append(queries, other)
		default:
			queries = append(queries, r.shortSpelling(other)...)
		}
	}
	return queries
}

// usualSpellings returns the much more frequent words that differ from a long Korean word in one
// syllable. It finds spellings that no rule covers, such as 에스프레소 for 액스프레소.
func (r *rewriter) usualSpellings(word string) (usual []string) {
	runes := []rune(word)
	if len(decompose(word)) < minLongRunes {
		return nil
	}
	for _, half := range [][]rune{runes[:len(runes)/2], runes[len(runes)/2:]} {
		for _, other := range r.Words.Suggest(text.Compile(string(half), text.Parts), maxCompounds) {
			frequent := other.Count > 2*r.frequency(word, text.Parts)
			if frequent && differInOneRune(runes, []rune(other.Value)) {
				usual = append(usual, other.Value)
			}
		}
	}
	return usual
}

func differInOneRune(a, b []rune) bool {
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return slices.Equal(a[i+1:], b[i+1:])
		}
	}
	return false
}

// shortSpelling returns queries for a spelling of two syllables. Such a spelling often occurs by
// chance in an unrelated word. For example, 베트 is a spelling of 배트 (a bat), but it also occurs in
// 베트남 (Vietnam).
//
// shortSpelling examines the most frequent words that contain the spelling. If it is a meaningful
// component of all of them, the result is the spelling itself. Otherwise the result has an exact
// query for each word of which it is a meaningful component.
func (r *rewriter) shortSpelling(spelling string) []string {
	words := r.Words.Suggest(text.Compile(spelling, text.Parts), maxCompounds)
	var queries []string
	for _, word := range words {
		if r.isComponent(spelling, word.Value) {
			queries = append(queries, `"`+word.Value+`"`)
		}
	}
	if len(queries) == len(words) {
		return []string{spelling}
	}
	return queries
}

// isComponent reports whether the given part is a meaningful component of the word. That is the
// case if nothing but a particle follows the part, or if another known word follows it. 케익 is a
// component of 생일케익, 케익을 and 케익상자.
func (r *rewriter) isComponent(part, word string) bool {
	_, rest, _ := strings.Cut(word, part)
	if text.Compile(part, text.Parts).Match([]byte(part+rest)) >= text.Inflected {
		return true
	}
	return utf8.RuneCountInString(rest) >= minPieceRunes && r.frequency(rest, text.Whole) > 0
}
