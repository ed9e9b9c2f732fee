package service

import (
	"encoding/base64"
	"errors"
	"io"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sse"
	"dongne/full/internal/testutil/testcheck"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
	"dongne/full/logs/alert"
	"dongne/full/logs/topic"
)

// start runs logs in this process until the test ends. env holds pairs of name and value.
func start(t *testing.T, env ...string) servetest.Client {
	t.Helper()
	values := map[string]string{"DATA_DIR": t.TempDir()}
	for i := 0; i < len(env); i += 2 {
		values[env[i]] = env[i+1]
	}
	getenv := servetest.Env(Vars, func(name string) string { return values[name] })
	config, err := ReadConfig(getenv, io.Discard)
	testcheck.NoError(t, err)
	lines, err := OpenStore(t.Context(), config.Store)
	testcheck.NoError(t, err)
	queue, err := topic.Open(t.Context(), filepath.Join(config.Store.Dir, "queue"), topic.Options{})
	testcheck.NoError(t, err)
	alerts, err := alert.Open(config.Store.Dir, lines, config.Alerts)
	testcheck.NoError(t, err)
	t.Cleanup(func() {
		alerts.Close()
		testcheck.NoError(t, errors.Join(lines.Close(), queue.Close()))
	})
	s := Describe(nil, lines, queue, alerts, config.IngestKeys)
	handler, err := serve.New(t.Context(), getenv, io.Discard, s)
	testcheck.NoError(t, err)
	server := httptest.NewServer(servetest.Record(t, "logs", handler)) // the commands need a socket
	t.Cleanup(server.Close)
	return servetest.NewClient(t, server.URL)
}

const (
	elasticMediaType = "application/vnd.elasticsearch+json; compatible-with=8"
	retriedBatch     = `{"time":1766000001,"level":"error","ms":7}` + "\nplain\n"
	bulkCreate       = `{"create":{"_id":"1"}}` + "\n" + `{"time":1766000002,"level":"info"}` + "\n"
	otlpLogs         = `{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"timeUnixNano":"1766000003000000000","body":{"stringValue":"from afar"}}]}]}]}`
	lokiPush         = `{"streams":[{"stream":{"app":"shop"},"values":[["1766000004000000000","hello"]]}]}`
)

