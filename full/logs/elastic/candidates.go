package elastic

import (
	"slices"
	"strings"

	"dongne/full/internal/unicode15"
	"dongne/full/logs/line"
	"dongne/full/logs/query"
)

// This file builds the index queries that select candidate lines, in the language of package query.

// A selector is the path of the field that an index query tests. With the empty selector, the query
// tests all values except timestamps.
type selector string

// term selects the lines that match a term of package query. If the term exceeds a limit of that
// language, it selects every line.
func (s selector) term(term string) *query.Node {
	path := "*"
	if s != "" {
		path = query.Quote(string(s))
	}
	parsed, err := query.Parse(path + ":" + term)
	if err != nil {
		return query.EveryLine()
	}
	return parsed.Root
}

// anyString selects the lines in which the field has a string.
func (s selector) anyString() *query.Node {
	return query.Satisfies(string(s), func(kind line.Kind, _ []byte) bool {
		return kind == line.String
	})
}

func (s selector) equal(text string) *query.Node { return query.Equals(string(s), text) }

// token selects the lines that have the given token of the standard analyzer. A token normally
// consists of one or more whole words of the store's index. A token can also be only part of a
// word, if its script has no spaces or if the analyzer split it at maxTokenRunes. Such a token is
// searched for as a substring.
func (s selector) token(token string) *query.Node {
	class, _ := firstClass(token)
	if class == standalone || class == katakana || class == unspaced || len(token) >= maxTokenRunes {
		return s.substring(token)
	}
	var words []*query.Node
	for _, word := range splitWords(token) {
		words = append(words, s.term(query.Quote(word)))
	}
	return query.AllOf(words...)
}

// substring selects at least the lines with a string that contains the given text, ignoring case.
func (s selector) substring(text string) *query.Node {
	longest := ""
	for _, word := range splitWords(text) {
		if len(word) > len(longest) {
			longest = word
		}
	}
	if longest == "" || strings.ContainsFunc(longest, unicode15.IsMark) {
		return s.anyString()
	}
	return s.term("*" + longest + "*")
}

// splitWords returns the words of a text, as the index defines them.
func splitWords(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return !line.IsWordRune(r) })
}

// matchValues returns a condition that matches a document if at least one of its values passes the
// test. Only the fields for whose path include returns true are tested. The condition is exact,
// because the store runs the same test on its columns.
//
// hint is an index query that narrows the search. It must select at least the lines that match.
// In such a line, each term that the hint requires must match a value that passes the test.
// matchValues may modify the hint.
func matchValues(include func(path string) bool, test func(value) bool, hint *query.Node) *condition {
	accept := func(kind line.Kind, text []byte) bool {
		return test(value{kind: kind, text: string(text)})
	}
	term := hint
	if hint.Op == query.And {
		term = hint.Children[1] // it sees fewer lines than the first operand
	}
	if term.Leaf != nil && term.Leaf.Path == "" {
		// Test only the values that match the term, instead of all values of their lines.
		term.Leaf.Accept = accept
		*term = *query.InFields(term, include)
	} else {
		hint = query.AllOf(hint, query.InFields(query.Satisfies("", accept), include))
	}
	return &condition{
		matches: func(d *document) bool {
			return slices.ContainsFunc(d.layout.paths, func(path string) bool {
				return include(path) && slices.ContainsFunc(d.get(path), test)
			})
		},
		candidates: hint,
		span:       allTime,
		exact:      true,
	}
}
