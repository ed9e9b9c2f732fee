//go:build system

package service

import (
	"crypto/rand"
	"flag"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testserver/opensearch/opensearchtest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/search/elastic"
)

var runningCluster = flag.String("cluster", "",
	"host:port of a running cluster that TestOpenSearch uses instead of starting one")

// TestOpenSearch runs all tests that need a real cluster as subtests, so that they share one
// OpenSearch node.
func TestOpenSearch(t *testing.T) {
	if *runningCluster != "" {
		runClusterTests(t, *runningCluster)
		return
	}
	server := opensearchtest.Start(t)
	runClusterTests(t, server.Addr())
	t.Run("Paused", func(t *testing.T) { testPaused(t, server) })
}

func runClusterTests(t *testing.T, addr string) {
	t.Run("Conformance", func(t *testing.T) {
		runConformance(t, func(t *testing.T) *subject { return newIndex(t, addr).start() })
	})
	t.Run("Differential", func(t *testing.T) { testDifferential(t, newIndex(t, addr)) })
	t.Run("TwoProcesses", func(t *testing.T) { testTwoProcesses(newIndex(t, addr)) })
	t.Run("Closed", func(t *testing.T) { testClosed(newIndex(t, addr)) })
	t.Run("WriteBlocked", func(t *testing.T) { testWriteBlocked(newIndex(t, addr)) })
	t.Run("Deleted", func(t *testing.T) { testDeleted(newIndex(t, addr)) })
	t.Run("ManyWords", func(t *testing.T) { testManyWords(newIndex(t, addr)) })
	t.Run("LargeIndex", func(t *testing.T) { testLargeIndex(newIndex(t, addr)) })
	t.Run("Relocate", func(t *testing.T) { testRelocate(newIndex(t, addr)) })
	t.Run("WordsFromGo127", func(t *testing.T) { testWordsFromGo127(newIndex(t, addr)) })
	t.Run("Rebuild", func(t *testing.T) { testRebuild(t, addr) })
}

// A testIndex is an index with a unique name. The search service creates the index when it starts,
// and the test deletes it at the end.
type testIndex struct {
	t       *testing.T
	cluster servetest.Client // for the cluster's own API
	path    string           // a slash and the name
	config  elastic.Config
}

func newIndex(t *testing.T, addr string) *testIndex {
	path := "/dongne-test-" + strings.ToLower(rand.Text())
	t.Cleanup(func() {
		// The test's own client cannot be used after the test has ended.
		request, err := http.NewRequest("DELETE", "http://"+addr+path, nil)
		testcheck.NoError(t, err)
		response, err := http.DefaultClient.Do(request)
		testcheck.NoError(t, err)
		response.Body.Close()
	})
	return &testIndex{
		t:       t,
		cluster: servetest.NewClient(t, "http://"+addr),
		path:    path,
		config: elastic.Config{
			Address:  "elasticsearch://" + addr + path,
			Shards:   3,
			Patience: elastic.MaxPatience,
			Client:   http.DefaultClient,
			Logger:   slog.New(slog.DiscardHandler),
		},
	}
}

// start runs search on the index, in this process, until the test ends.
func (index *testIndex) start() *subject {
	index.t.Helper()
	engine, err := elastic.Open(index.t.Context(), index.config)
	testcheck.NoError(index.t, err)
	return serveEngine(index.t, engine)
}

func serveEngine(t *testing.T, engine *elastic.Engine) *subject {
	t.Cleanup(func() { engine.Close() })
	getenv := servetest.Env(Vars, func(string) string { return "" })
	handler, err := serve.New(t.Context(), getenv, io.Discard, Describe(nil, engine, nil, ""))
	testcheck.NoError(t, err)
	return &subject{Client: servetest.Serve(t, servetest.Record(t, "search", handler)), t: t}
}

// testTwoProcesses checks that a process learns the words, synonyms and regions that another one
// has written.
func testTwoProcesses(index *testIndex) {
	writer, reader := index.start(), index.start()
	reader.check(searchCase{q: "자전거", want: ""})
	writer.Put("/regions", `{"items":[{"id":"r1","name":"역삼동","lon":127,"lat":37}]}`).Want(204)
	writer.Put("/synonyms", `{"groups":[["자전거","두바퀴"]]}`).Want(204)
	writer.load(located("a", "r0", "전기자전거"), located("b", "r1", "자전거"))
	reader.position = writer.position
	reader.check([]searchCase{
		{q: "ㅈㅈㄱ", want: "a b"},
		{q: "두바퀴", want: "a b"},
		{q: "역삼동 자전거", want: "b", places: []string{"역삼동"}},
	}...)

	writer.load(titled("c", "킥보드"))
	reader.position = "" // even without min_position, the reader eventually learns the new word
	reader.await("/search?q=ㅋㅂㄷ", `"id":"c"`)
}
