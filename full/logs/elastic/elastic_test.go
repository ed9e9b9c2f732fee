package elastic

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	storage "dongne/full/internal/bucket"
	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
	"dongne/full/logs/ship"
	"dongne/full/logs/store"
)

// now is the time in all tests.
var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// newClientWithLines stores lines and returns a client that searches them.
func newClientWithLines(t testing.TB, lines ...string) servetest.Client {
	t.Helper()
	return newClient(t, newStore(t, lines...), "")
}

func newStore(t testing.TB, lines ...string) *store.Store {
	t.Helper()
	dir := t.TempDir()
	files, err := storage.Open("dir", filepath.Join(dir, "lines"), os.Getenv)
	testcheck.NoError(t, err)
	s, err := store.Open(t.Context(), store.Options{
		Dir:    dir,
		Bucket: files,
		Now:    func() time.Time { return now },
		Random: func() uint64 { return 7 },
	})
	testcheck.NoError(t, err)
	t.Cleanup(func() { testcheck.NoError(t, s.Close()) })
	var entries []store.Entry
	for _, line := range lines {
		entries = append(entries, store.Entry{Line: []byte(line)})
	}
	_, err = s.Append(t.Context(), "", entries)
	testcheck.NoError(t, err)
	return s
}

// newClient starts a server for a store, and returns a client for that server. authURL is the URL
// of the auth service, or "" to disable authentication.
func newClient(t testing.TB, s *store.Store, authURL string) servetest.Client {
	t.Helper()
	all := routes(s, func() time.Time { return now })
	maps.Copy(all, ship.Routes(s, ship.Keys{}, all)) // adds _bulk and the routes under /{index}
	return serveRoutes(t, all, authURL)
}

func serveRoutes(t testing.TB, all map[string]serve.Handler, authURL string) servetest.Client {
	t.Helper()
	getenv := func(name string) string { return map[string]string{"AUTH_URL": authURL}[name] }
	service := serve.Service{Name: "logs", Routes: all}
	handler, err := serve.New(t.Context(), servetest.Env(nil, getenv), io.Discard, service)
	testcheck.NoError(t, err)
	c := servetest.Serve(t, servetest.Record(t, "logs", handler))
	c.Check = func(r *servetest.Reply) { r.WantHeader("X-Elastic-Product", "Elasticsearch") }
	return c
}

// searchResponse is the part of a response that most tests check.
type searchResponse struct {
	Hits struct {
		Hits []struct {
			Index  string          `json:"_index"`
			Source struct{ N int } `json:"_source"`
			Sort   json.RawMessage
		}
	}
}

// numbers returns the field n of each hit.
func (r *searchResponse) numbers() []int {
	var numbers []int
	for _, hit := range r.Hits.Hits {
		numbers = append(numbers, hit.Source.N)
	}
	return numbers
}

func postSearch(c servetest.Client, path, body string) *searchResponse {
	c.T.Helper()
	return servetest.Decode[*searchResponse](c.Post(path, body).Want(200))
}

// TestGrafanaRequests sends the requests of Grafana's Elasticsearch data source
// (pkg/tsdb/elasticsearch in Grafana), and compares the response with testdata/grafana.json. The
// requests ask for log lines, two graphs, the log volume by level, and the slowest service for each
// filter. Set UPDATE=1 to rewrite the expected response.
func TestGrafanaRequests(t *testing.T) {
	c := newClientWithLines(t,
		`{"@timestamp":"2022-11-14T10:40:37.218400Z","_index":"logs-a",`+
			`"service":"pay","level":"ERROR","ms":4,"msg":"a"}`,
		`{"@timestamp":"2022-11-14T10:40:38.218Z","_index":"logs-a",`+
			`"service":"pay","level":"info","ms":8,"msg":"b"}`,
		`{"time":"2022-11-14T10:40:41.668999Z","_index":"logs-b","service":"chat","ms":5.5,"msg":"c"}`,
		`{"time":"2022-11-14T10:40:41.669Z","_index":"logs-b","service":"pay","ms":9,"msg":"too late"}`,
		`{"time":"2022-11-14T10:40:39Z","_index":"others","service":"pay","ms":9,"msg":"elsewhere"}`)
	requests, err := os.ReadFile("testdata/grafana.ndjson")
	testcheck.NoError(t, err)
	want, err := os.ReadFile("testdata/grafana.json")
	testcheck.NoError(t, err)
	text := c.Post("/_msearch?max_concurrent_shard_requests=5", requests).Want(200).Body
	var got bytes.Buffer
	testcheck.NoError(t, json.Indent(&got, []byte(text), "", " "))
	if diff := cmp.Diff(string(want), got.String()); diff != "" {
		t.Errorf("response mismatch (-want +got):\n%s", diff)
		if os.Getenv("UPDATE") != "" {
			os.WriteFile("testdata/grafana.json", got.Bytes(), 0o600)
		}
	}
}
