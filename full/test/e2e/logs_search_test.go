package e2e

import (
	"encoding/json"
	"testing"

	"dongne/full/internal/serve/servetest"

	"github.com/google/go-cmp/cmp"
)

// searchClientLines are lines for three indices, all with the same time.
const searchClientLines = `{"index":{"_index":"shop-a"}}
{"@timestamp":"2026-12-21T10:00:00Z","n":1,"service":"pay","ms":2,"msg":"connection refused by the bank","order":{"id":7,"sum":3}}
{"index":{"_index":"shop-a"}}
{"@timestamp":"2026-12-21T10:00:00Z","n":2,"service":"chat","ms":4,"msg":"refused: by nobody","order":{"id":8}}
{"index":{"_index":"shop-b"}}
{"@timestamp":"2026-12-21T10:00:00Z","n":3,"service":"pay","ms":6,"msg":"refused by the bank","ignored":true}
{"index":{"_index":"shop-b"}}
{"@timestamp":"2026-12-21T10:00:00Z","n":4,"service":"geo","msg":"by whom refused","ignored":null}
{"index":{"_index":"other"}}
{"@timestamp":"2026-12-21T10:00:00Z","n":5,"service":"pay","msg":"refused by the bank"}
`

// TestSearchClients checks that the official clients of Elasticsearch and OpenSearch can decode the
// responses to their searches.
func TestSearchClients(t *testing.T) {
	t.Parallel()
	dir, service := installNode(t, "shippers"), start(t, "logs")
	service.Client(t).Post("/_bulk", searchClientLines, "Content-Type", ndjson).Want(200)
	const want = `{"total":2,"found":[{"n":1,"order":{"id":7}},{"n":2,"order":{"id":8}}],"count":2,"pages":[5,4,3,2,1],
		"average":[["pay",3,4],["chat",1,4],["geo",1,null]],"msearch":[2,"query: [fuzzy] is not supported"],"fields":[["ms","double"],["service","text"]],"mapping":"double",
		"exists":true,"created":true,"helperSearch":[2,1],"scrolled":[5,4,3,2,1],
		"rejected":["ResponseError",400,"parsing_exception","query: [more_like_this] is not supported"]}`
	for _, kind := range []string{"elasticsearch", "opensearch"} {
		text := (&servetest.Process{Binary: "node", Dir: dir}).MustRun(t, "search.mjs", service.URL(), kind)
		var got, expected any
		for text, v := range map[string]*any{text: &got, want: &expected} {
			if err := json.Unmarshal([]byte(text), v); err != nil {
				t.Fatalf("%s: decoding JSON: %v: %s", kind, err, text)
			}
		}
		if diff := cmp.Diff(expected, got); diff != "" {
			t.Errorf("the results of the %s client (-want +got):\n%s", kind, diff)
		}
	}
}
