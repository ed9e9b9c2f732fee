package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"unicode"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"dongne/internal/journal"
	"dongne/internal/serve"
)

const firstFile = "000000000000000.journal"

func TestMain(m *testing.M) {
	flag.Set("rapid.seed", "1")
	m.Run()
}

func TestSearch(t *testing.T) {
	t.Chdir(t.TempDir())
	c, _ := start(t)
	c.want("POST /ingest", "\uFEFF"+strings.Join([]string{
		`{"time":"2025-03-01T10:00:00Z","level":"ERROR","msg":"dial db:5432","http":{"status":503}}`,
		`{"ts":"2025-03-01T18:00:00+09:00","msg":"\u001b[1merror","tags":["a","b"],"ms":503.5}`,
		`{"msg":"결제가 실패","msg":"\u110e\u1162\u11a8","id":9007199254740993}`,
	}, "\r\n"), 200, `"accepted":3`)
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
	c.wantIDs("from=2025-03-01+18:00:00+%2B0900&to=2025-03-01+19:00:00%2B09", "1")
}

func TestWordsAndFields(t *testing.T) {
	t.Chdir(t.TempDir())
	c, _ := start(t)
	// The second line puts words into the index, so that the index cannot hide a wrong match.
	c.want("POST /ingest", strings.Join([]string{
		`{"Msg":"timeouts timeout a/b/c user_id orderId가 재결제 支付失败","n":-200,"x":null,"ok":true}`,
		`{"ts":1740819600,"msg":"out time user orderId 결제 支付","n":200,"list":[{"a":1},{"a":2}],"z":3}`,
	}, "\n"), 200, "")
	for _, test := range [][2]string{
		{"Msg:TIMEOUT", "0"},
		{"msg:timeout", ""},
		{"timeout out", ""},
		{"out", "1"},
		{"time", "1"},
		{"user", "0 1"},
		{"id user_id", "0"},
		{"id_user", ""},
		{"orderId", "1"},
		{"결제", "1"},
		{"\u1100\u1167\u11af\u110c\u1166", "1"}, // decomposed 결제
		{"支付", "1"},
		{"/b/", "0"},
		{"b/a", ""},
		{"200", "1"},
		{"n:-200 x:null ok:true", "0"},
		{"list.a:1 list.a:2 z:3", "1"},
		{"a:1", ""},
		{"1740819600", ""},
		{"ts:1740819600", "1"},
		{textOfSize(maxQueryBytes), ""},
	} {
		c.wantIDs("q="+url.QueryEscape(test[0]), test[1])
	}
}

func TestWordsNextToEscapeSequences(t *testing.T) {
	t.Chdir(t.TempDir())
	c, _ := start(t)
	c.want("POST /ingest", strings.ReplaceAll(strings.Join([]string{
		`{"msg":"ESC[Kerased 50%ESC[2Kfetchedone"}`,
		`{"msg":"waitingESC[Kdone"}`,
		`{"msg":"ESC[01;31mESC[KtimeESC[mESC[Kout"}`,         // from grep --color
		`{"msg":"ESC[?25lhidden ESC(BESC[mplain ESC7saved"}`, // from tput
		`{"msg":"ESC]8;;file:///aESC\\linkedESC]8;;\u0007 ESC"}`,
	}, "\n"), "ESC", `\u001b`), 200, "")
	for q, want := range map[string]string{
		"erased fetchedone": "0", "kerased": "", "waiting done": "1", "timeout": "2",
		"hidden plain saved": "3", "linked": "4", "file": "",
	} {
		c.wantIDs("q="+url.QueryEscape(q), want)
	}
}

