package gateway

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dongne/internal/journal"
	"dongne/internal/serve"
)

func TestCopyLogFindsTheCause(t *testing.T) {
	long := `{"msg":"` + strings.Repeat("a", 1<<20) + `"}`
	output := "a warning\n" + long + "\npanic: boom\n\nmain.go:66"
	g := newTestGateway(t)
	if got := g.copyLog(strings.NewReader(output), "pay", nil); got != "panic: boom" {
		t.Errorf("copyLog() = %q, want the panic's first line", got)
	}
}

func TestEachRequestIsLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		c := startInMemory(t, time.Hour, func(http.ResponseWriter, *http.Request) {}, &log)
		c.want("GET /chat/rooms?secret", "", 200, "")
		c.want("GET /health", "", 200, `"version":"`)
		c.want("GET /missing", "", 404, "not-found")
		synctest.Wait()
		got := regexp.MustCompile(`"path":.*"status":\d+`).FindAllString(log.String(), -1)
		want := []string{`"path":"/chat/rooms","status":200`, `"path":"/missing","status":404`}
		if !slices.Equal(got, want) {
			t.Errorf("the log has %s, want %s", got, want)
		}
	})
}

func TestRequestIDIsPassedOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log, chatLog strings.Builder
		chat := serve.Wrap(slog.New(slog.NewJSONHandler(&chatLog, nil)), journal.NewDir("", nil), http.HandlerFunc(
			func(w http.ResponseWriter, _ *http.Request) {
				w.WriteHeader(http.StatusEarlyHints) // After a 1xx, the proxy clears the header.
			}))
		c := startInMemory(t, time.Hour, chat.ServeHTTP, &log).with("Authorization", "anna")
		response := c.with("X-Request-Id", "not valid").send("POST /chat/rooms", "")
		response.Body.Close()
		synctest.Wait()
		ids := response.Header.Values("X-Request-Id")
		if len(ids) != 1 || len(ids[0]) != 16 {
			t.Fatalf("the response has the IDs %q, want one new one", ids)
		}
		field := `"request_id":"` + ids[0] + `"`
		for _, want := range []string{`"write",` + field, `"request",` + field} {
			if !strings.Contains(log.String(), want) || !strings.Contains(chatLog.String(), field) {
				t.Errorf("the gateway logs %s, and chat %s, want %s", &log, &chatLog, want)
			}
		}
	})
}

// newTestGateway returns a gateway without processes, which waits long enough for a busy machine.
func newTestGateway(t *testing.T) *Gateway {
	public := []string{"POST /signup", "POST /login", "POST /oauth2/token", "POST /password/reset"}
	services := map[string][]string{"auth": public, "chat": {}, "logs": {}}
	g, err := New(Config{Services: services, Out: t.Output(), Admin: "admin", DataDir: t.TempDir()})
	must(t, err)
	t.Cleanup(g.Journals.Close)
	g.running, g.stop = context.WithCancelCause(t.Context())
	g.Client.Timeout = 2 * time.Minute
	return g
}

// startFake runs the gateway with a handler in place of chat. Any token is anna's until a logout.
func startFake(t *testing.T, chat http.HandlerFunc) (client, *http.ServeMux) {
	var isLoggedOut atomic.Bool
	auth := func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Auth-Request-User", "anna")
		if r.URL.Path == "/logout" {
			isLoggedOut.Store(true)
		} else if isLoggedOut.Load() {
			http.Error(w, `{"status":401,"code":"token-invalid"}`, http.StatusUnauthorized)
		}
	}
	g := newTestGateway(t)
	g.fakeServices(t, map[string]http.HandlerFunc{"auth": auth, "chat": chat})
	mux := g.routes()
	server := httptest.NewServer(serve.Wrap(g.Log, g.Journals, withBodyLimit(mux)))
	t.Cleanup(server.Close)
	return client{t, g, server.URL, http.Header{}, nil}, mux
}

// fakeServices replaces the services with handlers, by name. All others are down.
func (g *Gateway) fakeServices(t *testing.T, handlers map[string]http.HandlerFunc) {
	addrs := map[string]string{}
	for name, handler := range handlers {
		server := httptest.NewServer(handler)
		t.Cleanup(server.Close)
		addrs[name+":80"] = server.Listener.Addr().String()
	}
	g.transport.CloseIdleConnections()
	g.transport.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, addrs[addr])
	}
}

// A pipeListener accepts connections in memory, which lets a test use synctest's clock.
type pipeListener chan net.Conn

func (l pipeListener) Addr() net.Addr { return &net.TCPAddr{} }
func (l pipeListener) Close() error   { close(l); return nil }

func (l pipeListener) Accept() (net.Conn, error) {
	conn, isOpen := <-l
	if !isOpen {
		return nil, net.ErrClosed
	}
	return conn, nil
}

func (l pipeListener) dial(context.Context, string, string) (net.Conn, error) {
	near, far := net.Pipe()
	l <- loopbackConn{far}
	return near, nil
}