func TestIngestAndSearchWithEveryProtocol(t *testing.T) {
	c := start(t)
	for _, step := range []struct {
		method, path, body string
		headers            []string
		status             int
		want               string // a part of the response body
	}{
		{"GET", "/", "", []string{"Accept", "text/html"}, 200, "<html"},
		{"GET", "/", "", []string{"Accept", elasticMediaType}, 200, `"number":"8.`},
		{"HEAD", "/", "", nil, 200, ""},
		{"GET", "/_license", "", nil, 200, `"active"`},
		{"GET", "/_cluster/health", "", nil, 200, `"green"`},
		{"GET", "/_ilm/policy/logs", "", nil, 200, `{}`},
		{"PUT", "/_index_template/logs", "{}", nil, 200, `"acknowledged":true`},
		{"GET", "/nothing/here", "", nil, 404, `"not-found"`},

		{"POST", "/ingest", retriedBatch, []string{"Idempotency-Key", "a"}, 200,
			`"accepted":2,"duplicates":0,"rejected":[]`},
		{"POST", "/ingest", retriedBatch, []string{"Idempotency-Key", "a"}, 200, `"accepted":2,"duplicates":2`},
		{"POST", "/ingest", `{"other":1}`, []string{"Idempotency-Key", "a"}, 422, `"idempotency-key-reused"`},
		{"POST", "/ingest", `[{"bad":}]`, nil, 400, `"no-lines"`},
		{"POST", "/ingest", "\xb0\xe1", nil, 200, `"not_utf8":{"line":1`},
		{"POST", "/_bulk", bulkCreate,
			[]string{"Accept", elasticMediaType, "Content-Type", elasticMediaType},
			200, `"errors":false`},
		{"PUT", "/_bulk", bulkCreate, nil, 200, `"status":409`},
		{"POST", "/shop/_bulk", `{"index":{}}` + "\n" + `{"time":1766000005,"level":"warn"}` + "\n",
			nil, 200, `"status":201`},
		{"POST", "/_refresh", "", nil, 200, `"successful":1`},
		{"POST", "/v1/logs", otlpLogs, nil, 200, `{}`},
		{"POST", "/v1/logs", "\x01", []string{"Content-Type", "application/x-protobuf"}, 400, ""},
		{"POST", "/loki/api/v1/push", lokiPush, nil, 204, ""},
		{"GET", "/loki/api/v1/query_range?query=%7Bapp%3D%22shop%22%7D&start=1766000000&end=1766000010", "", nil, 200, `"values":[["1766000004000000000","hello"]]`},
		{"POST", "/queue/jobs", `{"job":1}`, nil, 200, `"offset":0`},
		{"GET", "/queue/jobs", "", nil, 200, `"value":{"job":1}`},

		{"GET", "/search?limit=1&q=level:*", "", nil, 200,
			`"line":{"time":1766000005,"level":"warn","_index":"shop"}`},
		{"GET", "/search?q=from+afar", "", nil, 200, `"2025-12-17T19:33:23.000000000Z"`},
		{"GET", "/search?q=app:shop", "", nil, 200, `hello`},
		{"GET", "/search?q=NOT", "", nil, 400, `"query-invalid"`},
		{"POST", "/search", `{"q":"ms:>6","order":"asc"}`, nil, 200,
			`"line":{"time":1766000001,"level":"error","ms":7}`},
		{"GET", "/aggregate?of=ms&p=50", "", nil, 200, `"count":7,"min":7,"max":7,"sum":7,"p":{"50":7}`},
		{"GET", "/aggregate?by=level&q=level:*&interval=1h", "", nil, 200, `"total":3`},
		{"POST", "/admin/compact", "", nil, 200, `"lines":7,`},
		{"GET", "/splits", "", nil, 200, `"rows":7`},
		{"GET", "/fields", "", nil, 200, `"path":"ms"`},
		{"GET", "/stats", "", nil, 200, `"memory_lines":0`},
		{"GET", "/search?q=error", "", nil, 200, `"splits":1,"searched":1`},
		{"POST", "/_search", `{"query":{"query_string":{"query":"level:info"}}}`,
			[]string{"Accept", elasticMediaType, "Content-Type", elasticMediaType},
			200, `"level":"info"`},
		{"POST", "/shop/_search", `{"size":5}`, []string{"Content-Type", elasticMediaType}, 200, `"level":"warn"`},
		{"GET", "/sh*/_count?q=level:warn", "", nil, 200, `{"count":1,`},
		{"POST", "/shop/_search", `{"script":1}`, []string{"Content-Type", elasticMediaType}, 400, `"error"`},
		{"POST", "/admin/retention", "", nil, 200, `"retained":0`},
		{"PUT", "/alerts/quiet",
			`{"q":"*","count":">1000000","within":"1h","url":"https://hooks.example/"}`, nil, 201,
			`"secret":"whsec_`},
		{"GET", "/alerts", "", nil, 200, `"name":"quiet"`},
		{"GET", "/metrics", "", nil, 200, "\nlogs_lines 7\n"},
		{"POST", "/shop/_doc", `{"a":1}`, nil, 201, `"result":"created"`},
		{"PUT", "/shop/_create/9", `{"a":1}`, nil, 201, `"_id":"9"`},
		{"POST", "/shop/_create/9", `{"a":1}`, nil, 409, `"version_conflict_engine_exception"`},
	} {
		c.Do(step.method, step.path, step.body, step.headers...).Want(step.status).WantText(step.want)
	}
}

