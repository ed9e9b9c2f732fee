package elastic

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
)

// recordedFile has searches, each followed by a tab and the digest of OpenSearch's result. To add a
// search, add its line and run TestOpenSearch/recorded with -update.
const recordedFile = "testdata/opensearch.txt"

// recordedDocuments returns the documents that the recorded searches ran on.
func recordedDocuments() []string { return newGenerator(1).documents(120) }

// An outcome is the part of a response that must be the same as OpenSearch's.
type outcome struct {
	Rejected     bool  `json:",omitempty"`
	Total        int   `json:",omitempty"`
	Hits         []int `json:",omitempty"` // the field n of each hit
	Aggregations any   `json:",omitempty"`
}

// loadDocuments adds documents to an index. If the client is for OpenSearch, the index is created
// with one shard and a dynamic mapping.
func loadDocuments(c servetest.Client, index string, documents []string) {
	c.T.Helper()
	const action = "{\"index\":{}}\n"
	body := action + strings.Join(documents, "\n"+action) + "\n"
	c.Post("/"+index+"/_bulk?refresh=true", body, "Content-Type", "application/x-ndjson").
		Want(200).WantText(`"errors":false`)
}

// runSearch runs a search, which is a JSON body or the text of a query_string. If the search is
// rejected, rejection is the response's status and the start of its body.
func runSearch(c servetest.Client, index, search string) (o outcome, rejection string) {
	c.T.Helper()
	if !strings.HasPrefix(search, "{") {
		search = toJSON(object{"query": object{"query_string": object{"query": search}}})
	}
	// OpenSearch is much faster if it does not have to load the documents.
	const options = `{"size":1000,"sort":"@timestamp","stored_fields":"_none_","docvalue_fields":["n"],`
	reply := c.Post("/"+index+"/_search", options+search[1:], "Content-Type", "application/json")
	if reply.Status != 200 {
		return outcome{Rejected: true}, fmt.Sprintf("%d %.400s", reply.Status, reply.Body)
	}
	var response struct {
		Hits struct {
			Total struct{ Value int }
			Hits  []struct{ Fields struct{ N []int } }
		}
		Aggregations any
	}
	testcheck.NoError(c.T, json.Unmarshal([]byte(reply.Body), &response))
	removeInternals(response.Aggregations)
	o = outcome{Total: response.Hits.Total.Value, Aggregations: response.Aggregations}
	for _, hit := range response.Hits.Hits {
		o.Hits = append(o.Hits, hit.Fields.N...)
	}
	return o, ""
}

// removeInternals removes the members of aggregations that describe only how OpenSearch ran them.
func removeInternals(v any) {
	switch v := v.(type) {
	case object:
		delete(v, "meta")
		delete(v, "doc_count_error_upper_bound")
		for _, member := range v {
			removeInternals(member)
		}
	case []any:
		for _, element := range v {
			removeInternals(element)
		}
	}
}

// digest returns a short form of an outcome: its total, followed by a hash of the entire outcome.
func (o outcome) digest() string {
	if o.Rejected {
		return "rejected"
	}
	return fmt.Sprintf("%d %.4x", o.Total, sha256.Sum256([]byte(toJSON(o))))
}

// readLines returns the lines of a file, without comments and empty lines.
func readLines(t *testing.T, name string) []string {
	t.Helper()
	text, err := os.ReadFile(name)
	testcheck.NoError(t, err)
	var lines []string
	for line := range strings.SplitSeq(string(text), "\n") {
		if line != "" && !strings.HasPrefix(line, "#") {
			lines = append(lines, line)
		}
	}
	return lines
}

// TestMatchesRecordedOpenSearchResults compares our results with the results that were recorded
// from a real OpenSearch.
func TestMatchesRecordedOpenSearchResults(t *testing.T) {
	documents := recordedDocuments()
	s := newStore(t, documents[:80]...)
	testcheck.NoError(t, s.Compact(t.Context())) // so that there are lines in a split and in memory
	c := newClient(t, s, "")
	loadDocuments(c, defaultIndex, documents[80:])
	for _, line := range readLines(t, recordedFile) {
		search, want, _ := strings.Cut(line, "\t")
		got, rejection := runSearch(c, defaultIndex, search)
		if got.digest() != want || got.Rejected && !strings.HasPrefix(rejection, "400") {
			t.Errorf("%s: digest = %s, want %s\n%+v %s", search, got.digest(), want, got, rejection)
		}
	}
}

// TestFilterWithinQuery checks a filter aggregation that must decode lines, combined with a query
// that the store evaluates without decoding.
func TestFilterWithinQuery(t *testing.T) {
	s := newStore(t, `{"a":"x","b":"y z"}`, `{"a":"x","b":"y"}`, `{"a":"w","b":"y z"}`)
	testcheck.NoError(t, s.Compact(t.Context()))
	newClient(t, s, "").Post("/_search?q=a:x&size=0",
		`{"aggs":{"f":{"filter":{"match":{"b":{"query":"y z","operator":"and"}}}}}}`).
		WantText(`"f":{"doc_count":1}`)
}

// TestTokensInTemplates searches strings that share a template. The template has the words of each
// query, but the variables decide whether those words are tokens.
func TestTokensInTemplates(t *testing.T) {
	var lines []string
	for i := range 100 {
		lines = append(lines, fmt.Sprintf(`{"msg":"failed.%dx in a%d.%d"}`, i, i%2, i),
			fmt.Sprintf(`{"msg":"failed.x%d in a%d.x%d"}`, i, i%2, i))
	}
	s := newStore(t, lines...)
	testcheck.NoError(t, s.Compact(t.Context()))
	c := newClient(t, s, "")
	for search, want := range map[string]int{"failed": 100, "a1": 50, "in": 200, `"in a1"`: 50} {
		if got, _ := runSearch(c, defaultIndex, search); got.Total != want {
			t.Errorf("%s: total = %d, want %d", search, got.Total, want)
		}
	}
}

// TestStoreAgreesWithDocuments runs each generated query twice: once with the store's index, and
// once as a scan that decodes and tests every line. Both must count the same lines.
func TestStoreAgreesWithDocuments(t *testing.T) {
	g := newGenerator(2)
	documents := g.documents(120)
	s := newStore(t, documents[:80]...)
	testcheck.NoError(t, s.Compact(t.Context())) // so that there are lines in a split and in memory
	c := newClient(t, s, "")
	loadDocuments(c, defaultIndex, documents[80:])
	for range 150 {
		query := g.query(2)
		selected, _ := runSearch(c, defaultIndex, toJSON(object{"query": query}))
		if selected.Rejected {
			continue
		}
		// Run the query as the filter aggregation "a". The metric "b" needs decoded lines, which
		// prevents the use of the index.
		metric := object{"value_count": object{"field": "none"}}
		filter := object{"aggs": object{"a": object{"filter": query}, "b": metric}}
		scanned, _ := runSearch(c, defaultIndex, toJSON(filter))
		want := object{"a": object{"doc_count": float64(selected.Total)}, "b": object{"value": 0.0}}
		diff := cmp.Diff(want, scanned.Aggregations)
		countsDiffer := !scanned.Rejected && diff != ""
		if countsDiffer || len(selected.Hits) != selected.Total {
			t.Errorf("%s: the indexed search has %d hits, want the same total as a scan "+
				"(-total +scan):\n%s", toJSON(query), len(selected.Hits), diff)
		}
	}
}
