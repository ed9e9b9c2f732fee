package elastic

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/api"
	"dongne/full/logs/store"
)

// TestPagination checks that search_after returns each line exactly once, even though many lines
// have the same time.
func TestPagination(t *testing.T) {
	var lines []string
	var want []int
	// Lines 0 to 19 share one time, and lines 20 to 39 share another. The query matches the even
	// lines.
	for n := range 40 {
		tags := []string{`["a","b"]`, `["a"]`}[n%2]
		lines = append(lines,
			fmt.Sprintf(`{"time":"2026-02-0%dT00:00:00.0001Z","n":%d,"tags":%s}`, 1+n/20, n, tags))
		if n%2 == 0 {
			want = append(want, n)
		}
	}
	c := newClientWithLines(t, lines...)
	// The double negation makes every line a candidate.
	const query = `{"bool":{"must_not":{"bool":{"must_not":` +
		`{"match":{"tags":{"query":"a b","operator":"and"}}}}}}}`
	for _, sort := range []string{
		`[{"@timestamp":"asc"},{"_doc":"asc"}]`,
		`[{"time":{"order":"desc","format":"strict_date_optional_time_nanos"}},"_shard_doc"]`,
		`["_doc"]`,
	} {
		var got []int
		for after := ""; len(got) <= len(lines); {
			body := fmt.Sprintf(`{"size":7,"query":%s,"sort":%s%s}`, query, sort, after)
			page := postSearch(c, "/_search?track_total_hits=false", body)
			if len(page.Hits.Hits) == 0 {
				break
			}
			got = append(got, page.numbers()...)
			after = `,"search_after":` + string(page.Hits.Hits[len(page.Hits.Hits)-1].Sort)
		}
		if !strings.Contains(sort, "asc") {
			slices.Reverse(got)
		}
		if !slices.Equal(got, want) {
			t.Errorf("pages with sort %s have the lines %v, want %v", sort, got, want)
		}
	}
	// Without a tiebreaker, the remaining lines in the previous hit's millisecond are skipped, as
	// in Elasticsearch.
	first := postSearch(c, "/_search", `{"size":1,"sort":"time"}`).Hits.Hits[0]
	body := fmt.Sprintf(`{"size":3,"sort":"time","search_after":%s}`, first.Sort)
	if got := postSearch(c, "/_search", body).numbers(); !slices.Equal(got, []int{20, 21, 22}) {
		t.Errorf("search_after without a tiebreaker returned the lines %v, want [20 21 22]", got)
	}
	got := postSearch(c, "/_search?from=5&size=2&sort=time:asc", "").numbers()
	if !slices.Equal(got, []int{5, 6}) {
		t.Errorf("from=5&size=2 returned the lines %v, want [5 6]", got)
	}
}

func TestIndexSelection(t *testing.T) {
	c := newClientWithLines(t, `{"n":1,"_index":"logs-a"}`, `{"n":2,"_index":"logs-b"}`, `{"n":3,"_index":"logs"}`,
		`{"n":4}`, `{"n":5,"_index":"shop.1"}`)
	// indices[n] is the name of the index that line n belongs to. There is no line 0.
	indices := []string{"", "logs-a", "logs-b", "logs", "logs", "shop.1"}
	for path, want := range map[string][]int{
		"/_all/_search":            {1, 2, 3, 4, 5},
		"/logs/_search":            {3, 4},
		"/logs*/_search":           {1, 2, 3, 4},
		"/logs-a,shop.1/_search":   {1, 5},
		"/logs*,-logs-b/_search":   {1, 3, 4},
		"/*,-logs*/_search":        {5},
		"/shop%3F1/_search":        nil,
		"/none/_search":            nil,
		"/_search?q=_index:logs":   {3, 4},
		"/_search?q=_index:logs-*": {1, 2},
		"/_search?q=logs":          nil,
	} {
		response := postSearch(c, path, `{"sort":"time"}`)
		if got := response.numbers(); !slices.Equal(got, want) {
			t.Errorf("POST %s returned the lines %v, want %v", path, got, want)
		}
		for _, hit := range response.Hits.Hits {
			if want := indices[hit.Source.N]; hit.Index != want {
				t.Errorf("line %d is in %s, want %s", hit.Source.N, hit.Index, want)
			}
		}
	}
}

