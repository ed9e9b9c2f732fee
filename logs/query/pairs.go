package query

import (
	"unicode"
	"unicode/utf8"

	"dongne/logs/line"
)

// pair is a quote or a parenthesis that another closes. One that is alone is a character like others, as in a piece of a line.
type pair struct {
	end      int  // where the other is
	hasSpace bool // there is white space between them: f(x) is one text, a(b OR c) is not
	nonEmpty bool // there is anything between them
}

// isEscaped says whether a \ takes the meaning from what follows it. Before a letter or digit, as in C:\Users, and at the end it is a character.
func isEscaped(rest string) bool {
	r, n := utf8.DecodeRuneInString(rest)
	return n > 0 && !line.InWord(r)
}

// findPairs returns the pairs of a text by where they begin.
func findPairs(text string) map[int]pair {
	type opened struct{ offset, spaces int }
	var open []opened
	pairs, spaces := map[int]pair{}, 0
	for i := 0; i < len(text); i++ {
		switch r, n := utf8.DecodeRuneInString(text[i:]); {
		case r == '\\' && isEscaped(text[i+1:]):
			i++
		case r == '"':
			if end := closingQuote(text, i); end > 0 {
				pairs[i] = pair{end, true, end > i+1}
				spaces++ // what has a text in quotes is not one word
				i = end
			}
		case r == '(':
			open = append(open, opened{i, spaces})
		case r == ')' && len(open) > 0:
			last := open[len(open)-1]
			open = open[:len(open)-1]
			pairs[last.offset] = pair{i, spaces > last.spaces, i > last.offset+1}
		case unicode.IsSpace(r):
			spaces++
			i += n - 1
		}
	}
	return pairs
}

// closingQuote returns where the quote is that ends a text in quotes; 0: nowhere.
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
