package elastic

import (
	"fmt"
	"testing"
)

// A difference is an example of a result that intentionally differs from OpenSearch's.
// docs/logs-elasticsearch.md lists the differences, and TestOpenSearch checks that each one still
// exists.
type difference struct {
	name    string
	members []string // the JSON members of each document, apart from @timestamp and n
	search  string
	want    string // this package's result, as the JSON of the type outcome
}

// documents returns the example's documents. Document n has the field "n" and a time of n seconds
// after midnight.
func (d difference) documents() []string {
	var documents []string
	for n, members := range d.members {
		documents = append(documents,
			fmt.Sprintf(`{"@timestamp":"2026-02-01T00:00:0%dZ","n":%d,%s}`, n, n, members))
	}
	return documents
}

var differences = []difference{
	{
		"a value has its own type", []string{`"a":1`, `"a":"2"`}, `a.keyword:2`,
		`{"Total":1,"Hits":[1]}`,
	},
	{
		"term matches an entire text", []string{`"a":"/users/0"`}, `{"query":{"term":{"a":"/users/0"}}}`,
		`{"Total":1,"Hits":[0]}`,
	},
	{
		"text can be aggregated", []string{`"a":"x y"`}, `{"aggs":{"a":{"cardinality":{"field":"a"}}}}`,
		`{"Total":1,"Hits":[0],"Aggregations":{"a":{"value":1}}}`,
	},
	{"all time fields are the same", []string{`"a":1`}, `ts:2026-02-01`, `{"Total":1,"Hits":[0]}`},
	{"a term without a field skips the time", []string{`"a":1`}, `2026-02-01`, `{}`},
	{"the index lacks attached words", []string{`"a":"连接timeout"`}, `timeout`, `{}`},
	{"the index lacks color codes", []string{`"a":"\u001b[31mred"`}, `31mred`, `{}`},
	{
		"time_zone does not shift a Unix time", []string{`"a":1`},
		`{"query":{"range":{"@timestamp":{"lte":1769904000000,"time_zone":"+09:00"}}}}`,
		`{"Total":1,"Hits":[0]}`,
	},
	{
		"case_insensitive matches an empty keyword", []string{`"a":""`},
		`{"query":{"term":{"a.keyword":{"value":"","case_insensitive":true}}}}`,
		`{"Total":1,"Hits":[0]}`,
	},
	{
		"numbers keep their precision", []string{`"a":0.1`}, `{"aggs":{"a":{"max":{"field":"a"}}}}`,
		`{"Total":1,"Hits":[0],"Aggregations":{"a":{"value":0.1}}}`,
	},
	{
		"percentiles are approximate", []string{`"a":100`, `"a":200`, `"a":300`},
		`{"aggs":{"a":{"percentiles":{"field":"a","percents":[50]}}}}`,
		`{"Total":3,"Hits":[0,1,2],"Aggregations":{"a":{"values":{"50.0":199.76741893480744}}}}`,
	},
	{
		"terms has no empty buckets", []string{`"a":1`},
		`{"query":{"match_none":{}},"aggs":{"a":{"terms":{"field":"a","min_doc_count":0}}}}`,
		`{"Aggregations":{"a":{"buckets":[],"sum_other_doc_count":0}}}`,
	},
}

func TestDocumentedDifferencesFromOpenSearch(t *testing.T) {
	for _, d := range differences {
		got, _ := runSearch(newClientWithLines(t, d.documents()...), defaultIndex, d.search)
		if toJSON(got) != d.want {
			t.Errorf("%s: search returned %s, want %s", d.name, toJSON(got), d.want)
		}
	}
}
