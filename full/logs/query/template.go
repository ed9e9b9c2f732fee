package query

import "strings"

// TemplateMatcher tests a leaf on a masked text, in which every variable (an ASCII word that
// contains a digit) is replaced by the same placeholder. All variables look alike after masking, so
// a match on a masked text never proves that a variable has a certain value.
type TemplateMatcher struct {
	// Leaf matches the masked form of every ASCII text that the original leaf matches.
	*Leaf
	// Exact is true if the original leaf has no variable and no Accept. Leaf then matches the
	// masked form of a text if and only if the original leaf matches the text itself.
	Exact bool
	// Word is a variable that every matching text contains, in lower case, or "" if there is none.
	Word string
	// WordSuffices is true if every text that contains Word matches.
	WordSuffices bool
}

// TemplateMatcher returns the leaf's matcher for masked texts. The function mask must replace the
// variables in a text with the placeholder. The result is nil if a masked text cannot show whether
// the leaf matches, which is the case for ranges, wildcards and regular expressions.
func (l *Leaf) TemplateMatcher(mask func(text string) string) *TemplateMatcher {
	if l.test != testPhrase && l.test != testEquals {
		return nil
	}
	m := &TemplateMatcher{Leaf: &Leaf{Path: l.Path, test: l.test, low: l.low}, Exact: l.Accept == nil}
	m.low.text = mask(l.low.text)
	for i := range l.phrases {
		ph := &l.phrases[i]
		if hasWildcard(ph.text) {
			return nil
		}
		masked := newPhrase(mask(ph.text))
		masked.near = ph.near
		masked.slop = ph.slop
		masked.isVariant = ph.isVariant
		m.phrases = append(m.phrases, masked)
		if strings.ContainsAny(ph.text, "0123456789") {
			m.Exact = false
		}
		for _, w := range ph.words {
			isVariable := mask(w.pattern) == mask("0")
			if len(l.phrases) == 1 && len(w.pattern) > len(m.Word) && isVariable {
				m.Word = w.pattern
				m.WordSuffices = l.test == testPhrase && w.pattern == ph.text && l.Accept == nil
			}
		}
	}
	m.prepare()
	return m
}
