package gateway

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"dongne/full/internal/serve"
	"dongne/full/internal/token"
)

// A fakeAuth is an auth service that issues tokens for any user. Tests change its behavior with
// update.
type fakeAuth struct {
	url *url.URL
	key *token.Private

	mu            sync.Mutex
	refreshes     map[string]string // refresh token → successor; other tokens are rejected
	requestCounts map[string]int    // by path
	lastHeader    http.Header       // the header of the last POST request
	lastBody      string
	tokenLifetime time.Duration  // for the tokens from logins and refreshes
	serial        int            // the number of tokens issued
	revoked       []string       // session IDs
	changed       chan struct{}  // closed at the next change
	unblock       chan struct{}  // if it is not nil, POST requests wait until it is closed
	forcedStatus  map[string]int // by path; replaces the normal response to a POST
	cookies       []string       // the Set-Cookie values on its pages
	profile       string         // the response of /userinfo; if it is empty, /userinfo fails

	apiKeys    map[string]string // API key → its access token
	groups     []string          // the current groups of every session
	noExchange bool              // act like a version without token exchange
}

const fakeIssuer = "https://auth.example"

// newFakeAuth returns a fakeAuth whose signing key is derived from the seed.
func newFakeAuth(t *testWorld, seed byte) *fakeAuth {
	key, err := token.Generate(token.ES256, rand.NewChaCha8([32]byte{seed}))
	if err != nil {
		t.Fatal(err)
	}
	a := &fakeAuth{
		key:           key,
		refreshes:     stringMap{},
		requestCounts: map[string]int{},
		tokenLifetime: 5 * time.Minute,
		changed:       make(chan struct{}),
		forcedStatus:  map[string]int{},
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /.well-known/oauth-authorization-server", func(w http.ResponseWriter, r *http.Request) {
		json.NewEncoder(w).Encode(map[string]string{"issuer": fakeIssuer})
	})
	mux.HandleFunc("GET /.well-known/jwks.json", func(w http.ResponseWriter, r *http.Request) {
		set, err := token.Set{key.Key()}.Encode()
		if err != nil {
			t.Error(err)
		}
		w.Write(set)
	})
	mux.HandleFunc("GET /revocations", a.streamRevocations)
	mux.HandleFunc("GET /revocations/sessions/{session}", a.sessionStatus)
	mux.HandleFunc("POST /login", a.logIn)
	mux.HandleFunc("POST /logout", func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusNoContent)
	})
	mux.HandleFunc("POST /oauth2/token", a.refresh)
	mux.HandleFunc("GET /userinfo", a.userInfo)
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		a.mu.Lock()
		w.Header()["Set-Cookie"] = a.cookies
		a.mu.Unlock()
		fmt.Fprintf(w, "auth %s %s", r.URL.Path, r.Header.Get("Authorization"))
	})
	a.url = startService(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost || a.intercept(w, r) {
			mux.ServeHTTP(w, r)
		}
	})
	return a
}

