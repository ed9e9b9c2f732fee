package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestSystem builds the real services, and uses them through the gateway.
func TestSystem(t *testing.T) {
	binDir := t.TempDir()
	must(t, buildServices(t.Context(), binDir))
	for name := range services { // Go's test cache then notices a change to a service.
		os.ReadDir(filepath.Join(moduleRoot(), sourcePrefix+name))
	}
	t.Setenv("NODE_ID", "")
	t.Setenv("ADMIN_PASSWORD", "")
	t.Setenv("USER_HEADER", "X-Forged") // The services must not inherit this.
	t.Chdir(t.TempDir())

	// The subtests share their data, so each start after the first is a restart.
	t.Run("spec", func(t *testing.T) { testSpec(start(t, binDir, false)) })
	t.Run("identity", func(t *testing.T) { testIdentity(start(t, binDir, false)) })
	t.Run("demo", func(t *testing.T) { testDemo(start(t, binDir, true)) })
	t.Run("demo again", func(t *testing.T) { testDemo(start(t, binDir, true)) })
}

// testSpec checks that openapi.yaml refers to each path that a service has for clients, and that
// the operation IDs are unique.
func testSpec(c client) {
	internal := []string{"/health", "/openapi.yaml", "/gossip", "/authz/auth-request"}
	escape := strings.NewReplacer("/", "~1", "{", "%7B", "}", "%7D").Replace
	root := strings.ReplaceAll(c.want("GET /openapi.yaml", "", 200, ""), "\r", "")
	var operations []string
	for name := range services {
		spec := c.want("GET /"+name+"/openapi.yaml", "", 200, "paths:")
		for _, match := range regexp.MustCompile(`operationId: (\w+)`).FindAllStringSubmatch(spec, -1) {
			id := match[1]
			if slices.Contains(operations, id) && id != "getHealth" && id != "getOpenAPI" {
				c.Errorf("the operation ID %s in %s is not unique", id, name)
			}
			operations = append(operations, id)
		}
		for _, match := range regexp.MustCompile(`(?m)^  (/\S*):`).FindAllStringSubmatch(spec, -1) {
			target := name + "/openapi.yaml#/paths/" + escape(match[1])
			entry := fmt.Sprintf("  /%s%s:\n    $ref: %q\n", name, match[1], target)
			if !strings.Contains(root, entry) && !slices.Contains(internal, match[1]) {
				c.Errorf("openapi.yaml lacks:\n%s", entry)
			}
			root = strings.Replace(root, entry, "", 1)
		}
	}
	for _, target := range regexp.MustCompile(`\S+#/paths/\S+`).FindAllString(root, -1) {
		c.Errorf("openapi.yaml refers to %s, which does not exist", target)
	}
}

func testIdentity(c client) {
	c = c.with("X-User", "admin").with("X-Forged", "admin").with("X-Auth-Request-User", "admin")
	for _, route := range []string{
		"GET /chat/rooms", "GET /geo/lookup", "GET /auth/login", "POST /chat/openapi.yaml",
		"GET /chat/openapi.yaml/../rooms", "GET /chat/openapi.yaml/%2e%2e/rooms", "GET //logs/search",
	} {
		c.want(route, "", 401, "unauthenticated")
	}
	anna := c.logIn("anna")
	anna.want("GET /logs/search", "", 403, "scope-missing")
	anna.want("POST /chat/gossip", "{}", 401, "signature-invalid")
	anna.want("POST /demo/wallet", "", 404, "not-found")
	anna.with("Connection", "X-User").with("Host", "shop.example").
		want("POST /chat/rooms", `{"kind":"group"}`, 201, `"owner":"anna"`)

	stream := anna.send("GET /chat/stream", "")
	defer stream.Body.Close()
	anna.want("POST /auth/logout", "", 204, "")
	anna.want("GET /chat/rooms", "", 401, "token-invalid")
	events, err := io.ReadAll(stream.Body)
	if !strings.Contains(string(events), "event: ready") || os.IsTimeout(err) {
		c.Errorf("the stream = %q, %v, want it to start, and to end after the logout", events, err)
	}
}

