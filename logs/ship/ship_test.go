package ship

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"dongne/internal/serve"
	"dongne/internal/serve/servetest"
	"dongne/internal/testsize"
	"dongne/logs/format"
	"dongne/logs/line"
	"dongne/logs/store"
)

// memory is a Store in memory.
type memory struct {
	mu    sync.Mutex
	lines []string        // guarded by mu
	seen  map[string]bool // IDs and keys; guarded by mu
	err   error           // what Append answers; guarded by mu
}

func (m *memory) Check([]byte, []line.Cell) error { return nil }

func (m *memory) Append(_ context.Context, key string, entries []store.Entry) (store.Appended, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	answer := store.Appended{Replayed: key != "" && m.seen["key:"+key]}
	if m.err != nil || answer.Replayed {
		return answer, m.err
	}
	if m.seen == nil {
		m.seen = map[string]bool{}
	}
	m.seen["key:"+key] = true
	for _, e := range entries {
		if _, err := line.Scan(e.Line, nil); err != nil || bytes.ContainsRune(e.Line, '\n') {
			panic(fmt.Sprintf("%.100q: %v", e.Line, err))
		}
		seen := e.ID != "" && m.seen[e.ID]
		answer.Seen = append(answer.Seen, seen)
		if !seen {
			m.lines = append(m.lines, string(e.Line))
		}
		m.seen[e.ID] = true
	}
	return answer, nil
}

func (m *memory) take() (lines []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	lines, m.lines = m.lines, nil
	return lines
}

// service is a server with the routes, and its store.
func service(t testing.TB, env map[string]string, keys Keys) (*httptest.Server, *memory) {
	t.Helper()
	m := &memory{}
	s, err := serve.New(t.Context(), serve.Env(nil, func(name string) string { return env[name] }), io.Discard, serve.Service{Name: "logs", Routes: Routes(m, keys, nil)})
	if err != nil {
		t.Fatal(err)
	}
	srv := httptest.NewServer(s)
	t.Cleanup(srv.Close)
	return srv, m
}

// send posts a body, with headers as name, value, …
func send(t testing.TB, url, body string, headers ...string) (status int, answer string, header http.Header) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for pair := range slices.Chunk(headers, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, strings.TrimSpace(string(text)), resp.Header
}

