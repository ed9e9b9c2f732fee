package etcdlog_test

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"dongne/full/internal/serve/servetest"
	"dongne/full/internal/sharedlog"
	"dongne/full/internal/sharedlog/enginetest"
	"dongne/full/internal/sharedlog/etcdlog"
	"dongne/full/internal/testserver/etcd/etcdtest"
)

// userPassword contains characters that are special in URLs and JSON.
const userPassword = `p@ss/w:rd "%41`

// fakeUsers simulates etcd's authentication with one user, "pay". The zero value disables
// authentication.
type fakeUsers struct {
	enabled      bool
	token        string // the valid token, if any
	issued       int
	staleMessage string // if set, replaces etcd's usual error for an invalid token
	denyMessage  string // if set, the error for all authenticated requests
}

// authorize returns the response to an authentication request or an unauthorized request. A status
// of 0 means that the request may proceed.
func (u *fakeUsers) authorize(r *http.Request, body []byte) (status int, reply string) {
	// errorReply builds an error in etcd's format from an HTTP status and a gRPC status code.
	errorReply := func(status, code int, message string) (int, string) {
		return status, fmt.Sprintf(`{"error":%q,"message":%[1]q,"code":%d}`, message, code)
	}
	if r.URL.Path == "/v3/auth/authenticate" {
		var q struct{ Name, Password string }
		switch err := json.Unmarshal(body, &q); {
		case !u.enabled:
			return errorReply(400, 9, "etcdserver: authentication is not enabled")
		case err != nil || q.Name != "pay" || q.Password != userPassword:
			return errorReply(400, 3, "etcdserver: authentication failed, invalid user ID or password")
		}
		u.issued++
		u.token = fmt.Sprint("token.", u.issued)
		return 200, fmt.Sprintf(`{"header":{"revision":"1"},"token":%q}`, u.token)
	}
	switch token := r.Header.Get("Authorization"); {
	case !u.enabled:
		return 0, ""
	case token == "":
		return errorReply(400, 3, "etcdserver: user name is empty")
	case token != u.token && u.staleMessage != "":
		return errorReply(500, 2, u.staleMessage)
	case token != u.token:
		return errorReply(401, 16, "etcdserver: invalid auth token")
	case u.denyMessage != "":
		return errorReply(403, 7, u.denyMessage)
	}
	return 0, ""
}

func (f *fake) updateUsers(change func(u *fakeUsers)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change(&f.users)
}

func connect(t testing.TB, config etcdlog.Config) *etcdlog.Cluster {
	t.Helper()
	if config.Client == nil { // on a real network
		config.Timeout = cmp.Or(config.Timeout, time.Minute)
	}
	c, err := etcdlog.Connect(config)
	must(t, err)
	return c
}

func logOf(t testing.TB, c *etcdlog.Cluster, prefix string) *etcdlog.Log {
	t.Helper()
	log, err := c.Log(prefix)
	must(t, err)
	t.Cleanup(func() { log.Close() })
	return log
}

// The logs of a cluster share one token. If it becomes invalid for any reason, it is replaced and
// no request fails.
func TestInvalidTokenIsRenewed(t *testing.T) {
	f := newFake()
	c := connect(t, etcdlog.Config{Endpoints: []string{f.serve(t)}, User: "pay", Password: userPassword})
	logs := []*etcdlog.Log{logOf(t, c, "pay/a"), logOf(t, c, "pay/b")}
	for i, change := range []func(*fakeUsers){
		func(u *fakeUsers) {}, // no users yet
		func(u *fakeUsers) { u.enabled = true },
		func(u *fakeUsers) {},               // the token stays valid
		func(u *fakeUsers) { u.token = "" }, // the token expires
		func(u *fakeUsers) { u.token, u.staleMessage = "", "auth: revision in header is old" },
		func(u *fakeUsers) { u.token, u.staleMessage = "", "etcdserver: revision of auth store is old" },
		func(u *fakeUsers) { u.enabled = false },
	} {
		f.updateUsers(change)
		for k, log := range logs {
			enginetest.MustCreate(t, log, uint64(i+1), []byte{byte(i)})
			if _, err := log.Get(t.Context(), uint64(i+2)); !errors.Is(err, sharedlog.ErrAbsent) {
				t.Errorf("change %d, log %d: Get(next slot) = %v, want ErrAbsent", i, k, err)
			}
		}
	}
	// Changes 1, 3, 4 and 5 each require a new token. Each of the 7 changes adds a slot to both
	// logs.
	if f.users.issued != 4 || len(f.Keys) != 14 {
		t.Errorf("etcd issued %d tokens for %d slots, want 4 for 14", f.users.issued, len(f.Keys))
	}
}

