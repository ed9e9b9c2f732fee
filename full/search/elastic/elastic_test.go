package elastic

// The tests against a real cluster are in package main. The tests in this file cover the failures
// that a single healthy node cannot produce.

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/serve"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/internal/text"
	"dongne/full/search/interpret"
	"dongne/full/search/node"
	"dongne/full/search/query"
	"dongne/full/search/segment"
)

func vocabularyOf(counts map[string]int64) vocabulary {
	return vocabulary{counted: segment.NewLexicon(counts, 10), recent: segment.NewLexicon(nil, 0)}
}

// stubEngine returns an engine whose cluster sends the same response to every request.
func stubEngine(t *testing.T, status int, body string) *Engine {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "me" || password != "p@ss" {
			t.Errorf("got the credentials %q and %q, want me and p@ss", user, password)
		}
		w.WriteHeader(status)
		io.WriteString(w, body)
	}))
	t.Cleanup(server.Close)
	address := "elasticsearch://me:p%40ss@" + server.Listener.Addr().String() + "/listings"
	c, index, err := connect(Config{Address: address, Patience: 10, Client: server.Client()})
	testcheck.NoError(t, err)
	e := &Engine{cluster: c, index: index}
	words := vocabularyOf(nil)
	e.snapshot.Store(&snapshot{indexName: index, words: words, index: interpret.Index{Words: words}})
	return e
}

func TestPartialResults(t *testing.T) {
	const oneHit = `,"hits":{"hits":[{"_source":{"id":"a","title":"chair"},"sort":[1]}]}}`
	// Each key is the start of a response in which one of four shards did not deliver its results.
	for prefix, want := range map[string]node.Coverage{
		`{"_shards":{"total":4,"successful":3,"failed":1}`:       {Failed: 1},
		`{"_shards":{"total":4,"successful":3,"failed":0}`:       {Failed: 1}, // an unassigned shard
		`{"_shards":{"total":4,"successful":4,"failed":1}`:       {Failed: 1},
		`{"_shards":{"total":4,"successful":4},"timed_out":true`: {TimedOut: 1},
	} {
		want.ShardsTotal, want.Answered, want.DocShare, want.Table = 4, 3, 0.75, tableVersion
		e := stubEngine(t, 200, prefix+oneHit)
		found, err := e.Search(t.Context(), node.Search{Q: "chair", Limit: 5})
		if err != nil || found.Coverage != want || len(found.Items) != 1 || found.Next == "" {
			t.Errorf("%s: got %+v, %v; want one item, a cursor and %+v", prefix, found, err, want)
		}
		_, err = e.Search(t.Context(), node.Search{Q: "chair", RequireComplete: true})
		if !errors.Is(err, node.ErrIncomplete) {
			t.Errorf("%s: Search with RequireComplete = %v, want ErrIncomplete", prefix, err)
		}
		_, err = stubEngine(t, 200, prefix+"}").Search(t.Context(), node.Search{Q: "chair"})
		if !errors.Is(err, node.ErrIncomplete) {
			t.Errorf("%s: Search without hits = %v, want ErrIncomplete", prefix, err)
		}
		if _, err := e.countAllWords(t.Context()); !errors.Is(err, errShardsUnavailable) {
			t.Errorf("%s: countAllWords() = %v, want errShardsUnavailable", prefix, err)
		}
	}
}

// The signature covers JSON, and the next page may come from a process that was built with another
// version of Go.
func TestCursorSignatureIsStable(t *testing.T) {
	p := pager{snapshot: &snapshot{uuid: "uuid"}, search: &node.Search{
		Q: "<자전거> & \"a\u2028b\"", Filter: "price:>5", Regions: []string{"\ufffd\b", "\U0001FAE9"},
		Near: &segment.Near{Lon: 126.98, Lat: -1e-7, Km: 6}, Sort: segment.Nearest,
	}}
	signature, err := p.signCursor([]byte("{}"))
	got, want := fmt.Sprintf("%x", signature), "7894913f8011112787997587cb0cfb9c"
	if err != nil || got != want {
		t.Errorf("signCursor() = %s, %v; want %s", got, err, want)
	}
}

