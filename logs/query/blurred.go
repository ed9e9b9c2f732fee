package query

import "strings"

// Blurred is the part of a leaf that can be tested on a blurred text: one in which every variable,
// an ASCII word with a digit in it, is replaced by the same placeholder. The placeholder is itself
// such a word, so a match on a blurred text never proves that a variable has a certain value.
type Blurred struct {
	// Leaf matches the blurred form of every ASCII text that the original leaf matches.
	*Leaf
	// Exact is true if the original leaf has no variable. Leaf then matches the blurred form of a
	// text if and only if the original matches the text.
	Exact bool
	// Word is a variable that every matching text contains, in lower case, or "" if there is none.
	Word string
	// Alone is true if every text that contains Word matches.
	Alone bool
}

// Blurred applies blur, the function that blurs texts, to the leaf. It returns nil if a blurred
// text reveals nothing about the leaf, as for ranges, wildcards and regular expressions.
func (l *Leaf) Blurred(blur func(text string) string) *Blurred {
	if l.test != finds && l.test != equals {
		return nil
	}
	b := &Blurred{Leaf: &Leaf{Path: l.Path, test: l.test, low: l.low}, Exact: true}
	b.low.text = blur(l.low.text)
	for i := range l.phrases {
		f := &l.phrases[i]
		if wild(f.text) {
			return nil
		}
		blurred := newPhrase(blur(f.text))
		blurred.near, blurred.slop, blurred.twin = f.near, f.slop, f.twin
		b.phrases = append(b.phrases, blurred)
		if strings.ContainsAny(f.text, "0123456789") {
			b.Exact = false
		}
		for _, w := range f.words {
			if len(l.phrases) == 1 && len(w.pattern) > len(b.Word) && blur(w.pattern) == blur("0") {
				b.Word, b.Alone = w.pattern, l.test == finds && w.pattern == f.text
			}
		}
	}
	b.prepare()
	return b
}