func TestSizeLimits(t *testing.T) {
	t.Chdir(t.TempDir())
	c, stop := start(t)
	value := textOfSize(maxLineBytes - len(`{"a":""}`))
	name := textOfSize(maxNameBytes - len("a."))
	body := "{}" + strings.Repeat(" ", maxBodyBytes-len("{}"))
	c.want("POST /ingest", `{"a":"`+value+`"}`, 200, "")
	c.want("POST /ingest", `{"a":"`+value+`a"}`, 400, "request-invalid")
	c.want("POST /ingest", `{"a":{"`+name+`":1}}`, 200, "")
	c.want("POST /ingest", `{"a":{"`+name+`a":1}}`, 400, "request-invalid")
	c.want("POST /ingest", body, 200, "")
	c.want("POST /ingest", body+" ", 413, "body-too-large")
	stop()
	c, _ = start(t)
	c.wantIDs("", "2 1 0")
	c.wantIDs("q="+url.QueryEscape("a."+name+":1"), "1")
	c.want("GET /search", "", 200, value)
}

func TestRejections(t *testing.T) {
	t.Chdir(t.TempDir())
	c, _ := start(t)
	for _, q := range []string{
		"a OR b", "a AND b", "NOT a", "-a", `"a"`, "(a)", "a*", "a?", `a\b`, "a|b", "a&&b", "a!=b",
		"a:>1", "a>1", "a<1", "a:=b", "a:IN [b]", "a: b", "a\xff", textOfSize(maxQueryBytes + 1),
	} {
		c.want("GET /search?q="+url.QueryEscape(q), "", 400, "query-invalid")
	}
	for _, line := range []string{
		"text", "[{}]", "{}\r{}", "{\x00}\x00", "\x1f\x8b", "{\"a\":\"\xb0\xa1\"}",
		`{"time":0.25}`, `{"ts":20250301}`, `{"ts":20250301090000}`, `{"ts":1740819600000000}`,
		`{"ts":1e999}`, `{"ts":"2025-03-01T09:00:00"}`, `{"ts":"2999-01-01T00:00:00Z"}`,
		`{"ts":"1969-12-31T23:59:59Z"}`, `{"ts":999999999}`, `{"ts":999999999999}`,
		`{"ts":"1740819600"}`, `{"ts":"1740819600000"}`, `{"ts":null}`,
		strings.Repeat(`{"a":`, 200) + "1" + strings.Repeat("}", 200),
		`{"a":` + strings.Repeat("[", 9997) + strings.Repeat("]", 9997) + "}",
	} {
		c.want("POST /ingest", "{}\n"+line, 400, "line 2")
	}
	for _, query := range []string{
		"from=-1h", "to=now", "from=2025-03-01+18:00:00+0900", "limit=0", "limit=1001", "unknown=1",
		"from=2025-03-01T09:00:00Z&to=2025-03-01T09:00:00Z", "from=2025-03-01T18:00:00+09:00",
	} {
		c.want("GET /search?"+query, "", 400, "query-invalid")
	}
	c.want("POST /ingest", " \r\n\n", 400, "no-lines")
	c.want("POST /ingest", strings.Repeat("{}\n", 5500)+"text", 400, "request-invalid")
	c.with("X-User", "").want("POST /ingest", "{}", 401, "unauthenticated")
	c.with("X-User", "Admin").want("GET /search", "", 403, "scope-missing")
	c.with("Content-Encoding", "gzip").want("POST /ingest", "{}", 415, "content-encoding")
	c.with("Idempotency-Key", "k").want("POST /ingest", "{}", 400, "request-invalid")
	c.with("X-User", "kim").want("POST /ingest", "{}", 403, "scope-missing")
	c.with("X-User", "kim").want("GET /search", "", 403, "scope-missing")
	c.wantIDs("", "")
}