// A server that rejects every token has not applied the request, so the next server is tried.
func TestTokenUnknownToOneServer(t *testing.T) {
	rejecting, f := newFake(), newFake()
	rejecting.users.enabled, f.users.enabled = true, true
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v3/auth/authenticate" {
			r.Header.Set("Authorization", "another")
		}
		rejecting.ServeHTTP(w, r)
	}))
	defer server.Close()
	onlyRejecting := []string{strings.TrimPrefix(server.URL, "http://")}
	for _, tt := range []struct {
		endpoints []string
		want      sharedlog.Outcome
	}{
		{endpoints: onlyRejecting, want: sharedlog.NotApplied},
		{endpoints: append(onlyRejecting, f.serve(t)), want: sharedlog.Created},
	} {
		log := logOf(t, connect(t, etcdlog.Config{
			Endpoints: tt.endpoints, User: "pay", Password: userPassword,
		}), "pay")
		if o, err := log.Create(t.Context(), 1, []byte("1")); o != tt.want || errors.Is(err, sharedlog.ErrRefused) {
			t.Errorf("Create() with %d servers = %v, %v; want %v", len(tt.endpoints), o, err, tt.want)
		}
	}
}

// wantRefused checks that Create and Get both fail with ErrRefused, and that the errors contain
// message but not the password.
func wantRefused(t *testing.T, log *etcdlog.Log, message string) {
	t.Helper()
	o, err := log.Create(t.Context(), 1, []byte("1"))
	_, getErr := log.Get(t.Context(), 1)
	if o != sharedlog.NotApplied {
		t.Errorf("Create() = %v, want %v", o, sharedlog.NotApplied)
	}
	for _, err := range []error{err, getErr} {
		leaksPassword := err != nil && strings.Contains(err.Error(), "w:rd") // see userPassword
		if !errors.Is(err, sharedlog.ErrRefused) || !strings.Contains(err.Error(), message) || leaksPassword {
			t.Errorf("got error %v, want ErrRefused with %q and without the password", err, message)
		}
	}
}

func TestAuthErrorsAreNotRetried(t *testing.T) {
	f := newFake()
	f.users.enabled = true
	endpoints := []string{f.serve(t), f.serve(t)}
	logAs := func(user, password string) *etcdlog.Log {
		config := etcdlog.Config{Endpoints: endpoints, User: user, Password: password}
		return logOf(t, connect(t, config), "pay")
	}
	wantRefused(t, logAs("", ""), "etcd requires authentication")
	wantRefused(t, logAs("pay", "other w:rd"), "authentication failed")
	before := f.requests
	for _, message := range []string{"etcdserver: permission denied",
		"CommonName of client sending a request against gateway will be ignored and not used as expected"} {
		f.updateUsers(func(u *fakeUsers) { u.denyMessage = message })
		wantRefused(t, logAs("pay", userPassword), message)
	}
	if got := f.requests - before; got != 6 { // a token request, a Create and a Get for each message
		t.Errorf("%d requests, want 6, because a denied request must not be sent to the other server", got)
	}
}

// If a certificate is rejected, the request is not applied, and the error includes the reason from
// TLS. If only some servers have a trusted certificate, the request succeeds on one of those.
func TestCertificates(t *testing.T) {
	files := etcdtest.NewCertificates(t)
	f, secure := newFake(), files.Client(t)
	server := httptest.NewUnstartedServer(f)
	server.TLS = &tls.Config{
		Certificates: secure.Certificates, ClientCAs: secure.RootCAs, ClientAuth: tls.RequireAndVerifyClientCert,
	}
	server.StartTLS()
	defer server.Close()
	endpoints := []string{strings.TrimPrefix(server.URL, "https://")}
	testCertificates(t, files, endpoints, etcdlog.Config{})
	other := newFake()
	untrusted := httptest.NewTLSServer(other) // its certificate is from an unknown authority
	defer untrusted.Close()
	untrustedAddress := strings.TrimPrefix(untrusted.URL, "https://")
	noTrustedServer := etcdlog.Config{Endpoints: []string{servetest.Nobody(t), untrustedAddress}, TLS: secure}
	wantRefused(t, logOf(t, connect(t, noTrustedServer), "none"), "unknown authority")
	log := logOf(t, connect(t, etcdlog.Config{Endpoints: []string{untrustedAddress, endpoints[0]}, TLS: secure}), "two")
	if o, err := log.Create(t.Context(), 1, []byte("1")); o != sharedlog.Created || other.requests > 0 {
		t.Errorf("Create() with one untrusted server = %v, %v, and that server got %d requests; "+
			"want created and 0", o, err, other.requests)
	}
}

func testCertificates(t *testing.T, files etcdtest.Certificates, endpoints []string, config etcdlog.Config) {
	config.Endpoints = endpoints
	config.TLS = files.Client(t)
	enginetest.MustCreate(t, logOf(t, connect(t, config), "pay/tls"), 1, []byte("1"))
	config.TLS = files.Client(t)
	// A nil pool would select the system's verifier, whose errors have other wording on macOS.
	config.TLS.RootCAs = x509.NewCertPool()
	wantRefused(t, logOf(t, connect(t, config), "pay/none"), "certificate signed by unknown authority")
	config.TLS = files.Client(t)
	config.TLS.Certificates = nil
	log := logOf(t, connect(t, config), "pay/none")
	wantRefused(t, log, "certificate")
	for range 10 { // the server closes the connection while a large slot is still being sent
		o, err := log.Create(t.Context(), 1, make([]byte, 500_000))
		if o != sharedlog.NotApplied || !errors.Is(err, sharedlog.ErrRefused) {
			t.Fatalf("Create() of a large slot without a certificate = %v, %v; want not_applied, ErrRefused", o, err)
		}
	}
}
