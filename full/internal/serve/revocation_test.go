package serve

import (
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"dongne/full/internal/token"
)

// A stream may outlive its token. It closes when its session ends, or when the revocation feed has
// been down for so long that a revocation could be missed.
func TestSessionOver(t *testing.T) {
	const openFor = time.Hour + time.Minute/2
	for _, tt := range []struct {
		name string
		// setUp runs before the stream opens. The stream's token expires after 5 minutes.
		setUp           func(f *fakeVerifier, c *token.Claims)
		later           func(f *fakeVerifier, s *Server) // runs once the stream has been open for openFor
		wantClosedAfter time.Duration
	}{
		{
			// The token expires after 5 minutes. The stream closes at the first of the checks,
			// which are a minute apart, that comes more than maxSessionIdle later.
			name:            "nothing happens",
			later:           func(*fakeVerifier, *Server) {},
			wantClosedAfter: maxSessionIdle + 6*time.Minute,
		},
		{
			name:            "revoked",
			later:           func(f *fakeVerifier, _ *Server) { f.revoke("s_ana") },
			wantClosedAfter: openFor,
		},
		{
			name:            "shutdown",
			later:           func(_ *fakeVerifier, s *Server) { s.startDraining() },
			wantClosedAfter: openFor,
		},
		{
			name:            "auth is down from the start",
			setUp:           func(f *fakeVerifier, _ *token.Claims) { f.setAge(maxFeedOutage + 1) },
			wantClosedAfter: 5 * time.Minute, // when the token expires
		},
		{
			name:            "auth goes down",
			later:           func(f *fakeVerifier, _ *Server) { f.setAge(maxFeedOutage + 1) },
			wantClosedAfter: openFor + time.Minute/2, // at the next check
		},
		{
			name:            "no session",
			setUp:           func(_ *fakeVerifier, c *token.Claims) { c.Session = "" },
			wantClosedAfter: 5 * time.Minute, // when the token expires
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				startTime, took := time.Now(), time.Duration(0)
				f := newFakeVerifier(map[string]*token.Claims{"ana": newClaims("ana")})
				if tt.setUp != nil {
					tt.setUp(f, f.tokens["ana"])
				}
				c := serveHandler(t, Service{Verifier: f, Streams: []string{"GET /stream"}, Routes: routes{
					"GET /stream": afterUser(func(w http.ResponseWriter, r *http.Request) {
						flush(w)
						<-SessionOver(r.Context())
						took = time.Since(startTime)
					}),
				}})
				c.Bearer("ana").Open("GET", "/stream", nil)
				time.Sleep(openFor)
				if tt.later != nil {
					synctest.Wait()
					tt.later(f, c.server)
				}
				synctest.Sleep(2 * maxSessionIdle)
				if took != tt.wantClosedAfter || f.watchCount() != 0 {
					t.Errorf("the stream closed after %v, want %v; %d watches are left, want 0",
						took, tt.wantClosedAfter, f.watchCount())
				}
			})
		})
	}
}

// A long response that is not a stream, such as an export, is aborted when its caller's session
// ends, so that it does not look complete.
func TestLongResponseIsAborted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeVerifier(map[string]*token.Claims{"ana": newClaims("ana"), "bo": newClaims("bo")})
		// export returns a handler that writes, pauses, revokes a session, and writes again.
		export := func(pause time.Duration, sessionToRevoke string) Handler {
			return afterUser(func(w http.ResponseWriter, r *http.Request) {
				io.WriteString(w, "first ")
				time.Sleep(pause)
				f.revoke(sessionToRevoke)
				io.WriteString(w, "second") // like a handler that ignores write errors
			})
		}
		c := serveHandler(t, Service{Verifier: f, Routes: routes{
			"GET /valid":   export(time.Minute, "s_other"),
			"GET /logout":  export(0, "s_bo"),
			"GET /revoked": export(time.Minute, "s_ana"),
		}})
		c.Bearer("bo").Get("/logout").WantBody("first second") // a short response always finishes
		c.Client = c.Bearer("ana")
		c.Get("/valid").WantBody("first second")
		c.wantAborted("/revoked")
		c.wantLogged(2, "code", "token-invalid", "bytes", 6.0)
	})
}
