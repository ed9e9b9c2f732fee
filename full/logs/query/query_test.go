package query

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"regexp/syntax"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/testsize"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/line"
)

func mustParse(t testing.TB, text string) *Query {
	t.Helper()
	q, err := Parse(text)
	if err != nil {
		t.Fatalf("Parse(%q): %v", text, err)
	}
	return q
}

// tree prints a query with explicit operators and parentheses.
func tree(n *Node) string {
	if n.Op == All || n.Op == Term {
		return (&Query{n}).String()
	}
	var children []string
	for _, child := range n.Children {
		children = append(children, tree(child))
	}
	return fmt.Sprintf("%s(%s)",
		map[Op]string{And: "and", Or: "or", Not: "not"}[n.Op], strings.Join(children, ", "))
}

func TestGrammar(t *testing.T) {
	// In the expected trees, operators are written as and(…), or(…) and not(…), and terms have
	// their canonical form.
	for _, c := range []struct{ text, want string }{
		{``, `*`},
		{" \t\n\u00a0", `*`},
		{`*`, `*`},
		{`*:*`, `*`},
		{`[* TO *}`, `*`},
		{`level:error AND "connection refused" service:pay* latency_ms:>=500 NOT path:/health`,
			`and(level:error, "connection refused", service:pay*, latency_ms:>=500, not(path:/health))`},

		// Operators, precedence and keywords.
		{`a b OR NOT c d`, `or(and(a, b), and(not(c), d))`},
		{`a OR b AND c`, `or(a, and(b, c))`},
		{`(a OR b) c`, `and(or(a, b), c)`},
		{`a (b (c d)) (e OR (f OR g))`, `and(a, b, c, d, or(e, f, g))`},
		{`-a -b:c -(d e) --f`, `and(not(a), not(b:c), not(and(d, e)), f)`},
		{`NOT NOT a NOT(NOT b) NOT -(NOT c)`, `and(a, b, not(c))`},
		{`a and b or not c to in`, `and(a, and, b, or, not, c, to, in)`},
		{`ORDER NOTE ANDY IN TO x:OR`, `and(order, note, andy, in, to, x:or)`},
		{`AND:x NOT:y IN:z`, `and("AND":x, "NOT":y, "IN":z)`},
		{`a"b c"d(e)f g(h i)`, `and(a, "b c", "d(e)f", g, h, i)`},

		// Field names, and punctuation that is only text.
		{`http.status:503 @timestamp:x x-request-id:y`, `and(http.status:503, @timestamp:x, x-request-id:y)`},
		{`"a name":x a\:name:y "*":z "say \"hi\"":q`, `and("a name":x, "a:name":y, "*":z, "say \"hi\"":q)`},
		{`"level": "error"`, `level:error`},
		{`status:(200 OR 5* OR *) x:(y:1 -2)`, `and(or(status:200, status:5*, status:*), y:1, not(x:2))`},
		{`http://host/a url:http://host/b c:10:30`, `and("http://host/a", url:"http://host/b", c:"10:30")`},
		{`a: //b/* //c`, `and(a: //b/*, //c)`},
		{`path:/transfers/{id}/capture items[0] a~2 x>5`,
			`and(path:"/transfers/{id}/capture", "items[0]", "a~2", "x>5")`},
		{`10.0.0.5 conn-refused user@host Ärger 완료`, `and(10.0.0.5, conn-refused, user@host, ärger, 완료)`},

		// Wildcards, escapes, near phrases and exact values.
		{`*pay p?y pay* *a* a\*b* \-x* /api/*`, `and(*pay, p?y, pay*, *a*, a\*b*, \-x*, /api/*)`},
		{`"pay*" "a \"b\" \\ c\nd\te"`, `and("pay*", "a \"b\" \\ c\nd\te")`},
		{`"a b"~2 a:"c"~0`, `and("a b"~2, a:c)`},
		{`a:="Kim, J." b:=x/y?z=* c:="" d:= e`, `and(a:="Kim, J.", b:="x/y?z=*", c:="", d:=e)`},

		// Comparisons, ranges, lists and unusual characters.
		{`*:</ >"a b"`, `and(*:</, *:>"a b")`},
		{"a \x00 b:\x00 c:IN [\x00]", "and(a, \"\x00\", b:\"\x00\", c:\"\x00\")"},
		{`a:>1 b:>= 2 c:<-3 d:<=2026-03-01T00:00:00Z e:>*`,
			`and(a:>1, b:>=2, c:<"-3", d:<="2026-03-01T00:00:00Z", e:*)`},
		{`a:[1 TO 5} b:{a TO "b c"] c:[* TO 5} d:{5 TO *] e:["TO" TO "*"]`,
			`and(a:[1 TO 5}, b:{a TO "b c"], c:<5, d:>5, e:["TO" TO "*"])`},
		{"\u1112\u1161\u11ab\u1100\u116e? IN [가 \u1100\u1161]", `and(한구?, IN [가 가])`},
		{`a:IN [b, "c d" ,e* "f g"~3] b:IN[c] IN [d e] x:IN [y *]`,
			`and(a:IN [b "c d" e* "f g"~3], b:c, IN [d e], x:*)`},
	} {
		q := mustParse(t, c.text)
		if diff := cmp.Diff(c.want, tree(q.Root)); diff != "" {
			t.Errorf("Parse(%q) mismatch (-want +got):\n%s", c.text, diff)
		}
		if again := mustParse(t, q.String()); !reflect.DeepEqual(again, q) {
			t.Errorf("Parse(%q).String() = %q, which parses as %q, want the same query", c.text, q, again)
		}
	}
}

