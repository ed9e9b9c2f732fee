package serve

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/token"
	"dongne/full/internal/token/verify"

	"github.com/google/go-cmp/cmp"
)

// fakeVerifier is a Verifier with a fixed set of valid tokens.
type fakeVerifier struct {
	mu       sync.Mutex
	tokens   map[string]*token.Claims
	err      error // returned for all other tokens
	age      time.Duration
	readyErr error
	watches  map[*func()]string // the session of each AfterRevoked callback; guarded by mu
	revoked  []string           // session IDs; guarded by mu
}

func newFakeVerifier(tokens map[string]*token.Claims) *fakeVerifier {
	return &fakeVerifier{tokens: tokens, err: errors.New("unknown"), watches: map[*func()]string{}}
}

func (f *fakeVerifier) Verify(raw string) (*token.Claims, error) {
	if c := f.tokens[raw]; c != nil {
		return c, nil
	}
	return nil, f.err
}

func (f *fakeVerifier) AfterRevoked(c *token.Claims, callback func()) (stop func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	key := &callback
	f.watches[key] = c.Session
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.watches, key)
	}
}

func (f *fakeVerifier) Revoked(c *token.Claims) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Contains(f.revoked, c.Session)
}

func (f *fakeVerifier) revoke(session string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.revoked = append(f.revoked, session)
	for callback, watchedSession := range f.watches {
		if watchedSession == session {
			go (*callback)()
		}
	}
}

func (f *fakeVerifier) watchCount() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.watches)
}

func (f *fakeVerifier) Age() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.age
}

func (f *fakeVerifier) setAge(age time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.age = age
}

func (f *fakeVerifier) Ready() error        { return f.readyErr }
func (f *fakeVerifier) Metrics(w io.Writer) { fmt.Fprintln(w, "fake_metric 1") }

func newClaims(user string, scopes ...string) *token.Claims {
	return &token.Claims{
		Subject: user, Session: "s_" + user, Scope: scopes, Expires: time.Now().Add(5 * time.Minute),
	}
}

// With a verifier, the caller is the subject of the bearer token, and X-User is ignored.
func TestCallerComesFromBearerToken(t *testing.T) {
	f := newFakeVerifier(map[string]*token.Claims{
		"ana":    newClaims("ana"),
		"admin":  newClaims("svc", "pay:read", "admin"),
		"prefix": newClaims("svc", "adm"),            // the scope is only a prefix of "admin"
		"odd":    newClaims("a b"),                   // the user ID has an invalid character
		"long":   newClaims(strings.Repeat("a", 65)), // the user ID is too long
	})
	c := serveHandler(t, Service{
		Verifier: f, Routes: routes{"GET /me": echoUser, "GET /admin": Scoped("admin", echoUser)},
	})
	const auth, challenge = "Authorization", "WWW-Authenticate"
	c.Bearer("ana").As("bo").Get("/me").WantBody("ana")
	c.wantLogged(0, "user", "ana")
	c.Get("/me", auth, "bEARER   ana").WantBody("ana")
	c.As("ana").Get("/me").WantProblem(401, "unauthenticated")
	c.Get("/me", "User-Agent", "Wget/1.21.3").WantHeader(challenge, `Bearer, Basic realm="dongne"`)
	c.Get("/me", "User-Agent", "Mozilla/5.0").WantHeader(challenge, "Bearer")
	c.Get("/me", "User-Agent", "changed", "Sec-Fetch-Mode", "cors").WantHeader(challenge, "Bearer")
	if got := OfferBasic(http.Header{}, "Bearer"); got != "Bearer" {
		t.Errorf("OfferBasic without User-Agent = %q, want Bearer", got)
	}
	for _, raw := range []string{"nobody", "odd", "long"} {
		c.Bearer(raw).Get("/me").WantProblem(401, "token-invalid").
			WantHeader(challenge, `Bearer error="invalid_token"`)
	}
	for _, header := range [][]string{
		{auth, "Bearer ana", auth, "Bearer ana"}, {auth, "Bearer "}, {auth, "Basic ana"}, {auth, "ana"},
	} {
		c.getWithRawHeaders("/me", header...).WantProblem(400, "authorization-invalid").
			WantHeader(challenge, `Bearer error="invalid_request"`)
	}
	c.Bearer("admin").Get("/admin").WantBody("svc")
	c.Bearer("prefix").Get("/admin").WantProblem(403, "scope-missing").
		WantHeader(challenge, `Bearer error="insufficient_scope", scope="admin"`)
	f.err = verify.ErrUnavailable // the verifier now cannot check unknown tokens
	c.Bearer("nobody").Get("/me").WantProblem(503, "auth-away").WantText(retryable).WantHeader(challenge, "")
}

