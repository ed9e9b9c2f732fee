package serve

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"dongne/internal/journal"

	"github.com/google/go-cmp/cmp"
)

const maxBodyBytes = 100

// A line is the part of a request's log line that the tests compare.
type line struct {
	Level  string
	Status int
}

// send passes a request to a service whose only route is /own. It returns the response and the log.
func send(r *http.Request, handle HandlerFunc) (*httptest.ResponseRecorder, string) {
	var log strings.Builder
	w := httptest.NewRecorder()
	routes := []Route{{Pattern: "/own", Handle: handle, Query: "limit other"}}
	handler := Handler([]byte("spec"), maxBodyBytes, routes)
	Wrap(slog.New(slog.NewJSONHandler(&log, nil)), noJournals, handler).ServeHTTP(w, r)
	return w, log.String()
}

func get(path string) *http.Request { return httptest.NewRequest("GET", path, nil) }

func returning(err error) HandlerFunc {
	return func(http.ResponseWriter, *http.Request) error { return err }
}

func TestErrorsAndTheirLogLines(t *testing.T) {
	secret := errors.New("secret")
	for name, test := range map[string]struct {
		handle HandlerFunc
		status int
		code   string
		want   line
	}{
		"problem": {returning(errors.Join(secret, Errorf(409, "stale", ""))), 409, "stale", line{"INFO", 409}},
		"error":   {returning(secret), 500, "internal", line{"ERROR", 500}},
		"write":   {returning(errors.Join(secret, journal.ErrFailed)), 503, "outcome-unknown", line{"ERROR", 503}},
		"left":    {returning(errors.Join(secret, context.Canceled)), 500, "internal", line{"INFO", 499}},
		"panic": {func(w http.ResponseWriter, _ *http.Request) error {
			w.Header().Set("Cache-Control", "immutable")
			SetLogLevel(w, slog.LevelDebug)
			panic(secret)
		}, 500, "internal", line{"ERROR", 500}},
	} {
		t.Run(name, func(t *testing.T) {
			w, log := send(get("/own"), test.handle)
			wantProblem(t, w, test.status, test.code)
			wantLine(t, log, test.want)
			if strings.Contains(w.Body.String(), "secret") || !strings.Contains(log, "secret") {
				t.Errorf("the body is %s and the log %s, want the cause only in the log", w.Body, log)
			}
		})
	}
}

func TestResponses(t *testing.T) {
	created := func(w http.ResponseWriter, _ *http.Request) error { return WriteJSON(w, 201, 7) }
	noContent := func(err error) HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) error { return NoContent(w, err) }
	}
	for _, test := range []struct {
		path   string
		handle HandlerFunc
		status int
		parts  []string // of the headers and the body
	}{
		{"/", nil, 302, []string{"Location:[openapi.yaml]"}},
		{"/openapi.yaml", nil, 200, []string{"spec", "Access-Control-Allow-Origin:[*]"}},
		{"/missing", nil, 404, nil},
		{"/own", returning(nil), 200, nil},
		{"/own?limit=1&other=2", created, 201, []string{"application/json", "7\n"}},
		{"/own", noContent(nil), 204, nil},
		{"/own", noContent(Errorf(409, "stale", "%d%%", 5)), 409, []string{`"detail":"5%"`}},
		{"/own?limit=1&limit=1", created, 400, []string{"query-invalid"}},
		{"/own?lim=1", created, 400, []string{"query-invalid"}},
		{"/own?%zz", created, 400, []string{"query-invalid"}},
	} {
		w, log := send(get(test.path), test.handle)
		wantLine(t, log, line{"INFO", test.status})
		got := fmt.Sprint(w.Code, " ", w.Header(), w.Body)
		for _, want := range append(test.parts, fmt.Sprint(test.status, " ")) {
			if !strings.Contains(got, want) {
				t.Errorf("GET %s = %s, want %q", test.path, got, want)
			}
		}
	}
}

func TestOnlyTheSpecIsOpenToOtherOrigins(t *testing.T) {
	for _, path := range []string{"/own", "/health", "/", "/missing"} {
		w, _ := send(get(path), returning(nil))
		if got := w.Header().Get("Access-Control-Allow-Origin"); got != "" {
			t.Errorf("GET %s allows the origin %q, want none", path, got)
		}
	}
}

func TestLogLinesAreShort(t *testing.T) {
	long := strings.Repeat("A", 100_000)
	for _, r := range []*http.Request{
		httptest.NewRequest(long, "/health", nil), get("/" + long), get("/own?" + long),
	} {
		if _, log := send(r, nil); len(log) > 1000 {
			t.Errorf("%.20s %.20s logged %d bytes, want at most 1000", r.Method, r.URL, len(log))
		}
	}
	if _, log := send(get("/own"), returning(errors.New(long))); len(log) > 5000 {
		t.Errorf("a long error logged %d bytes, want at most 5000", len(log))
	}
}

func TestRouteCanOmitItsLine(t *testing.T) {
	_, log := send(get("/own"), func(w http.ResponseWriter, _ *http.Request) error {
		SetLogLevel(w, slog.LevelDebug)
		return nil
	})
	if log != "" {
		t.Errorf("the log is %s, want no line", log)
	}
}

func TestHandlerFuncNeedsNoLog(t *testing.T) {
	w := httptest.NewRecorder()
	returning(io.EOF).ServeHTTP(w, get("/"))
	wantProblem(t, w, 500, "internal")
}