// TestFieldNames covers fields that the generated documents lack: a member named "keyword", a date
// that is not the line's time, and a time alias that holds a number.
func TestFieldNames(t *testing.T) {
	c := newClientWithLines(t,
		`{"n":1,"search":{"keyword":"Red bike"},"seen":"2026-03-01T20:30:00+09:00","ts":3,"@timestamp":"2026-02-01T00:00:00Z"}`,
		`{"n":2,"search":"bike","@timestamp":"2026-02-02T00:00:00Z","ts":70,"seen":"2026-02-01T00:00:00Z"}`)
	for q, want := range map[string][]int{
		`search.keyword:bike`:            {1, 2},
		`search.keyword.keyword:Red\ b*`: {1},
		`seen:[now-1h TO now]`:           {1},
		`ts:>5`:                          {2},
		`ts:3`:                           {1},
		`ts:[2026-02-02 TO *]`:           {2},
		`n:(1 OR unknown)`:               {1},
		`seen:2026-02-01`:                {2},
	} {
		got := postSearch(c, "/_search?sort=time&q="+url.QueryEscape(q), "").numbers()
		if !slices.Equal(got, want) {
			t.Errorf("q=%s returned the lines %v, want %v", q, got, want)
		}
	}
}

// TestSourceFiltering checks that _source has the selected fields, and that their values are not
// reformatted.
func TestSourceFiltering(t *testing.T) {
	const (
		a    = `"a":{"b":1.0,"c":{"d":"é\u00e9"}}`
		ab   = `"ab":[{"x":1,"y":2},{"y":3},7]`
		line = `{ ` + a + `,` + ab + `,"z":null,"e":{} }`
	)
	c := newClientWithLines(t, line)
	for source, want := range map[string]string{
		`true`:                              line,
		`[]`:                                line,
		`"none"`:                            `{}`,
		`"a.b"`:                             `{"a":{"b":1.0}}`,
		`["a.c","z"]`:                       `{"a":{"c":{"d":"é\u00e9"}},"z":null}`,
		`"*.x"`:                             `{"ab":[{"x":1}]}`,
		`"a*"`:                              `{` + a + `,` + ab + `}`,
		`{"excludes":["a","ab.y"]}`:         `{"ab":[{"x":1},{},7],"z":null,"e":{}}`,
		`{"includes":"a","excludes":"*.d"}`: `{"a":{"b":1.0,"c":{}}}`,
	} {
		c.Post("/_search", `{"_source":`+source+`}`).WantText(`,"_source":` + want + `}`)
	}
	const body = `{"fields":["a.*","ab.y",{"field":"@timestamp","format":"yyyy-MM-dd HH:mm"}],
		"sort":{"time":"desc"}}`
	c.Do("GET", "/_search?_source=false", body).WantText(`"_score":null,"fields":{` +
		`"@timestamp":["2026-03-01 12:00"],"a.b":[1.0],"a.c.d":["éé"],"ab.y":[2,3]},` +
		`"sort":[1772366400000]}]}}`)
}

