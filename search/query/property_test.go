package query

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"

	_ "dongne/internal/testsize" // fixes the seed of rapid
	"dongne/internal/text"
)

// drawText draws what people and their enemies type.
func drawText(t *rapid.T, label string, most int) string {
	pieces := []string{" ", " ", "(", ")", `"`, `"`, "-", "*", "|", " OR ", " NOT ", " AND ", ",", "/", ".", "'", ":",
		"자전거", "헬멧", "자", "ㅈㅈㄱ", "자전ㄱ", "iPhone", "14", "a", "İ", "ß", "ﬁ", "ｱ", "Ａ", "（", "”", "🚲", "👨‍👩‍👧", "🇰🇷", "é", "e\u0301", "한", "\u202e", "\u200d", "\u0301", "\ufffd", "\x00"}
	return strings.Join(rapid.SliceOfN(rapid.SampledFrom(pieces), 0, most).Draw(t, label), "")
}

// checkPlaces fails unless the leaves hold the patterns of the question, in order, and the nodes are simple.
func checkPlaces(t rapid.TB, q *Query) {
	t.Helper()
	next := 0
	var walk func(n *Node, above Op)
	walk = func(n *Node, above Op) {
		if n.Op == above || (n.Op == And || n.Op == Or) && len(n.Kids) < 2 || n.Op == Not && len(n.Kids) != 1 || (n.Op == Match) != (n.Leaf != nil) {
			t.Fatalf("%v has a node that is not simple", q)
		}
		for _, kid := range n.Kids {
			walk(kid, n.Op)
		}
		if n.Op == Match {
			if n.Leaf.First != next || len(n.Leaf.Patterns) == 0 || !slices.Equal(n.Leaf.Patterns, q.Patterns[next:next+len(n.Leaf.Patterns)]) {
				t.Fatalf("%v: a leaf has not the patterns from %d on", q, next)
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

// checkQuestion fails unless a question is refused with its place, or is simple and written so that it reads as the same.
func checkQuestion(t rapid.TB, question string, mode text.Mode) *Query {
	t.Helper()
	q, err := Parse(question, mode)
	if err != nil {
		if at := (*Error)(nil); !errors.As(err, &at) || at.Column < 1 || at.Column > utf8.RuneCountInString(question)+1 {
			t.Fatalf("Parse(%q): %v", question, err)
		}
		return nil
	}
	checkPlaces(t, q)
	if written := q.String(); len(written) <= QuestionBytesMax {
		if again, err := Parse(written, mode); err != nil || !reflect.DeepEqual(again, q) {
			t.Fatalf("%q, written as %q, reads as %v, %v", question, written, again, err)
		}
	}
	return q
}

// checkSpans fails unless spans are characters of s, in order and apart.
func checkSpans(t rapid.TB, q *Query, s string, spans []Span) {
	t.Helper()
	end := -1
	for _, span := range spans {
		if span.Start <= end || span.End <= span.Start || span.End > len(s) || !utf8.ValidString(s[span.Start:span.End]) {
			t.Fatalf("%v in %q: %v", q, s, spans)
		}
		end = span.End
	}
}

func TestAnything(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		mode := rapid.SampledFrom([]text.Mode{text.Whole, text.Parts, text.Prefix, text.Similar}).Draw(t, "mode")
		if q := checkQuestion(t, drawText(t, "question", 20), mode); q != nil {
			body := drawText(t, "body", 100)
			checkSpans(t, q, body, q.Highlight(body))
		}
	})
}

func FuzzParse(f *testing.F) {
	for _, question := range []string{
		`자전거 OR 킥보드|보드 -(아동용 NOT "접이식 자전거") 헬*`, `27" 모니터 "32`, `((((((`, `****`, `-"-"-"`,
		"10,000원 a.b/c\u200d👨‍👩‍👧", "İ ß ﬁ ｱ （Ａ） e\u0301 \u1112\u1161\u11ab",
	} {
		f.Add(question, question)
	}
	f.Fuzz(func(t *testing.T, question, body string) {
		if q := checkQuestion(t, question, text.Parts); q != nil && utf8.ValidString(body) {
			checkSpans(t, q, body, q.Highlight(body))
		}
	})
}
