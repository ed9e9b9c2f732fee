package ship

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/testutil/testcheck"
	"dongne/full/logs/format"
	"dongne/full/logs/line"
	"dongne/full/logs/record"
	"dongne/full/logs/store"
)

// memoryStore is an in-memory Store.
type memoryStore struct {
	mu    sync.Mutex
	lines [][]byte        // guarded by mu
	seen  map[string]bool // IDs and keys; guarded by mu
	err   error           // the error that Append returns; guarded by mu
}

func (m *memoryStore) Check([]byte, []line.Cell) error { return nil }

func (m *memoryStore) Append(_ context.Context, key string, entries []store.Entry) (store.AppendResult, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	result := store.AppendResult{Replayed: key != "" && m.seen["key:"+key]}
	if m.err != nil || result.Replayed {
		return result, m.err
	}
	if m.seen == nil {
		m.seen = map[string]bool{}
	}
	m.seen["key:"+key] = true
	for _, e := range entries {
		if _, err := line.Scan(e.Line, nil); err != nil || bytes.ContainsRune(e.Line, '\n') {
			panic(fmt.Sprintf("Append got %.100q (%v), want one line of valid JSON", e.Line, err))
		}
		seen := e.ID != "" && m.seen[e.ID]
		result.IsDuplicate = append(result.IsDuplicate, seen)
		if !seen {
			m.lines = append(m.lines, bytes.Clone(e.Line))
		}
		m.seen[e.ID] = true
	}
	return result, nil
}

// takeRecords returns the records that were appended since the last call.
func (m *memoryStore) takeRecords() (records [][]byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	records, m.lines = m.lines, nil
	return records
}

// takeLines is like takeRecords, but returns the records as users see them.
func (m *memoryStore) takeLines() (lines []string) {
	for _, raw := range m.takeRecords() {
		lines = append(lines, string(record.StripMarkers(raw)))
	}
	return lines
}

// wantLines fails the test unless exactly these lines were appended since the last call.
func (m *memoryStore) wantLines(t testing.TB, want ...string) {
	t.Helper()
	if diff := cmp.Diff(want, m.takeLines()); diff != "" {
		t.Errorf("lines (-want +got):\n%.2000s", diff)
	}
}

// newHandler serves the routes for a store, and writes its log to logged.
func newHandler(t testing.TB, dest Store, keys Keys, authURL string, logged io.Writer) http.Handler {
	t.Helper()
	getenv := servetest.Env(nil, func(name string) string { return map[string]string{"AUTH_URL": authURL}[name] })
	// The clock is fixed, because it supplies the year of a syslog time.
	now := func() time.Time { return time.Date(2026, 12, 22, 12, 0, 0, 0, time.UTC) }
	h := &handlers{store: dest, keys: keys, now: now}
	handler, err := serve.New(t.Context(), getenv, logged,
		serve.Service{Name: "logs", Routes: h.routes(nil)})
	testcheck.NoError(t, err)
	return handler
}

// newTestService serves the routes without authentication, and returns a client and the store.
func newTestService(t testing.TB) (servetest.Client, *memoryStore) {
	m := &memoryStore{}
	return servetest.Serve(t, newHandler(t, m, Keys{}, "", io.Discard)), m
}

var protobufHeader = []string{"Content-Type", "application/x-protobuf"}

