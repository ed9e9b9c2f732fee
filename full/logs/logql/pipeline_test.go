package logql

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/testutil/testcheck"
)

// The expected values in this package follow https://grafana.com/docs/loki/latest/query/, or the
// Loki source file that the tested code cites.

var testEnv = Env{
	Now: time.Date(2026, 3, 4, 5, 6, 7, 0, time.UTC),
	LoadLocation: func(name string) (*time.Location, error) {
		if name != "Asia/Seoul" {
			return nil, fmt.Errorf("unknown zone %q", name)
		}
		return time.FixedZone("KST", 9*3600), nil
	},
}

// parseLabels parses a list such as "a=1 b=2".
func parseLabels(list string) (labels []Label) {
	for pair := range strings.FieldsSeq(list) {
		name, value, _ := strings.Cut(pair, "=")
		labels = append(labels, Label{[]byte(name), []byte(value)})
	}
	return labels
}

// newEntry returns an entry of the stream {job="api"}.
func newEntry(text string) *Entry {
	return &Entry{Time: 1_700_000_000_123_000_000, Text: []byte(text), Labels: parseLabels("job=api")}
}

// firstPipeline returns the pipeline of a log query, or of the first range aggregation in a metric
// query. It returns nil if it finds neither.
func firstPipeline(e Expr) *Pipeline {
	switch e := e.(type) {
	case *LogQuery:
		return NewPipeline(e, testEnv)
	case *RangeAggregation:
		return NewSampler(e, testEnv)
	case *VectorAggregation:
		return firstPipeline(e.Operand)
	case *LabelReplace:
		return firstPipeline(e.Operand)
	case *Binary:
		return firstPipeline(e.Left)
	}
	return nil
}

func compile(t testing.TB, query string) *Pipeline {
	t.Helper()
	e, err := Parse(query)
	if err != nil {
		t.Fatalf("Parse(%q) failed: %v", query, err)
	}
	return firstPipeline(e)
}

// describeResult runs a query on an entry, and returns one of these results:
//
//   - the start of the error message, if Process fails
//   - "dropped", if the query does not keep the entry
//   - the labels as name=value, without __error_details__. For a metric query, the sample's value
//     follows them.
func describeResult(t *testing.T, query string, e *Entry) string {
	t.Helper()
	p := compile(t, query)
	// Process another entry first, to check that none of its state affects the result.
	p.Process(newEntry(`{"left":"over" a=b`))
	keep, err := p.Process(e)
	if err != nil {
		message, _, _ := strings.Cut(err.Error(), " for series")
		return message
	}
	if !keep {
		return "dropped"
	}
	var parts []string
	for _, l := range p.Labels() {
		if string(l.Name) != errorDetailsLabel {
			parts = append(parts, fmt.Sprintf("%s=%s", l.Name, l.Value))
		}
	}
	if p.aggregation != nil {
		parts = append(parts, fmt.Sprint(p.Value()))
	}
	return strings.Join(parts, " ")
}