func TestParseErrors(t *testing.T) {
	for _, c := range []struct {
		text   string
		column int
		want   string
	}{
		{`a AND`, 6, "unexpected end of the query; want a word"},
		{`a OR OR b`, 6, "want a term before OR"},
		{`AND b`, 1, "want a term before AND"},
		{`a NOT`, 6, "unexpected end of the query"},
		{`a (b OR ) c`, 9, "unexpected end of the query"},
		{`a ""`, 3, "empty search term"},
		{`é "a b"~101`, 9, "at most 100"},
		{`a:~"b(" c`, 4, syntax.ErrMissingParen.String()},
		{`a:~"` + strings.Repeat("b", 1001) + `"`, 4, "at most 1000 bytes, but it has 1001"},
		{"한국 \xff", 4, "not valid UTF-8"},

		// Queries that exceed a limit, or are very long.
		{`x *a*b*c*`, 3, "at most 2 *"},
		{strings.Repeat("a?", 51), 1, "at most 100 bytes, but this word has 102"},
		{strings.Repeat("a OR ", 10_000) + "a", 5*MaxWords + 1, "the limit of 1000 words"},
		{strings.Repeat(`"a b c d" `, 1000), 10*MaxWords/4 + 1, "the limit of 1000 words"},
		{"a:IN [" + strings.Repeat("a,", 10_000) + "]", 2*MaxWords + 7, "the limit of 1000 words"},
		{strings.Repeat("a ", 100_000), MaxTextBytes + 1, "at most 65536 bytes, but this query has 200000"},
		{strings.Repeat("NOT ", 10_000), 40_001, "unexpected end of the query"},
		{`x "` + strings.Repeat("a ", 101) + `"`, 3, "at most 100 words, but this phrase has 101"},
		{strings.Repeat("é", 1<<19), MaxTextBytes/2 + 1, "this query has 1048576"},
		{strings.Repeat("(", 10_000) + "a" + strings.Repeat(")", 10_000), MaxDepth + 1,
			"parentheses are nested more than 50"},
		{strings.Repeat("-(", 10_000) + "a" + strings.Repeat(")", 10_000), 2*MaxDepth + 2,
			"parentheses are nested more than 50"},
		{strings.Repeat(`"`, MaxTextBytes-1), 1, "empty search term"},
		{strings.Repeat(`a:`, MaxTextBytes/2), 3, "at most 100 words, but this phrase has 32767"},
	} {
		var syntaxErr *Error
		q, err := Parse(c.text)
		if !errors.As(err, &syntaxErr) {
			t.Errorf("Parse(%.20q…) = %.100s; want column %d: %s", c.text, q, c.column, c.want)
			continue
		}
		if syntaxErr.Column != c.column || !strings.Contains(syntaxErr.Text, c.want) {
			t.Errorf("Parse(%.20q…) = %v, %v; want column %d: %s", c.text, q, err, c.column, c.want)
		}
	}
	const wantText = "column 4: unexpected end of the query; want a word or a quoted phrase"
	if _, err := Parse("NOT"); err.Error() != wantText {
		t.Errorf("Parse(NOT) = %v, want an unexpected end at column 4", err)
	}
}

