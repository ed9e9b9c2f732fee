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

	"dongne/internal/bucket"
	"dongne/internal/serve"
	"dongne/internal/serve/servetest"
	"dongne/internal/testcheck"
	"dongne/logs/ship"
	"dongne/logs/store"
)

// now is when all tests run.
var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// open stores lines and returns a client that searches them.
func open(t testing.TB, lines ...string) servetest.Client {
	t.Helper()
	return serving(t, stored(t, lines...), "")
}

func stored(t testing.TB, lines ...string) *store.Store {
	t.Helper()
	dir := t.TempDir()
	in, err := bucket.Open("dir", filepath.Join(dir, "lines"), os.Getenv)
	testcheck.NoError(t, err)
	s, err := store.Open(t.Context(), store.Options{Dir: dir, Bucket: in, Now: func() time.Time { return now }, Random: func() uint64 { return 7 }})
	testcheck.NoError(t, err)
	t.Cleanup(func() {
		testcheck.NoError(t, s.Close())
	})
	var entries []store.Entry
	for _, line := range lines {
		entries = append(entries, store.Entry{Line: []byte(line)})
	}
	if _, err := s.Append(t.Context(), "", entries); err != nil {
		t.Fatal(err)
	}
	return s
}

// serving serves an engine. auth is the URL of the auth service, or "" for none.
func serving(t testing.TB, engine Engine, auth string) servetest.Client {
	t.Helper()
	all := routes(engine, func() time.Time { return now })
	maps.Copy(all, ship.Routes(nil, ship.Keys{}, all)) // which has those below the name of an index
	getenv := func(name string) string { return map[string]string{"AUTH_URL": auth}[name] }
	handler, err := serve.New(t.Context(), serve.Env(nil, getenv), io.Discard, serve.Service{Name: "logs", Routes: all})
	testcheck.NoError(t, err)
	c := servetest.Serve(t, servetest.Record(t, "logs", handler))
	c.Check = func(r *servetest.Reply) { r.WantHeader("X-Elastic-Product", "Elasticsearch") }
	return c
}

// found is an answer as far as most tests look at it.
type found struct {
	Hits struct {
		Total struct{ Value int }
		Hits  []struct {
			Index  string          `json:"_index"`
			Source struct{ N int } `json:"_source"`
			Sort   json.RawMessage
		}
	}
}

// lookUp returns the field n of each line that a search finds, and the whole response.
func lookUp(c servetest.Client, path, body string) (numbers []int, all found) {
	c.T.Helper()
	all = servetest.Decode[found](c.Post(path, body).Want(200))
	for _, hit := range all.Hits.Hits {
		numbers = append(numbers, hit.Source.N)
	}
	return numbers, all
}

// TestGrafana sends what Grafana's data source for Elasticsearch does (its pkg/tsdb/elasticsearch, client and data_query_processor): lines, two
// graphs, the volume of logs by level, and filters with the slowest service of each.
func TestGrafana(t *testing.T) {
	c := open(t,
		`{"@timestamp":"2022-11-14T10:40:37.218400Z","_index":"logs-a","service":"pay","level":"ERROR","ms":4,"msg":"a"}`,
		`{"@timestamp":"2022-11-14T10:40:38.218Z","_index":"logs-a","service":"pay","level":"info","ms":8,"msg":"b"}`,
		`{"time":"2022-11-14T10:40:41.668999Z","_index":"logs-b","service":"chat","ms":5.5,"msg":"c"}`,
		`{"time":"2022-11-14T10:40:41.669Z","_index":"logs-b","service":"pay","ms":9,"msg":"too late"}`,
		`{"time":"2022-11-14T10:40:39Z","_index":"others","service":"pay","ms":9,"msg":"elsewhere"}`)
	asked, err := os.ReadFile("testdata/grafana.ndjson")
	testcheck.NoError(t, err)
	want, err := os.ReadFile("testdata/grafana.json")
	testcheck.NoError(t, err)
	text := c.Post("/_msearch?max_concurrent_shard_requests=5", asked).Want(200).Body
	var got bytes.Buffer
	testcheck.NoError(t, json.Indent(&got, []byte(text), "", " "))
	if diff := cmp.Diff(string(want), got.String()); diff != "" {
		t.Errorf("answer mismatch (-want +got):\n%s", diff)
		if os.Getenv("UPDATE") != "" {
			os.WriteFile("testdata/grafana.json", got.Bytes(), 0o600)
		}
	}
}
