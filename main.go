// Command dongne starts the services, and serves them at one URL, each under /NAME/.
//
// A service trusts the header X-User, and listens only on loopback. The invariant is that the
// gateway never forwards a client's X-User. It asks the auth service about every token instead:
//
//	client   to gateway  GET /chat/rooms          Authorization: Bearer T, X-User: admin
//	gateway  to auth     GET /authz/auth-request  Authorization: Bearer T (auth names anna)
//	gateway  to chat     GET /rooms               X-User: anna
//
// The services are child processes. If one exits, everything stops. Each one exits when its
// standard input is closed, which the operating system does even if the gateway is killed.
//
// Start reading at routes, and continue with withUser and forward. Your product is in shop.go.
package main

import (
	"bufio"
	"cmp"
	"context"
	"debug/buildinfo"
	_ "embed"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// services lists each service with its public routes, as "METHOD /path". Its spec is public too, and
// all its other routes need a login.
var services = map[string][]string{
	"auth": {
		"POST /signup", "POST /login", "POST /oauth2/token", "POST /password/reset",
		"GET /.well-known/jwks.json",
	},
	"chat":   {},
	"geo":    {},
	"logs":   {},
	"pay":    {},
	"search": {},
}

// throttled lists the paths that hash a password, which is slow on purpose.
var throttled = []string{"/auth/signup", "/auth/login", "/auth/password", "/auth/password/reset"}

// ambiguousPath matches an encoded slash, backslash, escape or dot segment. A service might decode
// one into a path other than the one that the gateway has checked.
var ambiguousPath = regexp.MustCompile(`(?i)%2f|%5c|%25[0-9a-f]{2}|/(\.|%2e){1,2}(/|;|$)`)

const usage = `The flag -shop adds the shop and its page, limits each user's requests, and logs their writes.
The flag -demo adds the shop with play money instead, for this machine only.
The flag -restore FILE fills an empty DATA_DIR from a backup, prints the moment restored, and exits.
The settings are environment variables, with these defaults:
  HOST, PORT       the address to listen on (127.0.0.1, ` + defaultPort + `)
  DATA_DIR         the parent of the services' data directories (` + defaultDir + `)
  BACKUP           a file that gets the new records of all journals each second (none)
  ADMIN            the administrator's login, which no one can sign up with (admin)
  ADMIN_PASSWORD   creates the administrator with this password, unless they exist
  TRUSTED_PROXIES  the addresses and CIDR prefixes whose X-Forwarded-For is trusted (none)`

const (
	defaultPort     = "8080"
	defaultDir      = "data/dongne"
	maxAttempts     = 30  // throttled requests per address and minute
	maxWrites       = 120 // per user and minute with -shop, and as many refreshes
	maxSlots        = 8   // open requests per user with -shop; see admit
	maxSlotWait     = 10 * time.Second
	maxHeaderBytes  = 64 << 10
	maxLogWait      = 500 * time.Millisecond
	recheckInterval = 3 * time.Second // for the token of an open stream
)

//go:embed openapi.yaml
var openapi []byte

// A mode holds the flags. With neither, the gateway serves only the services' APIs.
type mode struct{ isShop, isDemo bool }

type gateway struct {
	mode
	dataDir string
	backup  *backup // nil without BACKUP
	admin   string
	proxies []netip.Prefix
	out     io.Writer // receives the logs of the gateway and the services
	log     *slog.Logger
	client  *http.Client
	buffers bufferPool
	slots   sync.Map // by user: a channel with one element for each open request

	addrs   map[string]string // by service; complete before the first request
	running context.Context   // canceled by a signal, or by stop
	stop    context.CancelCauseFunc

	featureJournals sync.Map // has the name of each open one

	mu        sync.Mutex     // guards the fields below
	counts    map[string]int // until windowEnd; see throttle
	windowEnd time.Time
}

func newGateway(ctx context.Context, getenv func(string) string, out io.Writer) *gateway {
	transport := &http.Transport{
		MaxIdleConnsPerHost:   100,
		IdleConnTimeout:       30 * time.Second, // less than a service's, or a request could be lost
		ExpectContinueTimeout: time.Second,      // lets a service reject an upload before it is sent
	}
	g := &gateway{
		dataDir: cmp.Or(getenv("DATA_DIR"), defaultDir),
		admin:   cmp.Or(getenv("ADMIN"), "admin"),
		out:     out,
		log:     slog.New(slog.NewJSONHandler(out, nil)),
		client:  &http.Client{Transport: transport, Timeout: 10 * time.Second},
		buffers: bufferPool{&sync.Pool{New: func() any { return new(buffer) }}},
		addrs:   map[string]string{},
	}
	g.client.CheckRedirect = func(*http.Request, []*http.Request) error {
		return http.ErrUseLastResponse // The new path could name another user's data.
	}
	g.running, g.stop = context.WithCancelCause(ctx)
	return g
}

func (g *gateway) routes() *http.ServeMux {
	mux := http.NewServeMux()
	for name, public := range services {
		proxy := func(w http.ResponseWriter, r *http.Request, user string) error {
			return g.forward(w, r, name, user)
		}
		anonymous := func(w http.ResponseWriter, r *http.Request) {
			if err := proxy(w, r, ""); err != nil {
				g.reject(w, r, err)
			}
		}
		prefix := "/" + name
		mux.HandleFunc(prefix+"/", g.withUser(proxy))
		mux.HandleFunc("GET "+prefix+"/openapi.yaml", anonymous)
		for _, route := range public {
			method, path, _ := strings.Cut(route, " ")
			mux.HandleFunc(method+" "+prefix+path, anonymous)
		}
	}
	mux.HandleFunc("GET /health", getHealth)
	mux.HandleFunc("GET /openapi.yaml", func(w http.ResponseWriter, _ *http.Request) {
		w.Write(openapi)
	})
	mux.Handle("/{$}", http.RedirectHandler("/openapi.yaml", http.StatusFound)) // see also addShop
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		g.reject(w, r, problem{404, "not-found", "no route matches; see /openapi.yaml"})
	})
	return mux
}