func TestIngest(t *testing.T) {
	srv, m := service(t, nil, Keys{})
	for _, test := range []struct {
		name, body string
		lines      []string
		answer     string
	}{
		{"lines", "{\"a\":1}\r\n\n  {\"a\": 2}\t\n{\"a\":3}", []string{`{"a":1}`, `{"a": 2}`, `{"a":3}`}, `{"accepted":3,"duplicates":0,"rejected":[],"rejected_total":0}`},
		{"texts between objects", "{\"a\":1}\nhello\n{\"a\":\n{\"a\":4} {\"a\":5} or so\n{\"a\":6}\n", []string{`{"a":1}`, `{"msg":"hello"}`, `{"msg":"{\"a\":"}`, `{"msg":"{\"a\":4} {\"a\":5} or so"}`, `{"a":6}`},
			`{"accepted":5,"duplicates":0,"rejected":[],"rejected_total":0}`},
		{"texts", "\uFEFFpaid\r\n\r\n\tat shop.Till (\"x\")\r\n \n\uFEFF{\"a\":1}\r\nno line end", []string{`{"msg":"paid"}`, `{"msg":"\tat shop.Till (\"x\")"}`, `{"a":1}`, `{"msg":"no line end"}`}, ""},
		{"texts in brackets", "[main] it said \"no\n{\"a\":1}\n[10:07] {\"a\":2}\n[{\"a\":3}] \"x\n", []string{`{"msg":"[main] it said \"no"}`, `{"a":1}`, `{"msg":"[10:07] {\"a\":2}"}`, `{"msg":"[{\"a\":3}] \"x"}`}, ""},
		{"a text that begins like an array", "[{\"a\":1}] \"x\n{\"a\":2}\n", []string{`{"msg":"[{\"a\":1}] \"x"}`, `{"a":2}`}, ""},
		{"a text behind an array", "[{\"a\":1}]\n[{\"a\":2}]\nit said \"no\n{\"a\":3}", []string{`{"a":1}`, `{"a":2}`, `{"msg":"it said \"no"}`, `{"a":3}`}, ""},
		{"a text behind one over lines", "{\n\"a\":1}\nit said \"no\n{\"a\":\n2},\n", []string{`{ "a":1}`, `{"msg":"it said \"no"}`, `{"a": 2}`}, ""},
		{"the first part of an array", "[\n{\"a\":1},\n{\n\"a\":2},\n", []string{`{"a":1}`, `{ "a":2}`}, ""},
		{"its last part", "{\"a\":3},\n{\"a\":4}\n]\n", []string{`{"a":3}`, `{"a":4}`}, ""},
		{"no object in an array", "[5, {\"a\":1}]", []string{`{"a":1}`}, `{"accepted":1,"duplicates":0,"rejected":[{"line":1,"reason":"byte 1: want a JSON object"}],"rejected_total":1}`},
		{"an empty array", " [ ]\n", nil, `{"accepted":0,"duplicates":0,"rejected":[],"rejected_total":0}`},
		{"UTF-16", "\xff\xfe\x10\xac1\x00\n\x00{\x00}\x00", []string{`{"msg":"감1"}`, `{}`}, ""},
		{"UTF-16, the higher byte first", "\x00{\x00}\x00\r\x00\n\xac\x10", []string{`{}`, `{"msg":"감"}`}, ""},
		{"CP949", "one\n\xb0\xe1\xc1\xa6 17\n{\"a\":\"\xc8\xab\"}\n", []string{`{"msg":"one"}`, `{"msg":"결제 17"}`, `{"a":"홍"}`},
			`{"accepted":3,"duplicates":0,"rejected":[],"rejected_total":0,"not_utf8":{"line":2,"reason":` + strconv.Quote(warningCP949) + `}}`},
		{"CP949 beside UTF-8", "결제\n\xb0\xe1\xc1\xa6\n{\"a\":\"\xb0\xe1\xc1\xa6\"}\n", []string{`{"msg":"결제"}`, `{"msg":"결제"}`, `{"a":"결제"}`}, ""},
		{"a table in CP949 with a stray byte", "\xc0\xcf\xbd\xc3,\xc0\xcc\xb8\xa7\n2026-12-21T10:00:00Z,\xb0\xe1\xc1\xa6\n2026-12-21T10:00:00Z,\xff\n", []string{
			`{"msg":"2026-12-21T10:00:00Z,결제","time":"2026-12-21T10:00:00Z","이름":"결제"}`, `{"msg":"2026-12-21T10:00:00Z,\\xff","time":"2026-12-21T10:00:00Z","이름":"\\xff"}`}, ""},
		{"Latin-1", "one\n21\xb0C\n", []string{`{"msg":"one"}`, `{"msg":"21\\xb0C"}`},
			`{"accepted":2,"duplicates":0,"rejected":[],"rejected_total":0,"not_utf8":{"line":2,"reason":` + strconv.Quote(warningEscaped) + `}}`},
		{"array", ` [{"a":"],\"{"}, {"a":[{"b":[2]}]},5,{"a":nil},{"a":3}]`, []string{`{"a":"],\"{"}`, `{"a":[{"b":[2]}]}`, `{"a":3}`},
			`{"accepted":3,"duplicates":0,"rejected":[{"line":3,"reason":"byte 1: want a JSON object"},{"line":4,"reason":"byte 6: want a JSON value"}],"rejected_total":2}`},
		{"array over lines", "[\n{\"a\":1}\n,{\n\"a\":2}\n]", []string{`{"a":1}`, `{ "a":2}`}, ""},
		{"array that does not end", `[{"a":1},{"a":`, []string{`{"a":1}`}, ""},
		{"one over lines", "{\n  \"a\": {\n \"b\": 1 }\n}\n", []string{`{   "a": {  "b": 1 } }`}, ""},
		{"curl -d @file", `{"a":1}{"a":2}{"a":3}`, []string{`{"a":1}`, `{"a":2}`, `{"a":3}`}, ""},
		{"byte order mark", "\uFEFF{\"a\":1}", []string{`{"a":1}`}, ""},
		{"carriage returns alone", "one\rtwo\r{}\r", []string{`{"msg":"one"}`, `{"msg":"two"}`, `{}`}, ""},
		{"nothing", "\n \n", nil, `{"accepted":0,"duplicates":0,"rejected":[],"rejected_total":0}`},
	} {
		status, answer, _ := send(t, srv.URL+"/ingest", test.body, "Content-Type", "application/x-www-form-urlencoded")
		if status != 200 || test.answer != "" && answer != test.answer {
			t.Errorf("%s: %d %s", test.name, status, answer)
		}
		if diff := cmp.Diff(test.lines, m.take()); diff != "" {
			t.Errorf("%s: lines (-want +got):\n%s", test.name, diff)
		}
	}
	if status, answer, _ := send(t, srv.URL+"/ingest", strings.Repeat("x", line.BytesMax+1)); status != 400 || !strings.Contains(answer, "none of 1 can be kept; the first: byte 1048577: a line has at most") {
		t.Errorf("no line at all: %d %s", status, answer)
	}
}

