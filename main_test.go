package main

import (
	"context"
	"encoding/json"
	"errors"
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
)

const password = "sunny day in seoul"

// TestSystem builds the real services, and uses them through the gateway.
func TestSystem(t *testing.T) {
	binDir := t.TempDir()
	must(t, buildServices(t.Context(), binDir))
	for name := range services { // Go's test cache then notices a change to a service.
		os.ReadDir(filepath.Join(moduleRoot(), name))
	}
	t.Setenv("NODE_ID", "")
	t.Setenv("ADMIN_PASSWORD", password)
	t.Setenv("USER_HEADER", "X-Forged") // The services must not inherit this.

	// Each step restarts the system with the data of the step before.
	step := func(name string, flags mode, test func(client)) {
		t.Run(name, func(t *testing.T) { test(start(t, binDir, flags, "admin")) })
	}
	t.Chdir(t.TempDir())
	step("spec", mode{}, testSpec)
	step("identity", mode{}, testIdentity)
	step("taken IDs", mode{}, takeAccountIDs)
	step("samples", mode{isDemo: true}, testSamples)
	step("samples again", mode{isDemo: true}, testSamplesAfterRestart)
	step("demo", mode{isDemo: true}, testDemo)
	step("demo again", mode{isDemo: true}, testDemo)
	wantNoStart(t, binDir, mode{isShop: true})

	t.Chdir(t.TempDir())
	step("sales", mode{isShop: true}, testSales)
	step("failures", mode{isShop: true}, testFailures)
	ageSales(t)
	step("recovery", mode{isShop: true}, testRecovery)
	step("limits", mode{isShop: true}, testLimits)
	t.Run("new admin", func(t *testing.T) { testNewAdmin(start(t, binDir, mode{isShop: true}, "cy")) })
	wantNoStart(t, binDir, mode{isDemo: true})
}

