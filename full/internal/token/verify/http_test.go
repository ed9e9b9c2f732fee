package verify

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/testutil/testhttp"
	"dongne/full/internal/token"

	"github.com/google/go-cmp/cmp"
)

// authHandler serves a fake auth under /auth.
func authHandler(a *fakeAuth) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case metadataPath:
			fmt.Fprintf(w, `{"issuer":%q,"token_endpoint":"x"}`, issuer)
		case keysPath:
			set, _, _ := a.Keys(r.Context())
			text, _ := set.Encode()
			w.Write(text)
		case feedPath:
			after, err := strconv.ParseUint(r.FormValue("after"), 10, 64)
			if err != nil || r.Header.Get("Accept") != "text/event-stream" {
				return
			}
			w.Header().Set("Content-Type", "text/event-stream; charset=utf-8")
			a.Follow(r.Context(), after, func(e Event) {
				io.WriteString(w, eventText(e))
				http.NewResponseController(w).Flush()
			})
		}
	})
}

const (
	metadataPath = "/auth/.well-known/oauth-authorization-server"
	keysPath     = "/auth/.well-known/jwks.json"
	feedPath     = "/auth/revocations"
)

// listen serves handler in memory. It returns the URL of the path /auth on that server, and a
// transport that connects to it.
func listen(t *testing.T, handler http.Handler) (*url.URL, http.RoundTripper) {
	c := testhttp.Serve(t, handler)
	base, _ := url.Parse(c.URL + "/auth")
	return base, c.HTTP.Transport
}

// respond returns a handler with a fixed response.
func respond(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		io.WriteString(w, body)
	}
}

func wantNotReady(t *testing.T, v *Verifier, reason string) {
	t.Helper()
	if err := v.Ready(); err == nil || !strings.Contains(err.Error(), reason) {
		t.Errorf("Ready() = %v, want an error with %q", err, reason)
	}
}

func eventText(e Event) string {
	switch e.Kind {
	case Reset:
		return fmt.Sprintf("event: reset\ndata: {\"seq\":%d}\n\n", e.Seq)
	case Alive:
		return fmt.Sprintf(": comment\nevent: alive\ndata: {\"seq\":%d}\n\n", e.Seq)
	}
	kind := map[Kind]string{SessionRevoked: "session", TokenRevoked: "token"}[e.Kind]
	return fmt.Sprintf(
		"id: %d\nevent: revocation\ndata: {\"seq\":%d,\"kind\":%q,\ndata: \"id\":%q,\"expires_at\":%q}\n\n",
		e.Seq, e.Seq, kind, e.ID, e.Expires.UTC().Format(time.RFC3339Nano))
}

func TestHTTPSourceDeliversKeysAndRevocations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := newKey(t, token.ES256, 1), newKey(t, token.EdDSA, 2)
		a := newFakeAuth(first)
		v := startVerifier(t, HTTP(listen(t, authHandler(a))), Options{})
		checkVerify(t, "first key", v, mint(t, first, 0), nil)
		a.update(func() { a.keys = append(a.keys, second.Key()) })
		checkVerify(t, "second key", v, mint(t, second, 2), nil)

		a.revoke(SessionRevoked, "s_0", time.Now().Add(time.Hour))
		a.revoke(TokenRevoked, "t_2", time.Now().Add(time.Hour))
		synctest.Wait()
		checkVerify(t, "revoked session", v, mint(t, first, 0), ErrRevoked)
		checkVerify(t, "revoked token", v, mint(t, second, 2), ErrRevoked)

		// Restart auth without its revocations.
		a.update(func() { a.failWith = errAuthDown })
		advance(time.Second)
		a.update(func() { a.failWith, a.revocations, a.seq = nil, nil, 0 })
		advance(maxFeedRetryDelay)
		checkVerify(t, "after auth restarted with an older history", v, mint(t, first, 0), nil)

		a.update(func() { a.hangs = true })
		checkVerify(t, "known key while auth hangs", v, mint(t, first, 1), nil)
		checkVerify(t, "unknown key while auth hangs", v, unknownKidToken(t, 0), ErrUnavailable)
	})
}