func TestParsers(t *testing.T) {
	for _, c := range []struct{ stages, text, want string }{
		{`| json`, `{"a":"x","b":{"c.d":1.50,"e":{"f":true}},"g":[1],"h":null,"i":""}`,
			"a=x b_c_d=1.50 b_e_f=true i= job=api"},
		{`| json`, ` { "1st" : "\u00e9\ud83d\ude00\"" , " é x ":-1 } tail`, `_1st=é😀" __x=-1 job=api`},
		{`| json`, `{"job":"cron","a":1,"a":2}`, "a=1 job=api job_extracted=cron"},
		{`| json`, "{\"a\":\"x\xffy\",\"b\":\"\\q\"}", "a=x y b= job=api"},
		{`| json`, `{"a":"\\u\ud83d!","b":"\u00g0","c":"\u12"}`, `a=\u ! b= c= job=api`},
		{`| json`, `{"a":1,"b":"cut`, "__error__=JSONParserErr a=1 job=api"},
		{`| json`, `[1]`, "__error__=JSONParserErr job=api"},
		{`| json`, ``, "__error__=JSONParserErr job=api"},
		{`| json | __error__=""`, `text`, "dropped"},
		{`| json | drop __error__`, `text`, "job=api"},
		{`| json`, strings.Repeat(`{"a":`, 200) + "1" + strings.Repeat("}", 200),
			"__error__=JSONParserErr job=api"},
		{`| json first="s[1]", agent="h[\"User-Agent\"]", h, none="x.y"`,
			`{"s":[0,"b"],"h":{"User-Agent":"curl"},"z":1}`,
			`agent=curl first=b h={"User-Agent":"curl"} job=api none=`},
		{`| json job="[0].n", list="[1]"`, `[{"n":7},[1, 2]]`, "job=api job_extracted=7 list=[1, 2]"},
		{`| json a`, `a=1`, "__error__=JSONParserErr job=api"},
		{`| json | line_format "{{.log}}" | json`, `{"log":"{\"n\":1,\"s\":\"in\"}","s":"out"}`,
			`job=api log={"n":1,"s":"in"} n=1 s=out`},

		{`| logfmt`, `done at=info msg="a \"b\"" x.y=/p empty= job=cron at=again`,
			`at=info job=api job_extracted=cron msg=a "b" x_y=/p`},
		{`| logfmt --keep-empty`, `done a= b=1`, "a= b=1 done= job=api"},
		{`| logfmt`, `a=1 =2 b=c=d e"f=3 g=4 h="cut`, "a=1 g=4 job=api"},
		{`| logfmt --strict`, `a=1 b=c=d g=4`, "__error__=LogfmtParserErr a=1 job=api"},
		{`| logfmt --strict host, ip="fwd", none`, `host=h fwd="1.2.3.4" z=1`,
			"host=h ip=1.2.3.4 job=api none="},
		{`| logfmt job`, `job=cron`, "job=api job_extracted=cron"},

		{`| pattern "<ip> - <_> [<at>] <rest>"`, `::1 - bob [noon] a b`, "at=noon ip=::1 job=api rest=a b"},
		{`| pattern "GET <path> "`, `x GET /a b`, "job=api"},
		{`| pattern "<a>,<b>;<c>"`, `1,2`, "a=1 b=2 job=api"},
		{`| pattern "<<job>> <1>"`, `<x> <1>`, "job=api job_extracted=x"},
		{"| regexp `from (?P<host>\\S+)( port (?P<port>\\d+))?`", `login from h`, "host=h job=api port="},
		{"| regexp `from (?P<host>\\S+)`", `logout`, "job=api"},
		{`| unpack | logfmt`, `{"pod":"p","n":1,"_entry":"a=\"b\""}`, "a=b job=api pod=p"},
		{`| unpack`, `{"pod":"p"}`, "job=api"},
		{`| unpack`, `text`, "__error__=JSONParserErr job=api"},

		{`| logfmt | drop a, b="1", c=~"x.*", job`, `a=1 b=2 c=xy`, "b=2"},
		{`| logfmt | keep a, b="1", c!=""`, `a=1 b=2 c=3 d=4`, "a=1 c=3"},
		{`| json | keep a`, `text`, "__error__=JSONParserErr"},
		{`| logfmt | label_format b=a, job="{{.b}}!", c="{{.job}}", d=none`, `a=1`, "b=1 c=api job=1!"},
		{`| label_format a="{{div 1 0}}", b="2"`, ``, "__error__=TemplateFormatErr b=2 job=api"},
	} {
		if got := describeResult(t, `{job="api"} `+c.stages, newEntry(c.text)); got != c.want {
			t.Errorf("%s on %q:\n got %s\nwant %s", c.stages, c.text, got, c.want)
		}
	}
}