func testDemo(c client) {
	c.want("GET /", "", 200, "<html")
	c.want("POST /demo/wallet", "", 401, "unauthenticated")
	anna := c.logIn("anna")
	for _, name := range []string{"Host", "Forwarded", "X-Forwarded-For", "X-Real-IP", "Via"} {
		for _, route := range []string{"GET /", "POST /demo/wallet", "PUT /demo/listings/1"} {
			anna.with(name, "shop.example").want(route, "", 421, "host-not-loopback")
		}
	}

	anna.with("Idempotency-Key", "1").
		want("POST /pay/accounts", `{"user":"anna","currency":"KRW"}`, 201, "")
	anna.want("POST /demo/wallet", "", 204, "")
	anna.want("GET /pay/accounts/acct_anna:KRW", "", 200, `"100000"`)
	anna.want("GET /geo/lookup?lon=126.91&lat=37.55", "", 200, "riverside")
	anna.want("PUT /demo/listings/1", `{"title":"bike","region":"riverside"}`, 204, "")
	anna.want("PUT /demo/listings/1", `{"title":"a","region":"a","id":"bo:1"}`, 400, "differ")
	anna.want("PUT /demo/listings/%2f..%2fbo:1", `{"title":"a","region":"a"}`, 400, "key")
	anna.want("GET /search/search?q=bike", "", 200, `"anna:1"`)
}

func TestPublicRoutesAreAnonymousAndThrottled(t *testing.T) {
	auth := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if user := r.Header.Get("X-User") + r.Header.Get("X-Auth-Request-User"); user != "" {
			t.Errorf("auth received the user %s", user)
		}
	}))
	defer auth.Close()
	g := newGateway(t.Context(), noSettings, io.Discard)
	g.addrs["auth"] = auth.Listener.Addr().String()
	post := func(from, path string, want int) {
		t.Helper()
		r, w := httptest.NewRequest("POST", path, nil), httptest.NewRecorder()
		r.RemoteAddr = from
		r.Header.Set("X-User", "admin")
		r.Header.Set("X-Auth-Request-User", "admin")
		g.routes().ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("POST %s from %s = %d, want %d", path, from, w.Code, want)
		}
	}
	for range maxAttempts {
		post("192.0.2.1:1", "/auth/login", 200)
		post("[2001:db8::1]:1", "/auth/signup", 200)
	}
	post("192.0.2.1:2", "/auth/%6cogin", 429)
	post("[2001:db8::2]:1", "/auth/signup", 429)
	post("192.0.2.1:1", "/auth/oauth2/token", 200)
	post("192.0.2.2:1", "/auth/login", 200)
	g.windowEnd = time.Time{}
	post("192.0.2.1:1", "/auth/login", 200)

	auth.Close()
	post("192.0.2.1:1", "/chat/rooms", 502) // A 401 would make clients log out.
}

func TestBadSettingsStartNothing(t *testing.T) {
	used := httptest.NewServer(nil)
	defer used.Close()
	_, usedPort, _ := net.SplitHostPort(used.Listener.Addr().String())
	for _, setting := range [][2]string{
		{"HOST", "0.0.0.0"}, {"PORT", "65536"}, {"PORT", usedPort}, {"DATA_DIR", "main.go"},
		{"ADMIN", "Bad Name"},
	} {
		env := map[string]string{"PORT": "0"}
		env[setting[0]] = setting[1]
		var log strings.Builder
		err := run(t.Context(), func(name string) string { return env[name] }, true, &log)
		if !strings.Contains(err.Error(), setting[0]) || log.Len() > 0 {
			t.Errorf("run(%v) = %v, and logged %q, want only an error", env, err, &log)
		}
	}
}

func TestCopyLogFindsTheCause(t *testing.T) {
	long := `{"msg":"` + strings.Repeat("a", 1<<20) + `"}`
	output := "a warning\n" + long + "\npanic: boom\n\nmain.go:66"
	g := newGateway(t.Context(), noSettings, io.Discard)
	if got := g.copyLog(strings.NewReader(output), "pay", nil); got != "panic: boom" {
		t.Errorf("copyLog() = %q, want the panic's first line", got)
	}
}

func noSettings(string) string { return "" }

// start runs the system until the test ends.
func start(t *testing.T, binDir string, isDemo bool) client {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	g := newGateway(t.Context(), noSettings, io.Discard)
	g.isDemo = isDemo
	stopped := make(chan error, 1)
	go func() {
		stopped <- g.serve(listener, binDir)
		listener.Close()
	}()
	t.Cleanup(func() {
		if err := <-stopped; err != context.Canceled {
			t.Errorf("serve() = %v, want context.Canceled", err)
		}
	})
	return client{t, "http://" + listener.Addr().String(), http.Header{}}
}

type client struct {
	*testing.T
	url    string
	header http.Header
}

func (c client) with(name, value string) client {
	c.header = c.header.Clone()
	c.header.Set(name, value)
	return c
}

func (c client) logIn(user string) client {
	credentials := fmt.Sprintf(`{"login":%q,"password":"sunny day in seoul"}`, user)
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

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
