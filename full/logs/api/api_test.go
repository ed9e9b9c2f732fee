package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/query"
	"dongne/full/logs/store"
)

// fakeEngine returns the results that the test sets, and records the last request.
type fakeEngine struct {
	Engine
	search      store.Search
	aggregation store.Aggregation
	found       store.SearchResult
	aggregated  store.AggregationResult
	err         error
	compacted   bool
}

func (e *fakeEngine) Search(_ context.Context, s store.Search) (store.SearchResult, error) {
	e.search = s
	return e.found, e.err
}

func (e *fakeEngine) Aggregate(_ context.Context, q store.Aggregation) (store.AggregationResult, error) {
	e.aggregation = q
	return e.aggregated, e.err
}

func (e *fakeEngine) Tail(
	_ context.Context, _ *query.Query, lastPosition string, emit func([]store.Hit, string, bool) error,
) error {
	return emit(e.found.Hits, "7", lastPosition == "old")
}

// HasField reports only the fields level and msg.
func (e *fakeEngine) HasField(_ context.Context, path string, _, _ int64) (bool, error) {
	return path == "level" || path == "msg", nil
}

func (e *fakeEngine) Fields(context.Context) ([]store.Field, error) {
	return []store.Field{{Path: "level", Rows: 9, Kinds: []string{"string"}}}, e.err
}
func (e *fakeEngine) Splits(context.Context) ([]store.SplitInfo, error) { return nil, e.err }
func (e *fakeEngine) Stats() store.Stats                                { return store.Stats{Lines: 3} }
func (e *fakeEngine) Compact(context.Context) error                     { e.compacted = true; return e.err }
func (e *fakeEngine) Retain(context.Context) error                      { return e.err }

func (e *fakeEngine) Deletions() []store.Deletion { return nil }

// now is the fixed time of the tests.
var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

// open serves an engine and returns a client for it.
func open(t *testing.T, e Engine, env map[string]string) servetest.Client {
	t.Helper()
	getenv := servetest.Env(nil, func(name string) string { return env[name] })
	server, err := serve.New(t.Context(), getenv, io.Discard,
		serve.Service{Name: "logs", Routes: Routes(e), Streams: Streams})
	testcheck.NoError(t, err)
	return servetest.Serve(t, servetest.Record(t, "logs", server))
}

// fullCoverage is the coverage of a complete result.
var fullCoverage = store.Coverage{
	Splits: 3, Searched: 1, Pruned: 2, Failed: []store.Failure{}, BytesRead: 90, Gets: 2, Complete: true,
}

const fullCoverageJSON = `{"splits":3,"searched":1,"pruned":2,"failed":[],"bytes_read":90,"gets":2,"complete":true}`

// A line must be returned exactly as it was stored, even where a JSON encoder would change it.
func TestLinesAreReturnedUnchanged(t *testing.T) {
	unusual := `{ "a" : 1.0e+2,"a":12345678901234567890, "s":"<b>\u003c\/\ud800 ` + "\u2028" + `" }`
	e := &fakeEngine{
		found: store.SearchResult{
			Hits: []store.Hit{
				{Time: 5, ID: `i"1`, Line: []byte(unusual)},
				{Time: -1, ID: "i2", Line: []byte(`{}`)},
			},
			Next:     "n",
			Coverage: fullCoverage,
		},
	}
	c := open(t, e, nil)
	want := `{"items":[` + "\n" + `{"time":"1970-01-01T00:00:00.000000005Z","id":"i\"1","line":` +
		unusual + "},\n" +
		`{"time":"1969-12-31T23:59:59.999999999Z","id":"i2","line":{}}` + "\n" +
		`],"next":"n","coverage":` + fullCoverageJSON + "}\n"
	if got := c.Get("/search").Want(200).Body; got != want {
		t.Errorf("GET /search: %s\nwant %s", got, want)
	}
	got := c.Get("/tail").Body
	if !strings.Contains(got, `"line":`+unusual+"}\n\nid: 7\ndata: ") ||
		!strings.HasSuffix(got, "event: bye\ndata: {}\n\n") {
		t.Errorf("GET /tail = %s, want the unchanged line, the ID 7 and a final bye event", got)
	}
}

