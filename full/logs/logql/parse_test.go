package logql

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
)

// outline returns the structure of a query as text, in these forms:
//
//	range aggregation    op(query range offset grouping)
//	vector aggregation   op(k grouping operand)
//	binary operation     (left op right)
//	with modifiers       (left op bool matching groupLeft groupRight include right)
//
// A grouping or a matching is printed as {[labels] without}, where without is true or false. The
// modifiers bool, groupLeft and groupRight are printed as true or false too.
func outline(e Expr) string {
	switch e := e.(type) {
	case *Number:
		return fmt.Sprint(e.Value)
	case *Vector:
		return fmt.Sprintf("vector(%v)", e.Value)
	case *LogQuery:
		return fmt.Sprintf("{%d matchers, %d stages}", len(e.Selector), len(e.stages))
	case *RangeAggregation:
		return fmt.Sprintf("%s(%s %v %v %v)", e.Op, outline(e.Query), e.Range, e.Offset, e.Grouping)
	case *VectorAggregation:
		return fmt.Sprintf("%s(%d %v %s)", e.Op, e.K, e.Grouping, outline(e.Operand))
	case *LabelReplace:
		return fmt.Sprintf("replace(%s %s %s %s %s)",
			outline(e.Operand), e.Destination, e.Replacement, e.Source, e.Regexp)
	case *Binary:
		op := e.Op
		if e.Bool || !e.Matching.Without || e.Matching.Labels != nil {
			op += fmt.Sprint(" ", e.Bool, e.Matching, e.GroupLeft, e.GroupRight, e.Include)
		}
		return fmt.Sprintf("(%s %s %s)", outline(e.Left), op, outline(e.Right))
	}
	return "?"
}

func TestParse(t *testing.T) {
	const rate = "rate({1 matchers, 1 stages} 5m0s 0s <nil>)"
	for query, want := range map[string]string{
		`{}`: "{0 matchers, 0 stages}",
		"({a=`b`, 이름!~\"c\",} # note\n | JSON != \"x\" /* note */) // note": "{2 matchers, 2 stages}",

		`rate({a="b"} |= "c" [5m])`:    rate,
		`rate({a="b"}[5m] |= "c")`:     rate,
		`rate(({a="b"} |= "c")[300s])`: rate,
		`RATE((({a="b"} | json[5m])))`: rate,

		`1 + 2 * 3 - 4`:      "((1 + (2 * 3)) - 4)",
		`2 ^ -3 ^ 2 % .5e+1`: "((2 ^ (-3 ^ 2)) % 5)",
		`1-1 > bool 2`:       "((1 - 1) > true {[] true} false false [] 2)",
		`vector(1) or vector(2) unless vector(3) == 4`:   "(vector(1) or (vector(2) unless (vector(3) == 4)))",
		`vector(1) / on (b, a) group_left (c) vector(2)`: "(vector(1) / false {[a b] false} true false [c] vector(2))",
		`vector(1) * ignoring (a) group_right vector(2)`: "(vector(1) * false {[a] true} false true [] vector(2))",

		`topk(3, vector(1)) without (a)`:                    "topk(3 {[a] true} vector(1))",
		`label_replace(vector(1), "a", "$1", "b", "(.)|x")`: "replace(vector(1) a $1 b ^(?:(.)|x)$)",

		// Only a sum passes its grouping to its operand, and only if the operand's function is
		// additive.
		`sum by (a) (rate({}[1h30m] offset -1d))`: "sum(0 {[a] false} " +
			"rate({0 matchers, 0 stages} 1h30m0s -24h0m0s &{[a] false}))",
		`max by (a) (rate({a="b"} |= "c" [5m]))`: "max(0 {[a] false} " + rate + ")",
		`sum(max_over_time({} | unwrap a [1s]))`: "sum(0 {[] false} " +
			"max_over_time({0 matchers, 0 stages} 1s 0s <nil>))",
	} {
		e, err := Parse(query)
		if got := outline(e); got != want {
			t.Errorf("Parse(%s):\n got %s, %v\nwant %s", query, got, err, want)
		}
	}
}

// TestParseExtensions checks queries that Loki rejects, but that earlier releases accepted.
func TestParseExtensions(t *testing.T) {
	for _, query := range []string{
		`{a=~".*"} | pattern "<_> x" | regexp "x" | json t="@time.a-b"`,
		`sum_over_time by (a,) ({} | unwrap b | drop c |= "d" [1.5s])`,
	} {
		compile(t, query)
	}
}