// After any invalid response, the verifier reports why it is not ready, and recovers later.
func TestVerifierRecoversFromInvalidResponses(t *testing.T) {
	stream := func(body string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/event-stream")
			io.WriteString(w, body)
		}
	}
	truncated := func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Length", "100")
		io.WriteString(w, `{"keys":[`)
	}
	redirect := http.RedirectHandler("/elsewhere", http.StatusFound).ServeHTTP
	revocation := eventText(Event{Kind: SessionRevoked, Seq: 1, ID: "x", Expires: time.Unix(1, 0)})
	for _, row := range []struct {
		path       string
		response   http.HandlerFunc
		wantReason string
	}{
		{metadataPath, http.NotFound, "status 404"},
		{metadataPath, respond(200, "<html>"), json.Unmarshal([]byte("<"), new(any)).Error()},
		{metadataPath, respond(200, `{}`), "issuer is empty"},
		{metadataPath, redirect, "status 302"},
		{keysPath, respond(500, "no"), "status 500"},
		{keysPath, respond(200, "<html>"), "key set"},
		{keysPath, respond(200, `{"keys":[]}`), "no usable key"},
		{keysPath, respond(200, `{"keys":[{"kty":"oct","k":"c2VjcmV0"}]}`), "private member"},
		{keysPath, respond(200, strings.Repeat(" ", maxResponseBytes+1)), "exceeds 65536 bytes"},
		{keysPath, truncated, "EOF"},
		{keysPath, redirect, "status 302"},
		{feedPath, respond(503, ""), "status 503"},
		{feedPath, respond(200, `{}`), "Content-Type"},
		{feedPath, stream(""), "closed the revocation feed"},
		{feedPath, stream("event: alive\ndata: {\"seq\":0}\n"), "closed the revocation feed"},
		{feedPath, stream(strings.Replace(revocation, "session", "planet", 1)), `kind "planet"`},
		{feedPath, stream("event: alive\ndata: {}\n\n"), "seq is missing"},
		{feedPath, stream("event: alive\ndata: {\"seq\":-1}\n\n"), "alive"},
		{feedPath, stream("event: reset\ndata: x\n\n"), "reset"},
		{feedPath, stream("data: " + strings.Repeat("x", maxEventBytes) + "\n\n"), "too long"},
	} {
		synctest.Test(t, func(t *testing.T) {
			signer, startTime := newKey(t, token.ES256, 1), time.Now()
			working := authHandler(newFakeAuth(signer))
			handler := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				// Only the requests at startup, before the fake clock advances, get the invalid
				// response.
				if r.URL.Path == row.path && time.Since(startTime) == 0 {
					row.response(w, r)
				} else {
					working.ServeHTTP(w, r)
				}
			})
			v := startVerifier(t, HTTP(listen(t, handler)), Options{})
			wantNotReady(t, v, row.wantReason)
			advance(time.Second)
			if err := v.Ready(); err != nil {
				t.Errorf("one second after %q: Ready() = %v, want nil", row.wantReason, err)
			}
			checkVerify(t, row.wantReason, v, mint(t, signer, 0), nil)
		})
	}
}

// An API key is exchanged once per token lifetime. A rejection is cached for a while, but a timeout
// is not.
func TestAPIKeyExchangesAreCached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		signer := newKey(t, token.ES256, 1)
		var exchanges []string
		mux := http.NewServeMux()
		mux.Handle("/", authHandler(newFakeAuth(signer)))
		mux.HandleFunc("POST /auth/oauth2/token", func(w http.ResponseWriter, r *http.Request) {
			key := r.FormValue("refresh_token")
			exchanges = append(exchanges, key)
			switch key {
			case "dk_good":
				fmt.Fprintf(w, `{"access_token":%q,"expires_in":300}`, mint(t, signer, 0))
			case "dk_bad":
				respond(400, `{"error":"invalid_grant"}`)(w, r)
			default:
				<-r.Context().Done()
			}
		})
		v := startVerifier(t, HTTP(listen(t, mux)), Options{})
		for _, pause := range []time.Duration{0, 0, rejectionTTL, 4 * time.Minute} {
			advance(pause)
			checkVerify(t, "valid key", v, "dk_good", nil)
			checkVerify(t, "invalid key", v, "dk_bad", ErrAPIKey)
			checkVerify(t, "auth hangs", v, "dk_slow", ErrUnavailable)
		}
		synctest.Wait()
		// Each line lists the keys that are sent to auth in one iteration of the loop above.
		const want = "dk_good dk_bad dk_slow " + // nothing is cached yet
			"dk_slow " + // only the timeout was not cached
			"dk_bad dk_slow " + // the rejection has expired
			"dk_good dk_bad dk_slow" // the access token is about to expire
		if got := strings.Join(exchanges, " "); got != want {
			t.Errorf("exchanged %s, want %s", got, want)
		}
	})
}