// kindOf returns the kind and text of a value that is written like JSON, except that strings have
// no escapes.
func kindOf(value string) (line.Kind, []byte) {
	switch value[0] {
	case '"':
		return line.String, []byte(value[1 : len(value)-1])
	case 't':
		return line.True, []byte(value)
	case 'f':
		return line.False, []byte(value)
	case 'n':
		return line.Null, []byte(value)
	case '[', '{':
		return line.Empty, []byte(value)
	}
	return line.Number, []byte(value)
}

func TestMatch(t *testing.T) {
	for _, c := range []struct {
		query                 string
		matching, nonMatching []string
	}{
		{
			query:    `refused`,
			matching: []string{`"refused"`, `"Connection REFUSED."`, `"a/refused"`},
			nonMatching: []string{
				`"refuse"`, `"refuseds"`, `"refused_2"`, `"unrefused"`, `"refusedé"`,
				`"refusede` + "\u0301" + `"`, `""`, `[]`,
			},
		},
		{
			query: `"connection refused"`,
			matching: []string{
				`"connection refused"`, `"x: (Connection ` + "\t" + ` refused) y"`,
				`"connection connection refused"`,
			},
			nonMatching: []string{
				`"connection-refused"`, `"connection was refused"`, `"refused connection"`,
				`"connection"`,
			},
		},
		{
			query:       `"a station"`,
			matching:    []string{`"a station"`},
			nonMatching: []string{`"station"`},
		},
		{
			query: `"connection refused"~0`,
			matching: []string{
				`"connection refused"`, `"x: Connection  (refused) y"`, `"connection-refused"`,
			},
			nonMatching: []string{`"connection was refused"`},
		},
		{
			query:       `conn-refused`,
			matching:    []string{`"conn-refused!"`},
			nonMatching: []string{`"conn refused"`, `"connrefused"`, `"conn"`},
		},
		{
			query:       `"a b c"~2`,
			matching:    []string{`"a b c"`, `"a x b y c"`, `"a x y b c"`, `"a a b x x a b c"`},
			nonMatching: []string{`"a x x b x c"`, `"c b a"`, `"a b"`},
		},
		{
			query:       `한국`,
			matching:    []string{`"한국"`, `"(한국)"`, `"한국어"`, `"한국2"`},
			nonMatching: []string{`"남한국"`, `"한구"`},
		},
		{
			query:       `결제`,
			matching:    []string{`"결제가 실패했습니다"`, `"결제"`},
			nonMatching: []string{`"미결제"`, `"결"`},
		},
		{
			query:       `"결제 실패"`,
			matching:    []string{`"결제가 실패했습니다"`},
			nonMatching: []string{`"결제가 또 실패했습니다"`},
		},
		// The escapes in this and the next cases are the same syllables, decomposed into jamo.
		{
			query:       `하`,
			matching:    []string{`"하나"`, "\"\u1112\u1161\u1102\u1161\""},
			nonMatching: []string{`"한"`, "\"\u1112\u1161\u11ab\""},
		},
		{
			query:       `한국`,
			matching:    []string{"\"\u1112\u1161\u11ab\u1100\u116e\u11a8.jpg\""},
			nonMatching: []string{"\"\u1112\u1161\u11ab\u1100\u116e\""},
		},
		{
			query:       "\u1112\u1161\u11ab\u1100\u116e\u11a8",
			matching:    []string{`"한국"`, "\"\u1112\u1161\u11ab\u1100\u116e\u11a8\""},
			nonMatching: []string{`"한"`},
		},
		{
			query:       "\"가 힣\"~1",
			matching:    []string{`"가 a 힣"`, "\"\u1100\u1161 a \u1112\u1175\u11c2\""},
			nonMatching: []string{"\"\u1100\u1161 \u1112\u1175\""},
		},
		{
			query:       `IN [한* b]`,
			matching:    []string{"\"\u1112\u1161\u11ab\u1100\"", `"한국"`, `"b"`},
			nonMatching: []string{`"하나"`},
		},
		{
			query:       `ärger`,
			matching:    []string{`"ÄRGER"`, `"viel Ärger"`},
			nonMatching: []string{`"arger"`},
		},
		{
			query:       `İstanbul`,
			matching:    []string{`"İSTANBUL"`, `"istanbul"`, `"in İstanbul"`},
			nonMatching: []string{`"ıstanbul"`},
		},
		// U+212A is the Kelvin sign, whose lower case is k.
		{
			query:       `kiki`,
			matching:    []string{"\"\u212aiKİ\""},
			nonMatching: []string{`"kik"`},
		},

		// Wildcards and regular expressions.
		{
			query:       `pay*`,
			matching:    []string{`"pay"`, `"to PAYMENT"`, `"repay pay"`},
			nonMatching: []string{`"repay"`, `"pa"`},
		},
		{
			query:       `*pay`,
			matching:    []string{`"pay"`, `"repay"`},
			nonMatching: []string{`"payment"`},
		},
		{
			query:       `*a*b`,
			matching:    []string{`"ab"`, `"xaxxabab"`},
			nonMatching: []string{`"ba"`, `"abc"`, `"a b"`},
		},
		{
			query:       `p?y`,
			matching:    []string{`"pay"`, `"p한y"`},
			nonMatching: []string{`"py"`, `"paay"`, `"p-y"`, `"pþyy"`},
		},
		{
			query:       `/api/*/x`,
			matching:    []string{`"/api/v1/x"`},
			nonMatching: []string{`"/api/x"`, `"/api/v1/v2/x"`},
		},
		{
			query:       `"pay*"`,
			matching:    []string{`"pay*"`},
			nonMatching: []string{`"pay"`, `"payment"`},
		},
		{
			query:       `*a-b*`,
			matching:    []string{`"a-b"`, `"xa-bx"`},
			nonMatching: []string{`"a b"`},
		},
		{
			query:       `*[err]*`,
			matching:    []string{`"x[ERR]y"`, `"[err]"`},
			nonMatching: []string{`"err"`},
		},
		{
			query:       `~"refus(ed|al)\b.*\d"`,
			matching:    []string{`"xrefusal 5"`, `"refused: 17"`},
			nonMatching: []string{`"Refused 5"`, `"refused"`},
		},
		{
			query:       `~"^[45]0\d$"`,
			matching:    []string{`503`, `"404"`},
			nonMatching: []string{`5031`, `[]`},
		},

		// Numbers and literals.
		{
			query:       `200`,
			matching:    []string{`200`, `"200"`, `"HTTP 200"`},
			nonMatching: []string{`-200`, `200.5`, `2000`, `"2000"`, `2e2`},
		},
		{
			query:       `temp:-5 OR x:-5`,
			matching:    []string{`-5`, `"a -5"`},
			nonMatching: []string{`5`, `"5"`},
		},
		{
			query:       `5*`,
			matching:    []string{`503`, `5`, `5.1e5`, `"503"`},
			nonMatching: []string{`150`, `-5`},
		},
		{
			query:       `1.5`,
			matching:    []string{`1.5`, `"1.5"`},
			nonMatching: []string{`1.50`, `"1 5"`, `15`, `11.5`},
		},
		{
			query:       `true`,
			matching:    []string{`true`, `"True"`, `"so true"`},
			nonMatching: []string{`false`, `null`},
		},
		{
			query:       `null`,
			matching:    []string{`null`},
			nonMatching: []string{`false`, `{}`},
		},

		// Exact values.
		{
			query:       `="Kim, J."`,
			matching:    []string{`"Kim, J."`},
			nonMatching: []string{`"kim, j."`, `"Kim, J. "`, `"Kim J"`},
		},
		{
			query:       `=""`,
			matching:    []string{`""`},
			nonMatching: []string{`" "`, `[]`, `null`},
		},
		{
			query:       `=true`,
			matching:    []string{`true`, `"true"`},
			nonMatching: []string{`"TRUE"`},
		},
		{
			query:       `=200`,
			matching:    []string{`200`, `"200"`},
			nonMatching: []string{`200.0`},
		},
		{
			query:       `=[]`,
			matching:    []string{`"[]"`},
			nonMatching: []string{`[]`},
		},

		// Numeric comparisons and ranges.
		{
			query: `>=500`,
			matching: []string{
				`500`, `500.0`, `5e2`, `0.05E+4`, `1e400`, `"500"`, `"0500"`, `9007199254740993`,
			},
			nonMatching: []string{
				`499.999999999999999999999`, `-500`, `"500 ms"`, `"x"`, `""`, `true`, `null`,
				`[]`, `5e-999999999`,
			},
		},
		{
			query: `>9007199254740992`,
			matching: []string{
				`9007199254740993`, `9007199254740992.1`, `1e1000000000000000000000`,
			},
			nonMatching: []string{`9007199254740992`, `9007199254740992.0`, `9007199254740991`},
		},
		{
			query:       `<1e999999999`,
			matching:    []string{`1`, `9e999999998`, `-1e999999999`, `0e9999999999`},
			nonMatching: []string{`10e999999998`, `1.0e999999999`, `1e1000000000`},
		},
		{
			query:       `<=-0.1`,
			matching:    []string{`-0.1`, `-1e-1`, `-0.10001`, `-1`},
			nonMatching: []string{`-0.09999`, `0`, `-0`, `0.1`},
		},
		{
			query:    `[0 TO 0]`,
			matching: []string{`0`, `-0`, `0.000`, `0e5`, `-0.0e-5`, `"0"`, `"-0"`},
			nonMatching: []string{
				`1e-1000`, `"-"`, `"."`, `"0."`, `".0"`, `"0e"`, `"0e+"`, `"0x0"`, `"0.0.0"`,
				`" 0"`, `"+0"`,
			},
		},
		{
			query:       `{1 TO 2]`,
			matching:    []string{`1.01`, `2`},
			nonMatching: []string{`1`, `2.01`},
		},
		{
			query:       `[1 TO 2}`,
			matching:    []string{`1`, `1.99`},
			nonMatching: []string{`0.99`, `2`},
		},
		{
			query:       `[12.34 TO 12.34]`,
			matching:    []string{`12.34`, `1.234e1`, `1234e-2`, `0.001234e4`},
			nonMatching: []string{`12.3`, `12.345`, `12.33`},
		},

		// Comparisons and ranges of strings.
		{
			query:       `>=2026-03-01T00:00:00Z`,
			matching:    []string{`"2026-03-01T00:00:00Z"`, `"2026-04"`, `"x"`},
			nonMatching: []string{`"2026-02-28T23:59:59Z"`, `3000`, `true`},
		},
		{
			query:       `[2026 TO 2026-12-18}`,
			matching:    []string{`"2026"`, `"2026-12-17T23"`},
			nonMatching: []string{`"2026-12-18"`, `"2025"`, `2026`},
		},
		{
			query:       `[-a TO 5}`,
			matching:    []string{`"0"`},
			nonMatching: []string{`"5"`, `3`},
		},
		{
			query:       `{b TO d}`,
			matching:    []string{`"bb"`, `"c"`},
			nonMatching: []string{`"b"`, `"d"`, `"a"`, `"C"`},
		},

		// Lists. The second one has more than maxLinearPhrases entries.
		{
			query:       `IN [a, "b c" d* 5]`,
			matching:    []string{`"x a"`, `"b c"`, `"dd"`, `5`},
			nonMatching: []string{`"b"`, `"c b"`, `"ad"`, `55`},
		},
		{
			query:       `IN [a b c d e f g h i "j k" l m* 5 n?]`,
			matching:    []string{`"x a"`, `"j j k"`, `"j l"`, `"mm"`, `5`, `"no"`},
			nonMatching: []string{`"j"`, `"k j"`, `"xm"`, `55`, `""`},
		},
	} {
		q := mustParse(t, c.query)
		for want, values := range map[bool][]string{true: c.matching, false: c.nonMatching} {
			for _, value := range values {
				kind, plain := kindOf(value)
				if got := q.MatchRow([]Cell{{"x", kind, plain}}); got != want {
					t.Errorf("query %s: MatchRow(%s) = %v, want %v", c.query, value, got, want)
				}
			}
		}
	}
}