func TestGetAndPostBuildTheSameSearch(t *testing.T) {
	h := newHandlers(&fakeEngine{}, func() time.Time { return now })
	for name, r := range map[string]*http.Request{
		"GET": httptest.NewRequest("GET",
			"/search?q=level:error&from=-15m&to=2026-03-01T13:00:00%2B01:00&limit=7&cursor=c&order=asc", nil),
		"POST": httptest.NewRequest("POST", "/search",
			strings.NewReader(
				`{"q":"level:error","from":"now-900s","to":1772366400000,"limit":7,"cursor":"c","order":"asc"}`)),
	} {
		r.Header.Set("Content-Type", "application/json")
		if err := h.search(httptest.NewRecorder(), r); err != nil {
			t.Fatalf("%s /search = %v, want no error", name, err)
		}
		got := h.engine.(*fakeEngine).search
		if q := got.Query.String(); q != "level:error" {
			t.Errorf("%s: query = %s, want level:error", name, q)
		}
		got.Query = nil
		want := store.Search{
			From: now.Add(-15 * time.Minute).UnixNano(), To: now.UnixNano(), Limit: 7, Ascending: true, Cursor: "c",
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: search (-want +got):\n%s", name, diff)
		}
	}
}

func TestParseTime(t *testing.T) {
	// A want of "" means that the text is invalid.
	for text, want := range map[string]string{
		"now":                            "2026-03-01T12:00:00Z",
		"-90s":                           "2026-03-01T11:58:30Z",
		"now-1d":                         "2026-02-28T12:00:00Z",
		"2026-03-01T21:00:00 09:00":      "2026-03-01T12:00:00Z",
		"-2w":                            "2026-02-15T12:00:00Z",
		"-1y":                            "2025-03-01T12:00:00Z",
		"-1.5d":                          "2026-02-28T00:00:00Z",
		"+1h30m":                         "2026-03-01T13:30:00Z",
		"2026-01-02T03:04:05.000000006Z": "2026-01-02T03:04:05.000000006Z",
		"1772366400":                     "2026-03-01T12:00:00Z",
		"1772366400000000000":            "2026-03-01T12:00:00Z",
		"-1":                             "1969-12-31T23:59:59Z",
		"15m":                            "2026-03-01T11:45:00Z",
		"11:47":                          "2026-03-01T11:47:00Z",
		"22:47:05.5":                     "2026-02-28T22:47:05.5Z",
		"2026-02-21":                     "2026-02-21T00:00:00Z",
		"2026-02-21 11:47:00.123":        "2026-02-21T11:47:00.123Z",
		"21 Feb 11:47":                   "2026-02-21T11:47:00Z",
		"":                               "",
		"now-":                           "",
		"nowish":                         "",
		"now1772366400":                  "",
		"yesterday":                      "",
		"--1h":                           "",
		"-0h":                            "",
		"-d":                             "",
		"-99999d":                        "",
		"-99999999999999999999d":         "",
	} {
		ns, err := parseTime(text, now)
		got := time.Unix(0, ns).UTC().Format(time.RFC3339Nano)
		wantValid := want != ""
		if (err == nil) != wantValid || wantValid && got != want {
			t.Errorf("parseTime(%q) = %s, %v; want %q", text, got, err, want)
		}
	}
}

func TestErrorsMapToProblems(t *testing.T) {
	e := &fakeEngine{}
	c := open(t, e, nil)
	for path, want := range map[string]string{
		"/search?q=" + url.QueryEscape(`동네 ""`): "query-invalid q: column 4:",
		"/search?q=%zz":           "query-invalid cannot parse the query string",
		"/search?from=soon":       "query-invalid from: want a time",
		"/search?to=soon":         "query-invalid to: want a time",
		"/search?from=now&to=-1h": "query-invalid from: must be earlier than the end of the range (to)",
		"/search?limit=10001":     "query-invalid limit:",
		"/search?order=up":        "query-invalid order: want asc or desc",
		"/aggregate?q=NOT":        "query-invalid q: column 4:",
		"/aggregate?interval=0s":  "query-invalid interval: want a duration",
		"/aggregate?by=a,b,c":     "query-invalid by: want at most 2",
		"/aggregate?p=50":         "query-invalid p:",
		"/aggregate?of=x&p=101":   "query-invalid p: want numbers",
		"/aggregate?of=x&p=NaN":   "query-invalid p: want numbers",
		"/aggregate?from=x":       "query-invalid from: want a time",
		"/tail?q=OR":              "query-invalid q: column 1:",
		"/search?query=x":         "query-invalid query: there is no such parameter; want q, from,",
		"/search?q=a&q=b":         "query-invalid q: may appear only once, but appears 2 times",
		"/aggregate?field=x":      "query-invalid field: there is no such parameter",
		"/tail?from=-1h":          "query-invalid from: there is no such parameter; want q, last_event_id",
	} {
		if got := describeProblem(c.Get(path).Want(400)); !strings.HasPrefix(got, want) {
			t.Errorf("GET %s: %s; want %s", path, got, want)
		}
	}
	for err, want := range map[error]string{
		fmt.Errorf("%w: why", store.ErrLimitExceeded): "400 too-much a limit is exceeded: why",
		store.ErrInvalidCursor:                        "400 cursor-invalid invalid cursor",
		context.DeadlineExceeded:                      "503 too-slow " + context.DeadlineExceeded.Error(),
		store.ErrTooManyQueries:                       "429 busy too many concurrent searches; retry later",
		io.ErrClosedPipe:                              "500 internal ",
	} {
		e.err = err
		r := c.Post("/search", `{"q":"x"}`)
		if got := fmt.Sprint(r.Status, " ", describeProblem(r)); got != want {
			t.Errorf("with the error %v: %s; want %s", err, got, want)
		}
	}
}