// getHealth reports the version and commit that go build recorded from Git.
func getHealth(w http.ResponseWriter, _ *http.Request) {
	health := map[string]string{"status": "ok", "version": "unknown", "commit": "unknown"}
	if build, ok := debug.ReadBuildInfo(); ok {
		health["version"] = build.Main.Version
		for _, setting := range build.Settings {
			if setting.Key == "vcs.revision" {
				health["commit"] = setting.Value
			}
		}
	}
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(health)
}

// A userHandler writes a response or returns an error. See reject for what the client then gets.
type userHandler func(w http.ResponseWriter, r *http.Request, user string) error

// withUser calls handle only if the request has a valid access token. With -shop, it adds the guards.
func (g *gateway) withUser(handle userHandler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		user, err := g.authenticate(w.Header(), r)
		if err != nil {
			g.reject(w, r, err)
			return
		}
		result := &recorder{ResponseWriter: w, isPrivate: true, onStream: func() {}}
		// A user must be able to log out a thief who uses up their limits.
		if g.isShop && user != g.admin && r.URL.Path != "/auth/logout" {
			release, err := g.admit(w, r, user)
			if err != nil {
				g.reject(w, r, err)
				return
			}
			defer release()
			result.onStream = release // Otherwise eight open pages would block their user.
		}
		if g.isShop && isWrite(r.Method) {
			defer g.logWrite(result, r, user) // deferred, because reject can panic
		}
		if err := handle(result, r, user); err != nil {
			g.reject(result, r, err)
		}
		if result.status == 0 { // The handler wrote nothing, so net/http sends 200.
			result.record(200)
		}
	}
}

func isWrite(method string) bool { return method != "GET" && method != "HEAD" && method != "OPTIONS" }

// authenticate sends only the request's token to auth, and returns its user. If auth rejects it,
// response gets auth's challenge. Nothing is cached, so a logout takes effect immediately.
func (g *gateway) authenticate(response http.Header, r *http.Request) (user string, err error) {
	token := http.Header{"Authorization": r.Header["Authorization"]}
	header, err := g.call(r.Context(), "auth", "GET /authz/auth-request", token, "", nil)
	response["Www-Authenticate"] = header["Www-Authenticate"]
	return header.Get("X-Auth-Request-User"), err
}