// TestOddLines: what the package comment says of them.
func TestOddLines(t *testing.T) {
	srv, m := service(t, nil, Keys{})
	var object strings.Builder
	for i := range 10_000 {
		fmt.Fprintf(&object, `"f%d":%d,`, i, i)
	}
	fields := "{" + object.String() + `"end":1}`
	for _, test := range []struct{ name, raw, kept, reason string }{
		{"invalid UTF-8", "{\"a\":\"x\xff\xfey\xe2\x82\"}", `{"a":"x\\xff\\xfey\\xe2\\x82"}`, ""},
		{"lone surrogate", `{"a":"\ud800"}`, `{"a":"\ud800"}`, ""},
		{"escaped NUL", `{"a":"\u0000"}`, `{"a":"\u0000"}`, ""},
		{"NUL", "{\"a\":\"\x00\"}", `{"msg":"{\"a\":\"\u0000\"}"}`, ""},
		{"a key twice", `{"a":1,"a":"2"}`, `{"a":1,"a":"2"}`, ""},
		{"large and precise numbers", `{"a":9007199254740993,"b":1e999,"c":0.1000000000000000055511151231257827}`, `{"a":9007199254740993,"b":1e999,"c":0.1000000000000000055511151231257827}`, ""},
		{"3 MB", `{"a":"` + strings.Repeat("x", 3<<20) + `"}`, "", "a line has at most 1048576 bytes"},
		{"depth 10,000", strings.Repeat(`{"a":`, 10_000) + "1" + strings.Repeat("}", 10_000),
			`{"msg":"` + strings.Repeat(`{\"a\":`, 10_000) + "1" + strings.Repeat("}", 10_000) + `"}`, ""},
		{"10,000 fields", fields, fields, ""},
		{"year 9999", `{"time":"9999-12-31T23:59:59Z"}`, `{"time":"9999-12-31T23:59:59Z"}`, ""},
		{"before 1970, nanoseconds", `{"time":"1931-05-04T01:02:03.123456789Z"}`, `{"time":"1931-05-04T01:02:03.123456789Z"}`, ""},
	} {
		status, answer, _ := send(t, srv.URL+"/ingest", "{\"first\":1}\n"+test.raw+"\n{\"a\":[\"another type\"]}\n")
		want := []string{`{"first":1}`, test.kept, `{"a":["another type"]}`}
		if test.kept == "" {
			want = slices.Delete(want, 1, 2)
		}
		if status != 200 || !strings.Contains(answer, test.reason) {
			t.Errorf("%s: %d %s", test.name, status, answer)
		}
		if diff := cmp.Diff(want, m.take()); diff != "" {
			t.Errorf("%s: lines (-want +got):\n%.1000s", test.name, diff)
		}
	}
}

func squeezed(t testing.TB, text string, with func(io.Writer) io.WriteCloser) string {
	t.Helper()
	var out bytes.Buffer
	w := with(&out)
	if _, err := io.WriteString(w, text); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func gzipped(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) }

