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
		name:    "a value has its own type",
		members: []string{`"a":1`, `"a":"2"`},
		search:  `a.keyword:2`,
		want:    `{"Total":1,"Hits":[1]}`,
	},
	{
		name:    "term matches an entire text",
		members: []string{`"a":"/users/0"`},
		search:  `{"query":{"term":{"a":"/users/0"}}}`,
		want:    `{"Total":1,"Hits":[0]}`,
	},
	{
		name:    "text can be aggregated",
		members: []string{`"a":"x y"`},
		search:  `{"aggs":{"a":{"cardinality":{"field":"a"}}}}`,
		want:    `{"Total":1,"Hits":[0],"Aggregations":{"a":{"value":1}}}`,
	},
	{
		// OpenSearch's DateHistogramAggregator.buildEmptyAggregation omits withoutOffset.
		name:    "an offset applies once in an empty bucket",
		members: []string{`"a":1`},
		search: `{"query":{"term":{"a":2}},"aggs":{"a":{
			"date_histogram":{"field":"@timestamp","calendar_interval":"month",
				"extended_bounds":{"min":"2026-02-01","max":"2026-02-01"}},
			"aggs":{"b":{"date_histogram":{"field":"@timestamp","calendar_interval":"day",
				"offset":"-30m","extended_bounds":{"min":"2026-02-01","max":"2026-02-02"}}}}}}}`,
		want: `{"Aggregations":{"a":{"buckets":[{"b":{"buckets":[` +
			`{"doc_count":0,"key":1769902200000,"key_as_string":"2026-01-31T23:30:00.000Z"},` +
			`{"doc_count":0,"key":1769988600000,"key_as_string":"2026-02-01T23:30:00.000Z"}]},` +
			`"doc_count":0,"key":1769904000000,"key_as_string":"2026-02-01T00:00:00.000Z"}]}}}`,
	},
	{
		name:    "all time fields are the same",
		members: []string{`"a":1`},
		search:  `ts:2026-02-01`,
		want:    `{"Total":1,"Hits":[0]}`,
	},
	{
		name:    "a term without a field skips the time",
		members: []string{`"a":1`},
		search:  `2026-02-01`,
		want:    `{}`,
	},
	{
		name:    "the index lacks attached words",
		members: []string{`"a":"连接timeout"`},
		search:  `timeout`,
		want:    `{}`,
	},
	{
		name:    "the index lacks color codes",
		members: []string{`"a":"\u001b[31mred"`},
		search:  `31mred`,
		want:    `{}`,
	},
	{
		name:    "time_zone does not shift a Unix time",
		members: []string{`"a":1`},
		search:  `{"query":{"range":{"@timestamp":{"lte":1769904000000,"time_zone":"+09:00"}}}}`,
		want:    `{"Total":1,"Hits":[0]}`,
	},
	{
		name:    "case_insensitive matches an empty keyword",
		members: []string{`"a":""`},
		search:  `{"query":{"term":{"a.keyword":{"value":"","case_insensitive":true}}}}`,
		want:    `{"Total":1,"Hits":[0]}`,
	},
	{
		name:    "numbers keep their precision",
		members: []string{`"a":0.1`},
		search:  `{"aggs":{"a":{"max":{"field":"a"}}}}`,
		want:    `{"Total":1,"Hits":[0],"Aggregations":{"a":{"value":0.1}}}`,
	},
	{
		name:    "percentiles are approximate",
		members: []string{`"a":100`, `"a":200`, `"a":300`},
		search:  `{"aggs":{"a":{"percentiles":{"field":"a","percents":[50]}}}}`,
		want:    `{"Total":3,"Hits":[0,1,2],"Aggregations":{"a":{"values":{"50.0":199.76741893480744}}}}`,
	},
	{
		name:    "terms has no empty buckets",
		members: []string{`"a":1`},
		search:  `{"query":{"match_none":{}},"aggs":{"a":{"terms":{"field":"a","min_doc_count":0}}}}`,
		want:    `{"Aggregations":{"a":{"buckets":[],"sum_other_doc_count":0}}}`,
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
