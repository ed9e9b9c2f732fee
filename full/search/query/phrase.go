package query

import (
	"regexp"

	"dongne/full/internal/text"
)

// numberSeparators maps the punctuation between two digits of a query to the text that a listing
// may have in its place. Other punctuation matches any separator, because sellers use / - ~ , : and
// a space for the same list or range.
var numberSeparators = map[string]*regexp.Regexp{
	".": regexp.MustCompile(`^[.,·ㆍ]$`), // 1.5 is 1,5 in German
	"+": regexp.MustCompile(`\+`),
}

var (
	numberPair = regexp.MustCompile(`\d([.+])\d`)
	// dateOrPhone matches a long number, or three numbers. People write these with any separator.
	dateOrPhone = regexp.MustCompile(`\d{4}|\d[-.,~/:+]\d.*[-.,~/:+]\d`)
)

// MatchesText reports whether the leaf matches a folded title or body.
func (l *Leaf) MatchesText(folded []byte) bool {
	for start, end := text.Next(folded, 0); start < end; start, end = text.Next(folded, end) {
		if l.Patterns[0].Match(folded[start:end]) != text.None && l.continuesAt(folded, end) {
			return true
		}
	}
	return false
}

// continuesAt reports whether the leaf's other words follow a first word that ends at the offset.
func (l *Leaf) continuesAt(folded []byte, at int) bool {
	for _, p := range l.Patterns[1:] {
		start, end := text.Next(folded, at)
		if p.Match(folded[start:end]) == text.None {
			return false
		}
		betweenDigits := isDigit(folded[at-1]) && isDigit(folded[start])
		if betweenDigits && l.Separator != nil && !l.Separator.Match(folded[at:start]) {
			return false
		}
		at = end
	}
	return true
}

func isDigit(b byte) bool { return b >= '0' && b <= '9' }