// intercept records a POST request, and applies a.unblock and a.forcedStatus. It reports whether
// the normal handler should still run.
func (a *fakeAuth) intercept(w http.ResponseWriter, r *http.Request) bool {
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	a.mu.Lock()
	a.requestCounts[r.URL.Path]++
	a.lastHeader, a.lastBody = r.Header.Clone(), string(body)
	unblock, status := a.unblock, a.forcedStatus[r.URL.Path]
	a.mu.Unlock()
	if unblock != nil {
		select {
		case <-unblock:
		case <-r.Context().Done():
		}
	}
	if status != 0 {
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"code":"status-%d"}`, status)
	}
	return status == 0
}

// update calls change with the lock held, and wakes the revocation streams.
func (a *fakeAuth) update(change func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	change()
	close(a.changed)
	a.changed = make(chan struct{})
}

func (a *fakeAuth) count(path string) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.requestCounts[path]
}

// wantCount checks how often a path was requested.
func (t *testWorld) wantCount(path string, want int) {
	t.Helper()
	if got := t.auth.count(path); got != want {
		t.Errorf("auth got %d requests for %s, want %d", got, path, want)
	}
}

// mint returns an access token for the session s_<user>. With a negative lifetime, the token has
// already expired.
func (a *fakeAuth) mint(user string, lifetime time.Duration, scope ...string) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.sign(user, lifetime, scope...)
}

// sign returns an access token for the session s_<user>. The caller must hold a.mu.
func (a *fakeAuth) sign(user string, lifetime time.Duration, scope ...string) string {
	a.serial++
	now := time.Now()
	issued := now.Add(min(lifetime, 0) - time.Second)
	return a.signClaims(token.Claims{
		Issuer: fakeIssuer, Audience: []string{serve.Audience},
		Subject: user, ID: fmt.Sprintf("t_%d", a.serial), Session: "s_" + user,
		Scope: scope, Groups: scope,
		Issued: issued.Truncate(time.Second), Expires: now.Add(lifetime).Truncate(time.Second),
	})
}

func (a *fakeAuth) signClaims(c token.Claims) string {
	raw, err := a.key.Sign(c)
	if err != nil {
		panic(err)
	}
	return raw
}

// claimsOf returns the claims of a valid token.
func (a *fakeAuth) claimsOf(raw string) token.Claims {
	key := func(string) *token.Key { return a.key.Key() }
	expect := token.Expect{Issuer: fakeIssuer, Audience: serve.Audience, Limited: true}
	claims, err := token.Verify(raw, key, expect, time.Now())
	if err != nil {
		panic(err)
	}
	return *claims
}

// limitedKey returns the access token for an API key of minji. The key is limited to the given
// scope.
func (a *fakeAuth) limitedKey(scope string) string {
	claims := a.claimsOf(a.mint("minji", time.Hour, scope))
	claims.Audience = []string{token.LimitedAudience}
	return a.signClaims(claims)
}

// revoke revokes minji's session.
func (a *fakeAuth) revoke() { a.update(func() { a.revoked = []string{"s_minji"} }) }

// upstreamToken returns the upstream token for a valid token.
func (a *fakeAuth) upstreamToken(raw string, audience ...string) string {
	claims := a.claimsOf(raw)
	claims.Audience = append(claims.Audience, audience...)
	claims.Actor = "upstream"
	return a.signClaims(claims)
}

const upstreamTokenLifetime = 5 * time.Minute

// exchange responds to a token exchange. The caller holds mu.
func (a *fakeAuth) exchange(w http.ResponseWriter, subject string, audience []string) {
	if a.noExchange {
		w.WriteHeader(http.StatusBadRequest)
		io.WriteString(w, `{"error":"invalid_request"}`)
		return
	}
	a.requestCounts["exchange"]++
	raw := a.upstreamToken(cmp.Or(a.apiKeys[subject], subject), audience...)
	json.NewEncoder(w).Encode(map[string]any{"access_token": raw, "expires_in": upstreamTokenLifetime.Seconds()})
}

func (a *fakeAuth) sessionStatus(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.requestCounts["/revocations/sessions"]++
	member := slices.ContainsFunc(r.URL.Query()["group"], func(g string) bool {
		return slices.Contains(a.groups, g)
	})
	json.NewEncoder(w).Encode(map[string]bool{"active": true, "in_group": member})
}

// bearer returns an Authorization header with a new token that is valid for an hour.
func (a *fakeAuth) bearer(user string, scope ...string) string {
	return "Bearer " + a.mint(user, time.Hour, scope...)
}

func (a *fakeAuth) logIn(w http.ResponseWriter, r *http.Request) {
	var credentials struct{ Login, Password, Code string }
	json.NewDecoder(r.Body).Decode(&credentials)
	if credentials.Password != "right" {
		w.WriteHeader(http.StatusUnauthorized)
		io.WriteString(w, `{"code":"credentials-wrong"}`)
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	refresh := fmt.Sprintf("dr_%d", a.serial)
	a.refreshes[refresh] = refresh + "x"
	json.NewEncoder(w).Encode(map[string]string{
		"access_token":  a.sign(credentials.Login, a.tokenLifetime, "admin"),
		"refresh_token": refresh,
	})
}

func (a *fakeAuth) refresh(w http.ResponseWriter, r *http.Request) {
	old := r.FormValue("refresh_token")
	a.mu.Lock()
	defer a.mu.Unlock()
	if subject := r.FormValue("subject_token"); subject != "" {
		a.exchange(w, subject, r.Form["audience"])
		return
	}
	if access := a.apiKeys[old]; access != "" {
		json.NewEncoder(w).Encode(map[string]any{"access_token": access, "refresh_token": old, "expires_in": 300})
		return
	}
	next := a.refreshes[old]
	if next == "" {
		w.WriteHeader(http.StatusBadRequest)
		io.WriteString(w, `{"error":"invalid_grant"}`)
		return
	}
	a.refreshes[next] = next + "x"
	json.NewEncoder(w).Encode(map[string]string{
		"access_token": a.sign("minji", a.tokenLifetime), "refresh_token": next,
	})
}

// userInfo returns a.profile for every user.
func (a *fakeAuth) userInfo(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	a.requestCounts[r.URL.Path]++
	body := a.profile
	a.mu.Unlock()
	if body == "" {
		w.WriteHeader(http.StatusInternalServerError)
	}
	io.WriteString(w, body)
}

// streamRevocations serves the event stream of revoked sessions.
func (a *fakeAuth) streamRevocations(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/event-stream")
	tick := time.NewTicker(500 * time.Millisecond)
	defer tick.Stop()
	for sent := 0; ; {
		a.mu.Lock()
		revoked, changed := a.revoked, a.changed
		a.mu.Unlock()
		for ; sent < len(revoked); sent++ {
			expiresAt := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
			fmt.Fprintf(w,
				"event: revocation\ndata: {\"seq\":%d,\"kind\":\"session\",\"id\":%q,\"expires_at\":%q}\n\n",
				sent+1, revoked[sent], expiresAt)
		}
		fmt.Fprintf(w, "event: alive\ndata: {\"seq\":%d}\n\n", sent)
		if http.NewResponseController(w).Flush() != nil {
			return
		}
		select {
		case <-changed:
		case <-tick.C:
		case <-r.Context().Done():
			return
		}
	}
}