func TestParseEvent(t *testing.T) {
	const expiresUTC = `"expires_at":"2026-01-02T15:04:05.6Z"`
	const expiresSeoul = `"expires_at":"2026-01-03T00:04:05.6+09:00"`
	session := func(rest string) string { return `{"seq":7,"kind":"session",` + rest + `}` }
	expires := time.Date(2026, 1, 2, 15, 4, 5, 600_000_000, time.UTC)
	for _, row := range []struct {
		name, data string
		want       Event
		wantErr    bool
	}{
		// These events are valid. Unknown fields are ignored.
		{"revocation", session(`"id":"s","expires_at":"2026-01-02T15:04:05.6Z"`),
			Event{SessionRevoked, 7, "s", expires}, false},
		{"revocation", session(expiresSeoul + `,"id":"s","more":1`), Event{SessionRevoked, 7, "s", expires}, false},
		{"revocation", `{"seq":7,"kind":"token","id":"t",` + expiresUTC + `}`,
			Event{TokenRevoked, 7, "t", expires}, false},
		{"reset", `{"seq":0}`, Event{Kind: Reset}, false},
		{"alive", `{"seq":18446744073709551615}`, Event{Kind: Alive, Seq: 1<<64 - 1}, false},
		// Unknown events are skipped without an error.
		{"news", `anything`, Event{}, false},
		{"", `{"seq":1}`, Event{}, false},
		// These revocations lack seq, lack kind, have an empty ID, have too long an ID, lack an
		// expiry, and have a malformed expiry.
		{"revocation", `{"kind":"session","id":"s",` + expiresUTC + `}`, Event{}, true},
		{"revocation", `{"seq":7,"id":"s",` + expiresUTC + `}`, Event{}, true},
		{"revocation", session(`"id":"",` + expiresUTC), Event{}, true},
		{"revocation", session(`"id":"` + strings.Repeat("x", maxIDBytes+1) + `",` + expiresUTC), Event{}, true},
		{"revocation", session(`"id":"s"`), Event{}, true},
		{"revocation", session(`"id":"s","expires_at":"tomorrow"`), Event{}, true},
		// The first seq overflows a uint64, and the second event has no data.
		{"alive", `{"seq":18446744073709551616}`, Event{}, true},
		{"alive", ``, Event{}, true},
	} {
		got, err := parseEvent(row.name, row.data)
		if (err != nil) != row.wantErr {
			t.Errorf("parseEvent(%s, %s) = %v, want error: %v", row.name, row.data, err, row.wantErr)
		}
		if diff := cmp.Diff(row.want, got); err == nil && diff != "" { // cmp compares times with Equal
			t.Errorf("parseEvent(%s, %s) mismatch (-want +got):\n%s", row.name, row.data, diff)
		}
	}
}

func TestMaxAge(t *testing.T) {
	for value, want := range map[string]time.Duration{
		"":                                     0,
		"public":                               0,
		"max-age=60":                           time.Minute,
		"public, Max-Age=600, must-revalidate": 10 * time.Minute,
		`max-age="60"`:                         time.Minute,
		"max-age=0":                            minKeysTTL,
		"max-age=-1":                           0,
		"max-age=x":                            0,
		"max-age=99999999999999":               0,
		"no-store":                             minKeysTTL,
		"no-cache, max-age=600":                minKeysTTL,
		"s-maxage=60":                          0,
	} {
		if got := maxAge(http.Header{"Cache-Control": {value}}); got != want {
			t.Errorf("maxAge(%q) = %v, want %v", value, got, want)
		}
	}
}

func TestFollowStopsWhenContextIsCanceled(t *testing.T) {
	source := HTTP(listen(t, authHandler(newFakeAuth())))
	ctx, cancel := context.WithCancel(t.Context())
	err := source.Follow(ctx, 0, func(e Event) {
		if e.Kind == Alive {
			cancel()
		}
	})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("Follow = %v, want context.Canceled", err)
	}
}