func TestEncodings(t *testing.T) {
	testsize.Long(t)
	srv, m := service(t, nil, Keys{})
	const text = `{"a":1}`
	raw := func(w io.Writer) io.WriteCloser { f, _ := flate.NewWriter(w, 6); return f }
	zipped := squeezed(t, text, gzipped)
	bomb := strings.Repeat(squeezed(t, strings.Repeat(" ", 1<<20), gzipped), bodyBytesMax>>20+1)
	for _, test := range []struct {
		name, encoding, body string
		status               int
	}{
		{"gzip", "gzip", zipped, 200},
		{"gzip in parts", "GZIP", zipped + squeezed(t, "\n", gzipped), 200},
		{"zlib", "deflate", squeezed(t, text, func(w io.Writer) io.WriteCloser { return zlib.NewWriter(w) }), 200},
		{"deflate", "deflate", squeezed(t, text, raw), 200},
		{"unknown", "zstd", text, 415},
		{"no gzip", "gzip", text, 400},
		{"half of it", "gzip", zipped[:len(zipped)/2], 400},
		{"another checksum", "gzip", zipped[:len(zipped)-6] + "xxxxxx", 400},
		{"bomb", "gzip", bomb, 413},
	} {
		status, answer, _ := send(t, srv.URL+"/ingest", test.body, "Content-Encoding", test.encoding)
		if lines := m.take(); status != test.status || status == 200 && !slices.Equal(lines, []string{text}) {
			t.Errorf("%s: %d %s, %d lines", test.name, status, answer, len(lines))
		}
	}
	if status, answer, _ := send(t, srv.URL+"/ingest", strings.Repeat(" ", bodyBytesMax+1)); status != 413 {
		t.Errorf("a large body: %d %s", status, answer)
	}
	if status, answer, _ := send(t, srv.URL+"/ingest", strings.Repeat("{}\n", linesMax+1)); status != 413 || len(m.take()) > 0 {
		t.Errorf("many lines: %d %s", status, answer)
	}
}

// TestRoom: all bodies together have a limit, and each gives back what it took.
func TestRoom(t *testing.T) {
	h := &handlers{}
	h.batches.New = func() any { return &batch{room: &h.room} }
	var all []*batch
	for range allBytesMax / bodyBytesMax {
		b := h.batches.New().(*batch)
		if err := b.take(bodyBytesMax, bodyBytesMax); err != nil {
			t.Fatal(err)
		}
		all = append(all, b)
	}
	late := h.batches.New().(*batch)
	if err := late.take(1, bodyBytesMax); err != store.ErrBusy {
		t.Errorf("one byte more: %v", err)
	}
	for _, b := range append(all, late) {
		h.recycle(b)
	}
	if left := h.room.Load(); left != 0 {
		t.Errorf("%d bytes are still taken", left)
	}
}

// TestRoomOfJSON: values that are read as a whole take far more room than their text, which is given back, too.
func TestRoomOfJSON(t *testing.T) {
	h := &handlers{}
	text := []byte("[" + strings.Repeat("0,", partsMax-1) + "0]")
	var all []*batch
	read := func() error {
		b := &batch{room: &h.room}
		all = append(all, b)
		err := b.take(len(text), bodyBytesMax)
		if err == nil {
			_, err = b.readJSON(text, new(string))
		}
		return err
	}
	if first, second := read(), read(); first != nil || second != store.ErrBusy {
		t.Errorf("two of the largest at once: %v, %v; want the second to be refused", first, second)
	}
	for _, b := range all {
		h.recycle(b)
	}
	if left := h.room.Load(); left != 0 {
		t.Errorf("%d bytes are still taken", left)
	}
}

