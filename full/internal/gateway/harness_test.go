package gateway

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/authsetup"
	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sharedlog/store"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
	"dongne/full/internal/testutil/testhttp"
	"dongne/full/internal/testutil/testnet"
	"dongne/full/internal/testutil/testwait"
)

// A testWorld is a test with its own in-memory network and a fake auth.
type testWorld struct {
	testing.TB
	network testnet.Network
	aliases sync.Map // host:port → the host:port that dial uses instead
	dial    func(ctx context.Context, network, addr string) (net.Conn, error)
	auth    *fakeAuth
}

func newWorld(t testing.TB) *testWorld {
	w := &testWorld{TB: t}
	w.dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		if alias, ok := w.aliases.Load(addr); ok {
			addr = alias.(string)
		}
		return w.network.Dial(ctx, network, addr)
	}
	w.auth = newFakeAuth(w, 1)
	return w
}

// simulate runs a test in a testWorld with virtual time.
func simulate(t *testing.T, test func(t *testWorld)) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Hour) }) // runs last, and waits for lingering connections
		test(newWorld(t))
	})
}

// advanceTime advances the virtual time, and waits until all goroutines are blocked.
func advanceTime(d time.Duration) {
	synctest.Sleep(d)
}

// unreachableURL is an address on the test network at which nothing listens.
var unreachableURL = &url.URL{Scheme: "http", Host: "127.0.0.1:1"}

const (
	noRateLimits   = `{"defaults":{"rates":[]}}`
	notApplied     = `"outcome":"not_applied"`
	outcomeUnknown = `"outcome":"unknown"`
	// forwardedHeaders is the end of every response body from headerEchoService.
	forwardedHeaders = "X-Forwarded-For: 127.0.0.1\r\nX-Forwarded-Proto: http\r\n"
)

type (
	targets   = map[string]*url.URL
	stringMap = map[string]string
)

// A gatewaySetup holds the options for startGateway.
type gatewaySetup struct {
	routes   string       // the content of ROUTES
	targets  targets      // services besides auth; a nil URL is a service that is still starting
	specs    stringMap    // by service; the default is chatSpec
	env      stringMap    // added to DATA_DIR and the services' URLs
	listener net.Listener // the default is a new in-memory listener

	prepare func(*Gateway) // if set, is called before the gateway runs
}

// testEnv returns a getenv function for a gateway with the given catalog and variables.
func testEnv(t testing.TB, catalog Catalog, env stringMap) func(string) string {
	vars := append(catalog.Vars(), serve.Var{Name: "DATA_DIR", Default: t.TempDir()},
		serve.Var{Name: "ADMIN_ADDR", Default: "off"}, serve.Var{Name: "GATEWAY_ID", Default: "g1"})
	for _, name := range strings.Fields(
		"ROUTES PEERS PEER_SECRET TLS_CERT TLS_KEY COOKIE_DOMAIN AUTH_PORT ISSUER") {
		vars = append(vars, serve.Var{Name: name})
	}
	vars = slices.Concat(vars, authsetup.Vars, store.Vars)
	return serve.Env(vars, func(name string) string { return env[name] })
}

// A testGateway is a running gateway and a client for its main port.
type testGateway struct {
	*Gateway
	servetest.Client
	t        *testWorld
	addr     string
	adminURL string       // the URL of ADMIN_ADDR
	log      bytes.Buffer // read it after stop
	stop     func()       // fails the test if the shutdown had to abort a request
}

