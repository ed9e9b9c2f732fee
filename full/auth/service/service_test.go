package service

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"dongne/full/auth/api"
	"dongne/full/auth/node"
	"dongne/full/internal/serve"
	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sse"
	_ "dongne/full/internal/testutil/testenv" // ignores exported settings
	"dongne/full/internal/testutil/testnet"
	"dongne/full/internal/testutil/testwait"
)

const (
	testPassword  = "five grey herons wade"
	otherPassword = "nine loud magpies sing"
	clientSecret  = "a client's secret of thirty-two bytes"
)

// A testServer runs auth in this process, on a file log. Its embedded client has no credentials.
type testServer struct {
	servetest.Client
	env          map[string]string
	adjustConfig func(*node.Config) // optional; takes effect at the next call of open
	clockStart   time.Time          // the fake clock starts here, and moves only with advance
	elapsedNanos atomic.Int64
	node         *node.Node
	front        *httptest.Server
	logs         bytes.Buffer // read it only while the service is stopped
	stop         func()

	mu      sync.RWMutex // held for reading by every request
	handler http.Handler // nil while the service is down; guarded by mu
}

// startAuth starts a service that stops when the test ends. The arguments after t are pairs of
// setting name and value. The service has the users ana and bo, the administrator root, and the
// client mailer.
func startAuth(t *testing.T, env ...string) *testServer {
	t.Helper()
	return startAuthOn(t, httptest.NewServer, env...)
}

// startVirtualAuth is like startAuth, but uses an in-memory network, as a synctest bubble requires.
func startVirtualAuth(t *testing.T, env ...string) *testServer {
	t.Helper()
	return startAuthOn(t, func(handler http.Handler) *httptest.Server {
		var network testnet.Network
		server := &httptest.Server{Listener: network.Listen(), Config: &http.Server{Handler: handler}}
		server.Start()
		server.Client().Transport = &http.Transport{DialContext: network.Dial}
		return server
	}, env...)
}

func startAuthOn(t *testing.T, newServer func(http.Handler) *httptest.Server, env ...string) *testServer {
	t.Helper()
	seed := fmt.Sprintf(`[{"login":"ana","password":%q,"name":"Ana"},
		{"login":"bo","password":%[1]q,"email":"bo@example.com"},
		{"login":"root","password":%[1]q,"groups":["admin","pay:write"]}]`, testPassword)
	a := &testServer{clockStart: time.Now(), env: map[string]string{
		"DATA_DIR":        t.TempDir(),
		"DEMO":            "true",
		"TRUSTED_PROXIES": "127.0.0.1",
		"CLIENTS":         "mailer:" + clientSecret + ":introspect mail",
		"SEED":            seed,
	}}
	for i := 0; i < len(env); i += 2 {
		a.env[env[i]] = env[i+1]
	}
	a.front = newServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		a.mu.RLock()
		defer a.mu.RUnlock()
		if a.handler == nil {
			panic(http.ErrAbortHandler) // simulate a server that is down
		}
		a.handler.ServeHTTP(w, r)
	}))
	a.Client = servetest.NewClient(t, a.front.URL).With("X-Forwarded-For", "192.0.2.1")
	a.HTTP.Transport, a.Check = a.front.Client().Transport, checkError
	if a.env["ISSUER"] == "" {
		a.env["ISSUER"] = a.URL
	}
	t.Cleanup(a.front.Close)
	a.open()
	t.Cleanup(func() { a.stop() })
	return a
}

func (a *testServer) now() time.Time          { return a.clockStart.Add(time.Duration(a.elapsedNanos.Load())) }
func (a *testServer) advance(d time.Duration) { a.elapsedNanos.Add(int64(d)) }