// TestManyLines fills more than one file. Line n has the ID n and the word n.
func TestManyLines(t *testing.T) {
	const total = 10_500
	t.Chdir(t.TempDir())
	c, stop := start(t)
	var lines, newestIDs []string
	for n := range total {
		lines = append(lines, fmt.Sprintf(`{"%s":%d}`, strings.Repeat("n", 60), n))
		newestIDs = append(newestIDs, fmt.Sprint(total-1-n))
	}
	for _, batch := range [][]string{lines[:6000], lines[6000:9400], lines[9400:]} {
		c.want("POST /ingest", strings.Join(batch, "\n"), 200, fmt.Sprint(`"accepted":`, len(batch)))
	}
	check := func() {
		c.wantIDs("q=0", "0")
		c.wantIDs("", strings.Join(newestIDs[:100], " "))
		c.wantIDs("limit=1000", strings.Join(newestIDs[:1000], " "))
	}
	check()
	stop()
	c, _ = start(t)
	check()
	c.wantIDs("q=late", "")
	c.want("POST /ingest", `{"ts":1000000000,"msg":"late"}`, 200, "")
	c.wantIDs("q=late", fmt.Sprint(total))
	c.wantIDs("to=2002-01-01T00:00:00Z", fmt.Sprint(total))
}

func TestIndexHoldsManyWords(t *testing.T) {
	s := openService(t, t.TempDir())
	var body strings.Builder
	for line := range 12 {
		body.WriteString(`{"msg":"`)
		for word := range 1000 {
			fmt.Fprint(&body, " w", 1000*line+word)
		}
		body.WriteString("\"}\n")
	}
	callDirectly(t, s, "POST /ingest", body.String())
	for _, q := range []string{"w0", "w5500", "w11999"} {
		if got := findLines(t, s, "q="+q); len(got) != 1 {
			t.Errorf("%s matches %d lines, want 1", q, len(got))
		}
	}
}

// openService returns a service without a server, whose files are full after a few lines.
func openService(t *testing.T, dir string) *service {
	s := &store{dir: openDir(t, dir), fileBytes: 500}
	must(t, s.load())
	return &service{UserHeader: "X-User", Admin: "admin", store: s}
}

func findLines(t *testing.T, s *service, query string) []entry {
	t.Helper()
	got := callDirectly(t, s, "GET /search?"+query, "")
	var result struct{ Items []entry }
	err := json.Unmarshal(got.Body.Bytes(), &result)
	if got.Code != 200 || err != nil {
		t.Errorf("GET /search?%s = %d %.500s, want 200 with JSON", query, got.Code, got.Body)
	}
	return result.Items
}

// TestConcurrentIngests reopens the files without a shutdown, as after a crash.
func TestConcurrentIngests(t *testing.T) {
	dir := t.TempDir()
	s := openService(t, dir)
	var clients sync.WaitGroup
	for n := range 20 {
		clients.Go(func() {
			line := fmt.Sprintf(`{"ts":1740819600,"n":%d}`, n)
			callDirectly(t, s, "POST /ingest", line+"\n"+line)
			if got := findLines(t, s, fmt.Sprint("q=", n)); len(got) != 2 {
				t.Errorf("client %d found %d of its lines, want 2", n, len(got))
			}
		})
	}
	clients.Wait()
	got := findLines(t, openService(t, dir), "")
	if len(got) != 40 {
		t.Fatalf("a restart left %d lines, want 40", len(got))
	}
	for i, e := range got {
		if e.ID != int64(39-i) {
			t.Fatalf("result %d has the ID %d, want %d", i, e.ID, 39-i)
		}
	}
}

func TestFullFileIsClosed(t *testing.T) {
	s := openService(t, t.TempDir())
	first := s.store.journal
	for range 2 {
		callDirectly(t, s, "POST /ingest", strings.Repeat("{}\n", 20))
	}
	if err := first.Close(); err == nil {
		t.Error("the first file is still open, so many files would exhaust the descriptors")
	}
}

func TestFailedWriteIsInvisible(t *testing.T) {
	s := openService(t, t.TempDir())
	s.store.journal.Close()
	for _, request := range []string{"POST /ingest", "GET /search"} {
		if got := callDirectly(t, s, request, "{}"); got.Code != 503 {
			t.Errorf("%s = %d %s, want 503", request, got.Code, got.Body)
		}
	}
}