func TestPanicInAPlainHandler(t *testing.T) {
	var log strings.Builder
	w := httptest.NewRecorder()
	plain := http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic("boom") })
	Wrap(slog.New(slog.NewJSONHandler(&log, nil)), noJournals, plain).ServeHTTP(w, get("/"))
	wantProblem(t, w, 500, "internal")
	wantLine(t, log.String(), line{"ERROR", 500})
}

func TestServiceBehindTheGatewayLogsOnlyErrors(t *testing.T) {
	for err, want := range map[error]int{nil: 0, io.EOF: 1} {
		var log strings.Builder
		r := get("/")
		r = r.WithContext(context.WithValue(r.Context(), http.LocalAddrContextKey, &net.UnixAddr{}))
		handler := Wrap(slog.New(slog.NewJSONHandler(&log, nil)), noJournals, returning(err))
		handler.ServeHTTP(httptest.NewRecorder(), r)
		if got := strings.Count(log.String(), "\n"); got != want {
			t.Errorf("with the error %v, the log is %q, want %d lines", err, &log, want)
		}
	}
}

// A lineWriter passes on each line of a log.
type lineWriter chan string

func (w lineWriter) Write(data []byte) (int, error) {
	w <- string(data)
	return len(data), nil
}

// listen serves one route on a real connection.
func listen(t *testing.T, handle HandlerFunc) (*httptest.Server, lineWriter) {
	log := make(lineWriter, 10)
	routes := []Route{{Pattern: "/own", Handle: handle}}
	handler := Wrap(slog.New(slog.NewJSONHandler(log, nil)), noJournals, Handler(nil, maxBodyBytes, routes))
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server, log
}

func TestErrorAfterTheStartBreaksTheConnection(t *testing.T) {
	type writer = http.ResponseWriter
	flush := func(w writer) { http.NewResponseController(w).Flush() }
	for name, test := range map[string]struct {
		start func(writer)
		want  string
		line  line
	}{
		"hints":  {func(w writer) { w.WriteHeader(103) }, "409", line{"INFO", 409}},
		"status": {func(w writer) { w.WriteHeader(200) }, "broken", line{"INFO", 409}},
		"write":  {func(w writer) { fmt.Fprint(w, "half") }, "broken", line{"INFO", 409}},
		"flush":  {flush, "broken", line{"INFO", 409}},
		"abort":  {func(writer) { panic(http.ErrAbortHandler) }, "broken", line{"INFO", 200}},
		"panic": {func(w writer) {
			flush(w)
			panic("boom")
		}, "broken", line{"ERROR", 500}},
	} {
		t.Run(name, func(t *testing.T) {
			server, log := listen(t, func(w writer, _ *http.Request) error {
				test.start(w)
				return Errorf(409, "stale", "")
			})
			got := "broken"
			if response, err := http.Get(server.URL + "/own"); err == nil {
				defer response.Body.Close()
				if _, err := io.ReadAll(response.Body); err == nil {
					got = fmt.Sprint(response.StatusCode)
				}
			}
			if got != test.want {
				t.Errorf("the response is %s, want %s", got, test.want)
			}
			wantLine(t, <-log, test.line)
		})
	}
}

func TestHandlerControlsItsConnection(t *testing.T) {
	server, log := listen(t, func(w http.ResponseWriter, _ *http.Request) error {
		control := http.NewResponseController(w)
		if err := control.SetWriteDeadline(time.Time{}); err != nil {
			return err
		}
		conn, _, err := control.Hijack()
		if err != nil {
			return err
		}
		return conn.Close()
	})
	http.Get(server.URL + "/own")
	wantLine(t, <-log, line{"INFO", 101})
}

func TestRecorderKeepsTheStatusThatTheClientGot(t *testing.T) {
	r := &Recorder{ResponseWriter: httptest.NewRecorder()}
	r.Hijack() // It fails on this writer.
	r.WriteHeader(201)
	r.WriteHeader(500)
	if r.Status != 201 {
		t.Errorf("the status is %d, want 201", r.Status)
	}
}

func TestUploadIsRejectedBeforeItIsSent(t *testing.T) {
	server, _ := listen(t, returning(Errorf(401, "unauthenticated", "")))
	conn, err := net.Dial("tcp", server.Listener.Addr().String())
	must(t, err)
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(time.Minute)) // A server that waits for the body never responds.
	fmt.Fprint(conn, "POST /own HTTP/1.1\r\nHost: localhost\r\n",
		"Content-Length: 9\r\nExpect: 100-continue\r\n\r\n")
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	must(t, err)
	if response.StatusCode != 401 {
		t.Errorf("got %s, want 401", response.Status)
	}
}

func wantProblem(t *testing.T, w *httptest.ResponseRecorder, status int, code string) {
	t.Helper()
	var p Problem
	must(t, json.Unmarshal(w.Body.Bytes(), &p))
	got := []any{w.Code, p.Status, p.Code, w.Header().Get("Content-Type"), w.Header().Get("Cache-Control")}
	want := []any{status, status, code, "application/problem+json", "no-store"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the problem (-want +got):\n%s", diff)
	}
}

func wantLine(t *testing.T, log string, want line) {
	t.Helper()
	var got line
	if err := json.Unmarshal([]byte(log), &got); err != nil || got != want {
		t.Errorf("the log is %s, want one line with %+v", log, want)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