// A client that disconnects resumes at its position, even if it had not received a line yet.
func TestTailResumesAfterDisconnect(t *testing.T) {
	c := start(t)
	firstEvent := func(lastEventID string) sse.Event {
		stream := c.Stream("/tail?q=level:error", "Last-Event-ID", lastEventID)
		defer stream.Close()
		// Without no-transform, some proxies buffer the lines.
		if control := stream.Header.Get("Cache-Control"); control != "no-store, no-transform" {
			t.Errorf("Cache-Control = %s, want no-store, no-transform", control)
		}
		return stream.Next()
	}
	c.Post("/ingest", `{"level":"error","n":1}`).Want(200)
	position := firstEvent("").ID
	c.Post("/ingest", `{"level":"info","n":2}`).Want(200)
	c.Post("/ingest", `{"level":"error","n":3}`).Want(200)
	if got := firstEvent(position); !strings.Contains(got.Data, `"line":{"level":"error","n":3}`) {
		t.Errorf("the first event after %s = %+v, want line 3", position, got)
	}
	if got := firstEvent("another-1"); got.Name != "reset" {
		t.Errorf("the first event after another store's position = %+v, want reset", got)
	}
}

// With authentication enabled, a shipper may use an ingest key instead of a token, but only to send
// lines.
func TestIngestKeysAllowOnlyIngestion(t *testing.T) {
	authority := servetest.NewAuth(t)
	c := start(t, "AUTH_URL", authority.URL, "INGEST_KEYS", "0123456789abcdef")
	c.AwaitReady()
	basic := func(key string) string { return "Basic " + base64.StdEncoding.EncodeToString([]byte("any:"+key)) }
	for _, test := range []struct {
		method, path, authorization string
		status                      int
	}{
		{"POST", "/ingest", "Bearer 0123456789abcdef", 200},
		{"POST", "/ingest", "ApiKey 0123456789abcdef", 200},
		{"POST", "/ingest", "Bearer 0123456789abcdeF", 401},
		{"POST", "/ingest", basic("0123456789abcdef"), 200},
		{"GET", "/search", "Bearer 0123456789abcdef", 401},
		{"POST", "/admin/compact", "Bearer 0123456789abcdef", 401},
		{"GET", "/loki/api/v1/labels", "Bearer 0123456789abcdef", 401},
	} {
		c.Do(test.method, test.path, "{}", "Authorization", test.authorization).Want(test.status)
	}
}

// TestLokiQueryByPost checks that a query that is sent as a POST form needs only the read scope.
func TestLokiQueryByPost(t *testing.T) {
	authority := servetest.NewAuth(t)
	c := start(t, "AUTH_URL", authority.URL).With("Content-Type", "application/x-www-form-urlencoded")
	c.AwaitReady()
	for scope, status := range map[string]int{"logs:read": 200, "logs:write": 403} {
		c.Bearer(authority.LimitedKey("kim", scope)).Post("/loki/api/v1/query", "query=vector(1)").Want(status)
	}
}

