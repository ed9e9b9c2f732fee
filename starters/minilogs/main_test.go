package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

const firstFile = "000000000000000.journal"

func TestSearch(t *testing.T) {
	t.Chdir(t.TempDir())
	c, _ := start(t)
	c.want("POST /ingest", "\uFEFF"+strings.Join([]string{
		`{"time":"2025-03-01T10:00:00Z","level":"ERROR","msg":"dial db:5432","http":{"status":503}}`,
		`{"ts":"2025-03-01T18:00:00+09:00","msg":"\u001b[1merror","tags":["a","b"],"ms":503.5}`,
		`{"msg":"결제가 실패","msg":"\u110e\u1162\u11a8","id":9007199254740993}`,
	}, "\r\n"), 200, `{"accepted":3,"rejected_total":0,"without_time":1}`)
	for _, test := range [][2]string{
		{"Error", "0 1"},
		{"err", ""},
		{"level:error http.status:503", "0"},
		{"503", "0"},
		{"db:5432", "0"},
		{"tags:b", "1"},
		{"2025", ""},
		{"결제 책 id:9007199254740993", "2"},
	} {
		c.wantIDs("q="+url.QueryEscape(test[0]), test[1])
	}
	c.wantIDs("limit=2", "2 0")
	c.wantIDs("from=2025-03-01T09:00:00Z&to=2025-03-01T10:00:00Z", "1")
}

func TestRejections(t *testing.T) {
	t.Chdir(t.TempDir())
	c, _ := start(t)
	for _, q := range []string{"a OR b", "-a", `"a"`, "a*", "a:>1", "a>1", "a:=b", "a:IN [b]", "a: b"} {
		c.want("GET /search?q="+url.QueryEscape(q), "", 400, "query-invalid")
	}
	for _, line := range []string{
		"text", "[{}]", "{}\r{}", "{\x00}\x00", "\x1f\x8b", "{\"a\":\"\xb0\xa1\"}",
		`{"time":0.25}`, `{"ts":20250301}`, `{"ts":20250301090000}`, `{"ts":1740819600000000}`,
		`{"ts":1e999}`, `{"ts":"2025-03-01T09:00:00"}`, `{"ts":"2999-01-01T00:00:00Z"}`,
		`{"a":"` + strings.Repeat("a", maxLineBytes) + `"}`,
		strings.Repeat(`{"a":`, 200) + "1" + strings.Repeat("}", 200),
		`{"a":` + strings.Repeat("[", 9997) + strings.Repeat("]", 9997) + "}",
	} {
		c.want("POST /ingest", "{}\n"+line, 400, "line 2")
	}
	c.want("GET /search?from=-1h", "", 400, "query-invalid")
	c.with("Content-Encoding", "gzip").want("POST /ingest", "{}", 415, "content-encoding")
	c.with("Idempotency-Key", "k").want("POST /ingest", "{}", 400, "request-invalid")
	c.with("X-User", "kim").want("POST /ingest", "{}", 403, "scope-missing")
	c.with("X-User", "kim").want("GET /search", "", 403, "scope-missing")
	c.wantIDs("", "")
}

// storeFiles writes 20 files of 10 lines. Line n has the time and message that create returns.
func storeFiles(t *testing.T, create func(n int) (second int, msg string)) (*store, []entry) {
	t.Chdir(t.TempDir())
	must(t, os.MkdirAll(defaultDir, 0o700))
	s := &store{dir: defaultDir, fileBytes: 1, log: slog.New(slog.DiscardHandler)}
	must(t, s.load())
	defer s.close()
	all := make([]entry, 200)
	for n := range all {
		second, msg := create(n)
		all[n] = entry{Time: time.Unix(int64(second), 0), Line: fmt.Appendf(nil, `{"a":%q}`, msg)}
	}
	for batch := range slices.Chunk(all, 10) {
		must(t, s.append(batch))
	}
	return s, all
}