// TestInvalidSearchesAreRejected checks that an error has Elasticsearch's format, and names the cause.
func TestInvalidSearchesAreRejected(t *testing.T) {
	c := newClientWithLines(t, `{"n":1,"s":"x"}`)
	query := func(q string) string { return `{"query":` + q + `}` }
	lucene := func(q string) string { return query(`{"query_string":{"query":` + toJSON(q) + `}}`) }
	agg := func(a string) string { return `{"aggs":{"a":` + a + `}}` }
	histogram := func(o string) string { return agg(`{"date_histogram":{"field":"time",` + o + `}}`) }
	deep := strings.Repeat(`{"bool":{"must":`, 51) + `{"match_all":{}}` + strings.Repeat(`}}`, 51)
	for _, test := range []struct{ body, want string }{
		{`{`, "the body: " + io.ErrUnexpectedEOF.Error()},
		{`{} x`, "the body: unexpected data after"},
		{`{"knn":{}}`, `"knn"`},
		{`{"script_fields":{"a":1}}`, `"a"`},
		{`{"from":9999,"size":2}`, "from + size must be from 0 to 10000"},
		{`{"size":-1}`, "from + size"},
		{`{"sort":["level"]}`, "cannot sort by [level]"},
		{`{"sort":{"time":"up"}}`, "want asc or desc"},
		{`{"search_after":[1]}`, "search_after has 1 value(s)"},
		{`{"sort":["_doc"],"search_after":["x"]}`, "invalid cursor"},
		{`{"_source":{"only":1}}`, `"only"`},
		{query(`{}`), "want an object with exactly one key"},
		{query(`{"fuzzy":{"a":"b"}}`), "[fuzzy] is not supported"},
		{query(deep), "nested more than 50 levels"},
		{query(`{"term":{"a":null}}`), "term: want a string"},
		{query(`{"term":{"_id":"a"}}`), "not supported on the field [_id]"},
		{query(`{"terms":{"a":"b"}}`), "terms: want an array"},
		{query(`{"match":{"a":{"query":"b","fuzziness":1}}}`), `"fuzziness"`},
		{query(`{"bool":{"minimum_should_match":"3<90%"}}`), "must be an integer or a percentage"},
		{query(`{"range":{"time":{"gte":"2026||/Q"}}}`), "failed to parse date field [2026||/Q]"},
		{query(`{"range":{"time":{"gte":"1","format":"week_date"}}}`), "format [week_date] is not"},
		{query(`{"range":{"n":{"gt":1,"gte":2}}}`), "at most one lower bound"},
		{query(`{"query_string":{"query":"a","analyzer":"x"}}`), `"analyzer"`},
		{lucene(`a OR`), "Failed to parse query [a OR]: want a term"},
		{lucene(`refused~1`), "fuzzy query [refused~1] is not supported"},
		{lucene(`s:/a<1-5>/`), "[<] is not supported in the regular expression"},
		{lucene(`s:/a)(b/`), "invalid regular expression"},
		{lucene(`s:"a b a"~2`), "repeats a word"},
		{lucene(`>5`), "a range needs the name of one field"},
		{lucene(`n:(1 2)`), "[n] has only numbers or booleans"},
		{lucene(`time:[yesterday TO now]`), "failed to parse date field [yesterday]"},
		{lucene(`n:1*`), "[n] has only numbers or booleans"},
		{lucene(`time:20*`), "not supported on the field [time]"},
		{lucene(strings.Repeat("a", maxPatternBytes+1) + "*"), "exceeds the limit of 1000 bytes"},
		{lucene(strings.Repeat("s:a ", maxClauses+1)), "at most 1024 terms"},
		{lucene(strings.Repeat("(", 60) + "a"), "nested more than 50 levels"},
		{agg(`{"significant_terms":{"field":"x"}}`), "[significant_terms] is not supported"},
		{agg(`{}`), "want exactly one aggregation type"},
		{agg(`{"terms":{}}`), "terms: a field is required"},
		{agg(`{"terms":{"field":"n","order":{"b":"asc"}}}`), "Invalid aggregation order path [b]"},
		{agg(`{"avg":{"field":"s"}}`), "needs numbers, but the field [s] has none"},
		{agg(`{"avg":{"field":"n"},"aggs":{"b":{"avg":{"field":"n"}}}}`), "cannot accept sub-agg"},
		{histogram(`"calendar_interval":"decade"`), "want a fixed_interval"},
		{histogram(`"fixed_interval":"1ms","extended_bounds":{"min":0}`), "too many buckets"},
	} {
		response := servetest.Decode[errorResponse](c.Post("/_search", test.body).Want(400))
		e := response.Error
		if response.Status != 400 || !strings.Contains(e.Reason, test.want) ||
			!slices.Equal(e.RootCause, []cause{e.cause}) {
			t.Errorf("POST /_search %.300s = %+v, want an error with %s", test.body, response, test.want)
		}
	}
	for path, want := range map[string]string{
		"/_search?explain=true":            "unsupported parameter [explain]",
		"/_search?size=x":                  "[size]",
		"/_field_caps":                     "no fields specified",
		"/_field_caps?fields=*&types=long": "[types]",
		"/_count?q=a+OR":                   "query_shard_exception",
		"/_msearch":                        "want 1 to 100 searches",
		"/%3Clogs-%7Bnow%7D%3E/_search":    "date math in index names is not supported",
		"/%FF*/_search":                    "is not valid UTF-8",
	} {
		c.Get(path).Want(400).WantText(want)
	}
}