func TestFilters(t *testing.T) {
	const text = `GET /api/users status=500 took=1.5s size=2KiB ip=192.0.2.17 v6=2001:db8::5 word=abc`
	// Each value is true if the stages keep the line.
	for stages, want := range map[string]bool{
		`|= "status=5"`: true, `|= "get"`: false, `|= ""`: true, `!= ""`: false, `|= "job"`: false,
		`|= "x" or "GET"`: true, `!= "x" or "GET"`: false, `!= "x" or "y" |= "GET"`: true,
		`|~ "api/.s"`: true, `|~ "^api"`: false, `|~ "(?i)post|get"`: true, `!~ "5\\d\\d"`: false,
		`|> "GET <_> status=<_>"`: true, `|> "<_> status=500"`: false, `|> "<_>GET<_>"`: false,
		`!> "<_> word=abc"`: false, `|> ""`: false,
		`|= ip("192.0.2.0/24")`: true, `|= ip("192.0.2.1")`: false, `!= ip("2001:db8::/32")`: false,
		`|= ip("192.0.2.9-192.0.2.17")`:     true,
		`| line_format "{{.job}}" |= "GET"`: false, `| line_format "{{.job}}" |= "api"`: true,

		`| logfmt | word="abc"`: true, `| logfmt | word=~"b"`: false, `| logfmt | word=~"a.c|x"`: true,
		`| logfmt | word=~"x|ab"`: false, `| logfmt | word!~".+"`: false, `| word="abc" | logfmt`: false,
		`| none=""`: true, `| none!="x"`: true, `| none=~".*"`: true, `| none != 1`: false,
		`| logfmt | status == 500`: true, `| logfmt | status > 5e2`: false, `| logfmt | status >= -.5`: true,
		`| logfmt | took > 1s500ms`: false, `| logfmt | took = 1500ms`: true, `| logfmt | took < 1d`: true,
		`| logfmt | size > 2KB`: true, `| logfmt | size <= 2047B`: false,
		`| logfmt | word > 1`: true, `| logfmt | word > 1 | __error__=""`: false,
		`| logfmt | status > 1s | __error__="LabelFilterErr"`: true,
		`| logfmt | ip = ip("192.0.2.16/28")`:                 true,
		`| logfmt | v6 != ip("2001:db8::5")`:                  false,
		`| logfmt | status=500 or word="x" and size=1B`:       true,
		`| logfmt | (status=500 or word="x"), size=1B`:        false,
		`| logfmt | status=500 word="abc" | took != 1.5s`:     false,
	} {
		if got := describeResult(t, `{job="api"} `+stages, newEntry(text)); (got != "dropped") != want {
			t.Errorf("running %s gave %s, want kept = %v", stages, got, want)
		}
	}
}

// TestSamples checks the sample of each metric query. A wanted result is the sample's labels
// followed by its value, or "dropped", or an error.
func TestSamples(t *testing.T) {
	const object = `{"a":"x","b":"","n":"0.5","d":"1m30s","s":"1,5 kB"}`
	for _, c := range []struct{ query, text, want string }{
		{`rate({} [1m])`, "abc", "job=api 1"},
		{`bytes_rate({} | line_format "{{.job}}!" [1m])`, "a", "job=api 4"},
		{`sum by (a, b, job) (rate({} | json [1m]))`, object, "a=x job=api 1"},
		{`sum without (d, s) (rate({} | json [1m]))`, object, "a=x job=api n=0.5 1"},
		{`sum by (job_extracted) (rate({} | logfmt [1m]))`, "job=x", "job_extracted=x 1"},
		{`sum by (c) (rate({} | json | label_format c="{{index . \"a\"}}" [1m]))`, object, "c=x 1"},
		{`sum(rate({} | unpack |= "}" [1m]))`, `{"_entry":"x"}`, "dropped"},
		{`max_over_time({} | json | keep a, n | unwrap n [1m])`, object, "a=x 0.5"},
		{`max_over_time({} | json | unwrap duration(d) [1m]) by (a)`, object, "a=x 90"},
		{`sum(sum_over_time({} | json | unwrap bytes(s) [1m]))`, object, "15000"},
		{`sum(sum_over_time({} | json | unwrap b [1m]))`, object, "dropped"},
		{`sum(sum_over_time({} | json | unwrap n | n > 1 [1m]))`, object, "dropped"},
		{`sum(sum_over_time({} | json | unwrap a [1m]))`, object, "pipeline error: 'SampleExtractionErr'"},
		{`sum(sum_over_time({} | json | unwrap a | __error__="" [1m]))`, object, "dropped"},

		// A parser error fails a query only if the query needs a label that the parser has not
		// extracted yet, and does not refer to __error__.
		{`rate({} | json [1m])`, "text", "pipeline error: 'JSONParserErr'"},
		{`sum by (a) (rate({} | json [1m]))`, "text", "pipeline error: 'JSONParserErr'"},
		{`sum by (a) (rate({} | json [1m]))`, `{"a":1,"cut`, "a=1 1"},
		{`sum(rate({} | json [1m]))`, "text", "1"},
		{`absent_over_time({} | json [1m])`, "text", "1"},
		{`sum(rate({} | json | __error__="" [1m]))`, "text", "dropped"},
		{`sum(rate({} | json | __error__!="" [1m]))`, "text", "1"},
		{`sum by (__error__) (rate({} | json [1m]))`, "text", "__error__=JSONParserErr 1"},
	} {
		if got := describeResult(t, c.query, newEntry(c.text)); got != c.want {
			t.Errorf("%s on %q:\n got %s\nwant %s", c.query, c.text, got, c.want)
		}
	}
}

