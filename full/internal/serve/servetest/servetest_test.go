package servetest

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"dongne/full/internal/serve"
)

const spec = `openapi: 3.1.0
info:
  title: not a path
  /also: no path
paths:
  # a comment
  /rooms:
    get:
      responses:
        "200": {description: ok}
    post:
      responses: {}
  "/rooms/{room}":
    parameters:
      - name: room
    get: {}

  /:
    get:
      description: |
        /text:
          that looks like a path
  /health:
    get: {}
components:
  schemas:
    get: {}
`

func noopHandler(http.ResponseWriter, *http.Request) error { return nil }

func routeTable(patterns ...string) map[string]serve.Handler {
	m := map[string]serve.Handler{}
	for _, p := range patterns {
		m[p] = noopHandler
	}
	return m
}

func TestRoutesAgree(t *testing.T) {
	Routes(t, []byte(spec), routeTable("GET /rooms", "POST /rooms", "GET /rooms/{room}", "GET /{$}"))
	Routes(t, []byte(spec), routeTable("GET /rooms", "POST /rooms", "GET /rooms/{room}", "GET /", "/mount/"))
	const head = "openapi: 3.0.3\npaths:\n  x-note: 1\n"
	Routes(t, []byte(head+"  /files/{path}: {get: {}, head: {}, x-a: 1}"), routeTable("GET /files/{path...}"))
	Routes(t, []byte(head+"  /x: {post: {}}\n  /x:batch: {$ref: '#/paths/~1x'}"),
		routeTable("POST /x", "POST /x:batch"))
}

// Routes detects every way in which a spec and a route table can differ.
func TestRoutesCatchesMutants(t *testing.T) {
	all := []string{"GET /rooms", "POST /rooms", "GET /rooms/{room}", "GET /{$}"}
	for name, tt := range map[string]struct {
		spec     string
		patterns []string
		want     string
	}{
		"route missing": {spec, all[1:], `"GET /rooms" is in openapi.yaml, but not served`},
		"extra route": {spec, append([]string{"GET /x"}, all...),
			`"GET /x" is served, but not in openapi.yaml`},
		"other method": {strings.Replace(spec, "post:", "put:", 1), all,
			`"PUT /rooms" is in openapi.yaml, but not served`},
		"other parameter": {strings.Replace(spec, "{room}", "{id}", 1), all,
			`"GET /rooms/{id}" is in openapi.yaml, but not served`},
		"no method": {spec, append([]string{"/x"}, all...), `"/x" has no method`},
		"path twice": {strings.Replace(spec, "\"/rooms/{room}\":", "/rooms:", 1), all,
			`duplicate key "/rooms"`},
		"method twice":      {strings.Replace(spec, "post:", "get:", 1), all, `duplicate key "get"`},
		"tab":               {strings.Replace(spec, "    post", "\tpost", 1), all, "line 11"},
		"indented by three": {strings.Replace(spec, "    post", "   post", 1), all, "indented"},
		"not a method":      {strings.Replace(spec, "post:", "fetch:", 1), all, "not a method"},
		"no paths":          {"openapi: 3.1.0\n", all, "is served, but not"},
		"cannot be merged":  {spec + "    a: {$ref: '#/b'}", all, `line 28: "#/b" does not exist`},
		"POST on a built-in path": {
			strings.Replace(spec, "/health:\n    get", "/health:\n    post", 1), all, `"POST /health"`},
		"path not in the table": {strings.Replace(spec, "  /:\n", "  /page:\n", 1), all, `"GET /page"`},
	} {
		problems := strings.Join(compare([]byte(tt.spec), tt.patterns), "\n")
		if !strings.Contains(problems, tt.want) {
			t.Errorf("%s: compare = %q, want %q in it", name, problems, tt.want)
		}
	}
}