func TestIngest(t *testing.T) {
	c, m := newTestService(t)
	// Each case has a name, a request body, the expected lines, and text that the response must
	// contain. If that text is "", the response's body is not checked.
	for _, test := range []struct {
		name, body string
		lines      []string
		response   string
	}{
		{
			"lines",
			"{\"a\":1}\r\n\n  {\"a\": 2}\t\n{\"a\":3}",
			[]string{`{"a":1}`, `{"a": 2}`, `{"a":3}`},
			`{"accepted":3,"duplicates":0,"rejected":[],"rejected_total":0}`,
		},
		{
			"texts between objects",
			"{\"a\":1}\nhello\n{\"a\":\n{\"a\":4} {\"a\":5} or so\n{\"a\":6}\n",
			[]string{
				`{"a":1}`,
				`{"msg":"hello"}`,
				`{"msg":"{\"a\":"}`,
				`{"msg":"{\"a\":4} {\"a\":5} or so"}`,
				`{"a":6}`,
			},
			`{"accepted":5,"duplicates":0,"rejected":[],"rejected_total":0}`,
		},
		{
			"texts",
			"\uFEFFpaid\r\n\r\n\tat shop.Till (\"x\")\r\n \n\uFEFF{\"a\":1}\r\nno line end",
			[]string{
				`{"msg":"paid"}`,
				`{"msg":"\tat shop.Till (\"x\")"}`,
				`{"a":1}`,
				`{"msg":"no line end"}`,
			},
			"",
		},
		{
			"texts in brackets",
			"[main] it said \"no\n{\"a\":1}\n[10:07] {\"a\":2}\n[{\"a\":3}] \"x\n",
			[]string{
				`{"msg":"[main] it said \"no"}`,
				`{"a":1}`,
				`{"msg":"[10:07] {\"a\":2}"}`,
				`{"msg":"[{\"a\":3}] \"x"}`,
			},
			"",
		},
		{
			"a text that begins like an array",
			"[{\"a\":1}] \"x\n{\"a\":2}\n",
			[]string{`{"msg":"[{\"a\":1}] \"x"}`, `{"a":2}`},
			"",
		},
		{
			"text after an array",
			"[{\"a\":1}]\n[{\"a\":2}]\nit said \"no\n{\"a\":3}",
			[]string{`{"a":1}`, `{"a":2}`, `{"msg":"it said \"no"}`, `{"a":3}`},
			"",
		},
		{
			"text after a multi-line object",
			"{\n\"a\":1}\nit said \"no\n{\"a\":\n2},\n",
			[]string{`{ "a":1}`, `{"msg":"it said \"no"}`, `{"a": 2}`},
			"",
		},
		{"the first part of an array", "[\n{\"a\":1},\n{\n\"a\":2},\n", []string{`{"a":1}`, `{ "a":2}`}, ""},
		{"the last part of an array", "{\"a\":3},\n{\"a\":4}\n]\n", []string{`{"a":3}`, `{"a":4}`}, ""},
		{
			"a number in an array",
			"[5, {\"a\":1}]",
			[]string{`{"a":1}`},
			`{"accepted":1,"duplicates":0,"rejected":[{"line":1,"reason":"byte 1: want a JSON object"}],"rejected_total":1}`,
		},
		{"UTF-16", "\xff\xfe\x10\xac1\x00\n\x00{\x00}\x00", []string{`{"msg":"감1"}`, `{}`}, ""},
		{"UTF-16, big-endian", "\xfe\xff\x00{\x00}\x00\r\x00\n\xac\x10", []string{`{}`, `{"msg":"감"}`}, ""},
		{
			"Latin-1",
			"one\n21\xb0C\n",
			[]string{`{"msg":"one"}`, `{"msg":"21\\xb0C"}`},
			`{"accepted":2,"duplicates":0,"rejected":[],"rejected_total":0,"not_utf8":{"line":2,"reason":` + strconv.Quote(warningEscaped) + `}}`,
		},
		{
			"array",
			` [{"a":"],\"{"}, {"a":[{"b":[2]}]},5,{"a":nil},{"a":3}]`,
			[]string{`{"a":"],\"{"}`, `{"a":[{"b":[2]}]}`, `{"a":3}`},
			`{"accepted":3,"duplicates":0,"rejected":[{"line":3,"reason":"byte 1: want a JSON object"},{"line":4,"reason":"byte 6: want a JSON value"}],"rejected_total":2}`,
		},
		{"multi-line array", "[\n{\"a\":1}\n,{\n\"a\":2}\n]", []string{`{"a":1}`, `{ "a":2}`}, ""},
		{"array that does not end", `[{"a":1},{"a":`, []string{`{"a":1}`}, ""},
		{"multi-line object", "{\n  \"a\": {\n \"b\": 1 }\n}\n", []string{`{   "a": {  "b": 1 } }`}, ""},
		{"curl -d @file", `{"a":1}{"a":2}{"a":3}`, []string{`{"a":1}`, `{"a":2}`, `{"a":3}`}, ""},
		{"byte order mark", "\uFEFF{\"a\":1}", []string{`{"a":1}`}, ""},
		{
			"a table with carriage returns, and a line feed in a cell",
			"time,a\r2026-12-21T10:00:00Z,\"x\ny\"\r",
			[]string{`{"msg":"2026-12-21T10:00:00Z,\"x\ny\"","time":"2026-12-21T10:00:00Z","a":"x\ny"}`},
			"",
		},
		{"only carriage returns", "one\rtwo\r{}\r", []string{`{"msg":"one"}`, `{"msg":"two"}`, `{}`}, ""},
	} {
		c.Post("/ingest", test.body, "Content-Type", "application/x-www-form-urlencoded").
			Want(200).WantText(test.response)
		m.wantLines(t, test.lines...)
	}
	c.Post("/ingest", strings.Repeat("x", line.MaxBytes+1)).Want(400).
		WantText("all lines (1) were rejected; the first error is: byte 1048577: a line may have at most")
}