func TestMetadataAndFields(t *testing.T) {
	e := newEntry("trace=parsed host=parsed")
	e.Metadata = parseLabels("trace=t job=m")
	fields := parseLabels("job=field host=field ms=3 zone=z")
	e.Field = func(name string) ([]byte, bool) { return findLabel(fields, name) }
	e.Inferred = []string{"zone"}
	const entryLabels = "job=api job_extracted=m trace=t"
	for query, want := range map[string]string{
		`{job="api", trace="t", host="field"}`: entryLabels + " zone=z",
		`{job="field"}`:                        "dropped",
		`{} | ms > 2 | drop zone`:              entryLabels,
		`{} | logfmt`:                          "host=parsed " + entryLabels + " trace_extracted=parsed",
		`{} | keep host`:                       "host=field",
		`{} | keep job | ms="3"`:               "dropped",
		`{} | drop ms | ms="3"`:                "dropped",
		`{} | label_format z=zone`:             entryLabels + " z=z",
		`{} | pattern "x<host>" | host!=""`:    "dropped",
		`{} | regexp "(?P<host>x)" | host!=""`: "dropped",
		`{} | json host | host!=""`:            "dropped",

		`sum by (host) (rate({} [1m]))`:                      "host=field 1",
		`max by (host) (max_over_time({} | unwrap ms [1m]))`: "host=field " + entryLabels + " zone=z 3",
	} {
		if got := describeResult(t, query, e); got != want {
			t.Errorf("%s:\n got %s\nwant %s", query, got, want)
		}
	}

	p := compile(t, `{} | logfmt host`)
	_, err := p.Process(e)
	testcheck.NoError(t, err)
	want := map[string]Kind{
		"host": Parsed, "job": Stream, "job_extracted": Metadata, "trace": Metadata, "zone": Stream,
	}
	for _, l := range p.Labels() {
		if l.Kind != want[string(l.Name)] {
			t.Errorf("%s has the kind %d, want %d", l.Name, l.Kind, want[string(l.Name)])
		}
	}
}

func TestCommonQueriesDoNotAllocate(t *testing.T) {
	const object = `{"job":"x","req":{"path":"/a\"b","took":"1.5"},"status":500}`
	for query, text := range map[string]string{
		`sum by (req_path) (rate({job="api"} |= "500" | json | status >= 500 [1m]))`: object,
		`max_over_time({} | json t="req.took" | unwrap t [1m])`:                      object,
		`sum by (a) (rate({} | pattern "<_> <a> <b>" | b="c" [1m]))`:                 "a b c",
		`{} | logfmt | n > 1KB | line_format "{{.a}}!" | drop a | label_format b=n`:  `a="x y" n=2kB`,
	} {
		p, e := compile(t, query), newEntry(text)
		allocations := testing.AllocsPerRun(10, func() {
			if keep, err := p.Process(e); !keep {
				t.Fatalf("Process with %s = false, %v; want the entry to be kept", query, err)
			}
			p.Labels()
		})
		if allocations > 0 {
			t.Errorf("%s allocates %v times per entry, want 0", query, allocations)
		}
	}
}