// TestArrivalTime runs in virtual time, which starts at midnight UTC on January 1, 2000.
func TestArrivalTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		s := openService(t, dir)
		const line = `{"z":1.0,"a":{"time":"A"},"z":9007199254740993}`
		for _, test := range []struct{ body, want string }{
			{`{"ts":"2000-01-01T00:30:01Z"}`, "request-invalid"},
			{`{"ts":"2000-01-01T00:30:00Z"}`, `"rejected_total":0`},
			{`{"ts":"1970-01-01T00:00:00Z"}` + "\n\n" + line + "\n", `"without_time":1`},
		} {
			got := callDirectly(t, s, "POST /ingest", test.body).Body.String()
			if !strings.Contains(got, test.want) {
				t.Errorf("POST /ingest %s = %s, want %s", test.body, got, test.want)
			}
		}
		arrival := time.Now()
		time.Sleep(time.Minute)
		got := findLines(t, openService(t, dir), "")
		if len(got) != 3 {
			t.Fatalf("a restart left %d lines, want 3", len(got))
		}
		if !got[1].Time.Equal(arrival) || string(got[1].Line) != line {
			t.Errorf("the second line is %s at %v, want %s at %v", got[1].Line, got[1].Time, line, arrival)
		}
	})
}

// storeFiles writes 20 files of 10 lines. Line n has the time and message that create returns.
func storeFiles(t *testing.T, create func(n int) (second int, msg string)) (*store, []entry) {
	t.Chdir(t.TempDir())
	s := &store{dir: openDir(t, defaultDir), fileBytes: 1}
	must(t, s.load())
	all := make([]entry, 200)
	for n := range all {
		second, msg := create(n)
		all[n] = entry{Time: time.Unix(int64(second), 0), Line: fmt.Appendf(nil, `{"a":%q}`, msg)}
	}
	for batch := range slices.Chunk(all, 10) {
		must(t, s.append(batch))
	}
	must(t, s.dir.Sync())
	return s, all
}

// Each request fills one file. The lines arrive in any order, so the files' time ranges overlap.
func TestSearchMatchesScan(t *testing.T) {
	anyRune := rapid.RuneFrom([]rune("aAİ1_결제\u1100\u1161\u11a8.:  "))
	anyTime := rapid.Map(rapid.Int64Range(0, 20), func(s int64) time.Time { return time.Unix(s, 0) })
	anyEntry := rapid.Custom(func(t *rapid.T) entry {
		line := fmt.Appendf(nil, `{"a":%q}`, rapid.StringOfN(anyRune, 4, 12, -1).Draw(t, "text"))
		return entry{Time: anyTime.Draw(t, "time"), Line: line}
	})
	idsOf := func(entries []entry) (ids []int64) {
		for _, e := range entries {
			ids = append(ids, e.ID)
		}
		return ids
	}

	rapid.Check(t, func(rt *rapid.T) {
		s := &store{dir: openDir(t, t.TempDir()), fileBytes: 1}
		must(rt, s.load())
		var all []entry
		for _, batch := range rapid.SliceOfN(rapid.SliceOfN(anyEntry, 1, 6), 1, 4).Draw(rt, "files") {
			must(rt, s.append(batch))
			all = append(all, batch...)
		}
		slices.SortFunc(all, newestFirst)

		for range 20 {
			q, err := parseQuery(rapid.StringOfN(anyRune, 0, 4, -1).Draw(rt, "query"), "", "")
			if err != nil {
				continue // The text ends with a colon.
			}
			q.from = anyTime.Draw(rt, "from")
			q.to = q.from.Add(time.Duration(rapid.IntRange(1, 20).Draw(rt, "seconds")) * time.Second)
			limit := rapid.IntRange(1, 10).Draw(rt, "limit")
			got, _, err := s.search(q, limit, maxSearchedBytes)
			must(rt, err)

			want := slices.DeleteFunc(slices.Clone(all), func(e entry) bool { return !scanMatches(q, e) })
			if diff := cmp.Diff(idsOf(want[:min(limit, len(want))]), idsOf(got)); diff != "" {
				rt.Fatalf("search(%v, %d) (-want +got):\n%s", q, limit, diff)
			}
		}
	})
}

