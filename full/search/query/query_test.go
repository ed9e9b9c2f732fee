package query

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/text"
)

func mustParse(t testing.TB, input string, mode text.Mode) *Query {
	t.Helper()
	q, err := Parse(input, mode)
	if err != nil {
		t.Fatalf("Parse(%q): %v", input, err)
	}
	return q
}

// formatTree formats a syntax tree in prefix notation.
func formatTree(n *Node) string {
	if n == nil {
		return ""
	}
	if n.Op == Match {
		return (&Query{Root: n}).String()
	}
	var children []string
	for _, child := range n.Children {
		children = append(children, formatTree(child))
	}
	return fmt.Sprintf("%s(%s)",
		map[Op]string{And: "and", Or: "or", Not: "not"}[n.Op], strings.Join(children, ", "))
}

func TestParseGrammar(t *testing.T) {
	for _, c := range []struct{ input, want string }{
		{``, ``},
		{" \t\n\u00a0\u3000", ``},
		{`자전거`, `자전거`},
		{`자전거 헬멧`, `and(자전거, 헬멧)`},
		{`자전거 AND 헬멧`, `and(자전거, 헬멧)`},
		{`자전거 OR 킥보드|보드`, `or(자전거, 킥보드, 보드)`},
		{`a b OR c NOT d`, `or(and(a, b), and(c, not(d)))`},
		{`(a OR b) c`, `and(or(a, b), c)`},
		{`a (b (c d)) (e OR (f OR g))`, `and(a, b, c, d, or(e, f, g))`},
		{`-a -(b c) NOT -d NOT NOT e -"f g"`, `and(not(a), not(and(b, c)), d, e, not("f g"))`},
		{`-자전거`, `not(자전거)`},
		{`"접이식 자전거" "헬멧"`, `and("접이식 자전거", "헬멧")`},
		{`자전* 헬*멧`, `and(자전*, "헬 멧")`},
		{`and or not`, `and(and, or, not)`},

		// Pasted text with stray punctuation.
		{`자전거 " ( - * ** !? 헬멧`, `and(자전거, 헬멧)`},
		{`(자전거 헬멧`, `and(자전거, 헬멧)`},
		{`자전거) 헬멧 ()`, `and(자전거, 헬멧)`},
		{`자전거(새것) :) ^^`, `and(자전거, 새것)`},
		{`27" 모니터 32"`, `and(27, 모니터, 32)`},
		{`"27" 모니터`, `and("27", 모니터)`},
		{`자전거"빨간 색"`, `and(자전거, "빨간 색")`},
		{`"자전거 헬`, `and(자전거, 헬)`},
		{`*급처* **급처** --급처-- 급처**`, `and(급처, 급처, 급처, 급처*)`},
		{`->자전거 - 헬멧 -" 장갑`, `and(자전거, 헬멧, 장갑)`},
		{`아이폰-14 a.b`, `and(아이폰-14, a.b)`},
		{`냉장고,세탁기/건조기·TV, 책`, `and(냉장고, 세탁기, 건조기, tv, 책)`},
		{`10,000원 1/2`, `and(10,000원, 1/2)`},
		{`（자전거｜킥보드） －아동용 “접이식 자전거”`, `and(or(자전거, 킥보드), not(아동용), "접이식 자전거")`},

		// Incomplete queries, as they occur while typing.
		{`OR`, `or`},
		{`NOT`, `not`},
		{`OR NOT`, `and(or, not)`},
		{`삼성 NOT`, `삼성`},
		{`삼성 OR`, `삼성`},
		{`| OR 삼성 OR OR LG ||`, `or(삼성, lg)`},
		{`삼성 (`, `삼성`},
		{`삼성 -`, `삼성`},
		{`NOT () 삼성`, `not(삼성)`},
	} {
		q := mustParse(t, c.input, text.Parts)
		if got := formatTree(q.Root); got != c.want {
			t.Errorf("Parse(%q) = %s, want %s", c.input, got, c.want)
		}
	}
}

func TestParseErrors(t *testing.T) {
	// Each Error has the expected column and message.
	for _, c := range []struct {
		input string
		want  Error
	}{
		{`****`, Error{1, "the query has no words, only punctuation or symbols"}},
		{` "" `, Error{1, "the query has no words, only punctuation or symbols"}},
		{"자전거 \xed\xa0\x80", Error{5, "the byte 0xed is not valid UTF-8"}},
		{strings.Repeat("가 ", MaxPatterns) + "나", Error{65, "the query exceeds the limit of 32 words"}},
		{`"` + strings.Repeat("가 ", MaxPatterns+1) + `"`, Error{1, "the query exceeds the limit of 32 words"}},
		{"가" + strings.Repeat("(", MaxDepth+1) + "나", Error{22, "parentheses are nested more than 20 levels deep"}},
		{strings.Repeat("가", 1<<20), Error{1, "the query is 3145728 bytes long, which exceeds the limit of 2000"}},
	} {
		_, err := Parse(c.input, text.Parts)
		var got *Error
		if !errors.As(err, &got) || *got != c.want {
			t.Errorf("Parse(%.40q): %v, want %v", c.input, err, &c.want)
		}
	}
	mustParse(t, strings.Repeat("가 ", MaxPatterns), text.Parts)
	mustParse(t, strings.Repeat("(", MaxDepth)+"나", text.Parts)
}

func TestPatternModesWantedAndReworded(t *testing.T) {
	got := map[string]text.Mode{}
	q := mustParse(t, `한 두* "세" "네 다" 여섯-일곱 -여덟`, text.Parts)
	for _, p := range q.Patterns {
		got[p.Word] = p.Mode
	}
	want := map[string]text.Mode{
		"한": text.Parts, "두": text.Prefix, "세": text.Whole, "네": text.Whole,
		"다": text.Whole, "여섯": text.AfterHangul, "일곱": text.BeforeHangul, "여덟": text.Parts,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("modes (-want +got):\n%s", diff)
	}

	// The last pattern, with index 7, is negated.
	if diff := cmp.Diff([]int{0, 1, 2, 3, 4, 5, 6}, q.PositivePatterns()); diff != "" {
		t.Errorf("PositivePatterns() (-want +got):\n%s", diff)
	}
	checkTreeInvariants(t, q)
	const reworded = `아 하나 둘* "세" "네 다" 여섯-일곱 -여덟`
	if got := q.Reworded(map[int]string{0: "아 하나", 1: "둘*"}); got != reworded {
		t.Errorf("Reworded: %s, want %s", got, reworded)
	}

}

func TestPlain(t *testing.T) {
	for input, want := range map[string]bool{
		"자전거": true, "빨간 자전거": true, "빨간 (자전* 헬멧)": true,
		"": false, `"자전거"`: false, `빨간 "자전거 헬멧"`: false, "자전거 OR 헬멧": false, "빨간 (자전거 OR 헬멧)": false,
		"자전거 -헬멧": false, "-헬멧": false,
	} {
		q, err := Parse(input, text.Parts)
		if err != nil || q.Plain() != want {
			t.Errorf("Plain(%q) = %t, %v; want %t", input, q.Plain(), err, want)
		}
	}
}