func TestParseErrors(t *testing.T) {
	for _, test := range []struct{ query, want string }{
		{``, "line 1, col 1: expected a stream selector"},
		{`{a="é"} x`, `col 9: expected the end of the query, found "x"`},
		{"{}\n | distinct a", `line 2, col 4: the stage "distinct" is not supported`},
		{`{a=b}`, "col 4: expected a quoted string"},
		{`{a="b"`, `col 7: expected "}"`},
		{`{a=~"\d"}`, "col 5: unterminated string or invalid escape sequence"},
		{`{a=~"a)(b"}`, "col 5: "},
		{`{} | http.status=5`, `col 10: a label name cannot contain "."`},
		{`{} /* a`, "col 4: unterminated comment"},
		{`{} |~ ip("::1")`, "col 4: ip() needs the operator |= or !="},
		{`{} | a = ip("::1-1.1.1.1")`, "col 13: invalid ip("},
		{`{} |> "<a>"`, "col 7: a pattern filter cannot have named captures"},
		{`{} | pattern "<a><_>"`, "col 14: the captures <a><_> need some text"},
		{`{} | regexp "(?P<a>.)(?P<a>.)"`, `col 13: the capture "a" appears twice`},
		{`{} | json a="b[x]"`, "col 13: invalid JSON path"},
		{`{} | logfmt --lax`, `col 13: the flag "--lax" is not supported`},
		{`{} | a > 5x`, "col 10: expected a number, a duration"},
		{`{} | a > "5"`, "col 8: expected =, !=, =~ or !~"},
		{`{} | line_format "{{env .a}}"`, `col 18: invalid template: line:1: function "env" not defined`},
		{`{} | line_format "{{template \"line\"}}"`, "col 18: the template action template is not supported"},
		{`{} | line_format "{{define \"a\"}}{{end}}"`, "col 18: the template actions define and block"},
		{`{} | label_format a=b, a=c`, `col 24: label_format sets "a" twice`},
		{`{} | label_format __error__=b`, "col 19: label_format cannot set __error__"},
		{`{} | unwrap a`, "col 6: unwrap is allowed only once, inside a function"},
		{`{}[5m]`, "col 3: a range is allowed only inside a function"},
		{`{} > 1`, `col 4: ">" needs a metric query`},
		{`sum({})`, `col 1: "sum" needs a metric query`},
		{`rate({})`, "col 8: expected a range"},
		{`rate({}[5])`, "col 9: expected a duration"},
		{`rate({}[0s])`, "col 9: the range must be positive"},
		{`rate({}[5m:1m])`, "col 11: subqueries are not supported"},
		{`rate({}[5m]) by (a)`, "col 1: rate does not accept by"},
		{`rate({} | unwrap int(a) [5m])`, `col 18: the conversion "int" is not supported`},
		{`avg_over_time({}[5m])`, "col 1: avg_over_time needs a value"},
		{`count_over_time({} | unwrap a [5m])`, "col 1: count_over_time does not accept unwrap"},
		{`quantile_over_time(95, {} | unwrap a [5m])`, "col 20: quantile_over_time needs a quantile"},
		{`topk(0, vector(1))`, "col 6: topk needs a positive integer"},
		{`sort by (a) (vector(1))`, "col 1: sort does not accept by"},
		{`1 + clamp_min(vector(1), 0)`, `col 5: the function "clamp_min" is not supported`},
		{`vector(1) or 1 + 1`, `col 11: "or" does not accept a number`},

		{strings.Repeat("(", 60), "col 51: parentheses are nested more than 50"},
		{"{} | " + strings.Repeat("(", 60), "nested more than 50"},
		{strings.Repeat("1^", 600), "more than 500 operands"},
		{"{}" + strings.Repeat(`|~ "x{1000}"`, 300), "the regular expressions are too large"},
		{strings.Repeat(" ", maxQueryBytes+1), "the limit is 131072"},
	} {
		if _, err := Parse(test.query); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("Parse(%.60s):\n got %v\nwant %s", test.query, err, test.want)
		}
	}
}

func TestParseDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{ // 0 if it is invalid
		"1w2d3h": 219 * time.Hour, "-1.5s": -1500 * time.Millisecond, "1m1ms": 60001 * time.Millisecond,
		"100y": maxDuration, "100y1s": 0, "99999y": 0, "": 0, "5": 0, "1.2.3s": 0, "1s ": 0,
	} {
		if got, ok := ParseDuration(text); got != want || ok != (want != 0) {
			t.Errorf("ParseDuration(%q) = %v, %v; want %v", text, got, ok, want)
		}
	}
}

// FuzzQuery checks that Parse returns either a query or an *Error for any text, and that a valid
// query can run on any line without a panic.
func FuzzQuery(f *testing.F) {
	f.Add(`topk(2, sum by (a) (rate({b!~"e"} |= "f" or "g" | json | k >= 5, (l="m") [5m] offset 1h))) / -2`,
		`{"f":{"k":"\u00e9"},"k":[5]}`)
	f.Add(`max_over_time({} | logfmt --strict | keep a, b=~"c" | unwrap bytes(a) | a < 1MB [1s]) by (b)`,
		`a=1kB b="c\n"`)
	f.Add("{} | unpack | json a=`b[0]` | label_format c=a, d=`{{range $i := 2}}{{add $i $.a}}{{end}}`",
		`{"_entry":"{\"b\":[1]}"}`)
	f.Add("{} |> `<_> <_>` != ip(`::1`) | pattern `<a> <b>` | regexp `(?P<c>.)` | decolorize", "a ::2")
	f.Fuzz(func(t *testing.T, query, text string) {
		e, err := Parse(query)
		if _, ok := errors.AsType[*Error](err); (e == nil) != ok {
			t.Fatalf("Parse returned %v, %v; want either an expression or an *Error", e, err)
		}
		if p := firstPipeline(e); p != nil {
			checkConditions(t, p, newEntry(text))
		}
	})
}