// Searches are rejected if too many response bytes are waiting to be written, and tails are
// rejected if too many are open. Released memory can be reserved again.
func TestPendingResponsesAndTailsAreLimited(t *testing.T) {
	h := newHandlers(&fakeEngine{}, time.Now)
	large := []store.Hit{{Line: make([]byte, maxPendingResponseBytes)}}
	for range 2 {
		release, err := h.reserveMemory(large)
		testcheck.NoError(t, err)
		if _, err := h.reserveMemory([]store.Hit{{Line: []byte("{}")}}); !errors.Is(err, store.ErrTooManyQueries) {
			t.Errorf("reserveMemory() above the limit = %v, want ErrTooManyQueries", err)
		}
		release()
	}
	h.openTails.Store(maxTails)
	w := httptest.NewRecorder()
	err := h.tail(w, httptest.NewRequest("GET", "/tail", nil))
	if !errors.Is(err, store.ErrTooManyQueries) || w.Body.Len() > 0 || h.openTails.Load() != maxTails {
		t.Errorf("tail() above the limit = %v with %d tails and the body %q, want ErrTooManyQueries, maxTails and no body",
			err, h.openTails.Load(), w.Body)
	}
}

// describeProblem returns the code and the detail of an error response.
func describeProblem(r *servetest.Reply) string {
	p := servetest.Decode[struct{ Code, Detail string }](r)
	return p.Code + " " + p.Detail
}

func TestAggregate(t *testing.T) {
	nan := math.NaN()
	e := &fakeEngine{aggregated: store.AggregationResult{Total: 12, Other: 1, Coverage: fullCoverage,
		Groups: []store.Group{
			{
				Time: now.UnixNano(), By: []string{`"error"`, "500"}, Count: 9, Min: 1, Max: 3.5,
				Sum: 12, Percentiles: []float64{2, 3.25},
			},
			{
				Time: now.Add(time.Minute).UnixNano(), By: []string{"", "12345678901234567890"},
				Count: 2, Min: nan, Max: nan, Sum: math.Inf(1), Percentiles: []float64{nan, nan},
			},
		}}}
	c := open(t, e, nil)
	got := c.Get(
		"/aggregate?q=x&by=level,status&interval=1m&of=ms&p=50&p=99.9&limit=2&to=2026-03-02T00:00:00Z").Body
	want := `{"items":[{"time":"2026-03-01T12:00:00.000000000Z","by":{"level":"error","status":500},"count":9,"min":1,"max":3.5,"sum":12,"p":{"50":2,"99.9":3.25}},` +
		`{"time":"2026-03-01T12:01:00.000000000Z","by":{"status":12345678901234567890},"count":2}],"total":12,"other":1,"coverage":` + fullCoverageJSON + "}\n"
	if got != want {
		t.Errorf("GET /aggregate =\n%s\nwant\n%s", got, want)
	}
	e.aggregation.Query = nil
	wantAggregation := store.Aggregation{
		From: math.MinInt64, To: now.Add(12 * time.Hour).UnixNano(), Interval: int64(time.Minute),
		By: []string{"level", "status"}, Of: "ms", Percentiles: []float64{50, 99.9}, Limit: 2,
	}
	if diff := cmp.Diff(wantAggregation, e.aggregation); diff != "" {
		t.Errorf("aggregation (-want +got):\n%s", diff)
	}
}

// With authentication, reading and maintenance need different scopes. Without it, all routes are
// open.
func TestRoutesRequireScopes(t *testing.T) {
	auth := servetest.NewAuth(t)
	c := open(t, &fakeEngine{found: store.SearchResult{Coverage: fullCoverage}},
		map[string]string{"AUTH_URL": auth.URL})
	c.AwaitReady()
	reader, writer := auth.Token("ana", ReadScope), auth.Token("root", WriteScope)
	for _, test := range []struct {
		method, path, token string
		want                int
	}{
		{"GET", "/search", "", 401},
		{"GET", "/search", writer, 403},
		{"GET", "/search", reader, 200},
		{"GET", "/tail", writer, 403},
		{"GET", "/fields", reader, 200},
		{"POST", "/admin/compact", reader, 403},
		{"POST", "/admin/compact", writer, 200},
		{"POST", "/admin/retention", writer, 200},
		{"DELETE", "/admin/deletions/1", writer, 403},
		{"GET", "/admin/deletions", writer, 403},
		{"POST", "/admin/deletions", writer, 403},
		{"GET", "/admin/deletions", auth.Token("ada", serve.AdminScope), 200},
	} {
		c.Bearer(test.token).Do(test.method, test.path, nil).Want(test.want)
	}
	e := &fakeEngine{}
	noAuth := open(t, e, nil)
	noAuth.Post("/admin/compact", nil).Want(200).WantText(`"lines":3`)
	if !e.compacted {
		t.Error("POST /admin/compact did not compact")
	}
	for _, path := range []string{"/splits", "/fields", "/stats"} {
		noAuth.Get(path).Want(200)
	}
}

