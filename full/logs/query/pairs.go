package query

import (
	"unicode"
	"unicode/utf8"

	"dongne/full/logs/line"
)

// pair describes an opening quote or parenthesis that has a matching closing one. A quote or
// parenthesis without a match is an ordinary character, because a pasted part of a line may contain
// one.
type pair struct {
	end      int  // the offset of the closing character
	hasSpace bool // the pair encloses whitespace, so a(b OR c) is not one word like f(x)
	nonEmpty bool
}

// isEscaped reports whether a backslash escapes the next character. rest is the text after the
// backslash. Before a letter or digit, as in C:\Users, and at the end of the text, a backslash is
// literal.
func isEscaped(rest string) bool {
	r, n := utf8.DecodeRuneInString(rest)
	return n > 0 && !line.IsWordRune(r)
}

// findPairs returns the pairs in a text, by the offset of their opening character.
func findPairs(text string) map[int]pair {
	type opened struct{ offset, spaces int } // a parenthesis, and the number of spaces before it
	var open []opened
	pairs, spaces := map[int]pair{}, 0
	for i := 0; i < len(text); i++ {
		switch r, n := utf8.DecodeRuneInString(text[i:]); {
		case r == '\\' && isEscaped(text[i+1:]):
			i++
		case r == '"':
			if end := closingQuote(text, i); end > 0 {
				pairs[i] = pair{end: end, hasSpace: true, nonEmpty: end > i+1}
				spaces++ // a group that contains quoted text is not one word
				i = end
			}
		case r == '(':
			open = append(open, opened{i, spaces})
		case r == ')' && len(open) > 0:
			last := open[len(open)-1]
			open = open[:len(open)-1]
			pairs[last.offset] = pair{end: i, hasSpace: spaces > last.spaces, nonEmpty: i > last.offset+1}
		case unicode.IsSpace(r):
			spaces++
			i += n - 1
		}
	}
	return pairs
}

// closingQuote returns the offset of the quote that closes the one at start, or 0 if there is none.
func closingQuote(text string, start int) int {
	for i := start + 1; i < len(text); i++ {
		switch text[i] {
		case '\\':
			i++
		case '"':
			return i
		}
	}
	return 0
}