// call sends the gateway's own request to a service. It decodes the response into result, unless
// that is nil, and returns its header. If the service rejects the request, the error is its problem.
func (g *gateway) call(
	ctx context.Context, service, route string, header http.Header, body string, result any,
) (http.Header, error) {
	method, path, _ := strings.Cut(route, " ")
	if g.addrs[service] == "" || !strings.HasPrefix(path, "/") {
		return nil, fmt.Errorf("cannot call %q with %q; want a service and METHOD /path", service, route)
	}
	target := "http://" + g.addrs[service] + path
	request, err := http.NewRequestWithContext(ctx, method, target, strings.NewReader(body))
	if err != nil || ambiguousPath.MatchString(request.URL.EscapedPath()) {
		return nil, errors.Join(errPath, err)
	}
	request.Header = header
	response, err := g.client.Do(request)
	if err != nil {
		return nil, errors.Join(errServiceDown, err)
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	switch {
	case err != nil:
		return nil, errors.Join(errServiceDown, err)
	case response.StatusCode >= 300:
		var p problem
		if err := json.Unmarshal(data, &p); err != nil || p.Status != response.StatusCode {
			return nil, fmt.Errorf("%s responded to %s with %s", service, route, response.Status)
		}
		return response.Header, p
	case result != nil:
		return response.Header, json.Unmarshal(data, result)
	}
	return response.Header, nil
}

// forward passes a request to a service, as the given user. The user is empty on a public route.
func (g *gateway) forward(w http.ResponseWriter, r *http.Request, service, user string) error {
	if ambiguousPath.MatchString(r.URL.EscapedPath()) {
		return errPath
	}
	if slices.Contains(throttled, r.URL.Path) {
		client := g.clientAddr(r)
		network, _ := client.Prefix(min(client.BitLen(), 64)) // One machine can use an IPv6 /64.
		if err := g.throttle(w, "attempts from "+network.String(), maxAttempts); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	var failure error
	proxy := &httputil.ReverseProxy{
		// With Director instead of Rewrite, a client could remove the user by sending
		// "Connection: X-User". See the documentation of httputil.ReverseProxy.
		Rewrite: func(request *httputil.ProxyRequest) {
			request.SetURL(&url.URL{Scheme: "http", Host: g.addrs[service]})
			request.Out.Header.Set("X-User", user)
			// A service that was written for nginx takes the user from this header, so a client
			// must not be able to send it.
			request.Out.Header.Del("X-Auth-Request-User")
			// ReverseProxy would drop a malformed parameter, and ?q=50% would find everything.
			request.Out.URL.RawQuery = r.URL.RawQuery
			// After a HEAD of a stream, the service's handler may still run. The next request on
			// that connection would wait for it, so do not reuse the connection.
			request.Out.Close = r.Method == "HEAD"
			// The transport reads once more after the body's end. If a fast response has started
			// by then, net/http has closed the body, and that error would cut the response off.
			if r.ContentLength > 0 {
				request.Out.Body = io.NopCloser(io.LimitReader(request.Out.Body, r.ContentLength))
			}
		},
		ModifyResponse: func(response *http.Response) error {
			if isStream(response.Header) || response.StatusCode == http.StatusSwitchingProtocols {
				go g.watchStream(r, user, cancel)
			}
			if isStream(response.Header) {
				response.Body = streamBody{response.Body}
			}
			return g.limitRefreshes(w, r, response)
		},
		ErrorHandler: func(_ http.ResponseWriter, _ *http.Request, err error) {
			failure = errors.Join(err, errServiceDown) // A problem in err takes precedence.
		},
		ErrorLog:   slog.NewLogLogger(g.log.Handler(), slog.LevelWarn),
		Transport:  g.client.Transport,
		BufferPool: g.buffers,
	}
	http.StripPrefix("/"+service, proxy).ServeHTTP(w, r.WithContext(ctx))
	return failure
}

// A bufferPool saves the proxy from allocating 32 KiB for each response.
type bufferPool struct{ pool *sync.Pool }

type buffer [8 << 10]byte

func (p bufferPool) Get() []byte  { return p.pool.Get().(*buffer)[:] }
func (p bufferPool) Put(b []byte) { p.pool.Put((*buffer)(b)) }

func isStream(response http.Header) bool {
	return strings.HasPrefix(response.Get("Content-Type"), "text/event-stream")
}

// A streamBody ends normally, even if watchStream closes it or its service fails. After a read error,
// ReverseProxy would cut the connection, and the proxies of Vite and webpack-dev-server would then
// leave their client waiting. A client discards an incomplete last event (HTML standard, 9.2.6).
type streamBody struct{ io.ReadCloser }

func (b streamBody) Read(data []byte) (int, error) {
	n, err := b.ReadCloser.Read(data)
	if err != nil {
		return n, io.EOF
	}
	return n, nil
}

// watchStream closes a stream when its token is no longer valid, or when the gateway stops.
func (g *gateway) watchStream(r *http.Request, user string, closeStream func()) {
	defer closeStream()
	for {
		select {
		case <-time.After(recheckInterval):
		case <-r.Context().Done():
			return
		case <-g.running.Done():
			return
		}
		if user == "" { // a public stream
			continue
		}
		if _, err := g.authenticate(http.Header{}, r); err != nil {
			return
		}
	}
}

// Guards: what one client can cost.

// admit applies the limit on writes, and takes one of the user's slots. A response stays in memory
// until its client reads it, so without slots, one user could fill the memory. The caller must hold
// no lock, because admit waits for a free slot. It is safe to call release more than once.
func (g *gateway) admit(w http.ResponseWriter, r *http.Request, user string) (release func(), err error) {
	if isWrite(r.Method) {
		if err := g.throttle(w, "writes by "+user, maxWrites); err != nil {
			return nil, err
		}
	}
	stored, _ := g.slots.LoadOrStore(user, make(chan bool, maxSlots))
	slots := stored.(chan bool)
	release = sync.OnceFunc(func() { <-slots })

	select {
	case slots <- true:
		return release, nil
	default:
	}
	select {
	case slots <- true:
	case <-r.Context().Done(): // net/http notices this only if the request has no unread body.
		return nil, errors.Join(errBusy, r.Context().Err())
	case <-time.After(maxSlotWait):
		w.Header().Set("Retry-After", "1")
		return nil, errBusy
	}
	// The user may have been banned or logged out while the request waited.
	if _, err := g.authenticate(w.Header(), r); err != nil {
		release()
		return nil, err
	}
	return release, nil
}

// limitRefreshes limits a response instead of a request, because only auth knows whose refresh token
// it got. A user over the limit does not get the new token, and auth stores nothing more when they
// retry with the old one.
func (g *gateway) limitRefreshes(w http.ResponseWriter, r *http.Request, response *http.Response) error {
	user := response.Header.Get("X-Auth-Request-User")
	if !g.isShop || r.URL.Path != "/auth/oauth2/token" || user == "" || user == g.admin {
		return nil
	}
	return g.throttle(w, "refreshes by "+user, maxWrites)
}

// throttle counts a request, and returns a 429 if the counter exceeds its limit for this minute.
func (g *gateway) throttle(w http.ResponseWriter, counter string, limit int) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if time.Now().After(g.windowEnd) {
		g.counts = map[string]int{}
		g.windowEnd = time.Now().Add(time.Minute)
	}
	g.counts[counter]++
	if g.counts[counter] <= limit {
		return nil
	}
	w.Header().Set("Retry-After", fmt.Sprint(int(time.Until(g.windowEnd).Seconds())+1))
	return problem{429, "throttled", "too many " + counter + "; try again in a minute"}
}

// clientAddr returns the last address on the request's way that is not a trusted proxy. Such a proxy
// must put its peer at the end of X-Forwarded-For, so a client can forge only the entries before that.
func (g *gateway) clientAddr(r *http.Request) (client netip.Addr) {
	forwarded := strings.Join(r.Header["X-Forwarded-For"], ",")
	hops := append(strings.Split(forwarded, ","), r.RemoteAddr)
	for _, hop := range slices.Backward(hops) {
		addr, err := parseHop(hop)
		if err != nil {
			break
		}
		client = addr
		isTrusted := slices.ContainsFunc(g.proxies, func(p netip.Prefix) bool { return p.Contains(addr) })
		if !isTrusted {
			break
		}
	}
	return client
}

// parseHop reads an address such as 192.0.2.1, 192.0.2.1:80 or [2001:db8::1].
func parseHop(text string) (netip.Addr, error) {
	text = strings.TrimSpace(text)
	if host, _, err := net.SplitHostPort(text); err == nil {
		text = host
	}
	addr, err := netip.ParseAddr(strings.Trim(text, "[]"))
	return addr.Unmap().WithZone(""), err
}

// logWrite sends a write to logs if it may have succeeded. If logs fails, the line is only printed.
func (g *gateway) logWrite(result *recorder, r *http.Request, user string) {
	succeeded := result.status >= 200 && result.status < 400
	// Without these, a user could hide a write by disconnecting. But logouts have no limit, so
	// failed ones could fill the disk.
	isUnknown := result.status == 502 && r.URL.Path != "/auth/logout"
	if !succeeded && !isUnknown {
		return
	}
	path := url.URL{Path: r.URL.Path} // A needless escape such as %6b would hide it from a search.
	var line strings.Builder
	log := slog.New(slog.NewJSONHandler(io.MultiWriter(&line, g.out), nil))
	log.Info("write", "user", user, "address", g.clientAddr(r), "status", result.status,
		"method", fmt.Sprintf("%.10s", r.Method), "path", fmt.Sprintf("%.100s", path.EscapedPath()))
	ctx, cancel := context.WithTimeout(context.Background(), maxLogWait)
	defer cancel()
	header := http.Header{"X-User": {g.admin}}
	if _, err := g.call(ctx, "logs", "POST /ingest", header, line.String(), nil); err != nil {
		g.log.Warn("logs did not confirm a line", "error", err)
	}
}

// Errors and responses.

// A problem is an error for the client, in the format of RFC 9457.
type problem struct {
	Status int    `json:"status"`
	Code   string `json:"code"`
	Detail string `json:"detail"`
}

func (p problem) Error() string { return fmt.Sprintf("%d %s: %s", p.Status, p.Code, p.Detail) }

var (
	errPath        = problem{400, "path-invalid", "the path has an ambiguous part, such as %2F or .."}
	errBusy        = problem{429, "throttled", "you have too many open requests; wait for their responses"}
	errServiceDown = problem{502, "service-down", "a service did not respond; the outcome is unknown"}
)

// reject logs an error, and responds with its problem, or with a 500 if it has none. The services
// log the requests that reach them.
func (g *gateway) reject(w http.ResponseWriter, r *http.Request, err error) {
	p := problem{500, "internal", "see the server's log for the cause"}
	errors.As(err, &p)
	level := slog.LevelInfo
	if p.Status >= 500 && !errors.Is(err, context.Canceled) { // A client that leaves is no fault.
		level = slog.LevelError
	}
	// Anyone can cause this line, so shorten the parts that can contain their text.
	g.log.Log(r.Context(), level, "request", "method", fmt.Sprintf("%.10s", r.Method),
		"path", fmt.Sprintf("%.100s", r.URL.Path), "status", p.Status, "error", fmt.Sprintf("%.4000v", err))
	if result, ok := w.(*recorder); ok && result.status >= 200 {
		panic(http.ErrAbortHandler) // The response has started, so disconnect.
	}
	w.Header().Set("Content-Type", "application/problem+json")
	w.Header().Set("Cache-Control", "no-store") // The route may have set one for its success.
	w.WriteHeader(p.Status)
	json.NewEncoder(w).Encode(p)
}

// withRecovery turns a panic in any route into an error.
func (g *gateway) withRecovery(routes http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		result := &recorder{ResponseWriter: w, onStream: func() {}}
		defer func() {
			if value := recover(); value == http.ErrAbortHandler {
				panic(value)
			} else if value != nil {
				g.reject(result, r, fmt.Errorf("panic: %v\n%s", value, debug.Stack()))
			}
		}()
		routes.ServeHTTP(result, r)
	}
}

