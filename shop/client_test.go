package shop

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dongne/internal/gateway"
	"dongne/internal/journal"
)

// This file runs the shop with the real services, and sends requests to it.

const password = "sunny day in seoul"

// services has each program with a spec. The tests need only two public routes.
func services() map[string][]string {
	found := map[string][]string{}
	specs, _ := filepath.Glob("../*/openapi.yaml")
	for _, spec := range specs {
		dir := filepath.Dir(spec)
		_, err := os.Stat(dir + "/go.mod") // A nested module is no service.
		if err != nil && filepath.Base(dir) != "shop" {
			found[filepath.Base(dir)] = nil
		}
	}
	found["auth"] = []string{"POST /signup", "POST /login"}
	return found
}

// buildServices returns a directory with the services' executables.
func buildServices(t *testing.T) (binDir string) {
	binDir = t.TempDir()
	names := slices.Sorted(maps.Keys(services()))
	must(t, gateway.BuildServices(t.Context(), binDir, names))
	for _, name := range names { // Go's test cache then notices a change to a service.
		os.ReadDir("../" + name)
	}
	t.Setenv("NODE_ID", "")
	t.Setenv("LOG_LEVEL", "")
	t.Setenv("ADMIN_PASSWORD", password)
	return binDir
}

// newGateway returns a gateway that has not started, and waits long enough for a busy machine.
func newGateway(t *testing.T, dataDir string) *gateway.Gateway {
	// Without this file, the gateway would reject the journals that a test has prepared.
	must(t, journal.CreateFile(filepath.Join(dataDir, "auth", "journal"), nil))
	config := gateway.Config{Services: services(), Out: t.Output(), DataDir: dataDir, Admin: "admin"}
	g, err := gateway.New(config)
	must(t, err)
	t.Cleanup(g.Journals.Close)
	g.Client.Timeout = 2 * time.Minute
	g.Client.Transport = &faultyTransport{RoundTripper: g.Client.Transport}
	return g
}

// A system has the settings for start.
type system struct {
	binDir, dataDir string
	isDemo          bool
	admin           string // if it is not "admin"
}

// run runs the system until ctx is canceled.
func (s system) run(ctx context.Context, g *gateway.Gateway, listener net.Listener) error {
	defer listener.Close()
	g.BinDir, g.Admin, g.IsGuarded = s.binDir, cmp.Or(s.admin, g.Admin), !s.isDemo
	return g.Run(ctx, listener, func(mux *http.ServeMux) error { return Add(mux, g, s.isDemo) })
}

// start runs the system until the test ends.
func start(t *testing.T, s system) client {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	g, stopped := newGateway(t, s.dataDir), make(chan error, 1)
	go func() { stopped <- s.run(t.Context(), g, listener) }()
	t.Cleanup(func() { must(t, <-stopped) })
	return client{t, g, "http://" + listener.Addr().String(), http.Header{}}
}

// A fault breaks the requests to services whose "METHOD /path" starts with route.
type fault struct {
	route     string
	isApplied bool // Only the response is lost.
}

type faultyTransport struct {
	http.RoundTripper
	fault      atomic.Pointer[fault]
	requestIDs sync.Map // by "METHOD /path": the last request's ID
}

func (t *faultyTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	t.requestIDs.Store(r.Method+" "+r.URL.Path, r.Header.Get("X-Request-Id"))
	f := t.fault.Load()
	if f == nil || !strings.HasPrefix(r.Method+" "+r.URL.Path, f.route) {
		return t.RoundTripper.RoundTrip(r)
	}
	if f.isApplied {
		if response, err := t.RoundTripper.RoundTrip(r); err == nil {
			response.Body.Close()
		}
	}
	return nil, errors.New("injected fault")
}

func (c client) transport() *faultyTransport { return c.g.Client.Transport.(*faultyTransport) }

func (c client) setFault(f *fault) { c.transport().fault.Store(f) }

type client struct {
	*testing.T
	g      *gateway.Gateway
	url    string
	header http.Header
}

func (c client) with(name, value string) client {
	c.header = c.header.Clone()
	c.header.Set(name, value)
	return c
}

func (c client) logIn(user string) client {
	credentials := fmt.Sprintf(`{"login":%q,"password":%q}`, user, password)
	c.want("POST /auth/signup", credentials, 202, "")
	var tokens map[string]any
	must(c.T, json.Unmarshal([]byte(c.want("POST /auth/login", credentials, 200, "")), &tokens))
	return c.with("Authorization", fmt.Sprint("Bearer ", tokens["access_token"]))
}

func (c client) send(route, body string) *http.Response {
	c.Helper()
	method, path, _ := strings.Cut(route, " ")
	request, err := http.NewRequest(method, c.url+path, strings.NewReader(body))
	must(c.T, err)
	request.Header = c.with("Content-Type", "application/json").header
	request.Host = c.header.Get("Host")
	response, err := (&http.Client{Timeout: 2 * time.Minute}).Do(request)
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

func (c client) wantHeader(route, name, part string) {
	c.Helper()
	response := c.send(route, "")
	response.Body.Close()
	if got := response.Header.Get(name); !strings.Contains(got, part) {
		c.Errorf("%s has %s: %s, want %s", route, name, got, part)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("the error is %v, want one with %q", err, want)
	}
}