// startGateway runs a gateway until its stop is called or the test ends.
func startGateway(t *testWorld, s gatewaySetup) *testGateway {
	t.Helper()
	env := stringMap{"AUTH_URL": t.auth.url.String(), "ADMIN_ADDR": "127.0.0.1:0"}
	catalog := Catalog{Spec: []byte(rootSpec), Backends: []*Backend{newTestBackend("auth", chatSpec)}}
	for _, name := range slices.Sorted(maps.Keys(s.targets)) {
		catalog.Backends = append(catalog.Backends, newTestBackend(name, cmp.Or(s.specs[name], chatSpec)))
		if target := s.targets[name]; target != nil {
			env[Variable(name)] = target.String()
		}
	}
	if s.routes != "" {
		env["ROUTES"] = routesFile(t, s.routes)
	}
	maps.Copy(env, s.env)
	config, err := ReadConfig(testEnv(t, catalog, env), catalog, nil)
	check(t, err)
	config.transport.DialContext, config.rng = t.dial, rand.New(rand.NewPCG(1, 2))
	g := &testGateway{t: t}
	g.Gateway, err = Open(t.Context(), config, &Lines{out: &g.log})
	check(t, err)
	if s.prepare != nil {
		s.prepare(g.Gateway)
	}

	g.addr = listenOn(cmp.Or(s.listener, t.network.Listen()), &g.Service)
	g.adminURL = "http://" + listenOn(t.network.Listen(), &g.adminService)
	t.aliases.Store(config.peers.Self+":80", g.addr)
	transport := &http.Transport{DialContext: t.dial}
	g.Client = servetest.NewClient(t, config.scheme()+"://"+g.addr)
	g.HTTP.Transport, g.Check = transport, checkProblem

	ctx, cancel := context.WithCancel(context.Background())
	runErr := make(chan error, 1)
	go func() { runErr <- g.Run(ctx) }()
	g.stop = sync.OnceFunc(func() {
		transport.CloseIdleConnections()
		cancel()
		check(t, testwait.Receive(t, "the end of the gateway", runErr))
	})
	t.Cleanup(g.stop)
	time.Sleep(time.Millisecond) // let the verifier fetch its keys
	return g
}

// startWithChat runs a gateway with one service, chat, at target.
func startWithChat(t *testWorld, target *url.URL) *testGateway {
	t.Helper()
	return startGateway(t, gatewaySetup{targets: targets{"chat": target}, routes: noRateLimits})
}

// listenOn makes a service use the given listener instead of the socket that serve.Run opens. It
// returns the listener's address.
func listenOn(l net.Listener, s *serve.Service) string {
	wrap := s.Listener
	s.Listener = func(socket net.Listener) (net.Listener, error) {
		socket.Close()
		return wrap(l)
	}
	return l.Addr().String()
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// checkProblem checks that a problem response contains its status and a trace ID.
func checkProblem(r *servetest.Reply) {
	if r.Code() != "" && r.Request.Method != "HEAD" {
		r.WantText(fmt.Sprintf(`"status":%d`, r.Status), `"trace_id":"`)
	}
}

// asUser returns a client with a new token for the user.
func (g *testGateway) asUser(user string, scope ...string) servetest.Client {
	return g.Bearer(g.t.auth.mint(user, time.Hour, scope...))
}

// operator returns an administrator's client for ADMIN_ADDR.
func (g *testGateway) operator() servetest.Client { return g.asOperator("ana") }

func (g *testGateway) asOperator(user string) servetest.Client {
	c := g.asUser(user, AdminScope)
	c.URL = g.adminURL
	return c
}

// wantInFlight checks the number of chat requests in flight, once all goroutines are blocked.
func (g *testGateway) wantInFlight(want int64) {
	g.t.Helper()
	synctest.Wait()
	if got := g.router.Proxy("chat").Backend.inFlight.Load(); got != want {
		g.t.Errorf("%d requests are in flight, want %d", got, want)
	}
}

// wantNoFailure checks that the circuit breaker of a route's upstream has recorded no failure.
func (g *testGateway) wantNoFailure(route string, target *url.URL) {
	g.t.Helper()
	synctest.Wait()
	if e := g.router.Proxy(route).endpointFor(target); e.failures > 0 || e.everUnhealthy {
		g.t.Errorf("%d attempts count as failures of the upstream, want none", e.failures)
	}
}

// startService runs handler and returns its URL.
func startService(t *testWorld, handler http.HandlerFunc) *url.URL {
	target, _ := url.Parse(testhttp.ServeOn(t, &t.network, handler).URL)
	return target
}

// textService returns a service that always responds with the same body.
func textService(t *testWorld, body string) *url.URL {
	return startService(t, func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, body) })
}

