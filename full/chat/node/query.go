package node

import (
	"bytes"
	"fmt"
	"regexp"
	"unicode/utf8"

	"dongne/full/internal/text"
)

const maxQueryBytes = 256

var (
	// groupedNumber matches 45,000 and 010-1234-5678, but not a range or list such as 3-4 or 1,2.
	groupedNumber = regexp.MustCompile(`\d([,-]\d{3,})+`)
	// symbolName matches a name such as c++ or c#, whose symbols are not part of any word.
	symbolName = regexp.MustCompile(`\b[a-z][+#]+`)
)

// A searchQuery matches the messages that contain all of its words. It is not safe for concurrent
// use.
type searchQuery struct {
	words       queryWords
	ungrouped   queryWords // the words, with 45,000 written as 45000; nil if the query has no digits
	symbolNames [][]byte   // the matches of symbolName, which a message must contain literally
	folded      []byte     // the normalized text of the message that is being matched
}

// queryWords has one list of patterns for each word of a query. A word matches if any of its
// patterns does.
type queryWords [][]*text.Pattern

// parseQuery parses a search query. As described in package text, each word also matches inside a
// longer word, with a different Korean particle, and by its initial consonants. The last word also
// matches as a prefix, because the user may still be typing it. parseQuery returns ErrInvalidQuery
// if the input is too long, is not UTF-8 or contains no words.
func parseQuery(input string) (*searchQuery, error) {
	if len(input) > maxQueryBytes {
		return nil, fmt.Errorf("%w: q has %d bytes; the limit is %d",
			ErrInvalidQuery, len(input), maxQueryBytes)
	}
	if !utf8.ValidString(input) {
		return nil, fmt.Errorf("%w: q is not valid UTF-8", ErrInvalidQuery)
	}
	folded := text.Fold(nil, input)
	q := &searchQuery{words: compileWords(folded), symbolNames: symbolName.FindAll(folded, -1)}
	if len(q.words) == 0 {
		return nil, fmt.Errorf("%w: q must contain at least one word, got %q", ErrInvalidQuery, input)
	}
	if bytes.ContainsAny(folded, "0123456789") {
		q.ungrouped = compileWords(ungroupNumbers(folded))
	}
	return q, nil
}

// compileWords returns the patterns for the words of a normalized query.
func compileWords(folded []byte) queryWords {
	var words queryWords
	for start, end := text.Next(folded, 0); start < len(folded); start, end = text.Next(folded, end) {
		pattern := text.Compile(string(folded[start:end]), text.Parts)
		words = append(words, []*text.Pattern{pattern})
	}
	if last := len(words) - 1; last >= 0 {
		words[last] = append(words[last], text.Compile(words[last][0].Word, text.Prefix))
	}
	return words
}

// ungroupNumbers returns a copy of a text without the commas and hyphens inside grouped numbers.
// For example, 45,000 becomes 45000.
func ungroupNumbers(folded []byte) []byte {
	return groupedNumber.ReplaceAllFunc(folded, func(number []byte) []byte {
		number = bytes.ReplaceAll(number, []byte(","), nil)
		return bytes.ReplaceAll(number, []byte("-"), nil)
	})
}

// matches reports whether a message contains all words of the query.
func (q *searchQuery) matches(message string) bool {
	q.folded = text.Fold(q.folded[:0], message)
	for _, name := range q.symbolNames {
		if !bytes.Contains(q.folded, name) {
			return false
		}
	}
	if q.words.allIn(q.folded) {
		return true
	}
	return q.ungrouped != nil && q.ungrouped.allIn(ungroupNumbers(q.folded))
}

// allIn reports whether a normalized text has a match for every word.
func (words queryWords) allIn(folded []byte) bool {
	for _, patterns := range words {
		if !matchesAnyWord(folded, patterns) {
			return false
		}
	}
	return true
}

// matchesAnyWord reports whether one of the patterns matches a word of a normalized text.
func matchesAnyWord(folded []byte, patterns []*text.Pattern) bool {
	for start, end := text.Next(folded, 0); start < len(folded); start, end = text.Next(folded, end) {
		for _, p := range patterns {
			if p.Match(folded[start:end]) != text.None {
				return true
			}
		}
	}
	return false
}