// scanMatches is query.matches without its search of the raw JSON.
func scanMatches(q query, e entry) bool {
	fields := fieldsOf(e.Line)
	for _, t := range q.terms {
		if !slices.ContainsFunc(fields, t.matches) {
			return false
		}
	}
	return !e.Time.Before(q.from) && e.Time.Before(q.to)
}

// The queries are all parts of the line's value, so most of them match.
func TestRawSearchHidesNoMatch(t *testing.T) {
	anyPiece := rapid.SampledFrom([]string{
		"a", "A", "İ", "\u212a", "É", "Σ", "1", "_", ".", ":", " ", "<", ">", "&", "\u2028", "결", "가",
		"\u1100\u1161", "\u11a8", `\"`, `\\`, `\/`, `\b`, `\n`, `\t`, `\u0041`, `\u0031`, `\u003a`,
		`\u003C`, `\u0130`, `\uacb0`, `\ud83d\ude42`, `\u001b[1m`, `\u001B[K`, "u003c",
	})
	rapid.Check(t, func(t *rapid.T) {
		for _, pieces := range rapid.SliceOfN(rapid.SliceOfN(anyPiece, 1, 4), 30, 30).Draw(t, "lines") {
			line := fmt.Appendf(nil, `{"a":"%s"}`, strings.Join(pieces, ""))
			e := entry{Time: time.Unix(1, 0), Line: line}
			record, err := json.Marshal([]entry{{}, e})
			must(t, err)
			text := []rune(normalize(fieldsOf(line)[0].value))
			for start := range text {
				for end := start + 1; end <= len(text); end++ {
					for _, name := range []string{"", "a:"} {
						q, err := parseQuery(name+string(text[start:end]), "", "")
						if err == nil && scanMatches(q, e) && !(q.matches(e) && q.mayMatch(record)) {
							t.Fatalf("%q does not match %s, want a match", q.terms, record)
						}
					}
				}
			}
		}
	})
}

// A new version of Unicode could add a capital whose lower case is ASCII.
func TestRawSearchFindsEveryCapital(t *testing.T) {
	for r := range rune(unicode.MaxRune) {
		if lower := unicode.ToLower(r); lower != r {
			q, err := parseQuery(string(lower), "", "")
			if err != nil || !q.mayMatch([]byte(string(r))) {
				t.Errorf("%q does not match %U (%v), want a match", lower, r, err)
			}
		}
	}
}

