package query

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"

	_ "dongne/full/internal/testsize" // fixes the seed of rapid
	"dongne/full/internal/text"
)

// drawText generates text from operators, words and unusual Unicode characters.
func drawText(t *rapid.T, label string, maxPieces int) string {
	pieces := []string{" ", " ", "(", ")", `"`, `"`, "-", "*", "|", " OR ", " NOT ", " AND ", ",", "/",
		".", "'", ":",
		"자전거", "헬멧", "자", "ㅈㅈㄱ", "자전ㄱ", "iPhone", "14", "a", "İ", "ß", "ﬁ", "ｱ", "Ａ", "（", "”", "🚲",
		"👨‍👩‍👧", "🇰🇷", "é", "e\u0301", "한", "\u202e", "\u200d", "\u0301", "\ufffd", "\x00"}
	return strings.Join(rapid.SliceOfN(rapid.SampledFrom(pieces), 0, maxPieces).Draw(t, label), "")
}

// checkTreeInvariants fails unless the leaves have the query's patterns in order, and every node
// satisfies the invariants of Node.
func checkTreeInvariants(t rapid.TB, q *Query) {
	t.Helper()
	next := 0
	var walk func(n *Node, parent Op)
	walk = func(n *Node, parent Op) {
		tooFewChildren := (n.Op == And || n.Op == Or) && len(n.Children) < 2
		invalidNot := n.Op == Not && len(n.Children) != 1
		invalidLeaf := (n.Op == Match) != (n.Leaf != nil)
		if n.Op == parent || tooFewChildren || invalidNot || invalidLeaf {
			t.Fatalf("%v has a node that violates the invariants of Node", q)
		}
		for _, child := range n.Children {
			walk(child, n.Op)
		}
		if n.Op == Match {
			if n.Leaf.First != next || len(n.Leaf.Patterns) == 0 ||
				!slices.Equal(n.Leaf.Patterns, q.Patterns[next:next+len(n.Leaf.Patterns)]) {
				t.Fatalf("%v: the next leaf does not have the patterns starting at index %d", q, next)
			}
			next += len(n.Leaf.Patterns)
		}
	}
	if q.Root != nil {
		walk(q.Root, 0)
	}
	if next != len(q.Patterns) {
		t.Fatalf("%v: the leaves have %d of %d patterns", q, next, len(q.Patterns))
	}
}

// checkQuery parses a query, and returns nil if it is rejected. A rejection must have a valid
// column. An accepted query must have a valid tree, and must be unchanged by formatting and parsing
// it again.
func checkQuery(t rapid.TB, input string, mode text.Mode) *Query {
	t.Helper()
	q, err := Parse(input, mode)
	if err != nil {
		syntaxErr, ok := errors.AsType[*Error](err)
		if !ok || syntaxErr.Column < 1 || syntaxErr.Column > utf8.RuneCountInString(input)+1 {
			t.Fatalf("Parse(%q) = %v, want an *Error with a column in the text", input, err)
		}
		return nil
	}
	checkTreeInvariants(t, q)
	if formatted := q.String(); len(formatted) <= MaxQueryBytes {
		if again, err := Parse(formatted, mode); err != nil || !reflect.DeepEqual(again, q) {
			t.Fatalf("%q formats as %q, which parses as %v, %v; want an equal query",
				input, formatted, again, err)
		}
	}
	return q
}

// checkSpans fails unless the spans are ordered, do not touch, and cover complete characters of s.
func checkSpans(t rapid.TB, q *Query, s string, spans []Span) {
	t.Helper()
	end := -1
	for _, span := range spans {
		if span.Start <= end || span.End <= span.Start || span.End > len(s) ||
			!utf8.ValidString(s[span.Start:span.End]) {
			t.Fatalf("Highlight of %v in %q = %v, want ordered, separate spans of complete characters",
				q, s, spans)
		}
		end = span.End
	}
}

func TestRandomQueriesRoundTripAndHighlight(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		mode := rapid.SampledFrom([]text.Mode{text.Whole, text.Parts, text.Prefix, text.Similar}).Draw(t, "mode")
		if q := checkQuery(t, drawText(t, "query", 20), mode); q != nil {
			body := drawText(t, "body", 100)
			checkSpans(t, q, body, q.Highlight(body))
		}
	})
}

func FuzzParse(f *testing.F) {
	for _, input := range []string{
		`자전거 OR 킥보드|보드 -(아동용 NOT "접이식 자전거") 헬*`, `27" 모니터 "32`, `((((((`, `****`, `-"-"-"`,
		"10,000원 a.b/c\u200d👨‍👩‍👧", "İ ß ﬁ ｱ （Ａ） e\u0301 \u1112\u1161\u11ab",
	} {
		f.Add(input, input)
	}
	f.Fuzz(func(t *testing.T, input, body string) {
		if q := checkQuery(t, input, text.Parts); q != nil && utf8.ValidString(body) {
			checkSpans(t, q, body, q.Highlight(body))
		}
	})
}