func TestAggregationMemoryLimit(t *testing.T) {
	values := make([]string, 2000)
	for i := range values {
		values[i] = fmt.Sprint(i)
	}
	c := newClientWithLines(t, `{"a":[`+strings.Join(values, ",")+`]}`)
	const pairs = `{"aggs":{"a":{"terms":{"field":"a"},"aggs":{"b":{"terms":{"field":"a"}}}}}}`
	c.Post("/_search", pairs).Want(400).WantText("the aggregations need more than 64 MiB")
}

// incompleteStore returns no lines, and reports a fixed coverage.
type incompleteStore struct {
	*store.Store
	coverage store.Coverage
}

func (s incompleteStore) Search(context.Context, store.Search) (store.SearchResult, error) {
	return store.SearchResult{Coverage: s.coverage}, nil
}

func (s incompleteStore) Aggregate(context.Context, store.Aggregation) (store.AggregationResult, error) {
	return store.AggregationResult{Coverage: s.coverage}, nil
}

func (s incompleteStore) ScanValues(
	context.Context, store.Scan, func() func([]int64, []byte) error,
) (store.Coverage, error) {
	return s.coverage, nil
}

// TestIncompleteCoverageFailsSearch checks that a search fails instead of returning a partial result.
func TestIncompleteCoverageFailsSearch(t *testing.T) {
	for want, coverage := range map[string]store.Coverage{
		"exceeded its time limit": {},
		"split s1 is unreadable":  {Failed: []store.Failure{{Split: "s1", Reason: "damaged"}}},
	} {
		c := serveRoutes(t, Routes(incompleteStore{coverage: coverage}), "")
		for _, body := range []string{
			`{"track_total_hits":false}`, `{"size":0}`, `{"size":0,"aggs":{"a":{"terms":{"field":"a"}}}}`,
		} {
			c.Post("/_search", body).Want(503).WantText(want)
			c.Post("/_msearch", "{}\n"+body).WantText(want, `"status":503`)
		}
		c.Get("/_count").Want(503).WantText(want)
	}
}

func TestCount(t *testing.T) {
	c := newClientWithLines(t, `{"s":"a b"}`, `{"s":"a","t":"b"}`)
	const shards = `"_shards":{"total":1,"successful":1,"skipped":0,"failed":0}`
	c.Get("/_count?q=a+b").WantBody(`{"count":2,` + shards + `}`)
	c.Get("/_count?q=a+b&default_operator=AND").WantBody(`{"count":1,` + shards + `}`)
	c.Post("/_count?q=b&df=t", nil).WantBody(`{"count":1,` + shards + `}`)
	c.Get("/_search?size=0&rest_total_hits_as_int=true").WantBody(`{"took":0,"timed_out":false,` +
		shards + `,"hits":{"total":2,"max_score":null,"hits":[]}}`)
}