type loopbackConn struct{ net.Conn }

func (loopbackConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }

// startInMemory runs the gateway with the shop's guards and stub services, for a test in synctest.
// It needs no file descriptors. A token is its user's login, and expires after tokenLife. All
// connections come from a trusted proxy.
func startInMemory(
	t *testing.T, tokenLife time.Duration, chat http.HandlerFunc, out io.Writer,
	changes ...func(*Gateway),
) client {
	expiry := time.Now().Add(tokenLife)
	stubs := http.NewServeMux()
	stubs.HandleFunc("chat/", chat)
	stubs.HandleFunc("logs/", func(http.ResponseWriter, *http.Request) {})
	stubs.HandleFunc("auth/", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Auth-Request-User", strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
		if r.URL.Query().Has("slow") {
			time.Sleep(time.Second)
		}
		if time.Now().After(expiry) {
			http.Error(w, `{"status":401}`, http.StatusUnauthorized)
		}
	})
	front, back := make(pipeListener), make(pipeListener)
	server := &http.Server{Handler: stubs}
	go server.Serve(back)

	g := newTestGateway(t)
	g.IsGuarded = true
	g.Out, g.Log = out, slog.New(slog.NewJSONHandler(out, nil))
	g.transport.DialContext = back.dial
	g.fileShare = 10_000
	g.proxies, _ = serve.ParseProxies("127.0.0.1")
	for _, change := range changes {
		change(g)
	}
	stopped := make(chan error)
	go func() { stopped <- g.serve(front, g.routes()) }()
	t.Cleanup(func() {
		<-stopped
		synctest.Wait() // A dial after Close would panic.
		server.Close()
	})
	return client{t, g, "http://localhost", http.Header{}, &http.Transport{DialContext: front.dial}}
}

// startStream sends the first event of a stream.
func startStream(w http.ResponseWriter) {
	w.Header().Set("Content-Type", "text/event-stream")
	fmt.Fprint(w, "event: ready\n\n")
	http.NewResponseController(w).Flush()
}

// tokenIsLogin is an auth service in memory, for which a token is its user's login.
type tokenIsLogin struct{ isRevoked atomic.Bool }

func (a *tokenIsLogin) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("X-Auth-Request-User", r.Header.Get("Authorization"))
	if a.isRevoked.Load() {
		http.Error(w, `{"status":401}`, http.StatusUnauthorized)
	}
	return w.Result(), nil
}

type client struct {
	*testing.T
	g         *Gateway
	url       string
	header    http.Header
	transport http.RoundTripper // nil for the default
}

func (c client) with(name, value string) client {
	c.header = c.header.Clone()
	c.header.Set(name, value)
	return c
}

func (c client) send(route, body string) *http.Response {
	c.Helper()
	method, path, _ := strings.Cut(route, " ")
	request, err := http.NewRequest(method, c.url+path, strings.NewReader(body))
	must(c.T, err)
	request.Header = c.with("Content-Type", "application/json").header
	request.Host = c.header.Get("Host")
	response, err := (&http.Client{Transport: c.transport, Timeout: 2 * time.Minute}).Do(request)
	must(c.T, err)
	return response
}

// want sends a request, checks the response's status and a part of its body, and returns the body.
func (c client) want(route, body string, status int, part string) string {
	c.Helper()
	response := c.send(route, body)
	defer response.Body.Close()
	got, err := io.ReadAll(response.Body)
	must(c.T, err)
	if response.StatusCode != status || !strings.Contains(string(got), part) {
		c.Errorf("%s = %d %.200s, want %d and %q", route, response.StatusCode, got, status, part)
	}
	return string(got)
}

func (c client) wantNormalEnd(stream *http.Response, cause string) {
	c.Helper()
	defer stream.Body.Close()
	events, err := io.ReadAll(stream.Body)
	if !strings.Contains(string(events), "event: ready") || err != nil {
		c.Errorf("the stream = %.80q, %v, want it to start, and to end after %s", events, err, cause)
	}
}

func canceled() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, pattern string) {
	t.Helper()
	if err == nil || !regexp.MustCompile("(?s)"+pattern).MatchString(err.Error()) {
		t.Errorf("the error is %v, want a match of %s", err, pattern)
	}
}

func TestIncompleteRestoreStopsTheStart(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "restoring"), nil, 0o600))
	_, err := New(Config{DataDir: dir, Admin: "admin"})
	wantError(t, err, "run -restore again")
}

func TestTasksRepeatUntilTheStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int64
		c := startInMemory(t, time.Hour, func(http.ResponseWriter, *http.Request) {}, io.Discard,
			func(g *Gateway) { g.Repeat(func() { calls.Add(1) }) })
		synctest.Sleep(3 * repeatInterval)
		c.g.stop(nil)
		synctest.Sleep(time.Hour)
		if calls.Load() != 3 {
			t.Errorf("the task ran %d times, want 3", calls.Load())
		}
	})
}