// testSpec checks that openapi.yaml refers to each path that a service has for clients, and that
// the operation IDs are unique.
func testSpec(c client) {
	internal := []string{"/health", "/openapi.yaml", "/gossip", "/authz/auth-request"}
	escape := strings.NewReplacer("/", "~1", "{", "%7B", "}", "%7D").Replace
	root := strings.ReplaceAll(c.want("GET /openapi.yaml", "", 200, ""), "\r", "")
	c.want("GET /", "", 200, "openapi: 3")
	for _, part := range []string{`"status":"ok"`, `"version":"`, `"commit":"`} {
		c.want("GET /health", "", 200, part)
	}
	c.wantHeader("GET /health", "Content-Type", "application/json")
	c.wantHeader("GET /missing", "Content-Type", "application/problem+json")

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

func TestSpecHasTheUserRoutes(t *testing.T) {
	wildcard := regexp.MustCompile(`\{[\w.-]+\}`) // Its name does not matter.
	keys := specKeysByPath(wildcard.ReplaceAllString(string(openapi), "{}"))
	g := newTestGateway(t)
	g.isShop = true
	s := &shop{gateway: g} // If your userRoutes needs another field, set it here.
	for route := range s.userRoutes() {
		method, path, _ := strings.Cut(wildcard.ReplaceAllString(route, "{}"), "/")
		method = strings.ToLower(strings.TrimSpace(method)) // If it is empty, any method will do.
		found := keys["/"+strings.TrimSuffix(path, "{$}")]
		if strings.HasSuffix(path, "/") { // This route also matches the paths under it.
			found += keys["/"+path+"{}"]
		}
		if !strings.Contains(found, method+":") && !strings.Contains(found, "$ref:") {
			t.Errorf("openapi.yaml lacks the route %s", route)
		}
	}
}

// specKeysByPath returns text such as "parameters: put: delete:" or "$ref:" for each path. The
// standard library cannot parse YAML, so this goes by the indentation.
func specKeysByPath(spec string) map[string]string {
	pathLine := regexp.MustCompile(`^  (/\S*):(.*)`)
	keyLine := regexp.MustCompile(`^( *)([$\w]+:)`)
	keys := map[string]string{}
	var path, indent string // The indent is that of the path's first key.
	for line := range strings.Lines(strings.NewReplacer(`"`, "", "'", "").Replace(spec)) {
		entry, key := pathLine.FindStringSubmatch(line), keyLine.FindStringSubmatch(line)
		switch {
		case entry != nil:
			path, indent = entry[1], ""
			keys[path] = entry[2] // The keys can be on this line, in braces.
		case key == nil:
		case key[1] == "": // This starts another section, such as components.
			path = ""
		case indent == "" || indent == key[1]:
			indent = key[1]
			keys[path] += " " + key[2]
		}
	}
	return keys
}

func testIdentity(c client) {
	c = c.with("X-User", "admin").with("X-Forged", "admin").with("X-Auth-Request-User", "admin")
	for _, route := range []string{
		"GET /chat/rooms", "GET /geo/lookup", "GET /auth/login", "POST /chat/openapi.yaml",
		"GET /chat/openapi.yaml/../rooms", "GET /chat/openapi.yaml/%2e%2e/rooms", "GET //logs/search",
	} {
		c.want(route, "", 401, "unauthenticated")
	}
	c.wantHeader("GET /chat/rooms", "WWW-Authenticate", "Bearer")
	anna := c.logIn("anna")
	for _, id := range []string{"a%2Fb", "a%5cb", "a%252Fb", "%2e%2e;"} {
		anna.want("GET /search/documents/"+id, "", 400, "path-invalid")
	}
	anna.want("GET /logs/search", "", 403, "scope-missing")
	anna.want("POST /chat/gossip", "{}", 401, "signature-invalid")
	anna.want("POST /demo/samples", "", 404, "not-found")
	anna.want("POST /shop/wallet", "", 404, "not-found")
	anna.want("GET /search/search?q=50%", "", 400, "query-invalid")
	c.want("POST /auth/password/reset", `{"login":"anna","code":"a","new_password":"`+password+`"}`,
		401, "reset-code-wrong")
	anna.with("Connection", "X-User").with("Host", "shop.example").
		want("POST /chat/rooms", `{"kind":"group"}`, 201, `"owner":"anna"`)

	admin := c.logIn("admin")
	annas, admins := anna.send("GET /chat/stream", ""), admin.send("GET /chat/stream", "")
	anna.want("POST /auth/logout", "", 204, "")
	anna.want("GET /chat/rooms", "", 401, "token-invalid")
	c.wantNormalEnd(annas, "a logout") // Auth gives the same 401 after a ban and an expiry.
	c.g.stop(context.Canceled)
	c.wantNormalEnd(admins, "a shutdown")
}

func (c client) wantNormalEnd(stream *http.Response, cause string) {
	c.Helper()
	defer stream.Body.Close()
	events, err := io.ReadAll(stream.Body)
	if !strings.Contains(string(events), "event: ready") || err != nil {
		c.Errorf("the stream = %.80q, %v, want it to start, and to end after %s", events, err, cause)
	}
}

func TestPublicRoutesAreAnonymousAndThrottled(t *testing.T) {
	auth := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if user := r.Header.Get("X-User") + r.Header.Get("X-Auth-Request-User"); user != "" {
			t.Errorf("auth received the user %s", user)
		}
	}))
	defer auth.Close()
	g := newTestGateway(t)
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
		if want == 429 && w.Header().Get("Retry-After") == "" {
			t.Error("a 429 lacks Retry-After")
		}
	}
	for range maxAttempts {
		post("192.0.2.1:1", "/auth/login", 200)
		post("[2001:db8::1]:1", "/auth/signup", 200)
	}
	post("192.0.2.1:2", "/auth/%6cogin", 429)
	post("[2001:db8::2]:1", "/auth/signup", 429)
	post("192.0.2.1:1", "/auth/password/reset", 429)
	post("192.0.2.1:1", "/auth/oauth2/token", 200)
	post("192.0.2.2:1", "/auth/login", 200)
	g.windowEnd = time.Time{}
	post("192.0.2.1:1", "/auth/login", 200)

	g.addrs["auth"] = "127.0.0.1:0"         // No server can have this port.
	post("192.0.2.1:1", "/chat/rooms", 502) // A 401 would make clients log out.
}