func TestIndexHidesNoMatch(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	alphabet := []rune("aAİ1_결제\u1100\u1161\u11a8.:  ")
	randomText := func(length int) (text string) {
		for range length {
			text += string(alphabet[random.IntN(len(alphabet))])
		}
		return text
	}
	s, all := storeFiles(t, func(n int) (int, string) { return n/4 + random.IntN(9), randomText(12) })
	slices.SortFunc(all, newestFirst)

	for range 500 {
		q, err := parseQuery(randomText(random.IntN(5)), "", "")
		if err != nil {
			continue // The text ends with a colon.
		}
		q.from = time.Unix(random.Int64N(30), 0)
		q.to = time.Unix(30+random.Int64N(30), 0)
		limit := 1 + random.IntN(20)
		got, _, err := s.search(q, limit, maxSearchedBytes)
		must(t, err)

		want := slices.DeleteFunc(slices.Clone(all), func(e entry) bool { return !q.matches(e) })
		want = want[:min(limit, len(want))]
		if !slices.EqualFunc(got, want, func(a, b entry) bool { return a.ID == b.ID }) {
			t.Fatalf("search(%v, %d) = %v, want %v", q, limit, got, want)
		}
	}
}

func TestIndexSkipsFiles(t *testing.T) {
	s, _ := storeFiles(t, func(n int) (int, string) { return n, fmt.Sprint("order ", n) })
	search := func(text, from string, limit int, maxBytes int64, want coverage) {
		t.Helper()
		q, err := parseQuery(text, from, "")
		must(t, err)
		_, got, err := s.search(q, limit, maxBytes)
		if err != nil || got != want {
			t.Errorf("search(%v, %d, %d) = %+v, %v, want %+v", q, limit, maxBytes, got, err, want)
		}
	}
	search("order", "", 1000, maxSearchedBytes, coverage{20, 20, true})

	for _, file := range s.splits[:18] { // A search that opens one of these files now fails.
		must(t, os.Remove(file.path))
	}
	search("refund", "", 1000, maxSearchedBytes, coverage{20, 0, true})
	search("order a:185", "", 1000, maxSearchedBytes, coverage{20, 1, true})
	search("order", "1970-01-01T00:03:00Z", 1000, maxSearchedBytes, coverage{20, 2, true})
	search("order", "", 15, maxSearchedBytes, coverage{20, 2, true})
	search("order", "", 1000, 1, coverage{20, 1, false})
}

func TestMissingFiles(t *testing.T) {
	s, _ := storeFiles(t, func(n int) (int, string) { return n, fmt.Sprint(n) })
	must(t, os.Remove(s.splits[1].path))
	wantFailedStart(t, "lacks lines")

	must(t, os.Remove(s.splits[0].path)) // Now only the oldest files are missing.
	c, _ := start(t)
	c.want("POST /ingest", `{"a":25}`, 200, "")
	c.wantIDs("q=25", "200 25")
}

