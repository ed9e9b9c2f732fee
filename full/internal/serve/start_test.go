package serve

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"dongne/full/internal/testutil/testhttp"
	"dongne/full/internal/testutil/testnet"
	"dongne/full/internal/testutil/testwait"
)

// logBuffer collects what is written to it. It is safe for concurrent use.
type logBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// env returns an environment with the given pairs of name and value. By default, it is a demo's.
func env(pairs ...string) func(string) string {
	values := map[string]string{"DEMO": "true"}
	for pair := range slices.Chunk(pairs, 2) {
		values[pair[0]] = pair[1]
	}
	return Env(nil, func(name string) string { return values[name] })
}

type routes = map[string]Handler

// A fixture is a server on an in-memory network, with a client for it. The client checks the format
// of every problem response.
type fixture struct {
	testhttp.Client
	server  *Server
	log     logBuffer
	network testnet.Network

	// These two fields are set by launch.
	stop context.CancelFunc // starts the shutdown
	done chan error         // receives the result of Server.Run
}

func newFixture(t *testing.T, service Service, pairs ...string) *fixture {
	t.Helper()
	f := &fixture{}
	if service.Verifier != nil {
		pairs = append([]string{"DEMO", "false"}, pairs...)
	}
	var err error
	f.server, err = NewServer(env(pairs...), &f.log, service)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// serveHandler serves a service without the timeouts and the shutdown of Run. The pairs are the
// names and values of environment variables.
func serveHandler(t *testing.T, service Service, pairs ...string) *fixture {
	f := newFixture(t, service, pairs...)
	f.Client = testhttp.ServeOn(t, &f.network, f.server)
	f.Check = checkProblem
	return f
}

// runServer runs a service as Run does, until the test ends. Call it in a synctest bubble.
func runServer(t *testing.T, service Service, pairs ...string) *fixture {
	f := newFixture(t, service, pairs...)
	listener := f.network.Listen()
	// Replace the real socket that run opens with the in-memory listener.
	f.server.service.Listener = func(socket net.Listener) (net.Listener, error) {
		return listener, socket.Close()
	}
	f.Client = testhttp.NewClient(t, "http://"+listener.Addr().String())
	f.HTTP.Transport, f.Check = &http.Transport{DialContext: f.network.Dial}, checkProblem
	f.launch()
	return f
}

// launch runs the server until the test ends.
func (f *fixture) launch() {
	ctx, stop := context.WithCancel(f.T.Context())
	f.stop, f.done = stop, make(chan error, 1)
	go func() {
		f.done <- f.server.Run(ctx)
		close(f.done)
	}()
	f.T.Cleanup(func() { <-f.done })
}

// shutDown stops a launched server, and returns the error of Run.
func (f *fixture) shutDown() error {
	f.stop()
	return <-f.done
}

// logLine waits for the nth log line (from 0) with the message msg, and returns it.
func (f *fixture) logLine(msg string, nth int) map[string]any {
	f.T.Helper()
	var found []map[string]any
	testwait.Eventually(f.T, "the log has the line "+msg, func() bool {
		found = nil
		for text := range strings.Lines(f.log.String()) {
			var line map[string]any
			if json.Unmarshal([]byte(text), &line) == nil && line["msg"] == msg {
				found = append(found, line)
			}
		}
		return len(found) > nth
	})
	return found[nth]
}

// wantLogged checks the nth line (from 0) of the access log. The remaining arguments are pairs of
// an attribute's name and its expected value.
func (f *fixture) wantLogged(nth int, pairs ...any) {
	f.T.Helper()
	line := f.logLine("request", nth)
	for pair := range slices.Chunk(pairs, 2) {
		if line[pair[0].(string)] != pair[1] {
			f.T.Errorf("log line %v, want %v", line, pair)
		}
	}
}

// getWithRawHeaders is like Get, but can send a repeated or empty header.
func (f *fixture) getWithRawHeaders(path string, headers ...string) *testhttp.Reply {
	f.T.Helper()
	request := f.Request("GET", path, nil)
	for pair := range slices.Chunk(headers, 2) {
		request.Header.Add(pair[0], pair[1])
	}
	reply, _ := f.Send(request) // after an error the status is 0
	return reply
}

// dial opens a connection and sends text.
func (f *fixture) dial(text string) net.Conn {
	conn, err := f.network.Dial(f.T.Context(), "tcp", strings.TrimPrefix(f.URL, "http://"))
	if err != nil {
		f.T.Fatal(err)
	}
	f.T.Cleanup(func() { conn.Close() })
	io.WriteString(conn, text)
	return conn
}

// wantAborted checks that a GET fails without a complete response.
func (f *fixture) wantAborted(path string) {
	f.T.Helper()
	f.HTTP.CloseIdleConnections() // net/http would retry a GET that fails on a reused connection
	if reply, err := f.Try("GET", path, nil); err == nil {
		f.T.Errorf("%v, want an aborted connection", reply)
	}
}

func checkProblem(r *testhttp.Reply) {
	if r.Code() == "" {
		return
	}
	p := testhttp.Decode[problemJSON](r)
	if p.Status != r.Status || p.Type != problemType(p.Code) || p.Title == "" || len(p.TraceID) != 32 {
		r.T.Errorf("%v is not a complete problem", r)
	}
}

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("error %v, want one with %q", err, part)
		}
	}
}

// These fragments of JSON appear in problem responses.
const (
	notApplied = `"outcome":"not_applied"`
	retryable  = `"retryable":true`
)

// okHandler is a handler that responds with {}.
func okHandler(w http.ResponseWriter, r *http.Request) error { return JSON(w, 200, struct{}{}) }

// failWith returns a handler that returns err.
func failWith(err error) Handler {
	return func(http.ResponseWriter, *http.Request) error { return err }
}

// echoUser is a handler that requires a caller, and responds with their name.
func echoUser(w http.ResponseWriter, r *http.Request) error {
	user, err := User(r)
	if err == nil {
		io.WriteString(w, user)
	}
	return err
}

func flush(w http.ResponseWriter) { http.NewResponseController(w).Flush() }