// quietEngine is an engine whose Tail emits a position, then two lines after 20 s, and then
// nothing. If the client resumes from the position "0", Tail reports a reset together with the two
// lines.
type quietEngine struct{ fakeEngine }

func (e *quietEngine) Tail(
	ctx context.Context, _ *query.Query, lastPosition string, emit func([]store.Hit, string, bool) error,
) error {
	if err := emit(nil, "1", false); err != nil {
		return err
	}
	select {
	case <-time.After(20 * time.Second):
	case <-ctx.Done():
		return ctx.Err()
	}
	hits := []store.Hit{{ID: "a", Line: []byte("{\r\n}")}, {ID: "b", Line: []byte("{}")}}
	if err := emit(hits, "3", lastPosition == "0"); err != nil {
		return err
	}
	<-ctx.Done()
	return ctx.Err()
}

// TestTail checks three things: the event IDs, the keep-alive comment (":") every 15 s, and that a
// line break in a log line cannot start a new field of the event stream.
func TestTail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 40*time.Second)
		defer cancel()
		w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, "GET", "/tail?last_event_id=0", nil)
		testcheck.NoError(t, newHandlers(&quietEngine{}, time.Now).tail(w, r))
		item := `data: {"time":"1970-01-01T00:00:00.000000000Z","id":`
		want := []string{
			"id: 1",
			":", // after 15 s
			"event: reset\n" + `data: {"reason":"the position is too old: lines were skipped"}`,
			item + `"a","line":{  }}`,
			"id: 3\n" + item + `"b","line":{}}`,
			":", // after 30 s
			"event: bye\ndata: {}",
			"",
		}
		retry, rest, _ := strings.Cut(w.Body.String(), "\n\n")
		if diff := cmp.Diff(want, strings.Split(rest, "\n\n")); diff != "" || !strings.HasPrefix(retry, "retry: ") {
			t.Errorf("stream after %q mismatch (-want +got):\n%s", retry, diff)
		}
	})
}

// A response without lines explains how the query was parsed, and suggests the most similar query
// that has matches.
func TestEmptyResultSuggestsQuery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := &singleQueryEngine{fakeEngine: fakeEngine{found: store.SearchResult{Coverage: fullCoverage}}}
		client := open(t, e, nil)
		// matchingQuery is the only query for which the engine finds a line. want is the value of the
		// response's field "nothing".
		for _, c := range []struct{ matchingQuery, path, want string }{
			{"", "?q=x", `{"read":"the text \"x\" in any field"}`},
			{"*x*", "?q=x",
				`{"read":"the text \"x\" in any field","nearest":{"q":"*x*","time":"1970-01-01T00:00:00.000000005Z"}}`},
			{"x", "?q=x&from=-1h",
				`{"read":"the text \"x\" in any field","nearest":{"q":"x","time":"1970-01-01T00:00:00.000000005Z"}}`},
			{`"Level:x"~0`, "?q=Level:x",
				`{"read":"the text \"level:x\" in any field",` +
					`"nearest":{"q":"\"level:x\"~0","time":"1970-01-01T00:00:00.000000005Z"}}`},
			{"x", "?q=x&cursor=c", ``},
		} {
			e.matchingQuery = c.matchingQuery
			got := servetest.Decode[struct{ Nothing json.RawMessage }](client.Get("/search" + c.path))
			if string(got.Nothing) != c.want {
				t.Errorf("GET /search%s: nothing = %s; want %s", c.path, got.Nothing, c.want)
			}
		}
	})
}

// singleQueryEngine finds a line only for matchingQuery, and only if the search has no start time
// or cursor.
type singleQueryEngine struct {
	fakeEngine
	matchingQuery string
}

func (c *singleQueryEngine) Search(_ context.Context, s store.Search) (store.SearchResult, error) {
	found := c.found
	if strings.EqualFold(s.Query.String(), c.matchingQuery) && s.From == 0 && s.Cursor == "" {
		found.Hits = []store.Hit{{Time: 5, ID: "i", Line: []byte(`{}`)}}
	}
	return found, nil
}
