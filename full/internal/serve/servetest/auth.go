package servetest

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/sse"
	"dongne/full/internal/token"
)

// Auth is a fake auth service for tests. It signs tokens, and serves its public key, its
// revocations and the statuses of users over HTTP. To use it, set the AUTH_URL variable of the
// service under test to Auth.URL.
type Auth struct {
	URL string

	t       testing.TB
	key     *token.Private
	stopped chan struct{} // closed when the test ends

	mu       sync.Mutex
	tokens   int            // the number of tokens signed so far; guarded by mu
	revoked  []string       // session IDs, in order; guarded by mu
	statuses []statusChange // in order; guarded by mu
	changed  chan struct{}  // closed and replaced at each revocation or status change; guarded by mu
}

// NewAuth starts an Auth, which stops when the test ends.
func NewAuth(t testing.TB) *Auth {
	t.Helper()
	key, err := token.Generate(token.ES256, rand.NewChaCha8([32]byte{1}))
	if err != nil {
		t.Fatal(err)
	}
	keys, err := token.Set{key.Key()}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	a := &Auth{t: t, key: key, stopped: make(chan struct{}), changed: make(chan struct{})}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /.well-known/oauth-authorization-server",
		func(w http.ResponseWriter, _ *http.Request) {
			fmt.Fprintf(w, `{"issuer":%q}`, a.URL)
		})
	mux.HandleFunc("GET /.well-known/jwks.json", func(w http.ResponseWriter, _ *http.Request) {
		w.Write(keys)
	})
	mux.HandleFunc("GET /revocations", a.streamRevocations)
	mux.HandleFunc("POST /oauth2/token", a.issueToken)
	mux.HandleFunc("GET /people", a.listPeople)
	mux.HandleFunc("GET /people/events", a.streamPeople)
	mux.HandleFunc("GET /ready", func(http.ResponseWriter, *http.Request) {})
	server := httptest.NewUnstartedServer(mux)
	a.URL = "http://" + server.Listener.Addr().String() // before the handlers can read it
	server.Start()
	t.Cleanup(func() { close(a.stopped); server.Close() })
	return a
}

// Sign returns a token with the claims c. It always sets the issuer and the token ID. The audience
// defaults to serve.Audience, and the token expires in 5 minutes unless c specifies a time.
func (a *Auth) Sign(c token.Claims) string {
	a.t.Helper()
	a.mu.Lock()
	a.tokens++
	c.Issuer, c.ID = a.URL, fmt.Sprintf("jti-%d", a.tokens)
	a.mu.Unlock()
	if c.Audience == nil {
		c.Audience = []string{serve.Audience}
	}
	now := time.Now()
	if c.Issued.IsZero() {
		c.Issued = now.Add(-time.Second)
	}
	if c.Expires.IsZero() {
		c.Expires = now.Add(5 * time.Minute)
	}
	raw, err := a.key.Sign(c)
	if err != nil {
		a.t.Fatal(err)
	}
	return raw
}

// Token returns an access token for a user. It is valid for 5 minutes and belongs to the session
// SessionOf(user).
func (a *Auth) Token(user string, scopes ...string) string {
	a.t.Helper()
	return a.Sign(token.Claims{Subject: user, Session: SessionOf(user), Scope: scopes})
}

// LimitedKey returns an access token that represents a user's limited API key.
func (a *Auth) LimitedKey(user string, scopes ...string) string {
	a.t.Helper()
	return a.Sign(token.Claims{Subject: user, Session: "s_key_" + user, Scope: scopes, Groups: scopes,
		Audience: []string{token.LimitedAudience}})
}

// SessionOf returns the session ID in the tokens that Auth.Token creates for a user.
func SessionOf(user string) string { return "s_" + user }

// Revoke revokes a session and notifies the connected verifiers.
func (a *Auth) Revoke(session string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.revoked = append(a.revoked, session)
	close(a.changed)
	a.changed = make(chan struct{})
}

// streamRevocations streams all revocations, starting with the oldest on every connection. That is
// harmless, because verifiers ignore duplicates.
func (a *Auth) streamRevocations(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/event-stream")
	alive := time.NewTicker(time.Second)
	defer alive.Stop()
	for sent := 0; ; {
		a.mu.Lock()
		revoked, changed := a.revoked, a.changed
		a.mu.Unlock()
		var events []byte
		for ; sent < len(revoked); sent++ {
			expires := time.Now().Add(6 * time.Minute).UTC().Format(time.RFC3339)
			data := fmt.Appendf(nil, `{"seq":%d,"kind":"session","id":%q,"expires_at":%q}`,
				sent+1, revoked[sent], expires)
			events = sse.Append(events, "", "revocation", data)
		}
		w.Write(sse.Append(events, "", "alive", fmt.Appendf(nil, `{"seq":%d}`, sent)))
		if http.NewResponseController(w).Flush() != nil {
			return
		}
		select {
		case <-changed:
		case <-alive.C:
		case <-r.Context().Done():
			return
		case <-a.stopped:
			return
		}
	}
}