func TestClientAddr(t *testing.T) {
	proxies, err := parsePrefixes("127.0.0.1, 10.0.0.0/8,::1")
	must(t, err)
	for _, test := range []struct{ peer, forwarded, want string }{
		{"192.0.2.1:1", "192.0.2.9", "192.0.2.1"},
		{"127.0.0.1:1", "", "127.0.0.1"},
		{"127.0.0.1:1", "192.0.2.9, 192.0.2.1", "192.0.2.1"},
		{"127.0.0.1:1", "192.0.2.9\n192.0.2.1:80, 10.0.0.1", "192.0.2.1"},
		{"127.0.0.1:1", "192.0.2.9, unknown, 10.0.0.1", "10.0.0.1"},
		{"[::1]:1", "2001:db8::1", "2001:db8::1"},
		{"[::1]:1", "[2001:db8::1], ::ffff:10.0.0.1", "2001:db8::1"},
	} {
		header := http.Header{"X-Forwarded-For": strings.Split(test.forwarded, "\n")}
		g := gateway{proxies: proxies}
		got := g.clientAddr(&http.Request{RemoteAddr: test.peer, Header: header})
		if got.String() != test.want {
			t.Errorf("clientAddr(%s, %q) = %v, want %s", test.peer, test.forwarded, got, test.want)
		}
	}
}

// startFake runs the gateway with a handler in place of chat. Any token is anna's until a logout.
func startFake(t *testing.T, chat http.HandlerFunc) (client, *http.ServeMux) {
	var isLoggedOut atomic.Bool
	auth := func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Auth-Request-User", "anna")
		if r.URL.Path == "/logout" {
			isLoggedOut.Store(true)
		} else if isLoggedOut.Load() {
			http.Error(w, `{"status":401}`, http.StatusUnauthorized)
		}
	}
	listen := func(handler http.HandlerFunc) string {
		server := httptest.NewServer(handler)
		t.Cleanup(server.Close)
		return server.Listener.Addr().String()
	}
	g := newTestGateway(t)
	g.addrs = map[string]string{"auth": listen(auth), "chat": listen(chat)}
	mux := g.routes()
	return client{t, g, "http://" + listen(g.withRecovery(mux)), http.Header{}, nil}, mux
}

func TestProductRoutes(t *testing.T) {
	c, mux := startFake(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/anna:moved":
			http.Redirect(w, r, "/bo:1", http.StatusTemporaryRedirect)
		case "/anna:1":
			fmt.Fprint(w, "7")
		case "/anna:odd": // The shop would cancel a sale if it took this for a rejection.
			http.Error(w, `{"status":409}`, http.StatusInternalServerError)
		case "/anna:text":
			fmt.Fprint(w, "not JSON")
		default:
			t.Errorf("the service received %s", r.URL)
		}
	})
	get := func(w http.ResponseWriter, r *http.Request, user string) error {
		var number int
		route := "GET /" + user + ":" + r.PathValue("key")
		if _, err := c.g.call(r.Context(), "chat", route, http.Header{}, "", &number); err != nil {
			return err
		}
		return json.NewEncoder(w).Encode(number)
	}
	mux.HandleFunc("GET /own/{key}", c.g.withUser(get))
	c.want("GET /own/1", "", 200, "7")
	c.want("GET /own/x%2F..%2Fbo:1", "", 400, "path-invalid")
	c.want("GET /own/50%25", "", 400, "path-invalid")
	c.want("GET /own/moved", "", 500, "internal")
	c.want("GET /own/text", "", 500, "internal")
	c.want("GET /own/odd", "", 500, "internal")
	for service, route := range map[string]string{"missing": "GET /rooms", "chat": "/rooms"} {
		_, err := c.g.call(canceled(), service, route, http.Header{}, "", nil)
		if _, isProblem := errors.AsType[problem](err); err == nil || isProblem {
			t.Errorf("call(%q, %q) = %v, want an internal error", service, route, err)
		}
	}

	mux.HandleFunc("GET /panic", func(http.ResponseWriter, *http.Request) { panic("boom") })
	c.want("GET /panic", "", 500, "internal")
	mux.HandleFunc("GET /half", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, "half")
		panic("boom")
	})
	mux.HandleFunc("GET /abort", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	mux.HandleFunc("GET /flush", c.g.withUser(func(w http.ResponseWriter, _ *http.Request, _ string) error {
		http.NewResponseController(w).Flush()
		return errors.New("too late")
	}))
	for _, path := range []string{"/half", "/abort", "/flush"} {
		response, err := http.Get(c.url + path)
		if err != nil {
			continue
		}
		defer response.Body.Close()
		if _, err := io.ReadAll(response.Body); err == nil {
			t.Errorf("GET %s = %s, want a broken connection", path, response.Status)
		}
	}
}