// Without a verifier, the caller is X-User and has every scope, and a token is ignored.
func TestDevelopmentModeTrustsUserHeader(t *testing.T) {
	c := serveHandler(t, Service{RevocationCheckedRoutes: []string{"GET /me"}, Routes: routes{
		"GET /me": echoUser, "GET /scoped": Scoped("anything", echoUser),
	}})
	for _, user := range []string{"a", "Az0._-", strings.Repeat("a", 64)} {
		c.Bearer("ana").As(user).Get("/scoped").WantBody(user)
	}
	for _, user := range []string{"", "a b", "이웃", strings.Repeat("a", 65)} {
		c.getWithRawHeaders("/me", "X-User", user).WantProblem(400, "user-invalid").
			WantHeader("WWW-Authenticate", "")
	}
	c.getWithRawHeaders("/me", "X-User", "a", "X-User", "b").WantProblem(400, "user-invalid")
	c.Bearer("ana").Get("/me").WantProblem(401, "unauthenticated").WantHeader("WWW-Authenticate", "Bearer")
}

// A limited key works on routes that require or allow one of its scopes. Other routes reject it.
func TestLimitedKey(t *testing.T) {
	limited := func(scopes ...string) *token.Claims {
		c := newClaims("ann", scopes...)
		c.Audience = []string{token.LimitedAudience}
		return c
	}
	f := newFakeVerifier(map[string]*token.Claims{
		"login": newClaims("ann"), "notes": limited("notes:read"), "logs": limited("logs:read"), "none": limited(),
	})
	c := serveHandler(t, Service{Verifier: f, Routes: routes{
		"GET /ordinary": echoUser,
		"GET /scoped":   Scoped("notes:read", echoUser),
		"GET /allowed": func(w http.ResponseWriter, r *http.Request) error {
			AllowScopes(r, "notes:read")
			return echoUser(w, r)
		},
		"GET /fallback": func(w http.ResponseWriter, r *http.Request) error {
			Scope(r, "notes:read")
			return echoUser(w, r)
		},
	}})
	// For each token, the statuses belong to the four paths below, in the same order.
	for raw, statuses := range map[string][]int{
		"login": {200, 403, 200, 200},
		"notes": {403, 200, 200, 200},
		"logs":  {403, 403, 403, 403},
		"none":  {403, 403, 403, 403},
	} {
		for i, path := range []string{"/ordinary", "/scoped", "/allowed", "/fallback"} {
			c.Bearer(raw).Get(path + "?token=" + raw).Want(statuses[i])
		}
	}
}

// SetCaller accepts a caller only while their token is valid.
func TestSetCaller(t *testing.T) {
	f, expired := newFakeVerifier(nil), newClaims("ana")
	f.revoke("s_bo")
	expired.Expires = time.Now().Add(-time.Second)
	tokens := map[string]*token.Claims{"/valid": newClaims("ana"), "/expired": expired, "/revoked": newClaims("bo")}
	service := Service{Routes: routes{"GET /": func(w http.ResponseWriter, r *http.Request) error {
		if err := SetCaller(r, Identity{User: "ana", Claims: tokens[r.URL.Path]}); err != nil {
			return err
		}
		return echoUser(w, r)
	}}}
	demo := serveHandler(t, service)
	demo.Get("/none").WantBody("ana")
	demo.Get("/valid").Want(401)
	service.Verifier = f
	c := serveHandler(t, service)
	c.Get("/valid").WantBody("ana")
	for _, path := range []string{"/expired", "/revoked", "/none"} {
		c.Get(path).Want(401)
	}
}

func TestWhoami(t *testing.T) {
	ana := newClaims("ana", "pay:read", "x")
	ana.Expires = time.Date(2100, 1, 2, 3, 4, 5, 0, time.UTC)
	c := serveHandler(t, Service{Verifier: newFakeVerifier(map[string]*token.Claims{"ana": ana})})
	c.Bearer("ana").Get("/whoami").
		WantBody(`{"user":"ana","scope":["pay:read","x"],"open":false,"demo":false,` +
			`"expires_at":"2100-01-02T03:04:05Z"}`)
	c.Get("/whoami").WantProblem(401, "unauthenticated")
	c.Bearer("bo").Get("/whoami").WantProblem(401, "token-invalid")
	demo := serveHandler(t, Service{})
	demo.Get("/whoami").WantBody(`{"user":"","scope":[],"open":true,"demo":true}`)
	demo.As("bo").Get("/whoami").WantBody(`{"user":"bo","scope":[],"open":true,"demo":true}`)
	demo.As("a b").Get("/whoami").WantProblem(400, "user-invalid")
}

// Only RevocationCheckedRoutes fail while the list of revoked tokens is out of date.
func TestRevocationCheckedRoutes(t *testing.T) {
	f := newFakeVerifier(nil)
	c := serveHandler(t, Service{
		Verifier:                f,
		RevocationCheckedRoutes: []string{"POST /money"},
		Routes:                  routes{"POST /money": okHandler, "GET /money": okHandler},
	})
	f.setAge(maxRevocationsAge)
	c.Post("/money", nil).Want(200)
	f.setAge(maxRevocationsAge + 1)
	c.Post("/money", nil).WantProblem(503, "revocations-unknown").WantText(retryable, notApplied)
	c.Get("/money").Want(200)
}