// open starts the service with its current settings, at its existing URL.
func (a *testServer) open() {
	a.T.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	config, proxies, err := configure(a.env)
	if err != nil {
		a.T.Fatal(err)
	}
	config.Now = a.now
	config.Hasher.Rounds = 10 // cheap hashes and small keys keep the tests fast
	config.RSAKeyBits = 1024
	config.WriteTimeout = testwait.Timeout
	config.Logger = slog.New(slog.NewTextHandler(a.T.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	if a.adjustConfig != nil {
		a.adjustConfig(&config)
	}
	a.node = must(node.Open(ctx, config))
	testwait.Eventually(a.T, "the verifier is ready", func() bool { return a.node.Verifier().Ready() == nil })
	service := Describe(nil, a.node, config, proxies)
	service.Verifier = retryingVerifier{a.node.Verifier()}
	// Only the node is a demo, because the tests pose as proxies and as clients on other machines.
	public := maps.Clone(a.env)
	delete(public, "DEMO")
	server := must(serve.New(ctx, getenv(public), &a.logs, service))
	a.setHandler(servetest.Record(a.T, "auth", server))
	a.stop = func() {
		cancel()
		a.front.CloseClientConnections()
		a.HTTP.CloseIdleConnections() // the next request must not reuse a closed connection
		a.setHandler(nil)
		if err := a.node.Close(); err != nil {
			a.T.Errorf("close: %v", err)
		}
		a.stop = func() {}
	}
}

func (a *testServer) restart() {
	a.stop()
	a.open()
}

// getenv returns an environment with the given values, and with the settings that auth requires.
func getenv(values map[string]string) func(string) string {
	required := map[string]string{"SEED": "[]"}
	if values["DEMO"] != "true" {
		required["AUTH_KEY"] = "a key of thirty-two bytes or more"
	}
	return serve.Env(Vars, func(name string) string { return cmp.Or(values[name], required[name]) })
}

func configure(values map[string]string) (node.Config, api.Proxies, error) {
	return ReadConfig(getenv(values), io.Discard)
}

// setHandler waits for running requests to finish, and then replaces the handler.
func (a *testServer) setHandler(handler http.Handler) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.handler = handler
}

// A tokenResponse is the response to a login or a refresh.
type tokenResponse struct {
	Access  string `json:"access_token"`
	Refresh string `json:"refresh_token"`
	Type    string `json:"token_type"`
	Expires int    `json:"expires_in"`
	Scope   string `json:"scope"`
	Session string `json:"session"`
	User    string `json:"user"`
	ID      string `json:"id_token"`
}

type object = map[string]any

type pageOf[T any] struct {
	Items []T
	Next  string
	Seq   uint64
	Reset bool
}

type reply = *servetest.Reply

// checkError checks that an error response has a problem code or an OAuth error code, and that a
// 401 response has a WWW-Authenticate header.
func checkError(r reply) {
	if r.Status == 401 && r.Header.Get("WWW-Authenticate") == "" {
		r.T.Errorf("%v: no WWW-Authenticate", r)
	}
	isPage := strings.HasPrefix(r.Header.Get("Content-Type"), "text/html")
	if r.Status >= 400 && r.Body != "" && !isPage && errorCode(r) == "" {
		r.T.Errorf("%v: neither a problem nor an OAuth error", r)
	}
}

// errorCode returns the code of a problem or of an OAuth error, or "".
func errorCode(r reply) string {
	if r.Status >= 400 && r.Header.Get("Content-Type") == "application/json" {
		return servetest.Decode[struct{ Error string }](r).Error
	}
	return r.Code()
}

// wantOAuthError checks that a response is the OAuth error with the given code (RFC 6749, section
// 5.2), and that it has the HTTP status for that code.
func wantOAuthError(r reply, code string) {
	r.T.Helper()
	status := 400
	if code == "invalid_client" {
		status = 401
	}
	r.WantProblem(status, "").WantText(`"error":"` + code + `"`)
}

// decode returns the body of a response with status 200.
func decode[T any](r reply) T {
	r.T.Helper()
	return servetest.Decode[T](r.Want(200))
}

// created returns the body of a response with status 201.
func created[T any](r reply) T {
	r.T.Helper()
	return servetest.Decode[T](r.Want(201))
}

var decodeTokens = decode[tokenResponse]

// must is for setup that is not expected to fail.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// clientOf logs a user in, and returns a client with their access token.
func (a *testServer) clientOf(login string) servetest.Client { return a.Bearer(a.logIn(login).Access) }

func (a *testServer) logIn(login string) tokenResponse {
	a.T.Helper()
	a.advance(time.Millisecond) // sessions are listed by creation time, so give each a distinct one
	return decodeTokens(a.tryLogIn(login, testPassword))
}

func (a *testServer) tryLogIn(login, password string) reply {
	return a.Post("/login", object{"login": login, "password": password})
}

func (a *testServer) signUp(login string) reply {
	return a.Post("/signup", object{"login": login, "password": testPassword})
}

// form returns a form with pairs of name and value.
func form(pairs ...string) url.Values {
	values := url.Values{}
	for pair := range slices.Chunk(pairs, 2) {
		values.Set(pair[0], pair[1])
	}
	return values
}

// grant calls the token endpoint. The fields are pairs of name and value.
func (a *testServer) grant(grantType string, fields ...string) reply {
	return a.Post("/oauth2/token", form(append(fields, "grant_type", grantType)...))
}

func (a *testServer) refresh(token string, fields ...string) reply {
	return a.grant("refresh_token", append(fields, "refresh_token", token)...)
}

// serviceToken returns a service token for a client whose secret is clientSecret.
func (a *testServer) serviceToken(client, scope string) string {
	response := a.grant("client_credentials",
		"client_id", client, "client_secret", clientSecret, "scope", scope)
	return decodeTokens(response).Access
}

func (a *testServer) revoke(token string) reply {
	return a.Post("/oauth2/revoke", form("token", token))
}

// wantRejected checks that an access token or an API key is no longer valid.
func (a *testServer) wantRejected(token string) {
	a.T.Helper()
	a.Bearer(token).Get("/userinfo").WantProblem(401, "token-invalid")
}

// nextNamedEvent returns the next event with the given name, and skips all other events.
func nextNamedEvent(stream *servetest.Stream, name string) sse.Event {
	for {
		if e := stream.Next(); e.Name == name {
			return e
		}
	}
}

// An invalid value prevents the start. The error names the setting, but does not contain a secret.
func TestInvalidSettingIsReportedWithoutSecrets(t *testing.T) {
	seed := func(extraField string) string {
		return `[{"login":"k","password":"` + testPassword + `",` + extraField + `}]`
	}
	// The table maps a setting to invalid values. Every secret in those values is clientSecret or
	// starts with "secret,", so the check below can search the error for both.
	for name, values := range map[string][]string{
		"PORT":          {"x"},
		"STORE":         {"paper"},
		"TOKEN_ALG":     {"none", "HS256"},
		"KEY_CACHE":     {"0s", "soon"},
		"SIGNUP":        {"maybe"},
		"PASSWORD_MIN":  {"7"},
		"PHONE_COUNTRY": {"KR"},
		"MESSAGES_URL":  {"sms"},
		"AUTH_KEY":      {"secret, too short"},
		"LOGIN_URL":     {"/login"},
		"NAME_KEPT":     {"-1h"},
		"PROVIDERS":     {"[1]"},
		"ISSUER":        {"auth", "ftp://auth", "http://auth?x=1"},
		"MAIL":          {"smtp://u:secret, with a space@mail.example.com", "mail.example.com"},
		"PEPPERS":       {"secret, without an id", "p:" + clientSecret + ",p:" + clientSecret, "p:secret,"},
		"CLIENTS": {"mailer:secret, too short:mail", "mailer", ":" + clientSecret + ":mail",
			"a:" + clientSecret + ":x,a:" + clientSecret + ":y", `a:` + clientSecret + `:"`},
		"SEED": {"{}", `[{"login":"a","secret":"b"}]`, `[{"login":"a","password":"secret,"}]`,
			seed(`"groups":["two words"]`), seed(`"email":"nowhere"`)},
	} {
		for _, value := range values {
			_, _, err := configure(map[string]string{name: value})
			text := fmt.Sprint(err)
			if !strings.HasPrefix(text, name) || strings.Contains(text, "secret,") ||
				strings.Contains(text, clientSecret) {
				t.Errorf("%s=%q: got error %v, want one that starts with the name and has no secret",
					name, value, err)
			}
		}
	}
	c, _, err := configure(map[string]string{
		"PEPPERS": "new:" + clientSecret + ",old:another " + clientSecret,
		"CLIENTS": "a:" + clientSecret + ":x y,b:" + clientSecret + ":",
		"ISSUER":  "https://dongne.example/auth/",
	})
	if err != nil || c.Hasher.Pepper != "new" || len(c.Hasher.Peppers) != 2 || len(c.Clients) != 2 ||
		c.Issuer != "https://dongne.example/auth" {
		t.Errorf("configure with valid settings = %+v, %v; "+
			"want two peppers, two clients and the trimmed issuer", c, err)
	}
}

func TestFailedWriteReportsCause(t *testing.T) {
	for cause, want := range map[error]string{
		sharedlog.ErrFull:    "507 store-full: the store is full",
		sharedlog.ErrStopped: "503 store-unavailable: the store accepts no more writes",
		sharedlog.ErrBusy:    "503 store-unavailable: the store did not respond",
	} {
		err := api.Problem(errors.Join(node.ErrCredentials,
			&sharedlog.Error{Outcome: sharedlog.NotApplied, Err: cause}))
		if !strings.HasPrefix(err.Error(), want) {
			t.Errorf("Problem(%v) = %v, want the prefix %q", cause, err, want)
		}
	}
}