func canceled() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

func TestOnlyAStreamEndsNormallyIfItsServiceFails(t *testing.T) {
	c, _ := startFake(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", r.FormValue("type"))
		fmt.Fprint(w, "event: ready\ndata: {}\n\n", strings.Repeat("data: half", 10_000))
		http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler)
	})
	c.wantNormalEnd(c.send("GET /chat/?type=text/event-stream", ""), "a failure")
	response := c.send("GET /chat/?type=text/csv", "")
	defer response.Body.Close()
	if _, err := io.ReadAll(response.Body); err == nil {
		t.Error("half of a CSV file ended normally, want a broken connection")
	}
}

func TestCacheControl(t *testing.T) {
	respond := func(w http.ResponseWriter, r *http.Request, _ string) error {
		if r.FormValue("hints") != "" { // After a 1xx, the proxy clears the response's header.
			w.WriteHeader(http.StatusEarlyHints)
		}
		if own := r.FormValue("own"); own != "" {
			w.Header().Add("Cache-Control", own)
		}
		switch r.FormValue("then") {
		case "write":
			fmt.Fprint(w, "private")
		case "flush":
			http.NewResponseController(w).Flush()
		case "fail":
			return errBusy
		case "panic":
			panic(errBusy)
		case "abort":
			panic(http.ErrAbortHandler)
		}
		return nil
	}
	c, mux := startFake(t, func(w http.ResponseWriter, r *http.Request) { respond(w, r, "") })
	mux.HandleFunc("GET /own", c.g.withUser(respond))
	for path, want := range map[string]string{
		"/chat/":                        "no-store",
		"/chat/?hints=1":                "no-store",
		"/chat/?then=abort":             "no-store",
		"/chat/?own=private":            "private",
		"/chat/?own=private&hints=1":    "private",
		"/own":                          "no-store",
		"/own?then=write":               "no-store",
		"/own?then=flush":               "no-store",
		"/own?own=private&then=write":   "private",
		"/own?own=private&hints=1":      "private",
		"/own?own=immutable&then=fail":  "no-store",
		"/own?own=immutable&then=panic": "no-store",
		"/chat/openapi.yaml":            "", // a public route
	} {
		response := c.send("GET "+path, "")
		response.Body.Close()
		if got := strings.Join(response.Header.Values("Cache-Control"), " and "); got != want {
			t.Errorf("GET %s has Cache-Control %q, want %q", path, got, want)
		}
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
	l <- far
	return near, nil
}

// startInMemory runs the gateway with the shop's guards and stub services, for a test in synctest.
// It needs no file descriptors. A token is its user's login, and expires after tokenLife.
func startInMemory(t *testing.T, tokenLife time.Duration, chat http.HandlerFunc) client {
	expiry := time.Now().Add(tokenLife)
	stubs := http.NewServeMux()
	stubs.HandleFunc("chat/", chat)
	stubs.HandleFunc("logs/", func(http.ResponseWriter, *http.Request) {})
	stubs.HandleFunc("auth/", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Auth-Request-User", r.Header.Get("Authorization"))
		if time.Now().After(expiry) {
			http.Error(w, `{"status":401}`, http.StatusUnauthorized)
		}
	})
	front, back := make(pipeListener), make(pipeListener)
	server := &http.Server{Handler: stubs}
	go server.Serve(back)

	g := newTestGateway(t)
	g.isShop = true
	g.addrs = map[string]string{"auth": "auth", "chat": "chat", "logs": "logs"}
	g.client.Transport.(*http.Transport).DialContext = back.dial
	stopped := make(chan error)
	go func() { stopped <- g.serveRoutes(front, g.routes()) }()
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

// Each open page holds a stream, so a limit that counts streams would lock everyone out.
func TestManyStreamsBlockNoOne(t *testing.T) {
	const users = 300
	synctest.Test(t, func(t *testing.T) {
		posted := make(chan bool)
		c := startInMemory(t, time.Hour, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/stream" {
				startStream(w)
				select {
				case <-posted:
				case <-r.Context().Done():
				}
			}
			fmt.Fprintf(w, "data: for %s\n\n", r.Header.Get("X-User"))
		})
		start := time.Now()
		streams := map[string]*http.Response{}
		for i := range users {
			user := fmt.Sprint("user", i)
			stream := c.with("Authorization", user).send("GET /chat/stream", "")
			defer stream.Body.Close()
			if stream.StatusCode != 200 {
				t.Fatalf("the stream of %s = %s, want 200", user, stream.Status)
			}
			streams[user] = stream
		}
		for _, user := range []string{"user0", "newcomer"} {
			c.with("Authorization", user).want("GET /chat/rooms", "", 200, user)
			c.with("Authorization", user).want("POST /chat/rooms", "{}", 200, user)
		}
		c.want("GET /health", "", 200, `"ok"`)
		if waited := time.Since(start); waited > 0 {
			t.Errorf("the requests waited for %v, want no wait", waited)
		}

		time.Sleep(recheckInterval) // All streams have their tokens checked at the same moment.
		synctest.Wait()
		for user, slots := range c.g.slots.Range {
			if len(slots.(chan bool)) > 0 {
				t.Fatalf("the stream of %s keeps a slot", user)
			}
		}
		close(posted)
		for user, stream := range streams {
			events, err := io.ReadAll(stream.Body)
			if want := "for " + user + "\n"; !strings.Contains(string(events), want) || err != nil {
				t.Fatalf("the stream = %q, %v, want %q", events, err, want)
			}
		}
	})
}

