package gateway

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A countingAuth is an auth service in memory, for which a token is its user's login.
type countingAuth struct {
	mu      sync.Mutex
	revoked map[string]bool
	lookups int
	delay   time.Duration // between deciding a request and responding
	isLost  bool          // If so, a logout gets no response, and takes effect after the delay.
}

func (a *countingAuth) RoundTrip(r *http.Request) (*http.Response, error) {
	time.Sleep(time.Millisecond) // The virtual clock must advance, as a real one does.
	defer time.Sleep(time.Millisecond)
	user, w := r.Header.Get("Authorization"), httptest.NewRecorder()
	revoke := func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.revoked[user] = true
	}
	a.mu.Lock()
	delay, isLost := a.delay, a.isLost
	if r.Method == "GET" {
		a.lookups++
		w.Header().Set("X-Auth-Request-User", user)
		w.Header().Set("X-Auth-Valid", fmt.Sprint(time.Now().Add(time.Hour).Unix(), len(a.revoked)))
		if a.revoked[user] {
			http.Error(w, `{"status":401}`, http.StatusUnauthorized)
		}
	}
	a.mu.Unlock()

	if r.URL.Path == "/logout" && isLost {
		time.AfterFunc(delay, revoke)
		return nil, errors.New("the client has left")
	} else if r.URL.Path == "/logout" {
		revoke()
	}
	time.Sleep(delay)
	return w.Result(), nil
}

func (a *countingAuth) setDelay(delay time.Duration) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.delay = delay
}

type cacheTest struct {
	*testing.T
	g    *Gateway
	auth *countingAuth
}

func runCacheTest(t *testing.T, test func(cacheTest)) {
	synctest.Test(t, func(t *testing.T) {
		g, auth := newTestGateway(t), &countingAuth{revoked: map[string]bool{}}
		g.transport.RegisterProtocol("http", auth)
		test(cacheTest{t, g, auth})
	})
}

func (t cacheTest) isValid(user string) bool {
	r := httptest.NewRequest("GET", "/", nil)
	r.Header.Set("Authorization", user)
	got, err := t.g.authenticate(http.Header{}, r)
	return err == nil && got == user
}

func (t cacheTest) post(service, path, user string) {
	t.g.Call(t.Context(), service, "POST "+path, http.Header{"Authorization": {user}}, "", nil)
	time.Sleep(time.Millisecond)
}

func (t cacheTest) want(user string, wantValid bool, wantLookups int) {
	t.Helper()
	before := t.auth.lookups
	if got := t.isValid(user); got != wantValid || t.auth.lookups-before != wantLookups {
		t.Errorf("%s is valid: %t after %d lookups, want %t after %d",
			user, got, t.auth.lookups-before, wantValid, wantLookups)
	}
}

func TestTokensAreCached(t *testing.T) {
	runCacheTest(t, func(t cacheTest) {
		t.want("anna", true, 1)
		t.want("bo", true, 1)
		t.post("chat", "/rooms", "anna")
		t.want("anna", true, 0)

		t.post("auth", "/oauth2/token", "cho") // It revokes nothing, so one lookup confirms all.
		t.want("anna", true, 1)
		t.want("bo", true, 0)

		t.post("auth", "/logout", "bo")
		t.want("anna", true, 1)
		t.want("anna", true, 0)
		t.want("bo", false, 1)
		t.want("bo", false, 1)

		time.Sleep(time.Hour - time.Second)
		t.want("anna", true, 0)
		time.Sleep(time.Second)
		t.want("anna", true, 1)
	})
}

// Auth accepts the token, but its response arrives only after the logout has been acknowledged.
func TestRevocationOvertakesALookup(t *testing.T) {
	for _, hasNewerLookup := range []bool{false, true} {
		runCacheTest(t, func(t cacheTest) {
			t.auth.setDelay(time.Second)
			go t.isValid("anna")
			time.Sleep(time.Second / 2)
			t.auth.setDelay(0)
			t.post("auth", "/logout", "anna")
			if hasNewerLookup {
				t.want("bo", true, 1)
			}
			time.Sleep(time.Second)
			t.want("anna", false, 1)
		})
	}
}

func TestRevocationWithoutAResponse(t *testing.T) {
	runCacheTest(t, func(t cacheTest) {
		t.want("anna", true, 1)
		t.auth.delay, t.auth.isLost = 30*time.Second, true
		t.post("auth", "/logout", "anna")
		t.auth.setDelay(0)
		t.post("auth", "/login", "bo") // This must not shorten the suspension.
		t.want("anna", true, 1)
		time.Sleep(31 * time.Second)
		t.want("anna", false, 1)

		time.Sleep(maxSilence)
		t.want("bo", true, 1)
		t.want("bo", true, 0)
	})
}

func TestCacheIsBounded(t *testing.T) {
	var cache tokenCache
	header := http.Header{"X-Auth-Request-User": {"anna"}, "X-Auth-Valid": {"99999999999 0"}}
	for i := range 2*maxCachedTokens + 1 {
		token := sha256.Sum256(fmt.Append(nil, i))
		cache.add(token, header, time.Now())
		if got := cache.find(token); got != "anna" || len(cache.byToken) > maxCachedTokens {
			t.Fatalf("with %d entries, find() = %q, want anna", len(cache.byToken), got)
		}
	}
}

func TestAbandonedLoginKeepsTheCache(t *testing.T) {
	for _, body := range []string{"{}", "{"} { // The second is incomplete.
		synctest.Test(t, func(t *testing.T) {
			c := startInMemory(t, time.Hour, func(http.ResponseWriter, *http.Request) {}, io.Discard)
			conn := c.dial("POST /auth/login?slow HTTP/1.1\r\nHost: a\r\nContent-Length: 2\r\n\r\n" + body)
			synctest.Wait()
			conn.Close()
			synctest.Sleep(2 * time.Second)
			c.g.tokens.mu.Lock()
			defer c.g.tokens.mu.Unlock()
			if at := c.g.tokens.suspendedAt; at.IsZero() || at.After(time.Now()) {
				t.Errorf("after the body %s, the cache is suspended until %v, want the past", body, at)
			}
		})
	}
}