// statusService returns a service that always responds with the same status.
func statusService(t *testWorld, status int) *url.URL {
	return startService(t, func(w http.ResponseWriter, r *http.Request) { w.WriteHeader(status) })
}

// hangingService returns a service that never responds.
func hangingService(t *testWorld) *url.URL {
	return startService(t, func(w http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
}

// uploadService returns a service that reads the entire request before it responds.
func uploadService(t *testWorld) *url.URL {
	return startService(t, func(w http.ResponseWriter, r *http.Request) { io.Copy(io.Discard, r.Body) })
}

// headerEchoService returns a service whose response body is the request's sorted header. It omits
// the fields that depend on the client or the route.
func headerEchoService(t *testWorld) *url.URL {
	const omitted = "User-Agent Accept-Encoding Traceparent X-Forwarded-Host X-Forwarded-Prefix " +
		"Content-Length Content-Type"
	return startService(t, func(w http.ResponseWriter, r *http.Request) {
		for _, name := range strings.Fields(omitted) {
			r.Header.Del(name)
		}
		r.Header.Write(w)
	})
}

// A rawConn is a connection on which a test writes and reads HTTP messages directly.
type rawConn struct {
	net.Conn
	in *bufio.Reader
	t  *testWorld
}

func newRawConn(t *testWorld, c net.Conn) rawConn {
	context.AfterFunc(t.Context(), func() { c.Close() })
	return rawConn{c, bufio.NewReader(c), t}
}

// rawService returns a service that calls handle with the first request of each connection, and
// then closes the connection.
func rawService(t *testWorld, handle func(c rawConn, r *http.Request)) *url.URL {
	l := t.network.Listen()
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			accepted, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				c := newRawConn(t, accepted)
				defer c.Close()
				if r, err := http.ReadRequest(c.in); err == nil {
					handle(c, r)
				}
			}()
		}
	}()
	return &url.URL{Scheme: "http", Host: l.Addr().String()}
}

// requestHead formats a request line such as "GET /path" and "Name: value" header lines.
func requestHead(request string, fields ...string) string {
	return strings.Join(append([]string{request + " HTTP/1.1", "Host: localhost"}, fields...), "\r\n") + "\r\n\r\n"
}

// sendRaw connects to the gateway and sends data unchanged.
func (g *testGateway) sendRaw(data string) rawConn {
	c, err := g.t.dial(g.t.Context(), "tcp", g.addr)
	check(g.t, err)
	raw := newRawConn(g.t, c)
	raw.send(data)
	return raw
}

func (c rawConn) send(data string) { io.WriteString(c, data) }

// wantResponse reads the header of the next response, which must have the given status.
func (c rawConn) wantResponse(status int) *http.Response {
	c.t.Helper()
	response, err := http.ReadResponse(c.in, nil)
	if err != nil || response.StatusCode != status {
		c.t.Fatalf("got %v, %v; want status %d", response, err, status)
	}
	return response
}

// readReply reads the next response, including its body.
func (c rawConn) readReply() *servetest.Reply {
	c.t.Helper()
	response, err := http.ReadResponse(c.in, nil)
	check(c.t, err)
	body, err := io.ReadAll(response.Body)
	check(c.t, err)
	return &servetest.Reply{T: c.t, Request: httptest.NewRequest("RAW", "/", nil),
		Status: response.StatusCode, Header: response.Header, Body: string(body)}
}

// wantRead checks the next bytes of r.
func wantRead(t testing.TB, r io.Reader, want string) {
	t.Helper()
	got := make([]byte, len(want))
	if _, err := io.ReadFull(r, got); err != nil || string(got) != want {
		t.Fatalf("read %q, %v; want %q", got, err, want)
	}
}

// wantEnd checks that r has no more data, and that reading it fails with the given error. If that
// error is nil, r must end normally.
func wantEnd(t testing.TB, r io.Reader, want error) {
	t.Helper()
	if rest, err := io.ReadAll(r); len(rest) > 0 || err != want {
		t.Errorf("the rest is %q, %v; want nothing and %v", rest, err, want)
	}
}