func TestInexactFacetIsRejected(t *testing.T) {
	for _, field := range []string{"sum_other_doc_count", "doc_count_error_upper_bound"} {
		e := stubEngine(t, 200, `{"aggregations":{"0":{"`+field+`":1}}}`)
		_, err := e.Search(t.Context(), node.Search{Facets: []string{"category"}})
		if !errors.Is(err, segment.ErrTooExpensive) {
			t.Errorf("Search with a nonzero %s = %v, want %v", field, err, segment.ErrTooExpensive)
		}
	}
}

func TestWriteFailures(t *testing.T) {
	bulkResponseWithError := func(status int, errorType string) string {
		return fmt.Sprintf(`{"items":[{"delete":{"status":%d,"error":{"type":%q}}}]}`, status, errorType)
	}
	// Each case has the cluster's status and body, and the status and problem code that the client
	// must get.
	for _, c := range []struct {
		status     int
		body, want string
	}{
		{502, "<html>Bad Gateway</html>", "503 cluster-unavailable"},
		{401, "Unauthorized", "500 cluster-error"},
		{503, `{"error":{"type":"cluster_block_exception"}}`, "503 cluster-unavailable"},
		{200, bulkResponseWithError(429, "cluster_block_exception"), "503 index-read-only"}, // the disk is full
		{200, bulkResponseWithError(429, "rejected_execution_exception"), "429 busy"},
		{200, bulkResponseWithError(503, "unavailable_shards_exception"), "503 cluster-unavailable"},
	} {
		e := stubEngine(t, c.status, c.body)
		_, err := e.Write(t.Context(), "", []node.Write{{ID: "a"}})
		if _, ok := errors.AsType[*serve.Error](err); !ok || !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("Write with the cluster response %d %s = %v, want %s", c.status, c.body, err, c.want)
		}
	}
}

func TestInvalidAddresses(t *testing.T) {
	for _, address := range []string{
		"http://me:secret@host/listings",
		"me:secret@host/listings",
		"elasticsearch://me:#secret@host/listings",
		"elasticsearch://me:123/secret@host/listings",
		"elasticsearch://me:secret@host",
		"elasticsearch://me:secret@host/a,b",
		"elasticsearch://me:secret@host/listings?tls=yes",
		"elasticsearch://me:secret@host:port/listings",
	} {
		_, _, err := connect(Config{Address: address})
		if err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("connect(%s) = %v, want an error without the password", address, err)
		}
	}
}

func TestUnusableIndexes(t *testing.T) {
	for meta, want := range map[indexMeta]string{
		{}:                                       "not created by search",
		{Mapping: mappingVersion}:                "search rebuild old-2",
		{Mapping: mappingVersion + 1}:            "newer version",
		{Mapping: 2, Analysis: text.Version + 1}: "newer version",
	} {
		info := indexInfo{name: "old"}
		info.Mappings.Meta = meta
		if err := info.checkUsable(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("checkUsable with the _meta %+v = %v, want an error with %q", meta, err, want)
		}
	}
}

func TestTrimKeepsFrequentWords(t *testing.T) {
	w := wordCounts{counts: map[string]int64{"a": 1, "b": 2, "c": 3, "d": 9}}
	w.trim(2)
	if got := slices.Sorted(maps.Keys(w.counts)); !slices.Equal(got, []string{"c", "d"}) {
		t.Errorf("trim(2) kept %v, want c and d", got)
	}
}

func TestTooManyMatchingWords(t *testing.T) {
	counts := map[string]int64{}
	for i := range maxWordsPerQuery/query.MaxPatterns + 1 {
		counts[fmt.Sprint("part", i)] = 1
	}
	parsed, err := query.Parse(strings.Repeat("part* ", query.MaxPatterns), text.Parts)
	testcheck.NoError(t, err)
	_, err = translateQuery(interpret.Query{Parsed: parsed}, vocabularyOf(counts), maxPhraseForms, true)
	if !errors.Is(err, segment.ErrTooExpensive) {
		t.Errorf("translateQuery() = %v, want %v", err, segment.ErrTooExpensive)
	}
}

func TestUnknownCA(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	address := "elasticsearch://" + server.Listener.Addr().String() + "/listings?tls=true"
	c, index, err := connect(Config{Address: address, Patience: 10, Client: &http.Client{}})
	testcheck.NoError(t, err)
	err = c.call(t.Context(), request{method: http.MethodGet, path: index}, nil)
	if got := serve.Detail(err); !strings.Contains(got, "SSL_CERT_FILE") {
		t.Errorf("got %q, want an error that names SSL_CERT_FILE", got)
	}
}
