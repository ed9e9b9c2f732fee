package loki

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/bucket"
	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/ship"
	"dongne/full/logs/store"
)

// now is the time of all tests, in Unix seconds.
const now = 1766003600

func clock() time.Time { return time.Unix(now, 0) }

func openStore(t *testing.T) *store.Store {
	t.Helper()
	dir := t.TempDir()
	files, err := bucket.Open("dir", filepath.Join(dir, "lines"), func(string) string { return "" })
	testcheck.NoError(t, err)
	lines, err := store.Open(t.Context(), store.Options{Dir: dir, Bucket: files, Now: clock})
	testcheck.NoError(t, err)
	t.Cleanup(func() { testcheck.NoError(t, lines.Close()) })
	return lines
}

// startServer serves an empty store on a real TCP port, because the WebSocket tests need one. Each
// option modifies the server before it starts.
func startServer(t *testing.T, options ...func(*server)) servetest.Client {
	t.Helper()
	lines := openStore(t)
	s := &server{engine: lines, now: clock, maxRequestBytes: maxRequestBytes}
	for _, option := range options {
		option(s)
	}
	routes := s.routes()
	maps.Copy(routes, ship.Routes(lines, ship.Keys{}, nil))
	getenv := servetest.Env(nil, func(string) string { return "" })
	service, err := serve.New(t.Context(), getenv, io.Discard,
		serve.Service{Name: "logs", Routes: routes, Streams: Streams})
	testcheck.NoError(t, err)
	front := httptest.NewServer(servetest.Record(t, "logs", service))
	t.Cleanup(front.Close)
	return servetest.NewClient(t, front.URL)
}

// Most tests use these lines: two streams from a Loki client, and objects without declared labels.
const (
	sampleStreams = `{"streams":[
{"stream":{"app":"shop","env":"prod"},"values":[
["1766000000000000000","order 1 paid by card",{"order":"1"}],["1766000060000000000","order 2 refused: \"no funds\"",{"order":"2"}],["1766000120000000000","order 3 paid by card",{"order":"3"}]]},
{"stream":{"app":"till","env":"prod","level":"warn"},"values":[["1766000030000000000","the till of the shop is open"]]}]}`
	sampleObjects = `{"time":1766000010,"level":"info","service":"pay","http":{"status":200},"ms":10,"msg":"done"}
{"time":1766000070,"level":"error","service":"pay","http":{"status":503},"ms":30,"msg":"bank is away"}
{"time":1766000130,"level":"error","service":"pay","http":{"status":500},"ms":50,"msg":"bank is away"}
`
)

func ingestSamples(c servetest.Client) {
	c.Post("/loki/api/v1/push", sampleStreams).Want(204)
	c.Post("/ingest", sampleObjects, "Content-Type", "").Want(200)
}

// TestRecordedClientRequests sends the recorded requests of Loki's clients, by GET and by POST.
// Each paragraph of a testdata file has a comment, the request's path, its headers and the wanted
// response.
func TestRecordedClientRequests(t *testing.T) {
	c := startServer(t)
	ingestSamples(c)
	for _, client := range []string{"grafana", "logcli", "others"} {
		text, err := os.ReadFile("testdata/" + client + ".txt")
		testcheck.NoError(t, err)
		for exchange := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n\n") {
			lines := strings.Split(exchange, "\n")
			comment, path, want := lines[0], lines[1], lines[len(lines)-1]
			var headers []string
			for _, header := range lines[2 : len(lines)-1] {
				name, value, _ := strings.Cut(header, ": ")
				headers = append(headers, name, value)
			}
			got := c.Get(path, headers...).Body
			if strings.TrimSpace(got) != want {
				t.Errorf("%s: %s\n%s\n got %swant %s", client, comment, path, got, want)
			}
			route, form, _ := strings.Cut(path, "?")
			headers = append(headers, "Content-Type", "application/x-www-form-urlencoded")
			if posted := c.Post(route, form, headers...).Body; posted != got {
				t.Errorf("%s: %s\n POST returned %s want the response to GET, %s", client, comment, posted, got)
			}
		}
	}
}

// TestEmptyRangeHasNoLines checks that the range from 0 to 0 has no lines. The store itself would
// interpret that range as all time.
func TestEmptyRangeHasNoLines(t *testing.T) {
	c := startServer(t)
	ingestSamples(c)
	c.Get("/loki/api/v1/query_range?query=%7B%7D&start=0&end=0").Want(200).WantText(`"result":[]`)
}

func rangeURL(query string, parameters ...string) string {
	return "/loki/api/v1/query_range?query=" + url.QueryEscape(query) + "&" + strings.Join(parameters, "&")
}