func TestRestart(t *testing.T) {
	t.Chdir(t.TempDir())
	c, stop := start(t)
	c.want("POST /ingest", `{"msg":"paid"}`, 200, "")
	stop()

	editFile(t, firstFile, func(s string) string { return s + s[:20] }) // a torn record
	c, stop = start(t)
	c.want("POST /ingest", `{"msg":"paid"}`, 200, "")
	c.wantIDs("q=paid", "1 0")

	editFile(t, firstFile, func(s string) string { return strings.Replace(s, "paid", "said", 1) })
	c.want("GET /search?q=paid", "", 500, "internal")
	stop()
	wantFailedStart(t, "checksum")

	// Only the last file can have a torn record.
	editFile(t, firstFile, func(s string) string { return s[:20] })
	if err := os.WriteFile(defaultDir+"/000000000000002.journal", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	wantFailedStart(t, "is damaged")
}

func TestUnixTimes(t *testing.T) {
	for line, want := range map[string]string{
		`{"ts":1740819600}`:         "2025-03-01T09:00:00Z",
		`{"ts":1740819600.0263178}`: "2025-03-01T09:00:00.026318Z",
		`{"ts":1.740819600123e+09}`: "2025-03-01T09:00:00.123Z",
		`{"time":1740819600227}`:    "2025-03-01T09:00:00.227Z",
	} {
		at, err := checkLine([]byte(line))
		if got := at.UTC().Format(time.RFC3339Nano); got != want || err != nil {
			t.Errorf("checkLine(%s) = %s, %v, want %s", line, got, err, want)
		}
	}
}

func TestRoutesMatchSpec(t *testing.T) {
	served := []string{"GET /health", "GET /openapi.yaml"}
	for _, route := range new(service).routes() {
		served = append(served, route.pattern)
	}
	var documented []string
	path := ""
	for line := range strings.Lines(string(openapi)) {
		key := strings.TrimSuffix(strings.TrimSpace(line), ":")
		if strings.HasPrefix(key, "/") {
			path = key
		} else if slices.Contains([]string{"get", "post", "put", "patch", "delete"}, key) {
			documented = append(documented, strings.ToUpper(key)+" "+path)
		}
	}
	slices.Sort(served)
	slices.Sort(documented)
	if !slices.Equal(served, documented) {
		t.Errorf("the routes differ:\nmain.go:      %q\nopenapi.yaml: %q", served, documented)
	}
}

func TestSecondProcess(t *testing.T) {
	t.Chdir(t.TempDir())
	start(t)
	wantFailedStart(t, "another process")
}

func testEnv(name string) string { return map[string]string{"PORT": "0"}[name] }

// An addrWriter receives the service's log, and passes on the address that it listens on.
type addrWriter chan string

func (w addrWriter) Write(line []byte) (int, error) {
	var record struct{ Addr string }
	err := json.Unmarshal(line, &record)
	if record.Addr != "" {
		w <- record.Addr
	}
	return len(line), err
}

type client struct {
	t      *testing.T
	url    string
	header http.Header
}

// start runs the service in the current directory, and returns a client for the user admin.
func start(t *testing.T) (c client, stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	listening := make(addrWriter, 1)
	done := make(chan error, 1)
	go func() { done <- run(ctx, testEnv, slog.New(slog.NewJSONHandler(listening, nil))) }()
	stop = sync.OnceFunc(func() {
		cancel()
		must(t, <-done)
	})
	select {
	case err := <-done:
		t.Fatal(err)
	case addr := <-listening:
		c = client{t, "http://" + addr, http.Header{"Content-Type": {"application/json"}}}
	}
	t.Cleanup(stop)
	return c.with("X-User", "admin"), stop
}

func wantFailedStart(t *testing.T, want string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err := run(ctx, testEnv, slog.New(slog.DiscardHandler))
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("run() = %v, want an error with %q", err, want)
	}
}

func (c client) with(header, value string) client {
	c.header = c.header.Clone()
	c.header.Set(header, value)
	return c
}

// want sends a request, checks the response's status and a part of its body, and returns the body.
func (c client) want(request, body string, status int, part string) []byte {
	c.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequest(method, c.url+path, strings.NewReader(body))
	must(c.t, err)
	r.Header = c.header
	response, err := http.DefaultClient.Do(r)
	must(c.t, err)
	defer response.Body.Close()
	got, err := io.ReadAll(response.Body)
	must(c.t, err)
	if response.StatusCode != status || !strings.Contains(string(got), part) {
		c.t.Errorf("%s %.80q = %d %s, want %d %s", request, body, response.StatusCode, got, status, part)
	}
	return got
}

// wantIDs checks the IDs that a search returns, which are separated by spaces in want.
func (c client) wantIDs(query, want string) {
	c.t.Helper()
	var result struct{ Items []entry }
	must(c.t, json.Unmarshal(c.want("GET /search?"+query, "", 200, `"items":[`), &result))
	var ids []string
	for _, item := range result.Items {
		ids = append(ids, fmt.Sprint(item.ID))
	}
	if got := strings.Join(ids, " "); got != want {
		c.t.Errorf("GET /search?%s found %q, want %q", query, got, want)
	}
}

func editFile(t *testing.T, name string, edit func(string) string) {
	t.Helper()
	path := filepath.Join(defaultDir, name)
	content, err := os.ReadFile(path)
	must(t, err)
	must(t, os.WriteFile(path, []byte(edit(string(content))), 0o600))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