func TestReadSkipsRecords(t *testing.T) {
	s := openService(t, t.TempDir())
	for _, line := range []string{`{"a":"Paid 결제"}`, `{"a":"paid <nil>\n\"환불\""}`, `{"a":"결제"}`} {
		callDirectly(t, s, "POST /ingest", line)
	}
	q, err := parseQuery("PAID 결제", "", "")
	must(t, err)
	file := s.store.splits[0]
	if got, err := file.read(q); err != nil || len(got) != 1 || got[0].ID != 0 {
		t.Errorf("read(%q) = %v, %v, want only the first entry", q.terms, got, err)
	}

	content, err := os.ReadFile(file.path) // Damage in a skipped record could hide a match.
	must(t, err)
	must(t, os.WriteFile(file.path, []byte(strings.Replace(string(content), "nil", "nul", 1)), 0o600))
	if _, err := file.read(q); !strings.Contains(fmt.Sprint(err), "checksum") {
		t.Errorf("read(%q) = %v, want an error about the checksum", q.terms, err)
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
	early, err := parseQuery("", "", "1970-01-01T00:00:20Z")
	must(t, err)
	if _, got, err := s.search(early, 1000, maxSearchedBytes); err != nil || got.Searched != 2 {
		t.Errorf("a search of the first 20 seconds = %+v, %v, want it to read 2 files", got, err)
	}

	for _, file := range s.splits[:18] { // A search that opens one of these files now fails.
		must(t, os.Remove(file.path))
	}
	search("refund", "", 1000, maxSearchedBytes, coverage{20, 0, true})
	search("order a:185", "", 1000, maxSearchedBytes, coverage{20, 1, true})
	search("order", "1970-01-01T00:03:00Z", 1000, maxSearchedBytes, coverage{20, 2, true})
	search("order", "", 15, maxSearchedBytes, coverage{20, 2, true})
	search("order", "", 1000, 1, coverage{20, 1, false})
	if _, _, err := s.search(early, 1000, maxSearchedBytes); err == nil {
		t.Error("a search of deleted files succeeded, want an error")
	}
}

// An index is derived, so no fault in it may change a result or stop a start.
func TestSavedIndexes(t *testing.T) {
	s, _ := storeFiles(t, func(n int) (int, string) { return n, fmt.Sprint("order ", n) })
	restart := func() (indexedFiles int) {
		t.Helper()
		var log strings.Builder
		dir := journal.NewDir(defaultDir, slog.New(slog.NewTextHandler(&log, nil)))
		defer dir.Close()
		loaded := &store{dir: dir}
		must(t, loaded.load())
		if diff := cmp.Diff(s.splits, loaded.splits, cmp.AllowUnexported(split{})); diff != "" {
			t.Fatalf("the indexes (-before +after):\n%.2000s", diff)
		}
		if loaded.nextID != s.nextID {
			t.Errorf("the next ID is %d, want %d", loaded.nextID, s.nextID)
		}
		return strings.Count(log.String(), "journal loaded")
	}
	if got := restart(); got != 1 {
		t.Errorf("a start has indexed %d files, want only the last one", got)
	}

	indexOf := func(n int) string { return s.splits[n].path + ".index" }
	must(t, os.Remove(indexOf(1)))
	must(t, os.Truncate(indexOf(2), 100))
	must(t, os.Rename(indexOf(3), indexOf(4))) // It has a valid checksum, but other lines.
	editFile(t, firstFile+".index", func(s string) string { return strings.Replace(s, "AAAA", "AAAB", 1) })
	if first, second := restart(), restart(); first != 6 || second != 1 {
		t.Errorf("after five faults, two starts indexed %d and %d files, want 6 and 1", first, second)
	}

	editFile(t, firstFile, func(s string) string { return strings.Replace(s, "order", "older", 1) })
	wantFailedStart(t, "checksum")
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

func TestFileChangesDuringSearch(t *testing.T) {
	t.Chdir(t.TempDir())
	c, _ := start(t)
	c.want("POST /ingest", "{}", 200, "")
	editFile(t, firstFile, func(s string) string { return s + s[:20] }) // a write in progress
	c.wantIDs("", "0")
	c.want("GET /search", "", 200, `"complete":true`)
	editFile(t, firstFile, func(string) string { return "" })
	c.want("GET /search", "", 500, "internal")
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

func TestTimeFields(t *testing.T) {
	for line, want := range map[string]string{
		`{"ts":1740819600}`:         "2025-03-01T09:00:00Z",
		`{"ts":1740819600.0263178}`: "2025-03-01T09:00:00.026318Z",
		`{"ts":1.740819600123e+09}`: "2025-03-01T09:00:00.123Z",
		`{"time":1740819600227}`:    "2025-03-01T09:00:00.227Z",
		`{"timestamp":1e9}`:         "2001-09-09T01:46:40Z",
		`{"@timestamp":1e12}`:       "2001-09-09T01:46:40Z",
		`{"ts":1e9,"time":"noon"}`:  "2001-09-09T01:46:40Z",

		`{"ts":"2025-03-01T18:00:00.250+0900"}`:   "2025-03-01T09:00:00.25Z",
		`{"ts":"2025-03-01 05:30:00-03:30"}`:      "2025-03-01T09:00:00Z",
		`{"ts":"2025-03-01 18:00:00 +0900"}`:      "2025-03-01T09:00:00Z",
		`{"ts":"2025-03-01 18:00:00.250 +09:00"}`: "2025-03-01T09:00:00.25Z",
		`{"ts":"2025-03-01T18:00:00.250 +0900"}`:  "2025-03-01T09:00:00.25Z",
		`{"ts":"2025-03-01 18:00:00+09"}`:         "2025-03-01T09:00:00Z",
	} {
		at, err := checkLine([]byte(line))
		if got := at.UTC().Format(time.RFC3339Nano); got != want || err != nil {
			t.Errorf("checkLine(%s) = %s, %v, want %s", line, got, err, want)
		}
	}
	for _, line := range []string{`{"ts":"2025-03-01T18:00:00"}`, `{"ts":"2025-03-01 18:00:00,250"}`} {
		if _, err := checkLine([]byte(line)); !strings.Contains(fmt.Sprint(err), "no offset") {
			t.Errorf("checkLine(%s) = %v, want an error about the offset", line, err)
		}
	}
}

func TestSettings(t *testing.T) {
	t.Chdir(t.TempDir())
	c, _ := start(t, "DATA_DIR=other", "ADMIN=kim", "USER_HEADER=X-Login")
	c = c.with("Host", "shop.example")
	const body = `{"msg":"paid"}`
	c.with("X-User", "kim").want("POST /ingest", body, 401, "unauthenticated")
	c.with("X-Login", "admin").want("POST /ingest", body, 403, "scope-missing")
	c.with("X-Login", "kim").want("POST /ingest", body, 200, "")
	c.with("X-Login", "kim").wantIDs("", "0")
	c.with("X-User", "kim").want("GET /search", "", 401, "unauthenticated")

	c, _ = start(t, "USER_HEADER=")
	c.want("GET /search", "", 401, "data/logs/access-key")
}

// testEnv returns an environment with a free port and the given settings, such as ADMIN=kim.
func testEnv(settings ...string) func(string) string {
	env := map[string]string{"PORT": "0", "USER_HEADER": "X-User"}
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		env[name] = value
	}
	return func(name string) string { return env[name] }
}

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
func start(t *testing.T, settings ...string) (c client, stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	listening := make(addrWriter, 1)
	done := make(chan error, 1)
	log := slog.New(slog.NewJSONHandler(io.MultiWriter(t.Output(), listening), nil))
	go func() { done <- run(ctx, testEnv(settings...), log) }()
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
	err := run(ctx, testEnv(), testLog(t))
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
	r.Host = c.header.Get("Host")
	response, err := http.DefaultClient.Do(r)
	must(c.t, err)
	defer response.Body.Close()
	got, err := io.ReadAll(response.Body)
	must(c.t, err)
	if response.StatusCode != status || !strings.Contains(string(got), part) {
		c.t.Errorf("%s %.80q = %d %.500s, want %d %s",
			request, body, response.StatusCode, got, status, part)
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

// textOfSize returns a string with the given number of bytes, but fewer characters.
func textOfSize(size int) string { return "책" + strings.Repeat("a", size-len("책")) }

// callDirectly sends a request as admin to a service that has no server.
func callDirectly(t *testing.T, s *service, request, body string) *httptest.ResponseRecorder {
	method, path, _ := strings.Cut(request, " ")
	r := httptest.NewRequest(method, "http://localhost"+path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("X-User", "admin")
	response := httptest.NewRecorder()
	handler := serve.Handler(openapi, maxBodyBytes, s.routes())
	serve.Wrap(testLog(t), s.store.dir, handler).ServeHTTP(response, r)
	return response
}

func testLog(t *testing.T) *slog.Logger { return slog.New(slog.NewJSONHandler(t.Output(), nil)) }

// openDir takes no lock, so a test can open the directory again, as after a crash.
func openDir(t *testing.T, path string) *journal.Dir {
	dir := journal.NewDir(path, testLog(t))
	t.Cleanup(dir.Close)
	return dir
}

func must(t rapid.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