func TestMatchRow(t *testing.T) {
	row := []Cell{
		{"level", line.String, []byte("error")},
		{"tags", line.String, []byte("a")},
		{"tags", line.String, []byte("b")},
		{"http.status", line.Number, []byte("503")},
		{"user", line.Null, []byte("null")},
		{"none", line.Empty, []byte("{}")},
	}
	for text, want := range map[string]bool{
		"":                        true,
		"NOT *":                   false,
		"level:error":             true,
		"error":                   true,
		"msg:error":               false,
		"Level:error":             false,
		"tags:a tags:b":           true,
		"tags:c":                  false,
		`"a b"`:                   false,
		"http.status:>=500":       true,
		"http:503":                false,
		"user:*":                  true,
		"none:*":                  true,
		"missing:*":               false,
		"NOT missing:x":           true,
		"level:info OR user:null": true,
		"level:info OR msg:x":     false,
		"level:error msg:x":       false,
		"NOT (level:error msg:x)": true,
		"none:IN [a]":             false,
	} {
		if got := mustParse(t, text).MatchRow(row); got != want {
			t.Errorf("query %q: MatchRow() = %v, want %v", text, got, want)
		}
	}
}

func TestBuiltQueries(t *testing.T) {
	a, b := mustParse(t, "a").Root, mustParse(t, "b OR c").Root
	joined := Join(Or, Negate(Negate(a)), b, Negate(Join(And)))
	if got, want := tree(joined), "or(a, b, c, not(*))"; got != want {
		t.Errorf("Join() = %s, want %s", got, want)
	}
	row := []Cell{{"app", line.String, []byte("pay")}, {"msg", line.String, []byte("Paid")}}
	for _, test := range []struct {
		node *Node
		want bool
	}{
		{mustParse(t, `*:~"^pay$"`).Root, true},
		{mustParse(t, `*:~"^paid"`).Root, false},
		{mustParse(t, `msg:~"pay"`).Root, false},
		{mustParse(t, `app:~"pay"`).Root, true},
		{Has("app"), true},
		{Has("host"), false},
	} {
		if got := (&Query{test.node}).MatchRow(row); got != test.want {
			t.Errorf("query %s: MatchRow() = %v, want %v", tree(test.node), got, test.want)
		}
	}
}