// A service is not ready until it can verify tokens, and its metrics include the verifier's.
func TestReadyWaitsForKeys(t *testing.T) {
	f := newFakeVerifier(map[string]*token.Claims{"root": newClaims("root", AdminScope)})
	f.readyErr = errors.New("no keys yet")
	c := serveHandler(t, Service{Verifier: f})
	c.Get("/ready").WantProblem(503, "starting").WantText(`"detail":"no keys yet"`)
	f.readyErr = nil
	c.Get("/ready").Want(200)
	c.Bearer("root").Get("/metrics").WantText("\nfake_metric 1\n")
	c.Get("/health", "Host", "pay.example").Want(200) // outside a demo, any Host is accepted
}

// X-Forwarded-For is trusted only from TRUSTED_PROXIES, and is read from right to left. The route
// responds with the results of Address and Proxied.
func TestAddress(t *testing.T) {
	service := Service{Routes: routes{"GET /": func(w http.ResponseWriter, r *http.Request) error {
		_, err := fmt.Fprint(w, Address(r), " ", Proxied(r))
		return err
	}}}
	service.Verifier = newFakeVerifier(nil)
	const name = "X-Forwarded-For"
	for _, tt := range []struct{ trusted, forwarded, want string }{
		{"", "", "127.0.0.1 false"},
		{"", "192.0.2.1", "127.0.0.1 false"},
		{"10.0.0.0/8", "192.0.2.1", "127.0.0.1 false"},
		{"127.0.0.1", "192.0.2.1", "192.0.2.1 true"},
		{"127.0.0.0/8, 10.0.0.0/8", "192.0.2.9, 192.0.2.1, 10.1.1.1", "192.0.2.1 true"},
	} {
		serveHandler(t, service, "TRUSTED_PROXIES", tt.trusted).Get("/", name, tt.forwarded).WantBody(tt.want)
	}
	serveHandler(t, service, "TRUSTED_PROXIES", "127.0.0.0/8").
		getWithRawHeaders("/", name, "192.0.2.9", name, "junk").
		WantBody("127.0.0.1 true")
}

// afterUser returns a handler that requires a caller and then calls f.
func afterUser(f func(w http.ResponseWriter, r *http.Request)) Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		_, err := User(r)
		if err == nil {
			f(w, r)
		}
		return err
	}
}

// Draining signals a stream when its caller's token expires or is revoked. AfterTokenInvalid does
// the same for work that outlives its handler. Neither function leaves a callback registered with
// the verifier after it has been stopped.
func TestStreamEndsWithItsToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		startTime := time.Now()
		f := newFakeVerifier(map[string]*token.Claims{"ana": newClaims("ana"), "bo": newClaims("bo")})
		f.tokens["bo"].Expires = startTime.Add(90 * time.Second)
		ended := make(chan string, 10)
		stops := make(chan func(), 10)
		report := func(r *http.Request, event string) {
			ended <- fmt.Sprintf("%s of %s after %v", event, r.URL.Query().Get("as"), time.Since(startTime))
		}
		c := serveHandler(t, Service{Verifier: f, Streams: []string{"GET /stream"}, Routes: routes{
			"GET /stream": afterUser(func(w http.ResponseWriter, r *http.Request) {
				flush(w)
				<-Draining(r.Context())
				<-Draining(r.Context()) // it may be called again
				report(r, "draining")
			}),
			"GET /outlived": afterUser(func(w http.ResponseWriter, r *http.Request) {
				stops <- AfterTokenInvalid(r, func() { report(r, "callback") })
			}),
		}})
		for _, path := range []string{
			"/stream?as=ana", "/stream?as=bo", "/outlived?as=ana", "/outlived?as=bo", "/outlived?as=bo",
		} {
			_, user, _ := strings.Cut(path, "=")
			c.Bearer(user).Open("GET", path, nil)
		}
		// Leave the callbacks of the first two /outlived requests active, and cancel the third.
		<-stops
		<-stops
		stopLast := <-stops
		stopLast()
		<-time.After(30 * time.Second)
		f.revoke("s_ana")
		synctest.Wait()
		<-time.After(10 * time.Minute)
		synctest.Wait()
		close(ended)
		var got []string
		for line := range ended {
			got = append(got, line)
		}
		slices.Sort(got)
		// A callback that is not canceled after the revocation is called again when the token
		// expires.
		want := []string{
			"callback of ana after 30s", "callback of ana after 5m0s", "callback of bo after 1m30s",
			"draining of ana after 30s", "draining of bo after 1m30s",
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("notifications (-want +got):\n%s", diff)
		}
		if n := f.watchCount(); n != 2 { // the two callbacks that were never canceled
			t.Errorf("%d watches are left, want 2", n)
		}
	})
}

func TestAfterTokenInvalidNeverFiresWithoutToken(t *testing.T) {
	handler := afterUser(func(w http.ResponseWriter, r *http.Request) {
		stop := AfterTokenInvalid(r, func() {
			t.Error("AfterTokenInvalid called its function for a caller without a token")
		})
		stop()
	})
	serveHandler(t, Service{Routes: routes{"GET /": handler}}).As("ana").Get("/").Want(200)
}