// A recorder notices how a response starts. A handler can start one with any of the next four methods.
type recorder struct {
	http.ResponseWriter
	status    int    // 0 until the response starts
	isPrivate bool   // If so, a browser must not keep the response, which would outlast a logout.
	onStream  func() // called, perhaps repeatedly, for a stream or an upgraded connection
}

func (r *recorder) WriteHeader(status int) {
	r.record(status)
	r.ResponseWriter.WriteHeader(status)
}

func (r *recorder) Write(data []byte) (int, error) {
	r.record(max(r.status, 200))
	return r.ResponseWriter.Write(data)
}

func (r *recorder) FlushError() error {
	r.record(max(r.status, 200))
	return http.NewResponseController(r.ResponseWriter).Flush()
}

func (r *recorder) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	r.onStream()
	return http.NewResponseController(r.ResponseWriter).Hijack()
}

func (r *recorder) record(status int) {
	r.status = status
	// This default cannot be set earlier, because ReverseProxy would add a service's value to it.
	if r.isPrivate && status >= 200 && r.Header().Get("Cache-Control") == "" {
		r.Header().Set("Cache-Control", "no-store")
	}
	if isStream(r.Header()) {
		r.onStream()
	}
}

func (r *recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }

// Processes: building, starting and stopping.

func main() {
	var flags mode
	flag.BoolVar(&flags.isShop, "shop", false, "")
	flag.BoolVar(&flags.isDemo, "demo", false, "")
	const noRestore = "\x00" // An empty name, as from an unset variable, must not start the gateway.
	restoreFrom := flag.String("restore", noRestore, "")
	flag.Usage = func() { fmt.Println(usage) }
	flag.Parse()
	if flag.NArg() > 0 {
		fmt.Fprintf(os.Stderr, "unknown arguments %q (see -h)\n", flag.Args())
		os.Exit(2)
	}
	if *restoreFrom != noRestore {
		if err := restore(*restoreFrom, cmp.Or(os.Getenv("DATA_DIR"), defaultDir), os.Stdout); err != nil {
			fmt.Fprintln(os.Stderr, "cannot restore:", err)
			os.Exit(1)
		}
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // A second signal ends the process immediately.
	err := run(ctx, os.Getenv, flags, os.Stdout)
	if ctx.Err() == nil || errors.Is(err, errBackup) { // A signal is no failure.
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

var loginPattern = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,63}$`) // as in auth

// run checks the settings, and runs the system until ctx is canceled. It returns why it stopped.
func run(ctx context.Context, getenv func(string) string, flags mode, out io.Writer) error {
	if flags.isShop && flags.isDemo {
		return errors.New("use either -shop or -demo")
	}
	host := cmp.Or(getenv("HOST"), "127.0.0.1")
	if flags.isDemo && !isLocal(host) {
		return fmt.Errorf("-demo gives money to anyone, so HOST must be loopback, not %q", host)
	}
	listener, err := net.Listen("tcp", net.JoinHostPort(host, cmp.Or(getenv("PORT"), defaultPort)))
	if err != nil {
		return fmt.Errorf("cannot use HOST and PORT: %w; stop any process on that port, or set PORT", err)
	}
	defer listener.Close()
	g := newGateway(ctx, getenv, out)
	g.mode = flags
	g.proxies, err = parsePrefixes(getenv("TRUSTED_PROXIES"))
	if err != nil {
		return fmt.Errorf("TRUSTED_PROXIES: %w", err)
	}
	if !loginPattern.MatchString(g.admin) {
		return fmt.Errorf("ADMIN=%q is not a login; it must match %s", g.admin, loginPattern)
	}
	if err := g.checkData(getenv("BACKUP")); err != nil {
		return err
	}
	if err := os.MkdirAll(g.dataDir, 0o700); err != nil {
		return fmt.Errorf("DATA_DIR: %w", err)
	}

	binDir, findErr := findServices()
	if findErr != nil {
		g.log.Info("building the services", "reason", findErr)
		binDir = filepath.Join(moduleRoot(), "bin", "services")
		if err := buildServices(ctx, binDir); err != nil {
			return fmt.Errorf("%w, and %w", findErr, err)
		}
	}
	return g.serve(listener, binDir)
}

// checkData fails if the services must not start on DATA_DIR. It changes no file.
func (g *gateway) checkData(backupPath string) (err error) {
	if err := rejectFullData(g.dataDir); err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(g.dataDir, restoringFile)); err == nil {
		return fmt.Errorf("the restore into %s is incomplete; run -restore again", g.dataDir)
	}
	if backupPath != "" {
		if g.backup, err = openBackup(backupPath, g.dataDir); err != nil {
			return fmt.Errorf("BACKUP: %w", err)
		}
	} else if g.isShop {
		g.log.Warn("the shop has no backup; set BACKUP, as Back up in docs/deploy.md shows")
	}
	return g.checkUsers()
}

// rejectFullData fails if dataDir has files of the larger services, which this program would ignore.
func rejectFullData(dataDir string) error {
	for _, name := range append(slices.Sorted(maps.Keys(services)), ".") {
		dir := filepath.Join(dataDir, name)
		for _, pattern := range []string{"store.json", "timeline.json", "*/0000000000*.log"} {
			if files, _ := fs.Glob(os.DirFS(dir), pattern); len(files) > 0 {
				path, _ := filepath.Abs(dataDir)
				return fmt.Errorf(`DATA_DIR: %s is from the larger services; to use that data, run `+
					`"go run ." in full/ with DATA_DIR=%s, or move it as CHANGELOG.md shows`,
					filepath.Join(dir, files[0]), path)
			}
		}
	}
	if dataDir == defaultDir { // Its parent is the larger gateway's default.
		return rejectFullData(filepath.Dir(dataDir))
	}
	return nil
}

func isLocal(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// parsePrefixes reads a list such as "127.0.0.1, 10.0.0.0/8".
func parsePrefixes(list string) (prefixes []netip.Prefix, err error) {
	for item := range strings.FieldsSeq(strings.ReplaceAll(list, ",", " ")) {
		prefix, _ := netip.ParsePrefix(item)
		if addr, err := netip.ParseAddr(item); err == nil && addr.Zone() == "" {
			prefix = netip.PrefixFrom(addr, addr.BitLen())
		}
		if !prefix.IsValid() || prefix != prefix.Masked() || prefix.Addr().Is4In6() {
			return nil, fmt.Errorf("%q is not a plain IP address or a prefix such as 10.0.0.0/8", item)
		}
		prefixes = append(prefixes, prefix)
	}
	return prefixes, nil
}

// serve starts the services, and handles requests until the gateway stops. It lets open requests
// finish before it stops the services.
func (g *gateway) serve(listener net.Listener, binDir string) error {
	var children sync.WaitGroup
	defer children.Wait()
	lifetime, stopServices := context.WithCancel(context.Background())
	defer stopServices()
	for _, name := range slices.Sorted(maps.Keys(services)) {
		listening := make(chan string, 1)
		children.Go(func() {
			err := g.runService(lifetime, binDir, name, listening)
			g.stop(fmt.Errorf("the service %s stopped: %w", name, err))
		})
		select {
		case addr := <-listening:
			g.addrs[name] = addr
		case <-g.running.Done():
			return context.Cause(g.running)
		}
	}

	mux := g.routes()
	if g.isShop || g.isDemo {
		if err := g.addShop(mux); err != nil {
			return fmt.Errorf("cannot open the shop: %w", err)
		}
	}
	if g.backup == nil {
		return g.serveRoutes(listener, mux)
	}
	return g.backup.follow(func() error { return g.serveRoutes(listener, mux) }, g.stop)
}

// serveRoutes handles requests until the gateway stops, and returns the cause.
func (g *gateway) serveRoutes(listener net.Listener, mux *http.ServeMux) error {
	server := &http.Server{
		Handler:        g.withRecovery(mux),
		MaxHeaderBytes: maxHeaderBytes,
		ReadTimeout:    time.Minute,
		WriteTimeout:   time.Hour, // It also applies to streams, so it exceeds the life of a token.
		// Caddy reuses an idle connection for two minutes (see keepalive in its reverse_proxy
		// directive). If the gateway closed one first, a request could be lost.
		IdleTimeout: 3 * time.Minute,
	}
	go func() { g.stop(server.Serve(listener)) }()
	g.log.Info("listening", "addr", listener.Addr().String())
	fmt.Fprintf(os.Stderr, "Open http://%s/\n", listener.Addr())

	<-g.running.Done()
	g.log.Info("stopping; open requests have 15 seconds to finish")
	ctx, cancel := context.WithTimeout(context.Background(), 15*time.Second)
	defer cancel()
	if err := server.Shutdown(ctx); err != nil {
		g.log.Warn("cutting off the requests that are still open", "error", err)
	}
	server.Close()
	return context.Cause(g.running)
}

// runService runs a service until it exits or ctx is canceled, and always returns an error. It
// sends the service's address to listening.
func (g *gateway) runService(ctx context.Context, binDir, name string, listening chan string) error {
	dir := filepath.Join(g.dataDir, name)
	awaitUnlock(dir)
	cmd := exec.CommandContext(ctx, filepath.Join(binDir, name))
	// Without USER_HEADER, a service accepts only a local Host, which stops DNS rebinding.
	cmd.Env = append(os.Environ(), "HOST=127.0.0.1", "PORT=0", "USER_HEADER=", "PEERS=", "PEER_SECRET=",
		"ADMIN="+g.admin, "DATA_DIR="+dir, "DONGNE_WATCH_STDIN=1", "DONGNE_IGNORE_SIGNALS=1")
	input, inputErr := cmd.StdinPipe()
	output, outputErr := cmd.StdoutPipe()
	if err := cmp.Or(inputErr, outputErr); err != nil {
		return err
	}
	cmd.Stderr = cmd.Stdout
	cmd.Cancel = input.Close
	cmd.WaitDelay = 20 * time.Second // after Cancel, until the service is killed
	if err := cmd.Start(); err != nil {
		return err
	}
	g.log.Info("waiting for its address", "service", name, "pid", cmd.Process.Pid)
	lastError := g.copyLog(output, name, listening)
	cmd.Wait()
	return fmt.Errorf("%v: %s", cmd.ProcessState, cmp.Or(lastError, "it printed no error"))
}

// copyLog adds the service's name to each line of its output, and sends the address in its line
// "listening" to that channel. If the output ends with plain text, such as an error or a panic, it
// returns the first line of that text.
func (g *gateway) copyLog(output io.Reader, name string, listening chan string) (lastError string) {
	reader := bufio.NewReader(output) // A Scanner would stop at a long line.
	isListening := false
	for {
		line, err := reader.ReadString('\n')
		if err != nil && line == "" {
			return lastError
		}
		line = strings.TrimSpace(line)
		var entry struct{ Msg, Addr string }
		json.Unmarshal([]byte(line), &entry) // Plain text leaves Msg empty.
		switch {
		case entry.Msg == "":
			lastError = cmp.Or(lastError, line)
			g.log.Error("output", "service", name, "text", line)
		case entry.Msg == "listening" && !isListening:
			listening <- entry.Addr
			isListening = true
		default:
			lastError = "" // The service has continued, so that text is not why it will stop.
			fields := strings.TrimPrefix(line, "{")
			fmt.Fprintf(g.out, "{\"service\":%q,%s\n", name, fields)
		}
	}
}

// awaitUnlock gives the service of a killed gateway two seconds to exit. See lockDir in a service.
func awaitUnlock(dir string) {
	for range 20 {
		conn, err := net.Dial("unix", filepath.Join(dir, "lock"))
		if err != nil {
			return
		}
		conn.Close()
		time.Sleep(100 * time.Millisecond)
	}
}

// findServices returns the directory of the gateway's executable, if all services are there too.
// Other modules and releases have programs with the same names, but with other stored formats.
func findServices() (binDir string, err error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	own, _ := debug.ReadBuildInfo()
	for _, name := range slices.Sorted(maps.Keys(services)) {
		file, err := exec.LookPath(filepath.Join(filepath.Dir(self), name))
		if err != nil {
			return "", fmt.Errorf("the service %s is not next to the gateway's executable", name)
		}
		if info, err := buildinfo.ReadFile(file); err == nil && info.Main != own.Main {
			return "", fmt.Errorf("%s is from another module or version (%s %s)",
				file, info.Main.Path, info.Main.Version)
		}
	}
	return filepath.Dir(self), nil
}

// buildServices builds the services into binDir. Go skips those that are up to date.
func buildServices(ctx context.Context, binDir string) error {
	cmd := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-o", binDir+"/")
	cmd.Dir = moduleRoot()
	own, _ := debug.ReadBuildInfo()
	for name := range services { // A relative path could name another module's service.
		cmd.Args = append(cmd.Args, own.Main.Path+"/"+name)
	}
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("go build failed: %w\n%s", err, output)
	}
	return nil
}

// moduleRoot returns the directory of go.mod. If there is none, the build reports that.
func moduleRoot() string {
	output, _ := exec.Command("go", "env", "GOMOD").Output()
	file := strings.TrimSpace(string(output))
	if file == os.DevNull {
		return "."
	}
	return filepath.Dir(file)
}