func TestWords(t *testing.T) {
	// Each query maps to the alternative lists of words that the index is searched for. A nil
	// result means that the index cannot narrow the search.
	for text, want := range map[string][][]string{
		`Refused`:      {{"refused"}},
		`"a b a"~3`:    {{"a", "b"}},
		`/api/v*/x`:    {{"api", "x"}},
		`pay*`:         nil,
		`x:*`:          nil,
		`>5`:           nil,
		`="A, b"`:      {{"a", "b"}},
		`="/"`:         nil,
		`=""`:          nil,
		`IN [a "b c"]`: {{"a"}, {"b", "c"}},
		`IN [a b*]`:    nil,
		`10.5`:         {{"10", "5"}},
	} {
		if leaf := mustParse(t, text).Root.Leaf; !reflect.DeepEqual(leaf.Words(false), leaf.Words(true)) {
			t.Errorf("%q: Words(false) differs from Words(true), want them equal", text)
		}
		var hashes [][]uint32
		for _, words := range want {
			var all []uint32
			for _, word := range words {
				all = append(all, line.Hash([]byte(word)))
			}
			hashes = append(hashes, all)
		}
		if diff := cmp.Diff(hashes, mustParse(t, text).Root.Leaf.Words(true)); diff != "" {
			t.Errorf("Words of %q mismatch (-want +got):\n%s", text, diff)
		}
	}
}