// TestPipelineErrorFailsQueryOnlyInWindow checks that a line with __error__ fails a metric query
// only if the line is in the window of some step.
func TestPipelineErrorFailsQueryOnlyInWindow(t *testing.T) {
	c := startServer(t)
	ingestSamples(c)
	const query = `sum by (ms) (count_over_time({} | json [5s]))`
	c.Get(rangeURL(query, "start=1766000010", "end=1766000130", "step=60")).Want(200)
	c.Get(rangeURL(query, "start=1766000010", "end=1766000130", "step=10")).
		Want(400).WantText("pipeline error: 'JSONParserErr'")
}

func TestPostNeedsAForm(t *testing.T) {
	startServer(t).Post("/loki/api/v1/labels", `{"query":"{}"}`).Want(400).WantText("x-www-form-urlencoded")
}

func TestTenantHeaderIsIgnored(t *testing.T) {
	c := startServer(t)
	c.Post("/loki/api/v1/push", sampleStreams, "X-Scope-OrgID", "a").Want(204)
	c.Get("/loki/api/v1/label/app/values", "X-Scope-OrgID", "b").WantText(`["shop","till"]`)
}

// limitedEngine wraps a store. It limits the lines in each page, and reports a fixed coverage.
type limitedEngine struct {
	Engine
	pageLines int
	coverage  store.Coverage
}

func (e limitedEngine) Search(ctx context.Context, search store.Search) (store.SearchResult, error) {
	search.Limit = min(search.Limit, e.pageLines)
	found, err := e.Engine.Search(ctx, search)
	found.Coverage = e.coverage
	return found, err
}

func (e limitedEngine) ScanValues(
	ctx context.Context, scan store.Scan,
	newVisitor func() func([]int64, []byte) error,
) (store.Coverage, error) {
	_, err := e.Engine.ScanValues(ctx, scan, newVisitor)
	return e.coverage, err
}

// TestLimitIsFilled checks that a result has as many lines as the limit allows, even if the store
// returns short pages and the pipeline drops most candidates.
func TestLimitIsFilled(t *testing.T) {
	c := startServer(t, func(s *server) {
		s.engine = limitedEngine{Engine: s.engine, pageLines: 2, coverage: store.Coverage{Complete: true}}
	})
	var lines strings.Builder
	for i := range 3000 {
		fmt.Fprintf(&lines, `{"time":%d,"n":%d}`+"\n", now-3000+i, i)
	}
	c.Post("/ingest", lines.String(), "Content-Type", "").Want(200)
	const query = `{} | line_format "{{.n}}" |~ "^.?500$|^7.?$"`
	for direction, want := range map[string]string{
		"forward":  "7 70 71 72 73",
		"backward": "2500 1500 500 79 78",
	} {
		response := servetest.Decode[struct {
			Data struct{ Result []struct{ Values [][]string } }
		}](c.Get(rangeURL(query, "limit=5", "direction="+direction)).Want(200))
		var got []string
		for _, value := range response.Data.Result[0].Values {
			got = append(got, value[1])
		}
		if strings.Join(got, " ") != want {
			t.Errorf("query_range with direction %s returned %v, want %s", direction, got, want)
		}
	}
}

func TestNoPartialResults(t *testing.T) {
	withCoverage := func(c store.Coverage) func(*server) {
		return func(s *server) {
			s.engine = limitedEngine{Engine: s.engine, pageLines: maxLimit, coverage: c}
		}
	}
	damaged := store.Coverage{Failed: []store.Failure{{Split: "s1", Reason: "damaged"}}}
	for _, test := range []struct {
		option func(*server)
		status int
		want   string
	}{
		{withCoverage(store.Coverage{}), 503, "the query timed out"},
		{withCoverage(damaged), 503, "including s1: damaged"},
		{func(s *server) { s.maxRequestBytes = 100 }, 400, "MiB of memory"},
		{func(s *server) { s.reservedBytes.Store(maxTotalBytes) }, 429, "retry later"},
	} {
		c := startServer(t, test.option)
		ingestSamples(c)
		for _, path := range []string{rangeURL(`{}`), rangeURL(`sum(rate({}[1h]))`), "/loki/api/v1/labels"} {
			c.Get(path).Want(test.status).WantText(test.want)
		}
	}
}

func TestMemoryIsReleased(t *testing.T) {
	s := &server{engine: openStore(t), now: clock, maxRequestBytes: 1000}
	service, err := serve.New(t.Context(), servetest.Env(nil, func(string) string { return "" }),
		io.Discard, serve.Service{Name: "logs", Routes: s.routes()})
	testcheck.NoError(t, err)
	// With a step of 1s, the query has too many points for the memory limit.
	for step, status := range map[string]int{"step=1h": 200, "step=1s": 400} {
		servetest.Serve(t, service).Get(rangeURL(`vector(1)`, step)).Want(status)
		if bytes := s.reservedBytes.Load(); bytes != 0 {
			t.Errorf("after a query with %s, %d bytes are reserved, want 0", step, bytes)
		}
	}
}