// TestStored opens a data directory that a released version wrote. The splits, the journal and the
// queue must be readable and give the same results as in that version. The exception is a line
// dated 2099. The retention pass gives that line a new time, so that it no longer sorts as the
// newest.
func TestStored(t *testing.T) {
	c := start(t, "DATA_DIR", servetest.Stored(t, "../testdata/aa7bca6.tar.gz"))
	c.Post("/admin/retention", nil).Want(200)
	for range 2 { // first from the split and the journal, and then from one merged split
		// Each query maps to the values of the field n in the lines that it must find.
		for query, want := range map[string][]int{
			"":                              {7, 6, 5, 4, 3, 2, 1},
			"q=refused":                     {5, 1},
			"q=결제*":                         {2},
			"q=http.status:503":             {4},
			"q=_index:app":                  {5},
			"q=time:>=2098-01-01T00:00:00Z": {7, 3},
			"from=2026-12-18T09:00:01Z&to=2026-12-18T09:06:00Z&order=asc": {2, 3, 4, 5},
		} {
			if got := searchNumbers(c, query); !slices.Equal(got, want) {
				t.Errorf("GET /search?%s = lines %d, want %d", query, got, want)
			}
		}
		c.Get("/aggregate?by=level&of=n").
			WantText(`{"items":[{"by":{"level":"error"},"count":4,"min":1,"max":6,"sum":15},` +
				`{"by":{"level":"info"},"count":2,"min":2,"max":7,"sum":9},{"by":{"level":"warn"},"count":1,"min":4,"max":4,"sum":4}],"total":7,`)
		c.Post("/admin/compact", nil).Want(200)
	}
	// The stored idempotency keys, document IDs and queue offsets must still be known.
	lastBatch := `{"time":"2026-12-18T09:10:00Z","level":"error","service":"pay","n":6,"msg":"in the journal alone"}` + "\n" +
		`{"time":"2099-01-01T00:00:01Z","level":"info","service":"till","n":7,"msg":"still a wrong clock"}` + "\n"
	c.Post("/ingest", lastBatch, "Idempotency-Key", "last").WantText(`"duplicates":2`)
	c.Post("/_bulk", `{"create":{"_index":"app","_id":"7"}}`+"\n{}\n").WantText(`"status":409`)
	c.Get("/queue/jobs?group=mail").WantText(`"value":{"job":2}}],"offsets":{"0":2}`)
}

// TestStored69627d4 opens a data directory that the release 0.2.0 wrote. It has a split, a
// journal, a queue and an alert.
func TestStored69627d4(t *testing.T) {
	c := start(t, "DATA_DIR", servetest.Stored(t, "../testdata/69627d4.tar.gz"))
	if got := searchNumbers(c, ""); !slices.Equal(got, []int{3, 2, 1}) {
		t.Errorf("GET /search = lines %d, want 3, 2 and 1", got)
	}
	c.Post("/ingest", "{}", "Idempotency-Key", "k").WantProblem(422, "idempotency-key-reused")
	c.Post("/_bulk", `{"create":{"_index":"app","_id":"7"}}`+"\n{}\n").WantText(`"status":409`)
	c.Post("/queue/jobs", `{"job":1}`+"\n"+`{"job":2}`, "Idempotency-Key", "k", "X-User", "a").
		WantHeader("Idempotency-Replayed", "true")
	c.Get("/queue/jobs?group=mail").WantText(`[{"partition":0,"offset":1,`, `"value":{"job":2}}]`)
	c.Get("/alerts").WantText(`"name":"quiet"`)
}

// searchNumbers returns the field n of the lines on all pages of a search, which must be complete.
func searchNumbers(c servetest.Client, query string) (numbers []int) {
	c.T.Helper()
	for cursor := ""; ; {
		page := servetest.Decode[struct {
			Items []struct{ Line struct{ N int } }
			Next  string
		}](c.Get("/search?limit=10000&cursor=" + cursor + "&" + query).Want(200).WantText(`"complete":true`))
		for _, item := range page.Items {
			numbers = append(numbers, item.Line.N)
		}
		cursor = page.Next
		if cursor == "" {
			return numbers
		}
	}
}

// Release 0.6.0, built with Go 1.27, stored a fingerprint of a key that has an emoji of Unicode 16
// and an unassigned character.
func TestQueueAcceptsFingerprintFromGo127(t *testing.T) {
	c := start(t, "DATA_DIR", servetest.Stored(t, "../testdata/e72738e2-go1.27.tar.gz"))
	c = c.As("a").With("Idempotency-Key", "k")
	path := "/queue/jobs?key=" + url.QueryEscape("tired\U0001FAE9\U000E0FFF")
	c.Post(path, `{"job": 1}`).Want(200).WantHeader("Idempotency-Replayed", "true")
	c.Post(path, `{"job": 2}`).WantProblem(422, "idempotency-key-reused")
}