// Without word prefixes in the index, a Hangul word cannot narrow the search, but the other words
// of its phrase can.
func TestWordsOfHangul(t *testing.T) {
	hash := func(word string) uint32 { return line.Hash([]byte(word)) }
	decomposed := decomposeHangul("결제")
	leaf := mustParse(t, `"pay 결제"`).Root.Leaf
	want := [][]uint32{{hash("pay"), hash("결제")}, {hash("pay"), hash(decomposed)}}
	if diff := cmp.Diff(want, leaf.Words(true)); diff != "" {
		t.Errorf("Words(true) (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff([][]uint32{{hash("pay")}}, leaf.Words(false)); diff != "" {
		t.Errorf("Words(false) (-want +got):\n%s", diff)
	}
	long := strings.Repeat("가", 40)
	if got := mustParse(t, long).Root.Leaf.Words(true)[0]; got[0] != hash(long[:3*maxPrefixes]) {
		t.Error("Words() of a long Hangul word is not the hash of its longest indexed prefix")
	}
}

// This test would take minutes if matching backtracked through a long value.
func TestMatchIsFastOnLongValues(t *testing.T) {
	size := testsize.Fewer(1 << 17)
	longWord, manyWords := []byte(strings.Repeat("a", size)), []byte(strings.Repeat("a ", size/2))
	for _, text := range []string{
		strings.Repeat("a", 30_000), strings.Repeat("a", 10_000) + "c" + strings.Repeat("a", 10_000),
		"*" + strings.Repeat("a", 90) + "b*a", "*" + strings.Repeat("?", 97) + "b",
		`"` + strings.Repeat("a ", MaxPhraseWords-1) + `b"~100`, "IN [" + strings.Repeat("a-b ", 50) + "]",
	} {
		q := mustParse(t, text)
		if q.Root.Leaf.Match(line.String, longWord) || q.Root.Leaf.Match(line.String, manyWords) {
			t.Errorf("%.40s… matches, want no match", text)
		}
	}
	colored := append([]byte("b \x1b[0m"), manyWords...)
	near := mustParse(t, `"a b"~1`).Root.Leaf
	allocs := testing.AllocsPerRun(100, func() { near.Match(line.String, colored[:2000]) })
	if allocs > 1 {
		t.Errorf("Match() made %v allocations to remove color codes, want at most 1", allocs)
	}
	digits := append([]byte("1."), bytes.Repeat([]byte("0"), size)...)
	if !mustParse(t, "[1 TO 1]").Root.Leaf.Match(line.Number, digits) ||
		mustParse(t, "{1 TO 2]").Root.Leaf.Match(line.Number, digits) {
		t.Error("1.000… must match [1 TO 1] and not {1 TO 2]")
	}
}

// Any pasted part of a line must find that line.
func TestPastedTextFindsItsLine(t *testing.T) {
	isField := func(name string) bool { return name == "level" || name == "msg" }
	// Each line maps to some parts of it that a user might paste as a query.
	for text, pieces := range map[string][]string{
		`Error: connect ECONNREFUSED 127.0.0.1:5432 at /api/users/17?page=2`: {
			"127.0.0.1:5432", "Error: connect ECONNREFUSED", "Error:", ":5432", "/api/users/17?page=2",
			"users/17?page=2", "?page=2", "5432 at /api/",
		},
		`2026-12-21 10:00:07,123 [main] ERROR Foo - it said "no`: {
			"10:00:07,123", "2026-12-21 10:00:07", "[main]", "[main] ERROR Foo - it",
			`said "no`, `"no`, " - ",
		},
		`kernel[0]: IOThunderboltSwitch<0>(0x0)::listenerCallback - route = 0x0 => ok`: {
			"kernel[0]:", "kernel[0]: IOThunderboltSwitch<0>(0x0)::listenerCallback - route", "<0>",
			"(0x0)::listenerCallback", "route = 0x0 => ok", "=", "=> ok", "(0x0",
		},
		`open C:\Windows\new\temp.dll failed, see \\server\share\*.log`: {
			`C:\Windows\new\temp.dll`, `"C:\Windows\new\temp.dll failed"`, `\new\`,
			`\\server\share`, `C:\`, `\share\`,
		},
		`<tags><id>17</id></tags> -> {"a":[1,2]} sshd(pam_unix)[19939]: x:=5 --verbose ***`: {
			"<tags>", "<id>17</id>", "</id>", "-> ", `{"a":[1,2]}`, "sshd(pam_unix)[19939]:",
			"pam_unix)[19939]: x:=5", "***", "--verbose", "[1,2]", "<id>17 <tags>",
		},
		`GET http://h.kr/a?b=c&d=*&e=(f) 5" disk level:7 a) b`: {
			"http://h.kr/a?b=c&d=*&e=(f)", `5" disk`, "//h.kr/a", "a) b", "&e=(f) ",
		},
	} {
		for _, piece := range pieces {
			q, err := Read(piece, isField)
			if err != nil || !q.MatchRow([]Cell{{"msg", line.String, []byte(text)}}) {
				t.Errorf("Read(%s) = %v, %v, want a query that matches %s", piece, q, err, text)
			}
		}
	}
	// Each text maps to its canonical form. Only level and msg are known fields.
	for text, want := range map[string]string{
		`level:error`:  `level:error`,
		`Level:error`:  `"level:error"`,
		`x:*`:          `x:*`,
		`x:>5`:         `x:>5`,
		`x:(a OR b)`:   `x:a OR x:b`,
		`x:IN [a b]`:   `x:IN [a b]`,
		`x:[1 TO 5]`:   `x:[1 TO 5]`,
		`x:="a b"`:     `x:="a b"`,
		`NOT x:"a b"`:  `NOT x:"a b"`,
		`x: a`:         `"x:" a`,
		`level: error`: `level:error`,
		`level:[info]`: `level:"[info]"`,
		`level:`:       `"level:"`,
	} {
		q, err := Read(text, isField)
		if err != nil || q.String() != want {
			t.Errorf("Read(%s) = %v, %v; want %s", text, q, err, want)
		}
	}
}

func TestColorCodesAreNotPartOfWords(t *testing.T) {
	text := []byte("\x1b[31mFATAL\x1b[0m bank \x1b[1;32mgone\x1b[0m \x1b[2 qcursor hit\x1b[0mrate")
	for q, want := range map[string]bool{
		"fatal":             true,
		"gone":              true,
		`"fatal bank gone"`: true,
		"cursor":            true,
		"hit":               true,
		"rate":              true,
		"31mfatal":          false,
		"0m":                false,
		"m":                 false,
		"1":                 false,
		"32":                false,
		"qcursor":           false,
		`"cursor hitrate"`:  false,
	} {
		parsed, err := Parse(q)
		testcheck.NoError(t, err)
		if got := parsed.MatchRow([]Cell{{"msg", line.String, text}}); got != want {
			t.Errorf("query %s: MatchRow() = %t, want %t", q, got, want)
		}
	}
}

func TestExplainAndSuggest(t *testing.T) {
	for _, c := range []struct {
		text, explained string
		suggestions     []string // nil if they are not compared
	}{
		{`level:err`, `the text "err" in the field level`, []string{`level:*err*`, `err`, `*err*`}},
		{`rc -5`, `the text "rc" in any field, and not (the text "5" in any field)`,
			[]string{`"rc -5"`, `"rc -5"~0`, `*rc* NOT 5`, `rc`}},
		{`a-b "c d"~2`,
			`the text "a-b" in any field, and the words of "c d", with at most 2 other words between them, in any field`, nil},
		{`x:="A" OR y:>5 OR p* OR ~"e+" OR z:*`,
			`exactly "A" in the field x, or a value >5 in the field y, or the pattern p* in any field, or the regular expression e+ in any field, or any value in the field z`, nil},
		{`conn refused`, `the text "conn" in any field, and the text "refused" in any field`,
			[]string{
				`"conn refused"`, `"conn refused"~0`, `*conn* refused`, `conn *refused*`,
				`*conn* *refused*`, `refused`, `conn`, `conn OR refused`,
			}},
	} {
		q := mustParse(t, c.text)
		if diff := cmp.Diff(c.explained, q.Explain()); diff != "" {
			t.Errorf("Explain() of %s (-want +got):\n%s", c.text, diff)
		}
		suggestions := q.Suggest(c.text)
		if diff := cmp.Diff(c.suggestions, suggestions); c.suggestions != nil && diff != "" {
			t.Errorf("Suggest() for %s (-want +got):\n%s", c.text, diff)
		}
		for _, text := range suggestions {
			mustParse(t, text)
		}
	}
}

// TestLongestList checks that the last word of a list is found when all other words in the list
// have the maximum number of spellings.
func TestLongestList(t *testing.T) {
	q := mustParse(t, "IN ["+strings.Repeat("한? ", MaxWords-1)+"last]")
	if !q.Root.Leaf.Match(line.String, []byte("the last")) {
		t.Error(`Match("the last") = false, want true because "last" is in the list`)
	}
}