// TestEdgeCaseLines checks the edge cases that the package comment lists.
func TestEdgeCaseLines(t *testing.T) {
	c, m := newTestService(t)
	var object strings.Builder
	for i := range 10_000 {
		fmt.Fprintf(&object, `"f%d":%d,`, i, i)
	}
	fields := "{" + object.String() + `"end":1}`
	// Each raw line is sent between two valid lines. If stored is "", the line must be rejected
	// with the given reason.
	for _, test := range []struct{ name, raw, stored, reason string }{
		{"invalid UTF-8", "{\"a\":\"x\xff\xfey\xe2\x82\"}", `{"a":"x\\xff\\xfey\\xe2\\x82"}`, ""},
		{"lone surrogate", `{"a":"\ud800"}`, `{"a":"\ud800"}`, ""},
		{"escaped NUL", `{"a":"\u0000"}`, `{"a":"\u0000"}`, ""},
		{"NUL", "{\"a\":\"\x00\"}", `{"msg":"{\"a\":\"\u0000\"}"}`, ""},
		{"duplicate key", `{"a":1,"a":"2"}`, `{"a":1,"a":"2"}`, ""},
		{
			"large and precise numbers",
			`{"a":9007199254740993,"b":1e999,"c":0.1000000000000000055511151231257827}`,
			`{"a":9007199254740993,"b":1e999,"c":0.1000000000000000055511151231257827}`,
			"",
		},
		{"3 MB", `{"a":"` + strings.Repeat("x", 3<<20) + `"}`, "", "a line may have at most 1048576 bytes"},
		{"depth 10,000", strings.Repeat(`{"a":`, 10_000) + "1" + strings.Repeat("}", 10_000),
			`{"msg":"` + strings.Repeat(`{\"a\":`, 10_000) + "1" + strings.Repeat("}", 10_000) + `"}`, ""},
		{"10,000 fields", fields, fields, ""},
		{"year 9999", `{"time":"9999-12-31T23:59:59Z"}`, `{"time":"9999-12-31T23:59:59Z"}`, ""},
		{
			"before 1970, nanoseconds",
			`{"time":"1931-05-04T01:02:03.123456789Z"}`,
			`{"time":"1931-05-04T01:02:03.123456789Z"}`,
			"",
		},
	} {
		c.Post("/ingest", "{\"first\":1}\n"+test.raw+"\n{\"a\":[\"another type\"]}\n").Want(200).
			WantText(test.reason)
		want := []string{`{"first":1}`, test.stored, `{"a":["another type"]}`}
		if test.stored == "" {
			want = slices.Delete(want, 1, 2)
		}
		m.wantLines(t, want...)
	}
}