// newTestService returns a service with one route for each kind of response.
func newTestService(t *testing.T) http.Handler {
	env := Env(nil, func(string) string { return "" })
	s, err := serve.New(t.Context(), env, io.Discard, serve.Service{Routes: map[string]serve.Handler{
		"POST /echo/{id}": func(w http.ResponseWriter, r *http.Request) error {
			var v any
			if err := serve.Decode(r, &v); err != nil {
				return err
			}
			return serve.JSON(w, http.StatusCreated, v)
		},
		"GET /binary": func(w http.ResponseWriter, r *http.Request) error {
			_, err := w.Write([]byte{0xff, 0})
			return err
		},
		"GET /large": func(w http.ResponseWriter, r *http.Request) error {
			_, err := w.Write(bytes.Repeat([]byte("a"), maxBodyBytes+1))
			return err
		},
		"GET /nothing": noopHandler,
		"GET /abort":   func(w http.ResponseWriter, r *http.Request) error { panic(http.ErrAbortHandler) },
		"GET /flush": func(w http.ResponseWriter, r *http.Request) error {
			w.Header().Set("Content-Type", "text/event-stream")
			if err := http.NewResponseController(w).Flush(); err != nil {
				return err
			}
			_, err := io.WriteString(w, "data: 1\n\n")
			return err
		},
		"GET /hijack": func(w http.ResponseWriter, r *http.Request) error {
			conn, rw, err := http.NewResponseController(w).Hijack()
			if err != nil {
				return err
			}
			tcp, ok := conn.(*net.TCPConn)
			if !ok {
				return fmt.Errorf("hijacked connection is a %T", conn)
			}
			go func() { // the stream outlives its handler, and uses only the raw connection
				defer tcp.Close()
				rw.WriteString(
					"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nConnection: close\r\n\r\ndata: 1\n\n")
				rw.Flush()
				io.Copy(io.Discard, tcp) // until the client disconnects
			}()
			return nil
		},
	}})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// recordRequests calls sendRequests with a client for a test service, and returns the recorded
// exchanges by URL.
func recordRequests(t *testing.T, sendRequests func(Client)) map[string]Exchange {
	t.Helper()
	file := filepath.Join(t.TempDir(), "sub", "test.jsonl")
	t.Run("service", func(t *testing.T) {
		srv := httptest.NewServer(recordToFile(t, file, newTestService(t)))
		defer srv.Close()
		sendRequests(NewClient(t, srv.URL))
	})
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	got := map[string]Exchange{}
	for dec := json.NewDecoder(f); ; {
		var e Exchange
		if err := dec.Decode(&e); err == io.EOF {
			return got
		} else if err != nil {
			t.Fatal(err)
		}
		got[e.URL] = e
	}
}

func TestRecord(t *testing.T) {
	var host string
	got := recordRequests(t, func(c Client) {
		host = strings.TrimPrefix(c.URL, "http://")
		c.Post("/echo/7?q=1", `{"a": "<동네>"}`)
		for _, path := range []string{"/binary", "/large", "/nothing", "/flush", "/missing"} {
			c.Get(path)
		}
		if _, err := c.Try("GET", "/abort", nil); err == nil {
			t.Error("GET /abort succeeded, want an aborted connection")
		}
	})
	e := got["/echo/7?q=1"]
	if ct := e.Request.Header.Get("Content-Type"); ct != "application/json" {
		t.Errorf("the request's Content-Type is %q, want application/json", ct)
	}
	if ct := e.Response.Header.Get("Content-Type"); ct != "application/json" {
		t.Errorf("the response's Content-Type is %q, want application/json", ct)
	}
	e.Request.Header, e.Response.Header = nil, nil
	want := Exchange{
		Test: "TestRecord/service", Method: "POST", URL: "/echo/7?q=1", Host: host, Route: "POST /echo/{id}",
		Request:  Message{Body: `{"a": "<동네>"}`},
		Response: Response{Status: 201, Message: Message{Body: "{\"a\":\"<동네>\"}\n"}},
	}
	if diff := cmp.Diff(want, e); diff != "" {
		t.Errorf("exchange mismatch (-want +got):\n%s", diff)
	}
	wantBase64 := base64.StdEncoding.EncodeToString([]byte{0xff, 0})
	if e := got["/binary"]; !e.Response.Base64 || e.Response.Body != wantBase64 {
		t.Errorf("/binary was recorded as %+v, want a body in base64", e.Response)
	}
	large := got["/large"].Response
	if large.Status != 200 || !large.Truncated || len(large.Body) != maxBodyBytes {
		t.Errorf("/large was recorded with %d bytes and Truncated %v, "+
			"want a 200 that is truncated at maxBodyBytes", len(large.Body), large.Truncated)
	}
	if e := got["/nothing"]; e.Response.Status != 200 || e.Response.Body != "" || e.Stream {
		t.Errorf("/nothing was recorded as %+v, want an empty 200", e)
	}
	if e := got["/flush"]; !e.Stream || e.Response.Status != 200 || e.Response.Body != "data: 1\n\n" ||
		e.Response.Header.Get("Content-Type") != "text/event-stream" {
		t.Errorf("/flush was recorded as %+v, want an event stream with one event", e)
	}
	if e := got["/missing"]; e.Route != "" || e.Response.Status != 404 ||
		e.Response.Header.Get("Content-Type") != "application/problem+json" {
		t.Errorf("/missing was recorded as %+v, want a 404 problem without a route", e)
	}
	if e, found := got["/abort"]; found {
		t.Errorf("/abort was recorded as %+v, want no record", e)
	}
}

func TestRecordHijacked(t *testing.T) {
	got := recordRequests(t, func(c Client) {
		stream := c.Stream("/hijack")
		defer stream.Close() // the relay must then close both sides
		if event := stream.Next(); event.Data != "1" {
			t.Errorf("the first event is %v, want the data 1", event)
		}
	})
	e := got["/hijack"]
	if !e.Stream || e.Response.Status != 200 ||
		e.Response.Header.Get("Content-Type") != "text/event-stream" ||
		e.Response.Body != "data: 1\n\n" || e.Route != "GET /hijack" {
		t.Errorf("/hijack was recorded as %+v, want an event stream with one event", e)
	}
}

func TestRecordIsOffByDefault(t *testing.T) {
	t.Setenv("DONGNE_EXCHANGES", "")
	h := http.NewServeMux()
	if got := Record(t, "test", h); got != http.Handler(h) {
		t.Errorf("Record = %T, want the handler itself", got)
	}
}

func TestRecordWritesToConfiguredDirectory(t *testing.T) {
	dir := t.TempDir()
	t.Run("service", func(t *testing.T) {
		t.Setenv("DONGNE_EXCHANGES", dir)
		Serve(t, Record(t, "chat", newTestService(t))).Get("/nothing")
	})
	if b, err := os.ReadFile(filepath.Join(dir, "chat.jsonl")); err != nil || bytes.Count(b, []byte("\n")) != 1 {
		t.Errorf("chat.jsonl = %q, %v; want one line", b, err)
	}
}