func TestStreamEndsNormallyAtExpiry(t *testing.T) {
	const tokenLife = 100 * time.Second // longer than the server's ReadTimeout
	synctest.Test(t, func(t *testing.T) {
		c := startInMemory(t, tokenLife, func(w http.ResponseWriter, r *http.Request) {
			startStream(w)
			<-r.Context().Done()
		})
		start := time.Now()
		c.wantNormalEnd(c.with("Authorization", "anna").send("GET /chat/stream", ""), "an expiry")
		if got := time.Since(start); got < tokenLife || got > tokenLife+recheckInterval {
			t.Errorf("the stream ended after %v, want the first check after %v", got, tokenLife)
		}
	})
}

func TestIdleConnectionOutlastsCaddys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		listener := make(pipeListener)
		g := newTestGateway(t)
		go g.serveRoutes(listener, g.routes())
		caddy, conn := net.Pipe()
		listener <- conn
		start := time.Now()
		fmt.Fprint(caddy, "GET /health HTTP/1.1\r\nHost: localhost\r\n\r\n")
		io.Copy(io.Discard, caddy)
		if idle := time.Since(start); idle <= 2*time.Minute {
			t.Errorf("the connection was closed after %v, want more than two minutes", idle)
		}
	})
}

func TestHeadOfStreamBlocksNoOne(t *testing.T) {
	c, _ := startFake(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/stream" {
			http.NewResponseController(w).Flush()
			<-t.Context().Done()
		}
	})
	c.want("HEAD /chat/stream", "", 200, "")
	c.want("GET /chat/rooms", "", 200, "")
}

func TestBodyIsNotReadAfterItsEnd(t *testing.T) {
	_, mux := startFake(t, func(w http.ResponseWriter, r *http.Request) { io.Copy(w, r.Body) })
	body := strings.NewReader("hello, and more")
	r := httptest.NewRequest("POST", "/chat/echo", body)
	r.ContentLength = 5
	w := httptest.NewRecorder()
	mux.ServeHTTP(w, r)
	if w.Body.String() != "hello" || body.Len() == 0 {
		t.Errorf("got %d %s with %d unread bytes, want hello and the rest", w.Code, w.Body, body.Len())
	}
}

func TestUpgradedConnectionEndsAtLogout(t *testing.T) {
	const upgrade = "Connection: Upgrade\r\nUpgrade: echo\r\n\r\n"
	c, _ := startFake(t, func(w http.ResponseWriter, _ *http.Request) {
		conn, _, _ := http.NewResponseController(w).Hijack()
		defer conn.Close()
		fmt.Fprint(conn, "HTTP/1.1 101 Switching Protocols\r\n"+upgrade)
		io.Copy(conn, conn)
	})
	conn, err := net.Dial("tcp", strings.TrimPrefix(c.url, "http://"))
	must(t, err)
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(2 * time.Minute))
	fmt.Fprint(conn, "GET /chat/echo HTTP/1.1\r\nHost: localhost\r\n"+upgrade)
	_, err = conn.Read(make([]byte, 1))
	must(t, err)
	c.want("POST /auth/logout", "", 200, "")
	if rest, err := io.ReadAll(conn); err != nil || !strings.Contains(string(rest), " 101 ") {
		t.Errorf("the connection = %q, %v, want it to be upgraded, and then closed", rest, err)
	}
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

