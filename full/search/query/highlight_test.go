package query

import (
	"strings"
	"testing"

	"dongne/full/internal/text"
)

// marked returns s with brackets around the spans.
func marked(s string, spans []Span) string {
	var b strings.Builder
	end := 0
	for _, span := range spans {
		b.WriteString(s[end:span.Start] + "[" + s[span.Start:span.End] + "]")
		end = span.End
	}
	return b.String() + s[end:]
}

func TestHighlight(t *testing.T) {
	// In each case, input is the query. The field want is the text to search, with brackets around
	// the expected highlights.
	for _, c := range []struct{ input, want string }{
		{"자전거", "[자전거] 팝니다, 새 [자전거]."},
		{"자전거", "삼천리[자전거]보관대"},
		{"천리 자전거", "삼[천리자전거]"}, // two parts that touch
		{"삼 자전거", "[삼]천리[자전거]"},
		{"IPHONE", "새 [iPhone]"},
		{"iph*", "새 [iPH]ONE14"},
		{"자전거", "[자전거가] 낡아서"},
		{"ㅈㅈㄱ", "[전기자전거]"},
		{"fussball", "[Fußbälle] und Kinder[fußball]schuhe"},
		{"リンゴ", "青[りんご]ジュース"},
		{"เก*", "[เก้]าอี้"}, // the tone mark stays with its letter
		{`-헬멧 OR "새 자전거" -(장갑 -팝니다)`, "[새] 헬멧과 [자전거] 장갑 팝니다"},
		{"", "자전거"},
		{"-자전거", "자전거"},
		{"자전거", ""},
	} {
		s := strings.NewReplacer("[", "", "]", "").Replace(c.want)
		if got := marked(s, mustParse(t, c.input, text.Parts).Highlight(s)); got != c.want {
			t.Errorf("Highlight of %q: %s, want %s", c.input, got, c.want)
		}
	}
}