func TestMapping(t *testing.T) {
	c := newClientWithLines(t, `{"time":"2026-02-01T00:00:00Z","http":{"status":200},"ok":true,"s":"a"}`)
	c.Get("/_mapping").WantBody(`{"logs":{"mappings":{"properties":{"@timestamp":{"type":"date"},` +
		`"http":{"properties":{"status":{"type":"double"}}},"ok":{"type":"boolean"},` +
		`"s":{"type":"text","fields":{"keyword":{"type":"keyword","ignore_above":256}}},` +
		`"time":{"type":"date"}}}}}`)
	const caps = `"metadata_field":false,"searchable":true,"aggregatable"`
	c.Get("/shop/_field_caps?fields=s*,none").WantBody(`{"fields":{` +
		`"s":{"text":{"type":"text",` + caps + `:false}},` +
		`"s.keyword":{"keyword":{"type":"keyword",` + caps + `:true}}},"indices":["shop"]}`)
	c.Post("/_field_caps", `{"fields":["ok"]}`).WantBody(
		`{"fields":{"ok":{"boolean":{"type":"boolean",` + caps + `:true}}},"indices":["logs"]}`)
}

// TestMultiSearchErrors checks that an invalid search does not affect the other searches.
func TestMultiSearchErrors(t *testing.T) {
	// Each search is a header line and a body line. The first search has an empty header and is
	// valid. The second has an unknown header key, and the third has an unsupported query.
	const body = `
{"size":0}
{"routes":1}
{}
{"index":"none"}
{"query":{"knn":{}}}
`
	type statuses struct{ Responses []struct{ Status int } }
	got := servetest.Decode[statuses](newClientWithLines(t, `{"n":1}`).Post("/_msearch", body).Want(200))
	if fmt.Sprint(got.Responses) != "[{200} {400} {400}]" {
		t.Errorf("the statuses of _msearch = %v, want 200, 400 and 400", got.Responses)
	}
}

func TestSearchRequiresReadScope(t *testing.T) {
	auth := servetest.NewAuth(t)
	c := newClient(t, newStore(t, `{"n":1}`), auth.URL)
	c.Check = nil // the server framework responds without Elasticsearch's header
	c.AwaitReady()
	c.Get("/_count").Want(401)
	c.Bearer(auth.Token("ana", api.WriteScope)).Get("/_count").Want(403)
	c.Bearer(auth.Token("ana", api.ReadScope)).Get("/_count").Want(200)
}

func TestCompressedBody(t *testing.T) {
	c := newClientWithLines(t, `{"n":1}`, `{"n":2}`)
	for body, want := range map[string]string{
		`{"query":{"term":{"n":2}}}`:                    `{"count":1,`,
		`{"query":` + strings.Repeat(" ", maxBodyBytes): `content_too_long_exception`,
	} {
		var compressed bytes.Buffer
		w := gzip.NewWriter(&compressed)
		_, err := w.Write([]byte(body))
		testcheck.NoError(t, err)
		testcheck.NoError(t, w.Close())
		c.Post("/_count", compressed.Bytes(), "Content-Encoding", "gzip").WantText(want)
	}
	c.Post("/_count", "x", "Content-Encoding", "br").WantText("Content-Encoding [br] is not supported")
}

// TestTypedKeys checks the type prefixes that typed_keys adds to the names of aggregations. Typed
// clients use the prefixes to decode the results.
func TestTypedKeys(t *testing.T) {
	newClientWithLines(t, `{"s":"a","n":1,"f":0.5}`).Post("/_search?typed_keys=true&size=0", `{"aggs":{
		"a":{"terms":{"field":"s"},"aggs":{"b":{"avg":{"field":"n"}}}},
		"c":{"terms":{"field":"n"}},
		"d":{"percentiles":{"field":"n"}},
		"e":{"date_histogram":{"field":"time","fixed_interval":"1h"}},
		"f":{"terms":{"field":"f"}}}}`).
		WantText(`"sterms#a":{`, `"avg#b":{"value":1}`, `"lterms#c":{`, `"tdigest_percentiles#d":{`,
			`"date_histogram#e":{`, `"dterms#f":{`)
}