func compress(t testing.TB, text string, newWriter func(io.Writer) io.WriteCloser) string {
	t.Helper()
	var out bytes.Buffer
	w := newWriter(&out)
	_, err := io.WriteString(w, text)
	testcheck.NoError(t, errors.Join(err, w.Close()))
	return out.String()
}

func newGzipWriter(w io.Writer) io.WriteCloser { return gzip.NewWriter(w) }

func TestContentEncodings(t *testing.T) {
	c, m := newTestService(t)
	const text = `{"a":1}`
	newFlateWriter := func(w io.Writer) io.WriteCloser { f, _ := flate.NewWriter(w, 6); return f }
	zipped := compress(t, text, newGzipWriter)
	for _, test := range []struct {
		name, encoding, body string
		status               int
	}{
		{"gzip", "gzip", zipped, 200},
		{"gzip in parts", "GZIP", zipped + compress(t, "\n", newGzipWriter), 200},
		{"zlib", "deflate", compress(t, text, func(w io.Writer) io.WriteCloser { return zlib.NewWriter(w) }), 200},
		{"deflate", "deflate", compress(t, text, newFlateWriter), 200},
		{"unknown", "zstd", text, 415},
		{"not gzip", "gzip", text, 400},
		{"truncated", "gzip", zipped[:len(zipped)/2], 400},
		{"wrong checksum", "gzip", zipped[:len(zipped)-6] + "xxxxxx", 400},
	} {
		reply := c.Post("/ingest", test.body, "Content-Encoding", test.encoding)
		lines := m.takeLines()
		if reply.Status != test.status || reply.Status == 200 && !slices.Equal(lines, []string{text}) {
			t.Errorf("%s: POST /ingest = %v and stored %q; want status %d, and the line if that is 200",
				test.name, reply, lines, test.status)
		}
	}
}

func TestTotalMemoryIsLimitedAndReleased(t *testing.T) {
	h := &handlers{}
	h.batches.New = func() any { return &batch{check: discardStore{}.Check, totalReserved: &h.totalReserved} }
	var all []*batch
	for range maxTotalBytes / maxBodyBytes {
		b := h.batches.New().(*batch)
		testcheck.NoError(t, b.reserve(maxBodyBytes, maxBodyBytes))
		all = append(all, b)
	}
	late := h.batches.New().(*batch)
	if err := late.reserve(1, maxBodyBytes); err != store.ErrBusy {
		t.Errorf("reserve over the total limit = %v, want ErrBusy", err)
	}
	for _, b := range append(all, late) {
		h.recycleBatch(b)
	}
	if stillReserved := h.totalReserved.Load(); stillReserved != 0 {
		t.Errorf("%d bytes are still reserved after recycling, want 0", stillReserved)
	}
}

// TestDecodedJSONMemoryIsLimitedAndReleased checks the reservation for decoded values, which need
// far more memory than their text.
func TestDecodedJSONMemoryIsLimitedAndReleased(t *testing.T) {
	h := &handlers{}
	text := []byte("[" + strings.Repeat("0,", maxJSONValues-1) + "0]")
	var all []*batch
	read := func() error {
		b := &batch{check: discardStore{}.Check, totalReserved: &h.totalReserved}
		all = append(all, b)
		err := b.reserve(len(text), maxBodyBytes)
		if err == nil {
			_, err = b.readJSON(text, new(string))
		}
		return err
	}
	if first, second := read(), read(); first != nil || second != store.ErrBusy {
		t.Errorf("two concurrent readJSON calls of the maximum size = %v, %v; want nil, ErrBusy", first, second)
	}
	for _, b := range all {
		h.recycleBatch(b)
	}
	if stillReserved := h.totalReserved.Load(); stillReserved != 0 {
		t.Errorf("%d bytes are still reserved after recycling, want 0", stillReserved)
	}
}