func TestOnlyPrivateStreamsNeedAToken(t *testing.T) {
	for user, want := range map[string]time.Duration{"anna": recheckInterval, "": time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			g, auth := newTestGateway(t), &tokenIsLogin{}
			g.client.Transport = auth
			g.addrs["auth"] = "127.0.0.1:0"
			auth.isRevoked.Store(true)
			ctx, leave := context.WithTimeout(t.Context(), time.Minute)
			defer leave()
			start := time.Now()
			g.watchStream(httptest.NewRequestWithContext(ctx, "GET", "/", nil), user, leave)
			if got := time.Since(start); got != want {
				t.Errorf("the stream of %q ended after %v, want %v", user, got, want)
			}
		})
	}
}

func TestWriteWithAnEmptyResponseIsLogged(t *testing.T) {
	var out strings.Builder
	g := newTestGateway(t)
	g.isShop = true
	g.out = &out
	g.client.Transport = &tokenIsLogin{}
	g.addrs["auth"] = "127.0.0.1:0"
	handler := g.withUser(func(http.ResponseWriter, *http.Request, string) error { return nil })
	handler(httptest.NewRecorder(), httptest.NewRequest("POST", "/own", nil))
	if !strings.Contains(out.String(), `"status":200`) {
		t.Errorf("the output is %q, want a write with the status 200", &out)
	}
}

func TestSlots(t *testing.T) {
	nothing := func(http.ResponseWriter) {}
	write := func(w http.ResponseWriter) { fmt.Fprint(w, "a") }
	flush := func(w http.ResponseWriter) { http.NewResponseController(w).Flush() }
	hijack := func(w http.ResponseWriter) { http.NewResponseController(w).Hijack() }
	const stream = "text/event-stream"

	// The holder opens eight requests that start in some way, and then stay open for some seconds.
	for name, test := range map[string]struct {
		holder, contentType string
		start               func(http.ResponseWriter)
		seconds             time.Duration
		user, path          string // of the ninth request
		want                string
	}{
		"waits":          {"anna", "", write, 9, "anna", "/", "200 after 9s"},
		"gives up":       {"anna", "", flush, 60, "anna", "/", "429 after 10s"},
		"client leaves":  {"anna", "", nothing, 60, "anna", "/leave", "429 after 1s"},
		"token revoked":  {"anna", "", nothing, 5, "anna", "/revoke", "401 after 5s"},
		"other user":     {"anna", "", nothing, 60, "bo", "/", "200 after 0s"},
		"logout":         {"anna", "", nothing, 60, "anna", "/auth/logout", "200 after 0s"},
		"administrator":  {"admin", "", nothing, 60, "admin", "/", "200 after 0s"},
		"written stream": {"anna", stream, write, 60, "anna", "/", "200 after 0s"},
		"flushed stream": {"anna", stream, flush, 60, "anna", "/", "200 after 0s"},
		"upgrade":        {"anna", "", hijack, 60, "anna", "/", "200 after 0s"},
	} {
		synctest.Test(t, func(t *testing.T) {
			g, auth := newTestGateway(t), &tokenIsLogin{}
			g.isShop = true
			g.client.Transport = auth
			g.addrs["auth"] = "127.0.0.1:0"
			handler := g.withUser(func(w http.ResponseWriter, r *http.Request, _ string) error {
				if r.URL.Path == "/hold" {
					w.Header().Set("Content-Type", test.contentType)
					test.start(w)
					time.Sleep(test.seconds * time.Second)
				}
				return nil
			})
			get := func(ctx context.Context, user, path string) int {
				r, w := httptest.NewRequestWithContext(ctx, "GET", path, nil), httptest.NewRecorder()
				r.Header.Set("Authorization", user)
				handler(w, r)
				if w.Code == 429 && ctx.Err() == nil && w.Header().Get("Retry-After") == "" {
					t.Errorf("%s: the 429 lacks Retry-After", name)
				}
				return w.Code
			}
			for range maxSlots {
				go get(t.Context(), test.holder, "/hold")
			}
			synctest.Wait()

			ctx, leave := context.WithCancel(t.Context())
			defer leave()
			time.AfterFunc(time.Second, func() {
				auth.isRevoked.Store(test.path == "/revoke")
				if test.path == "/leave" {
					leave()
				}
			})
			start := time.Now()
			status := get(ctx, test.user, test.path)
			if got := fmt.Sprint(status, " after ", time.Since(start)); got != test.want {
				t.Errorf("%s: got %s, want %s", name, got, test.want)
			}
			time.Sleep(time.Hour)
			if slots, found := g.slots.Load(test.user); found && len(slots.(chan bool)) > 0 {
				t.Errorf("%s: a slot is still taken", name)
			}
		})
	}
}