// TestAmplified: a few bytes that would become many in memory are refused before they do.
func TestAmplified(t *testing.T) {
	testsize.Long(t)
	srv, m := service(t, nil, Keys{})
	label := message(1, "k", 2, message(1, strings.Repeat("x", 1<<19)))
	records := bytes.Repeat(message(2, ""), 1000)
	for _, test := range []struct{ name, path, media, body, want string }{
		{"long labels", "/v1/logs", "application/x-protobuf", string(message(1, message(1, message(1, label), 2, records))), "the body is over"},
		{"many records", "/v1/logs", "", `{"resourceLogs":[{"scopeLogs":[{"logRecords":[` + strings.Repeat("1,", partsMax) + "1]}]}]}", "too-many-parts"},
		{"many values", "/loki/api/v1/push", "", `{"streams":[{"values":[` + strings.Repeat("[],", partsMax) + "1]}]}", "too-many-parts"},
		{"many lines", "/_bulk", "", strings.Repeat("{\"delete\":{}}\n", linesMax+1), "too-many-lines"},
	}[:testsize.Cases(4)] {
		status, answer, _ := send(t, srv.URL+test.path, test.body, "Content-Type", test.media)
		if status != 413 || !strings.Contains(answer, test.want) || len(m.take()) > 0 {
			t.Errorf("%s: %d %s", test.name, status, answer)
		}
	}
}

func TestAgain(t *testing.T) {
	srv, m := service(t, nil, Keys{})
	for i, want := range []string{`{"accepted":2,"duplicates":0`, `{"accepted":2,"duplicates":2`} {
		_, answer, header := send(t, srv.URL+"/ingest", "{}\n{}", "Idempotency-Key", "k")
		if !strings.HasPrefix(answer, want) || header.Get("Idempotency-Replayed") != []string{"", "true"}[i] {
			t.Errorf("time %d: %s", i+1, answer)
		}
	}
	if lines := m.take(); len(lines) != 2 {
		t.Errorf("%q", lines)
	}
}

func TestKeys(t *testing.T) {
	if _, err := ParseKeys("0123456789abcdef,short"); err == nil || strings.Contains(err.Error(), "short") || !strings.Contains(err.Error(), "key 2") {
		t.Errorf("a short key: %v", err)
	}
	keys, err := ParseKeys("0123456789abcdef, another-secret-key,")
	if err != nil {
		t.Fatal(err)
	}
	auth := servetest.NewAuth(t)
	srv, _ := service(t, map[string]string{"AUTH_URL": auth.URL}, keys)
	servetest.AwaitReady(t, srv.URL)
	for authorization, want := range map[string]int{
		"Bearer 0123456789abcdef": 200, "ApiKey another-secret-key": 200, "bearer another-secret-key": 200,
		"Basic aWQ6MDEyMzQ1Njc4OWFiY2RlZg==": 200, "ApiKey aWQ6MDEyMzQ1Njc4OWFiY2RlZg==": 200, // id:0123456789abcdef
		"Basic MDEyMzQ1Njc4OWFiY2RlZjppZA==": 401, "Basic 0123456789abcdef": 401, "ApiKey 0123456789abcdeF": 401, "Bearer 0123456789abcdeF": 401,
		"Bearer " + auth.Token("ana", "logs:write"): 200, "Bearer " + auth.Token("ana", "logs:read"): 403,
	} {
		status, answer, _ := send(t, srv.URL+"/ingest", "{}", "Authorization", authorization)
		if status != want {
			t.Errorf("%q: %d %s", authorization, status, answer)
		}
	}
}

func FuzzIngest(f *testing.F) {
	for _, seed := range []string{"a,time,\n\"x\n\"\"\",2026-12-21T10:00:00Z,2,3\n,\n", "{\"a\":1}\n{\"b\":\"\xff\"}", `[{"a":1},{"b":[{}]},3]`, "{\n\"a\":\"}\"}{}", `]]}{"`, "[[[{}"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		b := &batch{room: new(atomic.Int64), reader: new(format.Reader)}
		if table := b.reader.Table(body, 0); table != nil {
			b.records(slices.Clone(body), table)
		} else {
			b.parse(slices.Clone(body))
		}
		if b.lines != len(b.entries)+b.rejected {
			t.Errorf("%d lines, %d kept, %d rejected", b.lines, len(b.entries), b.rejected)
		}
		for _, e := range b.entries {
			if !json.Valid(e.Line) || !utf8.Valid(e.Line) || e.Line[0] != '{' || bytes.ContainsRune(e.Line, '\n') {
				t.Errorf("kept %q", e.Line)
			}
		}
		if object := bytes.TrimSpace(body); b.object(object) && !bytes.Contains(object, []byte("\n")) && b.rejected > 0 {
			t.Errorf("rejects %q", body)
		}
	})
}