func TestRetryWithIdempotencyKeyIsNotStored(t *testing.T) {
	c, m := newTestService(t)
	c = c.With("Idempotency-Key", "k")
	c.Post("/ingest", "{}\n{}").WantText(`{"accepted":2,"duplicates":0`).WantHeader("Idempotency-Replayed", "")
	c.Post("/ingest", "{}\n{}").WantText(`{"accepted":2,"duplicates":2`).WantHeader("Idempotency-Replayed", "true")
	m.wantLines(t, "{}", "{}")
}

func TestIngestKeys(t *testing.T) {
	_, err := ParseKeys("0123456789abcdef,short")
	if err == nil || strings.Contains(err.Error(), "short") || !strings.Contains(err.Error(), "key 2") {
		t.Errorf("ParseKeys with a short key = %v, want an error that names key 2 without revealing it", err)
	}
	keys, err := ParseKeys("0123456789abcdef, another-secret-key,")
	testcheck.NoError(t, err)
	auth := servetest.NewAuth(t)
	c := servetest.Serve(t, newHandler(t, &memoryStore{}, keys, auth.URL, io.Discard))
	c.AwaitReady()
	for authorization, want := range map[string]int{
		"Bearer 0123456789abcdef":                   200,
		"ApiKey another-secret-key":                 200,
		"bearer another-secret-key":                 200,
		"Basic aWQ6MDEyMzQ1Njc4OWFiY2RlZg==":        200, // id:0123456789abcdef
		"ApiKey aWQ6MDEyMzQ1Njc4OWFiY2RlZg==":       200, // the same
		"Basic MDEyMzQ1Njc4OWFiY2RlZjppZA==":        401, // the key as the user name
		"Basic 0123456789abcdef":                    401, // not in base64
		"ApiKey 0123456789abcdeF":                   401,
		"Bearer 0123456789abcdeF":                   401,
		"Bearer " + auth.Token("ana", "logs:write"): 200,
		"Bearer " + auth.Token("ana", "logs:read"):  403,
	} {
		if reply := c.Post("/ingest", "{}", "Authorization", authorization); reply.Status != want {
			t.Errorf("POST /ingest with Authorization %q = %v, want %d", authorization, reply, want)
		}
	}
}

func FuzzIngest(f *testing.F) {
	for _, seed := range []string{
		"a,time,\n\"x\n\"\"\",2026-12-21T10:00:00Z,2,3\n,\n", "{\"a\":1}\n{\"b\":\"\xff\"}",
		`[{"a":1},{"b":[{}]},3]`, "{\n\"a\":\"}\"}{}", `]]}{"`, "[[[{}",
	} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		b := &batch{check: discardStore{}.Check, totalReserved: new(atomic.Int64), reader: new(format.Reader)}
		if table := b.reader.Table(body, 0); table != nil {
			b.addTable(slices.Clone(body), table)
		} else {
			b.addEvents(slices.Clone(body))
		}
		if b.lines != len(b.entries)+b.rejected {
			t.Errorf("counted %d lines, want the sum of %d entries and %d rejections",
				b.lines, len(b.entries), b.rejected)
		}
		for _, e := range b.entries {
			isObject := json.Valid(e.Line) && e.Line[0] == '{'
			if !isObject || !utf8.Valid(e.Line) || bytes.ContainsRune(e.Line, '\n') {
				t.Errorf("stored %q, want a JSON object in UTF-8 on one line", e.Line)
			}
		}
		object := bytes.TrimSpace(body)
		if b.isObject(object) && !bytes.Contains(object, []byte("\n")) && b.rejected > 0 {
			t.Errorf("the valid object %q was rejected, want it to be accepted", body)
		}
	})
}