func TestRejectionsInTheOutput(t *testing.T) {
	long := strings.Repeat("a", maxHeaderBytes)
	for err, level := range map[error]string{
		errPath: "INFO", errors.New(long): "ERROR", errors.Join(errServiceDown, context.Canceled): "INFO",
	} {
		var out strings.Builder
		g := gateway{log: slog.New(slog.NewJSONHandler(&out, nil))}
		g.reject(httptest.NewRecorder(), httptest.NewRequest(long, "/"+long, nil), err)
		if !strings.Contains(out.String(), level) || out.Len() > 5000 {
			t.Errorf("reject(%.50v) printed %d bytes: %.80s, want a short %s", err, out.Len(), &out, level)
		}
	}
}

func TestBadSettingsStartNothing(t *testing.T) {
	used := httptest.NewServer(nil)
	defer used.Close()
	_, usedPort, _ := net.SplitHostPort(used.Listener.Addr().String())
	for _, setting := range [][2]string{
		{"HOST", "0.0.0.0"}, {"PORT", "65536"}, {"PORT", usedPort}, {"DATA_DIR", "main.go"},
		{"ADMIN", "Bad Name"}, {"TRUSTED_PROXIES", "localhost"}, {"TRUSTED_PROXIES", "10.0.0.1/8"},
		{"TRUSTED_PROXIES", "::ffff:10.0.0.1"}, {"TRUSTED_PROXIES", "fe80::1%eth0"},
	} {
		env := map[string]string{"PORT": "0"}
		env[setting[0]] = setting[1]
		var log strings.Builder
		err := run(t.Context(), func(name string) string { return env[name] }, mode{isDemo: true}, &log)
		if !strings.Contains(err.Error(), setting[0]) || log.Len() > 0 {
			t.Errorf("run(%v) = %v, and logged %q, want only an error", env, err, &log)
		}
	}
}

func TestCopyLogFindsTheCause(t *testing.T) {
	long := `{"msg":"` + strings.Repeat("a", 1<<20) + `"}`
	output := "a warning\n" + long + "\npanic: boom\n\nmain.go:66"
	g := newTestGateway(t)
	if got := g.copyLog(strings.NewReader(output), "pay", nil); got != "panic: boom" {
		t.Errorf("copyLog() = %q, want the panic's first line", got)
	}
}

// newTestGateway returns a gateway without settings, which waits long enough for a busy machine.
func newTestGateway(t *testing.T) *gateway {
	g := newGateway(t.Context(), func(string) string { return "" }, io.Discard)
	g.client.Timeout = 2 * time.Minute
	return g
}

// start runs the system until the test ends.
func start(t *testing.T, binDir string, flags mode, admin string) client {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	g := newTestGateway(t)
	g.mode = flags
	g.admin = admin
	g.client.Transport = &faultyTransport{RoundTripper: g.client.Transport}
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
	return client{t, g, "http://" + listener.Addr().String(), http.Header{}, nil}
}

// A fault breaks the requests to services whose "METHOD /path" starts with route.
type fault struct {
	route     string
	isApplied bool // Only the response is lost.
}

type faultyTransport struct {
	http.RoundTripper
	fault atomic.Pointer[fault]
}

func (t *faultyTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Path == "/ingest" { // On a busy machine, maxLogWait would lose a line that a test wants.
		r = r.WithContext(context.WithoutCancel(r.Context()))
	}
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

func (c client) setFault(f *fault) { c.g.client.Transport.(*faultyTransport).fault.Store(f) }

type client struct {
	*testing.T
	g         *gateway
	url       string
	header    http.Header
	transport http.RoundTripper // nil for the default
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
